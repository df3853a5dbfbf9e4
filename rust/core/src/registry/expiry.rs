//! Finds the metadata of services and instances that no longer exist. Every node reports the metadata whose service or
//! instance it saw disappear; a command in the log then removes it.

use super::Registry;
use super::change::Expiry;
use super::key::ResourceKey;
use super::links::Links;
use super::overlay::{OVERLAY_WAITING_MS, Presence, id_of};
use super::publication::Publication;
use crate::limits::EXPIRED_COUNT_MAX;
use std::collections::HashSet;

impl Registry {
    /// Return the metadata whose service or instance has been missing for `after_ms`, grouped by service. Call this
    /// every few seconds. A node that is not current finds none: the instances may have returned at other nodes.
    /// For the same reason, the time does not count while the other site is cut off.
    ///
    /// `has_full_view`: this node knows the instances of all nodes, so an instance that it does not know does not
    /// exist.
    pub fn expired_metadata(&mut self, now_ms: u64, after_ms: u64, has_full_view: bool) -> Vec<(ResourceKey, Expiry)> {
        let mut found = Vec::new();
        if !self.is_current(now_ms) {
            return found;
        }
        let mut count = 0;
        for (key, service) in &self.services_with_metadata {
            if count >= EXPIRED_COUNT_MAX {
                break;
            }
            let entry = self.services.get_mut(*service);
            let is_listed = entry.is_ephemeral().is_some();
            let Some(service_metadata) = entry.service_metadata.as_deref_mut() else { continue };
            let mut expiry = Expiry::default();
            let record = service_metadata.service.as_mut().filter(|record| !record.created);
            let is_expired = |presence: &mut Presence, is_here, awaited_ms| {
                presence.observe(is_here, has_full_view, now_ms);
                if self.sites.is_cut_off {
                    presence.wait_anew(now_ms);
                }
                presence.is_expired(now_ms, after_ms, awaited_ms)
            };
            if let Some(record) = record {
                expiry.service = is_expired(&mut record.presence, is_listed, after_ms).then_some(record.revision);
            }
            if !service_metadata.overlays.is_empty() {
                let here = ids(&self.publications, *service);
                for (id, overlay) in &mut service_metadata.overlays {
                    if is_expired(&mut overlay.presence, here.contains(id), OVERLAY_WAITING_MS) {
                        expiry.instances.push((id.clone(), overlay.revision));
                    }
                }
                expiry.instances.truncate(EXPIRED_COUNT_MAX);
            }
            if expiry != Expiry::default() {
                count += 1 + expiry.instances.len();
                found.push((key.clone(), expiry));
            }
        }
        found
    }

    /// Note that the instances of a publication exist, before they are replaced or removed. No scan may have seen them,
    /// as after a "disable" just before a shutdown, and their overlays must not wait for the next instance.
    pub(super) fn note_overlaid_instances(&mut self, link: u32) {
        let publication = self.publications.get(link);
        let Some(service_metadata) = &mut self.services.get_mut(publication.subject).service_metadata else { return };
        if service_metadata.overlays.is_empty() {
            return;
        }
        for entry in publication.value.entries.as_slice() {
            if let Some(overlay) = service_metadata.overlays.get_mut(&id_of(&entry.instance)) {
                overlay.presence = Presence::Here;
            }
        }
    }
}

/// Return the overlay ids of all published instances of a service.
fn ids(publications: &Links<Publication>, service: u32) -> HashSet<String> {
    let links = publications.of_subject(service).map(|link| &publications.get(link).value.entries);
    links.flat_map(|entries| entries.as_slice()).map(|entry| id_of(&entry.instance)).collect()
}
