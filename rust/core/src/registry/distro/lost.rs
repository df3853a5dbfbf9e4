//! Removes the publication of a connection whose owner does not answer: for an operator, or because its client has
//! come to this node and has withdrawn the instance here. It would otherwise be listed for the whole grace period.
//!
//! This node writes the removal in the name of the owner, one revision after the record, and sends it to the others
//! like a change of its own. An owner that is alive answers it with a newer version of the record.
//!
//! A withdrawal is a guess, because clients may share an address. So it counts only for the instance that it names, only
//! if the client has come here after the owner's last answer, and only once that owner counts as ended. A short silence
//! is not enough.

use super::super::Registry;
use super::super::digest::Digest;
use super::super::history::{Actor, Place, Reason};
use super::super::key::KeyParts;
use super::super::model::{Instance, Publisher};
use super::Distro;
use super::owners::{OwnerName, THIS_NODE};
use super::removals::{EXPLICIT_REMOVAL, PublisherId, Removal};
use super::visibility::visible;
use std::collections::BTreeSet;

/// A node that stops in order sends its clients away within this time before its goodbye, and still answers meanwhile.
const MOVING_OUT_MS: u64 = 5_000;

impl Distro {
    /// Return whether a publication that came at `came_ms` may be the successor of another owner's publication.
    pub(super) fn may_follow(&self, link: u32, came_ms: u64) -> bool {
        came_ms >= self.owners.get(self.stamps[link as usize].owner).answered_ms
    }

    fn is_lost(&self, owner: u32) -> bool {
        owner != THIS_NODE && self.is_absent(&self.owners.get(owner).name)
    }

    pub(super) fn is_absent(&self, owner: &OwnerName) -> bool {
        self.present.as_deref().is_some_and(|present| !present.iter().any(|(id, number)| owner.is((id, *number))))
    }

    /// Return whether the clients of this node may withdraw the publications of an owner.
    pub(super) fn has_ended(&self, owner: &OwnerName, now_ms: u64) -> bool {
        let present_ids = self.present.iter().flatten().map(|(id, _)| id.as_str());
        // A node that runs, but not as this owner, has restarted.
        let mut ids = self.ended.iter().map(String::as_str).chain(present_ids).chain([self.node_id_of(THIS_NODE)]);
        self.is_absent(owner) && ids.any(|id| *id == *owner.node_id) && !self.awareness.is_report_missing(now_ms)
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

    /// Report the members that count as ended.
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

    /// Report that an owner has answered. What was withdrawn here before belongs to other clients than its own.
    pub fn distro_note_answer(&mut self, owner: (&str, u64), now_ms: u64) {
        let Some(Distro { owners, stamps, moves, .. }) = self.distro.as_deref_mut() else { return };
        let Some(slot) = owners.find(owner) else { return };
        owners.get_mut(slot).answered_ms = now_ms;
        moves.withdrawn.retain(|link, _| stamps[*link as usize].owner != slot);
    }

    /// Report that an owner has stopped in order.
    pub fn distro_note_goodbye(&mut self, owner: (&str, u64)) {
        let Some(owners) = self.distro.as_deref_mut().map(|distro| &mut distro.owners) else { return };
        if let Some(owner) = owners.find(owner).map(|slot| owners.get_mut(slot)) {
            owner.answered_ms = owner.answered_ms.saturating_sub(MOVING_OUT_MS);
        }
    }

    /// Note that a client has deregistered an instance. A closed connection does not count: its client may have moved.
    pub fn note_withdrawal(&mut self, key: KeyParts<'_>, instance: &Instance) {
        let (Some(service), place) = (self.services.find(key), Place::of(instance)) else { return };
        // A client that has registered it here is judged by that publication, in `note_rewrite`.
        let publisher = |link: &u32| &self.publishers.get(self.publications.get(*link).owner).publisher;
        if !self.links_at(service, &place).iter().any(|link| matches!(publisher(link), Publisher::Connection(_))) {
            self.note_withdrawn_place(service, None, &place);
        }
    }

    /// Note what a connection withdraws because it is about to replace its publication by `instances`.
    pub(in super::super) fn note_rewrite(&mut self, publisher: &Publisher, key: KeyParts<'_>, instances: &[Instance]) {
        let has_others = self.distro.as_deref().is_some_and(|distro| {
            !distro.moves.replaced.is_empty() || distro.owners.slots().any(|slot| slot != THIS_NODE)
        });
        if !has_others || !matches!(publisher, Publisher::Connection(_)) {
            return;
        }
        let Some(link) = self.find_publication(publisher.borrowed(), key) else { return };
        let staying: BTreeSet<Place> = instances.iter().map(Place::of).collect();
        let omitted: Vec<_> = self.instances_in(link).map(Place::of).filter(|it| !staying.contains(it)).collect();
        let service = self.publications.get(link).subject;
        omitted.iter().for_each(|place| self.note_withdrawn_place(service, Some(link), place));
        if let Some(distro) = self.distro.as_deref_mut().filter(|_| !omitted.is_empty()) {
            distro.moves.replaced.note_omission(link);
        }
    }

    /// `own`: the publication of the client, if it has registered here.
    fn note_withdrawn_place(&mut self, service: u32, own: Option<u32>, place: &Place) {
        let mut links = self.links_at(service, place);
        links.retain(|link| self.is_remote(*link));
        let Some(distro) = self.distro.as_deref_mut() else { return };
        links.retain(|link| own.is_none_or(|own| distro.may_follow(*link, distro.stamps[own as usize].came_ms)));
        for link in links {
            distro.moves.withdrawn.entry(link).or_default().insert(place.clone());
        }
    }

    /// Remove the publications of ended owners that list nothing but withdrawn instances.
    pub(super) fn remove_withdrawn(&mut self, now_ms: u64) {
        let Some(distro) = self.distro.as_deref().filter(|it| !it.is_stopping) else { return };
        let is_over = |(link, places): &(&u32, &BTreeSet<Place>)| {
            let mut listed = visible(&self.publications, Some(distro), **link).peekable();
            distro.has_ended(&distro.owners.get(distro.stamps[**link as usize].owner).name, now_ms)
                && listed.peek().is_some()
                && listed.all(|entry| places.contains(&Place::of(&entry.instance)))
        };
        let links: Vec<_> = distro.moves.withdrawn.iter().filter(is_over).map(|(link, _)| *link).collect();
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

    /// Return the publications with this address that belong to connections of lost owners.
    fn lost_links(&self, key: KeyParts<'_>, address: (&str, u16)) -> Vec<u32> {
        let links = self.services.find(key).into_iter().flat_map(|service| self.publications.of_subject(service));
        let has_address =
            |link: &u32| self.instances_in(*link).any(|instance| (&*instance.ip, instance.port) == address);
        links.filter(|link| self.is_remote(*link) && self.is_owner_lost(*link)).filter(has_address).collect()
    }

    pub(super) fn is_remote(&self, link: u32) -> bool {
        matches!(self.publishers.get(self.publications.get(link).owner).publisher, Publisher::Remote { .. })
    }

    pub(super) fn is_listed(&self, link: u32) -> bool {
        visible(&self.publications, self.distro.as_deref(), link).next().is_some()
    }
}
