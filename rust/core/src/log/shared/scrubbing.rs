//! The scrub of a log that goes on writing, compacting and replacing its snapshot.

use std::sync::PoisonError;

use super::SharedLog;
use crate::log::error::LogError;
use crate::log::files::scrub::Scrub;

impl SharedLog {
    /// Read the next `max_bytes` of the files again, without locking the log. Return whether a pass over all of them
    /// has ended. An error ends the pass too; `Damaged` does not fail the log.
    pub fn scrub(&self, max_bytes: usize) -> Result<bool, LogError> {
        let mut kept = self.scrub.lock().unwrap_or_else(PoisonError::into_inner);
        let (Some(witness), Some(disk)) = (self.witness.upgrade(), self.with(|log| log.disk())?) else {
            return Ok(true);
        };
        let mut scrub = match kept.take() {
            Some(scrub) => scrub,
            None => {
                witness.mend()?;
                Scrub::new(disk, self.open_snapshot()?, self.with(|log| log.synced_segments())?)
            }
        };
        match scrub.step(max_bytes) {
            Ok(true) => Ok(true),
            Ok(false) => {
                *kept = Some(scrub);
                Ok(false)
            }
            Err(error) => {
                let first = self.with(|log| log.synced_segments().front().map(|segment| segment.sequence))?;
                let is_compacted = scrub.sequence().is_some_and(|read| first.is_none_or(|first| read < first));
                if is_compacted { Ok(true) } else { Err(error) }
            }
        }
    }

    /// Close the files of the current pass. On Windows, a folder with an open file cannot move.
    pub(super) fn end_scrub(&self) {
        *self.scrub.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }
}
