//! Several entries as one byte string. The leader's log packs them and the follower's log unpacks them; no code in
//! between parses them.
//!
//! ```text
//! | count: u32 | then per entry: | term: varint | payload length: varint | payload ... |
//! ```
//! Numbers are little-endian; a varint is LEB128. Each term is stored as the difference to the term before it (the
//! first one in full). This is almost always one zero byte, because terms never decrease. No bytes may follow the last
//! entry.

use super::log::{AppendResult, Log};
use super::read::EntryBuffer;
use crate::log::error::LogError;

const COUNT_BYTES: usize = 4;
/// Size of an entry without payload: two varints.
const ENTRY_BYTES_MIN: usize = 2;
const VARINT_BYTES_MAX: usize = 10;

/// Consecutive entries, packed into one byte string.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PackedEntries {
    bytes: Vec<u8>,
    count: u32,
    last_index: u64,
    last_term: u64,
}

impl Default for PackedEntries {
    fn default() -> Self {
        Self { bytes: vec![0; COUNT_BYTES], count: 0, last_index: 0, last_term: 0 }
    }
}

impl PackedEntries {
    /// Return the index of the last packed entry, or `None` if there is none.
    pub fn last_index(&self) -> Option<u64> {
        (self.count > 0).then_some(self.last_index)
    }

    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }
}

impl EntryBuffer for PackedEntries {
    fn take(&mut self, index: u64, term: u64, payload: &[u8], max_bytes: usize) -> bool {
        let term_step = term.saturating_sub(self.last_term);
        let size = varint_bytes(term_step) + varint_bytes(payload.len() as u64) + payload.len();
        if self.count > 0 && (self.bytes.len() + size > max_bytes || self.count == u32::MAX) {
            return false;
        }
        push_varint(&mut self.bytes, term_step);
        push_varint(&mut self.bytes, payload.len() as u64);
        self.bytes.extend_from_slice(payload);
        self.count += 1;
        self.bytes[..COUNT_BYTES].copy_from_slice(&self.count.to_le_bytes());
        (self.last_index, self.last_term) = (index, term);
        true
    }

    fn is_empty(&self) -> bool {
        self.count == 0
    }
}

impl Log {
    /// Append packed entries like `try_append`. Malformed bytes change nothing.
    pub fn try_append_packed(
        &mut self,
        prev_index: u64,
        prev_term: u64,
        packed: &[u8],
    ) -> Result<AppendResult, LogError> {
        let entries = unpack(packed)?;
        self.try_append(prev_index, prev_term, &entries)
    }
}

/// Return the term and payload of each entry. Memory use is limited by the length of `packed`, even if its count is
/// wrong.
pub fn unpack(packed: &[u8]) -> Result<Vec<(u64, &[u8])>, LogError> {
    let Some((count, rest)) = packed.split_first_chunk::<COUNT_BYTES>() else {
        return Err(LogError::Malformed { offset: 0, what: "the count is missing" });
    };
    let count = u32::from_le_bytes(*count) as usize;
    if count > rest.len() / ENTRY_BYTES_MIN {
        return Err(LogError::Malformed { offset: 0, what: "the count is larger than the bytes allow" });
    }
    let mut reader = Reader { rest, whole: packed.len() };
    let mut entries = Vec::with_capacity(count);
    let mut term = 0u64;
    for _ in 0..count {
        let term_step = reader.varint()?;
        term = term.checked_add(term_step).ok_or_else(|| reader.malformed("the term is too large"))?;
        let length = reader.varint()?;
        entries.push((term, reader.payload(length)?));
    }
    match reader.rest {
        [] => Ok(entries),
        _ => Err(reader.malformed("bytes follow the last entry")),
    }
}

/// The unread rest of packed entries.
#[derive(Debug)]
struct Reader<'a> {
    rest: &'a [u8],
    whole: usize,
}

impl<'a> Reader<'a> {
    fn malformed(&self, what: &'static str) -> LogError {
        LogError::Malformed { offset: self.whole - self.rest.len(), what }
    }

    fn varint(&mut self) -> Result<u64, LogError> {
        let mut number = 0u64;
        for (at, byte) in self.rest.iter().take(VARINT_BYTES_MAX).enumerate() {
            let bits = u64::from(byte & 0x7f);
            let shift = 7 * at as u32;
            if bits.leading_zeros() < shift {
                return Err(self.malformed("a number is too large"));
            }
            number |= bits << shift;
            if byte & 0x80 == 0 {
                self.rest = &self.rest[at + 1..];
                return Ok(number);
            }
        }
        Err(self.malformed("a number is incomplete"))
    }

    fn payload(&mut self, length: u64) -> Result<&'a [u8], LogError> {
        let split = usize::try_from(length).ok().and_then(|length| self.rest.split_at_checked(length));
        let (payload, rest) = split.ok_or_else(|| self.malformed("a payload is incomplete"))?;
        self.rest = rest;
        Ok(payload)
    }
}

fn push_varint(out: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        out.push(number as u8 | 0x80);
        number >>= 7;
    }
    out.push(number as u8);
}

fn varint_bytes(number: u64) -> usize {
    (u64::BITS - (number | 1).leading_zeros()).div_ceil(7) as usize
}
