//! The order in which records of the past give way when room is short (docs/reference/changes.md).
//!
//! It is the same for old versions, records of changes and the audit log. Python decides when and how much is deleted.
//! The order is computed here because a history can have millions of events.

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use std::cmp::Reverse;
use std::hash::{BuildHasher, Hash};

use crate::limits::CHATTER_AFTER_COUNT;

/// Removals may take this many times the room of the other recent records. Without such a bound, a program that creates
/// and removes configurations would push out everybody's edits.
const REMOVALS_FACTOR: usize = 9;

/// Where a record is kept. Of two records with the same time, the one with the lower number is older.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Place {
    /// In the history of configurations, with this id.
    Event(u64),
    /// In a list of the caller, at this position.
    Listed(usize),
}

/// The kinds of records, in the order in which they give way.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tier {
    /// Its writer has changed the same object `CHATTER_AFTER_COUNT` times since.
    Chatter,
    /// Older than the retention time.
    Expired,
    Recent,
    /// Needed to bring back something that was removed.
    Removal,
}

/// A record of the past.
#[derive(Debug, Clone, Copy)]
pub struct Record<'a, Object> {
    pub place: Place,
    pub writer: &'a str,
    pub object: Object,
    pub stamped_ms: u64,
    /// The room that its deletion frees.
    pub bytes: usize,
    pub is_removal: bool,
}

#[derive(Debug)]
struct Item {
    place: Place,
    /// Hashes of the names.
    writer: u64,
    object: u64,
    stamped_ms: u64,
    bytes: usize,
    tier: Tier,
}

/// Collects the records for a [`Past`].
#[derive(Debug, Default)]
pub struct Records {
    items: Vec<Item>,
    /// Bytes and name of each writer, by its hash.
    writers: HashMap<u64, (usize, String), FixedState>,
}

impl Records {
    /// Add a record.
    pub fn add(&mut self, record: Record<'_, impl Hash>) {
        let Record { place, stamped_ms, bytes, .. } = record;
        let hasher = FixedState::default();
        let (writer, object) = (hasher.hash_one(record.writer), hasher.hash_one(record.object));
        let tier = if record.is_removal { Tier::Removal } else { Tier::Recent };
        self.writers.entry(writer).or_insert_with(|| (0, record.writer.to_owned())).0 += bytes;
        self.items.push(Item { place, writer, object, stamped_ms, bytes, tier });
    }

    /// Sort the records into tiers. The retention time reaches back to `since_ms`.
    pub fn finish(self, since_ms: u64) -> Past {
        let mut items = self.items;
        items.sort_unstable_by_key(|item| (item.writer, item.object, Reverse((item.stamped_ms, item.place))));
        for pile in items.chunk_by_mut(Item::is_in_pile_of) {
            for (newer_count, item) in pile.iter_mut().enumerate() {
                if newer_count >= CHATTER_AFTER_COUNT && item.tier != Tier::Removal {
                    item.tier = Tier::Chatter;
                } else if item.stamped_ms < since_ms {
                    item.tier = Tier::Expired;
                }
            }
        }
        let mut writers: Vec<_> = self.writers.into_values().collect();
        writers.sort_unstable_by(|a, b| b.cmp(a));
        Past { items, writers }
    }
}

/// All records that share some room.
#[derive(Debug)]
pub struct Past {
    /// By writer and object, the newest first.
    items: Vec<Item>,
    writers: Vec<(usize, String)>,
}

impl Past {
    /// Return the bytes of a tier.
    pub fn bytes(&self, tier: Tier) -> usize {
        self.items.iter().filter(|item| item.tier == tier).map(|item| item.bytes).sum()
    }

    /// Return bytes and name of each writer, the heaviest first.
    pub fn writers(&self) -> &[(usize, String)] {
        &self.writers
    }

