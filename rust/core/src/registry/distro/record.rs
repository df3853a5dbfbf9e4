//! Updates a record when its publication changes: its version, the digests of its owner, and which instances it hides.
//!
//! Before a change, `subtract_record` removes the record from all sums. After it, `add_record` adds the record with its
//! new version, or `forget_record` leaves it out.

use super::super::Registry;
use super::super::deadlines::NO_SLOT;
use super::super::digest::Digest;
use super::super::model::Publisher;
use super::Distro;
use super::batch::estimate_bytes;
use super::hash::PublisherKey;
use super::outgoing::Change;
use super::owners::THIS_NODE;
use super::removals::{EXPLICIT_REMOVAL, PublisherId, Removal};
use super::rules::{Rule, is_enforced};
use super::stamp::Stamp;

/// Why a publication changes.
#[derive(Debug, Clone, Copy)]
pub(in super::super) enum Cause {
    /// The publisher registered it.
    Registered,
    /// This node changed it, for example its health.
    Changed,
    /// This node keeps its own record although another node has a newer version with this epoch.
    Reclaimed(u32),
    /// This node keeps its own record although another node has removed it in the name of this one.
    Confirmed,
    /// Another node sent it.
    Replicated(Stamp),
}

/// The state of a publication before a change.
#[derive(Debug)]
pub(in super::super) struct BeforeChange {
    pub(in super::super) shown_digest: Digest,
    pub(in super::super) was_hidden: bool,
}

/// The effect of a change on the digest of a service's instance list.
#[derive(Debug, Clone, Copy, Default)]
pub(in super::super) struct DigestChange {
    pub(in super::super) removed: Digest,
    pub(in super::super) added: Digest,
}

impl Registry {
    /// Return the key of a record and the digest of the whole record.
    pub(super) fn record_digest(&mut self, link: u32) -> (Digest, Digest) {
        let key = self.record_key(link);
        let Some(distro) = &self.distro else { return Default::default() };
        let stamp = &distro.stamps[link as usize];
        let owner = distro.owners.get(stamp.owner).hash;
        (key, self.digester.record(key, owner, stamp, self.publications.get(link).value.record))
    }

    /// Like `record_digest`, but `None` if no other node compares the record.
    pub(super) fn compared_digest(&mut self, link: u32) -> Option<(Digest, Digest)> {
        let is_standalone = self.distro.as_deref().is_none_or(|distro| distro.is_standalone);
        (!is_standalone).then(|| self.record_digest(link))
    }

    /// Return the hash that identifies a record.
    pub(super) fn record_key(&mut self, link: u32) -> Digest {
        let Some(distro) = &self.distro else { return Digest::default() };
        let publication = self.publications.get(link);
        let service = self.services.get(publication.subject).key_digest;
        let publisher_key = match &self.publishers.get(publication.owner).publisher {
            Publisher::Connection(number) => PublisherKey::Connection(distro.owners.get(THIS_NODE).hash, *number),
            Publisher::Remote { owner, number } => PublisherKey::Connection(distro.owners.get(*owner).hash, *number),
            Publisher::Address { ip, port, .. } => PublisherKey::Address(ip, *port),
        };
        self.digester.record_key(service, publisher_key)
    }

    /// Subtract a record from all sums before it changes. Return whether any of its entries was hidden.
    pub(in super::super) fn subtract_record(&mut self, link: u32) -> bool {
        if self.distro.as_ref().and_then(|distro| distro.stamp(link)).is_none() {
            return false;
        }
        let digests = self.compared_digest(link);
        let Some(distro) = &mut self.distro else { return false };
        let publication = self.publications.get(link);
        let entries = publication.value.entries.as_slice();
        distro.records_bytes -= estimate_bytes(&self.services.get(publication.subject).key, entries);
        let owner = distro.owners.get_mut(distro.stamps[link as usize].owner);
        owner.records -= 1;
        owner.instances -= entries.len();
        if let Some((key, record)) = digests {
            owner.tree.subtract(key, record);
        }
        for (entry, at) in entries.iter().zip(0..) {
            distro.instance_index.remove(publication.subject, &entry.instance, link, at);
        }
        distro.clear_hidden(link, entries.len())
    }

