//! The log itself, without a thread. Operations change only memory and return the disk writes as work.
//!
//! All operations go into one ordered stream of records: entries, hard states and cuts. `begin_sync` returns the
//! pending records as one group, `Writer::perform` writes and syncs it, and `complete_sync` reports the result to the
//! log. The stream is append-only, and a truncation is also a record. So removed entries cannot reappear, regardless of
//! the order in which the disk writes its pages.

use std::sync::Arc;

use super::cache::Cache;
use super::index::Index;
use super::storage::{Segment, Storage};
use crate::limits::{
    LOG_CHECKSUM_LAG_BYTES, LOG_CHUNK_BYTES, LOG_ENTRY_BYTES_MAX, LOG_FULL_BYTES_MAX, LOG_VOTE_BYTES_MAX,
};
use crate::log::disk::Disk;
use crate::log::error::LogError;
use crate::log::files::snapshot_reader::SnapshotSource;
use crate::log::files::snapshot_writer::{SnapshotFailure, SnapshotWork};
use crate::log::files::writer::Work;
use crate::log::format::keys::{Keys, TAG_BYTES};
use crate::log::format::record::{
    BlankSectors, Chunk, Kind, encode_with_room, fill_checksums, mark_payload, record_bytes,
};
use crate::log::format::segment::{HardState, SEGMENT_HEADER_BYTES, SegmentHeader};
use crate::log::format::snapshot::SnapshotId;

/// Return a vote without its note.
fn candidate(vote: &str) -> &str {
    vote.split_once(' ').map_or(vote, |(candidate, _)| candidate)
}

/// The result of `try_append`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AppendResult {
    /// The log matches the leader's log up to `last_index` (`prev_index` plus the number of given entries).
    Appended { last_index: u64 },
    /// The entry at `prev_index` has a different term, `term`. `first_index` is the first entry of that term in this
    /// log.
    Conflict { term: u64, first_index: u64, last_index: u64 },
    /// The log ends before `prev_index`.
    TooShort { last_index: u64 },
}

/// The durable part of the log: the entries up to `index`, and all operations up to `ticket`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Synced {
    pub index: u64,
    pub ticket: u64,
}

/// A group that is being written.
#[derive(Clone, Copy, Debug)]
struct InFlight {
    synced: Synced,
    /// The position after the group.
    end: u64,
}

/// The replicated log of one node.
#[derive(Debug)]
pub struct Log {
    pub(crate) index: Index,
    pub(crate) hard: HardState,
    pub(crate) committed: u64,
    /// The commit index in the last mark, and whether to write a mark even if there are no other records.
    marked_commit: u64,
    wants_mark: bool,
    pub(crate) snapshot: SnapshotId,
    /// The data of the snapshot, if there is no disk.
    pub(crate) memory_snapshot: Option<Arc<Vec<u8>>>,
    pub(crate) salt: u64,
    pub(crate) storage: Option<Storage>,
    pub(crate) cache: Cache,
    /// Full chunks that are not part of a group yet. The cache has them already.
    sealed: Vec<Arc<Chunk>>,
    /// Records after the full chunks, and the position of the first one.
    pub(crate) pending: Vec<u8>,
    pub(crate) pending_position: u64,
    /// How many bytes of `pending` have their checksums.
    checksummed: usize,
    /// Counts the blank sectors of the next group, for the records that have their checksums.
    blanks: BlankSectors,
    /// The start of the next group, and the last entry and hard state before it. A new segment that starts there needs
    /// them.
    group_position: u64,
    pub(crate) written: (u64, u64, HardState),
    in_flight: Option<InFlight>,
    synced: Synced,
    ticket: u64,
    /// The position up to which all records are durable.
    pub(crate) synced_position: u64,
    /// Why the group in flight waits for disk space.
    full: Option<String>,
    failed: Option<String>,
    pub(crate) report: Option<String>,
    pub(crate) damage: Option<String>,
}

impl Log {
    /// Create a log without a disk. All operations are durable at once. For embedding, simulations and benchmarks.
    pub fn in_memory() -> Self {
        Self::start(Index::new(0, 0), HardState::default(), SnapshotId::default(), 0, 0, None)
    }

