//! Reads entries. Recent ones come from memory, older ones from their segments, with their checksums verified again.

use std::ops::Range;
use std::sync::Arc;

use super::log::Log;
use crate::limits::LOG_CHUNK_BYTES;
use crate::log::disk::DiskFile;
use crate::log::error::LogError;
use crate::log::files::window::Window;
use crate::log::format::keys::Cipher;
use crate::log::format::record::{Defect, Kind, Place, RECORD_HEADER_BYTES, decode};
use crate::log::format::sealing::{NOT_AUTHENTIC, open_record};
use crate::log::format::segment::{SEGMENT_HEADER_BYTES, segment_name};

/// Entries that were read.
#[derive(Debug, Default)]
pub struct Slice {
    /// The payloads. The allocator reuses small buffers, but gets new pages from the system for each large one.
    chunks: Vec<Vec<u8>>,
    payload_bytes: usize,
    /// Index, term, number of the chunk, and range in it.
    entries: Vec<(u64, u64, usize, Range<usize>)>,
}

impl Slice {
    /// Return index, term and payload of each entry, in order.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (u64, u64, &[u8])> {
        (0..self.len()).map(|at| self.get(at))
    }

    /// Return the number of entries.
    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    /// Return index, term and payload of the entry at this position in the slice.
    pub(crate) fn get(&self, at: usize) -> (u64, u64, &[u8]) {
        let (index, term, chunk, range) = &self.entries[at];
        (*index, *term, &self.chunks[*chunk][range.clone()])
    }

    fn push(&mut self, index: u64, term: u64, payload: &[u8]) {
        match self.chunks.last() {
            None => self.chunks.push(Vec::new()), // most slices are small
            Some(chunk) if chunk.len() + payload.len() > LOG_CHUNK_BYTES => {
                self.chunks.push(Vec::with_capacity(LOG_CHUNK_BYTES.max(payload.len())));
            }
            Some(_) => {}
        }
        let number = self.chunks.len() - 1;
        let chunk = &mut self.chunks[number];
        self.entries.push((index, term, number, chunk.len()..chunk.len() + payload.len()));
        chunk.extend_from_slice(payload);
        self.payload_bytes += payload.len();
    }
}

impl EntryBuffer for Slice {
    fn take(&mut self, index: u64, term: u64, payload: &[u8], max_bytes: usize) -> bool {
        let fits = self.entries.is_empty() || self.payload_bytes + payload.len() <= max_bytes;
        if fits {
            self.push(index, term, payload);
        }
        fits
    }

    fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }
}

/// A collection that entries are read into.
pub trait EntryBuffer: Default {
    /// Add an entry if it fits into `max_bytes`. The first entry always fits. Return whether the entry was added.
    fn take(&mut self, index: u64, term: u64, payload: &[u8], max_bytes: usize) -> bool;
    /// Return whether the collection has no entries.
    fn is_empty(&self) -> bool;
}

/// The entries, or their location on the disk, so that the caller can read them without locking the log.
#[derive(Debug)]
pub enum ReadResult<G> {
    Ready(G),
    OnDisk(PendingRead),
}

/// Entries to read from one segment.
#[derive(Debug)]
pub struct PendingRead {
    file: Arc<dyn DiskFile>,
    path: String,
    segment_position: u64,
    salt: u64,
    cipher: Option<Arc<Cipher>>,
    max_bytes: usize,
    first_index: u64,
    positions: Vec<u64>,
}

impl Log {
    /// Return the entries from `first` to `last` (both included), but at most `max_bytes` of payload and at least one
    /// entry. The result may end before `last`; call again for the rest.
    pub fn slice(&mut self, first: u64, last: u64, max_bytes: usize) -> Result<ReadResult<Slice>, LogError> {
        self.gather(first, last, max_bytes)
    }

