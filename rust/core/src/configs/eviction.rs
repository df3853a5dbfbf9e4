//! The events of the history as records for the rule of [`retention`](crate::retention), and their removal.

use super::{ATTRIBUTES, Change, ConfigKey, Configs, Entry, Event, FrozenConfigs, StoredConfig};
use crate::limits::HISTORY_KEEP_COUNT;
use crate::retention::{Place, Record, Records};
use std::collections::{BTreeMap, VecDeque};

/// Memory of an event with one version, without its content and its optional texts.
const EVENT_BYTES: usize = 500;

/// The time of the latest removed event, by key and user.
pub type Forgotten = BTreeMap<(ConfigKey, String), u64>;

impl Configs {
    /// Remove the events with these ids, as far as they exist.
    pub fn forget_events(&mut self, ids: &[u64]) -> Forgotten {
        let mut forgotten = Forgotten::new();
        for (key, event) in ids.iter().filter_map(|id| self.event(*id)) {
            let latest_ms = forgotten.entry((key.clone(), event.source_user().unwrap_or("").to_owned())).or_default();
            *latest_ms = event.stamped_ms().max(*latest_ms);
        }
        self.remove_events(ids.iter().filter_map(|id| Some((*id, *self.history.index.get(id)?))).collect());
        forgotten
    }
}

impl FrozenConfigs {
    /// Add the events that may give way.
    pub fn list_past(&self, records: &mut Records) {
        for entry in self.kept() {
            let Some(events) = entry.history.as_deref() else { continue };
            let last_formal = events.iter().rposition(|event| event.gray.is_none());
            for (at, event) in events.iter().enumerate().take(entry.count_evictable(true)) {
                let next = events.get(at + 1).map(Event::config).or(entry.config.as_ref());
                records.add(Record {
                    place: Place::Event(event.id),
                    writer: event.source_user().filter(|user| !user.is_empty()).or(event.source_ip()).unwrap_or(""),
                    object: entry.key.parts(),
                    stamped_ms: event.stamped_ms(),
                    bytes: count_own_bytes(event, next.map(AsRef::as_ref)),
                    is_removal: Some(at) == last_formal && matches!(event.change, Change::Removed(..)),
                });
            }
        }
    }
}

impl Entry {
    /// Return how many of the oldest events may give way. The creation of the current version holds no old content.
    pub(super) fn count_evictable(&self, is_lasting: bool) -> usize {
        let events = self.history.as_deref();
        let is_current = |event: &Event| match (&event.change, &self.config) {
            (Change::Inserted(created), Some(current)) => created.has_content_of(current),
            _ => false,
        };
        let kept_count = match self.config {
            Some(_) if !is_lasting => HISTORY_KEEP_COUNT,
            _ => events.and_then(VecDeque::back).is_some_and(is_current).into(),
        };
        events.map_or(0, VecDeque::len).saturating_sub(kept_count)
    }
}

/// Estimate the memory that only this event holds. A version counts for the last event that has it.
fn count_own_bytes<'a>(event: &'a Event, mut next: Option<&'a StoredConfig>) -> usize {
    let mut bytes = EVENT_BYTES + event.message.as_ref().map_or(0, |message| message.len());
    for version in event.change.versions().rev() {
        if !next.is_some_and(|next| version.is_same_as(next)) {
            bytes += ATTRIBUTES.iter().filter_map(|attribute| (attribute.get)(version)).map(str::len).sum::<usize>();
            bytes += match version.patch() {
                Some(patch) => patch.bytes.len() + version.md5().len(),
                None if next.is_some_and(|next| version.has_content_of(next)) => 0,
                None => version.content.len(),
            };
        }
        next = Some(version);
    }
    bytes
}
