//! Reads the writes in the log, as Python encodes them (`consensus/raft/entries.py`, `replication/commands.py`).
//!
//! Python decides which writes are applied. This module lets it decide for many writes at once, and lets the core apply
//! publications without a Python object for each. It reads only the usual form; Python handles everything else.

mod digest;
mod fields;
mod publication;
mod run;
mod values;

pub(crate) use digest::DigestWriter;
pub use publication::read_publication;
pub(crate) use publication::{PlainPublication, write_publication};
pub use run::{Run, split};
pub use values::find_whole_values;
