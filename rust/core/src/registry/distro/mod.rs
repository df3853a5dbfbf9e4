//! Replicates ephemeral publications between the nodes of a cluster.
//!
//! A **record** is the publication of one publisher in one service. It belongs to one **owner**: an incarnation of a
//! node, which is the node's id and a number that increases with every start. Only the owner changes the record. The
//! record of a connection never changes its owner. The record of an address with heartbeats can be taken over by
//! another node, which increases the epoch of the record. Each record has a **version**, and the newer version wins,
//! whatever the order of arrival. A **removal** is kept for a while with its version, so that a late message does not
//! restore the removed record.
//!
//! The records of each owner have a digest: a tree of sums of keyed hashes with two levels below the root. It lets two
//! nodes find their differences with little traffic. Removals are not part of the digest.
//!
//! A standalone node also keeps records, so that it can save them and restore them after a restart. It computes no
//! digests, because no other node compares them. It checks for duplicate instances only while it has records of an
//! earlier incarnation.

mod apply;
mod awareness;
mod batch;
mod differences;
mod error;
mod hash;
mod instance_index;
mod lost;
mod moves;
mod outgoing;
mod owners;
mod ownership;
mod record;
mod rekey;
mod removals;
mod replaced;
mod rules;
mod stamp;
mod tree;
mod visibility;

pub use apply::Applied;
pub use differences::Differences;
pub use error::DistroError;
pub use ownership::{OwnerView, PublisherName, PublisherView};
pub(super) use record::{BeforeChange, Cause, DigestChange};
pub(super) use removals::EXPLICIT_REMOVAL;
pub(super) use visibility::visible;

use super::Registry;
use awareness::Awareness;
use foldhash::fast::FixedState;
use hashbrown::HashSet;
use instance_index::InstanceIndex;
use moves::Moves;
use outgoing::Changes;
use owners::{Owners, THIS_NODE};
use removals::Removals;
use stamp::Stamp;

/// The replication state of the publications.
#[derive(Debug)]
pub(super) struct Distro {
    owners: Owners,
    /// By publication. The revision is 0 if the publication does not exist or is not a record.
    stamps: Vec<Stamp>,
    /// The estimated size of all records in batches.
    records_bytes: usize,
    removals: Removals,
    /// Changes of this node's records that the caller has not taken yet.
    changes: Changes,
    instance_index: InstanceIndex,
    /// Entries (publication and index) that are hidden by a newer publication of the same instance.
    hidden: HashSet<(u32, u32), FixedState>,
    moves: Moves,
    awareness: Awareness,
    /// The other owners that answer; `None` until the caller has reported them.
    present: Option<Vec<(String, u64)>>,
    /// The members that count as ended, by id.
    ended: Vec<String>,
    /// This node is about to stop.
    is_stopping: bool,
    /// No other node compares records with this one.
    is_standalone: bool,
}

impl Registry {
    /// Start the replication of ephemeral publications. This node owns its records under the given id and incarnation.
    ///
    /// # Errors
    /// If replication has started already, if there are ephemeral publishers, or if the id is too long.
    pub fn distro_open(&mut self, node_id: &str, incarnation: u64) -> Result<(), DistroError> {
        self.open_records(node_id, incarnation, false)
    }

    /// Start to record changes on a standalone node. This is like `distro_open`, but without digests.
    ///
    /// # Errors
    /// The same as `distro_open`.
    pub fn distro_open_standalone(&mut self, node_id: &str, incarnation: u64) -> Result<(), DistroError> {
        self.open_records(node_id, incarnation, true)
    }

    fn open_records(&mut self, node_id: &str, incarnation: u64, is_standalone: bool) -> Result<(), DistroError> {
        let [connections, addresses, _] = self.publishers.counts;
        if self.distro.is_some() || connections + addresses > 0 {
            return Err(DistroError::TooLate);
        }
        self.distro = Some(Box::new(Distro {
            owners: Owners::new(node_id, incarnation, &mut self.digester)?,
            stamps: Vec::new(),
            records_bytes: 0,
            removals: Removals::default(),
            changes: Changes::default(),
            instance_index: InstanceIndex::new(self.names),
            hidden: HashSet::default(),
            moves: Moves::default(),
            awareness: Awareness::default(),
            present: None,
            ended: Vec::new(),
            is_stopping: false,
            is_standalone,
        }));
        Ok(())
    }

    /// Return whether this node is about to stop. The instances of connections that close now have not left.
    pub fn distro_is_stopping(&self) -> bool {
        self.distro.as_ref().is_some_and(|distro| distro.is_stopping)
    }

    /// Stop recording changes because this node is about to stop. Its connections will close, but other nodes must keep
    /// their records until the clients have connected to another node.
    pub fn distro_prepare_stop(&mut self) {
        if let Some(distro) = &mut self.distro {
            distro.is_stopping = true;
        }
    }
}

impl Distro {
    /// Return the stamp of a publication, or `None` if it is not a record.
    fn stamp(&self, link: u32) -> Option<&Stamp> {
        self.stamps.get(link as usize).filter(|stamp| stamp.revision != 0)
    }

    /// Return the node id of an owner.
    pub(super) fn node_id_of(&self, owner: u32) -> &str {
        &self.owners.get(owner).name.node_id
    }

    /// Return the node id and the incarnation of the owner of a publication, or `None` if it is not a record.
    pub(super) fn owner_of(&self, link: u32) -> Option<(&str, u64)> {
        let name = &self.owners.get(self.stamp(link)?.owner).name;
        Some((&name.node_id, name.incarnation))
    }

    /// Return the publications that are records of an owner.
    fn links_of(&self, owner: u32) -> impl Iterator<Item = u32> {
        let stamps = self.stamps.iter().enumerate();
        let of_owner = stamps.filter(move |(_, stamp)| stamp.revision != 0 && stamp.owner == owner);
        of_owner.map(|(link, _)| super::links::id(link))
    }

    /// Adjust times after the wall clock was set forward by `by_ms`, or back if negative.
    pub(super) fn clock_stepped(&mut self, by_ms: i64) {
        let times = self.stamps.iter_mut().flat_map(|stamp| [&mut stamp.came_ms, &mut stamp.followed_ms]);
        times.filter(|time_ms| **time_ms > 0).for_each(|time_ms| *time_ms = time_ms.saturating_add_signed(by_ms));
        self.owners.clock_stepped(by_ms);
        self.removals.clock_stepped(by_ms);
        self.moves.clock_stepped(by_ms);
        self.awareness.clock_stepped(by_ms);
    }

    /// Release memory after most records were removed.
    pub(super) fn shrink(&mut self) {
        let used = self.stamps.iter().rposition(|stamp| stamp.revision != 0).map_or(0, |last| last + 1);
        if super::links::is_sparse(used, self.stamps.capacity()) {
            self.stamps.truncate(used);
            self.stamps.shrink_to_fit();
        }
        self.instance_index.shrink();
    }

    /// Return whether a publication is a record of this node.
    fn is_own(&self, link: u32) -> bool {
        self.stamp(link).is_some_and(|stamp| stamp.owner == THIS_NODE)
    }
}

#[cfg(test)]
mod tests;
