//! Read access to the registry.

use super::distro::visible;
use super::key::KeyParts;
use super::model::{Instance, Publisher, PublisherRef};
use super::protect::{ResponseInstance, protect};
use super::render::{Form, View, write_head, write_hosts, write_share, write_tail};
use super::select::select;
use super::service_metadata::ServiceMetadata;
use super::share::Share;
use super::sites::Distance;
use super::{Registry, RegistryError};
use std::sync::atomic::Ordering;

/// How long an empty service insists on the kind of its creation. Nacos drops it after this time.
const CREATED_KIND_KEPT_MS: u64 = 60_000;

/// Whether a rendered list is cached until it changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Rendering {
    Cached,
    Once,
}

/// The instances of a response.
pub(super) struct List<'a> {
    pub(super) entries: Vec<ResponseInstance<'a>>,
    share: Option<&'a Share>,
    /// The instances to which the share gives no calls.
    withheld: Vec<ResponseInstance<'a>>,
    is_protected: bool,
}

/// Size of the registry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Counts {
    /// Services that were published and not cleaned since.
    pub services: usize,
    /// Instances of all publications.
    pub instances: usize,
    /// Subscriptions: pairs of a connection and a service.
    pub subscribers: usize,
    /// Connections that have published, including connections to other nodes.
    pub connection_publishers: usize,
    /// Addresses that send heartbeats, including idle ones.
    pub address_publishers_ephemeral: usize,
    /// Addresses with persistent instances.
    pub address_publishers_persistent: usize,
}

impl Registry {
    /// Append the ServiceInfo of a service. `hosts` is empty if the service does not exist.
    pub fn write_service_info(&mut self, key: KeyParts<'_>, view: &View<'_>, now_ms: u64, out: &mut Vec<u8>) {
        self.write_info(key, view, Rendering::Cached, now_ms, out);
    }

    /// Like `write_service_info`, but do not cache a newly rendered list: subscribers do not ask for it after its push.
    pub fn write_pushed_service_info(&mut self, key: KeyParts<'_>, view: &View<'_>, now_ms: u64, out: &mut Vec<u8>) {
        self.write_info(key, view, Rendering::Once, now_ms, out);
    }

    fn write_info(&mut self, key: KeyParts<'_>, view: &View<'_>, rendering: Rendering, now_ms: u64, out: &mut Vec<u8>) {
        if !self.write_cached_service_info(key, view, now_ms, out) {
            write_head(out, key, view, self.client_timing.cache_ms);
            let (last_ref_time_ms, is_protected) = self.render_list(key, view, rendering, now_ms, out);
            write_tail(out, last_ref_time_ms, is_protected);
        }
    }

    /// Append the ServiceInfo if its list is cached. Return false if it must be rendered first.
    pub fn write_cached_service_info(
        &self,
        key: KeyParts<'_>,
        view: &View<'_>,
        now_ms: u64,
        out: &mut Vec<u8>,
    ) -> bool {
        let Some((hosts, last_ref_time_ms, is_protected)) = self.cached_list(key, view, now_ms) else { return false };
        write_head(out, key, view, self.client_timing.cache_ms);
        out.extend_from_slice(hosts);
        write_tail(out, last_ref_time_ms, is_protected);
        true
    }

    /// Append only the array of instances, as in responses of the v3 client API.
    pub fn write_instances(&mut self, key: KeyParts<'_>, view: &View<'_>, now_ms: u64, out: &mut Vec<u8>) {
        if !self.write_cached_instances(key, view, now_ms, out) {
            self.render_list(key, view, Rendering::Cached, now_ms, out);
        }
    }

    /// Append the array of instances if it is cached. Return false if it must be rendered first.
    pub fn write_cached_instances(&self, key: KeyParts<'_>, view: &View<'_>, now_ms: u64, out: &mut Vec<u8>) -> bool {
        let Some((hosts, ..)) = self.cached_list(key, view, now_ms) else { return false };
        out.extend_from_slice(hosts);
        true
    }

    /// Note that a client reads a list without a subscription. The time is exact to a second, so that threads rarely
    /// write it.
    pub fn note_read(&self, key: KeyParts<'_>, now_ms: u64) {
        let Some(service) = self.services.find(key) else { return };
        let last_read_ms = &self.services.get(service).last_read_ms;
        if last_read_ms.load(Ordering::Relaxed).abs_diff(now_ms) >= 1000 {
            last_read_ms.store(now_ms, Ordering::Relaxed);
        }
    }

    /// Return the time of the last `note_read`, or 0.
    pub fn last_read_ms(&self, key: KeyParts<'_>) -> u64 {
        self.services.find(key).map_or(0, |service| self.services.get(service).last_read_ms.load(Ordering::Relaxed))
    }

