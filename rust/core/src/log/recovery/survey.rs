//! Reads a folder without changing it, and finds out how much of its log is there.

use std::any::Any;
use std::collections::VecDeque;
use std::sync::Arc;

use super::Options;
use super::replay::Replay;
use super::segment_reader::SegmentReader;
use crate::log::disk::Disk;
use crate::log::error::LogError;
use crate::log::files::snapshot_reader::SnapshotSource;
use crate::log::files::window::Window;
use crate::log::files::witness::Testimony;
use crate::log::format::keys::{Cipher, Keys};
use crate::log::format::sealing::Sealing;
use crate::log::format::segment::{SEGMENT_HEADER_BYTES, SegmentHeader, segment_name, segment_sequence};
use crate::log::format::snapshot::{SnapshotId, parse_snapshot_name};
use crate::log::state::index::Index;
use crate::log::state::log::Log;
use crate::log::state::storage::{Segment, Storage};

/// A segment whose header is known.
#[derive(Debug)]
pub(super) struct Found {
    pub header: SegmentHeader,
    pub cipher: Option<Arc<Cipher>>,
    /// The header is the copy in the witness, because that of the file has this damage.
    pub header_damage: Option<LogError>,
}

/// The content of a locked folder.
pub(super) struct Survey {
    pub disk: Arc<dyn Disk>,
    pub sealing: Option<Sealing>,
    pub names: Vec<String>,
    pub salt: u64,
    /// The newest snapshot, unless it is damaged and the log has all of its entries.
    pub snapshot: SnapshotId,
    /// The segments in their order. Those without a header have their damage instead.
    pub segments: Vec<(u64, Result<Found, LogError>)>,
    /// A last segment that a crash has left without a header.
    pub unused: Option<u64>,
    /// With a loss, it has the entries before it.
    pub replay: Replay,
    pub loss: Option<LogError>,
    /// What `repair` has cut.
    pub report: Option<String>,
    pub wants_segment: bool,
    witnessed: Option<SegmentHeader>,
    lock: Box<dyn Any + Send + Sync>,
}

impl Survey {
    /// Lock and read a folder. `salt` is for a new log.
    pub fn read(
        disk: Arc<dyn Disk>,
        keys: Option<Arc<Keys>>,
        needs_witness: bool,
        salt: u64,
    ) -> Result<Self, LogError> {
        let lock = disk.lock().map_err(|error| lock_error(disk.as_ref(), error))?;
        let names = disk.list().map_err(|error| LogError::io("list", disk.path(""), error))?;
        let snapshots = names.iter().filter_map(|name| parse_snapshot_name(name));
        let mut survey = Self {
            snapshot: snapshots.max_by_key(|snapshot| (snapshot.index, snapshot.term)).unwrap_or_default(),
            sealing: keys.map(Sealing::new).transpose()?,
            segments: Vec::new(),
            unused: None,
            replay: Replay::default(),
            loss: None,
            report: None,
            wants_segment: false,
            witnessed: None,
            disk,
            names,
            salt,
            lock,
        };
        let silent = survey.find_segments()?;
        let mut loss = survey.replay_segments()?;
        if loss.is_some() || survey.replay.index.base_index() == 0 {
            loss = survey.check_snapshot(loss)?;
        }
        if let Some(name) = silent.filter(|_| loss.is_none() && needs_witness) {
            let what = "without this file, a missing end of the log cannot be noticed";
            loss = Some(LogError::damaged(&survey.disk.path(name), 0, what));
        }
        survey.loss = loss.map(|loss| survey.with_reach(loss));
        Ok(survey)
    }

    /// Return the segments whose headers are known.
    pub fn found(&self) -> impl DoubleEndedIterator<Item = &Found> {
        self.segments.iter().filter_map(|(_, found)| found.as_ref().ok())
    }

    pub fn open(&self, found: &Found) -> Result<SegmentReader, LogError> {
        let window = Window::open(self.disk.as_ref(), &found.header.name())?;
        Ok(SegmentReader { window, header: found.header.clone(), cipher: found.cipher.clone() })
    }