    /// Create a log from recovered state, all of which is durable.
    pub(crate) fn start(
        index: Index,
        hard: HardState,
        snapshot: SnapshotId,
        salt: u64,
        position: u64,
        storage: Option<Storage>,
    ) -> Self {
        let written = (index.last_index(), index.last_term(), hard.clone());
        let synced = Synced { index: index.last_index(), ticket: 0 };
        let mut log = Self {
            index,
            hard,
            committed: snapshot.index,
            marked_commit: snapshot.index,
            wants_mark: false,
            snapshot,
            memory_snapshot: None,
            salt,
            storage,
            cache: Cache::default(),
            sealed: Vec::new(),
            pending: Vec::new(),
            pending_position: position,
            checksummed: 0,
            blanks: BlankSectors::new(0),
            group_position: position,
            written,
            in_flight: None,
            synced,
            ticket: 0,
            synced_position: position,
            full: None,
            failed: None,
            report: None,
            damage: None,
        };
        log.blanks = BlankSectors::new(log.group_offset());
        log
    }

    /// Return the index of the first entry that can be read, or `last_index + 1` if there is none.
    pub fn first_index(&self) -> u64 {
        self.index.first_index()
    }

    /// Return the index of the last entry, even if it was compacted. A new log returns 0.
    pub fn last_index(&self) -> u64 {
        self.index.last_index()
    }

    /// Return the term of `last_index`. A new log returns 0.
    pub fn last_term(&self) -> u64 {
        self.index.last_term()
    }

    /// Return the durable part of the log.
    pub fn synced(&self) -> Synced {
        self.synced
    }

    /// Return the last hard state that was set. It is durable once its ticket is.
    pub fn hard_state(&self) -> &HardState {
        &self.hard
    }

    /// Return the highest index that the caller has declared committed.
    pub fn committed(&self) -> u64 {
        self.committed
    }

    /// Return the last snapshot. Its index is 0 if there is none.
    pub fn snapshot(&self) -> SnapshotId {
        self.snapshot
    }

    /// Describe what recovery removed, if anything.
    pub fn recovery_report(&self) -> Option<&str> {
        self.report.as_deref()
    }

    /// Describe the damage that recovery found, if any. It has lost nothing, unless the log was salvaged.
    pub fn damage(&self) -> Option<&str> {
        self.damage.as_deref()
    }

    /// Return the term of an entry, of the last compacted entry, or of the last entry in the snapshot. Other indexes
    /// return `None`.
    pub fn term_at(&self, index: u64) -> Option<u64> {
        self.index.term_at(index).or_else(|| (index == self.snapshot.index && index > 0).then_some(self.snapshot.term))
    }

    /// Return the last entry of exactly this term. The last compacted entry counts as well.
    pub fn last_index_of_term(&self, term: u64) -> Option<u64> {
        self.index.last_index_of_term(term)
    }

    /// Return the indexes from `first` to `last` whose payload starts with `byte`. This reads only the index, not the
    /// payloads.
    pub fn indexes_starting_with(&self, byte: u8, first: u64, last: u64) -> Vec<u64> {
        self.index.starting_with(byte, first, last)
    }

    /// Return the lowest index to compact to, so that the remaining entries up to `last` take at most `bytes`.
    pub fn index_leaving(&self, last: u64, bytes: u64) -> u64 {
        let end = self.index.position(last.saturating_add(1)).unwrap_or(self.end_position());
        self.index.last_index_before(end.saturating_sub(bytes)).min(last)
    }

    /// Return an error if a write or a sync has failed.
    pub fn check(&self) -> Result<(), LogError> {
        match &self.failed {
            Some(cause) => Err(LogError::Failed { cause: cause.clone() }),
            None => Ok(()),
        }
    }

    /// Return why writes are blocked while the disk is full.
    pub fn full(&self) -> Option<&str> {
        self.full.as_deref()
    }

    /// Return an error while a group waits for disk space.
    pub(crate) fn check_not_full(&self) -> Result<(), LogError> {
        self.full.as_ref().map_or(Ok(()), |cause| Err(LogError::Full { cause: cause.clone() }))
    }

    /// Return an error if the disk is full and too many bytes are waiting in memory. Only entries from a leader need
    /// this check.
    fn check_backlog(&self) -> Result<(), LogError> {
        match &self.full {
            Some(cause) if self.end_position() - self.synced_position > LOG_FULL_BYTES_MAX => {
                Err(LogError::Full { cause: cause.clone() })
            }
            _ => Ok(()),
        }
    }

