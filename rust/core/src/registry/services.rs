//! All services, by key and by group in order of their first registration, and the list of changed services.

use super::digest::Digest;
use super::fuzzy::FuzzyPattern;
use super::key::{KeyParts, NameHash, ResourceKey};
use super::links::{id, is_sparse};
use super::list_sizes::ListSizes;
use super::render::{View, Views};
use super::service_metadata::ServiceMetadata;
use crate::limits::VIEWS_BYTES_MAX;
use hashbrown::HashTable;
use slab::Slab;
use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Included, Unbounded};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// A change that the caller has not taken yet.
#[derive(Debug)]
struct Pending {
    /// The digest of the instance list when the changes were last taken.
    digest_before: Digest,
    /// Whether a client received the list since then. If so, a change back must be reported, too.
    was_sent: AtomicBool,
}

/// A service. Its publications and subscriptions are links to it.
#[derive(Debug)]
pub(super) struct Service {
    pub(super) key: ResourceKey,
    pub(super) key_digest: Digest,
    /// Whether its first publication was ephemeral; `None` while the service has only subscribers.
    pub(super) ephemeral: Option<bool>,
    /// Number of publications from the log. They are applied even if the service has ephemeral instances.
    pub(super) persistent_count: u32,
    /// Metadata of operators for the service and its instances.
    pub(super) service_metadata: Option<Box<ServiceMetadata>>,
    /// The sum over the instances that subscribers receive.
    pub(super) digest: Digest,
    pub(super) views: Views,
    /// Wall time of the last withdrawal. An empty service has been empty since then.
    pub(super) withdrawn_ms: u64,
    /// Wall time of its explicit creation; 0 if that is older than the snapshot from which this node started.
    pub(super) created_ms: u64,
    /// The least `lastRefTime` of the present list.
    changed_ms: u64,
    last_sent_ms: AtomicU64,
    /// When a client last read the list without a subscription.
    pub(super) last_read_ms: AtomicU64,
    pending: Option<Pending>,
}

impl Service {
    /// Return the `lastRefTime` for a response. It never decreases, and it increases with every change of the list:
    /// clients ignore a list that is not newer than theirs (protocol/grpc.md section 5).
    pub(super) fn next_last_ref_time(&self, now_ms: u64) -> u64 {
        if let Some(pending) = &self.pending {
            pending.was_sent.store(true, Ordering::Relaxed);
        }
        let earliest_ms = now_ms.max(self.changed_ms);
        earliest_ms.max(self.last_sent_ms.fetch_max(earliest_ms, Ordering::Relaxed))
    }

    /// Return whether the service is ephemeral. Persistent instances make it persistent. Otherwise the creation
    /// decides, then the first publication. `Registry::service_is_ephemeral` also considers ephemeral instances.
    pub(super) fn is_ephemeral(&self) -> Option<bool> {
        if self.persistent_count > 0 {
            return Some(false);
        }
        let record = self.service_metadata.as_ref().and_then(|service_metadata| service_metadata.service.as_ref());
        record.filter(|record| record.created).map(|record| record.ephemeral).or(self.ephemeral)
    }

    pub(super) fn is_created(&self) -> bool {
        self.service_metadata.as_ref().is_some_and(|service_metadata| service_metadata.is_created())
    }

    pub(super) fn is_pending(&self) -> bool {
        self.pending.is_some()
    }
}

/// The published services of one group of a namespace.
#[derive(Debug)]
struct Group {
    namespace: Box<str>,
    group: Box<str>,
    services: Vec<u32>,
}

#[derive(Debug)]
pub(super) struct Services {
    services: Slab<Service>,
    index: HashTable<u32>,
    /// All services in key order.
    order: BTreeMap<ResourceKey, u32>,
    groups: HashTable<Group>,
    hash: NameHash,
    changed: Vec<u32>,
    published_count: usize,
    /// The size of all cached views.
    rendered_bytes: usize,
    /// The highest `lastRefTime` that was sent for a service that did not exist.
    unknown_last_sent_ms: AtomicU64,
    /// The time of lists minus the wall clock.
    pub(super) list_offset_ms: i64,
    pub(super) sizes: ListSizes,
}

impl Services {
    pub(super) fn new(hash: NameHash) -> Self {
        Self {
            services: Slab::new(),
            index: HashTable::new(),
            order: BTreeMap::new(),
            groups: HashTable::new(),
            hash,
            changed: Vec::new(),
            published_count: 0,
            rendered_bytes: 0,
            unknown_last_sent_ms: AtomicU64::new(0),
            list_offset_ms: 0,
            sizes: ListSizes::new(),
        }
    }

