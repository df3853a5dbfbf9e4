//! Lists in a cluster with two sites: nearest first, and the instances of an unreachable site last.
//!
//! An instance is in the site of its owner. The caller reports the members of the other site and which of their
//! incarnations are out of reach. Without such members, every list has all instances.

use super::Registry;
use super::digest::Digest;
use super::distro::Distro;
use super::key::{KeyParts, ResourceKey};
use super::protect::{ResponseInstance, is_reached};
use super::render::View;
use super::services::Service;
use std::collections::BTreeMap;

/// The sites as one node sees them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Sites {
    /// The site of this node; empty in a cluster without sites.
    pub own: String,
    pub other: String,
    /// The members of the other site, each with its newest incarnation that is out of reach, or 0.
    pub far_members: Vec<(String, u64)>,
    pub is_standby: bool,
    /// No member of the other site answers.
    pub is_cut_off: bool,
}

impl Sites {
    pub(super) fn distance(&self, distro: Option<&Distro>, link: u32) -> Distance {
        let owner = distro.filter(|_| !self.far_members.is_empty()).and_then(|distro| distro.owner_of(link));
        let Some((node_id, incarnation)) = owner else { return Distance::Near };
        match self.far_members.iter().find(|(id, _)| id == node_id) {
            None => Distance::Near,
            Some((_, unreachable)) if incarnation > *unreachable => Distance::Far,
            Some(_) => Distance::Unreachable,
        }
    }
}

/// How many instances must serve in the own site so that a list has no others. 0: lists have all sites.
#[derive(Debug, Default)]
pub(super) struct Nearest {
    of_services: BTreeMap<ResourceKey, u32>,
    of_namespaces: BTreeMap<Box<str>, u32>,
}

impl Nearest {
    fn minimum(&self, service: &Service) -> u32 {
        let found = self.of_services.get(&service.key).or_else(|| self.of_namespaces.get(service.key.namespace()));
        found.copied().unwrap_or(0)
    }
}

/// Where the owner of a publication is. Persistent publications are near.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Distance {
    Near,
    Far,
    Unreachable,
}

impl Registry {
    /// Set the sites. Lists that may differ afterwards count as changed.
    pub fn set_sites(&mut self, sites: Sites) {
        let has_moved = sites.far_members != self.sites.far_members;
        self.sites = sites;
        if has_moved {
            self.renew_list_digests();
        }
    }

    /// Replace the minimums for "nearest first". A key without a name stands for its namespace.
    pub fn set_nearest<'a>(&mut self, minimums: impl IntoIterator<Item = (KeyParts<'a>, u32)>) {
        self.nearest = Nearest::default();
        for (key, minimum) in minimums {
            match key {
                (namespace, _, "") => self.nearest.of_namespaces.insert(namespace.into(), minimum),
                _ => self.nearest.of_services.insert(ResourceKey::new(key), minimum),
            };
        }
        if !self.sites.far_members.is_empty() {
            self.renew_list_digests();
        }
    }

    /// This needs no time: a changed list is always newer than the last one that a client got.
    fn renew_list_digests(&mut self) {
        for service in self.services.iter().map(|(id, _)| id).collect::<Vec<_>>() {
            self.renew_list_digest(service);
        }
    }

    pub(super) fn distance(&self, link: u32) -> Distance {
        self.sites.distance(self.distro.as_deref(), link)
    }

    /// Return the site of a publication, or `None` if it is persistent or the cluster has no sites.
    pub(super) fn site_of(&self, link: u32) -> Option<&str> {
        let site = if self.distance(link) == Distance::Near { &self.sites.own } else { &self.sites.other };
        self.distro.as_deref()?.owner_of(link).filter(|_| !site.is_empty()).map(|_| site.as_str())
    }

    /// Return the share of some entries of a publication in the digest of the list, given the sum of their digests.
    ///
    /// The share depends on everything that decides whether they are listed. So the digest changes, and subscribers
    /// are notified, when an equal instance moves to the other site, when a site is lost, and with the minimum.
    pub(super) fn placed(&self, link: u32, sum: Digest) -> Digest {
        let distance = self.distance(link);
        if distance == Distance::Near {
            return sum;
        }
        let minimum = self.nearest.minimum(self.services.get(self.publications.get(link).subject));
        sum.varied(2 * u64::from(minimum) + u64::from(distance == Distance::Unreachable))
    }

    /// Return the greatest distance of the instances that clients get with this filter of clusters.
    pub(super) fn listed_distance(&mut self, id: u32, clusters: &str) -> Distance {
        if self.sites.far_members.is_empty() {
            return Distance::Unreachable;
        }
        let (view, service) = (View { clusters, ..View::default() }, self.services.get(id));
        let minimum = self.nearest.minimum(service) as usize;
        let threshold = service.service_metadata.as_ref().and_then(|of| of.protect_threshold()).unwrap_or(0.0);
        if minimum > 0 && are_enough(&self.select_within(id, &view, Distance::Near).entries, minimum, threshold) {
            return Distance::Near;
        }
        let has_unreachable = self.publications.of_subject(id).any(|link| self.distance(link) == Distance::Unreachable);
        if has_unreachable
            && self.select_within(id, &view, Distance::Far).entries.iter().any(|it| it.instance().is_serving())
        {
            return Distance::Far;
        }
        Distance::Unreachable
    }
}

/// Return whether enough instances serve, and protection would not send clients to the unhealthy ones among them.
fn are_enough(instances: &[ResponseInstance<'_>], minimum: usize, threshold: f64) -> bool {
    let serving_count = instances.iter().filter(|each| each.instance().is_serving()).count();
    let healthy_count = instances.iter().filter(|each| each.instance().healthy).count();
    let needs_protection = healthy_count < instances.len() && is_reached(healthy_count, instances.len(), threshold);
    serving_count >= minimum && !needs_protection
}
