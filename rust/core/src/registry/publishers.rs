//! All publishers, each with a digest and a revision of its publications.

use super::deadlines::NO_SLOT;
use super::digest::Digest;
use super::key::NameHash;
use super::links::{id, is_sparse};
use super::model::{Publisher, PublisherRef};
use hashbrown::HashTable;
use slab::Slab;

#[derive(Debug)]
pub(super) struct Record {
    pub(super) publisher: Publisher,
    /// The sum over its publications.
    pub(super) digest: Digest,
    /// Number of changes of its publications.
    pub(super) revision: u64,
    /// The slot of its deadline while it publishes nothing, otherwise `NO_SLOT`.
    pub(super) idle: u32,
    /// The sum of `Instance::load` in all its publications.
    pub(super) load: u32,
}

#[derive(Debug)]
pub(super) struct Publishers {
    records: Slab<Record>,
    index: HashTable<u32>,
    hash: NameHash,
    /// Number of connections, ephemeral addresses and persistent addresses.
    pub(super) counts: [usize; 3],
}

fn kind(publisher: &Publisher) -> usize {
    match publisher {
        Publisher::Connection(_) | Publisher::Remote { .. } => 0,
        Publisher::Address { ephemeral: true, .. } => 1,
        Publisher::Address { ephemeral: false, .. } => 2,
    }
}

impl Publishers {
    pub(super) fn new(hash: NameHash) -> Self {
        Self { records: Slab::new(), index: HashTable::new(), hash, counts: [0; 3] }
    }

    pub(super) fn find(&self, publisher: PublisherRef<'_>) -> Option<u32> {
        let is_it = |id: &u32| self.records[*id as usize].publisher.borrowed() == publisher;
        self.index.find(self.hash.of(publisher), is_it).copied()
    }

    pub(super) fn find_or_insert(&mut self, publisher: &Publisher) -> u32 {
        if let Some(found) = self.find(publisher.borrowed()) {
            return found;
        }
        let record =
            Record { publisher: publisher.clone(), digest: Digest::default(), revision: 0, idle: NO_SLOT, load: 0 };
        let inserted = id(self.records.insert(record));
        self.counts[kind(publisher)] += 1;
        let (records, hash) = (&self.records, self.hash);
        self.index.insert_unique(hash.of(publisher.borrowed()), inserted, |id| {
            hash.of(records[*id as usize].publisher.borrowed())
        });
        inserted
    }

    pub(super) fn remove(&mut self, publisher: u32) {
        let record = self.records.remove(publisher as usize);
        self.counts[kind(&record.publisher)] -= 1;
        let hash = self.hash.of(record.publisher.borrowed());
        if let Ok(entry) = self.index.find_entry(hash, |id| *id == publisher) {
            entry.remove();
        }
    }

    pub(super) fn get(&self, publisher: u32) -> &Record {
        &self.records[publisher as usize]
    }

    pub(super) fn get_mut(&mut self, publisher: u32) -> &mut Record {
        &mut self.records[publisher as usize]
    }

    /// Release memory after most publishers were removed.
    pub(super) fn shrink(&mut self) {
        if is_sparse(self.records.len(), self.records.capacity()) {
            self.records.shrink_to_fit();
            let (records, hash) = (&self.records, self.hash);
            self.index.shrink_to_fit(|id| hash.of(records[*id as usize].publisher.borrowed()));
        }
    }

    /// Replace the share of a publication in the publisher's digest.
    pub(super) fn replace_digest(&mut self, publisher: u32, before: Digest, after: Digest) {
        let record = self.get_mut(publisher);
        record.digest = record.digest - before + after;
        record.revision += 1;
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Publisher> {
        self.records.iter().map(|(_, record)| &record.publisher)
    }

    /// Scan up to `scan_count` slots, starting at `position`. Return the publishers found and the next position, or
    /// `None` at the end.
    pub(super) fn scan(&self, position: usize, scan_count: usize) -> (Vec<&Publisher>, Option<usize>) {
        let end = self.records.capacity();
        let to = position.saturating_add(scan_count).min(end);
        let found = (position..to).filter_map(|at| self.records.get(at)).map(|record| &record.publisher);
        (found.collect(), (to < end).then_some(to))
    }

    /// Scan up to `scan_count` slots, starting at `from`. Return the publishers of persistent instances and the next
    /// position, or `None` at the end.
    pub(super) fn scan_persistent(&self, from: usize, scan_count: usize) -> (Vec<u32>, Option<usize>) {
        let end = self.records.capacity();
        let to = from.saturating_add(scan_count).min(end);
        let is_persistent =
            |position: &usize| self.records.get(*position).is_some_and(|of| !of.publisher.is_ephemeral());
        ((from..to).filter(is_persistent).map(id).collect(), (to < end).then_some(to))
    }

    /// Return the publishers of persistent instances.
    pub(super) fn persistent(&self) -> Vec<Publisher> {
        let publishers = self.records.iter().map(|(_, record)| &record.publisher);
        publishers.filter(|publisher| !publisher.is_ephemeral()).cloned().collect()
    }
}
