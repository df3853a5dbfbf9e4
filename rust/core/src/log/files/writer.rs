//! Writes segments: one write and one sync per group.

use std::collections::VecDeque;
use std::sync::Arc;

use super::witness::Witness;
use crate::limits::{LOG_RESERVE_BYTES, LOG_ZERO_AHEAD_GROUP_BYTES_MAX};
use crate::log::disk::{Disk, DiskFile, remove, sync_directory};
use crate::log::error::LogError;
use crate::log::format::keys::Cipher;
use crate::log::format::record::Chunk;
use crate::log::format::sealing::seal_group;
use crate::log::format::segment::{SEGMENT_HEADER_BYTES, SegmentHeader, segment_name};

/// One group of records for `Writer::perform`.
#[derive(Debug)]
pub struct Work {
    /// If set, start this segment first.
    pub(crate) segment: Option<SegmentHeader>,
    /// The records of the group. The last one is its mark.
    pub(crate) group: Vec<Arc<Chunk>>,
    /// The state of the log after the group, for the witness. None if there is no group.
    pub(crate) end: Option<SegmentHeader>,
    /// The working key of the group's segment and the salt of the log, if the group must be encrypted.
    pub(crate) cipher: Option<(Arc<Cipher>, u64)>,
    /// Segments that are no longer needed, oldest first.
    pub(crate) removals: Vec<u64>,
}

/// Performs the work that `Log::begin_sync` returns. This blocks, so it needs its own thread.
#[derive(Debug)]
pub struct Writer {
    disk: Arc<dyn Disk>,
    current: OpenSegment,
    pub(crate) witness: Arc<Witness>,
    zero_ahead_bytes: usize,
    /// Set by the first error that leaves the state of the disk unknown. No write follows it.
    failed: bool,
    /// Segments to remove, oldest first.
    removals: VecDeque<u64>,
}

#[derive(Debug)]
pub(crate) struct OpenSegment {
    pub file: Arc<dyn DiskFile>,
    pub path: String,
    pub sequence: u64,
    /// The stream position at which the segment starts.
    pub position: u64,
    /// The file offset of the next record.
    pub end: u64,
    /// The length of the file. It is filled with zeros from `end` on.
    pub allocated: u64,
    /// The file offset up to which space was reserved.
    pub reserved: u64,
}

impl Writer {
    pub(crate) fn new(disk: Arc<dyn Disk>, current: OpenSegment, witness: Witness, zero_ahead_bytes: usize) -> Self {
        Self { disk, current, witness: Arc::new(witness), zero_ahead_bytes, failed: false, removals: VecDeque::new() }
    }

    /// Write and sync one group. On success, the whole group is durable.
    ///
    /// If the disk is full (`LogError::is_disk_full`), no record of the group counts as written, and the caller must
    /// repeat the same group. After any other error, the state of the disk is unknown.
    pub fn perform(&mut self, work: &Work) -> Result<(), LogError> {
        if self.failed {
            return Err(LogError::Failed { cause: "an earlier write failed".into() });
        }
        let result = self.try_perform(work);
        self.failed = result.as_ref().is_err_and(|error| !error.is_disk_full());
        result
    }

    fn try_perform(&mut self, work: &Work) -> Result<(), LogError> {
        // If the first group of a new segment did not fit on the disk, the segment exists already.
        if let Some(header) = work.segment.as_ref().filter(|header| header.sequence != self.current.sequence) {
            self.current.finish()?;
            self.current = create_segment(&self.disk, header)?;
            self.witness.copy_header(header)?;
        }
        if let Some(end) = &work.end {
            let sealed =
                work.cipher.as_ref().map(|(cipher, salt)| seal_group(&work.group, cipher, *salt, self.current.end));
            self.current.write_group(sealed.as_ref().unwrap_or(&work.group), self.zero_ahead_bytes)?;
            self.witness.record_end(end)?;
        }
        self.removals.extend(&work.removals);
        self.remove_segments()
    }

    /// Remove segments one by one, oldest first, so that a crash never leaves a gap.
    fn remove_segments(&mut self) -> Result<(), LogError> {
        while let Some(sequence) = self.removals.front() {
            match remove(self.disk.as_ref(), &segment_name(*sequence)) {
                // Some file systems need free space even to remove a file. The group is durable, so the next call
                // continues here.
                Err(error) if error.is_disk_full() => return Ok(()),
                result => result?,
            }
            self.witness.drop_header(*sequence)?;
            self.removals.pop_front();
        }
        Ok(())
    }

