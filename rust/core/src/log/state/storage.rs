//! The storage of a log: its disk and its segments.

use std::any::Any;
use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;

use crate::log::disk::{Disk, DiskFile};
use crate::log::format::keys::Cipher;
use crate::log::format::sealing::Sealing;

/// A segment file.
#[derive(Debug)]
pub(crate) struct Segment {
    pub sequence: u64,
    pub position: u64,
    /// Opened by the first read.
    pub file: Option<Arc<dyn DiskFile>>,
    /// None if the segment is not encrypted.
    pub cipher: Option<Arc<Cipher>>,
}

/// The storage of a log. A log in memory has none.
pub(crate) struct Storage {
    pub disk: Arc<dyn Disk>,
    pub segments: VecDeque<Segment>,
    pub segment_bytes: u64,
    pub cache_bytes: usize,
    /// None if the log is not encrypted.
    pub sealing: Option<Sealing>,
    /// Whether the current segment must get no more records: it has another stamp than `sealing`, or is damaged.
    pub wants_segment: bool,
    /// Keeps the folder locked.
    pub _lock: Box<dyn Any + Send + Sync>,
}

impl Storage {
    /// Return whether a group at `position` must start a new segment.
    pub fn is_full(&self, position: u64) -> bool {
        self.wants_segment
            || self.segments.back().is_some_and(|current| position - current.position >= self.segment_bytes)
    }
}

impl fmt::Debug for Storage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Storage").field("disk", &self.disk).field("segments", &self.segments).finish()
    }
}