    /// Read entries like `slice`, into any collection.
    pub(crate) fn gather<G: EntryBuffer>(
        &mut self,
        first: u64,
        last: u64,
        max_bytes: usize,
    ) -> Result<ReadResult<G>, LogError> {
        self.check()?;
        if first < self.first_index() || last > self.last_index() {
            let (first_index, last_index) = (self.first_index(), self.last_index());
            let index = if first < first_index { first } else { last };
            return Err(LogError::OutOfRange { index, first: first_index, last: last_index });
        }
        let mut gathered = G::default();
        let tag_bytes = self.tag_bytes();
        for index in first..=last {
            let position = self.index.position(index).unwrap_or(u64::MAX);
            let Some(bytes) = self.in_memory_at(position) else {
                if gathered.is_empty() {
                    return self.plan_read(first, last, max_bytes).map(ReadResult::OnDisk);
                }
                break;
            };
            // These bytes were written by this process and never left its memory, so a checksum error means damaged
            // memory.
            let (record, _) = decode(bytes, Place { salt: self.salt, position }).map_err(|_| damaged_memory(index))?;
            if !gathered.take(index, record.term, &record.payload[..record.payload.len() - tag_bytes], max_bytes) {
                break;
            }
        }
        Ok(ReadResult::Ready(gathered))
    }

    fn in_memory_at(&self, position: u64) -> Option<&[u8]> {
        match position.checked_sub(self.pending_position) {
            Some(offset) => self.pending.get(offset as usize..).filter(|bytes| !bytes.is_empty()),
            None => self.cache.read(position),
        }
    }

    fn plan_read(&mut self, first: u64, last: u64, max_bytes: usize) -> Result<PendingRead, LogError> {
        let storage = self.storage.as_mut().ok_or_else(|| damaged_memory(first))?;
        let position = self.index.position(first).unwrap_or(u64::MAX);
        let next_segment = storage.segments.partition_point(|segment| segment.position <= position);
        let in_memory = self.cache.start().unwrap_or(self.pending_position);
        let end = storage.segments.get(next_segment).map_or(in_memory, |segment| segment.position.min(in_memory));
        let segment = next_segment.checked_sub(1).and_then(|at| storage.segments.get_mut(at));
        let segment = segment.ok_or_else(|| damaged_memory(first))?;
        let name = segment_name(segment.sequence);
        let path = storage.disk.path(&name);
        if segment.file.is_none() {
            let opened = storage.disk.open(&name, false);
            segment.file = Some(opened.map_err(|error| LogError::io("open", path.clone(), error))?);
        }
        let file = segment.file.clone().ok_or(LogError::Closed)?;
        let count_max = max_bytes / RECORD_HEADER_BYTES + 1;
        let positions = (first..=last).take(count_max).filter_map(|index| self.index.position(index));
        Ok(PendingRead {
            file,
            path,
            segment_position: segment.position,
            salt: self.salt,
            cipher: segment.cipher.clone(),
            max_bytes,
            first_index: first,
            positions: positions.take_while(|position| *position < end).collect(),
        })
    }
}

impl PendingRead {
    /// Read the entries and verify their checksums.
    pub fn read<G: EntryBuffer>(self) -> Result<G, LogError> {
        let mut window = Window::new(Arc::clone(&self.file), self.path.clone())?;
        let mut gathered = G::default();
        let mut plain = Vec::new();
        for (at, position) in self.positions.iter().enumerate() {
            let index = self.first_index + at as u64;
            let offset = SEGMENT_HEADER_BYTES + position - self.segment_position;
            let damaged = |what: &str| LogError::damaged(&self.path, offset, what);
            let (record, _) = match window.record(offset, Place { salt: self.salt, position: *position })? {
                Ok(found) => found,
                Err(Defect::Invalid(what)) => return Err(damaged(what)),
                Err(_) => return Err(damaged("the record is missing")),
            };
            if record.kind != Kind::Entry || record.index != index {
                return Err(damaged("the segment has a different record here"));
            }
            let record = open_record(record, self.cipher.as_deref(), *position, &mut plain);
            let record = record.ok_or_else(|| damaged(NOT_AUTHENTIC))?;
            if !gathered.take(index, record.term, record.payload, self.max_bytes) {
                break;
            }
        }
        Ok(gathered)
    }
}

fn damaged_memory(index: u64) -> LogError {
    LogError::damaged("the log in memory", 0, &format!("entry {index} is missing at its position"))
}