    /// Append entries of one term, as a leader. Return the new last index.
    pub fn append(&mut self, term: u64, payloads: &[&[u8]]) -> Result<u64, LogError> {
        self.check()?;
        self.check_terms(self.last_term(), payloads.iter().map(|payload| (term, payload.len())))?;
        for payload in payloads {
            self.push_entry(term, payload);
        }
        if !payloads.is_empty() {
            self.finish_operation();
        }
        Ok(self.last_index())
    }

    /// Append entries from a leader if the log matches the leader's at `prev_index` (Raft paper, section 5.3).
    ///
    /// Existing entries with the same term are kept, so a delayed old message removes nothing. The log is truncated at
    /// the first entry that differs. Compacted entries are committed, so they always match. On error, the log is
    /// unchanged.
    pub fn try_append(
        &mut self,
        prev_index: u64,
        prev_term: u64,
        entries: &[(u64, &[u8])],
    ) -> Result<AppendResult, LogError> {
        self.check()?;
        self.check_terms(prev_term, entries.iter().map(|(term, payload)| (*term, payload.len())))?;
        if prev_index > self.last_index() {
            return Ok(AppendResult::TooShort { last_index: self.last_index() });
        }
        match self.index.term_at(prev_index) {
            Some(term) if term != prev_term => {
                self.check_uncommitted(prev_index)?;
                let first_index = self.index.first_index_of_term_at(prev_index);
                return Ok(AppendResult::Conflict { term, first_index, last_index: self.last_index() });
            }
            _ => {}
        }
        let last_index = prev_index + entries.len() as u64;
        let kept = self.count_matching(prev_index, entries);
        if kept < entries.len() {
            self.check_backlog()?;
            let cut_index = prev_index + kept as u64;
            let before = self.index.term_at(cut_index).unwrap_or(prev_term);
            if entries[kept].0 < before {
                return Err(LogError::TermWentBack { term: entries[kept].0, after: before });
            }
            if cut_index < self.last_index() {
                self.check_uncommitted(cut_index + 1)?;
                self.push_cut(cut_index, before);
            }
            for (term, payload) in &entries[kept..] {
                self.push_entry(*term, payload);
            }
            self.finish_operation();
        }
        Ok(AppendResult::Appended { last_index })
    }

    /// Set term and vote. The change is durable once `synced().ticket` reaches the returned ticket.
    pub fn set_hard_state(&mut self, term: u64, vote: &str) -> Result<u64, LogError> {
        self.check()?;
        if vote.len() > LOG_VOTE_BYTES_MAX {
            return Err(LogError::TooLong { what: "a vote", length: vote.len(), limit: LOG_VOTE_BYTES_MAX });
        }
        if term < self.hard.term {
            return Err(LogError::TermWentBack { term, after: self.hard.term });
        }
        let given = candidate(&self.hard.vote);
        if term == self.hard.term && !given.is_empty() && candidate(vote) != given {
            return Err(LogError::VoteChanged { term, given: self.hard.vote.clone(), wanted: vote.to_owned() });
        }
        self.hard = HardState { term, vote: vote.to_owned() };
        self.push_record(Kind::Hard, 0, term, vote.as_bytes());
        self.finish_operation();
        Ok(self.ticket)
    }

    /// Declare the entries up to `index` committed. They can never be truncated afterwards.
    pub fn commit(&mut self, index: u64) -> Result<(), LogError> {
        self.check()?;
        if index > self.last_index() {
            return Err(LogError::OutOfRange { index, first: self.first_index(), last: self.last_index() });
        }
        self.committed = self.committed.max(index);
        Ok(())
    }

    /// Write the commit index with the next sync, even if there are no other records. A clean shutdown uses this;
    /// otherwise the next group contains the index. It is durable once `synced().ticket` reaches the returned ticket.
    pub fn mark_commit(&mut self) -> Result<u64, LogError> {
        self.check()?;
        if self.committed > self.marked_commit {
            self.force_group();
        }
        Ok(self.ticket)
    }

    /// Begin a new segment with the next sync. The present ones are removed once their entries are compacted.
    pub fn end_segment(&mut self) -> Result<(), LogError> {
        self.check()?;
        let Some(storage) = &mut self.storage else { return Ok(()) };
        storage.wants_segment = true;
        // The pending records move to other sectors.
        self.blanks = BlankSectors::new(self.group_offset());
        self.sealed.iter().for_each(|chunk| self.blanks.add(&chunk.bytes));
        self.blanks.add(&self.pending[..self.checksummed]);
        self.force_group();
        Ok(())
    }