    /// Return one page of the services published in a group, in order of their first registration, and the number of
    /// all. A `page_no` below 1 means 1. A page after the last one is empty.
    pub fn list_services(&self, namespace: &str, group: &str, page_no: i64, page_size: usize) -> (usize, Vec<&str>) {
        let pages_before = usize::try_from(page_no.max(1) - 1).unwrap_or(usize::MAX);
        self.services.list(namespace, group, pages_before.saturating_mul(page_size), page_size)
    }

    /// Return all instances of a service with their publishers, including hidden ones, the oldest publication first.
    pub fn instances(&self, key: KeyParts<'_>) -> impl Iterator<Item = (&Publisher, &Instance)> {
        let links = self.services.find(key).into_iter().flat_map(|id| self.publications.of_subject(id));
        let newest_first: Vec<_> = links.map(|link| self.publications.get(link)).collect();
        newest_first.into_iter().rev().flat_map(|link| {
            let publisher = &self.publishers.get(link.owner).publisher;
            link.value.entries.as_slice().iter().map(move |entry| (publisher, &entry.instance))
        })
    }

    /// Return whether a service is ephemeral, or `None` if it was never published. A service with instances of both
    /// kinds counts as persistent.
    pub fn service_is_ephemeral(&self, key: KeyParts<'_>) -> Option<bool> {
        let id = self.services.find(key)?;
        let service = self.services.get(id);
        if service.is_created() && self.publications.subject_has_links(id) {
            return Some(service.persistent_count == 0);
        }
        service.is_ephemeral()
    }

    /// Return whether an address has a persistent instance in a service.
    pub fn has_persistent(&self, key: KeyParts<'_>, ip: &str, port: u16) -> bool {
        self.find_publication(PublisherRef::Address(ip, port, false), key).is_some()
    }

    /// Check in advance whether a service accepts publications of this kind. Use it if the publication itself is
    /// decided elsewhere, for example in the log.
    ///
    /// # Errors
    /// `KindConflict` if the service has the other kind. A created service is never cleaned, so it would refuse
    /// applications for ever: while it is empty, it takes both kinds after its first minute.
    pub fn check_kind(&self, key: KeyParts<'_>, ephemeral: bool, now_ms: u64) -> Result<(), RegistryError> {
        if self.service_is_ephemeral(key) != Some(!ephemeral) {
            return Ok(());
        }
        let empty = self.services.find(key).filter(|id| !self.publications.subject_has_links(*id));
        let created = empty.map(|id| self.services.get(id)).filter(|service| service.is_created());
        if created.is_some_and(|service| now_ms.saturating_sub(service.created_ms) >= CREATED_KIND_KEPT_MS) {
            return Ok(());
        }
        Err(RegistryError::KindConflict {
            service: format!("{}@@{}", key.1, key.2),
            existing_is_ephemeral: !ephemeral,
            is_just_created: created.is_some(),
        })
    }

    /// Return the digest of the instance list that clients receive. Equal lists have equal digests on all nodes of a
    /// site.
    pub fn service_digest(&self, key: KeyParts<'_>) -> Option<u128> {
        Some(self.services.get(self.services.find(key)?).digest.to_u128())
    }

    /// Return the digest of all publications of a publisher.
    #[cfg(test)]
    pub(super) fn publisher_digest(&self, publisher: &Publisher) -> Option<u128> {
        let owner = self.publishers.find(publisher.borrowed())?;
        Some(self.publishers.get(owner).digest.to_u128())
    }

    /// Return how often the publications of a publisher changed.
    #[cfg(test)]
    pub(super) fn publisher_revision(&self, publisher: &Publisher) -> Option<u64> {
        let owner = self.publishers.find(publisher.borrowed())?;
        Some(self.publishers.get(owner).revision)
    }

    pub fn counts(&self) -> Counts {
        let [connections, ephemeral, persistent] = self.publishers.counts;
        Counts {
            services: self.services.published_count(),
            instances: self.instance_count,
            subscribers: self.subscribers.len(),
            connection_publishers: connections,
            address_publishers_ephemeral: ephemeral,
            address_publishers_persistent: persistent,
        }
    }

    /// Return the number of publishers that this node handles and the number of their instances. These are its own
    /// connections and the addresses whose heartbeats or health it checks. The time is proportional to the number of
    /// all publishers.
    pub fn responsible_counts(&self) -> (usize, usize) {
        let is_handled = |publisher: &Publisher| match publisher {
            Publisher::Connection(_) => true,
            Publisher::Remote { .. } => false,
            Publisher::Address { ip, port, .. } => self.is_responsible(ip, *port),
        };
        let handled = self.publishers.all().filter(|publisher| is_handled(publisher));
        handled.fold((0, 0), |(publishers, instances), one| (publishers + 1, instances + self.published(one).count()))
    }

