//! The bytes of records, segment headers and snapshots, and their encryption. Nothing here touches a disk.

pub(crate) mod keys;
pub(crate) mod record;
pub(crate) mod sealing;
pub(crate) mod segment;
pub(crate) mod snapshot;
