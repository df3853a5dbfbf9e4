//! A model of the log: a list of entries, and all states that a crash may leave.

use crate::log::{AppendResult, HardState, Log, LogError, ReadResult, SnapshotId};

pub type Entry = (u64, Vec<u8>);

/// The state after one record of the stream: the base, the entries after it and the hard state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct State {
    pub base: (u64, u64),
    pub entries: Vec<Entry>,
    pub hard: HardState,
}

impl State {
    pub fn last_index(&self) -> u64 {
        self.base.0 + self.entries.len() as u64
    }

    pub fn last_term(&self) -> u64 {
        self.entries.last().map_or(self.base.1, |entry| entry.0)
    }

    pub fn term_at(&self, index: u64) -> Option<u64> {
        match index.checked_sub(self.base.0)? {
            0 => Some(self.base.1),
            at => self.entries.get(at as usize - 1).map(|entry| entry.0),
        }
    }

    fn cut_to(&mut self, index: u64, term: u64) {
        if self.term_at(index) == Some(term) {
            self.entries.truncate((index - self.base.0) as usize);
        } else {
            (self.base, self.entries) = ((index, term), Vec::new());
        }
    }

    fn reset_to(&mut self, snapshot: SnapshotId) {
        if snapshot.index > self.base.0 && self.term_at(snapshot.index) != Some(snapshot.term) {
            self.cut_to(snapshot.index, snapshot.term);
        }
    }
}

/// The model of a log, with all states since the last durable one.
#[derive(Clone, Debug, Default)]
pub struct Model {
    pub now: State,
    pub committed: u64,
    /// The commit index in the mark that is being written, and in the last acknowledged mark.
    commit_in_flight: u64,
    pub commit_synced: u64,
    pub snapshot: SnapshotId,
    pub data: Vec<u8>,
    /// The snapshot that was being saved when a fault occurred. It may be valid.
    pub attempted: Option<(SnapshotId, Vec<u8>)>,
    /// All states since the last acknowledged one (included). Recovery must return one of them.
    possible: Vec<State>,
    /// How many of these states the sync in flight covers.
    in_flight: usize,
}

impl Model {
    pub fn new() -> Self {
        Self { possible: vec![State::default()], ..Self::default() }
    }

    fn record(&mut self) {
        self.possible.push(self.now.clone());
    }

    pub fn append(&mut self, term: u64, payloads: &[Vec<u8>]) {
        for payload in payloads {
            self.now.entries.push((term, payload.clone()));
            self.record();
        }
    }

    /// Return None if the log must refuse the entries, because they would replace committed entries or decrease the
    /// term.
    pub fn try_append(&mut self, prev_index: u64, prev_term: u64, entries: &[Entry]) -> Option<AppendResult> {
        let last_index = self.now.last_index();
        if prev_index > last_index {
            return Some(AppendResult::TooShort { last_index });
        }
        if let Some(term) = self.now.term_at(prev_index).filter(|term| *term != prev_term) {
            if prev_index <= self.committed {
                return None;
            }
            let first = |index: &u64| self.now.term_at(*index) == Some(term);
            let first_index = (self.now.base.0 + 1..=prev_index).find(first).unwrap_or(prev_index);
            return Some(AppendResult::Conflict { term, first_index, last_index });
        }
        let exists = |index: u64, term| index <= self.now.base.0 || self.now.term_at(index) == Some(term);
        let numbered = (prev_index + 1..).zip(entries);
        let new: Vec<(u64, &Entry)> = numbered.skip_while(|(index, entry)| exists(*index, entry.0)).collect();
        if let Some((index, entry)) = new.first() {
            let before = self.now.term_at(index - 1).expect("the entry before is there");
            if entry.0 < before || (*index <= last_index && *index <= self.committed) {
                return None;
            }
            if *index <= last_index {
                self.now.cut_to(index - 1, before);
                self.record();
            }
        }
        for (_, entry) in new {
            self.now.entries.push(entry.clone());
            self.record();
        }
        Some(AppendResult::Appended { last_index: prev_index + entries.len() as u64 })
    }

    pub fn set_hard_state(&mut self, hard: HardState) {
        self.now.hard = hard;
        self.record();
    }

