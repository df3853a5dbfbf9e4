//! Links between an owner and a subject, each with a value: publications, subscriptions, listeners of configurations.
//!
//! Owners and subjects are small dense ids. Every link is in two linked lists, one of its owner and one of its subject.
//! The list pointers are stored in the links, so an empty list costs four bytes, and removal is O(1) and keeps the
//! order.

use foldhash::fast::FixedState;
use hashbrown::HashTable;
use slab::Slab;
use std::hash::BuildHasher;

/// Marks the end of a list.
const END: u32 = u32::MAX;

/// The neighbors of a link in one list.
#[derive(Debug, Clone, Copy)]
struct Neighbors {
    newer: u32,
    older: u32,
}

#[derive(Debug)]
pub(crate) struct Link<T> {
    pub(crate) owner: u32,
    pub(crate) subject: u32,
    neighbors: [Neighbors; 2],
    pub(crate) value: T,
}

impl<T> Link<T> {
    fn side(&self, side: Side) -> u32 {
        [self.owner, self.subject][side as usize]
    }
}

/// Selects one of the two lists of a link.
#[derive(Debug, Clone, Copy)]
enum Side {
    Owner,
    Subject,
}

/// All links of one kind.
#[derive(Debug)]
pub(crate) struct Links<T> {
    links: Slab<Link<T>>,
    index: HashTable<u32>,
    /// The newest link of each owner and of each subject.
    newest: [Vec<u32>; 2],
    /// The number of links of each owner.
    owner_counts: Vec<u32>,
}

/// This process assigns the ids and clients cannot choose them, so a fixed hash function is safe here.
fn hash(owner: u32, subject: u32) -> u64 {
    FixedState::default().hash_one(u64::from(owner) << 32 | u64::from(subject))
}

/// Convert a slab key to the four bytes in which it is stored.
pub(crate) fn id(index: usize) -> u32 {
    u32::try_from(index).ok().filter(|id| *id != END).expect("fewer than 2^32 - 1 entries fit in memory")
}

/// Return whether a table is so empty that shrinking it is worth the copy.
pub(crate) fn is_sparse(used: usize, capacity: usize) -> bool {
    const SMALL: usize = 1024;
    capacity > SMALL && used < capacity / 4
}

impl<T> Default for Links<T> {
    fn default() -> Self {
        Self { links: Slab::new(), index: HashTable::new(), newest: [Vec::new(), Vec::new()], owner_counts: Vec::new() }
    }
}

impl<T> Links<T> {
    pub(crate) fn find(&self, owner: u32, subject: u32) -> Option<u32> {
        let links = &self.links;
        let is_it = |link: &u32| {
            let link = &links[*link as usize];
            (link.owner, link.subject) == (owner, subject)
        };
        self.index.find(hash(owner, subject), is_it).copied()
    }

    /// Add a link. The caller must check that it does not exist yet.
    pub(crate) fn insert(&mut self, owner: u32, subject: u32, value: T) -> u32 {
        let neighbors = [Neighbors { newer: END, older: END }; 2];
        let link = id(self.links.insert(Link { owner, subject, neighbors, value }));
        self.insert_into_list(link, Side::Owner);
        self.insert_into_list(link, Side::Subject);
        self.owner_counts.resize(self.newest[Side::Owner as usize].len(), 0);
        self.owner_counts[owner as usize] += 1;
        let links = &self.links;
        self.index.insert_unique(hash(owner, subject), link, |link| {
            let link = &links[*link as usize];
            hash(link.owner, link.subject)
        });
        link
    }

    pub(crate) fn remove(&mut self, link: u32) -> Link<T> {
        self.remove_from_list(link, Side::Owner);
        self.remove_from_list(link, Side::Subject);
        let removed = self.links.remove(link as usize);
        self.owner_counts[removed.owner as usize] -= 1;
        if let Ok(entry) = self.index.find_entry(hash(removed.owner, removed.subject), |other| *other == link) {
            entry.remove();
        }
        removed
    }

    /// Return the links of an owner, the newest first.
    pub(crate) fn of_owner(&self, owner: u32) -> impl Iterator<Item = u32> {
        self.list(owner, Side::Owner)
    }

    /// Return the links of a subject, the newest first.
    pub(crate) fn of_subject(&self, subject: u32) -> impl Iterator<Item = u32> {
        self.list(subject, Side::Subject)
    }