    /// Add a record to all sums after it changed. `is_altered`: the publication differs from the one that other nodes
    /// know.
    pub(in super::super) fn add_record(
        &mut self,
        link: u32,
        is_altered: bool,
        cause: Cause,
        now_ms: u64,
    ) -> DigestChange {
        let publication = self.publications.get(link);
        let (Some(distro), true) = (&mut self.distro, self.publishers.get(publication.owner).publisher.is_ephemeral())
        else {
            return DigestChange::default();
        };
        let entries = publication.value.entries.as_slice();
        if distro.stamps.len() <= link as usize {
            distro.stamps.resize(link as usize + 1, Stamp::default());
        }
        for (entry, at) in entries.iter().zip(0..) {
            distro.instance_index.insert(publication.subject, &entry.instance, link, at);
        }
        let instances = entries.len();
        distro.records_bytes += estimate_bytes(&self.services.get(publication.subject).key, entries);
        if distro.stamp(link).is_none() {
            distro.stamps[link as usize].came_ms = now_ms;
        }
        match cause {
            Cause::Replicated(stamp) => {
                distro.forget_change(link);
                distro.stamps[link as usize] = Stamp { came_ms: distro.stamps[link as usize].came_ms, ..stamp };
            }
            Cause::Reclaimed(epoch) => {
                distro.stamps[link as usize].epoch = epoch.saturating_add(1);
                self.assign_version(link, false, now_ms);
            }
            Cause::Confirmed => self.assign_version(link, false, now_ms),
            Cause::Registered | Cause::Changed if distro.is_own(link) && !is_altered => {}
            Cause::Registered | Cause::Changed => self.assign_version(link, matches!(cause, Cause::Registered), now_ms),
        }
        let digests = self.compared_digest(link);
        let Some(distro) = &mut self.distro else { return DigestChange::default() };
        let Stamp { owner, revision, .. } = distro.stamps[link as usize];
        let owner = distro.owners.get_mut(owner);
        if let Some((key, record)) = digests {
            owner.tree.add(key, record);
        }
        owner.records += 1;
        owner.instances += instances;
        if revision >= owner.revision {
            (owner.revision, owner.changed_ms) = (revision, now_ms);
        }
        self.update_visibility(Some(link))
    }

    /// Give a record the next version of this node. A record of another owner becomes this node's.
    fn assign_version(&mut self, link: u32, is_registration: bool, now_ms: u64) {
        // The last registration must win even if the clock of the other node is ahead.
        let duplicate_ms = if is_registration { self.newest_duplicate_ms(link) } else { None };
        let is_new = self.distro.as_ref().and_then(|distro| distro.stamp(link)).is_none();
        let may_be_removed = self.distro.as_deref().is_some_and(|distro| !distro.removals.is_empty());
        let key = (is_new && may_be_removed).then(|| self.record_key(link));
        let Some(distro) = &mut self.distro else { return };
        distro.forget_change(link);
        let removal = key.and_then(|key| distro.forget_removal(key));
        let own = distro.owners.get(THIS_NODE).name.clone();
        let next = distro.owners.get(THIS_NODE).revision + 1;
        distro.owners.get_mut(THIS_NODE).revision = next;
        let stamp = &mut distro.stamps[link as usize];
        // A registration must also win over every earlier registration or removal that this node knows, whatever the
        // clocks show.
        let known_ms = removal.as_ref().map(|removal| removal.last_seen_ms & !EXPLICIT_REMOVAL);
        let known_ms = if is_new { known_ms } else { Some(stamp.published_ms) };
        if let Some(removal) = removal {
            stamp.epoch = removal.epoch.saturating_add(u32::from(removal.owner != own));
        } else if !is_new && stamp.owner != THIS_NODE && is_enforced(Rule::TakeoverRaisesEpoch) {
            stamp.epoch = stamp.epoch.saturating_add(1);
        }
        (stamp.owner, stamp.revision) = (THIS_NODE, next);
        if is_registration {
            let before_ms = duplicate_ms.max(known_ms);
            stamp.published_ms = before_ms.map_or(now_ms, |before_ms| now_ms.max(before_ms.saturating_add(1)));
        }
        distro.add_change(next, Change::Record(link));
    }

    /// Forget the record of a removed publication. `subtract_record` must be called before.
    pub(in super::super) fn forget_record(&mut self, link: u32) -> DigestChange {
        let Some(distro) = &mut self.distro else { return DigestChange::default() };
        if distro.stamp(link).is_none() {
            return DigestChange::default();
        }
        distro.forget_change(link);
        distro.moves.forget(link);
        distro.stamps[link as usize] = Stamp::default();
        self.update_visibility(None)
    }

