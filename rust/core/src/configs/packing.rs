//! Old versions are packed: they hold a patch instead of their content.
//!
//! The versions in the events of a key form one sequence, in which neighbours may be the same `Arc`. The base of a patch
//! is the next other version. So the last version is always whole, and removing the oldest events costs nothing.

use super::{Change, Configs, Event, KeyParts, Md5, StoredConfig};
use bytes::Bytes;
use std::collections::VecDeque;
use std::iter::once;
use std::ops::Range;
use std::sync::Arc;

/// Packed places in a row. A version usually has two places, so a read applies at most half as many patches.
const PACKED_RUN_COUNT_MAX: usize = 64;

/// The versions from one event up to a whole one. With them, its contents can be read without the store.
#[derive(Debug, Clone, Default)]
pub struct Chain(Vec<Arc<StoredConfig>>);

impl Chain {
    fn of(events: &VecDeque<Event>, at: usize) -> Self {
        if !events[at].change.versions().any(|version| version.is_packed()) {
            return Self::default();
        }
        let mut versions: Vec<_> = events[at].change.versions().cloned().collect();
        for version in versions_of(events, at + 1..events.len()) {
            if versions.last().is_some_and(|last| !last.is_packed()) {
                break;
            }
            versions.push(Arc::clone(version));
        }
        versions.dedup_by(|a, b| Arc::ptr_eq(a, b));
        Self(versions)
    }

    /// Return the content of a version of the event, or `None` if it is damaged.
    pub fn unpack(&self, version: &Arc<StoredConfig>) -> Option<Bytes> {
        if !version.is_packed() {
            return Some(version.content.clone());
        }
        let from = &self.0[self.0.iter().position(|other| Arc::ptr_eq(other, version))?..];
        let patches: Vec<_> = from.iter().map_while(|version| version.patch()).collect();
        let whole = from.get(patches.len())?.content.clone();
        let content = patches.iter().try_rfold(whole, |base, patch| patch.apply(&base).map(Bytes::from))?;
        (Md5::of(&content) == version.digest()).then_some(content)
    }
}

impl Configs {
    /// Return what is needed to read the contents of an event of a key.
    pub fn chain(&self, key: KeyParts<'_>, event: &Event) -> Chain {
        let events = self.history(key);
        super::history::position(events, event.id).map(|at| Chain::of(events, at)).unwrap_or_default()
    }
}

impl Change {
    /// Return its one or two versions, the older first.
    pub(super) fn versions(&self) -> impl DoubleEndedIterator<Item = &Arc<StoredConfig>> {
        match self {
            Self::Inserted(only) | Self::Removed(only, _) => once(only).chain(None),
            Self::Updated(old, new) => once(old).chain(Some(new)),
        }
    }

    fn versions_mut(&mut self) -> impl DoubleEndedIterator<Item = &mut Arc<StoredConfig>> {
        match self {
            Self::Inserted(only) | Self::Removed(only, _) => once(only).chain(None),
            Self::Updated(old, new) => once(old).chain(Some(new)),
        }
    }
}

/// Pack the versions that have got a successor through the event at `at`, whose own versions must still be whole.
pub(super) fn pack(events: &mut VecDeque<Event>, at: usize) {
    for newer_count in (1..=events[at].change.versions().count()).rev() {
        let mut versions = versions_of(events, 0..at + 1).rev().skip(newer_count - 1);
        let (Some(base), Some(old)) = (versions.next(), versions.next()) else { continue };
        let packed_count = count_packed(versions.skip_while(|older| older.is_same_as(old)));
        if !old.is_same_as(base)
            && packed_count < PACKED_RUN_COUNT_MAX
            && let Some(packed) = old.pack(&base.content)
        {
            replace_last(events, at + 1, newer_count, packed);
        }
    }
}

/// Prepare the removal of a range of events: the version before them must not depend on them.
pub(super) fn bypass(events: &mut VecDeque<Event>, removed: Range<usize>) {
    let Some(last) = versions_of(events, 0..removed.start).next_back().filter(|last| last.is_packed()) else { return };
    let Some(content) = Chain::of(events, removed.start - 1).unpack(last) else { return };
    let whole = last.unpacked(content);
    let packed_count = count_packed(versions_of(events, 0..removed.start).rev())
        + count_packed(versions_of(events, removed.end..events.len()));
    let next = events.get(removed.end).filter(|_| packed_count <= PACKED_RUN_COUNT_MAX);
    let base = next.and_then(|next| Chain::of(events, removed.end).unpack(next.config()));
    let replacement = base.and_then(|base| whole.pack(&base)).unwrap_or(whole);
    replace_last(events, removed.start, 0, replacement);
}

