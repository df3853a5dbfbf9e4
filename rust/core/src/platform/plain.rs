//! Substitutes for the calls that only Linux has.

use std::fs::File;
use std::io;

use mio::net::TcpStream;

pub(crate) fn acknowledge(_stream: &TcpStream) {}

pub(crate) fn write_parts_at(file: &File, parts: &[&[u8]], mut offset: u64) -> io::Result<()> {
    for part in parts {
        super::write_at(file, part, offset)?;
        offset += part.len() as u64;
    }
    Ok(())
}

pub(crate) fn reserve(_file: &File, _offset: u64, _length: u64) {}

pub(crate) fn forget_cache(_file: &File, _length: u64) {}