    /// Return whether the record of a publication belongs to another node.
    pub(in super::super) fn belongs_to_another_node(&self, link: u32) -> bool {
        let is_others = |distro: &Distro| distro.stamp(link).is_some_and(|stamp| stamp.owner != THIS_NODE);
        self.distro.as_deref().is_some_and(is_others)
    }

    /// Make this node the owner of an address record. Return false if it is the owner already. The caller must restart
    /// the heartbeat timeout.
    pub(in super::super) fn take_over(&mut self, link: u32, now_ms: u64) -> bool {
        let is_to_take = self.belongs_to_another_node(link);
        if is_to_take {
            let before = self.begin_change(link);
            self.finish_change(link, before, Cause::Changed, now_ms);
        }
        is_to_take
    }

    /// Give a record of this node a newer version than the one with this epoch on another node.
    pub(super) fn reclaim(&mut self, link: u32, epoch: u32, now_ms: u64) {
        let before = self.begin_change(link);
        self.finish_change(link, before, Cause::Reclaimed(epoch), now_ms);
    }

    /// Build the removal to remember when this node removes a publication. Return `None` if the publication is not a
    /// record, if only its owner can remove it, or if this node is about to stop.
    pub(in super::super) fn build_removal(&mut self, link: u32) -> Option<(Digest, Removal)> {
        let distro = self.distro.as_deref().filter(|distro| !distro.is_stopping)?;
        let stamp = *distro.stamp(link)?;
        let own = distro.owners.get(THIS_NODE);
        let publication = self.publications.get(link);
        let publisher = match &self.publishers.get(publication.owner).publisher {
            Publisher::Connection(number) => PublisherId::Connection(*number),
            Publisher::Address { ip, port, .. } => PublisherId::Address(ip.clone(), *port),
            // Only the owner can remove the publication of a connection.
            Publisher::Remote { .. } => return None,
        };
        let removal = Removal {
            service: self.services.get(publication.subject).key.clone(),
            publisher,
            owner: own.name.clone(),
            epoch: stamp.epoch.saturating_add(u32::from(stamp.owner != THIS_NODE)),
            revision: own.revision + 1,
            last_seen_ms: stamp.published_ms,
            removed_ms: 0,
        };
        Some((self.record_key(link), removal))
    }

    /// Remember a removal by this node and add it to the changes for other nodes.
    pub(in super::super) fn remember_removal(
        &mut self,
        (key, removal): (Digest, Removal),
        last_seen_ms: u64,
        now_ms: u64,
    ) {
        let Some(distro) = &mut self.distro else { return };
        let own = distro.owners.get_mut(THIS_NODE);
        (own.revision, own.changed_ms) = (removal.revision, now_ms);
        distro.add_change(removal.revision, Change::Removal(key));
        let last_seen_ms = if last_seen_ms == EXPLICIT_REMOVAL {
            EXPLICIT_REMOVAL | now_ms.max(removal.last_seen_ms)
        } else {
            last_seen_ms
        };
        distro.removals.insert(key, Removal { last_seen_ms, removed_ms: now_ms, ..removal });
    }

    /// Stop the heartbeat timeout of a publication because another node tracks it from now on.
    pub(super) fn stop_beat_timer(&mut self, link: u32) {
        let beat = std::mem::replace(&mut self.publications.value_mut(link).beat, NO_SLOT);
        if beat != NO_SLOT {
            self.unschedule_beat(beat);
        }
    }
}

impl Distro {
    /// Add a change for other nodes, unless this node is about to stop.
    fn add_change(&mut self, revision: u64, change: Change) {
        if !self.is_stopping {
            self.changes.insert(revision, change);
        }
    }

    /// Drop the pending change of a publication because it is outdated.
    fn forget_change(&mut self, link: u32) {
        if self.is_own(link) {
            self.changes.remove(self.stamps[link as usize].revision);
        }
    }

    /// Forget a removal because the record exists again.
    pub(super) fn forget_removal(&mut self, key: Digest) -> Option<Removal> {
        let removal = self.removals.remove(key)?;
        if removal.owner == self.owners.get(THIS_NODE).name {
            self.changes.remove(removal.revision);
        }
        Some(removal)
    }
}
