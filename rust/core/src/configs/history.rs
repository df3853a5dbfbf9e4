//! History of each config, oldest event first. The versions of an event are shared with the store and with adjacent
//! events: the new version of one update is the old version of the next.
//!
//! A lasting history packs old versions, and loses events only by commands of the leader. Before that, it must agree
//! with members of 0.4.0, so it has their fixed limits.

use super::{ConfigKey, Configs, Entry, GraySpec, KeyParts, StoredConfig, packing};
use crate::limits::{
    HISTORY_BYTES_MAX, HISTORY_EVENT_BYTES, HISTORY_EVENTS_PER_KEY_MAX, HISTORY_KEEP_COUNT,
    HISTORY_SCANS_PER_EVENT_COUNT,
};
use std::collections::{BTreeMap, VecDeque};
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::Arc;

/// A publication that changed something, or a removal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    /// Increases with every event of all configs.
    pub id: u64,
    /// The change.
    pub change: Change,
    /// The gray release that changed, as it was then. `None` for the formal version.
    pub gray: Option<Arc<GraySpec>>,
    /// The reason that the author gave. A thin pointer, because most events have none.
    pub message: Option<Arc<String>>,
}

/// The change of an event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// A new version was created.
    Inserted(Arc<StoredConfig>),
    /// The first version was replaced by the second.
    Updated(Arc<StoredConfig>, Arc<StoredConfig>),
    /// This version was removed.
    Removed(Arc<StoredConfig>, Box<Removal>),
}

/// User, ip and time of a removal or another change.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Removal {
    /// The user, if known.
    pub source_user: Option<Box<str>>,
    /// The client ip.
    pub source_ip: Option<Box<str>>,
    /// Wall-clock time of the change.
    pub stamped_ms: u64,
}

/// Events of one key, oldest first; shared with frozen copies for snapshots.
pub(super) type Events = Arc<VecDeque<Event>>;

const NO_EVENTS: &VecDeque<Event> = &VecDeque::new();

/// Index and size of the events of all keys.
#[derive(Debug)]
pub(super) struct History {
    pub last_id: u64,
    pub is_lasting: bool,
    /// Last event that the size limit has scanned.
    pub scanned_to_id: u64,
    /// Number of the entry of each event, by event id.
    pub index: BTreeMap<u64, u32>,
    pub bytes: usize,
    pub bytes_max: usize,
    /// Number of entries with `has_old_events`. Usually there are none, and then no event has to be checked.
    pub old_entries_count: usize,
}

impl Default for History {
    fn default() -> Self {
        Self {
            last_id: 0,
            is_lasting: false,
            scanned_to_id: 0,
            index: BTreeMap::new(),
            bytes: 0,
            bytes_max: HISTORY_BYTES_MAX,
            old_entries_count: 0,
        }
    }
}

impl Event {
    /// Return the operation in the form of the protocol: `I`, `U` or `D`.
    pub fn operation(&self) -> &'static str {
        match self.change {
            Change::Inserted(_) => "I",
            Change::Updated(..) => "U",
            Change::Removed(..) => "D",
        }
    }

    /// Return the version that the history shows: the new one of an insertion, the old one of an update or removal
    /// (protocol/semantics.md section 4.3).
    pub fn config(&self) -> &Arc<StoredConfig> {
        match &self.change {
            Change::Inserted(config) | Change::Updated(config, _) | Change::Removed(config, _) => config,
        }
    }

    fn gray_name(&self) -> Option<&str> {
        self.gray.as_ref().map(|spec| &*spec.name)
    }

    /// Return the user who made the change.
    pub fn source_user(&self) -> Option<&str> {
        match &self.change {
            Change::Inserted(by) | Change::Updated(_, by) => by.create_user.as_deref(),
            Change::Removed(_, by) => by.source_user.as_deref(),
        }
    }

    /// Return the client ip of the change.
    pub fn source_ip(&self) -> Option<&str> {
        match &self.change {
            Change::Inserted(by) | Change::Updated(_, by) => by.create_ip.as_deref(),
            Change::Removed(_, by) => by.source_ip.as_deref(),
        }
    }

    /// Wall-clock time of the change.
    pub fn stamped_ms(&self) -> u64 {
        match &self.change {
            Change::Inserted(by) | Change::Updated(_, by) => by.modified_ms,
            Change::Removed(_, by) => by.stamped_ms,
        }
    }

    /// Estimate the memory of the event if it were not packed. The content of an insertion is counted by the event that
    /// replaces or removes it.
    pub(super) fn estimated_bytes(&self) -> usize {
        let rule_bytes = self.gray.as_ref().map_or(0, |spec| spec.rule.text().len());
        let own_bytes = HISTORY_EVENT_BYTES + rule_bytes + self.message.as_ref().map_or(0, |message| message.len());
        match &self.change {
            Change::Inserted(_) => own_bytes,
            Change::Updated(config, _) | Change::Removed(config, _) => own_bytes + config.content_length(),
        }
    }
}

