//! Opens a log. A survey reads the folder and changes nothing. It has one of three results:
//! - The log is intact, perhaps with a torn write at its end, which is cut and reported.
//! - The snapshot or the witness has all damaged data too. The log opens and names the damage.
//! - Entries or votes are lost, or may be. Opening fails, and the folder stays as it is.

mod repair;
mod replay;
mod segment_reader;
mod survey;

use std::sync::Arc;

use self::survey::Survey;
use crate::limits::{LOG_CACHE_BYTES, LOG_SEGMENT_BYTES, LOG_ZERO_AHEAD_BYTES};
use crate::log::disk::Disk;
use crate::log::error::LogError;
use crate::log::files::writer::Writer;
use crate::log::format::keys::Keys;
use crate::log::state::log::Log;

#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// Size at which a segment is full. The next sync starts a new segment.
    pub segment_bytes: u64,
    /// A random number that is part of all checksums of a new log. An existing log keeps its own. It prevents clients
    /// from writing a payload that recovery would accept as a record.
    pub salt: u64,
    /// Maximum size of the cache. Records that are not written yet can exceed it.
    pub cache_bytes: usize,
    /// Number of zeros written after small groups (see `LOG_ZERO_AHEAD_BYTES`).
    pub zero_ahead_bytes: usize,
    /// The log had a witness before, so without one it may have lost its end. Folders before 0.4.0 have none.
    pub needs_witness: bool,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            segment_bytes: LOG_SEGMENT_BYTES,
            salt: 0,
            cache_bytes: LOG_CACHE_BYTES,
            zero_ahead_bytes: LOG_ZERO_AHEAD_BYTES,
            needs_witness: false,
        }
    }
}

impl Log {
    /// Open the log of a folder, or create it. All contents of the returned log are durable.
    pub fn open(disk: Arc<dyn Disk>, options: Options) -> Result<(Log, Writer), LogError> {
        Self::open_with_keys(disk, options, None)
    }

    /// Open the log like `open`. With keys, all new records and snapshots are encrypted, and plain ones stay readable.
    /// The first new record begins a segment.
    pub fn open_with_keys(
        disk: Arc<dyn Disk>,
        options: Options,
        keys: Option<Arc<Keys>>,
    ) -> Result<(Log, Writer), LogError> {
        let mut survey = Survey::read(Arc::clone(&disk), keys, options.needs_witness, options.salt)?;
        if let Some(loss) = survey.loss.take() {
            return Err(loss);
        }
        let (current, witness) = survey.repair()?;
        Ok((survey.into_log(options)?, Writer::new(disk, current, witness, options.zero_ahead_bytes)))
    }

    /// Open the intact beginning of a log for reading, even if later entries are lost. Only a loss is its `damage`.
    pub(crate) fn salvage(disk: Arc<dyn Disk>, keys: Option<Arc<Keys>>) -> Result<Log, LogError> {
        let mut survey = Survey::read(disk, keys, false, 0)?;
        survey.replay.damage = survey.loss.take();
        survey.into_log(Options::default())
    }
}