    /// Return the cached `hosts` array, the `lastRefTime` of the response and whether the list is protected, or `None` if
    /// the list must be rendered.
    fn cached_list(&self, key: KeyParts<'_>, view: &View<'_>, now_ms: u64) -> Option<(&[u8], u64, bool)> {
        let Some(id) = self.services.find(key) else {
            return Some((b"[]", self.services.next_last_ref_time_unknown(self.services.list_time(now_ms)), false));
        };
        let service = self.services.get(id);
        let (hosts, is_protected) = service.views.find(view)?;
        Some((hosts, service.next_last_ref_time(self.services.list_time(now_ms)), is_protected))
    }

    /// Append the `hosts` array of a service. Return the `lastRefTime` of the response and whether the list is protected.
    fn render_list(
        &mut self,
        key: KeyParts<'_>,
        view: &View<'_>,
        rendering: Rendering,
        now_ms: u64,
        out: &mut Vec<u8>,
    ) -> (u64, bool) {
        let id = self.services.find(key).expect("the list of an unknown service needs no rendering");
        let distance = self.listed_distance(id, view.clusters);
        let (list, start) = (self.list_within(id, view, distance), out.len());
        write_hosts(out, key, view, &list.entries);
        if let Some(share) = list.share.filter(|_| view.form == Form::WithShare) {
            write_share(out, key, share, &list.withheld);
        }
        let is_protected = list.is_protected;
        if rendering == Rendering::Cached {
            self.services.keep_view(id, view, &out[start..], is_protected);
        }
        (self.services.get(id).next_last_ref_time(self.services.list_time(now_ms)), is_protected)
    }

    /// Return the instances that clients receive, and whether protection sets them all to healthy.
    pub(super) fn visible_instances(&mut self, id: u32, view: &View<'_>) -> (Vec<ResponseInstance<'_>>, bool) {
        let distance = self.listed_distance(id, view.clusters);
        self.visible_within(id, view, distance)
    }

    /// Like `visible_instances`, for the instances up to a distance.
    pub(super) fn visible_within(
        &mut self,
        id: u32,
        view: &View<'_>,
        distance: Distance,
    ) -> (Vec<ResponseInstance<'_>>, bool) {
        let list = self.list_within(id, view, distance);
        (list.entries, list.is_protected)
    }

    /// Return the list of a view up to a distance. Protection comes before the weights of a share, because callers
    /// choose among all instances that it shows as healthy.
    fn list_within(&mut self, id: u32, view: &View<'_>, distance: Distance) -> List<'_> {
        let service_metadata = self.services.get(id).service_metadata.as_deref();
        let threshold = service_metadata.and_then(ServiceMetadata::protect_threshold);
        let mut list = self.select_within(id, view, distance);
        list.is_protected = protect(&mut list.entries, threshold);
        if let Some(share) = list.share {
            share.weigh(&mut list.entries);
        }
        list
    }

    /// Return the instances of a view up to a distance, without protection and without the weights of a share.
    pub(super) fn select_within(&mut self, id: u32, view: &View<'_>, distance: Distance) -> List<'_> {
        let (sites, distro, service) = (&self.sites, self.distro.as_deref(), self.services.get(id));
        let is_within = |link: &u32| distance == Distance::Unreachable || sites.distance(distro, *link) <= distance;
        let links = self.publications.of_subject(id).filter(is_within);
        let entries = links.flat_map(|link| visible(&self.publications, distro, link).rev());
        let mut entries = select(entries, service.service_metadata.as_deref(), &mut self.digester, view);
        let share = self.shares.get(&service.key);
        let withheld = share.map(|share| share.withhold(&mut entries)).unwrap_or_default();
        List { entries, share, withheld, is_protected: false }
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Instance, Publisher, Registry};

    #[test]
    fn responsible_counts_add_up_over_all_members() {
        let registries = ["x", "y"].map(|id| {
            let mut registry = Registry::new([7; 16]);
            for (port, ephemeral) in (0..100).flat_map(|port| [(port, true), (port, false)]) {
                let publisher = Publisher::address("10.0.0.1", port, ephemeral);
                let key = ("public", "g", if ephemeral { "a" } else { "b" });
                registry
                    .publish(&publisher, key, vec![Instance::new("10.0.0.1", port)], 1)
                    .expect("the publication is accepted");
            }
            let own = vec![Instance::new("10.0.0.2", 1), Instance::new("10.0.0.2", 2)];
            registry
                .publish(&Publisher::Connection(1), ("public", "g", "a"), own, 1)
                .expect("the publication is accepted");
            assert_eq!(registry.responsible_counts(), (201, 202), "a single node handles all publishers");
            registry.set_members(id, ["x", "y"]);
            registry
        });
        let [(one, of_one), (other, of_other)] = registries.each_ref().map(Registry::responsible_counts);
        assert!(one > 50 && other > 50);
        assert_eq!((one + other, of_one + of_other), (200 + 2, 200 + 4));
    }
}
