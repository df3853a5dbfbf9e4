//! Finds the instance lists that are near the size that gRPC clients accept, also those that nobody reads yet.

use std::collections::{BTreeMap, BTreeSet};

use super::Registry;
use super::key::{KeyParts, ResourceKey};
use super::model::Instance;
use super::render::{View, write_hosts};
use crate::limits::GRPC_MESSAGE_BYTES_MAX;

/// Upper bound of the keys, numbers and flags of a rendered instance.
const FIXED_BYTES_MAX: usize = 512;
/// JSON writes a byte as at most six, and one value of the metadata appears twice.
const GROWTH_MAX: usize = 12;
/// Room in a message for its envelope, which the size of its body does not include.
const ENVELOPE_BYTES: usize = 256;
/// Upper bound of the bytes after which a call of `measure_lists` returns.
const SLICE_BYTES: usize = 4 * 1024 * 1024;

#[derive(Debug)]
pub(super) struct ListSizes {
    large_bytes: usize,
    message_bytes_max: usize,
    /// Services that have changed since they were measured.
    pub(super) unmeasured: BTreeSet<u32>,
    /// The size of each list that has at least `large_bytes`.
    large: BTreeMap<u32, usize>,
}

impl ListSizes {
    pub(super) fn new() -> Self {
        let (unmeasured, large) = (BTreeSet::new(), BTreeMap::new());
        Self { large_bytes: GRPC_MESSAGE_BYTES_MAX, message_bytes_max: GRPC_MESSAGE_BYTES_MAX, unmeasured, large }
    }

    pub(super) fn forget(&mut self, service: u32) {
        self.unmeasured.remove(&service);
        self.large.remove(&service);
    }
}

impl Registry {
    /// Set the size from which a list is reported, and that of the longest gRPC message with a list.
    pub fn limit_lists(&mut self, large_bytes: usize, message_bytes_max: usize) {
        self.services.sizes.large_bytes = large_bytes;
        self.services.sizes.message_bytes_max = message_bytes_max;
    }

    /// Return whether gRPC clients accept a body of this size. A longer push costs them their connection.
    pub fn fits_message(&self, body_bytes: usize) -> bool {
        body_bytes + ENVELOPE_BYTES <= self.services.sizes.message_bytes_max
    }

    /// Return true if a view is known to be too large without rendering it. Refused clients ask again and again.
    pub fn is_known_too_large(&self, key: KeyParts<'_>, view: &View<'_>) -> bool {
        let sizes = &self.services.sizes;
        if sizes.large.is_empty() || view.healthy_only || !view.clusters.is_empty() {
            return false;
        }
        let measured = self.services.find(key).filter(|id| !sizes.unmeasured.contains(id));
        measured.and_then(|id| sizes.large.get(&id)).is_some_and(|bytes| !self.fits_message(*bytes))
    }

    pub fn has_unmeasured_lists(&self) -> bool {
        !self.services.sizes.unmeasured.is_empty()
    }

    /// Measure some of the changed lists, starting at `position`. Return the next position, or `None` at the end.
    pub fn measure_lists(&mut self, mut position: u32) -> Option<u32> {
        let (view, large_bytes) = (View::default(), self.services.sizes.large_bytes);
        let mut work_bytes = 0;
        while work_bytes < SLICE_BYTES {
            let id = *self.services.sizes.unmeasured.range(position..).next()?;
            self.services.sizes.forget(id);
            let key = self.services.get(id).key.clone();
            let (entries, _) = self.visible_instances(id, &view);
            let bytes_max: usize = entries.iter().map(|each| bound_bytes(key.parts(), each.instance())).sum();
            let mut hosts = Vec::new();
            if bytes_max >= large_bytes {
                write_hosts(&mut hosts, key.parts(), &view, &entries);
            }
            drop(entries);
            if hosts.len() >= large_bytes {
                self.services.sizes.large.insert(id, hosts.len());
            }
            work_bytes += FIXED_BYTES_MAX + bytes_max;
            position = id + 1;
        }
        Some(position)
    }

    /// Return the services with large lists, each with its last measured size and whether that fits a message.
    pub fn large_lists(&self) -> impl Iterator<Item = (&ResourceKey, usize, bool)> {
        let large = self.services.sizes.large.iter();
        large.map(|(id, bytes)| (&self.services.get(*id).key, *bytes, self.fits_message(*bytes)))
    }
}

/// Return a size that a rendered instance cannot exceed.
fn bound_bytes((_, group, name): KeyParts<'_>, instance: &Instance) -> usize {
    let names = [group, name, &instance.ip, instance.cluster.as_str(), instance.instance_id.as_deref().unwrap_or("")];
    FIXED_BYTES_MAX + GROWTH_MAX * (names.into_iter().map(str::len).sum::<usize>() + instance.metadata.stored_bytes())
}