    pub(super) fn find(&self, key: KeyParts<'_>) -> Option<u32> {
        self.index.find(self.hash.of(key), |id| self.services[*id as usize].key.is(key)).copied()
    }

    pub(super) fn insert(&mut self, key: KeyParts<'_>, key_digest: Digest) -> u32 {
        let service = Service {
            key: ResourceKey::new(key),
            key_digest,
            ephemeral: None,
            persistent_count: 0,
            service_metadata: None,
            digest: Digest::default(),
            views: Views::default(),
            withdrawn_ms: 0,
            created_ms: 0,
            changed_ms: 0,
            // The first change must be newer than all responses from before the service existed.
            last_sent_ms: AtomicU64::new(self.unknown_last_sent_ms.load(Ordering::Relaxed)),
            last_read_ms: AtomicU64::new(0),
            pending: None,
        };
        let ordered_key = service.key.clone();
        let inserted = id(self.services.insert(service));
        self.order.insert(ordered_key, inserted);
        let (services, hash) = (&self.services, self.hash);
        self.index.insert_unique(hash.of(key), inserted, |id| hash.of(services[*id as usize].key.parts()));
        inserted
    }

    /// Remove a service that has no publications, no subscriptions and no pending change.
    pub(super) fn remove(&mut self, service: u32) {
        let mut removed = self.services.remove(service as usize);
        self.order.remove(&removed.key);
        self.sizes.forget(service);
        self.rendered_bytes -= removed.views.clear();
        self.unknown_last_sent_ms.fetch_max(removed.last_sent_ms.into_inner(), Ordering::Relaxed);
        if let Ok(entry) = self.index.find_entry(self.hash.of(removed.key.parts()), |id| *id == service) {
            entry.remove();
        }
    }

    pub(super) fn get(&self, service: u32) -> &Service {
        &self.services[service as usize]
    }

    pub(super) fn get_mut(&mut self, service: u32) -> &mut Service {
        &mut self.services[service as usize]
    }

    /// Return the time of lists at this time of the wall clock.
    pub(super) fn list_time(&self, now_ms: u64) -> u64 {
        now_ms.saturating_add_signed(self.list_offset_ms)
    }

    /// Return the `lastRefTime` for a response about a service that does not exist.
    pub(super) fn next_last_ref_time_unknown(&self, now_ms: u64) -> u64 {
        now_ms.max(self.unknown_last_sent_ms.fetch_max(now_ms, Ordering::Relaxed))
    }

    /// Set the kind of a service at its first publication and add it to the list of its group.
    pub(super) fn add_to_group(&mut self, service: u32, ephemeral: bool) {
        let entry = &mut self.services[service as usize];
        if entry.ephemeral.is_some() {
            return;
        }
        entry.ephemeral = Some(ephemeral);
        self.published_count += 1;
        let (namespace, group) = (entry.key.namespace(), entry.key.group());
        let hash = self.hash;
        let found = self.groups.find_mut(hash.of((namespace, group)), |of| of.is(namespace, group));
        if let Some(of) = found {
            of.services.push(service);
            return;
        }
        let new = Group { namespace: namespace.into(), group: group.into(), services: vec![service] };
        self.groups.insert_unique(hash.of((namespace, group)), new, |of| hash.of((&*of.namespace, &*of.group)));
    }

    /// Remove services from the lists of their groups. The next publication sets their kind again.
    pub(super) fn remove_from_groups(&mut self, services: &[u32]) {
        for service in services {
            self.published_count -= usize::from(self.get_mut(*service).ephemeral.take().is_some());
        }
        let services = &self.services;
        self.groups.retain(|of| {
            of.services.retain(|id| services[*id as usize].ephemeral.is_some());
            !of.services.is_empty()
        });
    }

    /// Return one page of the services of a group, in order of their first registration, and the number of all.
    pub(super) fn list(&self, namespace: &str, group: &str, skip: usize, take: usize) -> (usize, Vec<&str>) {
        let found = self.groups.find(self.hash.of((namespace, group)), |of| of.is(namespace, group));
        let services = found.map_or(&[][..], |of| &of.services);
        let page = services.iter().skip(skip).take(take);
        (services.len(), page.map(|id| self.services[*id as usize].key.name()).collect())
    }

