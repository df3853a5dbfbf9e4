//! Encryption of the log. Records are plain in memory, with room for a tag; the writer encrypts a copy of each group.
//!
//! Each segment has its own working key, which depends on its whole header. The nonce of a record is its position, and
//! its tag also covers kind, length, index and term. A position is written once per working key, because truncations
//! are records, and because every start and every change of keys begins a new segment with a new seed.
//!
//! Checksums and marks are computed over the encrypted bytes. So recovery finds a torn tail without any key, and a record
//! that has a valid checksum but cannot be decrypted is never taken for one.

use std::sync::Arc;

use super::keys::{Cipher, Keys, Stamp};
use super::record::{
    BlankSectors, Chunk, Kind, MARK_PAYLOAD_BYTES, RECORD_HEADER_BYTES, Record, fill_checksums, payload_length,
    record_bytes,
};
use crate::log::error::LogError;

pub(crate) const NOT_AUTHENTIC: &str = "the record has been changed or moved: it cannot be decrypted";

/// The keys of a log, and the stamp of the segments that it begins.
#[derive(Debug)]
pub(crate) struct Sealing {
    pub keys: Arc<Keys>,
    pub stamp: Stamp,
}

impl Sealing {
    pub fn new(keys: Arc<Keys>) -> Result<Self, LogError> {
        Ok(Self { stamp: keys.new_stamp()?, keys })
    }
}

/// Return the encrypted copy of a group that is written at the file offset `offset`. Its last record is its mark.
pub(crate) fn seal_group(group: &[Arc<Chunk>], cipher: &Cipher, salt: u64, offset: u64) -> Vec<Arc<Chunk>> {
    let mut blanks = BlankSectors::new(offset);
    let seal_chunk = |(number, chunk): (usize, &Arc<Chunk>)| {
        let mut bytes = chunk.bytes.clone();
        let mark_bytes = if number + 1 == group.len() { record_bytes(MARK_PAYLOAD_BYTES) } else { 0 };
        let (records, mark) = bytes.split_at_mut(chunk.bytes.len() - mark_bytes);
        let mut at = 0;
        while at < records.len() {
            let (header, rest) = records[at..].split_at_mut(RECORD_HEADER_BYTES);
            let length = payload_length(header);
            let bound = bound(header[7] >> 4, header[8..].try_into().expect("index and term"));
            cipher.seal(chunk.position + at as u64, &bound, &mut rest[..length]);
            at += record_bytes(length);
        }
        fill_checksums(records, salt, chunk.position);
        blanks.add(records);
        if !mark.is_empty() {
            mark[16..RECORD_HEADER_BYTES].copy_from_slice(&blanks.count().to_le_bytes());
            fill_checksums(mark, salt, chunk.position + at as u64);
        }
        Arc::new(Chunk { position: chunk.position, bytes })
    };
    group.iter().enumerate().map(seal_chunk).collect()
}

/// Return a record from the disk with its plain payload, which may be in `buffer`. Return None if it is not authentic.
pub(crate) fn open_record<'a>(
    record: Record<'a>,
    cipher: Option<&Cipher>,
    position: u64,
    buffer: &'a mut Vec<u8>,
) -> Option<Record<'a>> {
    let Some(cipher) = cipher.filter(|_| record.kind != Kind::Mark) else { return Some(record) };
    let index_and_term = (u128::from(record.term) << 64 | u128::from(record.index)).to_le_bytes();
    let is_authentic = cipher.open_into(position, &bound(record.kind as u8, index_and_term), record.payload, buffer);
    is_authentic.then_some(Record { payload: buffer, ..record })
}

/// Return the bytes that the tag of a record covers besides its payload.
fn bound(kind: u8, index_and_term: [u8; 16]) -> [u8; 17] {
    let mut bytes = [kind; 17];
    bytes[1..].copy_from_slice(&index_and_term);
    bytes
}
