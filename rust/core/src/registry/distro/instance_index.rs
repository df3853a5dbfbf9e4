//! Finds publications that contain the same instance: equal service, ip, port and cluster.

use super::super::history::Place;
use super::super::key::NameHash;
use super::super::model::Instance;
use hashbrown::HashTable;

/// A reference to one entry of a publication. The hash is stored because computing it again would need the publication.
#[derive(Debug, Clone, Copy)]
struct IndexedEntry {
    hash: u64,
    link: u32,
    at: u32,
}

/// The entries of all records, by the hash of service, ip, port and cluster.
#[derive(Debug)]
pub(super) struct InstanceIndex {
    table: HashTable<IndexedEntry>,
    hash: NameHash,
    /// Hashes that changed and that have or had more than one entry.
    changed_duplicates: Vec<u64>,
}

impl InstanceIndex {
    pub(super) fn new(hash: NameHash) -> Self {
        Self { table: HashTable::new(), hash, changed_duplicates: Vec::new() }
    }

    fn hash_of(&self, service: u32, instance: &Instance) -> u64 {
        self.hash.of((service, &*instance.ip, instance.port, instance.cluster.as_str()))
    }

    pub(super) fn insert(&mut self, service: u32, instance: &Instance, link: u32, at: u32) {
        let hash = self.hash_of(service, instance);
        if self.contains(hash) {
            self.changed_duplicates.push(hash);
        }
        self.table.insert_unique(hash, IndexedEntry { hash, link, at }, |entry| entry.hash);
    }

    pub(super) fn remove(&mut self, service: u32, instance: &Instance, link: u32, at: u32) {
        let hash = self.hash_of(service, instance);
        if let Ok(found) = self.table.find_entry(hash, |entry| (entry.link, entry.at) == (link, at)) {
            found.remove();
        }
        if self.contains(hash) {
            self.changed_duplicates.push(hash);
        }
    }

    fn contains(&self, hash: u64) -> bool {
        self.table.find(hash, |entry| entry.hash == hash).is_some()
    }

    /// Return the entries with this hash in a defined order. Nearly always they are the same instance.
    pub(super) fn of(&self, hash: u64) -> Vec<(u32, u32)> {
        let instance_index = self.table.iter_hash(hash).filter(|entry| entry.hash == hash);
        let mut found: Vec<_> = instance_index.map(|entry| (entry.link, entry.at)).collect();
        found.sort_unstable();
        found
    }

    /// Return the entries with the hash of this instance.
    pub(super) fn same_hash(&self, service: u32, instance: &Instance) -> Vec<(u32, u32)> {
        self.of(self.hash_of(service, instance))
    }

    /// Return the publications that may have the instance at a place.
    pub(super) fn links_at(&self, service: u32, place: &Place) -> impl Iterator<Item = u32> {
        let hash = self.hash.of((service, &*place.ip, place.port, place.cluster.as_str()));
        self.table.iter_hash(hash).filter(move |entry| entry.hash == hash).map(|entry| entry.link)
    }

    /// Return the hashes that changed and that have or had more than one entry. Each appears once, although a
    /// publication can repeat an instance thousands of times.
    pub(super) fn changed_duplicates(&self) -> Vec<u64> {
        unique(self.changed_duplicates.clone())
    }

    pub(super) fn take_changed_duplicates(&mut self) -> Vec<u64> {
        unique(std::mem::take(&mut self.changed_duplicates))
    }

    /// Release memory after most entries were removed.
    pub(super) fn shrink(&mut self) {
        if super::super::links::is_sparse(self.table.len(), self.table.capacity()) {
            self.table.shrink_to_fit(|entry| entry.hash);
        }
    }
}

fn unique(mut hashes: Vec<u64>) -> Vec<u64> {
    hashes.sort_unstable();
    hashes.dedup();
    hashes
}
