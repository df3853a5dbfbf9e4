//! Drops the publications of a lost owner whose clients have registered everything again.
//!
//! Each node drops its copy when it sees both registrations. A node that looks only after the client's next write keeps
//! the copy, and lists what that write has left out. So the client's node remembers the drop, and sends a removal then.

use super::super::Registry;
use super::super::model::Publisher;
use super::removals::Removal;
use std::collections::BTreeMap;

/// How long a drop is remembered. With the default grace period, other nodes keep their copies for 45 s at most.
const REPLACED_MS: u64 = 60_000;

/// The removals of publications that this node has lately dropped. `removed_ms` is the time of the drop.
#[derive(Debug, Default)]
pub(super) struct Replaced {
    /// By the publication of the client's connection to this node.
    by_successor: BTreeMap<u32, Vec<Removal>>,
    /// Those whose successor has left out an instance.
    due: Vec<Removal>,
}

impl Replaced {
    pub(super) fn is_empty(&self) -> bool {
        self.by_successor.is_empty()
    }

    /// Note that a successor loses an instance.
    pub(super) fn note_omission(&mut self, successor: u32) {
        self.due.extend(self.by_successor.remove(&successor).into_iter().flatten());
    }

    /// Forget a removed publication. A closed connection withdraws nothing: its client may have moved again.
    pub(super) fn forget(&mut self, successor: u32) {
        self.by_successor.remove(&successor);
    }

    /// Adjust times after the wall clock was set forward by `by_ms`, or back if negative.
    pub(super) fn clock_stepped(&mut self, by_ms: i64) {
        for removal in self.by_successor.values_mut().flatten().chain(&mut self.due) {
            removal.removed_ms = removal.removed_ms.saturating_add_signed(by_ms);
        }
    }
}

impl Registry {
    /// Remove the connections' publications of an earlier incarnation if all their instances were registered again.
    /// Otherwise these instances would appear again when the newer publications are removed. Return the number of
    /// removed records.
    pub fn distro_drop_replaced(&mut self, owner: (&str, u64), now_ms: u64) -> usize {
        let links = self.links_of_other(owner);
        let Some(distro) = self.distro.as_deref() else { return 0 };
        let is_replaced = |link: &u32| {
            let instances = self.publications.get(*link).value.entries.as_slice().len();
            let stamp = &distro.stamps[*link as usize];
            let is_hidden = instances > 0 && stamp.hidden_count as usize == instances;
            self.is_remote(*link) && is_hidden && distro.may_follow(*link, stamp.followed_ms)
        };
        let replaced: Vec<u32> = links.into_iter().filter(is_replaced).collect();
        replaced.iter().for_each(|link| self.note_replaced(*link, now_ms));
        self.discard_publications(&replaced, now_ms);
        replaced.len()
    }

    fn note_replaced(&mut self, link: u32, now_ms: u64) {
        let publisher = |of: u32| &self.publishers.get(self.publications.get(of).owner).publisher;
        let mut successors = self.duplicates(link);
        let may_follow =
            |of: u32| self.distro.as_deref().is_some_and(|it| it.may_follow(link, it.stamps[of as usize].came_ms));
        successors.retain(|of| matches!(publisher(*of), Publisher::Connection(_)) && may_follow(*of));
        for successor in successors {
            if let (Some(removal), Some(distro)) = (self.removal_for_owner(link, now_ms), &mut self.distro) {
                distro.moves.replaced.by_successor.entry(successor).or_default().push(removal);
            }
        }
    }

    /// Send the removals that are due. Forget old drops, and those of owners that answer again.
    pub(super) fn announce_replaced(&mut self, now_ms: u64) {
        let Some(distro) = self.distro.as_deref_mut() else { return };
        let Replaced { mut by_successor, mut due } = std::mem::take(&mut distro.moves.replaced);
        let counts = |it: &Removal| now_ms < it.removed_ms + REPLACED_MS && distro.is_absent(&it.owner);
        by_successor.values_mut().chain([&mut due]).for_each(|removals| removals.retain(counts));
        by_successor.retain(|_, removals| !removals.is_empty());
        let may_send = |it: &Removal| !distro.is_stopping && distro.has_ended(&it.owner, now_ms);
        let (sent, due): (Vec<_>, Vec<_>) = due.into_iter().partition(may_send);
        distro.moves.replaced = Replaced { by_successor, due };
        for removal in sent {
            distro.announce_removal(removal.key(&mut self.digester), Removal { removed_ms: now_ms, ..removal });
        }
    }
}
