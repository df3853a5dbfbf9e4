//! Removed records. They are remembered for a while, so that a late message does not restore them.

use super::super::ResourceKey;
use super::super::digest::{Digest, Digester};
use super::hash::PublisherKey;
use super::owners::OwnerName;
use crate::limits::{DISTRO_REMOVAL_MS, DISTRO_REMOVALS_COUNT_MAX};
use foldhash::fast::FixedState;
use hashbrown::HashMap;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The publisher of a record, identified in the same way on all nodes. The id of a connection is the one on the
/// record's owner.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in super::super) enum PublisherId {
    Connection(u64),
    Address(Box<str>, u16),
}

/// The removal of a record.
#[derive(Debug, Clone)]
pub(in super::super) struct Removal {
    pub(super) service: ResourceKey,
    pub(super) publisher: PublisherId,
    pub(super) owner: Arc<OwnerName>,
    pub(super) epoch: u32,
    pub(super) revision: u64,
    /// For an expired address: wall time of its last heartbeat on the node that removed it, or 0 if unknown.
    ///
    /// For an explicit removal: `EXPLICIT_REMOVAL` and the wall time of the removal, which is not before the last
    /// registration.
    pub(super) last_seen_ms: u64,
    /// Wall time at which this node learned of the removal.
    pub(super) removed_ms: u64,
}

impl Removal {
    /// Return the key of the removed record.
    pub(super) fn key(&self, digester: &mut Digester) -> Digest {
        let service = digester.service(self.service.parts());
        let owner = digester.owner(&self.owner.node_id, self.owner.incarnation);
        let publisher = match &self.publisher {
            PublisherId::Connection(number) => PublisherKey::Connection(owner, *number),
            PublisherId::Address(ip, port) => PublisherKey::Address(ip, *port),
        };
        digester.record_key(service, publisher)
    }
}

/// Flag of explicit removals. Later heartbeats do not cancel such a removal, only a later registration does.
pub(in super::super) const EXPLICIT_REMOVAL: u64 = 1 << 63;

/// All remembered removals, by the key of their record.
#[derive(Debug)]
pub(super) struct Removals {
    count_max: usize,
    table: HashMap<Digest, (u64, Removal), FixedState>,
    /// In the order in which this node learned of them.
    order: BTreeMap<u64, Digest>,
    next: u64,
}

impl Default for Removals {
    fn default() -> Self {
        Self::with_limit(DISTRO_REMOVALS_COUNT_MAX)
    }
}

impl Removals {
    fn with_limit(count_max: usize) -> Self {
        Self { count_max, table: HashMap::default(), order: BTreeMap::new(), next: 0 }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.table.is_empty()
    }

    /// Adjust times after the wall clock was set forward by `by_ms`, or back if negative.
    pub(super) fn clock_stepped(&mut self, by_ms: i64) {
        for (_, removal) in self.table.values_mut() {
            removal.removed_ms = removal.removed_ms.saturating_add_signed(by_ms);
        }
    }

    /// Give each removal another key. Return the new keys by the old ones.
    pub(super) fn rekey(&mut self, mut key_of: impl FnMut(&Removal) -> Digest) -> HashMap<Digest, Digest, FixedState> {
        let mut new_keys = HashMap::default();
        for (old, (number, removal)) in std::mem::take(&mut self.table) {
            let key = key_of(&removal);
            self.order.insert(number, key);
            self.table.insert(key, (number, removal));
            new_keys.insert(old, key);
        }
        new_keys
    }

    pub(super) fn get(&self, key: Digest) -> Option<&Removal> {
        self.table.get(&key).map(|(_, removal)| removal)
    }

    /// Remember a removal. At the limit, forget the oldest one. If its record then comes back, the comparison of
    /// digests repairs it.
    pub(super) fn insert(&mut self, key: Digest, removal: Removal) {
        self.remove(key);
        if self.table.len() >= self.count_max
            && let Some((_, oldest)) = self.order.pop_first()
        {
            self.table.remove(&oldest);
        }
        self.next += 1;
        self.order.insert(self.next, key);
        self.table.insert(key, (self.next, removal));
    }

    pub(super) fn remove(&mut self, key: Digest) -> Option<Removal> {
        let (number, removal) = self.table.remove(&key)?;
        self.order.remove(&number);
        Some(removal)
    }

    /// Forget this node's removals up to a revision that all other nodes know, and old removals of other owners.
    pub(super) fn forget(&mut self, own: &OwnerName, up_to_revision: u64, now_ms: u64) -> usize {
        let before = self.table.len();
        let order = &mut self.order;
        self.table.retain(|_, (number, removal)| {
            let is_expired = if *removal.owner == *own {
                removal.revision <= up_to_revision
            } else {
                now_ms.saturating_sub(removal.removed_ms) >= DISTRO_REMOVAL_MS
            };
            if is_expired {
                order.remove(number);
            }
            !is_expired
        });
        if super::super::links::is_sparse(self.table.len(), self.table.capacity()) {
            self.table.shrink_to_fit();
        }
        before - self.table.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn oldest_removal_is_forgotten_at_the_limit() {
        let owner = Arc::new(OwnerName { node_id: "a".into(), incarnation: 1 });
        let removal = |revision| Removal {
            service: ResourceKey::new(("public", "g", "s")),
            publisher: PublisherId::Connection(revision),
            owner: owner.clone(),
            epoch: 0,
            revision,
            last_seen_ms: EXPLICIT_REMOVAL,
            removed_ms: 0,
        };
        let key = |number: u64| Digest::from_u128(number.into());
        let mut removals = Removals::with_limit(3);
        // The first one is inserted again before the limit is reached.
        for (revision, number) in [1, 2, 3, 1, 4].into_iter().enumerate() {
            removals.insert(key(number), removal(revision as u64 + 1));
        }
        let kept: Vec<_> = (1..5).map(|number| removals.get(key(number)).map(|of| of.revision)).collect();
        assert_eq!(kept, [Some(4), None, Some(3), Some(5)]);
        assert_eq!(removals.forget(&owner, 4, 0), 2);
        assert_eq!((removals.table.len(), removals.order.len()), (1, 1));
    }
}
