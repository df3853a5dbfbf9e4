//! Reads the last snapshot in pieces, so that it never has to fit into memory as a whole.

use std::sync::Arc;

use crc32fast::Hasher;

use super::disk::{Disk, DiskFile};
use super::error::LogError;
use super::keys::{Cipher, Keys, Purpose, TAG_BYTES, missing};
use super::snapshot::{
    HEADER_BYTES, SEALED_BLOCK_BYTES, SEALED_HEADER_BYTES, encode_header, encode_sealed_header, sealed_block_offset,
    sealed_blocks_count, sealed_header, snapshot_name,
};
use super::state::SnapshotId;
use crate::limits::LOG_READ_BLOCK_BYTES;

/// The part of the header that the file name determines.
const NAMED_HEADER_BYTES: usize = 40;

/// The location of the last snapshot.
#[derive(Debug)]
pub struct SnapshotSource {
    pub(super) id: SnapshotId,
    pub(super) disk: Option<Arc<dyn Disk>>,
    pub(super) keys: Option<Arc<Keys>>,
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
    Sealed { file: Arc<dyn DiskFile>, path: String, cipher: Box<Cipher> },
}

impl SnapshotSource {
    /// Open the last snapshot. Return None if there is none.
    pub fn open(self) -> Result<Option<SnapshotReader>, LogError> {
        let Self { id, disk, keys, data } = self;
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
        if let Some(keys) = keys {
            let start = read_start(&*file, &path, length as usize)?;
            if let Some((stamp, data_bytes)) = sealed_header(&start).map_err(|what| damaged(path.clone(), 0, what))? {
                let bytes = data_bytes.min(length) as usize;
                let expected_length = SEALED_HEADER_BYTES + bytes + sealed_blocks_count(bytes) * TAG_BYTES;
                if start != encode_sealed_header(id, bytes, &stamp) || length != expected_length as u64 {
                    return Err(damaged(path, 0, "the header of the snapshot does not match its file name or length"));
                }
                let cipher = Box::new(keys.cipher(&stamp, Purpose::Snapshot, &start, &path)?);
                return Ok(Some(SnapshotReader { id, bytes, place: Place::Sealed { file, path, cipher } }));
            }
        }
        Ok(Some(SnapshotReader { id, bytes, place: Place::File { file, path } }))
    }

    /// Return the data of the last snapshot, or no bytes if there is none.
    #[cfg(test)]
    pub(super) fn load(self) -> Result<Vec<u8>, LogError> {
        let Some(reader) = self.open()? else { return Ok(Vec::new()) };
        let mut data = vec![0; reader.bytes];
        reader.verify()?;
        reader.read_at(&mut data, 0).map(|()| data)
    }
}

impl SnapshotReader {
    /// Fill `data` with the bytes from `offset` on, which must exist. Call `verify` first.
    pub fn read_at(&self, data: &mut [u8], offset: usize) -> Result<(), LogError> {
        match &self.place {
            Place::Memory(source) => data.copy_from_slice(&source[offset..][..data.len()]),
            Place::File { file, path } => read(&**file, path, data, HEADER_BYTES + offset)?,
            Place::Sealed { file, path, cipher } => {
                let (mut block, mut done) = (Vec::new(), 0);
                while done < data.len() {
                    let at = offset + done;
                    self.read_sealed(&**file, path, cipher, at / SEALED_BLOCK_BYTES, &mut block)?;
                    let rest = &block[at % SEALED_BLOCK_BYTES..];
                    let length = rest.len().min(data.len() - done);
                    assert!(length > 0, "the bytes exist");
                    data[done..][..length].copy_from_slice(&rest[..length]);
                    done += length;
                }
            }
        }
        Ok(())
    }

    /// Check every byte.
    pub fn verify(&self) -> Result<(), LogError> {
        match &self.place {
            Place::Memory(_) => Ok(()),
            Place::File { file, path } => self.verify_plain(&**file, path),
            Place::Sealed { file, path, cipher } => {
                let mut block = Vec::new();
                (0..sealed_blocks_count(self.bytes))
                    .try_for_each(|number| self.read_sealed(&**file, path, cipher, number, &mut block))
            }
        }
    }

    /// Replace `block` by the data of one block of an encrypted file.
    fn read_sealed(
        &self,
        file: &dyn DiskFile,
        path: &str,
        cipher: &Cipher,
        number: usize,
        block: &mut Vec<u8>,
    ) -> Result<(), LogError> {
        let (offset, mut tag) = (sealed_block_offset(number), [0; TAG_BYTES]);
        block.resize(SEALED_BLOCK_BYTES.min(self.bytes - number * SEALED_BLOCK_BYTES), 0);
        read(file, path, block, offset)?;
        read(file, path, &mut tag, offset + block.len())?;
        match cipher.open(number as u64, &[], block, tag) {
            true => Ok(()),
            false => Err(damaged(path.to_owned(), offset, "a block of the snapshot has been changed or moved")),
        }
    }

    fn verify_plain(&self, file: &dyn DiskFile, path: &str) -> Result<(), LogError> {
        let (mut header, mut block, mut checksum) = ([0; HEADER_BYTES], Vec::new(), Hasher::new());
        read(file, path, &mut header, 0)?;
        for offset in (0..self.bytes).step_by(LOG_READ_BLOCK_BYTES) {
            block.resize(LOG_READ_BLOCK_BYTES.min(self.bytes - offset), 0);
            read(file, path, &mut block, HEADER_BYTES + offset)?;
            checksum.update(&block);
        }
        let (checksum, path) = (checksum.finalize(), path.to_owned());
        if header[..NAMED_HEADER_BYTES] != encode_header(self.id, 0, 0)[..NAMED_HEADER_BYTES]
            && let Ok(Some((stamp, _))) = sealed_header(&read_start(file, &path, HEADER_BYTES + self.bytes)?)
        {
            return Err(missing(&stamp, &path));
        }
        let expected = encode_header(self.id, self.bytes, checksum);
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

/// Return the bytes that are the header if the snapshot is encrypted.
fn read_start(file: &dyn DiskFile, path: &str, length: usize) -> Result<Vec<u8>, LogError> {
    let mut start = vec![0; length.min(SEALED_HEADER_BYTES)];
    read(file, path, &mut start, 0)?;
    Ok(start)
}

fn read(file: &dyn DiskFile, path: &str, data: &mut [u8], offset: usize) -> Result<(), LogError> {
    file.read_at(data, offset as u64).map_err(|error| LogError::io("read", path.to_owned(), error))
}

fn damaged(path: String, offset: usize, what: &str) -> LogError {
    LogError::Damaged { path, offset: offset as u64, what: what.to_owned() }
}
