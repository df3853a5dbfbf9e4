//! Keeps the instances of clients that move to another node: this node has asked them to, or it was paused.
//!
//! Nacos clients close their old connection before they register again, up to 3 s later. Their instances stay listed
//! until then, or until the grace period ends. The clients of a standalone node return to that node.
//!
//! Workers may share an address. So only a publication that came after the move began can be that of the moved client.

use super::super::Registry;
use super::super::history::{Actor, Place, Reason};
use super::super::model::{Publisher, PublisherRef};
use super::Distro;
use super::owners::THIS_NODE;
use super::record::Cause;
use super::removals::EXPLICIT_REMOVAL;
use super::replaced::Replaced;
use super::visibility::same_instance;
use crate::limits::DISTRO_MOVED_MS;
use std::collections::{BTreeMap, BTreeSet};

/// The redirected clients, and their publications after they have closed their connections.
#[derive(Debug, Default)]
pub(super) struct Moves {
    /// How long publications are kept; 0: not at all.
    grace_ms: u64,
    /// How long they are kept from the start of a pause, if that is longer.
    pause_grace_ms: u64,
    /// By connection.
    redirected: BTreeMap<u64, Redirect>,
    /// By publication.
    kept: BTreeMap<u32, Kept>,
    /// Publications of other owners with the instances that were withdrawn here since their last answer.
    pub(super) withdrawn: BTreeMap<u32, BTreeSet<Place>>,
    pub(super) replaced: Replaced,
}

#[derive(Debug, Clone, Copy)]
struct Redirect {
    began_ms: u64,
    /// When this node no longer expects the client to leave. `None` until the next check of the time.
    until_ms: Option<u64>,
}

#[derive(Debug, Clone, Copy)]
struct Kept {
    began_ms: u64,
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

    /// Set for how long the other nodes keep the instances of this one while it is paused.
    pub fn distro_set_pause_grace(&mut self, grace_ms: u64) {
        if let Some(distro) = &mut self.distro {
            distro.moves.pause_grace_ms = grace_ms;
        }
    }

    /// Keep the instances of a connection if it closes soon, because its client was asked to connect to another node.
    pub fn distro_expect_move(&mut self, connection: u64, now_ms: u64) {
        let Some(distro) = self.distro.as_deref_mut().filter(|distro| distro.moves.grace_ms > 0) else { return };
        distro.moves.redirected.entry(connection).or_insert(Redirect { began_ms: now_ms, until_ms: None }).until_ms =
            None;
        for link in self.links_of_connection(connection) {
            self.move_drained(link, now_ms);
        }
    }

    /// Return whether the client of a publication is on its way to another node.
    pub(in super::super) fn is_moving(&self, link: u32) -> bool {
        let Some(distro) = self.distro.as_deref() else { return false };
        let publisher = &self.publishers.get(self.publications.get(link).owner).publisher;
        distro.moves.kept.contains_key(&link)
            || matches!(publisher, Publisher::Connection(id) if distro.moves.redirected.contains_key(id))
    }

    /// Remove the publications of a closed connection, except those that are kept because the client is moving.
    pub fn close_connection(&mut self, connection: u64, now_ms: u64) {
        let moving = self.take_move(connection, now_ms);
        for link in self.links_of_connection(connection) {
            let kept = moving.filter(|it| !self.is_replaced(link, it.began_ms));
            match (&mut self.distro, kept) {
                (Some(distro), _) if distro.moves.kept.contains_key(&link) => {}
                (Some(distro), Some(kept)) => {
                    distro.moves.kept.insert(link, kept);
                }
                _ => self.remove_moved(link, now_ms),
            }
        }
        self.remove_idle_connection(connection);
    }

    /// Return when the client of a closed connection may register elsewhere, or `None` if it is not moving.
    fn take_move(&mut self, connection: u64, now_ms: u64) -> Option<Kept> {
        let distro = self.distro.as_deref_mut().filter(|distro| distro.moves.grace_ms > 0)?;
        let grace_ms = distro.moves.grace_ms;
        let redirected = distro.moves.redirected.remove(&connection);
        if let Some(Redirect { began_ms, .. }) = redirected.filter(|it| it.until_ms.is_none_or(|ms| now_ms < ms)) {
            return Some(Kept { began_ms, due_ms: now_ms.saturating_add(grace_ms), has_returned: false });
        }
        // The other nodes also count the grace period from the start of the pause.
        let paused_since_ms = distro.awareness.paused_since_ms(now_ms)?;
        let mut due_ms = paused_since_ms.saturating_add(grace_ms.max(distro.moves.pause_grace_ms));
        if distro.is_standalone {
            due_ms = now_ms.saturating_add(grace_ms); // until now, the client had no node to register at
        }
        Some(Kept { began_ms: distro.awareness.within_pause_ms(paused_since_ms), due_ms, has_returned: false })
    }

