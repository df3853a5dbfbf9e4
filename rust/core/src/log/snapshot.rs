//! Snapshot files. Each one is written under a temporary name, synced and renamed, then the folder is synced. So a
//! complete snapshot exists at any time.
//!
//! An encrypted snapshot has a stamp after its header, and then blocks that each end with a tag. Its working key depends
//! on the header, which has index, term and length. The nonce of a block is its number.

use std::io::Read;
use std::sync::Arc;

use super::disk::Disk;
use super::error::LogError;
use super::keys::{Keys, Purpose, STAMP_BYTES, Stamp, TAG_BYTES};
use super::record::word64;
use super::state::SnapshotId;
use super::writer::{remove, sync_directory};

const MAGIC: &[u8; 8] = b"nacossnp";
const VERSION: u64 = 1;
const SEALED_VERSION: u64 = 2;
pub(super) const HEADER_BYTES: usize = 56;
pub(super) const SEALED_HEADER_BYTES: usize = HEADER_BYTES + STAMP_BYTES;
/// Data in one block of an encrypted snapshot. This is part of the format.
pub(super) const SEALED_BLOCK_BYTES: usize = 256 * 1024;
const TEMPORARY_SUFFIX: &str = ".unfinished";

pub(super) fn snapshot_name(snapshot: SnapshotId) -> String {
    format!("snapshot-{:020}-{:020}.data", snapshot.index, snapshot.term)
}

/// Parse the name of a snapshot file.
fn parse_snapshot_name(name: &str) -> Option<SnapshotId> {
    let (index, term) = name.strip_prefix("snapshot-")?.strip_suffix(".data")?.split_once('-')?;
    Some(SnapshotId { index: index.parse().ok()?, term: term.parse().ok()? })
}

/// Return whether this is the name of a snapshot, complete or not.
pub(super) fn is_snapshot_file(name: &str) -> bool {
    parse_snapshot_name(name.strip_suffix(TEMPORARY_SUFFIX).unwrap_or(name)).is_some()
}

/// A snapshot to write. Writing it does not lock the log.
#[derive(Debug)]
pub struct SnapshotWork {
    pub(super) id: SnapshotId,
    /// None if the log is in memory.
    pub(super) disk: Option<Arc<dyn Disk>>,
    pub(super) keys: Option<Arc<Keys>>,
}

/// The error of a snapshot that was not saved.
#[derive(Debug)]
pub struct SnapshotFailure {
    pub error: LogError,
    /// Whether the previous snapshot is certainly still valid. If not, a restart may find either of the two.
    pub is_previous_intact: bool,
}

impl SnapshotWork {
    /// Write the snapshot. On return it is durable under its name, and the previous one is removed. This blocks, so it
    /// runs in a worker thread.
    pub fn perform(&self, mut data: &[u8]) -> Result<(), SnapshotFailure> {
        self.perform_from(data.len(), &mut data)
    }

    /// Write the next `bytes` of `data` like `perform`, one block at a time.
    pub fn perform_from(&self, bytes: usize, data: &mut dyn Read) -> Result<(), SnapshotFailure> {
        let Some(disk) = self.disk.as_deref() else { return Ok(()) };
        let name = snapshot_name(self.id);
        let temporary_name = format!("{name}{TEMPORARY_SUFFIX}");
        if let Err(error) = write_temporary(disk, &temporary_name, self.id, self.keys.as_deref(), bytes, data) {
            // The incomplete file has no value, so errors of its removal are ignored.
            let _ = disk.remove(&temporary_name);
            return Err(SnapshotFailure { error, is_previous_intact: true });
        }
        if let Err(error) = disk.rename(&temporary_name, &name) {
            let error = LogError::io("rename", disk.path(&temporary_name), error);
            // If the disk is full, nothing was renamed.
            let is_previous_intact = error.is_disk_full();
            if is_previous_intact {
                let _ = disk.remove(&temporary_name);
            }
            return Err(SnapshotFailure { error, is_previous_intact });
        }
        self.replace_others(disk).map_err(|error| SnapshotFailure { error, is_previous_intact: false })
    }

    fn replace_others(&self, disk: &dyn Disk) -> Result<(), LogError> {
        sync_directory(disk)?;
        let names = disk.list().map_err(|error| LogError::io("list", disk.path(""), error))?;
        remove_others(disk, &names, self.id)
    }
}

