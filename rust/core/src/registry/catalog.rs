//! Queries of administrators: the service list with its counts, the details of a service, all its instances.

use super::Registry;
use super::distro::visible;
use super::key::{KeyParts, ResourceKey};
use super::model::Instance;
use super::overlay::{Pairs, write_id};
use super::protect::is_reached;
use super::render::{write_located, write_one};
use super::service_metadata::{ClusterRecord, Selector, ServiceRecord};
use super::sites::Distance;
use crate::configs::Pattern;
use crate::limits::SERVICE_SCAN_COUNT;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::iter::repeat;

type Overrides = (Option<bool>, Option<f64>, Pairs);

/// One row of the service list (protocol/http.md section 6.2, "ServiceView").
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ServiceView {
    name: String,
    group_name: String,
    cluster_count: usize,
    ip_count: usize,
    healthy_instance_count: usize,
    /// `"true"` or `"false"`: clients expect a string.
    trigger_flag: &'static str,
    /// Instances that get requests: healthy, enabled, with a weight, and not stopped by a share. Only in searches that rank by trouble.
    #[serde(skip_serializing_if = "Option::is_none")]
    serving_count: Option<usize>,
}

/// Rank of services whose instances all serve.
const RANK_WELL: usize = 3;

impl ServiceView {
    fn absent(key: &ResourceKey) -> Self {
        Self {
            name: key.name().to_owned(),
            group_name: key.group().to_owned(),
            cluster_count: 0,
            ip_count: 0,
            healthy_instance_count: 0,
            trigger_flag: "false",
            serving_count: Some(0),
        }
    }

    /// Return the place in a list that begins with the worst: no instance serves, some serve, none exists, all serve.
    fn rank(&self) -> usize {
        match (self.serving_count.unwrap_or(0), self.ip_count) {
            (_, 0) => 2,
            (0, _) => 0,
            (serving_count, count) if serving_count < count => 1,
            _ => RANK_WELL,
        }
    }
}

/// A search for the services of a namespace whose group and name contain the given texts; `*` is a wildcard. It keeps
/// the requested page, sorted by group and name, the number of all matches, and the progress of the scan.
#[derive(Debug)]
pub struct ServiceSearch {
    namespace: String,
    group: Option<Pattern>,
    name: Option<Pattern>,
    /// The patterns are in lower case, and match names in any case.
    ignores_case: bool,
    with_empty: bool,
    only_unhealthy: bool,
    /// The first matches of each rank, if services in trouble come first.
    ranked: Option<[Vec<ServiceView>; RANK_WELL + 1]>,
    /// Services that precede all ranks in this order, also if they no longer exist.
    pinned: Vec<ResourceKey>,
    only_pinned: bool,
    skip_count: usize,
    page_size: usize,
    /// The last service that was scanned.
    after: Option<ResourceKey>,
    page: ServicePage,
}

/// One page of matching services and the number of all matches.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct ServicePage {
    count: usize,
    service_list: Vec<ServiceView>,
}

/// Details of a service without its instances.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct ServiceDetail<'a> {
    ephemeral: bool,
    protect_threshold: f64,
    metadata: &'a Pairs,
    selector: &'a Selector,
    clusters: BTreeMap<&'a str, &'a ClusterRecord>,
}

impl ServiceSearch {
    /// Start a search. `page_no` counts from 1. Services without instances are skipped unless `with_empty` is set.
    pub fn new(
        namespace: &str,
        (group, name): (&str, &str),
        with_empty: bool,
        page_no: usize,
        page_size: usize,
    ) -> Self {
        Self {
            namespace: namespace.to_owned(),
            group: contains_pattern(group),
            name: contains_pattern(name),
            ignores_case: false,
            with_empty,
            only_unhealthy: false,
            ranked: None,
            pinned: Vec::new(),
            only_pinned: false,
            skip_count: page_no.max(1).saturating_sub(1).saturating_mul(page_size),
            page_size,
            after: None,
            page: ServicePage::default(),
        }
    }