    /// Return the log. It holds the lock from now on.
    pub fn into_log(self, options: Options) -> Result<Log, LogError> {
        // A segment without a header keeps its place in the list, so that compaction removes it.
        let (end, mut segments) = (self.replay.tail.position, VecDeque::<Segment>::new());
        for (sequence, found) in self.segments.into_iter().rev() {
            let next_position = segments.front().map_or(end, |next| next.position);
            let position = found.as_ref().map_or(next_position, |found| found.header.position);
            if position <= end {
                let cipher = found.ok().and_then(|found| found.cipher);
                segments.push_front(Segment { sequence, position, file: None, cipher });
            }
        }
        let storage = Storage {
            segments,
            disk: self.disk,
            segment_bytes: options.segment_bytes,
            cache_bytes: options.cache_bytes,
            sealing: self.sealing,
            wants_segment: self.wants_segment,
            _lock: self.lock,
        };
        let Replay { index, tail, hard, committed, damage, .. } = self.replay;
        let mut log = Log::start(index, tail.hard, self.snapshot, self.salt, tail.position, Some(storage));
        (log.report, log.damage) = (self.report, damage.map(|damage| damage.to_string()));
        if hard.term >= log.hard.term && hard != log.hard {
            log.set_hard_state(hard.term, &hard.vote)?;
        }
        log.reset_to_snapshot();
        log.recover_commit(committed);
        Ok(log)
    }

