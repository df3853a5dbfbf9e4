//! One segment during recovery: its header, and the bytes after a record that cannot be read.
//!
//! Each group of records is written and synced once and ends with a mark. The writer starts a group only after the sync
//! of the previous one has succeeded. So beyond the end that the witness names:
//! - Damage without a later mark is taken for a torn write.
//! - Damage before the group of the last mark was synced.
//! - Damage inside the group of the last mark is a torn write only if the group now has more blank sectors than its
//!   mark says. Otherwise all sectors reached the disk and changed later.

use std::sync::Arc;

use crate::log::error::LogError;
use crate::log::files::window::Window;
use crate::log::format::keys::Cipher;
use crate::log::format::record::{Kind, Place, RECORD_ALIGN_BYTES, blank_sectors, decode, mark_candidates};
use crate::log::format::segment::SegmentHeader;

/// A segment whose header is known.
#[derive(Debug)]
pub(super) struct SegmentReader {
    pub window: Window,
    pub header: SegmentHeader,
    pub cipher: Option<Arc<Cipher>>,
}

impl SegmentReader {
    pub fn damaged(&self, offset: u64, what: &str) -> LogError {
        LogError::damaged(&self.window.path, offset, what)
    }

    /// Return whether the damage at `offset` looks like a group that was never synced.
    pub fn is_torn(&mut self, offset: u64) -> Result<bool, LogError> {
        let Some((mark_offset, group_position, blanks)) = self.last_mark(offset)? else { return Ok(true) };
        if self.header.position_of(offset) < group_position {
            return Ok(false);
        }
        let group_offset = self.header.offset_of(group_position);
        let group = self.window.range(group_offset, mark_offset)?;
        Ok(blank_sectors(group, group_offset) > blanks)
    }

    /// Return the offset of the first valid record after `offset`. A checksum holds only at its own position.
    pub fn next_record(&mut self, offset: u64) -> Result<Option<u64>, LogError> {
        let header = &self.header;
        let bytes = self.window.range(offset, self.window.length)?;
        let mut offsets = (0..bytes.len()).step_by(RECORD_ALIGN_BYTES).skip(1);
        let place = |at: usize| Place { salt: header.salt, position: header.position_of(offset + at as u64) };
        // Text looks like the header of a very long record, whose checksum would cost too much. No term is that high.
        let is_plausible = |at: usize| bytes.get(at + 20..at + 24) == Some(&[0; 4]);
        Ok(offsets
            .find(|at| is_plausible(*at) && decode(&bytes[*at..], place(*at)).is_ok())
            .map(|at| offset + at as u64))
    }

    /// Return the number of bytes from `offset` to the last one that is not zero.
    pub fn bytes_after(&mut self, offset: u64) -> Result<usize, LogError> {
        let rest = self.window.range(offset, self.window.length)?;
        Ok(rest.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1))
    }

    /// Return the last valid mark at or after `offset`: its offset, the start of its group, and the group's number of
    /// blank sectors.
    fn last_mark(&mut self, offset: u64) -> Result<Option<(u64, u64, u64)>, LogError> {
        let header = &self.header;
        let bytes = self.window.range(offset, self.window.length)?;
        let marks = mark_candidates(bytes).filter_map(|at| {
            let position = header.position_of(offset + at as u64);
            let (record, _) = decode(&bytes[at..], Place { salt: header.salt, position }).ok()?;
            let is_valid = record.kind == Kind::Mark && (header.position..=position).contains(&record.index);
            is_valid.then_some((offset + at as u64, record.index, record.term))
        });
        Ok(marks.last())
    }
}
