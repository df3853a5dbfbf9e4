//! A descriptor that the writer thread makes readable to wake an event loop.

use std::io;
use std::os::fd::{AsRawFd, OwnedFd, RawFd};
use std::sync::atomic::{AtomicBool, Ordering};

/// A pipe that holds at most one byte.
#[derive(Debug)]
pub(super) struct Signal {
    reader: OwnedFd,
    writer: OwnedFd,
    raised: AtomicBool,
}

impl Signal {
    pub fn new() -> io::Result<Self> {
        // macOS cannot create a pipe with flags. The standard library closes both ends on exec.
        let (reader, writer) = io::pipe()?;
        let (reader, writer) = (OwnedFd::from(reader), OwnedFd::from(writer));
        rustix::io::ioctl_fionbio(&reader, true)?;
        rustix::io::ioctl_fionbio(&writer, true)?;
        Ok(Self { reader, writer, raised: AtomicBool::new(false) })
    }

    pub fn fileno(&self) -> RawFd {
        self.reader.as_raw_fd()
    }

    /// Make the descriptor readable, unless it is already.
    pub fn raise(&self) {
        if !self.raised.swap(true, Ordering::AcqRel) {
            // An empty pipe always has space for one byte.
            let _ = rustix::io::write(&self.writer, &[1]);
        }
    }

    /// Make the descriptor unreadable. Read the state of the log only after this call: a concurrent `raise` between the
    /// two lines writes no byte, but its change is visible in the state by then.
    pub fn lower(&self) {
        let _ = rustix::io::read(&self.reader, &mut [0; 8]);
        self.raised.store(false, Ordering::Release);
    }
}
