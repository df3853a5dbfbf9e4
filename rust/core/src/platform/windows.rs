//! Sockets and files on Windows.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::windows::ffi::OsStrExt;
use std::os::windows::fs::{FileExt, OpenOptionsExt};
use std::os::windows::io::{AsRawSocket, BorrowedSocket, RawSocket};
use std::path::{Path, PathBuf};
use std::ptr::null_mut;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use rustix::net::SendFlags;
use windows_sys::Win32::Foundation as codes;
use windows_sys::Win32::Storage::FileSystem::{FILE_FLAG_BACKUP_SEMANTICS, FILE_SHARE_READ, GetDiskFreeSpaceExW};

/// The number by which Python knows a socket.
pub type Descriptor = RawSocket;

pub(crate) const SEND_FLAGS: SendFlags = SendFlags::empty();

/// How the system reports a bad sector, a wrong checksum of the file system, or a damaged structure in it.
pub(crate) const UNREADABLE_CODES: &[i32] = &[
    codes::ERROR_CRC as i32,
    codes::ERROR_SECTOR_NOT_FOUND as i32,
    codes::ERROR_READ_FAULT as i32,
    codes::ERROR_DATA_CHECKSUM_ERROR as i32,
    codes::ERROR_DEVICE_HARDWARE_ERROR as i32,
    codes::ERROR_IO_DEVICE as i32,
    codes::ERROR_FILE_CORRUPT as i32,
    codes::ERROR_DISK_CORRUPT as i32,
];

/// How the system reports that disk space or handles ran out.
pub(crate) const EXHAUSTED_CODES: &[i32] = &[
    codes::ERROR_DISK_FULL as i32,
    codes::ERROR_HANDLE_DISK_FULL as i32,
    codes::ERROR_DISK_QUOTA_EXCEEDED as i32,
    codes::ERROR_TOO_MANY_OPEN_FILES as i32,
];

/// Virus scanners and indexers open new files for a moment, and meanwhile forbid others to change them.
const BUSY_CODES: &[u32] = &[codes::ERROR_SHARING_VIOLATION, codes::ERROR_ACCESS_DENIED];
const BUSY_PAUSE: Duration = Duration::from_millis(20);
const BUSY_TRIES_COUNT: usize = 100;

/// How the system says that it cannot sync a folder, as on network drives, or that this user may not do so.
const NO_FOLDER_SYNC_CODES: &[u32] = &[
    codes::ERROR_INVALID_FUNCTION,
    codes::ERROR_ACCESS_DENIED,
    codes::ERROR_SHARING_VIOLATION,
    codes::ERROR_NOT_SUPPORTED,
    codes::ERROR_INVALID_PARAMETER,
];

/// The start of the name of a file while it is removed.
const REMOVED_PREFIX: &str = "removed-";

pub(super) fn descriptor_of(source: &impl AsRawSocket) -> Descriptor {
    source.as_raw_socket()
}

pub(super) fn raw_poller(_registry: &mio::Registry) -> Option<Descriptor> {
    None
}

