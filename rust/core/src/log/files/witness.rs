//! The witness: two small files that say how far the log has certainly reached.
//!
//! The segments alone cannot show that their end is missing: it looks like a write that was never finished. So the
//! writer overwrites the first file after each sync, before anything is acknowledged, and does not wait for the disk
//! again. After a kill, that file is exact. For power failures, another thread copies its statement into the second
//! file and syncs that. One file would not do: some file systems block a write while the same file is synced.
//!
//! Each sector has the format of a segment header. The first one has the state after the last synced group. In the
//! first file, copies of the newest segments' headers follow, because no record can be read without its header.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::window::Window;
use crate::log::disk::{Disk, DiskFile, sync_directory};
use crate::log::error::LogError;
use crate::log::format::record::SECTOR_BYTES;
use crate::log::format::segment::SegmentHeader;

const CURRENT_NAME: &str = "witness";
const SYNCED_NAME: &str = "witness-synced";
const COPIES_COUNT: usize = 7;
const CURRENT_BYTES: usize = (1 + COPIES_COUNT) * SECTOR_BYTES;

/// The content of the witness files.
#[derive(Debug)]
pub(crate) struct Testimony {
    /// The name of each file, and the end of the log that it knows. A missing or damaged one knows none.
    pub ends: [(&'static str, Option<SegmentHeader>); 2],
    pub headers: Vec<SegmentHeader>,
}

impl Testimony {
    pub fn read(disk: &dyn Disk) -> Result<Self, LogError> {
        let decode = |sector: &[u8]| SegmentHeader::decode(sector, "").ok().flatten();
        let (current, synced) = (read(disk, CURRENT_NAME, CURRENT_BYTES)?, read(disk, SYNCED_NAME, SECTOR_BYTES)?);
        let mut sectors = current.chunks(SECTOR_BYTES).map(decode);
        let ends = [(CURRENT_NAME, sectors.next().flatten()), (SYNCED_NAME, decode(&synced))];
        Ok(Self { ends, headers: sectors.flatten().collect() })
    }
}

/// The witness of an open log.
#[derive(Debug)]
pub(crate) struct Witness {
    disk: Arc<dyn Disk>,
    current: Mutex<Kept>,
    synced: Mutex<Kept>,
}

/// One file, and the content that it should have.
#[derive(Debug)]
struct Kept {
    name: &'static str,
    file: Arc<dyn DiskFile>,
    bytes: Vec<u8>,
}

impl Witness {
    /// Write the witness of a log that is durable up to `end`. The headers are in the order of their segments.
    pub fn create<'a>(
        disk: Arc<dyn Disk>,
        end: &SegmentHeader,
        headers: impl Iterator<Item = &'a SegmentHeader>,
    ) -> Result<Self, LogError> {
        let mut bytes = vec![0; CURRENT_BYTES];
        for (offset, header) in headers.map(|header| (copy_offset(header.sequence), header)).chain([(0, end)]) {
            bytes[offset..][..SECTOR_BYTES].copy_from_slice(&header.encode());
        }
        let current = Mutex::new(Kept::create(disk.as_ref(), CURRENT_NAME, bytes)?);
        let synced = Mutex::new(Kept::create(disk.as_ref(), SYNCED_NAME, end.encode())?);
        sync_directory(disk.as_ref())?;
        Ok(Self { disk, current, synced })
    }

    /// Note that the log is durable up to `end`.
    pub fn record_end(&self, end: &SegmentHeader) -> Result<(), LogError> {
        lock(&self.current).write(self.disk.as_ref(), 0, &end.encode())
    }

    /// Keep a copy of a header that is durable.
    pub fn copy_header(&self, header: &SegmentHeader) -> Result<(), LogError> {
        lock(&self.current).write(self.disk.as_ref(), copy_offset(header.sequence), &header.encode())
    }

    /// Drop the copy of a removed segment's header, which names its key.
    pub fn drop_header(&self, sequence: u64) -> Result<(), LogError> {
        let (mut current, offset) = (lock(&self.current), copy_offset(sequence));
        match SegmentHeader::decode(&current.bytes[offset..][..SECTOR_BYTES], "")? {
            Some(copy) if copy.sequence == sequence => current.write(self.disk.as_ref(), offset, &[0; SECTOR_BYTES]),
            _ => Ok(()),
        }
    }

    /// Make the last recorded end durable. The writer goes on meanwhile.
    pub fn sync(&self) -> Result<(), LogError> {
        let mut synced = lock(&self.synced);
        let end = lock(&self.current).bytes[..SECTOR_BYTES].to_vec();
        synced.write(self.disk.as_ref(), 0, &end)?;
        synced.sync(self.disk.as_ref())
    }

    /// Compare the files with their copies in memory. Write one that differs again, and return `Damaged`.
    pub fn mend(&self) -> Result<(), LogError> {
        let (disk, mut result) = (self.disk.as_ref(), Ok(()));
        for kept in [&self.current, &self.synced] {
            let mut kept = lock(kept);
            if read(disk, kept.name, kept.bytes.len())? != kept.bytes {
                *kept = Kept::create(disk, kept.name, kept.bytes.clone())?;
                sync_directory(disk)?;
                result = Err(LogError::damaged(&disk.path(kept.name), 0, "its content has changed"));
            }
        }
        result
    }
}

impl Kept {
    fn create(disk: &dyn Disk, name: &'static str, bytes: Vec<u8>) -> Result<Self, LogError> {
        let failed = |action| move |error| LogError::io(action, disk.path(name), error);
        let file = disk.open(name, true).map_err(failed("create"))?;
        file.write_at(&bytes, 0).map_err(failed("write to"))?;
        let kept = Self { name, file, bytes };
        kept.sync(disk).map(|()| kept)
    }

    fn write(&mut self, disk: &dyn Disk, offset: usize, sector: &[u8]) -> Result<(), LogError> {
        let written = self.file.write_at(sector, offset as u64);
        match written.map_err(|error| LogError::io("write to", disk.path(self.name), error)) {
            Ok(()) => self.bytes[offset..][..SECTOR_BYTES].copy_from_slice(sector),
            // Some file systems need space even to overwrite. The earlier content is still true.
            Err(error) if error.is_disk_full() => {}
            Err(error) => return Err(error),
        }
        Ok(())
    }

    fn sync(&self, disk: &dyn Disk) -> Result<(), LogError> {
        self.file.sync().map_err(|error| LogError::io("sync", disk.path(self.name), error))
    }
}

fn lock(kept: &Mutex<Kept>) -> MutexGuard<'_, Kept> {
    kept.lock().unwrap_or_else(PoisonError::into_inner)
}

fn copy_offset(sequence: u64) -> usize {
    (1 + (sequence % COPIES_COUNT as u64) as usize) * SECTOR_BYTES
}

/// Return the first bytes of a file, or nothing if it is missing or unreadable.
fn read(disk: &dyn Disk, name: &str, count: usize) -> Result<Vec<u8>, LogError> {
    match Window::open(disk, name).and_then(|mut file| Ok(file.range(0, count as u64)?.to_vec())) {
        Err(error) if error.is_damage() => Ok(Vec::new()),
        result => result,
    }
}
