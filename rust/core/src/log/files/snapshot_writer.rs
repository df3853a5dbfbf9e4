//! Writes snapshots. Each one is written under a temporary name, synced and renamed, then the folder is synced. So a
//! complete snapshot exists at any time.

use std::io::Read;
use std::sync::Arc;

use crate::log::disk::{Disk, remove, sync_directory};
use crate::log::error::LogError;
use crate::log::format::keys::{Keys, Purpose, TAG_BYTES};
use crate::log::format::snapshot::{
    HEADER_BYTES, SEALED_BLOCK_BYTES, SnapshotId, TEMPORARY_SUFFIX, encode_header, encode_sealed_header,
    parse_snapshot_name, sealed_block_offset, sealed_blocks_count, snapshot_name,
};

/// A snapshot to write. Writing it does not lock the log.
#[derive(Debug)]
pub struct SnapshotWork {
    pub(crate) id: SnapshotId,
    /// None if the log is in memory.
    pub(crate) disk: Option<Arc<dyn Disk>>,
    pub(crate) keys: Option<Arc<Keys>>,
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

/// Remove all snapshots except `kept`, and all incomplete ones.
pub(crate) fn remove_others(disk: &dyn Disk, names: &[String], kept: SnapshotId) -> Result<(), LogError> {
    for name in names {
        let other = parse_snapshot_name(name).is_some_and(|snapshot| snapshot != kept);
        if other || (name.starts_with("snapshot-") && name.ends_with(TEMPORARY_SUFFIX)) {
            remove(disk, name)?;
        }
    }
    Ok(())
}
