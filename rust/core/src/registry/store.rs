//! Publishes and withdraws instances, and removes publishers.

use super::deadlines::{Deadline, NO_SLOT};
use super::digest::Digest;
use super::distro::{BeforeChange, Cause, DigestChange, EXPLICIT_REMOVAL, visible};
use super::key::KeyParts;
use super::model::{Instance, Publisher, PublisherRef};
use super::publication::{self, Entries, Publication};
use super::{Registry, RegistryError, ResourceKey};
use crate::limits::IDLE_PUBLISHER_MS;

impl Registry {
    /// Replace the publication of `publisher` in a service. `instances` may contain one instance, many or none. An
    /// empty publication still keeps the service.
    ///
    /// Persistent publications come from the log and are always accepted, so that all nodes have the same. Therefore a
    /// service can have instances of both kinds for a while.
    ///
    /// # Errors
    /// `KindConflict` if the publication is ephemeral and the service persistent. The registry is unchanged then.
    pub fn publish(
        &mut self,
        publisher: &Publisher,
        key: KeyParts<'_>,
        mut instances: Vec<Instance>,
        now_ms: u64,
    ) -> Result<(), RegistryError> {
        let ephemeral = publisher.is_ephemeral();
        if ephemeral {
            self.check_kind(key, ephemeral, now_ms)?;
        }
        self.keep_drained(publisher, key, &mut instances, now_ms);
        self.note_rewrite(publisher, key, &instances);
        let known = self.find_publication(publisher.borrowed(), key).map(|it| self.publications.get(it).value.record);
        let link = self.set_publication(publisher, key, instances, Cause::Registered, now_ms);
        if matches!(publisher, Publisher::Address { ephemeral: true, .. }) {
            self.count_registration(link, known.map(|it| it == self.publications.get(link).value.record), now_ms);
            self.schedule_beat(link, now_ms);
        }
        if matches!(publisher, Publisher::Connection(_)) && known.is_none() {
            self.replace_kept(link, now_ms);
        }
        Ok(())
    }

    /// Replace the publication of `publisher` in a service without checks.
    pub(super) fn set_publication(
        &mut self,
        publisher: &Publisher,
        key: KeyParts<'_>,
        instances: Vec<Instance>,
        cause: Cause,
        now_ms: u64,
    ) -> u32 {
        let ephemeral = publisher.is_ephemeral();
        let service = self.find_or_create_service(key);
        let owner = self.publishers.find_or_insert(publisher);
        self.services.add_to_group(service, ephemeral);
        self.mark_active(owner);
        let link = self.find_or_insert_publication(owner, service);
        let entries = Entries::new(instances, ephemeral, &mut self.digester);
        self.note_replacement(link, entries.as_slice());
        let before = self.begin_change(link);
        let publication = self.publications.value_mut(link);
        let (added_count, removed_count) = (entries.as_slice().len(), publication.entries.as_slice().len());
        self.instance_count = self.instance_count + added_count - removed_count;
        let (added_load, removed_load) = (entries.load(), publication.entries.load());
        self.load = self.load + added_load - removed_load;
        let held_load = &mut self.publishers.get_mut(owner).load;
        *held_load = *held_load + added_load as u32 - removed_load as u32;
        publication.entries = entries;
        self.index_drained(service, link);
        self.finish_change(link, before, cause, now_ms);
        link
    }

    /// Remove the publication of `publisher` in a service, whatever instances it has. Return false if there is none.
    pub fn withdraw(&mut self, publisher: &Publisher, key: KeyParts<'_>, now_ms: u64) -> bool {
        let Some(link) = self.find_publication(publisher.borrowed(), key) else { return false };
        self.note_rewrite(publisher, key, &[]);
        let owner = self.remove_publication(link, EXPLICIT_REMOVAL, now_ms);
        self.retire_publisher(owner, now_ms);
        true
    }

    /// Return whether a connection has registered instances in a service.
    pub fn is_published_by(&self, connection: u64, key: KeyParts<'_>) -> bool {
        self.find_publication(PublisherRef::Connection(connection), key).is_some()
    }

    /// Remove a publisher with all its publications, for example after its connection was closed. Return the number of
    /// publications.
    pub fn drop_publisher(&mut self, publisher: &Publisher, now_ms: u64) -> usize {
        let Some(owner) = self.publishers.find(publisher.borrowed()) else { return 0 };
        let links = self.publications.of_owner(owner).collect::<Vec<_>>();
        for link in &links {
            self.remove_publication(*link, EXPLICIT_REMOVAL, now_ms);
        }
        self.remove_publisher(owner);
        links.len()
    }