    /// Return whether a group that did not fit on the disk may fit now.
    pub(crate) fn may_have_space(&self, work: &Work) -> bool {
        let wanted: u64 = work.group.iter().map(|chunk| chunk.bytes.len() as u64).sum();
        // Bytes that the file has already are overwritten and need no new space.
        let existing = self.current.allocated.saturating_sub(self.current.end);
        self.disk.free_bytes().is_none_or(|free| free >= wanted.saturating_sub(existing))
    }
}

impl OpenSegment {
    fn write_group(&mut self, group: &[Arc<Chunk>], zero_ahead_bytes: usize) -> Result<(), LogError> {
        let start = self.end;
        let mut end = start;
        for chunk in group {
            let offset = SEGMENT_HEADER_BYTES + chunk.position - self.position;
            assert_eq!(offset, end, "groups follow each other without gaps");
            end += chunk.bytes.len() as u64;
        }
        self.reserve(start, end);
        let parts: Vec<&[u8]> = group.iter().map(|chunk| &chunk.bytes[..]).collect();
        if let Err(error) = self.file.write_parts_at(&parts, start) {
            let error = LogError::io("write to", self.path.clone(), error);
            if error.is_disk_full() {
                self.release_unused();
            }
            return Err(error);
        }
        self.end = end;
        if end > self.allocated {
            self.allocated = end;
            // Overwriting zeros changes neither extents nor length of the file. This halves the time of a small sync
            // (measured on ext4). Large groups do not benefit, so they skip it.
            if end - start <= LOG_ZERO_AHEAD_GROUP_BYTES_MAX {
                self.write_zeros_ahead(zero_ahead_bytes)?;
            }
        }
        self.sync()
    }

    /// Write zeros after the last group. If the disk is full, write as many as fit.
    fn write_zeros_ahead(&mut self, count: usize) -> Result<(), LogError> {
        match self.write(&vec![0; count], self.end) {
            Err(error) if error.is_disk_full() => {
                let length = self.file.length();
                let length = length.map_err(|error| LogError::io("read the length of", self.path.clone(), error))?;
                self.allocated = length.max(self.end);
            }
            result => {
                result?;
                self.allocated = self.end + count as u64;
            }
        }
        Ok(())
    }

    /// Release the space of a group that did not fit. Other files may need it, and small records such as votes may still
    /// fit.
    fn release_unused(&mut self) {
        // If this fails, later writes overwrite the same bytes, or the next start cuts them.
        let _ = self.file.set_length(self.allocated);
        self.reserved = 0;
    }

    /// Reserve disk space for a large group and the groups after it. Otherwise the file system allocates it page by
    /// page during the write, which takes as long as the write itself (measured on ext4).
    fn reserve(&mut self, start: u64, end: u64) {
        if end > self.reserved && end - start > LOG_ZERO_AHEAD_GROUP_BYTES_MAX {
            self.reserved = end + LOG_RESERVE_BYTES;
            self.file.reserve(start, self.reserved - start);
        }
    }

    /// Release unused space of the segment before the next one starts.
    fn finish(&mut self) -> Result<(), LogError> {
        if self.allocated.max(self.reserved) > self.end {
            // This needs no sync, because zeros after the last record have no meaning.
            self.file.set_length(self.end).map_err(|error| LogError::io("shorten", self.path.clone(), error))?;
            self.allocated = self.end;
        }
        Ok(())
    }

    pub(crate) fn write(&self, bytes: &[u8], offset: u64) -> Result<(), LogError> {
        self.file.write_at(bytes, offset).map_err(|error| LogError::io("write to", self.path.clone(), error))
    }

    pub(crate) fn sync(&self) -> Result<(), LogError> {
        self.file.sync().map_err(|error| LogError::io("sync", self.path.clone(), error))
    }
}

/// Create a segment. Its header and its name are durable on return.
pub(crate) fn create_segment(disk: &Arc<dyn Disk>, header: &SegmentHeader) -> Result<OpenSegment, LogError> {
    let name = header.name();
    let path = disk.path(&name);
    let file = disk.open(&name, true).map_err(|error| LogError::io("create", path.clone(), error))?;
    let (end, allocated) = (SEGMENT_HEADER_BYTES, SEGMENT_HEADER_BYTES);
    let segment =
        OpenSegment { file, path, sequence: header.sequence, position: header.position, end, allocated, reserved: 0 };
    segment.write(&header.encode(), 0)?;
    segment.sync()?;
    sync_directory(disk.as_ref())?;
    Ok(segment)
}