impl History {
    /// Return the id of the next event.
    pub fn next_id(&self) -> u64 {
        self.last_id + 1
    }

    fn forget(&mut self, event: &Event) {
        self.index.remove(&event.id);
        self.bytes -= event.estimated_bytes();
    }
}

impl Configs {
    /// Record a change of the formal version.
    pub(super) fn record(&mut self, at: u32, change: Change) {
        self.record_of(at, change, None);
    }

    /// Return the id of the next event.
    pub(super) fn next_event_id(&self) -> u64 {
        self.history.next_id()
    }

    /// Record a change of the formal version or of a gray release.
    pub(super) fn record_of(&mut self, at: u32, change: Change, gray: Option<Arc<GraySpec>>) {
        self.note_new_change(at, &change, gray.is_some());
        let event = Event { id: self.history.next_id(), change, gray, message: None };
        self.history.last_id = event.id;
        self.history.index.insert(event.id, at);
        self.history.bytes += event.estimated_bytes();
        // Many configs are never changed, and a list would otherwise begin with room for four events.
        let events = self.entries[at].history.get_or_insert_with(|| Arc::new(VecDeque::with_capacity(1)));
        let events = Arc::make_mut(events);
        events.push_back(event);
        if self.history.is_lasting {
            packing::pack(events, events.len() - 1);
        } else if events.len() > HISTORY_EVENTS_PER_KEY_MAX {
            let oldest = events.pop_front().expect("one was just added");
            self.history.forget(&oldest);
        }
        self.update_old_entries(at);
        self.enforce_size_limit();
    }

    /// End the fixed limits of the history, and pack its old versions.
    pub fn make_history_last(&mut self) {
        if std::mem::replace(&mut self.history.is_lasting, true) {
            return;
        }
        for events in self.entries.iter_mut().filter_map(|(_, entry)| entry.history.as_mut()) {
            let events = Arc::make_mut(events);
            (0..events.len()).for_each(|at| packing::pack(events, at));
        }
    }

    /// Return an id that no event will get. Changes and events are numbered together.
    pub fn reserve_id(&mut self) -> u64 {
        self.history.last_id += 1;
        self.history.last_id
    }

    /// Give out no further id up to `last_id`.
    pub fn skip_ids(&mut self, last_id: u64) {
        self.history.last_id = self.history.last_id.max(last_id);
    }

    /// Attach a message to the events after the event `after_id`.
    pub fn annotate(&mut self, after_id: u64, message: &str) {
        let message = Arc::new(message.to_owned());
        for (&id, &at) in self.history.index.range((Excluded(after_id), Unbounded)) {
            let events = Arc::make_mut(self.entries[at].history.as_mut().expect("the index refers to existing events"));
            let position = position(events, id).expect("the index refers to existing events");
            let replaced = events[position].message.replace(Arc::clone(&message));
            self.history.bytes = self.history.bytes + message.len() - replaced.map_or(0, |replaced| replaced.len());
        }
        self.enforce_size_limit();
    }

    /// Update `has_old_events` after a change of the config or of its history.
    fn update_old_entries(&mut self, at: u32) {
        let Entry { config, history, .. } = &self.entries[at];
        let has_old_events = may_have_old_events(config.is_some(), history.as_ref());
        if self.entries[at].has_old_events != has_old_events {
            self.entries[at].has_old_events = has_old_events;
            let count = &mut self.history.old_entries_count;
            *count = if has_old_events { *count + 1 } else { *count - 1 };
        }
    }