    /// Write a group with the next sync, even if it is only a mark.
    fn force_group(&mut self) {
        self.wants_mark = self.storage.is_some();
        self.finish_operation();
    }

    /// Return the room for a tag at the end of the payloads in memory.
    pub(crate) fn tag_bytes(&self) -> usize {
        if self.storage.as_ref().is_some_and(|storage| storage.sealing.is_some()) { TAG_BYTES } else { 0 }
    }

    /// Restore the commit index that recovery found.
    pub(crate) fn recover_commit(&mut self, index: u64) {
        self.committed = self.committed.max(index.min(self.last_index()));
        self.marked_commit = self.committed;
    }

    /// Remove the entries up to `index`. The last snapshot must cover them.
    pub fn compact(&mut self, index: u64) -> Result<(), LogError> {
        self.check()?;
        if index > self.snapshot.index {
            return Err(LogError::BeyondSnapshot { index, snapshot: self.snapshot.index });
        }
        self.index.drop_front(index.max(self.index.base_index()));
        if self.storage.is_none() {
            self.cache.drop_before(self.index.position(self.first_index()).unwrap_or(self.end_position()));
        }
        Ok(())
    }

    /// Start a snapshot of the entries up to `id.index`. Call `SnapshotWork::perform` to write it. The index must not
    /// be lower than that of the last snapshot.
    pub fn begin_snapshot(&self, id: SnapshotId) -> Result<SnapshotWork, LogError> {
        self.check()?;
        if id.index < self.snapshot.index.max(1) {
            return Err(LogError::SnapshotWentBack { index: id.index, snapshot: self.snapshot.index });
        }
        Ok(SnapshotWork { id, disk: self.disk(), keys: self.keys() })
    }

    /// Handle the result of `SnapshotWork::perform`. If the log does not contain the last entry of the snapshot with
    /// the same term, it restarts after the snapshot. If it is unknown which snapshot is valid, the log fails
    /// permanently.
    pub fn complete_snapshot(
        &mut self,
        work: &SnapshotWork,
        data: &[u8],
        result: Result<(), SnapshotFailure>,
    ) -> Result<(), LogError> {
        if let Err(failure) = result {
            if !failure.is_previous_intact {
                self.fail(failure.error.to_string());
            } else if failure.error.is_disk_full() {
                return Err(LogError::Full { cause: failure.error.to_string() });
            }
            return Err(failure.error);
        }
        self.memory_snapshot = self.storage.is_none().then(|| Arc::new(data.to_vec()));
        self.snapshot = work.id;
        self.committed = self.committed.max(work.id.index);
        self.reset_to_snapshot();
        Ok(())
    }

    /// Return where to load the last snapshot from. Loading does not lock the log.
    pub fn snapshot_source(&self) -> SnapshotSource {
        SnapshotSource { id: self.snapshot, disk: self.disk(), keys: self.keys(), data: self.memory_snapshot.clone() }
    }

    /// Discard the log if it does not match the snapshot. A leader sends a snapshot if the logs have no common entry
    /// left.
    pub(crate) fn reset_to_snapshot(&mut self) {
        let SnapshotId { index, term } = self.snapshot;
        if index >= self.index.base_index() && self.index.term_at(index) != Some(term) {
            self.push_cut(index, term);
            self.finish_operation();
        }
    }

    /// Return the pending records as one group. Return None if a group is in flight or there is nothing to do.
    pub fn begin_sync(&mut self) -> Option<Work> {
        if self.failed.is_some() || self.in_flight.is_some() {
            return None;
        }
        let removals = self.take_removals();
        let has_group = self.has_group();
        if !has_group && removals.is_empty() {
            return None;
        }
        let synced = Synced { index: self.last_index(), ticket: self.ticket };
        let (segment, group) = if has_group { (self.next_segment(), self.take_group()) } else { (None, Vec::new()) };
        self.in_flight = Some(InFlight { synced, end: self.group_position });
        let cipher = self.storage.as_ref().and_then(|storage| storage.segments.back()?.cipher.clone());
        let end = self.storage.as_ref().and_then(|storage| storage.segments.back()).filter(|_| has_group);
        let end = end.map(|current| self.header_at_group(current.sequence));
        Some(Work { segment, group, end, cipher: cipher.map(|cipher| (cipher, self.salt)), removals })
    }

