//! The file operations that the log needs. A simulated disk can implement them as well.

pub(crate) mod real;
pub(crate) mod simulated;
mod simulated_file;

use std::any::Any;
use std::fmt::Debug;
use std::io;
use std::sync::Arc;

use crate::log::error::LogError;

/// One folder of files. File creations, renames and removals are durable only after `sync_directory`.
pub trait Disk: Debug + Send + Sync {
    /// Lock the folder against other processes and other logs of this process until the guard is dropped. The error
    /// `WouldBlock` means that the folder is locked already; its text names the owner.
    fn lock(&self) -> io::Result<Box<dyn Any + Send + Sync>>;
    /// Return the names of the files in the folder, in no particular order.
    fn list(&self) -> io::Result<Vec<String>>;
    /// Open an existing file, or create an empty one if `create` is set.
    fn open(&self, name: &str, create: bool) -> io::Result<Arc<dyn DiskFile>>;
    /// Rename a file and replace an existing file of that name.
    fn rename(&self, from: &str, to: &str) -> io::Result<()>;
    fn remove(&self, name: &str) -> io::Result<()>;
    /// Make file creations, renames and removals durable.
    fn sync_directory(&self) -> io::Result<()>;
    /// Return the free space of the disk, or None if it is unknown.
    fn free_bytes(&self) -> Option<u64>;
    /// Return the path of a file for messages. An empty name stands for the folder.
    fn path(&self, name: &str) -> String;
}

/// One open file. Writes are durable only after `sync`. After a failed `sync`, the contents on the disk are unknown.
pub trait DiskFile: Debug + Send + Sync {
    /// Return the length in bytes.
    fn length(&self) -> io::Result<u64>;
    /// Fill the buffer from `offset`. Fail if the file ends before that.
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()>;
    /// Write all bytes and extend the file if needed. Gaps read as zeros.
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;
    /// Write the parts one after the other, in one system call if the disk supports it.
    fn write_parts_at(&self, parts: &[&[u8]], mut offset: u64) -> io::Result<()> {
        for part in parts {
            self.write_at(part, offset)?;
            offset += part.len() as u64;
        }
        Ok(())
    }
    /// Announce that `length` bytes from `offset` on will be written soon. This changes neither contents nor length.
    /// Disks without support for it do nothing.
    fn reserve(&self, _offset: u64, _length: u64) {}
    /// Let the next reads of the first `length` bytes ask the device, not the page cache. Disks without support for it
    /// do nothing.
    fn forget_cache(&self, _length: u64) {}
    /// Truncate the file, or extend it with zeros.
    fn set_length(&self, length: u64) -> io::Result<()>;
    /// Make contents and length durable.
    fn sync(&self) -> io::Result<()>;
}

/// Open a file that must exist.
pub(crate) fn open(disk: &dyn Disk, name: &str) -> Result<Arc<dyn DiskFile>, LogError> {
    disk.open(name, false).map_err(|error| LogError::io("open", disk.path(name), error))
}

/// Remove a file durably. It may be gone already, because damage has removed it.
pub(crate) fn remove(disk: &dyn Disk, name: &str) -> Result<(), LogError> {
    match disk.remove(name) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(LogError::io("remove", disk.path(name), error)),
        _ => sync_directory(disk),
    }
}

pub(crate) fn sync_directory(disk: &dyn Disk) -> Result<(), LogError> {
    disk.sync_directory().map_err(|error| LogError::io("sync", disk.path(""), error))
}