    /// Scan up to `scan_count` services, starting at `position`. Return the services that match the pattern and the
    /// next position, or `None` at the end. If the pattern names a single group with at most `scan_count` services,
    /// only that group is scanned.
    pub(super) fn scan_matches(
        &self,
        pattern: &FuzzyPattern,
        position: usize,
        scan_count: usize,
    ) -> (Vec<u32>, Option<usize>) {
        let is_match = |id: &u32| pattern.is_match(self.services[*id as usize].key.parts());
        if let Some(group) = pattern.only_group().filter(|_| position == 0) {
            let namespace = pattern.namespace();
            let found = self.groups.find(self.hash.of((namespace, group)), |of| of.is(namespace, group));
            let published = found.map_or(&[][..], |of| &of.services);
            if published.len() <= scan_count {
                return (published.iter().copied().filter(is_match).collect(), None);
            }
        }
        let end = self.services.capacity().min(position + scan_count);
        let scanned = (position..end).filter(|at| self.services.get(*at).is_some_and(|of| of.ephemeral.is_some()));
        (scanned.map(id).filter(is_match).collect(), (end < self.services.capacity()).then_some(end))
    }

    /// Return the groups of a namespace (case-insensitive), each with its published services, in no particular order.
    pub(super) fn groups_of(
        &self,
        namespace: &str,
    ) -> impl Iterator<Item = (&str, impl Iterator<Item = &ResourceKey>)> {
        self.groups.iter().filter(move |of| of.namespace.eq_ignore_ascii_case(namespace)).map(|of| {
            let keys = of.services.iter().map(|id| &self.services[*id as usize].key);
            (&*of.group, keys)
        })
    }

    /// Return the services of a namespace, sorted by group and name, starting after the key `after`.
    pub(super) fn of_namespace<'a>(
        &'a self,
        namespace: &'a str,
        after: Option<&ResourceKey>,
    ) -> impl Iterator<Item = (&'a ResourceKey, u32)> {
        let from = match after {
            Some(after) => Excluded(after.clone()),
            None => Included(ResourceKey::new((namespace, "", ""))),
        };
        let rest = self.order.range((from, Unbounded)).map(|(key, id)| (key, *id));
        rest.take_while(move |(key, _)| key.namespace() == namespace)
    }

    /// Replace the share of a publication in the digest of the service's instance list.
    pub(super) fn replace_digest(&mut self, service: u32, before: Digest, after: Digest) {
        if before == after {
            return;
        }
        let changed = &mut self.services[service as usize];
        if changed.pending.is_none() {
            changed.pending = Some(Pending { digest_before: changed.digest, was_sent: AtomicBool::new(false) });
            self.changed.push(service);
        }
        changed.digest = changed.digest - before + after;
        self.drop_list(service);
    }

    /// Forget the rendered list of a service, and make the next one newer than any that was sent.
    pub(super) fn drop_list(&mut self, service: u32) {
        let changed = &mut self.services[service as usize];
        self.rendered_bytes -= changed.views.clear();
        changed.changed_ms = *changed.last_sent_ms.get_mut() + 1;
        self.sizes.unmeasured.insert(service);
    }

    /// Let `take_changed` return a service, even if its list is the same.
    pub(super) fn report_changed(&mut self, service: u32) {
        let entry = &mut self.services[service as usize];
        if entry.pending.replace(Pending { digest_before: entry.digest, was_sent: AtomicBool::new(true) }).is_none() {
            self.changed.push(service);
        }
    }

    /// Return whether `take_changed` has work to do.
    pub(super) fn has_changed(&self) -> bool {
        !self.changed.is_empty()
    }

    /// Return the services whose instance list changed since the last call, in order of their first change. A list that
    /// changed back before any client received it is not included. A service whose id `is_wanted` rejects is left out,
    /// and its change is forgotten.
    pub(super) fn take_changed(&mut self, is_wanted: impl Fn(u32) -> bool) -> Vec<ResourceKey> {
        let mut keys = Vec::new();
        for id in std::mem::take(&mut self.changed) {
            let service = &mut self.services[id as usize];
            let pending = service.pending.take();
            if pending.is_some_and(|pending| pending.was_sent.into_inner() || pending.digest_before != service.digest)
                && is_wanted(id)
            {
                keys.push(service.key.clone());
            }
        }
        keys
    }

    /// Cache a rendered view until its service changes or the cache of all services is full.
    pub(super) fn keep_view(&mut self, service: u32, view: &View<'_>, hosts: &[u8], is_protected: bool) {
        if self.rendered_bytes + hosts.len() > VIEWS_BYTES_MAX {
            self.services.iter_mut().for_each(|(_, service)| {
                service.views.clear();
            });
            self.rendered_bytes = 0;
        }
        if hosts.len() <= VIEWS_BYTES_MAX {
            self.rendered_bytes += hosts.len();
            self.rendered_bytes -= self.services[service as usize].views.keep(view, hosts, is_protected);
        }
    }

    /// Adjust times after the wall clock was set forward by `by_ms`, or back if negative.
    pub(super) fn clock_stepped(&mut self, by_ms: i64) {
        for (_, service) in &mut self.services {
            service.withdrawn_ms = service.withdrawn_ms.saturating_add_signed(by_ms);
            service.created_ms = service.created_ms.saturating_add_signed(by_ms);
            service.service_metadata.iter_mut().for_each(|service_metadata| service_metadata.clock_stepped(by_ms));
        }
    }

    /// Release memory after most services were removed.
    pub(super) fn shrink(&mut self) {
        if is_sparse(self.services.len(), self.services.capacity()) {
            self.services.shrink_to_fit();
            let (services, hash) = (&self.services, self.hash);
            self.index.shrink_to_fit(|id| hash.of(services[*id as usize].key.parts()));
        }
    }

    /// Return the number of services that were published and not cleaned since.
    pub(super) fn published_count(&self) -> usize {
        self.published_count
    }

    /// Scan up to `scan_count` slots, starting at `from`. Return the services found and the next position, or `None` at
    /// the end.
    pub(super) fn scan(&self, from: usize, scan_count: usize) -> (impl Iterator<Item = &Service>, Option<usize>) {
        let end = self.services.capacity();
        let to = from.saturating_add(scan_count).min(end);
        ((from..to).filter_map(|position| self.services.get(position)), (to < end).then_some(to))
    }

    /// Return every service with its id.
    pub(super) fn iter(&self) -> impl Iterator<Item = (u32, &Service)> {
        self.services.iter().map(|(index, service)| (id(index), service))
    }
}