    /// Read the headers of all segments, and the witness. Return a file of the witness that says nothing.
    fn find_segments(&mut self) -> Result<Option<&'static str>, LogError> {
        let testimony = Testimony::read(self.disk.as_ref())?;
        let mut sequences: Vec<u64> = self.names.iter().filter_map(|name| segment_sequence(name)).collect();
        sequences.sort_unstable();
        for &sequence in &sequences {
            let copy = testimony.headers.iter().find(|copy| copy.sequence == sequence);
            match self.read_header(sequence, copy, Some(&sequence) == sequences.last()) {
                Ok(None) => self.unused = Some(sequence),
                Ok(Some(found)) => self.segments.push((sequence, Ok(found))),
                Err(error) if error.is_damage() => self.segments.push((sequence, Err(error))),
                Err(error) => return Err(error),
            }
        }
        let ends = || testimony.ends.iter().filter_map(|(_, end)| end.as_ref());
        let salt = self.found().map(|found| found.header.salt).chain(ends().map(|end| end.salt)).next();
        let salt = salt.unwrap_or(self.salt);
        self.salt = salt;
        self.witnessed = ends().filter(|end| end.salt == salt).max_by_key(|end| end.position).cloned();
        let silent = testimony.ends.iter().find(|(_, end)| end.as_ref().is_none_or(|end| end.salt != salt));
        Ok(silent.map(|(name, _)| *name))
    }

    /// Return None for a last segment that was never used. Its header is synced before the first record is written.
    fn read_header(
        &self,
        sequence: u64,
        copy: Option<&SegmentHeader>,
        is_last: bool,
    ) -> Result<Option<Found>, LogError> {
        let mut window = Window::open(self.disk.as_ref(), &segment_name(sequence))?;
        let path = window.path.clone();
        let own = match SegmentHeader::decode(window.range(0, SEGMENT_HEADER_BYTES)?, &path) {
            Ok(None) if is_last && copy.is_none() && window.is_blank_from(SEGMENT_HEADER_BYTES)? => return Ok(None),
            Ok(Some(header)) if header.sequence == sequence => Ok(header),
            Ok(_) => Err(LogError::damaged(&path, 0, "the segment header is missing")),
            Err(error) => Err(error),
        };
        let (header, header_damage) = match (own, copy) {
            (Err(error), Some(copy)) if error.is_damage() => (copy.clone(), Some(error)),
            (own, _) => (own?, None),
        };
        let cipher = header.cipher(self.sealing.as_ref().map(|sealing| &*sealing.keys), &path)?;
        match self.found().next_back() {
            Some(before) if before.header.salt != header.salt => {
                Err(LogError::damaged(&path, 0, "the segment belongs to another log"))
            }
            Some(before) if before.cipher.is_some() && cipher.is_none() => {
                Err(LogError::damaged(&path, 0, "a plain segment follows an encrypted one"))
            }
            _ => Ok(Some(Found { header, cipher, header_damage })),
        }
    }

    /// Set `replay`, and return the loss, if there is one.
    fn replay_segments(&mut self) -> Result<Option<LogError>, LogError> {
        let mut replay = Replay::new(self.snapshot, self.witnessed.clone());
        let mut result = self.replay_into(&mut replay);
        let (base_index, snapshot) = (replay.index.base_index(), self.snapshot);
        if base_index > snapshot.index {
            let name = segment_name(self.segments.first().map_or(1, |(sequence, _)| *sequence));
            let what =
                format!("entries {} to {base_index} are missing in both the snapshot and the log", snapshot.index + 1);
            replay.index = Index::new(snapshot.index, snapshot.term);
            result = result.and(Err(LogError::damaged(&self.disk.path(&name), 0, &what)));
        }
        self.replay = replay;
        match result {
            Err(error) if !error.is_damage() => Err(error),
            result => Ok(result.err()),
        }
    }

    fn replay_into(&self, replay: &mut Replay) -> Result<(), LogError> {
        let (mut last_sequence, mut last_offset) = (1, 0);
        for (at, (sequence, found)) in self.segments.iter().enumerate() {
            let is_last = at + 1 == self.segments.len();
            match found {
                Err(damage) if is_last => return Err(damage.copy_of_damage()),
                Err(damage) => replay.skip(damage.copy_of_damage(), None),
                Ok(found) => {
                    replay.read_segment(&mut self.open(found)?, is_last)?;
                    replay.damage = replay.damage.take().or(found.header_damage.as_ref().map(LogError::copy_of_damage));
                    (last_sequence, last_offset) = (*sequence, found.header.offset_of(replay.tail.position));
                }
            }
        }
        match &self.witnessed {
            Some(end) if end.sequence > last_sequence => (last_sequence, last_offset) = (end.sequence, 0),
            None if self.segments.is_empty() && (self.snapshot.index > 0 || self.unused > Some(1)) => {
                return Err(LogError::damaged(&self.disk.path(&segment_name(1)), 0, "there is no log segment"));
            }
            _ => {}
        }
        replay.finish(&self.disk.path(&segment_name(last_sequence)), last_offset)
    }

    /// Do without a damaged snapshot, as far as the log reaches. Return the loss that remains.
    fn check_snapshot(&mut self, loss: Option<LogError>) -> Result<Option<LogError>, LogError> {
        let keys = self.sealing.as_ref().map(|sealing| Arc::clone(&sealing.keys));
        let source = SnapshotSource { id: self.snapshot, disk: Some(Arc::clone(&self.disk)), keys, data: None };
        let damage = match source.open().and_then(|reader| reader.map_or(Ok(()), |reader| reader.verify())) {
            Err(error) if error.is_damage() => error,
            Err(LogError::KeyMissing { .. }) | Ok(()) => return Ok(loss),
            Err(error) => return Err(error),
        };
        let SnapshotId { index, term } = std::mem::take(&mut self.snapshot);
        if self.replay_segments()?.is_some() || self.replay.index.term_at(index) != Some(term) {
            return Ok(Some(damage));
        }
        self.replay.committed = self.replay.committed.max(index);
        self.replay.tail.ends_with_mark = false; // the mark of the repair keeps that index
        self.replay.damage = Some(damage);
        Ok(None)
    }

    /// Add to a loss how far the data reaches.
    fn with_reach(&self, loss: LogError) -> LogError {
        let LogError::Damaged { path, offset, what, .. } = loss else { return loss };
        let intact_index = self.replay.index.last_index().max(self.snapshot.index);
        let reach = match intact_index {
            0 => "No entry can be read".to_owned(),
            index => format!("The data is intact up to entry {index}"),
        };
        let known = self.witnessed.as_ref().filter(|end| end.last_index > intact_index);
        let known = known.map(|end| format!("; the log had reached entry {}", end.last_index));
        let what = format!("{what}. {reach}{}", known.unwrap_or_default());
        LogError::Damaged { path, offset, what, is_total: intact_index == 0 }
    }
}

fn lock_error(disk: &dyn Disk, error: std::io::Error) -> LogError {
    match error.kind() {
        std::io::ErrorKind::WouldBlock => LogError::Locked { path: disk.path(""), owner: error.to_string() },
        _ => LogError::io("lock", disk.path(""), error),
    }
}