    /// If all events together exceed the memory limit, remove the oldest, but keep the last events of existing configs.
    /// Each call scans only a few events and continues where the last call stopped, so that it does not always check
    /// the same protected events.
    fn enforce_size_limit(&mut self) {
        let mut scans_left = HISTORY_SCANS_PER_EVENT_COUNT;
        while !self.history.is_lasting && scans_left > 0 && self.history.bytes > self.history.bytes_max {
            let (entries, last_id) = (&self.entries, self.history.last_id);
            let has_old_events = self.history.old_entries_count > 0;
            let unscanned = self.history.index.range((Excluded(self.history.scanned_to_id), Unbounded));
            let mut scanned = unscanned.take(scans_left).take_while(|(id, _)| **id != last_id).inspect(|(id, _)| {
                self.history.scanned_to_id = **id;
                scans_left -= 1;
            });
            let found = scanned.find(|(id, at)| has_old_events && entries[**at].may_forget(**id, HISTORY_KEEP_COUNT));
            match found.map(|(id, at)| (*id, *at)) {
                Some(event) => self.remove_events(vec![event]),
                None if scans_left > 0 => {
                    self.history.scanned_to_id = 0;
                    return;
                }
                None => {}
            }
        }
    }

    /// Return the events of a key, oldest first.
    pub fn history(&self, key: KeyParts<'_>) -> &VecDeque<Event> {
        self.find(key).map_or(NO_EVENTS, |id| self.entries[id].events())
    }

    /// Return an event with its key.
    pub fn event(&self, id: u64) -> Option<(&ConfigKey, &Event)> {
        let entry = &self.entries[*self.history.index.get(&id)?];
        let events = entry.history.as_deref()?;
        Some((&entry.key, &events[position(events, id)?]))
    }

    /// Return up to `count` events of all keys before the event `id`, the newest first.
    pub fn events_before(&self, id: u64, count: usize) -> impl Iterator<Item = (&ConfigKey, &Event)> {
        self.history.index.range(..id).rev().take(count).filter_map(|(&id, _)| self.event(id))
    }

    /// Return the id and the key of each event before the event `id`, the newest first.
    pub fn keys_before(&self, id: u64) -> impl Iterator<Item = (u64, &ConfigKey)> {
        self.history.index.range(..id).rev().map(|(&id, &at)| (id, &self.entries[at].key))
    }

    /// Return the newest event before the event `id` that changed the same version: the formal one, or a gray release.
    /// If `id` is the id of the config itself, return the latest event of the formal version, because clients send
    /// either id (protocol/semantics.md section 4.3).
    pub fn event_before(&self, key: KeyParts<'_>, id: u64) -> Option<&Event> {
        let entry = &self.entries[self.find(key)?];
        let events = entry.history.as_deref()?;
        if entry.config.as_ref().is_some_and(|config| config.id() == id) {
            return events.iter().rfind(|event| event.gray.is_none());
        }
        let at = position(events, id)?;
        events.range(..at).rfind(|event| event.gray_name() == events[at].gray_name())
    }

    /// Return the id of the newest event ever recorded; 0 if there was none. The id of a config is the id of the event
    /// that created it.
    pub fn last_event_id(&self) -> u64 {
        self.history.last_id
    }

    /// Return the number of events, and their estimated memory if they were not packed.
    pub fn history_size(&self) -> (usize, usize) {
        (self.history.index.len(), self.history.bytes)
    }

    /// Remove events older than `before_ms`, but keep the last `keep_count` events of each existing config. Scan at
    /// most `scan_count` events after the event `after_id`. Return the last scanned event, or 0 if the scan is
    /// complete. Event times must never decrease.
    pub fn trim_history(&mut self, before_ms: u64, keep_count: usize, after_id: u64, scan_count: usize) -> u64 {
        let (old, last_id) = self.old_events(before_ms, keep_count, after_id, scan_count);
        self.remove_events(old);
        last_id
    }

    /// Return how many events `trim_history` would remove, and its return value.
    pub fn count_old_history(
        &self,
        before_ms: u64,
        keep_count: usize,
        after_id: u64,
        scan_count: usize,
    ) -> (usize, u64) {
        let (old, last_id) = self.old_events(before_ms, keep_count, after_id, scan_count);
        (old.len(), last_id)
    }

