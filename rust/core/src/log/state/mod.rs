//! The log in memory: its index, its newest records, and the operations of Raft on them.

pub(crate) mod cache;
pub(crate) mod index;
pub(crate) mod log;
pub(crate) mod packed;
pub(crate) mod read;
pub(crate) mod storage;
pub(crate) mod upkeep;
