//! Keeps the instances of clients that this node has asked to connect to another one.
//!
//! Nacos clients close their old connection before they register again, up to 3 s later. Their instances stay listed
//! until then, or until the grace period ends. A standalone node has no other node for its clients and keeps nothing.

use super::super::Registry;
use super::super::model::{Publisher, PublisherRef};
use super::owners::THIS_NODE;
use super::removals::EXPLICIT_REMOVAL;
use super::visibility::same_instance;
use crate::limits::DISTRO_MOVED_MS;
use std::collections::BTreeMap;

/// The redirected clients, and their publications after they have closed their connections.
#[derive(Debug, Default)]
pub(super) struct Moves {
    /// How long publications are kept; 0: not at all.
    grace_ms: u64,
    /// By connection: when this node no longer expects the client to leave. `None` until the next check of the time.
    redirected: BTreeMap<u64, Option<u64>>,
    /// By publication.
    kept: BTreeMap<u32, Kept>,
}

#[derive(Debug, Clone, Copy)]
struct Kept {
    due_ms: u64,
    /// The client has registered at another node.
    has_returned: bool,
}

impl Registry {
    /// Set for how long the instances of redirected clients are kept after their connections have closed.
    pub fn distro_set_move_grace(&mut self, grace_ms: u64) {
        if let Some(distro) = &mut self.distro {
            distro.moves.grace_ms = grace_ms;
        }
    }

    /// Keep the instances of a connection if it closes soon, because its client was asked to connect to another node.
    pub fn distro_expect_move(&mut self, connection: u64) {
        let links = self.links_of_connection(connection);
        let Some(distro) = self.distro.as_deref_mut().filter(|distro| distro.moves.grace_ms > 0) else { return };
        distro.moves.redirected.insert(connection, None);
        for link in links {
            let stamp = &mut distro.stamps[link as usize];
            stamp.was_hidden = stamp.hidden_count > 0;
        }
    }

    /// Remove the publications of a closed connection, except those that are kept because the client is moving.
    pub fn close_connection(&mut self, connection: u64, now_ms: u64) {
        let redirected = self.distro.as_deref_mut().and_then(|distro| distro.moves.redirected.remove(&connection));
        let is_moving = redirected.is_some_and(|until_ms| until_ms.is_none_or(|until_ms| now_ms < until_ms));
        for link in self.links_of_connection(connection) {
            let is_to_keep = is_moving && !self.is_replaced(link);
            match &mut self.distro {
                Some(distro) if distro.moves.kept.contains_key(&link) => {}
                Some(distro) if is_to_keep => {
                    let due_ms = now_ms.saturating_add(distro.moves.grace_ms);
                    distro.moves.kept.insert(link, Kept { due_ms, has_returned: false });
                }
                _ => self.remove_moved(link, now_ms),
            }
        }
        self.remove_idle_connection(connection);
    }

    /// Remove kept publications whose clients have registered again or have not returned in time. Return the number of
    /// the latter. Call this every second.
    pub fn distro_end_moves(&mut self, now_ms: u64) -> usize {
        let Some(distro) = self.distro.as_deref_mut() else { return 0 };
        let grace_ms = distro.moves.grace_ms;
        distro.moves.redirected.retain(|_, until_ms| now_ms < *until_ms.get_or_insert(now_ms.saturating_add(grace_ms)));
        let mut ended = Vec::new();
        let mut lost = 0;
        for (link, kept) in &mut distro.moves.kept {
            let stamp = &distro.stamps[*link as usize];
            if stamp.was_hidden && !kept.has_returned {
                // The other nodes must receive the new registration before the removal of the old one.
                *kept = Kept { due_ms: now_ms.saturating_add(DISTRO_MOVED_MS), has_returned: true };
            }
            let is_deregistered = kept.has_returned && stamp.hidden_count == 0;
            if is_deregistered || now_ms >= kept.due_ms {
                lost += usize::from(!kept.has_returned);
                ended.push(*link);
            }
        }
        for link in ended {
            self.remove_moved(link, now_ms);
        }
        lost
    }

    /// Remove kept publications with an instance of this publication: the client has connected to this node again.
    pub(in super::super) fn replace_kept(&mut self, link: u32, now_ms: u64) {
        let Some(distro) = self.distro.as_deref().filter(|distro| !distro.moves.kept.is_empty()) else { return };
        let mut replaced = self.duplicates(link);
        replaced.retain(|of| distro.moves.kept.contains_key(of));
        for link in replaced {
            self.remove_moved(link, now_ms);
        }
    }

    /// Return whether the client has registered an instance of this publication again, here or at another node.
    fn is_replaced(&self, link: u32) -> bool {
        let Some(distro) = self.distro.as_deref() else { return false };
        let Some(stamp) = distro.stamp(link) else { return false };
        let is_newer = |of: &u32| {
            let other = &distro.stamps[*of as usize];
            other.owner == THIS_NODE && other.revision > stamp.revision
        };
        stamp.was_hidden || self.duplicates(link).iter().any(is_newer)
    }

    /// Return the other publications with an instance of this one.
    fn duplicates(&self, link: u32) -> Vec<u32> {
        let Some(distro) = self.distro.as_deref() else { return Vec::new() };
        let publication = self.publications.get(link);
        let mut found = Vec::new();
        for (entry, at) in publication.value.entries.as_slice().iter().zip(0..) {
            let same = distro.instance_index.same_hash(publication.subject, &entry.instance).into_iter();
            let same = same.filter(|other| other.0 != link && same_instance(&self.publications, (link, at), *other));
            found.extend(same.map(|(of, _)| of));
        }
        found.sort_unstable();
        found.dedup();
        found
    }

    fn links_of_connection(&self, connection: u64) -> Vec<u32> {
        let owner = self.publishers.find(PublisherRef::Connection(connection));
        owner.map(|owner| self.publications.of_owner(owner).collect()).unwrap_or_default()
    }

    fn remove_moved(&mut self, link: u32, now_ms: u64) {
        let owner = self.remove_publication(link, EXPLICIT_REMOVAL, now_ms);
        if let Publisher::Connection(connection) = self.publishers.get(owner).publisher {
            self.remove_idle_connection(connection);
        }
    }

    fn remove_idle_connection(&mut self, connection: u64) {
        let owner = self.publishers.find(PublisherRef::Connection(connection));
        if let Some(owner) = owner.filter(|owner| !self.publications.owner_has_links(*owner)) {
            self.remove_publisher(owner);
        }
    }
}

impl Moves {
    /// Forget a removed publication.
    pub(super) fn forget(&mut self, link: u32) {
        self.kept.remove(&link);
    }

    /// Adjust times after the wall clock was set forward by `by_ms`, or back if negative.
    pub(super) fn clock_stepped(&mut self, by_ms: i64) {
        let times = self.redirected.values_mut().flatten().chain(self.kept.values_mut().map(|kept| &mut kept.due_ms));
        times.for_each(|time_ms| *time_ms = time_ms.saturating_add_signed(by_ms));
    }
}
