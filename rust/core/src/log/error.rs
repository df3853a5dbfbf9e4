//! Errors of the log. Each message says where the problem is and what to do.

use std::io;

use rustix::io::Errno;

use super::keys::KeyId;

/// An error of the log. All errors except `Failed` and `Io` leave the log unchanged.
#[derive(Debug, thiserror::Error)]
pub enum LogError {
    /// The disk refused an operation. If this happens during a write, the log fails permanently.
    #[error("cannot {action} {path}: {source}")]
    Io { action: &'static str, path: String, source: io::Error },
    /// Synced bytes have changed. The log never repairs this silently, because acknowledged entries may be lost.
    #[error(
        "{path} is damaged at offset {offset}: {what}. These bytes were synced, so acknowledged entries may be lost; \
         move the data folder of a member aside and start it (never with an older copy), and it fetches everything \
         from the others; restore a single node from a backup"
    )]
    Damaged { path: String, offset: u64, what: String },
    /// A file is encrypted with a key that the caller has not given. The file is not damaged.
    #[error("{path} is encrypted with the key {id}: give --data-key-file a file that contains this key")]
    KeyMissing { path: String, id: KeyId },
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
    /// Wrap an error of the operating system together with the failed action and the path.
    pub(crate) fn io(action: &'static str, path: String, source: io::Error) -> Self {
        LogError::Io { action, path, source }
    }

    /// Return whether the operation failed only because disk space or file descriptors ran out, so that it can be
    /// repeated.
    ///
    /// A failed sync can never be repeated, because the state of the pages is unknown after it.
    pub(crate) fn is_disk_full(&self) -> bool {
        let LogError::Io { action, source, .. } = self else { return false };
        let is_exhausted = match source.raw_os_error().map(Errno::from_raw_os_error) {
            Some(error) => matches!(error, Errno::NOSPC | Errno::DQUOT | Errno::MFILE | Errno::NFILE),
            None => source.kind() == io::ErrorKind::StorageFull,
        };
        is_exhausted && *action != "sync"
    }
}
