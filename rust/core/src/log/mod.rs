//! The replicated log: segment files with a checksum per record, one durable order for entries and hard state, and
//! snapshots. With [`Keys`], segments and snapshots are encrypted.
//!
//! Each layer uses only those above it in this list:
//! 1. `error`: the errors of all layers.
//! 2. `format`: the bytes of records, headers and snapshots, and their encryption. No I/O.
//! 3. `disk`: the file operations, on a [`RealDisk`] or a [`SimulatedDisk`] that loses, tears and damages writes.
//! 4. `files`: writes and reads segments, snapshots and the witness. The [`Writer`] is here.
//! 5. `state`: [`Log`], the log in memory. It has no thread, and returns its writes as work.
//! 6. `recovery`: opens a folder, and tells a torn write from harmless damage and from a loss.
//! 7. `shared`: [`SharedLog`] adds a writer thread with group commit, or leaves the time of each write to the caller.

mod disk;
mod error;
mod files;
mod format;
mod recovery;
mod shared;
mod state;
#[cfg(test)]
mod tests;

pub use disk::real::RealDisk;
pub use disk::simulated::{Damage, Faults, SimulatedDisk};
pub use disk::{Disk, DiskFile};
pub use error::LogError;
pub use files::snapshot_reader::{SnapshotReader, SnapshotSource};
pub use files::snapshot_writer::{SnapshotFailure, SnapshotWork};
pub use files::stored_keys::stored_keys;
pub use files::writer::{Work, Writer};
pub use format::keys::{KEY_BYTES, KeyId, Keys};
pub use format::segment::HardState;
pub use format::snapshot::SnapshotId;
pub use recovery::Options;
pub use shared::SharedLog;
pub use state::log::{AppendResult, Log, Synced};
pub use state::packed::{PackedEntries, unpack};
pub use state::read::{EntryBuffer, PendingRead, ReadResult, Slice};
