//! Reads the files of an open log again, in small steps, to find damage while memory still has the data.

use std::collections::VecDeque;
use std::sync::Arc;

use super::snapshot_reader::{SnapshotReader, Verification};
use super::window::Window;
use crate::log::disk::Disk;
use crate::log::error::LogError;
use crate::log::format::record::Place;
use crate::log::format::segment::{SEGMENT_HEADER_BYTES, SegmentHeader, segment_name};
use crate::log::format::snapshot::SEALED_BLOCK_BYTES;

/// The synced part of a segment.
#[derive(Debug)]
pub(crate) struct SyncedSegment {
    pub sequence: u64,
    /// The stream position of the next record to check.
    pub position: u64,
    pub end: u64,
}

/// One pass over the files that a log had when the pass began.
#[derive(Debug)]
pub(crate) struct Scrub {
    disk: Arc<dyn Disk>,
    snapshot: Option<(SnapshotReader, Verification)>,
    segments: VecDeque<SyncedSegment>,
    /// The first of `segments`, once its header is checked.
    open: Option<(Window, SegmentHeader)>,
}

impl Scrub {
    pub fn new(disk: Arc<dyn Disk>, snapshot: Option<SnapshotReader>, segments: VecDeque<SyncedSegment>) -> Self {
        snapshot.iter().for_each(SnapshotReader::forget_cache);
        Self { disk, snapshot: snapshot.map(|reader| (reader, Verification::default())), segments, open: None }
    }

    /// Return the segment that the last step has read, unless it has read the snapshot.
    pub fn sequence(&self) -> Option<u64> {
        self.segments.front().filter(|_| self.snapshot.is_none()).map(|segment| segment.sequence)
    }

    /// Check about `max_bytes`. Return whether the pass is complete.
    pub fn step(&mut self, max_bytes: usize) -> Result<bool, LogError> {
        let mut done_bytes = 0;
        while done_bytes < max_bytes {
            if let Some((reader, verification)) = &mut self.snapshot {
                done_bytes += SEALED_BLOCK_BYTES;
                if reader.verify_block(verification)? {
                    self.snapshot = None;
                }
                continue;
            }
            let Some(segment) = self.segments.front_mut() else { return Ok(true) };
            let (window, header) = match &mut self.open {
                Some(open) => open,
                none => none.insert(open_segment(self.disk.as_ref(), segment)?),
            };
            let offset = header.offset_of(segment.position);
            let Ok((_, size)) = window.record(offset, Place { salt: header.salt, position: segment.position })? else {
                return Err(LogError::damaged(&window.path, offset, "a record has changed or is missing"));
            };
            done_bytes += size;
            segment.position += size as u64;
            if segment.position >= segment.end {
                self.segments.pop_front();
                self.open = None;
            }
        }
        Ok(false)
    }
}

fn open_segment(disk: &dyn Disk, segment: &SyncedSegment) -> Result<(Window, SegmentHeader), LogError> {
    let mut window = Window::open(disk, &segment_name(segment.sequence))?;
    // The writer may change the rest of the file meanwhile.
    window.length = window.length.min(SEGMENT_HEADER_BYTES + segment.end - segment.position);
    window.file.forget_cache(window.length);
    let path = window.path.clone();
    match SegmentHeader::decode(window.range(0, SEGMENT_HEADER_BYTES)?, &path)? {
        Some(header) if header.position == segment.position => Ok((window, header)),
        _ => Err(LogError::damaged(&path, 0, "the segment header is missing")),
    }
}