    /// Match these parts of group and name in any case, as a person expects. Nacos matches the case.
    #[must_use]
    pub fn in_any_case(self, (group, name): (&str, &str)) -> Self {
        let (group, name) = (contains_pattern(&group.to_lowercase()), contains_pattern(&name.to_lowercase()));
        Self { group, name, ignores_case: true, ..self }
    }

    /// Skip services without unhealthy instances.
    #[must_use]
    pub fn only_unhealthy(self) -> Self {
        Self { only_unhealthy: true, ..self }
    }

    /// List services in trouble first. `only_unhealthy` then skips the services whose instances all serve.
    #[must_use]
    pub fn trouble_first(self) -> Self {
        Self { ranked: Some(Default::default()), ..self }
    }

    /// Begin the list of `trouble_first` with these services, or list only them.
    #[must_use]
    pub fn pin(self, pinned: Vec<ResourceKey>, only_pinned: bool) -> Self {
        Self { pinned, only_pinned, ..self }
    }

    /// Count a match of a search that ranks by trouble, and keep it if it may belong to the page.
    fn add_ranked(&mut self, view: ServiceView, rank: usize) {
        let Some(ranked) = &mut self.ranked else { return };
        if self.only_unhealthy && rank == RANK_WELL {
            return;
        }
        self.page.count += 1;
        if ranked[rank].len() < self.skip_count.saturating_add(self.page_size) {
            ranked[rank].push(view);
        }
    }

    fn is_match(&self, key: &ResourceKey) -> bool {
        let is_match = |pattern: &Option<Pattern>, text: &str| {
            let Some(pattern) = pattern else { return true };
            if self.ignores_case {
                pattern.is_match(text.to_lowercase().as_bytes())
            } else {
                pattern.is_match(text.as_bytes())
            }
        };
        is_match(&self.group, key.group()) && is_match(&self.name, key.name())
    }

    /// Return the page as JSON.
    pub fn to_json(&self) -> Vec<u8> {
        serde_json::to_vec(&self.page).expect("writing to memory cannot fail")
    }
}

/// Build a pattern that matches `text` anywhere in a name, as Nacos does. `text` may contain wildcards.
fn contains_pattern(text: &str) -> Option<Pattern> {
    Pattern::wildcard(&format!("*{text}*"))
}

impl Registry {
    /// Append a JSON array of all instances with the metadata overlays of operators, including disabled instances.
    /// Protection is not applied.
    pub fn write_all_instances(&self, key: KeyParts<'_>, out: &mut Vec<u8>) {
        out.push(b'[');
        for (at, (link, instance)) in self.effective_instances(key).iter().enumerate() {
            if at > 0 {
                out.push(b',');
            }
            write_located(out, key, instance, self.site_of(*link), self.is_owner_lost(*link));
        }
        out.push(b']');
    }

    /// Append a JSON array of the instances of one address as their publishers registered them, without the overlays of
    /// operators.
    pub fn write_registered(&self, key: KeyParts<'_>, ip: &str, port: u16, out: &mut Vec<u8>) {
        let links = self.services.find(key).into_iter().flat_map(|service| self.publications.of_subject(service));
        let entries = links.flat_map(|link| visible(&self.publications, self.distro.as_deref(), link));
        let of_address = entries.filter(|entry| &*entry.instance.ip == ip && entry.instance.port == port);
        out.push(b'[');
        for (at, entry) in of_address.enumerate() {
            if at > 0 {
                out.push(b',');
            }
            write_one(out, key, &entry.instance);
        }
        out.push(b']');
    }

    /// Return the fields of an instance that operators have overridden: `enabled`, the weight, and pairs of metadata.
    pub fn overrides(&self, key: KeyParts<'_>, (ip, port, cluster): (&str, u16, &str)) -> Overrides {
        let mut id = String::new();
        write_id(&mut id, ip, port, cluster);
        let metadata = self.services.find(key).and_then(|service| self.services.get(service).service_metadata.as_ref());
        let overlay = metadata.and_then(|of| of.overlays.get(&id));
        overlay.map(|it| (it.enabled, it.weight(), it.metadata.clone())).unwrap_or_default()
    }

