//! Digests of encoded state, which members compare. They detect accidents, not attacks, so they need no secret key.

use crate::registry::binary::Write;
use siphasher::sip128::{Hasher128, SipHasher13};
use std::hash::Hasher;

/// Longer byte strings enter a digest as their CRC-32, which is about ten times as fast.
const HASHED_BYTES_MAX: usize = 256;

/// Computes the digest of the values that are written to it.
#[derive(Debug, Default)]
pub(crate) struct DigestWriter(SipHasher13);

impl DigestWriter {
    /// Return the digest of one byte string.
    pub(crate) fn digest_of(bytes: &[u8]) -> u128 {
        let mut writer = Self::default();
        writer.0.write(bytes);
        writer.finish()
    }

    pub(crate) fn finish(&self) -> u128 {
        self.0.finish128().as_u128()
    }
}

impl Write for DigestWriter {
    fn put_u8(&mut self, value: u8) {
        self.0.write(&[value]);
    }

    fn put_u16(&mut self, value: u16) {
        self.0.write(&value.to_le_bytes());
    }

    fn put_u32(&mut self, value: u32) {
        self.0.write(&value.to_le_bytes());
    }

    fn put_u64(&mut self, value: u64) {
        self.0.write(&value.to_le_bytes());
    }

    fn put_count(&mut self, count: usize) {
        self.put_u64(count as u64);
    }

    fn put_bytes(&mut self, bytes: &[u8]) {
        self.put_count(bytes.len());
        if bytes.len() > HASHED_BYTES_MAX { self.put_u32(crc32fast::hash(bytes)) } else { self.0.write(bytes) }
    }

    fn put_optional(&mut self, text: Option<&str>) {
        self.put_u8(text.is_some().into());
        if let Some(text) = text {
            self.put_bytes(text.as_bytes());
        }
    }
}
