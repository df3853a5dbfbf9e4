//! Sockets and files on Linux and macOS.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io;
use std::os::fd::{AsRawFd, BorrowedFd, RawFd};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::Path;

use rustix::io::Errno;
use rustix::net::SendFlags;

/// The number by which Python knows a socket or a pipe.
pub type Descriptor = RawFd;

/// Report a disconnected client as an error instead of a signal. Apple systems do not have this flag; there Python
/// ignores the signal for the whole process.
#[cfg(not(target_vendor = "apple"))]
pub(crate) const SEND_FLAGS: SendFlags = SendFlags::NOSIGNAL;
#[cfg(target_vendor = "apple")]
pub(crate) const SEND_FLAGS: SendFlags = SendFlags::empty();

/// How the system reports a bad sector, a wrong checksum of the file system, or a damaged structure in it.
pub(crate) const UNREADABLE_CODES: &[i32] = &[
    Errno::IO.raw_os_error(),
    Errno::BADMSG.raw_os_error(),
    #[cfg(target_os = "linux")]
    Errno::UCLEAN.raw_os_error(),
];

/// How the system reports that disk space or descriptors ran out.
pub(crate) const EXHAUSTED_CODES: &[i32] = &[
    Errno::NOSPC.raw_os_error(),
    Errno::DQUOT.raw_os_error(),
    Errno::MFILE.raw_os_error(),
    Errno::NFILE.raw_os_error(),
];

/// How a file system such as SMB refuses to flush the drive, which the syncs of the standard library ask for on macOS.
const FLUSH_UNSUPPORTED: &[Errno] = if cfg!(target_vendor = "apple") { &APPLE_UNSUPPORTED } else { &[] };
const APPLE_UNSUPPORTED: [Errno; 4] = [Errno::NOTSUP, Errno::OPNOTSUPP, Errno::NOTTY, Errno::INVAL];

pub(super) fn descriptor_of(source: &impl AsRawFd) -> Descriptor {
    source.as_raw_fd()
}

pub(super) fn raw_poller(registry: &mio::Registry) -> Option<Descriptor> {
    Some(descriptor_of(registry))
}

/// Lend a descriptor to `call`.
#[expect(unsafe_code, reason = "Python passes the descriptor as a number")]
pub(crate) fn with_borrowed<T>(descriptor: Descriptor, call: impl FnOnce(BorrowedFd<'_>) -> T) -> T {
    // SAFETY: the descriptor is borrowed only during the call. If it is not open, system calls return an error.
    call(unsafe { BorrowedFd::borrow_raw(descriptor) })
}

/// Two connected ends that never block.
#[cfg(not(feature = "windows-reactor"))]
#[derive(Debug)]
pub(crate) struct Pipe {
    reader: io::PipeReader,
    writer: io::PipeWriter,
}

#[cfg(not(feature = "windows-reactor"))]
impl Pipe {
    pub fn new() -> io::Result<Self> {
        // macOS cannot create a pipe with flags. The standard library closes both ends on exec.
        let (reader, writer) = io::pipe()?;
        rustix::io::ioctl_fionbio(&reader, true)?;
        rustix::io::ioctl_fionbio(&writer, true)?;
        Ok(Self { reader, writer })
    }

    /// Return the end that `write_byte` makes readable.
    pub fn descriptor(&self) -> Descriptor {
        descriptor_of(&self.reader)
    }

    pub fn write_byte(&self) {
        let _ = rustix::io::write(&self.writer, &[1]);
    }

    pub fn discard_bytes(&self) {
        let _ = rustix::io::read(&self.reader, &mut [0; 8]);
    }
}

/// A folder. It stays open, so that `sync` needs no new descriptor.
#[derive(Debug)]
pub(crate) struct Folder(File);

impl Folder {
    pub fn open(path: &Path) -> io::Result<Self> {
        File::open(path).map(Self)
    }

    /// Make the names in the folder durable.
    pub fn sync(&self) -> io::Result<()> {
        or_plain_sync(&self.0, self.0.sync_all(), FLUSH_UNSUPPORTED)
    }

    pub fn free_bytes(&self) -> Option<u64> {
        let found = rustix::fs::fstatvfs(&self.0).ok()?;
        Some(found.f_bavail.saturating_mul(found.f_frsize))
    }
}

/// Open a file for reading and writing. Only the owner can read a new one.
pub(crate) fn open_private(path: &Path, create: bool) -> io::Result<File> {
    OpenOptions::new().read(true).write(true).create(create).truncate(false).mode(0o600).open(path)
}

/// Open or create a file with an advisory lock. Return `None` if it is locked already.
pub(crate) fn open_locked(path: &Path) -> io::Result<Option<File>> {
    let file = open_private(path, true)?;
    match file.try_lock() {
        Ok(()) => Ok(Some(file)),
        Err(TryLockError::WouldBlock) => Ok(None),
        Err(TryLockError::Error(error)) => Err(error),
    }
}

/// Release the lock, even if a forked process has inherited the file.
pub(crate) fn unlock(file: &File) {
    let _ = file.unlock();
}

pub(crate) fn rename(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)
}

pub(crate) fn remove_file(path: &Path) -> io::Result<()> {
    fs::remove_file(path)
}

pub(crate) fn read_at(file: &File, buffer: &mut [u8], offset: u64) -> io::Result<()> {
    file.read_exact_at(buffer, offset)
}

pub(crate) fn write_at(file: &File, bytes: &[u8], offset: u64) -> io::Result<()> {
    file.write_all_at(bytes, offset)
}

/// Make the content and the length of a file durable.
pub(crate) fn sync_data(file: &File) -> io::Result<()> {
    or_plain_sync(file, file.sync_data(), FLUSH_UNSUPPORTED)
}

/// Follow an unsupported sync with a plain one. Any other failure stands: a second sync could hide lost data.
fn or_plain_sync(file: &File, result: io::Result<()>, unsupported: &[Errno]) -> io::Result<()> {
    match result {
        Err(error) if Errno::from_io_error(&error).is_some_and(|code| unsupported.contains(&code)) => {
            Ok(rustix::fs::fsync(file)?)
        }
        other => other,
    }
}

/// Let the C library call two functions around each fork.
#[expect(unsafe_code, reason = "the standard library and rustix lack this call")]
pub fn register_at_fork(before: extern "C" fn(), after_in_parent: extern "C" fn()) -> io::Result<()> {
    // SAFETY: Python never unloads an extension, so the functions stay valid.
    match unsafe { libc::pthread_atfork(Some(before), Some(after_in_parent), None) } {
        0 => Ok(()),
        number => Err(io::Error::from_raw_os_error(number)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unsupported_flush_falls_back_to_a_plain_sync() {
        let file = File::open(std::env::temp_dir()).expect("the folder exists");
        let after = |code: Errno| or_plain_sync(&file, Err(code.into()), &APPLE_UNSUPPORTED);
        assert!(after(Errno::NOTSUP).is_ok());
        assert_eq!(after(Errno::IO).map_err(|error| error.raw_os_error()), Err(Some(Errno::IO.raw_os_error())));
    }
}