    /// Handle the result of `Writer::perform`. If the disk was full, perform the same work again.
    ///
    /// Any other error fails the log permanently: a failed sync may mark pages clean that were never written, so the
    /// success of a second sync would prove nothing.
    pub fn complete_sync(&mut self, result: Result<(), LogError>) {
        if let Some(error) = result.as_ref().err().filter(|error| error.is_disk_full()) {
            self.full = Some(error.to_string());
            return;
        }
        let Some(in_flight) = self.in_flight.take() else { return };
        match result {
            Ok(()) => {
                self.full = None;
                self.synced_position = in_flight.end;
                self.synced.index = self.synced.index.max(in_flight.synced.index);
                self.synced.ticket = in_flight.synced.ticket;
                if let Some(storage) = &self.storage {
                    self.cache.shrink_to_bytes(storage.cache_bytes, in_flight.end);
                }
            }
            Err(error) => self.fail(error.to_string()),
        }
    }

    /// Fail the log permanently. Only the first cause is kept.
    pub(crate) fn fail(&mut self, cause: String) {
        self.failed.get_or_insert(cause);
    }

    /// Return whether `begin_sync` would return work.
    pub fn has_work(&self) -> bool {
        let Some(storage) = &self.storage else { return false };
        let removable = storage.segments.get(1).is_some_and(|second| second.position <= self.first_position());
        self.failed.is_none() && self.in_flight.is_none() && (removable || self.has_group())
    }

    /// Return whether there is something to write, even if it is only a mark.
    fn has_group(&self) -> bool {
        self.wants_mark || self.end_position() > self.group_position
    }

    /// Return the ticket of the last operation.
    pub fn ticket(&self) -> u64 {
        self.ticket
    }

    /// Return the disk of the log. A log in memory has none.
    pub(crate) fn disk(&self) -> Option<Arc<dyn Disk>> {
        self.storage.as_ref().map(|storage| Arc::clone(&storage.disk))
    }

    pub(crate) fn keys(&self) -> Option<Arc<Keys>> {
        Some(Arc::clone(&self.storage.as_ref()?.sealing.as_ref()?.keys))
    }

    fn check_terms(&self, after: u64, entries: impl Iterator<Item = (u64, usize)>) -> Result<(), LogError> {
        let mut last = after;
        for (term, length) in entries {
            if term < last {
                return Err(LogError::TermWentBack { term, after: last });
            }
            if length > LOG_ENTRY_BYTES_MAX {
                return Err(LogError::TooLong { what: "an entry", length, limit: LOG_ENTRY_BYTES_MAX });
            }
            last = term;
        }
        Ok(())
    }

    fn check_uncommitted(&self, index: u64) -> Result<(), LogError> {
        if index <= self.committed {
            return Err(LogError::Committed { index, committed: self.committed });
        }
        Ok(())
    }

    /// Count the given entries after `prev_index` that the log contains already.
    fn count_matching(&self, prev_index: u64, entries: &[(u64, &[u8])]) -> usize {
        if prev_index == self.last_index() {
            return 0;
        }
        let same = |(at, (term, _)): (usize, &(u64, &[u8]))| {
            let index = prev_index + 1 + at as u64;
            index <= self.index.base_index() || self.index.term_at(index) == Some(*term)
        };
        entries.iter().enumerate().take_while(|entry| same(*entry)).count()
    }

    #[inline]
    fn push_entry(&mut self, term: u64, payload: &[u8]) {
        let position = self.end_position();
        let index = self.last_index() + 1;
        self.push_record(Kind::Entry, index, term, payload);
        self.index.push(term, position, payload);
    }

    /// Make (index, term) the last entry. Entries after it no longer count as synced.
    fn push_cut(&mut self, index: u64, term: u64) {
        self.push_record(Kind::Cut, index, term, &[]);
        self.index.cut_to(index, term);
        self.synced.index = self.synced.index.min(index);
        if let Some(in_flight) = &mut self.in_flight {
            in_flight.synced.index = in_flight.synced.index.min(index);
        }
    }

    #[inline]
    fn push_record(&mut self, kind: Kind, index: u64, term: u64, payload: &[u8]) {
        let room = if kind == Kind::Mark { 0 } else { self.tag_bytes() };
        if self.pending.len() + record_bytes(payload.len() + room) > LOG_CHUNK_BYTES && !self.pending.is_empty() {
            self.seal_chunk();
        }
        encode_with_room(&mut self.pending, kind, index, term, payload, room);
        if self.pending.len() - self.checksummed >= LOG_CHECKSUM_LAG_BYTES {
            self.fill_checksums();
        }
    }