    /// Return the records that must go to free this many bytes, sorted.
    pub fn select(&self, mut missing_bytes: usize) -> Vec<Place> {
        let unprotected_bytes = self.bytes(Tier::Recent).saturating_sub(self.bytes(Tier::Removal) / REMOVALS_FACTOR);
        let rounds: [(&[Tier], usize); 4] = [
            (&[Tier::Chatter], usize::MAX),
            (&[Tier::Expired], usize::MAX),
            (&[Tier::Recent], unprotected_bytes),
            (&[Tier::Recent, Tier::Removal], usize::MAX),
        ];
        let mut selected = Vec::new();
        for (tiers, mut allowed_bytes) in rounds {
            if missing_bytes == 0 {
                break;
            }
            let is_left = |item: &&Item| tiers.contains(&item.tier) && selected.binary_search(&item.place).is_err();
            for item in heaviest_first(self.items.iter().filter(is_left)) {
                if missing_bytes == 0 || allowed_bytes == 0 {
                    break;
                }
                selected.push(item.place);
                missing_bytes = missing_bytes.saturating_sub(item.bytes);
                allowed_bytes = allowed_bytes.saturating_sub(item.bytes);
            }
            selected.sort_unstable();
        }
        selected
    }
}

impl Item {
    fn is_in_pile_of(&self, other: &Self) -> bool {
        (self.writer, self.object) == (other.writer, other.object)
    }
}

/// Order items so that each is the oldest of the heaviest object of the heaviest writer, once those before it are gone.
/// A writer's removals follow its other items. The input has the order of `Past::items`.
fn heaviest_first<'a>(items: impl Iterator<Item = &'a Item>) -> Vec<&'a Item> {
    let mut weighed: Vec<(usize, &Item)> = items.map(|item| (0, item)).collect();
    for pile in weighed.chunk_by_mut(|a, b| a.1.is_in_pile_of(b.1)) {
        accumulate(pile);
    }
    for of_writer in weighed.chunk_by_mut(|a, b| a.1.writer == b.1.writer) {
        // Only the newer items of an object count, so its latest change stays however large that is.
        of_writer.sort_unstable_by_key(|(weight, item)| {
            (item.tier != Tier::Removal, weight - item.bytes, Reverse((item.stamped_ms, item.place)))
        });
        accumulate(of_writer);
    }
    weighed.sort_unstable_by_key(|(weight, item)| (Reverse(*weight), item.stamped_ms, item.place));
    weighed.into_iter().map(|(_, item)| item).collect()
}

/// Set each weight to the bytes of its item and of all before it.
fn accumulate(weighed: &mut [(usize, &Item)]) {
    let mut sum = 0;
    for (weight, item) in weighed {
        sum += item.bytes;
        *weight = sum;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Return the positions that go. A record has writer, object and bytes; its time is its position.
    fn select(listed: &[(&str, &str, usize)], since_ms: u64, missing_bytes: usize) -> Vec<u64> {
        let mut records = Records::default();
        for (at, &(writer, object, bytes)) in (0..).zip(listed) {
            let is_removal = object.starts_with("removed");
            records.add(Record { place: Place::Event(at), writer, object, stamped_ms: at, bytes, is_removal });
        }
        let selected = records.finish(since_ms).select(missing_bytes);
        (0..listed.len() as u64).filter(|at| selected.contains(&Place::Event(*at))).collect()
    }

    #[test]
    fn heaviest_writer_loses_the_oldest_of_its_heaviest_object() {
        let listed = [("ann", "a", 5), ("job", "b", 20), ("job", "a", 10), ("job", "a", 10), ("job", "a", 10)];
        assert_eq!(select(&listed, 0, 20), [2, 3]);
        assert_eq!(select(&listed, 0, 50), [1, 2, 3, 4]);
    }

    #[test]
    fn chatter_goes_first_then_expired_records_and_removals_last() {
        let mut listed = vec![("bob", "old", 1), ("ann", "removed", 500), ("ann", "a", 1)];
        listed.extend([("job", "rules", 1); CHATTER_AFTER_COUNT + 2]);
        assert_eq!(select(&listed, 1, 2), [3, 4]);
        assert_eq!(select(&listed, 1, 5), [0, 3, 4, 5, 6]);
        assert_eq!(select(&listed[1..3], 0, 1), [1]);
    }

    #[test]
    fn flood_of_removals_does_not_push_out_the_records_of_others() {
        let listed = [("ann", "a", 5), ("ann", "removed", 5), ("job", "removed 1", 50), ("job", "removed 2", 50)];
        assert_eq!(select(&listed, 0, 60), [2, 3]);
    }
}
