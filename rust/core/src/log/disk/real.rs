//! A folder of the file system, with a lock on a separate file.

use std::any::Any;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::{Disk, DiskFile};
use crate::platform::{self, Folder};

const LOCK_NAME: &str = "lock";

/// A folder of the file system.
#[derive(Debug)]
pub struct RealDisk {
    directory: PathBuf,
    handle: Folder,
    syncs: bool,
}

impl RealDisk {
    /// Create the folder if needed and make its creation durable. Without `syncs`, a power failure may lose all data:
    /// use this only for measurements.
    pub fn new(directory: &Path, syncs: bool) -> io::Result<Self> {
        let missing: Vec<&Path> = directory.ancestors().take_while(|path| !path.exists()).collect();
        fs::create_dir_all(directory)?;
        for created in missing.iter().filter(|_| syncs) {
            let parent = created.parent().filter(|path| !path.as_os_str().is_empty()).unwrap_or(Path::new("."));
            Folder::open(parent)?.sync()?;
        }
        Ok(Self { directory: directory.to_path_buf(), handle: Folder::open(directory)?, syncs })
    }
}

/// The lock of a folder. The lock belongs to the open file, which forked processes share. So only the process that took
/// the lock releases it, and it does so explicitly.
#[derive(Debug)]
struct FolderLock {
    file: File,
    process_id: u32,
}

impl Drop for FolderLock {
    fn drop(&mut self) {
        if self.process_id == std::process::id() {
            platform::unlock(&self.file);
        }
    }
}

impl Disk for RealDisk {
    fn lock(&self) -> io::Result<Box<dyn Any + Send + Sync>> {
        let path = self.directory.join(LOCK_NAME);
        let Some(mut file) = platform::open_locked(&path)? else {
            let mut owner = String::new();
            let _ = File::open(&path).and_then(|file| file.take(32).read_to_string(&mut owner));
            let owner = owner.trim();
            let text = if owner.is_empty() { "another process".into() } else { format!("process {owner}") };
            return Err(io::Error::new(io::ErrorKind::WouldBlock, text));
        };
        let process_id = std::process::id();
        // The process id is only for error messages, so a full disk must not prevent the start.
        let _ = file.set_len(0).and_then(|()| writeln!(file, "{process_id}"));
        Ok(Box::new(FolderLock { file, process_id }))
    }

    fn list(&self) -> io::Result<Vec<String>> {
        fs::read_dir(&self.directory)?.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect()
    }

    fn open(&self, name: &str, create: bool) -> io::Result<Arc<dyn DiskFile>> {
        // The files contain configurations and password hashes.
        let file = platform::open_private(&self.directory.join(name), create)?;
        Ok(Arc::new(RealFile { file, syncs: self.syncs }))
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        platform::rename(&self.directory.join(from), &self.directory.join(to))
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        platform::remove_file(&self.directory.join(name))
    }

    fn sync_directory(&self) -> io::Result<()> {
        if self.syncs { self.handle.sync() } else { Ok(()) }
    }

    fn free_bytes(&self) -> Option<u64> {
        self.handle.free_bytes()
    }

    fn path(&self, name: &str) -> String {
        let path = if name.is_empty() { self.directory.clone() } else { self.directory.join(name) };
        path.display().to_string()
    }
}

#[derive(Debug)]
struct RealFile {
    file: File,
    syncs: bool,
}

impl DiskFile for RealFile {
    fn length(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }

    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        platform::read_at(&self.file, buffer, offset)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        platform::write_at(&self.file, bytes, offset)
    }

    fn write_parts_at(&self, parts: &[&[u8]], offset: u64) -> io::Result<()> {
        platform::write_parts_at(&self.file, parts, offset)
    }

    fn reserve(&self, offset: u64, length: u64) {
        platform::reserve(&self.file, offset, length);
    }

    fn forget_cache(&self, length: u64) {
        platform::forget_cache(&self.file, length);
    }

    fn set_length(&self, length: u64) -> io::Result<()> {
        self.file.set_len(length)
    }

    fn sync(&self) -> io::Result<()> {
        // `sync_data` covers the data and the length, which are needed to read the file. Timestamps may be outdated.
        if self.syncs { platform::sync_data(&self.file) } else { Ok(()) }
    }
}