    /// Finish an operation: give it a ticket. Without a disk it is durable at once.
    fn finish_operation(&mut self) {
        self.fill_checksums();
        self.ticket += 1;
        if self.storage.is_none() {
            self.synced = Synced { index: self.last_index(), ticket: self.ticket };
        }
    }

    fn fill_checksums(&mut self) {
        let position = self.pending_position + self.checksummed as u64;
        let records = &mut self.pending[self.checksummed..];
        fill_checksums(records, self.salt, position);
        if self.storage.is_some() {
            // Count now, while the bytes are in the cache of this processor. The writer thread would have to load each
            // sector.
            self.blanks.add(records);
        }
        self.checksummed = self.pending.len();
    }

    fn end_position(&self) -> u64 {
        self.pending_position + self.pending.len() as u64
    }

    /// Return the position of the first entry, or the end of the stream if there is none.
    fn first_position(&self) -> u64 {
        self.index.position(self.first_index()).unwrap_or(self.group_position)
    }

    /// Move the pending records into the cache. With a disk, also add them to the next group.
    fn seal_chunk(&mut self) {
        self.fill_checksums();
        self.checksummed = 0;
        let bytes = if self.pending.len() < LOG_CHUNK_BYTES / 2 {
            // Copy small groups, so that the cache does not hold large, mostly empty buffers.
            let copy = self.pending.clone();
            self.pending.clear();
            copy
        } else {
            let buffer = self.cache.buffer();
            std::mem::replace(&mut self.pending, buffer)
        };
        let chunk = Arc::new(Chunk { position: self.pending_position, bytes });
        self.pending_position = chunk.end();
        if self.storage.is_some() {
            self.sealed.push(Arc::clone(&chunk));
        }
        self.cache.push(chunk);
    }

    /// Add a mark to the pending records and return them as a group.
    fn take_group(&mut self) -> Vec<Arc<Chunk>> {
        self.fill_checksums();
        self.push_record(Kind::Mark, self.group_position, self.blanks.count(), &mark_payload(self.committed));
        (self.marked_commit, self.wants_mark) = (self.committed, false);
        self.seal_chunk();
        self.group_position = self.pending_position;
        self.blanks = BlankSectors::new(self.group_offset());
        self.written = (self.last_index(), self.last_term(), self.hard.clone());
        std::mem::take(&mut self.sealed)
    }

    /// Return the file offset of the next group: after the last group, or at the start of a new segment.
    fn group_offset(&self) -> u64 {
        let storage = self.storage.as_ref().filter(|storage| !storage.is_full(self.group_position));
        let segment = storage.and_then(|storage| storage.segments.back());
        SEGMENT_HEADER_BYTES + segment.map_or(0, |segment| self.group_position - segment.position)
    }

    /// Return the state of the log before the next group.
    fn header_at_group(&self, sequence: u64) -> SegmentHeader {
        let (last_index, last_term, hard) = self.written.clone();
        let (position, salt) = (self.group_position, self.salt);
        SegmentHeader { sequence, position, last_index, last_term, salt, hard, seal: None }
    }

    /// Return the header of a new segment if the current one is full.
    fn next_segment(&mut self) -> Option<SegmentHeader> {
        let storage = self.storage.as_ref().filter(|storage| storage.is_full(self.group_position))?;
        let (sequence, position) = (storage.segments.back()?.sequence + 1, self.group_position);
        let mut header = self.header_at_group(sequence);
        let storage = self.storage.as_mut()?;
        let cipher = header.seal_with(storage.sealing.as_ref());
        storage.segments.push_back(Segment { sequence, position, file: None, cipher });
        storage.wants_segment = false;
        Some(header)
    }

    /// Return the segments that end before the first entry. The current segment is never removed.
    fn take_removals(&mut self) -> Vec<u64> {
        let first_position = self.first_position();
        let mut removals = Vec::new();
        let Some(storage) = self.storage.as_mut() else { return removals };
        while storage.segments.get(1).is_some_and(|second| second.position <= first_position) {
            removals.extend(storage.segments.pop_front().map(|segment| segment.sequence));
        }
        removals
    }
}
