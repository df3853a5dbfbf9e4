//! A folder of the file system: `pwritev`, `fdatasync`, and an advisory lock on a separate file.

use std::any::Any;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustix::fs::{FlockOperation, flock};

use super::{Disk, DiskFile};

const LOCK_NAME: &str = "lock";

/// A folder of the file system.
#[derive(Debug)]
pub struct RealDisk {
    directory: PathBuf,
    /// An open handle of the folder, so that `sync_directory` needs no new descriptor.
    handle: File,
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
            File::open(parent)?.sync_all()?;
        }
        Ok(Self { directory: directory.to_path_buf(), handle: File::open(directory)?, syncs })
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
            let _ = flock(&self.file, FlockOperation::Unlock);
        }
    }
}

/// Return options that let only the owner of a file read it, because the files contain configurations and password
/// hashes.
fn options(create: bool) -> OpenOptions {
    let mut options = OpenOptions::new();
    options.read(true).write(true).create(create).truncate(false).mode(0o600);
    options
}

impl Disk for RealDisk {
    fn lock(&self) -> io::Result<Box<dyn Any + Send + Sync>> {
        let path = self.directory.join(LOCK_NAME);
        let mut file = options(true).open(path)?;
        match flock(&file, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => {}
            Err(rustix::io::Errno::WOULDBLOCK) => {
                let mut owner = String::new();
                let _ = file.take(32).read_to_string(&mut owner);
                let owner = owner.trim();
                let text = if owner.is_empty() { "another process".into() } else { format!("process {owner}") };
                return Err(io::Error::new(io::ErrorKind::WouldBlock, text));
            }
            Err(error) => return Err(error.into()),
        }
        let process_id = std::process::id();
        // The process id is only for error messages, so a full disk must not prevent the start.
        let _ = file.set_len(0).and_then(|()| writeln!(file, "{process_id}"));
        Ok(Box::new(FolderLock { file, process_id }))
    }

    fn list(&self) -> io::Result<Vec<String>> {
        fs::read_dir(&self.directory)?.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect()
    }

    fn open(&self, name: &str, create: bool) -> io::Result<Arc<dyn DiskFile>> {
        let path = self.directory.join(name);
        let file = options(create).open(path)?;
        Ok(Arc::new(RealFile { file, syncs: self.syncs }))
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        fs::rename(self.directory.join(from), self.directory.join(to))
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        fs::remove_file(self.directory.join(name))
    }

    fn sync_directory(&self) -> io::Result<()> {
        if self.syncs { self.handle.sync_all() } else { Ok(()) }
    }

    fn free_bytes(&self) -> Option<u64> {
        let found = rustix::fs::fstatvfs(&self.handle).ok()?;
        Some(found.f_bavail.saturating_mul(found.f_frsize))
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
        self.file.read_exact_at(buffer, offset)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.file.write_all_at(bytes, offset)
    }

    #[cfg(target_os = "linux")]
    fn write_parts_at(&self, parts: &[&[u8]], mut offset: u64) -> io::Result<()> {
        use io::IoSlice;
        /// Maximum number of parts that Linux accepts in one call (IOV_MAX).
        const IO_SLICES_COUNT_MAX: usize = 1024;

        let mut slices: Vec<IoSlice<'_>> = parts.iter().map(|part| IoSlice::new(part)).collect();
        let mut left = &mut slices[..];
        // Skip empty parts at the start, so that a result of 0 bytes always means that the disk accepts no more data.
        IoSlice::advance_slices(&mut left, 0);
        while !left.is_empty() {
            let written = match rustix::io::pwritev(&self.file, &left[..left.len().min(IO_SLICES_COUNT_MAX)], offset) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(written) => written,
                Err(rustix::io::Errno::INTR) => continue,
                Err(error) => return Err(error.into()),
            };
            offset += written as u64;
            IoSlice::advance_slices(&mut left, written);
        }
        Ok(())
    }

    #[cfg(target_os = "linux")]
    fn reserve(&self, offset: u64, length: u64) {
        // Ignore errors: if the disk is full or does not support this, the write itself reports it.
        let _ = rustix::fs::fallocate(&self.file, rustix::fs::FallocateFlags::KEEP_SIZE, offset, length);
    }

    #[cfg(target_os = "linux")]
    fn forget_cache(&self, length: u64) {
        // Ignore errors: the reads then check the cached bytes.
        if let Some(length) = std::num::NonZeroU64::new(length) {
            let _ = rustix::fs::fadvise(&self.file, 0, Some(length), rustix::fs::Advice::DontNeed);
        }
    }

    fn set_length(&self, length: u64) -> io::Result<()> {
        self.file.set_len(length)
    }

    fn sync(&self) -> io::Result<()> {
        // `sync_data` covers the data and the length, which are needed to read the file. Timestamps may be outdated.
        if self.syncs { self.file.sync_data() } else { Ok(()) }
    }
}