/// Replace the last version before the event `end` in all its places, after leaving out `newer_count` places.
fn replace_last(events: &mut VecDeque<Event>, end: usize, newer_count: usize, new: StoredConfig) {
    let new = Arc::new(new);
    let mut places = events.range_mut(..end).flat_map(|event| event.change.versions_mut()).rev().skip(newer_count);
    let old = std::mem::replace(places.next().expect("the caller has found it"), Arc::clone(&new));
    for place in places.take_while(|place| place.is_same_as(&old)) {
        *place = Arc::clone(&new);
    }
}

fn versions_of(events: &VecDeque<Event>, range: Range<usize>) -> impl DoubleEndedIterator<Item = &Arc<StoredConfig>> {
    events.range(range).flat_map(|event| event.change.versions())
}

fn count_packed<'a>(versions: impl Iterator<Item = &'a Arc<StoredConfig>>) -> usize {
    versions.take_while(|version| version.is_packed()).count()
}

#[cfg(test)]
mod tests {
    use super::super::{Config, GrayPublication, GraySpec, Removal, Rule};
    use super::*;
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    const KEY: KeyParts<'static> = ("public", "G", "a.yaml");

    fn config(edited: u64) -> Config {
        let line = |number: u64| format!("{:?}: {}\n", Md5::of(&number.to_le_bytes()), number == edited % 30);
        Config { content: (0..30).map(line).collect::<String>().into(), modified_ms: edited / 40, ..Config::default() }
    }

    fn lasting() -> Configs {
        let mut configs = Configs::new([7; 16]);
        configs.make_history_last();
        configs
    }

    fn encoded(configs: &Configs) -> Vec<u8> {
        let mut bytes = Vec::new();
        configs.encode(&mut bytes);
        bytes
    }

    fn contents(configs: &Configs) -> Vec<Vec<Option<Bytes>>> {
        let read = |event: &Event| event.change.versions().map(|it| configs.chain(KEY, event).unpack(it)).collect();
        configs.history(KEY).iter().map(read).collect()
    }

    fn play(configs: &mut Configs, (step, number): (u8, u64)) {
        let spec = GraySpec { name: "g".into(), priority: step.into(), rule: Rule::parse("tag", "t").unwrap() };
        let release = GrayPublication { key: KEY, spec, config: config(number % 2), cas_md5: "" };
        match step {
            0 => drop(configs.remove(KEY, Removal::default())),
            1 | 2 => drop(configs.publish_gray(release)),
            3 => drop(configs.roll_back(KEY, number, Removal::default())),
            4 => drop(configs.forget_events(&[number, number + 1, number + 3])),
            5 => _ = configs.restore(&encoded(configs)).unwrap(),
            _ => _ = configs.put(KEY, config(number)),
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 100, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn packed_history_has_the_contents_and_the_digest_of_a_whole_one(
            steps in prop::collection::vec((0..12u8, 0..60u64), 0..100),
        ) {
            let (mut packed, mut whole) = (lasting(), Configs::new([7; 16]));
            for step in steps {
                play(&mut packed, step);
                play(&mut whole, step);
            }
            prop_assert_eq!(contents(&packed), contents(&whole));
            whole.history.is_lasting = true; // like a member whose library finds no short patch
            prop_assert_eq!(packed.freeze().digest(), whole.freeze().digest());
        }
    }

    #[test]
    fn existing_history_is_packed_and_new_events_are_not_limited() {
        let mut configs = Configs::new([7; 16]);
        (0..50).for_each(|number| _ = configs.put(KEY, config(number)));
        let (before, length) = (contents(&configs), encoded(&configs).len());
        configs.make_history_last();
        assert_eq!(contents(&configs), before);
        assert!(encoded(&configs).len() < length / 4);
        (50..300).for_each(|number| _ = configs.put(KEY, config(number)));
        assert_eq!(configs.history(KEY).len(), 300);
    }

    #[test]
    fn chains_stay_short_when_their_whole_versions_are_removed() {
        let mut configs = lasting();
        (0..300).for_each(|number| _ = configs.put(KEY, config(number)));
        let whole = configs.history(KEY).iter().filter(|event| event.change.versions().any(|it| !it.is_packed()));
        configs.forget_events(&whole.map(|event| event.id).collect::<Vec<_>>());
        assert!(configs.history(KEY).iter().all(|event| configs.chain(KEY, event).0.len() < PACKED_RUN_COUNT_MAX));
    }

    #[test]
    fn content_with_a_wrong_base_is_not_returned() {
        let mut configs = lasting();
        (0..2).for_each(|number| _ = configs.put(KEY, config(number)));
        let mut bytes = encoded(&configs);
        let at = memchr::memmem::rfind(&bytes, b"false").unwrap();
        bytes[at] = b'F';
        configs.restore(&bytes).unwrap();
        assert_eq!(contents(&configs)[0], [None]);
        configs.roll_back(KEY, 2, Removal::default()).unwrap_err();
    }
}
