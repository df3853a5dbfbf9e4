//! Removes the publication of a connection whose owner does not answer: for an operator, or because its client has
//! come to this node and has withdrawn the instance here. It would otherwise be listed for the whole grace period.
//!
//! This node writes the removal in the name of the owner, one revision after the record, and sends it to the others
//! like a change of its own. An owner that is alive ignores it while the connection is open. Its record then returns
//! with the first comparison after the others have forgotten the removal.

use super::super::Registry;
use super::super::digest::Digest;
use super::super::history::{Actor, Reason};
use super::super::key::KeyParts;
use super::super::model::{Instance, Publisher};
use super::Distro;
use super::owners::{OwnerName, THIS_NODE};
use super::removals::{EXPLICIT_REMOVAL, PublisherId, Removal};
use super::visibility::visible;

/// How long after a withdrawal the owner of the same instance may turn out to be lost. Silence shows after 3 s.
const WITHDRAWN_MS: u64 = 10_000;

impl Distro {
    fn is_lost(&self, owner: u32) -> bool {
        owner != THIS_NODE && self.is_absent(&self.owners.get(owner).name)
    }

    pub(super) fn is_absent(&self, owner: &OwnerName) -> bool {
        self.present.as_deref().is_some_and(|present| !present.iter().any(|(id, number)| owner.is((id, *number))))
    }

    /// Return whether a client of this node may withdraw a publication of another owner.
    fn may_withdraw(&self, link: u32, now_ms: u64) -> bool {
        let Some(stamp) = self.stamp(link).filter(|stamp| self.is_lost(stamp.owner)) else { return false };
        self.may_remove_for(&self.owners.get(stamp.owner).name, now_ms)
    }

    /// Return whether this node may write a removal in the name of a lost owner. Without a majority, that owner must
    /// have ended: one behind a partition may have another client with the same address.
    pub(super) fn may_remove_for(&self, owner: &OwnerName, now_ms: u64) -> bool {
        let has_ended = self.ended.iter().any(|id| **id == *owner.node_id);
        self.awareness.is_current(now_ms) || (has_ended && !self.awareness.is_report_missing(now_ms))
    }

    pub(super) fn announce_removal(&mut self, key: Digest, removal: Removal) {
        self.removals.insert(key, removal);
        self.changes.pass_on_removal(key);
    }
}

impl Registry {
    /// Report the other owners that answer. Before the first report, all of them count as present.
    pub fn distro_set_present(&mut self, owners: Vec<(String, u64)>) {
        if let Some(distro) = &mut self.distro {
            distro.present = Some(owners);
        }
    }

    /// Report the members whose silence began with the end of their connections, as at a crash or a stop.
    pub fn distro_set_ended(&mut self, node_ids: Vec<String>) {
        if let Some(distro) = &mut self.distro {
            distro.ended = node_ids;
        }
    }

    /// Return whether nobody can confirm a publication, because its owner does not answer.
    pub(in super::super) fn is_owner_lost(&self, link: u32) -> bool {
        let Some(distro) = self.distro.as_deref() else { return false };
        distro.stamp(link).is_some_and(|stamp| distro.is_lost(stamp.owner))
    }

    /// Return whether any owner does not answer. This costs less than a search among the instances of a service.
    pub fn has_lost_owners(&self) -> bool {
        self.distro.as_deref().is_some_and(|distro| distro.owners.slots().any(|slot| distro.is_lost(slot)))
    }

    /// Return an instance with this address that `remove_lost` would remove.
    pub fn find_lost(&self, key: KeyParts<'_>, address: (&str, u16)) -> Option<&Instance> {
        let link = *self.lost_links(key, address).first()?;
        self.instances_in(link).find(|instance| (&*instance.ip, instance.port) == address)
    }

    /// Remove the publications with this address that belong to connections of lost owners, here and on other nodes.
    pub fn remove_lost(&mut self, key: KeyParts<'_>, address: (&str, u16), now_ms: u64) {
        self.remove_for_owners(self.lost_links(key, address), now_ms);
    }

    /// Note that a client has deregistered an address. A closed connection does not count: its client may have moved.
    pub fn note_withdrawal(&mut self, key: KeyParts<'_>, address: (&str, u16)) {
        let links = self.remote_links(key, address);
        if let Some(distro) = &mut self.distro {
            distro.moves.withdrawn.extend(links.into_iter().map(|link| (link, None)));
        }
    }