    fn old_events(
        &self,
        before_ms: u64,
        keep_count: usize,
        after_id: u64,
        scan_count: usize,
    ) -> (Vec<(u64, u32)>, u64) {
        let (mut old, mut last_id, mut scanned_count) = (Vec::new(), 0, 0);
        for (&id, &at) in self.history.index.range((Excluded(after_id), Unbounded)).take(scan_count) {
            let entry = &self.entries[at];
            let events = entry.history.as_deref().expect("the index refers to existing events");
            let position = position(events, id).expect("the index refers to existing events");
            if events[position].stamped_ms() >= before_ms {
                return (old, 0);
            }
            if entry.may_forget(id, keep_count) {
                old.push((id, at));
            }
            (last_id, scanned_count) = (id, scanned_count + 1);
        }
        (old, if scanned_count < scan_count { 0 } else { last_id })
    }

    /// Remove events, each given with its id and the number of its entry.
    pub(super) fn remove_events(&mut self, mut removed: Vec<(u64, u32)>) {
        removed.sort_unstable_by_key(|&(id, at)| (at, id));
        removed.dedup();
        for of_entry in removed.chunk_by(|a, b| a.1 == b.1) {
            self.remove_events_of(of_entry[0].1, of_entry.iter().map(|(id, _)| *id));
        }
    }

    fn remove_events_of(&mut self, at: u32, sorted_ids: impl Iterator<Item = u64>) {
        let entry = &mut self.entries[at];
        let Some(events) = &mut entry.history else { return };
        let events = Arc::make_mut(events);
        let positions: Vec<_> = sorted_ids.filter_map(|id| position(events, id)).collect();
        for run in positions.chunk_by(|a, b| a + 1 == *b).rev() {
            let range = run[0]..run[0] + run.len();
            packing::bypass(events, range.clone());
            events.drain(range).for_each(|event| self.history.forget(&event));
        }
        if events.is_empty() {
            entry.history = None;
        } else if events.len() < events.capacity() / 4 {
            events.shrink_to_fit();
        }
        self.update_old_entries(at);
        self.remove_if_unused(at);
    }
}

impl Entry {
    /// Return its events, oldest first.
    pub(super) fn events(&self) -> &VecDeque<Event> {
        self.history.as_deref().unwrap_or(NO_EVENTS)
    }

    /// Return whether the event may be removed: the config does not exist, or at least `keep_count` events are newer.
    fn may_forget(&self, id: u64, keep_count: usize) -> bool {
        let has_newer = |events: &VecDeque<Event>| {
            events.len() > keep_count && position(events, id).is_some_and(|at| events.len() - 1 - at >= keep_count)
        };
        self.config.is_none() || self.history.as_deref().is_some_and(has_newer)
    }
}

/// Return whether `Entry::may_forget` may be true for an event of this history.
pub(super) fn may_have_old_events(has_config: bool, history: Option<&Events>) -> bool {
    history.is_some_and(|events| !has_config || events.len() > HISTORY_KEEP_COUNT)
}

pub(super) fn position(events: &VecDeque<Event>, id: u64) -> Option<usize> {
    events.binary_search_by_key(&id, |event| event.id).ok()
}

#[cfg(test)]
mod tests {
    use super::super::Config;
    use super::*;
    use bytes::Bytes;

    const KEY: KeyParts<'static> = ("public", "G", "a.yaml");
    const OTHER: KeyParts<'static> = ("public", "G", "b.yaml");

    fn put(configs: &mut Configs, key: KeyParts<'_>, content: &str, at_ms: u64) {
        configs.put(key, config(content, at_ms));
    }

    fn config(content: &str, at_ms: u64) -> Config {
        let content = Bytes::copy_from_slice(content.as_bytes());
        let create_ip = Some(format!("10.0.0.{at_ms}").into());
        Config { content, create_ip, created_ms: at_ms, modified_ms: at_ms, ..Config::default() }
    }

    fn remove(configs: &mut Configs, key: KeyParts<'_>, at_ms: u64) {
        let source_user = Some("nacos".into());
        configs.remove(key, Removal { source_user, source_ip: None, stamped_ms: at_ms });
    }

