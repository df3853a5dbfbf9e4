//! Reads the last snapshot in pieces, so that it never has to fit into memory as a whole.

use std::sync::Arc;

use crc32fast::Hasher;

use crate::log::disk::{self, Disk, DiskFile};
use crate::log::error::LogError;
use crate::log::format::keys::{Cipher, Keys, Purpose, TAG_BYTES, missing};
use crate::log::format::snapshot::{
    HEADER_BYTES, SEALED_BLOCK_BYTES, SEALED_HEADER_BYTES, SnapshotId, encode_header, encode_sealed_header,
    sealed_block_offset, sealed_blocks_count, sealed_header, snapshot_name,
};

/// The part of the header that the file name determines.
const NAMED_HEADER_BYTES: usize = 40;

/// The location of the last snapshot.
#[derive(Debug)]
pub struct SnapshotSource {
    pub(crate) id: SnapshotId,
    pub(crate) disk: Option<Arc<dyn Disk>>,
    pub(crate) keys: Option<Arc<Keys>>,
    /// The data, if the log is in memory.
    pub(crate) data: Option<Arc<Vec<u8>>>,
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

/// The progress of a check of all bytes.
#[derive(Debug, Default)]
pub(crate) struct Verification {
    blocks_count: usize,
    checksum: Hasher,
    block: Vec<u8>,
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
        let file = disk::open(disk.as_ref(), &name)?;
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
    pub(crate) fn load(self) -> Result<Vec<u8>, LogError> {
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
        let mut verification = Verification::default();
        while !self.verify_block(&mut verification)? {}
        Ok(())
    }

    /// Check the next block. Return whether it was the last one.
    pub(crate) fn verify_block(&self, verification: &mut Verification) -> Result<bool, LogError> {
        let Verification { blocks_count, checksum, block } = verification;
        let number = std::mem::replace(blocks_count, *blocks_count + 1);
        let is_last = *blocks_count == sealed_blocks_count(self.bytes);
        match &self.place {
            Place::Memory(_) => {}
            Place::Sealed { file, path, cipher } => self.read_sealed(&**file, path, cipher, number, block)?,
            Place::File { file, path } => {
                let offset = number * SEALED_BLOCK_BYTES;
                block.resize(SEALED_BLOCK_BYTES.min(self.bytes - offset), 0);
                read(&**file, path, block, HEADER_BYTES + offset)?;
                checksum.update(block);
                if is_last {
                    self.verify_header(&**file, path, checksum.clone().finalize())?;
                }
            }
        }
        Ok(is_last)
    }

    /// Let the next reads ask the device.
    pub(crate) fn forget_cache(&self) {
        if let Place::File { file, .. } | Place::Sealed { file, .. } = &self.place {
            file.forget_cache(file.length().unwrap_or(0));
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

    /// Check the header of a plain snapshot, whose data has this checksum.
    fn verify_header(&self, file: &dyn DiskFile, path: &str, checksum: u32) -> Result<(), LogError> {
        let mut header = [0; HEADER_BYTES];
        read(file, path, &mut header, 0)?;
        let path = path.to_owned();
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
    LogError::Damaged { path, offset: offset as u64, what: what.to_owned(), is_total: false }
}
