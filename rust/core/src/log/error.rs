//! Errors of the log. Each message says where the problem is and what to do.

use std::io;

use crate::platform::{EXHAUSTED_CODES, UNREADABLE_CODES};

/// An error of the log. All errors except `Failed` and `Io` leave the log unchanged.
#[derive(Debug, thiserror::Error)]
pub enum LogError {
    /// The disk refused an operation. If this happens during a write, the log fails permanently.
    #[error("cannot {action} {path}: {source}")]
    Io { action: &'static str, path: String, source: io::Error },
    /// Synced bytes have changed, are missing or cannot be read. The remedy depends on who else has the data.
    /// `is_total`: recovery has found neither an intact entry nor a snapshot.
    #[error("{path} is damaged at offset {offset}: {what}")]
    Damaged { path: String, offset: u64, what: String, is_total: bool },
    /// The header of a file is intact, but names an unknown format.
    #[error("{path} was written by another version of the format: start the version that wrote it")]
    UnknownFormat { path: String },
    /// A file is encrypted with a key that the caller has not given. The file is not damaged.
    #[error("{path} is encrypted with the key {id}: give --data-key-file a file that contains this key")]
    KeyMissing { path: String, id: String },
    /// Records in memory have room for a tag only if the log was opened with keys.
    #[error("the log was opened without keys, so it has none to change")]
    NotEncrypted,
    /// Another process uses the folder.
    #[error("{path} is in use by {owner}; stop it first, or give this node a data folder of its own")]
    Locked { path: String, owner: String },
    /// An earlier write or sync failed. The state of the disk is unknown, so the log accepts no more writes.
    #[error("the log stopped after a failed write: {cause}. Repair the disk, then restart the node")]
    Failed { cause: String },
    /// The disk has no space for the next group. No data is lost: the log writes the group as soon as there is space.
    #[error(
        "the disk is full ({cause}): the log accepts no more writes. Free some disk space; a restart is not needed"
    )]
    Full { cause: String },
    #[error("the log is closed")]
    Closed,
    /// Terms of entries and of the hard state never decrease.
    #[error("term {term} cannot follow term {after}")]
    TermWentBack { term: u64, after: u64 },
    /// A second vote in one term could elect two leaders.
    #[error("this node voted for {given:?} in term {term} and cannot vote for {wanted:?} as well")]
    VoteChanged { term: u64, given: String, wanted: String },
    /// The new entry would replace an entry that the caller has declared committed.
    #[error("cannot replace entry {index}: entries up to {committed} are committed")]
    Committed { index: u64, committed: u64 },
    /// The index is compacted already, or is greater than the last index.
    #[error("index {index} is outside the log, which holds entries {first} to {last}")]
    OutOfRange { index: u64, first: u64, last: u64 },
    /// Only entries that a snapshot covers can be compacted.
    #[error("cannot compact to {index}: the last snapshot ends at {snapshot}")]
    BeyondSnapshot { index: u64, snapshot: u64 },
    /// Snapshots never go back to an earlier index.
    #[error("cannot save a snapshot at index {index}: the last snapshot is at index {snapshot}")]
    SnapshotWentBack { index: u64, snapshot: u64 },
    /// A payload or a vote exceeds its limit.
    #[error("{what} of {length} bytes exceeds the limit of {limit} bytes")]
    TooLong { what: &'static str, length: usize, limit: usize },
    /// `begin_sync` and `complete_sync` work only for logs that were opened without a writer thread.
    #[error("only a simulated log can be synced by hand; this log has a writer thread, or no disk")]
    NotByHand,
    /// A log without a writer thread has no descriptor.
    #[error("a log that is synced by hand has no descriptor to wait on")]
    NoDescriptor,
    /// The bytes are not valid packed entries.
    #[error("the packed entries are malformed at byte {offset}: {what}")]
    Malformed { offset: usize, what: &'static str },
    /// The disk did not finish within the timeout of the caller.
    #[error("the log was not synced within {timeout_ms} ms")]
    Timeout { timeout_ms: u64 },
}

impl LogError {
    /// Wrap an error of the operating system together with the failed action and the path. A file that the disk cannot
    /// deliver is damaged; a missing permission or a lack of descriptors is not damage.
    pub(crate) fn io(action: &'static str, path: String, source: io::Error) -> Self {
        use io::ErrorKind::{InvalidData, IsADirectory, NotFound, UnexpectedEof};
        let is_unreadable = matches!(source.kind(), InvalidData | IsADirectory | NotFound | UnexpectedEof)
            || source.raw_os_error().is_some_and(|code| UNREADABLE_CODES.contains(&code));
        if is_unreadable && (action == "open" || action.starts_with("read")) {
            return LogError::damaged(&path, 0, &format!("it cannot be read: {source}"));
        }
        LogError::Io { action, path, source }
    }

    pub(crate) fn damaged(path: &str, offset: u64, what: &str) -> Self {
        LogError::Damaged { path: path.to_owned(), offset, what: what.to_owned(), is_total: false }
    }

    /// Return the same damage once more. Errors of the system cannot be cloned.
    pub(crate) fn copy_of_damage(&self) -> Self {
        match self {
            LogError::Damaged { path, offset, what, is_total } => {
                LogError::Damaged { path: path.clone(), offset: *offset, what: what.clone(), is_total: *is_total }
            }
            other => LogError::damaged("the log", 0, &other.to_string()),
        }
    }

    pub(crate) fn is_damage(&self) -> bool {
        matches!(self, LogError::Damaged { .. })
    }

    /// Return whether the operation failed only because disk space or file descriptors ran out, so that it can be
    /// repeated.
    ///
    /// A failed sync can never be repeated, because the state of the pages is unknown after it.
    pub(crate) fn is_disk_full(&self) -> bool {
        let LogError::Io { action, source, .. } = self else { return false };
        let is_exhausted = match source.raw_os_error() {
            Some(code) => EXHAUSTED_CODES.contains(&code),
            None => source.kind() == io::ErrorKind::StorageFull,
        };
        is_exhausted && *action != "sync"
    }
}