    /// Return id, operation, content and time of the events, the oldest first.
    fn events_of(configs: &Configs, key: KeyParts<'_>) -> Vec<(u64, &'static str, String, u64)> {
        let text = |event: &Event| String::from_utf8_lossy(&event.config().content).into_owned();
        let row = |event: &Event| (event.id, event.operation(), text(event), event.stamped_ms());
        configs.history(key).iter().map(row).collect()
    }

    fn ids(configs: &Configs, key: KeyParts<'_>) -> Vec<u64> {
        configs.history(key).iter().map(|event| event.id).collect()
    }

    fn filled() -> Configs {
        let mut configs = Configs::new([7; 16]);
        put(&mut configs, KEY, "1", 1);
        put(&mut configs, OTHER, "x", 2);
        put(&mut configs, KEY, "2", 3);
        put(&mut configs, KEY, "2", 4);
        put(&mut configs, KEY, "3", 5);
        remove(&mut configs, OTHER, 6);
        configs
    }

    fn through_a_snapshot(configs: &Configs) -> Configs {
        let (mut bytes, mut again) = (Vec::new(), Vec::new());
        configs.encode(&mut bytes);
        let mut restored = Configs::new([8; 16]);
        restored.restore(&bytes).unwrap();
        restored.encode(&mut again);
        assert_eq!(again, bytes);
        restored
    }

    #[test]
    fn history_shows_new_version_for_insert_else_old() {
        let configs = filled();
        let at = |id, operation, text: &str, at_ms| (id, operation, text.to_owned(), at_ms);
        assert_eq!(events_of(&configs, KEY), [at(1, "I", "1", 1), at(3, "U", "1", 3), at(4, "U", "2", 5)]);
        assert_eq!(events_of(&configs, OTHER), [at(2, "I", "x", 2), at(5, "D", "x", 6)]);
        let sources: Vec<_> = configs.history(KEY).iter().map(Event::source_ip).collect();
        assert_eq!(sources, [Some("10.0.0.1"), Some("10.0.0.3"), Some("10.0.0.5")]);
        assert_eq!(configs.history(OTHER)[1].source_user(), Some("nacos"));
        assert!(configs.history(("public", "G", "none")).is_empty());
        let latest =
            |before, count| configs.events_before(before, count).map(|(_, event)| event.id).collect::<Vec<_>>();
        assert_eq!((latest(u64::MAX, 2), latest(4, 9)), (vec![5, 4], vec![3, 2, 1]));
    }

    #[test]
    fn changed_attribute_is_recorded_but_changed_time_is_not() {
        let mut configs = Configs::new([7; 16]);
        put(&mut configs, KEY, "1", 1);
        let first = configs.get(KEY).unwrap().content.clone();
        put(&mut configs, KEY, "1", 2);
        assert_eq!((ids(&configs, KEY).len(), configs.get(KEY).unwrap().modified_ms), (1, 2));
        let attributes: [fn(&mut Config); 8] = [
            |config| config.kind = "x".into(),
            |config| config.encrypted_data_key = "x".into(),
            |config| config.app_name = "x".into(),
            |config| config.tags = Some("x".into()),
            |config| config.description = Some("x".into()),
            |config| config.usage = Some("x".into()),
            |config| config.effect = Some("x".into()),
            |config| config.schema = Some("x".into()),
        ];
        let mut changed = config("1", 3);
        for (number, set) in attributes.into_iter().enumerate() {
            set(&mut changed);
            configs.put(KEY, changed.clone());
            assert_eq!(ids(&configs, KEY).len(), number + 2);
        }
        assert_eq!(configs.get(KEY).unwrap().content.as_ptr(), first.as_ptr(), "all versions share the content");
    }

    #[test]
    fn config_id_is_the_id_of_its_creation() {
        let mut configs = filled();
        assert_eq!(configs.get(KEY).unwrap().id(), 1);
        put(&mut configs, OTHER, "y", 7);
        assert_eq!(configs.get(OTHER).unwrap().id(), 6);
        assert_eq!(through_a_snapshot(&configs).get(OTHER).unwrap().id(), 6);
    }

