//! Who was refused, or would have been: a table with a fixed budget of memory (docs/reference/access.md).

use std::cmp::Reverse;
use std::hash::BuildHasher;

use foldhash::fast::RandomState;
use hashbrown::{HashMap, HashTable};

use crate::limits::{REFUSAL_TEXT_BYTES_MAX, REFUSALS_BYTES_MAX};

/// Application, address and user; then action, kind, namespace, group and name of the missing permission. A need that
/// is no permission has no action, and its name describes it.
pub type Subject<T> = [T; 8];

/// How a missing permission was found.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Occasion {
    Refused,
    /// A request that was served all the same, or a standing subscription.
    Observed,
}

#[derive(Debug)]
struct Entry {
    subject: Subject<Box<str>>,
    last_ms: u64,
    refused_count: u32,
    is_news: bool,
}

impl Entry {
    fn subject(&self) -> Subject<&str> {
        self.subject.each_ref().map(|text| &**text)
    }

    /// The table keeps spare places, and the allocator rounds each text up.
    fn count_bytes(&self) -> usize {
        2 * size_of::<Self>() + self.subject.iter().map(|text| text.len().next_multiple_of(32)).sum::<usize>()
    }
}

#[derive(Debug, Default)]
pub struct Refusals<const BYTES_MAX: usize = REFUSALS_BYTES_MAX> {
    entries: HashTable<Entry>,
    hasher: RandomState,
    bytes_count: usize,
    has_news: bool,
    /// The time of the latest evicted entry.
    pub lost_ms: u64,
}

impl<const BYTES_MAX: usize> Refusals<BYTES_MAX> {
    pub fn note(&mut self, subject: Subject<&str>, occasion: Occasion, now_ms: u64) {
        let (subject, is_refused) = (subject.map(shorten), occasion == Occasion::Refused);
        let hash = self.hasher.hash_one(subject);
        self.has_news |= is_refused;
        if let Some(entry) = self.entries.find_mut(hash, |entry| entry.subject() == subject) {
            entry.last_ms = now_ms;
            entry.refused_count = entry.refused_count.saturating_add(is_refused.into());
            entry.is_news |= is_refused;
            return;
        }
        let refused_count = is_refused.into();
        self.insert(Entry { subject: subject.map(Box::from), last_ms: now_ms, refused_count, is_news: is_refused });
        if self.bytes_count > BYTES_MAX {
            self.evict();
        }
    }

    /// Return each subject with its last time, and the number of requests that were really refused.
    pub fn iter(&self) -> impl Iterator<Item = (Subject<&str>, u64, u32)> {
        self.entries.iter().map(|entry| (entry.subject(), entry.last_ms, entry.refused_count))
    }

    /// Return one subject for each client that was refused since the last call.
    pub fn take_news(&mut self) -> Vec<Subject<String>> {
        if !std::mem::take(&mut self.has_news) {
            return Vec::new();
        }
        let fresh = self.entries.iter_mut().filter_map(|entry| std::mem::take(&mut entry.is_news).then_some(&*entry));
        let by_client: HashMap<_, _, RandomState> = fresh.map(|entry| (&entry.subject[..3], entry)).collect();
        by_client.values().map(|entry| entry.subject().map(str::to_owned)).collect()
    }

    fn insert(&mut self, entry: Entry) {
        self.bytes_count += entry.count_bytes();
        let hash = |entry: &Entry| self.hasher.hash_one(entry.subject());
        self.entries.insert_unique(hash(&entry), entry, hash);
    }

    /// Free half of the budget. The addresses with the most entries lose their oldest, so that none hides the others.
    fn evict(&mut self) {
        let mut entries: Vec<_> = self.entries.drain().collect();
        entries.sort_unstable_by_key(|entry| Reverse(entry.last_ms));
        let mut counts: HashMap<u64, usize, RandomState> = HashMap::default();
        let rank = |entry: Entry| {
            let [_, address, ..] = entry.subject();
            let count = counts.entry(self.hasher.hash_one(address)).or_default();
            *count += 1;
            (*count, entry)
        };
        let mut ranked: Vec<_> = entries.into_iter().map(rank).collect();
        ranked.sort_by_key(|(rank, _)| *rank);
        self.bytes_count = 0;
        for (_, entry) in ranked {
            if self.bytes_count < BYTES_MAX / 2 {
                self.insert(entry);
            } else {
                self.lost_ms = self.lost_ms.max(entry.last_ms);
            }
        }
    }
}

pub(super) fn shorten(text: &str) -> &str {
    &text[..text.floor_char_boundary(REFUSAL_TEXT_BYTES_MAX)]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read<'a>(address: &'a str, name: &'a str) -> Subject<&'a str> {
        ["shop", address, "", "r", "config", "dev", "G", name]
    }

    #[test]
    fn flood_keeps_the_budget_and_the_other_addresses() {
        let mut table: Refusals = Refusals::default();
        table.note(read("10.0.0.1", "rare"), Occasion::Observed, 1);
        for number in 2..20_000 {
            table.note(read("10.0.0.2", &format!("{number}{}", "é".repeat(400))), Occasion::Observed, number);
        }
        assert!(table.entries.iter().map(Entry::count_bytes).sum::<usize>() <= REFUSALS_BYTES_MAX);
        assert!(table.iter().any(|(subject, ..)| subject == read("10.0.0.1", "rare")));
        assert_eq!(
            table.iter().filter(|(_, time_ms, _)| *time_ms > table.lost_ms).count() as u64,
            19_999 - table.lost_ms
        );
    }

    #[test]
    fn only_real_refusals_are_news_and_only_once() {
        let mut table: Refusals = Refusals::default();
        table.note(read("10.0.0.1", "a"), Occasion::Observed, 1);
        table.note(read("10.0.0.2", "a"), Occasion::Refused, 1);
        assert_eq!(table.take_news(), [read("10.0.0.2", "a")]);
        assert!(table.take_news().is_empty());
    }
}
