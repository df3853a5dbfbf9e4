//! In-memory cache of the newest part of the record stream.

use std::collections::VecDeque;
use std::sync::Arc;

use crate::limits::{LOG_CHUNK_BYTES, LOG_SPARE_CHUNKS_COUNT_MAX};
use crate::log::format::record::Chunk;

/// A bounded queue of chunks, newest last. Evicted chunks are read back from the segments.
///
/// Buffers are reused, because the first access to a new memory page costs more than all other work on it.
#[derive(Debug, Default)]
pub(crate) struct Cache {
    chunks: VecDeque<Arc<Chunk>>,
    bytes: usize,
    spares: Vec<Vec<u8>>,
}

impl Cache {
    pub fn push(&mut self, chunk: Arc<Chunk>) {
        self.bytes += chunk.bytes.len();
        self.chunks.push_back(chunk);
    }

    /// Return the bytes from `position` to the end of its chunk.
    pub fn read(&self, position: u64) -> Option<&[u8]> {
        let next = self.chunks.partition_point(|chunk| chunk.position <= position);
        let chunk = self.chunks.get(next.checked_sub(1)?)?;
        chunk.bytes.get((position - chunk.position) as usize..).filter(|bytes| !bytes.is_empty())
    }

    /// Return an empty buffer for the next chunk.
    pub fn buffer(&mut self) -> Vec<u8> {
        self.spares.pop().unwrap_or_else(|| Vec::with_capacity(LOG_CHUNK_BYTES))
    }

    /// Return the position at which the cached part of the stream starts.
    pub fn start(&self) -> Option<u64> {
        self.chunks.front().map(|chunk| chunk.position)
    }

    /// Evict the oldest chunks until at most `limit` bytes are left. Chunks that end after `written` stay.
    pub fn shrink_to_bytes(&mut self, limit: usize, written: u64) {
        while self.bytes > limit && self.chunks.front().is_some_and(|chunk| chunk.end() <= written) {
            self.pop();
        }
    }

    /// Evict chunks that end at or before `position`.
    pub fn drop_before(&mut self, position: u64) {
        while self.chunks.front().is_some_and(|chunk| chunk.end() <= position) {
            self.pop();
        }
    }

    fn pop(&mut self) {
        let Some(chunk) = self.chunks.pop_front() else { return };
        self.bytes -= chunk.bytes.len();
        let is_reusable = (LOG_CHUNK_BYTES..=2 * LOG_CHUNK_BYTES).contains(&chunk.bytes.capacity());
        if is_reusable && self.spares.len() < LOG_SPARE_CHUNKS_COUNT_MAX {
            self.spares.extend(Arc::into_inner(chunk).map(|chunk| {
                let mut bytes = chunk.bytes;
                bytes.clear();
                bytes
            }));
        }
    }
}