    #[test]
    fn event_is_found_by_its_id_or_the_next_id() {
        let configs = filled();
        let (key, event) = configs.event(5).unwrap();
        assert_eq!((key.parts(), event.operation()), (OTHER, "D"));
        assert!(configs.event(6).is_none());
        let before = |key, id| configs.event_before(key, id).map(|event| event.id);
        assert_eq!(before(KEY, 1), Some(4), "1 is also the id of the config: the latest event");
        assert_eq!((before(KEY, 4), before(KEY, 3)), (Some(3), Some(1)));
        assert_eq!((before(OTHER, 5), before(OTHER, 2), before(OTHER, 4)), (Some(2), None, None));
    }

    #[test]
    fn message_belongs_to_the_later_events_and_survives_a_snapshot() {
        let mut configs = filled();
        let (digest, (_, bytes)) = (configs.freeze().digest(), configs.history_size());
        configs.annotate(configs.last_event_id(), "nothing has changed");
        assert_eq!(configs.freeze().digest(), digest);
        configs.annotate(3, "why");
        assert_ne!(configs.freeze().digest(), digest);
        let restored = through_a_snapshot(&configs);
        let message = |id| restored.event(id).unwrap().1.message.as_deref().map(String::as_str);
        assert_eq!([3, 4, 5].map(message), [None, Some("why"), Some("why")]);
        assert_eq!([configs.history_size().1, restored.history_size().1], [bytes + 6; 2]);
    }

    #[test]
    fn trim_keeps_the_last_events_of_existing_configs() {
        let mut configs = filled();
        assert_eq!(configs.trim_history(1, 0, 0, 100), 0);
        assert_eq!(configs.history_size().0, 5, "no event is older");
        configs.trim_history(u64::MAX, 2, 0, 100);
        assert_eq!((ids(&configs, KEY), ids(&configs, OTHER)), (vec![3, 4], vec![]));
        assert_eq!(
            (configs.entries.len(), configs.history.index.len()),
            (1, 2),
            "the entry of the removed config is gone"
        );
        configs.trim_history(5, 0, 0, 100);
        assert_eq!(ids(&configs, KEY), [4], "one event is not older than 5");
        configs.trim_history(u64::MAX, 0, 0, 100);
        assert_eq!((configs.history_size(), configs.entries.len()), ((0, 0), 1));
        put(&mut configs, OTHER, "y", 7);
        assert_eq!(ids(&through_a_snapshot(&configs), OTHER), [6], "ids are never reused");
    }

    #[test]
    fn trim_continues_after_the_last_scanned_event() {
        let mut configs = Configs::new([7; 16]);
        (0..10).for_each(|at_ms| put(&mut configs, KEY, &at_ms.to_string(), at_ms));
        assert_eq!(configs.trim_history(u64::MAX, 3, 0, 4), 4);
        assert_eq!(ids(&configs, KEY), [5, 6, 7, 8, 9, 10]);
        assert_eq!(configs.trim_history(u64::MAX, 3, 4, 4), 8);
        assert_eq!(configs.trim_history(u64::MAX, 3, 8, 4), 0);
        assert_eq!(ids(&configs, KEY), [8, 9, 10]);
    }

    #[test]
    fn event_count_per_config_is_limited() {
        let mut configs = Configs::new([7; 16]);
        let count = HISTORY_EVENTS_PER_KEY_MAX as u64 + 5;
        (0..count).for_each(|at_ms| put(&mut configs, KEY, &at_ms.to_string(), at_ms));
        assert_eq!((ids(&configs, KEY)[0], configs.history_size().0), (6, HISTORY_EVENTS_PER_KEY_MAX));
        assert!(configs.event(5).is_none());
    }

    #[test]
    fn size_limit_removes_the_oldest_events() {
        let mut configs = Configs::new([7; 16]);
        configs.history.bytes_max = 30 * (HISTORY_EVENT_BYTES + 1);
        put(&mut configs, OTHER, "x", 0);
        put(&mut configs, OTHER, "y", 0);
        (0..60).for_each(|at_ms| put(&mut configs, KEY, &(at_ms % 10).to_string(), at_ms));
        assert_eq!(ids(&configs, OTHER), [1, 2], "the last events are kept");
        assert_eq!(ids(&configs, KEY), (35..=62).collect::<Vec<_>>());
        configs.history.bytes_max = 0;
        remove(&mut configs, OTHER, 61);
        (0..5).for_each(|at_ms| put(&mut configs, KEY, &at_ms.to_string(), 61 + at_ms));
        assert_eq!(ids(&configs, OTHER), [] as [u64; 0], "the config no longer exists");
        assert_eq!(ids(&configs, KEY), [58, 59, 60, 61, 62, 64, 65, 66, 67, 68]);
    }