    /// Append the details of a service and its clusters, including clusters without instances. Return false if the
    /// service does not exist.
    pub fn write_service_detail(&self, key: KeyParts<'_>, out: &mut Vec<u8>) -> bool {
        let Some(service) = self.services.find(key).map(|service| self.services.get(service)) else { return false };
        let Some(ephemeral) = self.service_is_ephemeral(key) else { return false };
        let record = service.service_metadata.as_ref().and_then(|service_metadata| service_metadata.service.as_ref());
        let instances = self.effective_instances(key);
        let (no_pairs, default_cluster) = (Pairs::new(), ClusterRecord::default());
        let mut clusters: BTreeMap<&str, &ClusterRecord> =
            instances.iter().map(|(_, instance)| (instance.cluster.as_str(), &default_cluster)).collect();
        clusters.extend(record.iter().flat_map(|record| &record.clusters).map(|(name, of)| (name.as_str(), of)));
        let detail = ServiceDetail {
            ephemeral,
            protect_threshold: record.map_or(0.0, |record| record.protect_threshold()),
            metadata: record.map_or(&no_pairs, |record| &record.metadata),
            selector: record.map_or(&Selector::None, |record| &record.selector),
            clusters,
        };
        serde_json::to_writer(out, &detail).expect("writing to memory cannot fail");
        true
    }

    /// Scan up to `scan_count` services of all namespaces, starting at position `from`. Return the keys of services
    /// that were created or registered and not cleaned since, in no particular order, and the next position, or `None`
    /// at the end.
    pub fn service_keys(&self, from: usize, scan_count: usize) -> (Vec<&ResourceKey>, Option<usize>) {
        let (services, next) = self.services.scan(from, scan_count);
        let listed = services.filter(|service| service.is_ephemeral().is_some());
        (listed.map(|service| &service.key).collect(), next)
    }

    /// Return the namespace and `group@@name` of the services whose grouped name contains `part`, sorted. Without a
    /// `namespace`, search all of them.
    pub fn service_names(&self, namespace: Option<&str>, part: &str) -> Vec<(&str, String)> {
        let listed = self.services.iter().filter(|(_, service)| service.is_ephemeral().is_some());
        let keys = listed.map(|(_, service)| service.key.parts());
        let asked_for = keys.filter(|(of, ..)| namespace.is_none_or(|namespace| namespace == *of));
        let names = asked_for.map(|(namespace, group, name)| (namespace, format!("{group}@@{name}")));
        let mut found: Vec<_> = names.filter(|(_, name)| name.contains(part)).collect();
        found.sort_unstable();
        found
    }

    /// Scan the next slice of services and return whether the search is complete. The result may or may not include
    /// changes made during the search, but it lists no service twice.
    pub fn search_services(&self, search: &mut ServiceSearch) -> bool {
        let (mut scanned_count, mut after) = (0, None);
        let (namespace, start) = (search.namespace.clone(), search.after.clone());
        if start.is_none() {
            self.add_pinned(search);
        }
        let scans_others = !search.only_pinned;
        for (key, id) in self.services.of_namespace(&namespace, start.as_ref()).take_while(|_| scans_others) {
            scanned_count += 1;
            let is_listed = self.services.get(id).is_ephemeral().is_some() && search.pinned.binary_search(key).is_err();
            let is_empty = || !self.publications.subject_has_links(id);
            let is_found = is_listed && search.is_match(key) && (search.with_empty || !is_empty());
            if is_found && search.ranked.is_some() {
                let view = self.service_view(key, id);
                scanned_count += view.ip_count;
                let rank = view.rank();
                search.add_ranked(view, rank);
            } else if is_found {
                let count = search.page.count;
                let is_on_page = count >= search.skip_count && count - search.skip_count < search.page_size;
                let view = (is_on_page || search.only_unhealthy).then(|| self.service_view(key, id));
                scanned_count += view.as_ref().map_or(0, |view| view.ip_count);
                let is_healthy = |view: &ServiceView| view.healthy_instance_count == view.ip_count;
                if !search.only_unhealthy || !view.as_ref().is_some_and(is_healthy) {
                    let shown = view.filter(|_| is_on_page).map(|view| ServiceView { serving_count: None, ..view });
                    search.page.service_list.extend(shown);
                    search.page.count += 1;
                }
            }
            if scanned_count >= SERVICE_SCAN_COUNT {
                after = Some(key.clone());
                break;
            }
        }
        let is_done = after.is_none();
        if let Some(ranked) = search.ranked.take_if(|_| is_done) {
            let views = ranked.into_iter().flatten();
            search.page.service_list = views.skip(search.skip_count).take(search.page_size).collect();
        }
        search.after = after.or(search.after.take());
        is_done
    }