/// Lend a socket to `call`.
#[expect(unsafe_code, reason = "Python passes the socket as a number")]
pub(crate) fn with_borrowed<T>(descriptor: Descriptor, call: impl FnOnce(BorrowedSocket<'_>) -> T) -> T {
    // SAFETY: the socket is borrowed only during the call. If it is not open, system calls return an error.
    call(unsafe { BorrowedSocket::borrow_raw(descriptor) })
}

fn is_among(error: &io::Error, codes: &[u32]) -> bool {
    error.raw_os_error().is_some_and(|code| codes.contains(&code.cast_unsigned()))
}

/// Repeat an operation for up to two seconds while another program has the file open.
fn retry_while_busy<T>(operation: impl Fn() -> io::Result<T>) -> io::Result<T> {
    for _ in 1..BUSY_TRIES_COUNT {
        match operation() {
            Err(error) if is_among(&error, BUSY_CODES) => std::thread::sleep(BUSY_PAUSE),
            result => return result,
        }
    }
    operation()
}

/// A folder. It does not stay open, because nobody could then rename its parents.
#[derive(Debug)]
pub(crate) struct Folder(PathBuf);

impl Folder {
    pub fn open(path: &Path) -> io::Result<Self> {
        std::path::absolute(path).map(Self)
    }

    /// Make the names in the folder durable, if the file system can do that.
    pub fn sync(&self) -> io::Result<()> {
        // Only this flag opens a folder, and `FlushFileBuffers` needs the right to write.
        let opened = OpenOptions::new().write(true).custom_flags(FILE_FLAG_BACKUP_SEMANTICS).open(&self.0);
        match opened.and_then(|folder| folder.sync_all()) {
            Err(error) if is_among(&error, NO_FOLDER_SYNC_CODES) => Ok(()),
            result => result,
        }
    }

    #[expect(unsafe_code, reason = "the standard library lacks this call")]
    pub fn free_bytes(&self) -> Option<u64> {
        // The name of a network folder must end with a backslash.
        let name: Vec<u16> = self.0.join("").as_os_str().encode_wide().chain([0]).collect();
        let mut free_bytes = 0;
        // SAFETY: the name ends with a zero, and the call accepts null for results that are not wanted.
        let status = unsafe { GetDiskFreeSpaceExW(name.as_ptr(), &raw mut free_bytes, null_mut(), null_mut()) };
        (status != 0).then_some(free_bytes)
    }
}

fn options(create: bool) -> OpenOptions {
    let mut options = OpenOptions::new();
    options.read(true).write(true).create(create).truncate(false);
    options
}

/// Open a file for reading and writing. A new one gets the permissions of its folder.
pub(crate) fn open_private(path: &Path, create: bool) -> io::Result<File> {
    retry_while_busy(|| options(create).open(path))
}

/// Open or create a file that nobody else can open for writing. Return `None` if somebody has opened it so.
///
/// Unlike `LockFileEx`, this lets others read the file, and it ends together with the process. The new owner also
/// finishes the removals that a crash has interrupted in the folder.
pub(crate) fn open_locked(path: &Path) -> io::Result<Option<File>> {
    let file = match options(true).share_mode(FILE_SHARE_READ).open(path) {
        Err(error) if is_among(&error, &[codes::ERROR_SHARING_VIOLATION]) => return Ok(None),
        result => result?,
    };
    for entry in fs::read_dir(path.with_file_name("."))?.flatten() {
        if entry.file_name().to_string_lossy().starts_with(REMOVED_PREFIX) {
            let _ = fs::remove_file(entry.path()); // the next start tries again
        }
    }
    Ok(Some(file))
}

/// Do nothing: closing the file releases the lock.
pub(crate) fn unlock(_file: &File) {}

/// Rename a file. Only NTFS can replace a file that is open.
pub(crate) fn rename(from: &Path, to: &Path) -> io::Result<()> {
    retry_while_busy(|| fs::rename(from, to))
}

/// Remove a file, and free its name at once. Some file systems keep the name until the last reader closes the file.
pub(crate) fn remove_file(path: &Path) -> io::Result<()> {
    static REMOVED_COUNT: AtomicU64 = AtomicU64::new(0);
    let number = REMOVED_COUNT.fetch_add(1, Ordering::Relaxed);
    let removed = path.with_file_name(format!("{REMOVED_PREFIX}{}-{number}", std::process::id()));
    rename(path, &removed)?;
    retry_while_busy(|| fs::remove_file(&removed))
}

pub(crate) fn read_at(file: &File, buffer: &mut [u8], offset: u64) -> io::Result<()> {
    let mut done = 0;
    while done < buffer.len() {
        match file.seek_read(&mut buffer[done..], offset + done as u64)? {
            0 => return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "failed to fill whole buffer")),
            count => done += count,
        }
    }
    Ok(())
}

pub(crate) fn write_at(file: &File, bytes: &[u8], offset: u64) -> io::Result<()> {
    let mut done = 0;
    while done < bytes.len() {
        match file.seek_write(&bytes[done..], offset + done as u64)? {
            0 => return Err(io::ErrorKind::WriteZero.into()),
            count => done += count,
        }
    }
    Ok(())
}

/// Make the content and the length of a file durable.
pub(crate) fn sync_data(file: &File) -> io::Result<()> {
    file.sync_data()
}

/// Do nothing, because Windows has no forks.
pub fn register_at_fork(_before: extern "C" fn(), _after_in_parent: extern "C" fn()) -> io::Result<()> {
    Ok(())
}
