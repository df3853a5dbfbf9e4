//! Snapshot files: their names, and their header.
//!
//! An encrypted snapshot has a stamp after its header, and then blocks that each end with a tag. Its working key depends
//! on the header, which has index, term and length. The nonce of a block is its number.

use super::keys::{STAMP_BYTES, Stamp, TAG_BYTES};
use super::record::word64;

const MAGIC: &[u8; 8] = b"nacossnp";
const VERSION: u64 = 1;
const SEALED_VERSION: u64 = 2;
pub(crate) const HEADER_BYTES: usize = 56;
pub(crate) const SEALED_HEADER_BYTES: usize = HEADER_BYTES + STAMP_BYTES;
/// Data in one block of an encrypted snapshot. This is part of the format.
pub(crate) const SEALED_BLOCK_BYTES: usize = 256 * 1024;
pub(crate) const TEMPORARY_SUFFIX: &str = ".unfinished";

/// The last entry that a snapshot covers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SnapshotId {
    pub index: u64,
    pub term: u64,
}

pub(crate) fn snapshot_name(snapshot: SnapshotId) -> String {
    format!("snapshot-{:020}-{:020}.data", snapshot.index, snapshot.term)
}

/// Parse the name of a snapshot file.
pub(crate) fn parse_snapshot_name(name: &str) -> Option<SnapshotId> {
    let (index, term) = name.strip_prefix("snapshot-")?.strip_suffix(".data")?.split_once('-')?;
    Some(SnapshotId { index: index.parse().ok()?, term: term.parse().ok()? })
}

/// Return whether this is the name of a snapshot, complete or not.
pub(crate) fn is_snapshot_file(name: &str) -> bool {
    parse_snapshot_name(name.strip_suffix(TEMPORARY_SUFFIX).unwrap_or(name)).is_some()
}

/// Return the number of blocks. Even an empty snapshot has one, whose tag proves its header.
pub(crate) fn sealed_blocks_count(data_bytes: usize) -> usize {
    data_bytes.div_ceil(SEALED_BLOCK_BYTES).max(1)
}

pub(crate) fn sealed_block_offset(number: usize) -> usize {
    SEALED_HEADER_BYTES + number * (SEALED_BLOCK_BYTES + TAG_BYTES)
}

/// The checksum is that of the stamp, so that a damaged id is not taken for a missing key.
pub(crate) fn encode_sealed_header(snapshot: SnapshotId, data_bytes: usize, stamp: &Stamp) -> Vec<u8> {
    let mut header = encode_header(snapshot, data_bytes, crc32fast::hash(stamp));
    header[8..16].copy_from_slice(&SEALED_VERSION.to_le_bytes());
    [&header[..], stamp].concat()
}

/// Return the stamp and the length of the data from the first bytes of a snapshot, or None if it is not encrypted.
pub(crate) fn sealed_header(start: &[u8]) -> Result<Option<(Stamp, u64)>, &'static str> {
    if start.len() < HEADER_BYTES {
        return Err("the snapshot is shorter than its header");
    }
    if word64(start, 8) != SEALED_VERSION {
        return Ok(None);
    }
    match start[HEADER_BYTES..].first_chunk() {
        Some(stamp) if word64(start, 48) == u64::from(crc32fast::hash(stamp)) => Ok(Some((*stamp, word64(start, 40)))),
        _ => Err("the checksum of the snapshot's header does not match"),
    }
}

pub(crate) fn encode_header(snapshot: SnapshotId, data_bytes: usize, checksum: u32) -> [u8; HEADER_BYTES] {
    let mut header = [0; HEADER_BYTES];
    header[..8].copy_from_slice(MAGIC);
    let numbers = [VERSION, snapshot.index, snapshot.term, 0, data_bytes as u64, u64::from(checksum)];
    for (slot, number) in header[8..].as_chunks_mut().0.iter_mut().zip(numbers) {
        *slot = number.to_le_bytes();
    }
    debug_assert_eq!(word64(&header, 16), snapshot.index);
    header
}