    /// Return the publications of remote connections in which that of a connection here hides an instance. They are
    /// taken for what its client had registered before it came to this node.
    pub(in super::super) fn find_predecessors(&self, publisher: &Publisher, key: KeyParts<'_>) -> Vec<u32> {
        let may_hide = |distro: &&Distro| !distro.hidden.is_empty() && matches!(publisher, Publisher::Connection(_));
        let Some(distro) = self.distro.as_deref().filter(may_hide) else { return Vec::new() };
        let link = self.find_publication(publisher.borrowed(), key);
        let mut found = link.map(|link| self.duplicates(link)).unwrap_or_default();
        found.retain(|of| self.is_remote(*of) && distro.stamps[*of as usize].hidden_count > 0);
        found
    }

    /// Note the predecessors that list an instance after a write of their client. A write replaces the whole
    /// publication, so the client has withdrawn what it leaves out.
    pub(in super::super) fn note_omissions(&mut self, mut predecessors: Vec<u32>) {
        predecessors.retain(|link| self.is_listed(*link));
        if let Some(distro) = &mut self.distro {
            distro.moves.withdrawn.extend(predecessors.into_iter().map(|link| (link, None)));
        }
    }

    /// Remove the publications of lost owners that list an instance which a client of this node has withdrawn.
    pub(super) fn remove_withdrawn(&mut self, now_ms: u64) {
        let Some(distro) = self.distro.as_deref_mut() else { return };
        distro.moves.withdrawn.retain(|_, until_ms| now_ms < *until_ms.get_or_insert(now_ms + WITHDRAWN_MS));
        let Some(distro) = self.distro.as_deref().filter(|it| !it.is_stopping) else { return };
        let links = distro.moves.withdrawn.keys().copied();
        let links: Vec<_> = links.filter(|link| distro.may_withdraw(*link, now_ms) && self.is_listed(*link)).collect();
        if !links.is_empty() {
            self.recorded(Actor::new(Reason::Deregistered), now_ms, |it| it.remove_for_owners(links, now_ms));
        }
    }

    fn remove_for_owners(&mut self, links: Vec<u32>, now_ms: u64) {
        for link in links {
            let (key, Some(removal)) = (self.record_key(link), self.removal_for_owner(link, now_ms)) else { continue };
            let Some(distro) = self.distro.as_deref_mut() else { return };
            distro.announce_removal(key, removal);
            self.discard_publications(&[link], now_ms);
        }
    }

    /// Return the removal that the owner of a remote connection's publication would write.
    pub(super) fn removal_for_owner(&self, link: u32, now_ms: u64) -> Option<Removal> {
        let (distro, publication) = (self.distro.as_deref()?, self.publications.get(link));
        let Publisher::Remote { number, .. } = self.publishers.get(publication.owner).publisher else { return None };
        let stamp = distro.stamps[link as usize];
        Some(Removal {
            service: self.services.get(publication.subject).key.clone(),
            publisher: PublisherId::Connection(number),
            owner: distro.owners.get(stamp.owner).name.clone(),
            epoch: stamp.epoch,
            revision: stamp.revision + 1,
            last_seen_ms: EXPLICIT_REMOVAL | now_ms,
            removed_ms: now_ms,
        })
    }

    fn lost_links(&self, key: KeyParts<'_>, address: (&str, u16)) -> Vec<u32> {
        self.remote_links(key, address).into_iter().filter(|link| self.is_owner_lost(*link)).collect()
    }

    /// Return the publications with this address that belong to connections of other owners.
    fn remote_links(&self, key: KeyParts<'_>, address: (&str, u16)) -> Vec<u32> {
        let links = self.services.find(key).into_iter().flat_map(|service| self.publications.of_subject(service));
        let has_address =
            |link: &u32| self.instances_in(*link).any(|instance| (&*instance.ip, instance.port) == address);
        links.filter(|link| self.is_remote(*link)).filter(has_address).collect()
    }

    pub(super) fn is_remote(&self, link: u32) -> bool {
        matches!(self.publishers.get(self.publications.get(link).owner).publisher, Publisher::Remote { .. })
    }

    pub(super) fn is_listed(&self, link: u32) -> bool {
        visible(&self.publications, self.distro.as_deref(), link).next().is_some()
    }
}
