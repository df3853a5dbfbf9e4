//! Shows only the newest publication if several owners have the same instance.
//!
//! When a client reconnects to another node, or registers again after a restart of its node, its old publication still
//! exists for a while on all nodes. Then there are two records with the same ip, port and cluster. The later
//! registration wins: the one with the higher wall time, or with the greater owner name if the times are equal. The
//! instance therefore stays in the list, and the list does not change when the old record is removed.
//!
//! Publications of two connections to the same node are both shown, as without a cluster. So are those of two
//! workers of which only one is ready: the other one must not hide it.

use super::super::Registry;
use super::super::history::Place;
use super::super::links::Links;
use super::super::publication::{Entry, Publication, shown_digest};
use super::Distro;
use super::owners::{OwnerName, THIS_NODE};
use super::record::DigestChange;
use super::stamp::Stamp;

/// Return the entries of a publication that are not hidden by a newer publication of another owner.
pub(in super::super) fn visible<'a>(
    publications: &'a Links<Publication>,
    distro: Option<&'a Distro>,
    link: u32,
) -> impl DoubleEndedIterator<Item = &'a Entry> {
    let hiding = distro.filter(|distro| distro.stamps.get(link as usize).is_some_and(|stamp| stamp.hidden_count > 0));
    // A publication has fewer than 2^32 entries.
    let is_visible = move |at: usize| hiding.is_none_or(|distro| !distro.hidden.contains(&(link, at as u32)));
    let entries = publications.get(link).value.entries.as_slice().iter().enumerate();
    entries.filter(move |(at, _)| is_visible(*at)).map(|(_, entry)| entry)
}

impl Registry {
    /// Update which entries of duplicate instances are hidden. Return the effect on the digest of the service's
    /// instance list, without the entries of `link`, which the caller handles.
    pub(super) fn update_visibility(&mut self, link: Option<u32>) -> DigestChange {
        let (mut change, mut switched) = (DigestChange::default(), Vec::new());
        let Some(distro) = &mut self.distro else { return change };
        for hash in distro.instance_index.take_changed_duplicates() {
            let mut rest = distro.instance_index.of(hash);
            while let Some(first) = rest.first().copied() {
                let is_not_ready = |(of, at): (u32, u32)| {
                    self.publications.get(of).value.entries.as_slice()[at as usize].instance.is_not_ready()
                };
                let is_same = |entry: &(u32, u32)| {
                    same_instance(&self.publications, first, *entry) && is_not_ready(first) == is_not_ready(*entry)
                };
                let (group, others): (Vec<_>, Vec<_>) = rest.into_iter().partition(is_same);
                let newest = group.iter().max_by_key(|(of, _)| distro.rank(*of));
                let winner = newest.map(|(of, _)| distro.stamps[*of as usize].owner);
                let shown = group.iter().map(|(of, _)| &distro.stamps[*of as usize]);
                let came_ms = shown.filter(|stamp| Some(stamp.owner) == winner).map(|stamp| stamp.came_ms).max();
                for (of, at) in group {
                    let stamp = &mut distro.stamps[of as usize];
                    let hide = Some(stamp.owner) != winner;
                    stamp.followed_ms = stamp.followed_ms.max(came_ms.filter(|_| hide).unwrap_or(0));
                    if !distro.set_hidden((of, at), hide) || Some(of) == link {
                        continue;
                    }
                    let publication = self.publications.get(of);
                    let entry = std::iter::once(&publication.value.entries.as_slice()[at as usize]);
                    let digest = match &self.services.get(publication.subject).service_metadata {
                        None => shown_digest(entry),
                        Some(service_metadata) => service_metadata.shown_digest(entry, &mut self.digester),
                    };
                    switched.push((of, hide, digest));
                }
                rest = others;
            }
        }
        for (of, hide, digest) in switched {
            let side = if hide { &mut change.removed } else { &mut change.added };
            *side = *side + self.placed(of, digest);
        }
        change
    }

    /// Return the publications that have the instance at a place, also hidden ones.
    pub(in super::super) fn links_at(&self, service: u32, place: &Place) -> Vec<u32> {
        let has_place = |link: &u32| self.instances_in(*link).any(|instance| place.is(instance));
        match &self.distro {
            Some(distro) => distro.instance_index.links_at(service, place).filter(has_place).collect(),
            None => self.publications.of_subject(service).filter(has_place).collect(),
        }
    }

    /// Return the time of the newest registration by another owner of any instance in this publication.
    pub(super) fn newest_duplicate_ms(&self, link: u32) -> Option<u64> {
        let distro = self.distro.as_deref()?;
        let is_duplicate = |of: u32| of != link && distro.stamps[of as usize].owner != THIS_NODE;
        let duplicates =
            distro.instance_index.changed_duplicates().into_iter().flat_map(|hash| distro.instance_index.of(hash));
        duplicates.filter(|(of, _)| is_duplicate(*of)).map(|(of, _)| distro.stamps[of as usize].published_ms).max()
    }
}

impl Distro {
    /// Return the value that decides between publications of the same instance.
    fn rank(&self, link: u32) -> (u64, &OwnerName) {
        let Stamp { published_ms, owner, .. } = self.stamps[link as usize];
        (published_ms, &self.owners.get(owner).name)
    }

    /// Hide or show an entry. Return whether this changed it.
    fn set_hidden(&mut self, (link, at): (u32, u32), hide: bool) -> bool {
        let count = &mut self.stamps[link as usize].hidden_count;
        if hide {
            let is_new = self.hidden.insert((link, at));
            *count += u32::from(is_new);
            return is_new;
        }
        let was_hidden = *count > 0 && self.hidden.remove(&(link, at));
        *count -= u32::from(was_hidden);
        was_hidden
    }

    /// Mark all entries of a publication as visible. Return whether any was hidden.
    pub(super) fn clear_hidden(&mut self, link: u32, entries_count: usize) -> bool {
        let hidden_count = std::mem::take(&mut self.stamps[link as usize].hidden_count);
        if hidden_count > 0 {
            for at in 0..super::super::links::id(entries_count) {
                self.hidden.remove(&(link, at));
            }
        }
        hidden_count > 0
    }
}

/// Return whether two entries have the same service, ip, port and cluster.
pub(super) fn same_instance(publications: &Links<Publication>, one: (u32, u32), other: (u32, u32)) -> bool {
    let of = |(link, at): (u32, u32)| {
        let publication = publications.get(link);
        let instance = &publication.value.entries.as_slice()[at as usize].instance;
        (publication.subject, &instance.ip, instance.port, instance.cluster.as_str())
    };
    of(one) == of(other)
}