    /// Remove services that have been empty for `unchanged_for_ms` and return their number. The next registration sets
    /// the kind of such a service again. Subscriptions stay. This also releases unused memory.
    pub fn clean_empty_services(&mut self, now_ms: u64, unchanged_for_ms: u64) -> usize {
        let is_expired = |id: u32, service: &super::services::Service| {
            service.ephemeral.is_some()
                && !service.is_created()
                && !service.is_pending()
                && !self.publications.subject_has_links(id)
                && now_ms.saturating_sub(service.withdrawn_ms) >= unchanged_for_ms
        };
        let expired: Vec<u32> =
            self.services.iter().filter(|(id, service)| is_expired(*id, service)).map(|(id, _)| id).collect();
        self.services.remove_from_groups(&expired);
        let unlisted = self.services.iter().filter(|(_, service)| service.ephemeral.is_none()).map(|(id, _)| id);
        for service in unlisted.collect::<Vec<_>>() {
            self.remove_if_unused(service);
        }
        self.shrink();
        expired.len()
    }

    /// Tables do not shrink by themselves. Without this, the memory of a burst of registrations would stay allocated.
    fn shrink(&mut self) {
        self.services.shrink();
        self.publishers.shrink();
        self.publications.shrink();
        self.beats.shrink();
        self.idle.shrink();
        if let Some(distro) = &mut self.distro {
            distro.shrink();
        }
    }

    /// Return whether `take_changed` has work to do.
    pub fn has_changed(&self) -> bool {
        self.services.has_changed()
    }

    /// Return the services whose instance list changed since the last call, in order of their first change. A list that
    /// changed back before any client received it is not included.
    pub fn take_changed(&mut self) -> Vec<ResourceKey> {
        self.services.take_changed(|_| true)
    }

    /// Take all changes like `take_changed`, but return only services with subscribers.
    pub fn take_subscribed_changes(&mut self) -> Vec<ResourceKey> {
        self.services.take_changed(|service| self.subscribers.has_any(service))
    }

    pub(super) fn find_or_create_service(&mut self, key: KeyParts<'_>) -> u32 {
        match self.services.find(key) {
            Some(service) => service,
            None => {
                let key_digest = self.digester.service(key);
                self.services.insert(key, key_digest)
            }
        }
    }

    /// Remove a service without publications, subscribers and metadata.
    pub(super) fn remove_if_unused(&mut self, service: u32) {
        let entry = self.services.get(service);
        let published = entry.ephemeral.is_some() || entry.is_pending() || entry.service_metadata.is_some();
        if !published && !self.subscribers.has_any(service) {
            self.services.remove(service);
        }
    }

    pub(super) fn find_publication(&self, publisher: PublisherRef<'_>, key: KeyParts<'_>) -> Option<u32> {
        self.publications.find(self.publishers.find(publisher)?, self.services.find(key)?)
    }

    fn find_or_insert_publication(&mut self, owner: u32, service: u32) -> u32 {
        if let Some(found) = self.publications.find(owner, service) {
            return found;
        }
        let entries = Entries::Many(Box::default());
        let empty = Publication { record: Digest::default(), beat: NO_SLOT, entries };
        let is_persistent = !self.publishers.get(owner).publisher.is_ephemeral();
        self.services.get_mut(service).persistent_count += u32::from(is_persistent);
        self.remember_presence(service);
        self.publications.insert(owner, service, empty)
    }

    /// Return the share of a publication in the digest of its service's instance list.
    pub(super) fn shown_digest(&mut self, link: u32) -> Digest {
        let entries = visible(&self.publications, self.distro.as_deref(), link);
        let sum = match &self.services.get(self.publications.get(link).subject).service_metadata {
            None => publication::shown_digest(entries),
            Some(service_metadata) => service_metadata.shown_digest(entries, &mut self.digester),
        };
        self.placed(link, sum)
    }

    /// Save the state that `finish_change` needs. Call this before the entries of a publication change.
    pub(super) fn begin_change(&mut self, link: u32) -> BeforeChange {
        self.note_overlaid_instances(link);
        let shown_digest = self.shown_digest(link);
        let was_hidden = self.distro.is_some() && self.subtract_record(link);
        BeforeChange { shown_digest, was_hidden }
    }