impl Group {
    fn is(&self, namespace: &str, group: &str) -> bool {
        (&*self.namespace, &*self.group) == (namespace, group)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::VIEWS_COUNT_MAX;
    use crate::registry::digest::Digester;

    fn services(names: &[&str]) -> Services {
        let mut services = Services::new(NameHash::new(&[7; 16]));
        for name in names {
            services.insert(("public", "g", name), Digest::default());
        }
        services
    }

    fn kept_bytes(services: &Services, clusters: &[String]) -> usize {
        let kept = services.iter().flat_map(|(_, service)| {
            let views = clusters.iter().map(|clusters| View { clusters, ..View::default() });
            views.filter_map(|view| service.views.find(&view).map(|(hosts, _)| hosts.len()))
        });
        kept.sum()
    }

    #[test]
    fn view_cache_is_limited_by_count_and_size() {
        let mut services = services(&["a", "b"]);
        let clusters: Vec<_> = (0..=VIEWS_COUNT_MAX).map(|number| format!("c{number}")).collect();
        let mut keep = |service: u32, clusters: &str, bytes: usize, expected: usize, all: &[String]| {
            services.keep_view(service, &View { clusters, ..View::default() }, &vec![b'x'; bytes], false);
            assert_eq!((kept_bytes(&services, all), services.rendered_bytes), (expected, expected));
        };
        for (number, name) in clusters.iter().enumerate() {
            // The last view removes the first one.
            let expected = if number < VIEWS_COUNT_MAX { 100 * (number + 1) } else { 100 * VIEWS_COUNT_MAX + 7 };
            keep(0, name, if number < VIEWS_COUNT_MAX { 100 } else { 107 }, expected, &clusters);
        }
        keep(1, "c0", VIEWS_BYTES_MAX - 1_000, VIEWS_BYTES_MAX - 1_000 + 100 * VIEWS_COUNT_MAX + 7, &clusters);
        keep(1, "c1", 1_000, 1_000, &clusters);
        keep(0, "c0", VIEWS_BYTES_MAX + 1, 0, &clusters);
    }

    #[test]
    fn change_and_removal_free_cached_views() {
        let mut services = services(&["a", "b"]);
        for service in [0, 1] {
            services.keep_view(service, &View::default(), b"[]", false);
        }
        let digest = Digester::new(&[7; 16]).service(("", "", ""));
        services.replace_digest(0, Digest::default(), digest);
        assert_eq!(services.rendered_bytes, 2);
        services.remove(1);
        assert_eq!(services.rendered_bytes, 0);
    }
}