    #[test]
    fn node_restored_from_snapshot_trims_the_same_events() {
        let mut configs = Configs::new([7; 16]);
        configs.history.bytes_max = 50 * (HISTORY_EVENT_BYTES + 1);
        let keys: Vec<String> = (0..7).map(|number| format!("{number}.yaml")).collect();
        let publish = |configs: &mut Configs, number: u64| {
            put(configs, ("public", "G", &keys[(number * number % 7) as usize]), &(number % 10).to_string(), number);
        };
        (0..80).for_each(|number| publish(&mut configs, number));
        assert_ne!(configs.history.scanned_to_id, 0, "the scan stopped before the end");
        let mut restored = through_a_snapshot(&configs);
        restored.history.bytes_max = configs.history.bytes_max;
        for number in 80..200 {
            publish(&mut configs, number);
            publish(&mut restored, number);
            assert!(configs.history.index.keys().eq(restored.history.index.keys()), "after {number}");
        }
    }

    #[test]
    fn snapshot_restores_events_with_shared_versions() {
        let mut configs = filled();
        put(&mut configs, ("other", "G", "c"), "z", 7);
        let restored = through_a_snapshot(&configs);
        for key in [KEY, OTHER, ("other", "G", "c")] {
            assert_eq!(restored.history(key), configs.history(key));
        }
        assert_eq!(restored.history_size(), configs.history_size());
        assert_eq!(
            [restored.count_in("public"), restored.count_in("other"), restored.count_in("none")],
            [1, 1, 0],
            "one was removed"
        );
        let events = restored.history(KEY);
        let current = restored.entries[restored.find(KEY).unwrap()].config.as_ref().unwrap();
        assert!(Arc::ptr_eq(events[0].config(), events[1].config()));
        assert!(matches!(&events[2].change, Change::Updated(_, after) if Arc::ptr_eq(after, current)));
        let Change::Updated(_, second) = &events[1].change else { panic!("an update") };
        assert_eq!(second.content.as_ptr(), events[2].config().content.as_ptr(), "published twice, stored once");
    }

    #[test]
    fn snapshot_with_invalid_events_is_rejected() {
        // One key each: `a.yaml` with event 1, and `b.yaml` with event 1 or with event 2.
        let only = |key, contents: &[&str]| {
            let (mut configs, mut bytes) = (Configs::new([7; 16]), Vec::new());
            contents.iter().for_each(|content| put(&mut configs, key, content, 1));
            configs.trim_history(u64::MAX, 1, 0, 10);
            configs.encode(&mut bytes);
            bytes.split_off(HEAD_BYTES)
        };
        const HEAD_BYTES: usize = 4 + 8 + 8 + 4;
        let (a1, b1, b2) = (only(KEY, &["1"]), only(OTHER, &["1"]), only(OTHER, &["1", "2"]));
        let restore = |last_id: u64, keys: [&[u8]; 2]| {
            let head = [&b"NCF\x03"[..], &last_id.to_le_bytes(), &[0; 8], &2u32.to_le_bytes()].concat();
            Configs::new([7; 16]).restore(&[&head[..], keys[0], keys[1]].concat())
        };
        assert_eq!(restore(2, [&a1, &b2]), Ok(2));
        restore(2, [&a1, &b1]).expect_err("duplicate id");
        restore(2, [&b2, &a1]).expect_err("unsorted keys");
        restore(1, [&a1, &b2]).expect_err("id above the last id");
    }

    #[test]
    fn frozen_copy_keeps_its_events() {
        let (mut configs, mut before, mut after) = (filled(), Vec::new(), Vec::new());
        configs.encode(&mut before);
        let frozen = configs.freeze();
        put(&mut configs, KEY, "4", 7);
        configs.trim_history(u64::MAX, 0, 0, 100);
        frozen.encode(&mut after);
        assert_eq!(after, before);
    }
}
