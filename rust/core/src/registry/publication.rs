//! The instances of one publisher in one service.

use super::digest::{Digest, Digester};
use super::model::Instance;

/// An instance and its digest. The digest is kept because a change must subtract the old value from the sum.
#[derive(Debug)]
pub(super) struct Entry {
    pub(super) instance: Instance,
    pub(super) digest: Digest,
}

/// Nearly all publications have a single instance, which needs no extra allocation.
#[derive(Debug)]
pub(super) enum Entries {
    One(Entry),
    Many(Box<[Entry]>),
}

impl Entries {
    /// Take ownership of the instances and set `ephemeral`.
    pub(super) fn new(instances: Vec<Instance>, ephemeral: bool, digester: &mut Digester) -> Self {
        let mut entries = instances.into_iter().map(|mut instance| {
            instance.ephemeral = ephemeral;
            let digest = digester.instance(&instance);
            Entry { instance, digest }
        });
        match (entries.len(), entries.next()) {
            (1, Some(entry)) => Self::One(entry),
            (_, first) => Self::Many(first.into_iter().chain(entries).collect()),
        }
    }

    pub(super) fn as_slice(&self) -> &[Entry] {
        match self {
            Self::One(entry) => std::slice::from_ref(entry),
            Self::Many(entries) => entries,
        }
    }

    fn as_mut_slice(&mut self) -> &mut [Entry] {
        match self {
            Self::One(entry) => std::slice::from_mut(entry),
            Self::Many(entries) => entries,
        }
    }

    /// See `Instance::load`.
    pub(super) fn load(&self) -> usize {
        self.as_slice().iter().map(|entry| entry.instance.load()).sum()
    }

    /// Return the sum of all digests.
    pub(super) fn sum(&self) -> Digest {
        self.as_slice().iter().map(|entry| entry.digest).sum()
    }

    /// Hash every instance again.
    pub(super) fn rekey(&mut self, digester: &mut Digester) {
        for entry in self.as_mut_slice() {
            entry.digest = digester.instance(&entry.instance);
        }
    }

    /// Set the health of every instance. Return how many changed.
    pub(super) fn set_healthy(&mut self, healthy: bool, digester: &mut Digester) -> usize {
        let mut changed = 0;
        for entry in self.as_mut_slice().iter_mut().filter(|entry| entry.instance.healthy != healthy) {
            entry.instance.healthy = healthy;
            entry.digest = digester.instance(&entry.instance);
            changed += 1;
        }
        changed
    }
}

/// Return the share of the entries in the digest of the service's instance list. Clients never see disabled instances.
pub(super) fn shown_digest<'a>(entries: impl Iterator<Item = &'a Entry>) -> Digest {
    entries.filter(|entry| entry.instance.enabled).map(|entry| entry.digest).sum()
}

#[derive(Debug)]
pub(super) struct Publication {
    /// Its share in the digest of the publisher.
    pub(super) record: Digest,
    /// The slot of its heartbeat deadline, or `deadlines::NO_SLOT`.
    pub(super) beat: u32,
    pub(super) entries: Entries,
}
