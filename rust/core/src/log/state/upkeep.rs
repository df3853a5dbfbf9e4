//! Maintenance of an open log: a change of keys, and the parts of its segments that a scrub may read.

use std::collections::VecDeque;
use std::sync::Arc;

use super::log::Log;
use crate::log::error::LogError;
use crate::log::files::scrub::SyncedSegment;
use crate::log::format::keys::Keys;
use crate::log::format::sealing::Sealing;

impl Log {
    /// Replace the keys of a log that was opened with keys. The next sync begins a segment with the first one. `keys`
    /// must contain the key of the last snapshot.
    pub fn change_keys(&mut self, keys: Arc<Keys>) -> Result<(), LogError> {
        self.check()?;
        let Some(storage) = &mut self.storage else { return Ok(()) };
        *storage.sealing.as_mut().ok_or(LogError::NotEncrypted)? = Sealing::new(keys)?;
        self.end_segment()
    }

    /// Return the segments that have synced records.
    pub(crate) fn synced_segments(&self) -> VecDeque<SyncedSegment> {
        let segments = || self.storage.iter().flat_map(|storage| &storage.segments);
        let ends = segments().skip(1).map(|next| next.position).chain([u64::MAX]);
        let parts = segments().zip(ends).map(|(segment, end)| SyncedSegment {
            sequence: segment.sequence,
            position: segment.position,
            end: end.min(self.synced_position),
        });
        parts.filter(|part| part.position < part.end).collect()
    }
}
