//! Replays the records of all segments, and goes on after damage as long as nothing is lost by it.
//!
//! A part of the stream that cannot be read is a *gap*. It may have held entries, cuts and hard states. The replay can
//! begin again at any entry that the snapshot covers, because no earlier record matters then. Each segment header has
//! the hard state, and so does the witness.

use super::segment_reader::SegmentReader;
use crate::limits::LOG_VOTE_BYTES_MAX;
use crate::log::error::LogError;
use crate::log::format::keys::TAG_BYTES;
use crate::log::format::record::{Defect, Kind, Place, Record, marked_commit, record_bytes};
use crate::log::format::sealing::{NOT_AUTHENTIC, open_record};
use crate::log::format::segment::{HardState, SegmentHeader};
use crate::log::format::snapshot::SnapshotId;
use crate::log::state::index::Index;

/// The end of the records that were read so far.
#[derive(Clone, Debug, Default)]
pub(super) struct Tail {
    /// The stream position after the last complete record.
    pub position: u64,
    /// The start of the group of the last mark. Everything before this position was synced successfully.
    pub proven: u64,
    pub ends_with_mark: bool,
    /// The last hard state among the records.
    pub hard: HardState,
}

/// A gap after which no entry was read yet.
#[derive(Debug)]
struct Gap {
    cause: LogError,
    before: Tail,
    /// Its size, as far as it is known.
    bytes: u64,
}

/// The state of the log after the records that were read so far.
#[derive(Debug, Default)]
pub(super) struct Replay {
    pub index: Index,
    /// The highest commit index in any mark.
    pub committed: u64,
    pub tail: Tail,
    /// The newest hard state, once the replay is finished. The records may lack it.
    pub hard: HardState,
    /// The first damage.
    pub damage: Option<LogError>,
    snapshot: SnapshotId,
    /// The end of the log according to the witness.
    witnessed: Option<SegmentHeader>,
    has_begun: bool,
    gap: Option<Gap>,
    /// A position after the last gap, and one after the last record or header that had the hard state.
    gap_end: u64,
    hard_end: u64,
    /// An entry that was taken for the successor of the snapshot. A later mark must show that it is committed.
    assumed_index: u64,
}

impl Replay {
    pub fn new(snapshot: SnapshotId, witnessed: Option<SegmentHeader>) -> Self {
        Self { snapshot, witnessed, ..Self::default() }
    }

    /// Record that the stream cannot be read from here on, for `bytes` or for an unknown length.
    pub fn skip(&mut self, cause: LogError, bytes: Option<u64>) {
        self.damage.get_or_insert_with(|| cause.copy_of_damage());
        self.gap_end = self.tail.position + bytes.unwrap_or(1);
        let gap = self.gap.get_or_insert_with(|| Gap { cause, before: self.tail.clone(), bytes: 0 });
        gap.bytes = gap.bytes.saturating_add(bytes.unwrap_or(u64::MAX));
    }

    /// Apply the records of the next segment. Return `Damaged` if entries are lost.
    pub fn read_segment(&mut self, reader: &mut SegmentReader, is_last: bool) -> Result<(), LogError> {
        self.enter(reader)?;
        match self.read_records(reader, is_last) {
            Ok(result) => result,
            Err(error) if error.is_damage() && !is_last => {
                self.skip(error, None);
                Ok(())
            }
            Err(error) => Err(error),
        }
    }

    /// Compare the end with the witness. `last_path` is that of the last segment. Return `Damaged` if entries or votes
    /// are lost, or may be.
    pub fn finish(&mut self, last_path: &str, last_offset: u64) -> Result<(), LogError> {
        let end = self.witnessed.take();
        if let Some(missing) = end.as_ref().and_then(|end| end.position.checked_sub(self.tail.position))
            && missing > 0
        {
            self.skip(LogError::damaged(last_path, last_offset, "synced records are missing"), Some(missing));
        }
        let end = end.filter(|end| end.position >= self.gap_end);
        let newer = end.as_ref().filter(|end| end.position >= self.hard_end && end.hard.term >= self.tail.hard.term);
        self.hard = newer.map_or(&self.tail.hard, |end| &end.hard).clone();
        if let Some(gap) = self.gap.take() {
            let (last_index, last_term) = (self.index.last_index(), self.index.last_term());
            let is_complete = |end: &SegmentHeader| {
                (end.last_index, end.last_term) == (last_index, last_term)
                    || end.last_index.max(last_index) <= self.snapshot.index
            };
            if !end.as_ref().is_some_and(is_complete) {
                return Err(gap.cause);
            }
            self.tail = gap.before;
        }
        let may_lack_vote = end.is_none() && self.hard_end < self.gap_end;
        match &self.damage {
            Some(damage) if may_lack_vote || self.committed < self.assumed_index => Err(damage.copy_of_damage()),
            _ => Ok(()),
        }
    }

    /// Continue with the state in the header of a segment.
    fn enter(&mut self, reader: &SegmentReader) -> Result<(), LogError> {
        let header = &reader.header;
        let is_same_entry = (self.index.last_index(), self.index.last_term()) == (header.last_index, header.last_term);
        if self.has_begun {
            let broken = || reader.damaged(0, "the segment before this one is missing or incomplete");
            if header.position < self.tail.position {
                return Err(broken());
            }
            if !is_same_entry || (header.position, &header.hard) != (self.tail.position, &self.tail.hard) {
                self.skip(broken(), None);
            }
        }
        if let Some(gap) = self.gap.take()
            && !is_same_entry
            && header.last_index > self.snapshot.index
        {
            return Err(gap.cause);
        }
        if !is_same_entry {
            self.index = Index::new(header.last_index, header.last_term);
        }
        let position = header.position;
        self.tail = Tail { position, proven: position, ends_with_mark: true, hard: header.hard.clone() };
        (self.has_begun, self.hard_end, self.gap_end) = (true, position, self.gap_end.min(position));
        Ok(())
    }

