//! The fields of a Python struct, which is a msgpack array.

use rmp::Marker;
use rmp::decode::{read_array_len, read_bin_len, read_bool, read_int, read_nil, read_str_len};

/// Reads fields in order. `None` means that the value has another type or is missing.
#[derive(Debug)]
pub(super) struct Fields<'a> {
    bytes: &'a [u8],
    left: u32,
}

impl<'a> Fields<'a> {
    pub fn open(mut bytes: &'a [u8]) -> Option<Self> {
        let left = read_array_len(&mut bytes).ok()?;
        Some(Self { bytes, left })
    }

    /// Return the number of fields that were not read yet.
    pub fn left(&self) -> u32 {
        self.left
    }

    /// Return all bytes after the last field that was read.
    pub fn rest(&self) -> &'a [u8] {
        self.bytes
    }

    pub fn text(&mut self) -> Option<&'a str> {
        self.next()?;
        let length = read_str_len(&mut self.bytes).ok()?;
        std::str::from_utf8(self.take(length)?).ok()
    }

    pub fn bytes(&mut self) -> Option<&'a [u8]> {
        self.next()?;
        let length = read_bin_len(&mut self.bytes).ok()?;
        self.take(length)
    }

    pub fn number(&mut self) -> Option<u64> {
        self.next()?;
        read_int(&mut self.bytes).ok()
    }

    pub fn flag(&mut self) -> Option<bool> {
        self.next()?;
        read_bool(&mut self.bytes).ok()
    }

    /// Return a text that may be missing or nil.
    pub fn optional_text(&mut self) -> Option<Option<&'a str>> {
        if self.left == 0 {
            return Some(None);
        }
        if self.bytes.first() == Some(&Marker::Null.to_u8()) {
            self.next()?;
            return read_nil(&mut self.bytes).ok().map(|()| None);
        }
        self.text().map(Some)
    }

    fn next(&mut self) -> Option<()> {
        self.left = self.left.checked_sub(1)?;
        Some(())
    }

    fn take(&mut self, length: u32) -> Option<&'a [u8]> {
        let (taken, rest) = self.bytes.split_at_checked(length as usize)?;
        self.bytes = rest;
        Some(taken)
    }
}
