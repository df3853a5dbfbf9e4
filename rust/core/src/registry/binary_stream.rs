//! The format of `binary` in pieces, for data that must not be in memory twice.

use std::io::{BufReader, Read, Take};

use bytes::Bytes;

use super::binary::{Content, SnapshotError, Write};

/// Size of the pieces that are read and written.
pub(crate) const PIECE_BYTES: usize = 256 * 1024;
/// Shorter byte strings are copied into the current piece.
const SHARED_BYTES_MIN: usize = 16 * 1024;

/// Receives the bytes of encoded values.
pub(crate) trait Sink {
    fn append(&mut self, bytes: &[u8]);
    fn append_shared(&mut self, bytes: &Bytes) {
        self.append(bytes);
    }
}

impl<S: Sink> Write for S {
    fn put_u8(&mut self, value: u8) {
        self.append(&[value]);
    }

    fn put_u16(&mut self, value: u16) {
        self.append(&value.to_le_bytes());
    }

    fn put_u32(&mut self, value: u32) {
        self.append(&value.to_le_bytes());
    }

    fn put_u64(&mut self, value: u64) {
        self.append(&value.to_le_bytes());
    }

    fn put_count(&mut self, count: usize) {
        self.put_u32(super::links::id(count));
    }

    fn put_bytes(&mut self, bytes: &[u8]) {
        self.put_count(bytes.len());
        self.append(bytes);
    }

    fn put_optional(&mut self, text: Option<&str>) {
        self.put_u8(text.is_some().into());
        text.iter().for_each(|text| self.put_bytes(text.as_bytes()));
    }

    fn put_shared(&mut self, bytes: &Bytes) {
        self.put_count(bytes.len());
        self.append_shared(bytes);
    }
}

impl Sink for Vec<u8> {
    fn append(&mut self, bytes: &[u8]) {
        self.extend_from_slice(bytes);
    }
}

/// Counts the bytes.
#[derive(Debug, Default)]
pub(crate) struct Counter(pub usize);

impl Sink for Counter {
    fn append(&mut self, bytes: &[u8]) {
        self.0 += bytes.len();
    }
}

/// Collects the bytes in pieces. Long byte strings are not copied.
#[derive(Debug, Default)]
pub(crate) struct Pieces {
    closed: Vec<Bytes>,
    open: Vec<u8>,
}

impl Pieces {
    /// Return whether a piece is complete.
    pub(crate) fn has_enough(&self) -> bool {
        !self.closed.is_empty() || self.open.len() >= PIECE_BYTES
    }

    pub(crate) fn finish(mut self) -> Vec<Bytes> {
        self.closed.push(self.open.into());
        self.closed
    }
}

impl Sink for Pieces {
    fn append(&mut self, bytes: &[u8]) {
        self.open.extend_from_slice(bytes);
    }

    fn append_shared(&mut self, bytes: &Bytes) {
        if bytes.len() < SHARED_BYTES_MIN {
            return self.append(bytes);
        }
        self.closed.extend([std::mem::take(&mut self.open).into(), bytes.clone()]);
    }
}

/// Reads values like `binary::Reader`, from a source of a known length. A source that fails counts as truncated.
pub(crate) struct StreamReader<'a> {
    source: BufReader<Take<&'a mut dyn Read>>,
    at: usize,
    length: usize,
    text: Vec<u8>,
}

impl<'a> StreamReader<'a> {
    /// Start after the header, and return which of the `accepted` contents it names.
    pub(crate) fn new(
        source: &'a mut dyn Read,
        length: usize,
        accepted: &[Content],
    ) -> Result<(Self, Content), SnapshotError> {
        let expected = accepted[0];
        let source = BufReader::with_capacity(PIECE_BYTES.min(length), Read::take(source, length as u64));
        let mut reader = Self { source, at: 0, length, text: Vec::new() };
        let mut found = vec![0; length.min(expected.header().len())];
        reader.fill(&mut found)?;
        let content = accepted.iter().find(|content| found == content.header());
        Ok((reader, *content.ok_or(SnapshotError::Header { expected, found })?))
    }

    pub(crate) fn u8(&mut self) -> Result<u8, SnapshotError> {
        self.array().map(u8::from_le_bytes)
    }

    pub(crate) fn u32(&mut self) -> Result<u32, SnapshotError> {
        self.array().map(u32::from_le_bytes)
    }

    pub(crate) fn u64(&mut self) -> Result<u64, SnapshotError> {
        self.array().map(u64::from_le_bytes)
    }

    /// See `binary::Reader::count`.
    pub(crate) fn count(&mut self, bytes_each: usize) -> Result<usize, SnapshotError> {
        let count = self.u32()? as usize;
        self.check_left(count.saturating_mul(bytes_each)).map(|()| count)
    }

    pub(crate) fn bytes(&mut self) -> Result<Bytes, SnapshotError> {
        let mut bytes = vec![0; self.count(1)?];
        self.fill(&mut bytes).map(|()| bytes.into())
    }

    pub(crate) fn text(&mut self, value_name: &'static str) -> Result<&str, SnapshotError> {
        let (at, mut text) = (self.at, std::mem::take(&mut self.text));
        text.resize(self.count(1)?, 0);
        self.fill(&mut text)?;
        self.text = text;
        std::str::from_utf8(&self.text).map_err(|_| SnapshotError::Invalid { value_name, at })
    }

    pub(crate) fn optional(&mut self, value_name: &'static str) -> Result<Option<&str>, SnapshotError> {
        match self.u8()? {
            0 => Ok(None),
            1 => self.text(value_name).map(Some),
            _ => Err(self.invalid(value_name)),
        }
    }

    /// Reject bytes after the last value.
    pub(crate) fn finish(self) -> Result<(), SnapshotError> {
        if self.at == self.length { Ok(()) } else { Err(self.invalid("end")) }
    }

    pub(crate) fn invalid(&self, value_name: &'static str) -> SnapshotError {
        SnapshotError::Invalid { value_name, at: self.at }
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], SnapshotError> {
        let mut bytes = [0; N];
        self.fill(&mut bytes).map(|()| bytes)
    }

    fn check_left(&self, length: usize) -> Result<(), SnapshotError> {
        match length.saturating_sub(self.length - self.at) {
            0 => Ok(()),
            needed => Err(SnapshotError::Truncated { at: self.at, needed }),
        }
    }

    fn fill(&mut self, bytes: &mut [u8]) -> Result<(), SnapshotError> {
        self.check_left(bytes.len())?;
        self.source.read_exact(bytes).map_err(|_| SnapshotError::Truncated { at: self.at, needed: bytes.len() })?;
        self.at += bytes.len();
        Ok(())
    }
}
