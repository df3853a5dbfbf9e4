//! Lists owners and their records, adopts addresses of other owners, and removes owners that do not return.

use super::super::Registry;
use super::super::deadlines::{Deadline, NO_SLOT};
use super::super::history::{Actor, Reason};
use super::super::key::KeyParts;
use super::super::model::Publisher;
use super::owners::THIS_NODE;

/// An owner as this node knows it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OwnerView {
    pub node_id: Box<str>,
    /// The incarnation of the node; later ones are greater.
    pub incarnation: u64,
    /// Number of its publications.
    pub records: usize,
    /// Number of instances in these publications.
    pub instances: usize,
    /// The sum over its records. It is equal on nodes that have the same records of this owner.
    pub digest: u128,
    /// For this node: the revision of the last change. For others: the highest known revision.
    pub revision: u64,
    /// Wall time of the last change on this node; 0 if there was none.
    pub changed_ms: u64,
}

/// A publisher, identified in the same way on all nodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PublisherName {
    /// A connection, by its id on the owner.
    Connection(u64),
    /// An address that sends heartbeats.
    Address(Box<str>, u16),
}

/// An ephemeral publication of a service with its owner and version.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PublisherView {
    /// The owner; empty without replication.
    pub node_id: Box<str>,
    /// The incarnation of the owner.
    pub incarnation: u64,
    pub publisher: PublisherName,
    /// How often another node took over the record.
    pub epoch: u32,
    /// The owner's revision at the last change of the record; 0 without replication.
    pub revision: u64,
    /// Wall time of the registration; `None` without replication.
    pub published_ms: Option<u64>,
    /// Wall time of the last heartbeat; `None` if this node does not track the heartbeats.
    pub last_beat_ms: Option<u64>,
    /// This node took over the heartbeats and has received none yet: `last_beat_ms` is the time of the takeover.
    pub is_adopted: bool,
    /// Wall time at which the instances become unhealthy and at which they are removed without another heartbeat.
    /// `None` if this node does not track the heartbeats, or if the instances stay without them.
    pub deadlines_ms: Option<(u64, u64)>,
    /// Number of its instances.
    pub instances: usize,
    /// Number of its instances that are hidden by a newer publication of another owner.
    pub hidden: usize,
}

impl Registry {
    /// Return this node, then the other owners sorted by node id.
    pub fn distro_owners(&self) -> Vec<OwnerView> {
        let owners = self.distro.as_deref().map(|distro| distro.owners.in_order()).unwrap_or_default();
        let view = |owner: &super::owners::Owner| OwnerView {
            node_id: owner.name.node_id.clone(),
            incarnation: owner.name.incarnation,
            records: owner.records,
            instances: owner.instances,
            digest: owner.tree.root().to_u128(),
            revision: owner.revision,
            changed_ms: owner.changed_ms,
        };
        owners.into_iter().map(view).collect()
    }

    /// Take over the addresses of another owner that this node is responsible for. Return the number of records. Their
    /// heartbeat timeouts start now, so that no instance expires because of the takeover.
    pub fn distro_adopt(&mut self, owner: (&str, u64), now_ms: u64) -> usize {
        let links = self.links_of_other(owner);
        let is_to_adopt = |link: &u32| match &self.publishers.get(self.publications.get(*link).owner).publisher {
            Publisher::Address { ip, port, .. } => self.is_responsible(ip, *port),
            Publisher::Connection(_) | Publisher::Remote { .. } => false,
        };
        let adopted: Vec<u32> = links.into_iter().filter(is_to_adopt).collect();
        for link in &adopted {
            self.take_over(*link, now_ms);
            self.schedule_beat(*link, now_ms);
            let slot = self.publications.get(*link).value.beat;
            self.beats.replace(slot, Deadline { is_adopted: true, ..self.beats.get(slot) });
        }
        adopted.len()
    }

    /// Remove the connections' publications of an owner that does not return, and remove the owner if it has no other
    /// records. Return the number of removed records.
    ///
    /// `with_addresses`: also remove addresses that no node has adopted. The responsible node may know that they were
    /// removed, or it may not know them at all.
    ///
    /// The records are not remembered as removed. If the owner is still alive, it sends all of them again.
    pub fn distro_drop(&mut self, owner: (&str, u64), with_addresses: bool, now_ms: u64) -> usize {
        let links = self.links_of_other(owner);
        let is_remote = |link: &u32| {
            let publisher = &self.publishers.get(self.publications.get(*link).owner).publisher;
            with_addresses || matches!(publisher, Publisher::Remote { .. })
        };
        let dropped: Vec<u32> = links.into_iter().filter(is_remote).collect();
        let actor = Actor { detail: owner.0, ..Actor::new(Reason::MemberLost) };
        self.recorded(actor, now_ms, |registry| registry.discard_publications(&dropped, now_ms));
        if let Some(distro) = &mut self.distro
            && let Some(slot) = distro.owners.find(owner).filter(|slot| *slot != THIS_NODE)
            && distro.owners.get(slot).records == 0
        {
            distro.owners.remove(slot);
        }
        dropped.len()
    }

    pub(super) fn discard_publications(&mut self, links: &[u32], now_ms: u64) {
        for link in links {
            let publisher = self.discard_publication(*link, now_ms);
            self.retire_publisher(publisher, now_ms);
        }
    }

    /// Return the ephemeral publications of a service, in the order in which this node received them.
    pub fn distro_publishers(&self, key: KeyParts<'_>) -> Vec<PublisherView> {
        let links = self.services.find(key).into_iter().flat_map(|service| self.publications.of_subject(service));
        let mut views: Vec<_> = links.filter_map(|link| self.publisher_view(link)).collect();
        views.reverse();
        views
    }

    fn publisher_view(&self, link: u32) -> Option<PublisherView> {
        let publication = self.publications.get(link);
        let publisher = match &self.publishers.get(publication.owner).publisher {
            Publisher::Connection(number) | Publisher::Remote { number, .. } => PublisherName::Connection(*number),
            Publisher::Address { ip, port, ephemeral: true } => PublisherName::Address(ip.clone(), *port),
            Publisher::Address { ephemeral: false, .. } => return None,
        };
        let known = self.distro.as_deref().and_then(|distro| Some((distro, *distro.stamp(link)?)));
        let stamp = known.map(|(_, stamp)| stamp);
        let name = known.map(|(distro, stamp)| &distro.owners.get(stamp.owner).name);
        let beat = publication.value.beat;
        Some(PublisherView {
            node_id: name.map(|name| name.node_id.clone()).unwrap_or_default(),
            incarnation: name.map_or(0, |name| name.incarnation),
            publisher,
            epoch: stamp.map_or(0, |stamp| stamp.epoch),
            revision: stamp.map_or(0, |stamp| stamp.revision),
            published_ms: stamp.map(|stamp| stamp.published_ms),
            last_beat_ms: (beat != NO_SLOT).then(|| self.beats.get(beat).since_ms),
            is_adopted: beat != NO_SLOT && self.beats.get(beat).is_adopted,
            deadlines_ms: self.beat_deadlines_ms(link),
            instances: publication.value.entries.as_slice().len(),
            hidden: stamp.map_or(0, |stamp| stamp.hidden_count as usize),
        })
    }

    /// Return the records of an owner, or none if the owner is this node.
    pub(super) fn links_of_other(&self, owner: (&str, u64)) -> Vec<u32> {
        let Some(distro) = self.distro.as_deref() else { return Vec::new() };
        let slot = distro.owners.find(owner).filter(|slot| *slot != THIS_NODE);
        slot.map(|slot| distro.links_of(slot).collect()).unwrap_or_default()
    }
}
