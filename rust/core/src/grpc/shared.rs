//! A message that many connections send from one buffer.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;

use super::message::{PREFIX_BYTES, prefix};
use super::payload::Shape;

/// A message with its prefix.
#[derive(Debug)]
pub struct SharedMessage(pub(super) Bytes);

/// A buffer that is part of a total for as long as it lives.
struct Counted(Vec<u8>, Arc<AtomicUsize>);

impl AsRef<[u8]> for Counted {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        self.1.fetch_sub(self.0.len(), Ordering::Relaxed);
    }
}

impl SharedMessage {
    /// Copy a message. `total_bytes` includes its size until the last connection has sent it.
    pub fn new(message: &[u8], is_compressed: bool, total_bytes: &Arc<AtomicUsize>) -> Self {
        let mut prefix = prefix(message.len());
        prefix[0] = is_compressed.into();
        Self::counted([&prefix, message].concat(), total_bytes)
    }

    /// Encode a Nacos payload without compression. It is counted like in `new`.
    pub fn payload(kind: &str, body: &[u8], total_bytes: &Arc<AtomicUsize>) -> Self {
        let shape = Shape::of(kind, &[body]);
        let mut framed = Vec::with_capacity(PREFIX_BYTES + shape.len());
        framed.extend_from_slice(&prefix(shape.len()));
        shape.write(kind, &[body], &mut framed);
        Self::counted(framed, total_bytes)
    }

    fn counted(framed: Vec<u8>, total_bytes: &Arc<AtomicUsize>) -> Self {
        total_bytes.fetch_add(framed.len(), Ordering::Relaxed);
        Self(Bytes::from_owner(Counted(framed, Arc::clone(total_bytes))))
    }

    pub fn message(&self) -> &[u8] {
        &self.0[PREFIX_BYTES..]
    }

    pub fn wire_bytes(&self) -> usize {
        self.0.len()
    }
}
