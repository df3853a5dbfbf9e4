//! Writes and reads the files of a log. These calls block, and none of them needs the log in memory.

pub(crate) mod scrub;
pub(crate) mod snapshot_reader;
pub(crate) mod snapshot_writer;
pub(crate) mod stored_keys;
pub(crate) mod window;
pub(crate) mod witness;
pub(crate) mod writer;