    /// Accept that recovery loses the commit index.
    pub fn forget_marks(&mut self) {
        (self.commit_in_flight, self.commit_synced) = (0, 0);
    }

    /// Return whether the commit index is higher than in any mark that was written or is being written.
    pub fn is_commit_unmarked(&self) -> bool {
        self.committed > self.commit_in_flight
    }

    pub fn begin_sync(&mut self, has_mark: bool) {
        if has_mark {
            self.commit_in_flight = self.committed;
        }
        self.in_flight = self.possible.len() - 1;
    }

    pub fn complete_sync(&mut self) {
        self.possible.drain(..self.in_flight);
        self.commit_synced = self.commit_in_flight;
    }

    pub fn save_snapshot(&mut self, id: SnapshotId, data: Vec<u8>) {
        (self.snapshot, self.data, self.attempted) = (id, data, None);
        self.committed = self.committed.max(id.index);
        let before = self.now.clone();
        self.now.reset_to(id);
        if self.now != before {
            self.record();
        }
    }

    pub fn compact(&mut self, index: u64) {
        if let Some(term) = self.now.term_at(index).filter(|_| index > self.now.base.0) {
            self.now.entries.drain(..(index - self.now.base.0) as usize);
            self.now.base = (index, term);
        }
    }

    /// Check that the recovered log is one of the possible states, and continue from there. The recovered state is
    /// durable.
    pub fn check_recovered(&mut self, log: &mut Log) {
        let found = log.snapshot();
        if found != self.snapshot {
            let attempted = self.attempted.take();
            let (id, data) =
                attempted.filter(|(id, _)| *id == found).expect("the snapshot is the last or the attempted");
            self.save_snapshot(id, data);
        }
        self.attempted = None;
        let loaded = log.snapshot_source().load().expect("the snapshot is whole");
        assert_eq!(loaded, self.data);
        let lowest = self.commit_synced.max(found.index);
        assert!(
            log.committed() >= lowest,
            "recovered commit index {} is below the acknowledged {lowest}",
            log.committed()
        );
        assert!(log.committed() <= self.committed, "{} was never declared committed", log.committed());
        assert!(log.committed() <= log.last_index());
        self.committed = log.committed();
        (self.commit_in_flight, self.commit_synced) = (self.committed, self.committed);
        let recovered = read_state(log).expect("the recovered log is readable");
        let matches = |possible: &&State| {
            let mut expected = (*possible).clone();
            expected.reset_to(found);
            same(&expected, &recovered)
        };
        let fits = self.possible.iter().any(|possible| matches(&possible));
        assert!(fits, "recovered {recovered:?}\nsnapshot {found:?}\npossible {:#?}", self.possible);
        self.now = recovered;
        self.possible = vec![self.now.clone()];
    }
}

/// Return whether two states have the same end and the same entries in the range that both cover. Compacted entries may
/// reappear after a restart.
fn same(expected: &State, recovered: &State) -> bool {
    let base = expected.base.0.max(recovered.base.0);
    let tail = |state: &State| state.entries[(base - state.base.0).min(state.entries.len() as u64) as usize..].to_vec();
    expected.hard == recovered.hard
        && (expected.last_index(), expected.last_term()) == (recovered.last_index(), recovered.last_term())
        && tail(expected) == tail(recovered)
}

/// Read the whole state of a log through its public methods. Return None if the disk fails.
pub fn read_state(log: &mut Log) -> Option<State> {
    let mut entries = Vec::new();
    let mut next = log.first_index();
    while next <= log.last_index() {
        let slice = match log.slice(next, log.last_index(), 700) {
            Ok(ReadResult::Ready(slice)) => slice,
            Ok(ReadResult::OnDisk(reading)) => match reading.read() {
                Err(LogError::Io { .. }) => return None,
                slice => slice.expect("the disk is not damaged"),
            },
            Err(LogError::Io { .. } | LogError::Failed { .. }) => return None,
            Err(error) => panic!("{error}"),
        };
        for (index, term, payload) in slice.iter() {
            assert_eq!((index, Some(term)), (next, log.term_at(index)));
            entries.push((term, payload.to_vec()));
            next += 1;
        }
    }
    let base = (log.first_index() - 1, log.term_at(log.first_index() - 1).unwrap_or(0));
    Some(State { base, entries, hard: log.hard_state().clone() })
}