fn write_temporary(
    disk: &dyn Disk,
    name: &str,
    snapshot: SnapshotId,
    keys: Option<&Keys>,
    bytes: usize,
    data: &mut dyn Read,
) -> Result<(), LogError> {
    let path = disk.path(name);
    let failed = |action| {
        let path = path.clone();
        move |error| LogError::io(action, path, error)
    };
    let file = disk.open(name, true).map_err(failed("create"))?;
    file.set_length(0).map_err(failed("shorten"))?;
    let write = |bytes: &[u8], offset: usize| file.write_at(bytes, offset as u64).map_err(failed("write to"));
    let mut read = |number: usize, block: &mut Vec<u8>| {
        block.resize(SEALED_BLOCK_BYTES.min(bytes - number * SEALED_BLOCK_BYTES), 0);
        data.read_exact(block).map_err(failed("encode"))
    };
    let mut block = Vec::new();
    if let Some(keys) = keys {
        let stamp = keys.new_stamp()?;
        let header = encode_sealed_header(snapshot, bytes, &stamp);
        let cipher = keys.cipher(&stamp, Purpose::Snapshot, &header, &path)?;
        write(&header, 0)?;
        for number in 0..sealed_blocks_count(bytes) {
            read(number, &mut block)?;
            block.extend_from_slice(&[0; TAG_BYTES]);
            cipher.seal(number as u64, &[], &mut block);
            write(&block, sealed_block_offset(number))?;
        }
    } else {
        let (mut checksum, last) = (crc32fast::Hasher::new(), sealed_blocks_count(bytes) - 1);
        for number in 0..=last {
            read(number, &mut block)?;
            checksum.update(&block);
            if number == last {
                write(&encode_header(snapshot, bytes, checksum.clone().finalize()), 0)?;
            }
            write(&block, HEADER_BYTES + number * SEALED_BLOCK_BYTES)?;
        }
    }
    file.sync().map_err(failed("sync"))
}

/// Return the newest snapshot in the folder. Remove older and incomplete ones.
pub(super) fn newest_snapshot(disk: &dyn Disk, names: &[String]) -> Result<SnapshotId, LogError> {
    let found = names.iter().filter_map(|name| parse_snapshot_name(name));
    let newest = found.max_by_key(|snapshot| (snapshot.index, snapshot.term)).unwrap_or_default();
    remove_others(disk, names, newest)?;
    Ok(newest)
}

/// Remove all snapshots except `kept`, and all incomplete ones.
fn remove_others(disk: &dyn Disk, names: &[String], kept: SnapshotId) -> Result<(), LogError> {
    for name in names {
        let other = parse_snapshot_name(name).is_some_and(|snapshot| snapshot != kept);
        if other || (name.starts_with("snapshot-") && name.ends_with(TEMPORARY_SUFFIX)) {
            remove(disk, name)?;
        }
    }
    Ok(())
}

/// Return the number of blocks. Even an empty snapshot has one, whose tag proves its header.
pub(super) fn sealed_blocks_count(data_bytes: usize) -> usize {
    data_bytes.div_ceil(SEALED_BLOCK_BYTES).max(1)
}

pub(super) fn sealed_block_offset(number: usize) -> usize {
    SEALED_HEADER_BYTES + number * (SEALED_BLOCK_BYTES + TAG_BYTES)
}

/// The checksum is that of the stamp, so that a damaged id is not taken for a missing key.
pub(super) fn encode_sealed_header(snapshot: SnapshotId, data_bytes: usize, stamp: &Stamp) -> Vec<u8> {
    let mut header = encode_header(snapshot, data_bytes, crc32fast::hash(stamp));
    header[8..16].copy_from_slice(&SEALED_VERSION.to_le_bytes());
    [&header[..], stamp].concat()
}

/// Return the stamp and the length of the data from the first bytes of a snapshot, or None if it is not encrypted.
pub(super) fn sealed_header(start: &[u8]) -> Result<Option<(Stamp, u64)>, &'static str> {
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

pub(super) fn encode_header(snapshot: SnapshotId, data_bytes: usize, checksum: u32) -> [u8; HEADER_BYTES] {
    let mut header = [0; HEADER_BYTES];
    header[..8].copy_from_slice(MAGIC);
    let numbers = [VERSION, snapshot.index, snapshot.term, 0, data_bytes as u64, u64::from(checksum)];
    for (slot, number) in header[8..].chunks_exact_mut(8).zip(numbers) {
        slot.copy_from_slice(&number.to_le_bytes());
    }
    debug_assert_eq!(word64(&header, 16), snapshot.index);
    header
}
