//! The witness: a small file that says how far the log has certainly reached.
//!
//! The segments alone cannot show that their end is missing: it looks like a write that was never finished. So the
//! writer overwrites the witness after each sync, before anything is acknowledged. It does not wait for the disk again;
//! another thread syncs the witness. After a kill it is exact, and after a power failure slightly behind.
//!
//! Each sector has the format of a segment header. The first one has the state after the last synced group. The others
//! are copies of the headers of the newest segments, because no record of a segment can be read without its header.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::window::Window;
use crate::log::disk::{Disk, DiskFile, sync_directory};
use crate::log::error::LogError;
use crate::log::format::record::SECTOR_BYTES;
use crate::log::format::segment::SegmentHeader;

pub(crate) const WITNESS_NAME: &str = "witness";
const COPIES_COUNT: usize = 7;
const WITNESS_BYTES: usize = (1 + COPIES_COUNT) * SECTOR_BYTES;

/// What the witness in a folder says. A missing or damaged one says nothing.
#[derive(Debug, Default)]
pub(crate) struct Testimony {
    /// The state after the last group that is known to be synced.
    pub end: Option<SegmentHeader>,
    pub headers: Vec<SegmentHeader>,
}

impl Testimony {
    pub fn read(disk: &dyn Disk) -> Result<Self, LogError> {
        let bytes = read(disk)?;
        let mut sectors = bytes.chunks(SECTOR_BYTES).map(|sector| SegmentHeader::decode(sector, "").ok().flatten());
        Ok(Self { end: sectors.next().flatten(), headers: sectors.flatten().collect() })
    }
}

/// The witness of an open log.
#[derive(Debug)]
pub(crate) struct Witness {
    disk: Arc<dyn Disk>,
    kept: Mutex<Kept>,
}

#[derive(Debug)]
struct Kept {
    file: Arc<dyn DiskFile>,
    /// The content that the file should have.
    bytes: Vec<u8>,
}

impl Witness {
    /// Write the witness of a log that is durable up to `end`. The headers are in the order of their segments.
    pub fn create<'a>(
        disk: Arc<dyn Disk>,
        end: &SegmentHeader,
        headers: impl Iterator<Item = &'a SegmentHeader>,
    ) -> Result<Self, LogError> {
        let mut bytes = vec![0; WITNESS_BYTES];
        for (offset, header) in headers.map(|header| (copy_offset(header.sequence), header)).chain([(0, end)]) {
            bytes[offset..][..SECTOR_BYTES].copy_from_slice(&header.encode());
        }
        let file = write_whole(disk.as_ref(), &bytes)?;
        let witness = Self { disk, kept: Mutex::new(Kept { file, bytes }) };
        witness.sync()?;
        sync_directory(witness.disk.as_ref())?;
        Ok(witness)
    }

    /// Note that the log is durable up to `end`.
    pub fn record_end(&self, end: &SegmentHeader) -> Result<(), LogError> {
        self.write_sector(0, &end.encode())
    }

    /// Keep a copy of a header that is durable.
    pub fn copy_header(&self, header: &SegmentHeader) -> Result<(), LogError> {
        self.write_sector(copy_offset(header.sequence), &header.encode())
    }

    /// Drop the copy of a removed segment's header, which names its key.
    pub fn drop_header(&self, sequence: u64) -> Result<(), LogError> {
        let offset = copy_offset(sequence);
        let copy = SegmentHeader::decode(&self.lock().bytes[offset..][..SECTOR_BYTES], "")?;
        match copy {
            Some(copy) if copy.sequence == sequence => self.write_sector(offset, &[0; SECTOR_BYTES]),
            _ => Ok(()),
        }
    }

    /// Make the witness durable. The writer goes on meanwhile.
    pub fn sync(&self) -> Result<(), LogError> {
        let file = Arc::clone(&self.lock().file);
        file.sync().map_err(|error| LogError::io("sync", self.disk.path(WITNESS_NAME), error))
    }

    /// Compare the file with what was written. If it differs, write it again and return `Damaged`.
    pub fn mend(&self) -> Result<(), LogError> {
        let mut kept = self.lock();
        if read(self.disk.as_ref())? == kept.bytes {
            return Ok(());
        }
        kept.file = write_whole(self.disk.as_ref(), &kept.bytes)?;
        drop(kept);
        self.sync()?;
        sync_directory(self.disk.as_ref())?;
        Err(LogError::damaged(&self.disk.path(WITNESS_NAME), 0, "its content has changed"))
    }

    fn write_sector(&self, offset: usize, sector: &[u8]) -> Result<(), LogError> {
        let mut kept = self.lock();
        let written = kept.file.write_at(sector, offset as u64);
        match written.map_err(|error| LogError::io("write to", self.disk.path(WITNESS_NAME), error)) {
            Ok(()) => kept.bytes[offset..][..SECTOR_BYTES].copy_from_slice(sector),
            // Some file systems need space even to overwrite. The earlier content is still true.
            Err(error) if error.is_disk_full() => {}
            Err(error) => return Err(error),
        }
        Ok(())
    }

    fn lock(&self) -> MutexGuard<'_, Kept> {
        self.kept.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn copy_offset(sequence: u64) -> usize {
    (1 + (sequence % COPIES_COUNT as u64) as usize) * SECTOR_BYTES
}

/// Return the content of the file, or nothing if it is missing or unreadable.
fn read(disk: &dyn Disk) -> Result<Vec<u8>, LogError> {
    match Window::open(disk, WITNESS_NAME).and_then(|mut file| Ok(file.range(0, WITNESS_BYTES as u64)?.to_vec())) {
        Err(error) if error.is_damage() => Ok(Vec::new()),
        result => result,
    }
}

fn write_whole(disk: &dyn Disk, bytes: &[u8]) -> Result<Arc<dyn DiskFile>, LogError> {
    let failed = |action| move |error| LogError::io(action, disk.path(WITNESS_NAME), error);
    let file = disk.open(WITNESS_NAME, true).map_err(failed("create"))?;
    file.write_at(bytes, 0).map_err(failed("write to"))?;
    Ok(file)
}