    /// The outer error is one of reading. The inner one means that entries are lost.
    fn read_records(&mut self, reader: &mut SegmentReader, is_last: bool) -> Result<Result<(), LogError>, LogError> {
        let mut plain = Vec::new();
        loop {
            let position = self.tail.position;
            let offset = reader.header.offset_of(position);
            let (record, size) = match reader.window.record(offset, Place { salt: reader.header.salt, position })? {
                Ok(found) => found,
                Err(defect) => match self.pass_defect(reader, defect, is_last)? {
                    true => continue,
                    false => return Ok(Ok(())),
                },
            };
            let opened = open_record(record, reader.cipher.as_deref(), position, &mut plain).ok_or(NOT_AUTHENTIC);
            if let Ok(Record { kind: Kind::Entry | Kind::Cut, .. }) = opened
                && let Some(gap) = self.gap.take()
            {
                match self.bridge(&record, &gap, if reader.cipher.is_some() { TAG_BYTES } else { 0 }) {
                    Bridge::Lost => return Ok(Err(gap.cause)),
                    Bridge::Apply => {}
                    Bridge::Covered => {
                        (self.tail.position, self.tail.ends_with_mark) = (position + size as u64, false);
                        continue;
                    }
                }
            }
            if let Err(what) = opened.and_then(|record| self.apply(&record, size, reader.header.position)) {
                return Ok(Err(reader.damaged(offset, what)));
            }
        }
    }

    /// Handle bytes that are no record. Return whether a later record of the segment is next.
    fn pass_defect(&mut self, reader: &mut SegmentReader, defect: Defect, is_last: bool) -> Result<bool, LogError> {
        let offset = reader.header.offset_of(self.tail.position);
        let is_witnessed = self.witnessed.as_ref().is_some_and(|end| self.tail.position < end.position);
        if reader.window.is_blank_from(offset)? || (is_last && !is_witnessed && reader.is_torn(offset)?) {
            return Ok(false);
        }
        let what = match defect {
            Defect::Blank => "a record is missing",
            Defect::Short { .. } => "the file ends inside a record",
            Defect::Invalid(what) => what,
        };
        let bytes = reader.next_record(offset)?.map(|next| next - offset);
        self.skip(reader.damaged(offset, what), bytes);
        self.tail.position += bytes.unwrap_or(0);
        Ok(bytes.is_some())
    }

    /// Decide about the first entry or cut after a gap.
    fn bridge(&mut self, record: &Record<'_>, gap: &Gap, tag_bytes: usize) -> Bridge {
        let snapshot = self.snapshot;
        if record.index <= snapshot.index {
            self.index = Index::new(record.index, record.term);
            return Bridge::Covered;
        }
        // Entries with the same index and term have the same predecessors.
        let is_continuation = match record.kind {
            Kind::Cut => self.index.term_at(record.index) == Some(record.term),
            _ => {
                // To replace entries and end at the same index, a gap needs room for a cut and an entry.
                let is_single_record = gap.bytes < 2 * record_bytes(tag_bytes) as u64;
                record.index == self.index.last_index() + 1
                    && (record.term == self.index.last_term() || is_single_record)
            }
        };
        if is_continuation && self.index.term_at(snapshot.index) == Some(snapshot.term) {
            return Bridge::Apply;
        }
        if record.kind != Kind::Entry || record.index != snapshot.index + 1 || record.term < snapshot.term {
            return Bridge::Lost;
        }
        self.index = Index::new(snapshot.index, snapshot.term);
        if record.term != snapshot.term {
            self.assumed_index = record.index;
        }
        Bridge::Apply
    }

    /// Apply one record. Its checksum is valid, but its contents are checked as well.
    fn apply(&mut self, record: &Record<'_>, size: usize, segment_position: u64) -> Result<(), &'static str> {
        let tail = &mut self.tail;
        match record.kind {
            Kind::Entry if record.index != self.index.last_index() + 1 => {
                return Err("an entry before this one is missing");
            }
            Kind::Entry if record.term < self.index.last_term() => {
                return Err("the term of the entry is lower than the term before it");
            }
            Kind::Entry => self.index.push(record.term, tail.position, record.payload),
            Kind::Hard => {
                let vote = std::str::from_utf8(record.payload).map_err(|_| "the vote is not text")?;
                if vote.len() > LOG_VOTE_BYTES_MAX {
                    return Err("the vote is too long");
                }
                tail.hard = HardState { term: record.term, vote: vote.to_owned() };
                self.hard_end = tail.position + size as u64;
            }
            Kind::Cut => self.index.cut_to(record.index, record.term),
            Kind::Mark if !(segment_position..=tail.position).contains(&record.index) => {
                return Err("the mark does not belong to a group of this segment");
            }
            Kind::Mark => {
                self.committed = self.committed.max(marked_commit(record.payload)?);
                tail.proven = record.index;
            }
        }
        tail.ends_with_mark = record.kind == Kind::Mark;
        tail.position += size as u64;
        Ok(())
    }
}

/// The verdict on the first entry or cut after a gap.
enum Bridge {
    /// The snapshot covers it, so the log begins after it.
    Covered,
    /// It continues the log.
    Apply,
    Lost,
}