    /// Update digests, caches and versions after the entries of a publication changed.
    pub(super) fn finish_change(&mut self, link: u32, before: BeforeChange, cause: Cause, now_ms: u64) {
        let (owner, service) = (self.publications.get(link).owner, self.publications.get(link).subject);
        let entries = &self.publications.get(link).value.entries;
        let key_digest = self.services.get(service).key_digest;
        let record = self.digester.publication(key_digest, entries.as_slice().len(), entries.sum());
        let publication = self.publications.value_mut(link);
        let is_altered = record != publication.record;
        if is_altered {
            self.publishers.replace_digest(owner, publication.record, record);
            publication.record = record;
        }
        let mut others = DigestChange::default();
        if self.distro.is_some() {
            others = self.add_record(link, is_altered || before.was_hidden, cause, now_ms);
        }
        let shown_digest = self.shown_digest(link);
        self.services.replace_digest(service, before.shown_digest + others.removed, shown_digest + others.added);
    }

    /// Remove a publication and return its publisher, which may have no other publication. Other nodes are notified.
    ///
    /// `last_seen_ms`: wall time of the last heartbeat if the publication expired, otherwise `EXPLICIT_REMOVAL`.
    pub(super) fn remove_publication(&mut self, link: u32, last_seen_ms: u64, now_ms: u64) -> u32 {
        let removal = self.distro.is_some().then(|| self.build_removal(link)).flatten();
        let owner = self.discard_publication(link, now_ms);
        if let Some(removal) = removal {
            self.remember_removal(removal, last_seen_ms, now_ms);
        }
        owner
    }

    /// Remove a publication without notifying other nodes. Return its publisher.
    pub(super) fn discard_publication(&mut self, link: u32, now_ms: u64) -> u32 {
        let beat = self.publications.get(link).value.beat;
        if beat != NO_SLOT {
            self.unschedule_beat(beat);
        }
        self.note_replacement(link, &[]);
        self.remember_presence(self.publications.get(link).subject);
        let before = self.begin_change(link);
        let removed = self.publications.remove(link);
        self.drained.remove(&(removed.subject, link));
        let removed_count = removed.value.entries.as_slice().len();
        self.instance_count -= removed_count;
        self.load -= removed.value.entries.load();
        self.publishers.get_mut(removed.owner).load -= removed.value.entries.load() as u32;
        let others = if self.distro.is_some() { self.forget_record(link) } else { DigestChange::default() };
        self.services.replace_digest(removed.subject, before.shown_digest + others.removed, others.added);
        let is_persistent = !self.publishers.get(removed.owner).publisher.is_ephemeral();
        let service = self.services.get_mut(removed.subject);
        service.withdrawn_ms = now_ms;
        service.persistent_count -= u32::from(is_persistent);
        self.publishers.replace_digest(removed.owner, removed.value.record, Digest::default());
        removed.owner
    }

    /// Remove a publisher if it has no publications left. Connections stay until they are closed, and ephemeral
    /// addresses stay for a while.
    pub(super) fn retire_publisher(&mut self, owner: u32, now_ms: u64) {
        if self.publications.owner_has_links(owner) {
            return;
        }
        match self.publishers.get(owner).publisher {
            Publisher::Connection(_) => {}
            Publisher::Remote { .. } | Publisher::Address { ephemeral: false, .. } => self.remove_publisher(owner),
            Publisher::Address { ephemeral: true, .. } => {
                let due_ms = now_ms.saturating_add(IDLE_PUBLISHER_MS);
                let slot = self.idle.insert(Deadline { due_ms, since_ms: now_ms, owner, is_adopted: false });
                self.publishers.get_mut(owner).idle = slot;
            }
        }
    }

    /// Stop the idle timeout of a publisher.
    pub(super) fn mark_active(&mut self, owner: u32) {
        let slot = std::mem::replace(&mut self.publishers.get_mut(owner).idle, NO_SLOT);
        if slot == NO_SLOT {
            return;
        }
        if let Some(moved) = self.idle.remove(slot) {
            self.publishers.get_mut(moved).idle = slot;
        }
    }

    /// Remove a publisher without publications.
    pub(super) fn remove_publisher(&mut self, owner: u32) {
        self.mark_active(owner);
        self.publishers.remove(owner);
    }
}
