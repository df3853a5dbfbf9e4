//! Prepares a folder for writing, once its survey has found no loss. A crash at any point leaves one that opens.

use std::sync::Arc;

use super::survey::{Found, Survey};
use crate::log::disk::{self, remove, sync_directory};
use crate::log::error::LogError;
use crate::log::files::snapshot_writer::remove_others;
use crate::log::files::witness::Witness;
use crate::log::files::writer::{OpenSegment, create_segment};
use crate::log::format::record::{
    Kind, MARK_PAYLOAD_BYTES, blank_sectors, encode, fill_checksums, mark_payload, record_bytes,
};
use crate::log::format::segment::{HardState, SegmentHeader, segment_name};

impl Survey {
    /// Remove leftovers, and make the log and its witness durable. Return the segment to continue.
    pub fn repair(&mut self) -> Result<(OpenSegment, Witness), LogError> {
        let disk = Arc::clone(&self.disk);
        // Files that a killed process created or renamed may not be durable yet.
        sync_directory(disk.as_ref())?;
        remove_others(disk.as_ref(), &self.names, self.snapshot)?;
        if let Some(sequence) = self.unused {
            remove(disk.as_ref(), &segment_name(sequence))?;
        }
        for found in self.found().filter(|found| found.header_damage.is_some()) {
            let (name, header) = (found.header.name(), found.header.encode());
            let file = disk::open(disk.as_ref(), &name)?;
            let written = file.write_at(&header, 0).and_then(|()| file.sync());
            written.map_err(|error| LogError::io("repair", disk.path(&name), error))?;
        }
        // Positions after the end may have been encrypted before a crash, or in a copy of the folder.
        self.wants_segment = self.sealing.is_some() && !self.segments.is_empty();
        let current = if self.segments.is_empty() { self.create_first_segment()? } else { self.make_durable()? };
        let end = self.header_at_end(current.sequence, self.replay.hard.clone());
        Ok((current, Witness::create(disk, &end, self.found().map(|found| &found.header))?))
    }

    fn header_at_end(&self, sequence: u64, hard: HardState) -> SegmentHeader {
        let (index, position) = (&self.replay.index, self.replay.tail.position);
        let (last_index, last_term) = (index.last_index(), index.last_term());
        SegmentHeader { sequence, position, last_index, last_term, salt: self.salt, hard, seal: None }
    }

    fn create_first_segment(&mut self) -> Result<OpenSegment, LogError> {
        let mut header = self.header_at_end(1, HardState::default());
        let cipher = header.seal_with(self.sealing.as_ref());
        let current = create_segment(&self.disk, &header)?;
        self.segments.push((1, Ok(Found { header, cipher, header_damage: None })));
        Ok(current)
    }

    /// Cut the bytes after the last record, and ensure that the records are durable.
    ///
    /// A successful read does not prove that they are: the data may come from pages that a failed sync of a killed
    /// process left in memory, marked clean. So everything after the last sync that is known to have succeeded is
    /// written again.
    fn make_durable(&mut self) -> Result<OpenSegment, LogError> {
        let mut reader = self.open(self.found().next_back().expect("the last segment has a header"))?;
        let (header, tail) = (reader.header.clone(), &mut self.replay.tail);
        let end = header.offset_of(tail.position);
        let mut segment = OpenSegment {
            file: Arc::clone(&reader.window.file),
            path: reader.window.path.clone(),
            sequence: header.sequence,
            position: header.position,
            end,
            allocated: reader.window.length.max(end),
            reserved: 0,
        };
        let (cut_bytes, start) = (reader.bytes_after(end)?, header.offset_of(tail.proven));
        let mut bytes = reader.window.range(start, end)?.to_vec();
        if cut_bytes > 0 {
            segment.file.set_length(end).map_err(|error| LogError::io("shorten", segment.path.clone(), error))?;
            segment.allocated = end;
            // Sync the truncation first. Otherwise the old tail could reappear after the records that are written next.
            segment.sync()?;
        }
        if cut_bytes > 0 && self.replay.damage.is_none() {
            self.report = Some(format!(
                "{}: removed an incomplete write of {cut_bytes} bytes at offset {end}; the log ends with entry {}",
                segment.path,
                self.replay.index.last_index()
            ));
        }
        if !tail.ends_with_mark {
            let (blank_count, mark) = (blank_sectors(&bytes, start), bytes.len());
            encode(&mut bytes, Kind::Mark, tail.proven, blank_count, &mark_payload(self.replay.committed));
            fill_checksums(&mut bytes[mark..], self.salt, tail.position);
            let size = record_bytes(MARK_PAYLOAD_BYTES) as u64;
            segment.end += size;
            tail.position += size;
        }
        if tail.proven == header.position {
            segment.write(&header.encode(), 0)?;
        }
        segment.write(&bytes, start)?;
        segment.allocated = segment.allocated.max(segment.end);
        segment.sync()?;
        Ok(segment)
    }
}
