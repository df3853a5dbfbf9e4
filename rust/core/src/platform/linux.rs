//! Calls that only Linux has. They save time; `plain` has their substitutes.

use std::fs::File;
use std::io::{self, IoSlice};

use mio::net::TcpStream;
use rustix::io::Errno;

/// Send the TCP acknowledgement now. Linux resets the option by itself (tcp(7), TCP_QUICKACK).
pub(crate) fn acknowledge(stream: &TcpStream) {
    let _ = rustix::net::sockopt::set_tcp_quickack(stream, true);
}

pub(crate) fn write_parts_at(file: &File, parts: &[&[u8]], mut offset: u64) -> io::Result<()> {
    /// Maximum number of parts that Linux accepts in one call (IOV_MAX).
    const IO_SLICES_COUNT_MAX: usize = 1024;

    let mut slices: Vec<IoSlice<'_>> = parts.iter().map(|part| IoSlice::new(part)).collect();
    let mut left = &mut slices[..];
    // Skip empty parts at the start, so that a result of 0 bytes always means that the disk accepts no more data.
    IoSlice::advance_slices(&mut left, 0);
    while !left.is_empty() {
        let written = match rustix::io::pwritev(file, &left[..left.len().min(IO_SLICES_COUNT_MAX)], offset) {
            Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
            Ok(written) => written,
            Err(Errno::INTR) => continue,
            Err(error) => return Err(error.into()),
        };
        offset += written as u64;
        IoSlice::advance_slices(&mut left, written);
    }
    Ok(())
}

pub(crate) fn reserve(file: &File, offset: u64, length: u64) {
    // Ignore errors: if the disk is full or does not support this, the write itself reports it.
    let _ = rustix::fs::fallocate(file, rustix::fs::FallocateFlags::KEEP_SIZE, offset, length);
}

pub(crate) fn forget_cache(file: &File, length: u64) {
    // Ignore errors: the reads then check the cached bytes.
    if let Some(length) = std::num::NonZeroU64::new(length) {
        let _ = rustix::fs::fadvise(file, 0, Some(length), rustix::fs::Advice::DontNeed);
    }
}
