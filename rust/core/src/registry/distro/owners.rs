//! The owners of all known records.

use super::super::digest::{Digest, Digester};
use super::super::links::id;
use super::error::DistroError;
use super::tree::Tree;
use crate::limits::{DISTRO_NODE_ID_BYTES_MAX, DISTRO_OWNERS_COUNT_MAX};
use slab::Slab;
use std::sync::Arc;

/// The slot of this incarnation of this node.
pub(super) const THIS_NODE: u32 = 0;

/// An incarnation of a node. Later incarnations of the same node compare greater.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct OwnerName {
    pub(super) node_id: Box<str>,
    pub(super) incarnation: u64,
}

impl OwnerName {
    pub(super) fn is(&self, (node_id, incarnation): (&str, u64)) -> bool {
        (&*self.node_id, self.incarnation) == (node_id, incarnation)
    }
}

/// An owner and the totals of its records.
#[derive(Debug)]
pub(super) struct Owner {
    pub(super) name: Arc<OwnerName>,
    pub(super) hash: Digest,
    pub(super) tree: Tree,
    pub(super) records: usize,
    pub(super) instances: usize,
    /// For this node: the revision of the last change. For others: the highest known revision.
    pub(super) revision: u64,
    /// Wall time of the last change on this node.
    pub(super) changed_ms: u64,
    /// Until this time it has certainly served its clients; 0 if it has never answered.
    pub(super) answered_ms: u64,
}

/// All owners. This node is the first one.
#[derive(Debug)]
pub(super) struct Owners(Slab<Owner>);

impl Owners {
    pub(super) fn new(node_id: &str, incarnation: u64, digester: &mut Digester) -> Result<Self, DistroError> {
        let mut owners = Self(Slab::new());
        owners.insert((node_id, incarnation), digester)?;
        Ok(owners)
    }

    /// Adjust times after the wall clock was set forward by `by_ms`, or back if negative.
    pub(super) fn clock_stepped(&mut self, by_ms: i64) {
        for (_, owner) in self.0.iter_mut().filter(|(_, owner)| owner.answered_ms > 0) {
            owner.answered_ms = owner.answered_ms.saturating_add_signed(by_ms);
        }
    }

    /// A linear search is enough: the owners are the cluster members and a few earlier incarnations.
    pub(super) fn find(&self, name: (&str, u64)) -> Option<u32> {
        self.0.iter().find(|(_, owner)| owner.name.is(name)).map(|(slot, _)| id(slot))
    }

    fn insert(&mut self, (node_id, incarnation): (&str, u64), digester: &mut Digester) -> Result<u32, DistroError> {
        if node_id.len() > DISTRO_NODE_ID_BYTES_MAX {
            return Err(DistroError::NodeIdTooLong(node_id.len()));
        }
        if self.0.len() >= DISTRO_OWNERS_COUNT_MAX {
            return Err(DistroError::TooManyOwners);
        }
        let owner = Owner {
            name: Arc::new(OwnerName { node_id: node_id.into(), incarnation }),
            hash: digester.owner(node_id, incarnation),
            tree: Tree::default(),
            records: 0,
            instances: 0,
            revision: 0,
            changed_ms: 0,
            answered_ms: 0,
        };
        Ok(id(self.0.insert(owner)))
    }

    pub(super) fn find_or_insert(&mut self, name: (&str, u64), digester: &mut Digester) -> Result<u32, DistroError> {
        self.find(name).map_or_else(|| self.insert(name, digester), Ok)
    }

    pub(super) fn slots(&self) -> impl Iterator<Item = u32> {
        self.0.iter().map(|(slot, _)| id(slot))
    }

    /// Return how many more owners can be added.
    pub(super) fn free_count(&self) -> usize {
        DISTRO_OWNERS_COUNT_MAX - self.0.len()
    }

    /// Remove an owner without records. It must not be this node.
    pub(super) fn remove(&mut self, slot: u32) {
        debug_assert!(
            slot != THIS_NODE && self.get(slot).records == 0,
            "only other owners without records can be removed"
        );
        self.0.remove(slot as usize);
    }

    pub(super) fn get(&self, slot: u32) -> &Owner {
        &self.0[slot as usize]
    }

    pub(super) fn get_mut(&mut self, slot: u32) -> &mut Owner {
        &mut self.0[slot as usize]
    }

    /// Return this node, then the others sorted by name.
    pub(super) fn in_order(&self) -> Vec<&Owner> {
        let mut owners: Vec<_> = self.0.iter().map(|(_, owner)| owner).collect();
        owners[1..].sort_unstable_by(|one, other| one.name.cmp(&other.name));
        owners
    }
}
