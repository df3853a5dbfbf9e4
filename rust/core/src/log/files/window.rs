//! Reads a file in blocks, and the records in it.

use std::sync::Arc;

use crate::limits::LOG_READ_BLOCK_BYTES;
use crate::log::disk::{self, Disk, DiskFile};
use crate::log::error::LogError;
use crate::log::format::record::{Defect, Place, RECORD_HEADER_BYTES, Record, decode};

/// A part of a file that is read in blocks.
#[derive(Debug)]
pub(crate) struct Window {
    pub file: Arc<dyn DiskFile>,
    pub path: String,
    pub length: u64,
    start: u64,
    bytes: Vec<u8>,
}

impl Window {
    pub fn new(file: Arc<dyn DiskFile>, path: String) -> Result<Self, LogError> {
        let length = file.length().map_err(|error| LogError::io("read the length of", path.clone(), error))?;
        Ok(Self { file, path, length, start: 0, bytes: Vec::new() })
    }

    pub fn open(disk: &dyn Disk, name: &str) -> Result<Self, LogError> {
        Self::new(disk::open(disk, name)?, disk.path(name))
    }

    /// Return whether the file has only zeros from `offset` on.
    pub fn is_blank_from(&mut self, offset: u64) -> Result<bool, LogError> {
        Ok(self.range(offset, self.length)?.iter().all(|byte| *byte == 0))
    }

    /// Return the record at `offset`. Load more of the file if the record needs it.
    pub fn record(&mut self, offset: u64, place: Place) -> Result<Result<(Record<'_>, usize), Defect>, LogError> {
        self.load(offset, RECORD_HEADER_BYTES)?;
        if let Err(Defect::Short { needed }) = decode(self.at(offset), place) {
            self.load(offset, needed)?;
        }
        Ok(decode(self.at(offset), place))
    }

    /// Return the bytes from `start` to `end` or to the end of the file.
    pub fn range(&mut self, start: u64, end: u64) -> Result<&[u8], LogError> {
        let end = end.min(self.length).max(start);
        self.load(start, (end - start) as usize)?;
        let bytes = self.at(start);
        Ok(&bytes[..bytes.len().min((end - start) as usize)])
    }

    fn at(&self, offset: u64) -> &[u8] {
        offset.checked_sub(self.start).and_then(|skip| self.bytes.get(skip as usize..)).unwrap_or_default()
    }

    /// Load at least `needed` bytes from `offset`, or all bytes up to the end of the file.
    fn load(&mut self, offset: u64, needed: usize) -> Result<(), LogError> {
        let end = (offset + needed as u64).min(self.length);
        if offset >= self.start && end <= self.start + self.bytes.len() as u64 {
            return Ok(());
        }
        let end = end.max(offset + LOG_READ_BLOCK_BYTES as u64).min(self.length);
        self.start = offset;
        self.bytes.resize(end.saturating_sub(offset) as usize, 0);
        let read = self.file.read_at(&mut self.bytes, offset).inspect_err(|_| self.bytes.clear());
        read.map_err(|error| LogError::io("read", self.path.clone(), error))
    }
}
