//! Reads the last snapshot into memory of the caller. A node waits for this when it starts, so the data is copied only
//! once, and several threads read a large file.

use std::io;
use std::sync::Arc;

use crc32fast::Hasher;

use super::disk::{Disk, DiskFile};
use super::error::LogError;
use super::snapshot::{HEADER_BYTES, encode_header, snapshot_name};
use super::state::SnapshotId;
use crate::limits::LOG_READ_BLOCK_BYTES;
use crate::parallel::{self, threads_count};

/// The part of the header that the file name determines.
const NAMED_HEADER_BYTES: usize = 40;

/// The location of the last snapshot.
#[derive(Debug)]
pub struct SnapshotSource {
    pub(super) id: SnapshotId,
    pub(super) disk: Option<Arc<dyn Disk>>,
    /// The data, if the log is in memory.
    pub(super) data: Option<Arc<Vec<u8>>>,
}

/// An open snapshot. It stays readable after a newer one has replaced it.
#[derive(Debug)]
pub struct SnapshotReader {
    pub id: SnapshotId,
    /// Length of the data.
    pub bytes: usize,
    place: Place,
}

#[derive(Debug)]
enum Place {
    Memory(Arc<Vec<u8>>),
    File { file: Arc<dyn DiskFile>, path: String },
}

impl SnapshotSource {
    /// Open the last snapshot. Return None if there is none.
    pub fn open(self) -> Result<Option<SnapshotReader>, LogError> {
        let Self { id, disk, data } = self;
        let Some(disk) = disk else {
            return Ok(data.map(|data| SnapshotReader { id, bytes: data.len(), place: Place::Memory(data) }));
        };
        if id.index == 0 {
            return Ok(None);
        }
        let name = snapshot_name(id);
        let path = disk.path(&name);
        let file = disk.open(&name, false).map_err(|error| LogError::io("open", path.clone(), error))?;
        let length = file.length().map_err(|error| LogError::io("read the length of", path.clone(), error))?;
        let Some(bytes) = (length as usize).checked_sub(HEADER_BYTES) else {
            return Err(damaged(path, 0, "the snapshot is shorter than its header"));
        };
        Ok(Some(SnapshotReader { id, bytes, place: Place::File { file, path } }))
    }

    /// Return the data of the last snapshot, or no bytes if there is none.
    #[cfg(test)]
    pub(super) fn load(self) -> Result<Vec<u8>, LogError> {
        let Some(reader) = self.open()? else { return Ok(Vec::new()) };
        let mut data = vec![0; reader.bytes];
        reader.read_into(&mut data).map(|()| data)
    }
}

impl SnapshotReader {
    /// Fill `data`, which has the length `bytes`, and verify the checksum.
    pub fn read_into(self, data: &mut [u8]) -> Result<(), LogError> {
        let (file, path) = match self.place {
            Place::File { file, path } => (file, path),
            Place::Memory(source) => {
                data.copy_from_slice(&source);
                return Ok(());
            }
        };
        let mut header = [0; HEADER_BYTES];
        let read = file.read_at(&mut header, 0).and_then(|()| read_blocks(&*file, data, threads_count(self.bytes)));
        let checksum = read.map_err(|error| LogError::io("read", path.clone(), error))?;
        let expected = encode_header(self.id, data.len(), checksum);
        match header.iter().zip(&expected).position(|(found, expected)| found != expected) {
            None => Ok(()),
            Some(offset) if offset < NAMED_HEADER_BYTES => {
                Err(damaged(path, offset, "the header of the snapshot does not match its file name"))
            }
            Some(_) => {
                Err(damaged(path, HEADER_BYTES, "the checksum or the length of the snapshot's data does not match"))
            }
        }
    }
}

/// Fill `data` from the file and return its checksum. Each block is hashed while it is in the processor cache.
fn read_blocks(file: &dyn DiskFile, data: &mut [u8], threads_count: usize) -> io::Result<u32> {
    let mut results: Vec<io::Result<Hasher>> = data.chunks(LOG_READ_BLOCK_BYTES).map(|_| Ok(Hasher::new())).collect();
    let offsets = (HEADER_BYTES as u64..).step_by(LOG_READ_BLOCK_BYTES);
    let blocks = data.chunks_mut(LOG_READ_BLOCK_BYTES).zip(offsets).zip(&mut results);
    parallel::for_each(blocks, threads_count, |((block, offset), result)| {
        *result = file.read_at(block, offset).map(|()| {
            let mut hasher = Hasher::new();
            hasher.update(block);
            hasher
        });
    });
    let mut whole = Hasher::new();
    for result in results {
        whole.combine(&result?);
    }
    Ok(whole.finalize())
}

fn damaged(path: String, offset: usize, what: &str) -> LogError {
    LogError::Damaged { path, offset: offset as u64, what: what.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::super::SimulatedDisk;
    use super::*;

    #[test]
    fn any_number_of_threads_reads_the_same_data() {
        let written: Vec<u8> = (0..9 * LOG_READ_BLOCK_BYTES + 7).map(|at| (at % 251) as u8).collect();
        let file = SimulatedDisk::new(1).attach().open("snapshot", true).expect("a file");
        file.write_at(&written, HEADER_BYTES as u64).expect("written");
        for threads_count in [1, 4] {
            let mut data = vec![0; written.len()];
            assert_eq!(read_blocks(&*file, &mut data, threads_count).expect("read"), crc32fast::hash(&written));
            assert!(data == written);
            data.push(0);
            assert!(read_blocks(&*file, &mut data, threads_count).is_err(), "the file ends too early");
        }
    }
}
