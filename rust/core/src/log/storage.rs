//! The storage of a log: its disk and its segments.

use std::any::Any;
use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;

use super::disk::{Disk, DiskFile};

/// A segment file.
#[derive(Debug)]
pub(super) struct Segment {
    pub sequence: u64,
    pub position: u64,
    /// Opened by the first read.
    pub file: Option<Arc<dyn DiskFile>>,
}

/// The storage of a log. A log in memory has none.
pub(super) struct Storage {
    pub disk: Arc<dyn Disk>,
    pub segments: VecDeque<Segment>,
    pub segment_bytes: u64,
    pub cache_bytes: usize,
    /// Keeps the folder locked.
    pub _lock: Box<dyn Any + Send + Sync>,
}

impl Storage {
    /// Return whether a group at `position` must start a new segment.
    pub fn is_full(&self, position: u64) -> bool {
        self.segments.back().is_some_and(|current| position - current.position >= self.segment_bytes)
    }
}

impl fmt::Debug for Storage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Storage").field("disk", &self.disk).field("segments", &self.segments).finish()
    }
}