    /// Add the pinned services that match, and sort their keys for the scan that skips them.
    fn add_pinned(&self, search: &mut ServiceSearch) {
        for key in search.pinned.clone() {
            let view = match self.services.find(key.parts()) {
                Some(id) => self.service_view(&key, id),
                None => ServiceView::absent(&key),
            };
            if search.is_match(&key) && (search.with_empty || view.ip_count > 0) {
                search.add_ranked(view, 0);
            }
        }
        search.pinned.sort_unstable();
    }

    /// Return whether a service has an instance that gets requests.
    pub fn is_serving(&self, key: KeyParts<'_>) -> bool {
        let view = self.services.find(key).map(|id| self.service_view(&self.services.get(id).key, id));
        view.is_some_and(|view| view.serving_count > Some(0))
    }

    fn service_view(&self, key: &ResourceKey, id: u32) -> ServiceView {
        let service_metadata = self.services.get(id).service_metadata.as_deref();
        let threshold =
            service_metadata.and_then(|of| of.service.as_ref()).map_or(0.0, ServiceRecord::protect_threshold);
        let links = self.publications.of_subject(id);
        let (mut clusters, mut count, mut healthy_count, mut place) = (BTreeSet::new(), 0, 0, String::new());
        let (mut serving_count, mut unreachable_count, share) = (0, 0, self.shares.get(key));
        for (link, entry) in
            links.flat_map(|link| repeat(link).zip(visible(&self.publications, self.distro.as_deref(), link)))
        {
            let overlaid =
                service_metadata.and_then(|service_metadata| service_metadata.overlaid(&entry.instance, &mut place));
            clusters.insert(entry.instance.cluster.as_str());
            count += 1;
            let instance: &Instance = overlaid.as_ref().unwrap_or(&entry.instance);
            healthy_count += usize::from(instance.healthy);
            let is_reachable = self.distance(link) != Distance::Unreachable;
            let is_serving = instance.is_serving() && !share.is_some_and(|share| share.stops(instance));
            serving_count += usize::from(is_serving && is_reachable);
            unreachable_count += usize::from(is_serving && !is_reachable);
        }
        ServiceView {
            name: key.name().to_owned(),
            group_name: key.group().to_owned(),
            cluster_count: clusters.len(),
            ip_count: count,
            healthy_instance_count: healthy_count,
            trigger_flag: if is_reached(healthy_count, count, threshold) { "true" } else { "false" },
            serving_count: Some(if serving_count > 0 { serving_count } else { unreachable_count }),
        }
    }

    /// Return all instances with their publications and their overlays, the newest publication first.
    fn effective_instances(&self, key: KeyParts<'_>) -> Vec<(u32, Instance)> {
        let Some(service) = self.services.find(key) else { return Vec::new() };
        let service_metadata = self.services.get(service).service_metadata.as_deref();
        let links = self.publications.of_subject(service);
        let mut id = String::new();
        let entries =
            links.flat_map(|link| repeat(link).zip(visible(&self.publications, self.distro.as_deref(), link).rev()));
        let mut overlaid = |instance: &Instance| {
            service_metadata.and_then(|service_metadata| service_metadata.overlaid(instance, &mut id))
        };
        entries
            .map(|(link, entry)| (link, overlaid(&entry.instance).unwrap_or_else(|| entry.instance.clone())))
            .collect()
    }
}