    /// Return whether an owner has any link.
    pub(crate) fn owner_has_links(&self, owner: u32) -> bool {
        self.newest(owner, Side::Owner) != END
    }

    pub(crate) fn count_of_owner(&self, owner: u32) -> usize {
        self.owner_counts.get(owner as usize).map_or(0, |count| *count as usize)
    }

    /// Return whether a subject has any link.
    pub(crate) fn subject_has_links(&self, subject: u32) -> bool {
        self.newest(subject, Side::Subject) != END
    }

    pub(crate) fn get(&self, link: u32) -> &Link<T> {
        &self.links[link as usize]
    }

    /// Like `get`, for a link that may have been removed. Another link may have its id by now.
    pub(crate) fn try_get(&self, link: u32) -> Option<&Link<T>> {
        self.links.get(link as usize)
    }

    pub(crate) fn value_mut(&mut self, link: u32) -> &mut T {
        &mut self.links[link as usize].value
    }

    pub(crate) fn len(&self) -> usize {
        self.links.len()
    }

    /// Release memory after most links were removed.
    pub(crate) fn shrink(&mut self) {
        if is_sparse(self.links.len(), self.links.capacity()) {
            self.links.shrink_to_fit();
            let links = &self.links;
            self.index.shrink_to_fit(|link| {
                let link = &links[*link as usize];
                hash(link.owner, link.subject)
            });
        }
    }

    fn newest(&self, of: u32, side: Side) -> u32 {
        self.newest[side as usize].get(of as usize).copied().unwrap_or(END)
    }

    fn list(&self, of: u32, side: Side) -> impl Iterator<Item = u32> {
        let existing = |link: u32| (link != END).then_some(link);
        let older = move |link: &u32| existing(self.links[*link as usize].neighbors[side as usize].older);
        std::iter::successors(existing(self.newest(of, side)), older)
    }

    fn insert_into_list(&mut self, link: u32, side: Side) {
        let of = self.links[link as usize].side(side) as usize;
        let newest = &mut self.newest[side as usize];
        if newest.len() <= of {
            newest.resize(of + 1, END);
        }
        let older = std::mem::replace(&mut newest[of], link);
        self.links[link as usize].neighbors[side as usize].older = older;
        if older != END {
            self.links[older as usize].neighbors[side as usize].newer = link;
        }
    }

    fn remove_from_list(&mut self, link: u32, side: Side) {
        let Neighbors { newer, older } = self.links[link as usize].neighbors[side as usize];
        if older != END {
            self.links[older as usize].neighbors[side as usize].newer = newer;
        }
        if newer != END {
            self.links[newer as usize].neighbors[side as usize].older = older;
        } else {
            let of = self.links[link as usize].side(side) as usize;
            self.newest[side as usize][of] = older;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn links_agree_with_a_plain_list(
            steps in prop::collection::vec((0u32..6, 0u32..6, any::<bool>()), 0..200)
        ) {
            let mut links = Links::default();
            let mut list: Vec<(u32, u32, usize)> = Vec::new();
            for (step, (owner, subject, add)) in steps.into_iter().enumerate() {
                let listed = list.iter().position(|(h, s, _)| (*h, *s) == (owner, subject));
                match (links.find(owner, subject), listed) {
                    (Some(link), Some(at)) if !add => {
                        prop_assert_eq!(links.remove(link).value, list.remove(at).2);
                    }
                    (None, None) if add => {
                        links.insert(owner, subject, step);
                        list.insert(0, (owner, subject, step));
                    }
                    (found, listed) => prop_assert_eq!(found.is_some(), listed.is_some()),
                }
                prop_assert_eq!(links.len(), list.len());
                for id in 0..6 {
                    let values = |link: u32| links.get(link).value;
                    let expected: Vec<_> = list.iter().filter(|pair| pair.0 == id).map(|pair| pair.2).collect();
                    prop_assert_eq!(links.count_of_owner(id), expected.len());
                    prop_assert_eq!(links.owner_has_links(id), !expected.is_empty());
                    prop_assert_eq!(links.of_owner(id).map(values).collect::<Vec<_>>(), expected);
                    let expected: Vec<_> = list.iter().filter(|pair| pair.1 == id).map(|pair| pair.2).collect();
                    prop_assert_eq!(links.subject_has_links(id), !expected.is_empty());
                    prop_assert_eq!(links.of_subject(id).map(values).collect::<Vec<_>>(), expected);
                }
            }
        }
    }
}