    /// Remove kept publications whose clients have registered again or have not returned in time. Return the number of
    /// the latter. Only a current node can know that a client has not returned. Call this every second.
    pub fn distro_end_moves(&mut self, now_ms: u64) -> usize {
        self.remove_withdrawn(now_ms);
        self.announce_replaced(now_ms);
        let Some(distro) = self.distro.as_deref_mut() else { return 0 };
        let grace_ms = distro.moves.grace_ms;
        distro.moves.redirected.retain(|_, it| now_ms < *it.until_ms.get_or_insert(now_ms.saturating_add(grace_ms)));
        let is_current = distro.awareness.is_current(now_ms);
        let mut ended = Vec::new();
        let mut lost = 0;
        for (link, kept) in &mut distro.moves.kept {
            let stamp = &distro.stamps[*link as usize];
            if stamp.followed_ms >= kept.began_ms && !kept.has_returned {
                // The other nodes must receive the new registration before the removal of the old one.
                (kept.due_ms, kept.has_returned) = (now_ms.saturating_add(DISTRO_MOVED_MS), true);
            }
            let is_deregistered = kept.has_returned && stamp.hidden_count == 0;
            if is_deregistered || (now_ms >= kept.due_ms && (kept.has_returned || is_current)) {
                lost += usize::from(!kept.has_returned);
                ended.push((*link, kept.has_returned));
            }
        }
        for (link, has_returned) in ended {
            if has_returned {
                self.remove_moved(link, now_ms);
            } else {
                self.recorded(Actor::new(Reason::NotReturned), now_ms, |registry| registry.remove_moved(link, now_ms));
            }
        }
        lost
    }

    /// Answer a removal that another node has written in the name of this one. It ends the wait for a moving client.
    /// The record of an open connection is sent again, in a newer version than the removal.
    pub(super) fn answer_removal(&mut self, link: u32, revision: u64, now_ms: u64) {
        let Some(distro) = self.distro.as_deref_mut() else { return };
        if let Some(kept) = distro.moves.kept.get_mut(&link) {
            (kept.due_ms, kept.has_returned) = (now_ms, true);
        } else if distro.is_own(link) && revision.saturating_sub(1) <= distro.owners.get(THIS_NODE).revision {
            let own = distro.owners.get_mut(THIS_NODE);
            own.revision = own.revision.max(revision);
            let before = self.begin_change(link);
            self.finish_change(link, before, Cause::Confirmed, now_ms);
        }
    }

    /// Remove kept publications with an instance of this new publication: the client has connected to this node again.
    pub(in super::super) fn replace_kept(&mut self, link: u32, now_ms: u64) {
        let Some(distro) = self.distro.as_deref().filter(|distro| !distro.moves.kept.is_empty()) else { return };
        let mut replaced = self.duplicates(link);
        replaced.retain(|of| distro.moves.kept.contains_key(of));
        for link in replaced {
            self.remove_moved(link, now_ms);
        }
    }

    /// Return whether the client has registered an instance of this publication again, here or at another node.
    fn is_replaced(&self, link: u32, began_ms: u64) -> bool {
        let Some(distro) = self.distro.as_deref() else { return false };
        let Some(stamp) = distro.stamp(link) else { return false };
        let is_newer = |of: &u32| {
            let other = &distro.stamps[*of as usize];
            other.owner == THIS_NODE && other.revision > stamp.revision && other.came_ms >= began_ms
        };
        stamp.followed_ms >= began_ms || self.duplicates(link).iter().any(is_newer)
    }

    /// Return the other publications with an instance of this one.
    pub(super) fn duplicates(&self, link: u32) -> Vec<u32> {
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

    /// Send the registrations that hide a publication ahead of its removal. A node with a broken link to their owner may
    /// not have them yet.
    fn pass_on_replacements(&mut self, link: u32) {
        let is_shared = |distro: &&Distro| !distro.is_standalone && !distro.is_stopping;
        let stamp = self.distro.as_deref().filter(is_shared).and_then(|distro| distro.stamp(link));
        if stamp.is_none_or(|stamp| stamp.hidden_count == 0) {
            return;
        }
        let mut replacements = self.duplicates(link);
        // One that is hidden itself would return at nodes that have already dropped it.
        replacements.retain(|of| self.is_listed(*of));
        if let Some(distro) = self.distro.as_deref_mut() {
            replacements.into_iter().for_each(|replacement| distro.changes.pass_on(replacement));
        }
    }

    fn remove_moved(&mut self, link: u32, now_ms: u64) {
        self.pass_on_replacements(link);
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
    /// Return whether a publication was to be removed before `moment_ms`.
    pub(super) fn has_due_before(&self, moment_ms: u64) -> bool {
        self.kept.values().any(|kept| kept.due_ms < moment_ms)
    }

    /// Forget a removed publication.
    pub(super) fn forget(&mut self, link: u32) {
        self.kept.remove(&link);
        self.withdrawn.remove(&link);
        self.replaced.forget(link);
    }

    /// Adjust times after the wall clock was set forward by `by_ms`, or back if negative.
    pub(super) fn clock_stepped(&mut self, by_ms: i64) {
        let waits = self.redirected.values_mut().flat_map(|it| it.until_ms.iter_mut().chain([&mut it.began_ms]));
        let times = waits.chain(self.kept.values_mut().flat_map(|kept| [&mut kept.began_ms, &mut kept.due_ms]));
        times.for_each(|time_ms| *time_ms = time_ms.saturating_add_signed(by_ms));
        self.replaced.clock_stepped(by_ms);
    }
}
