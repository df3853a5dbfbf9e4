//! The events of all instances, within a fixed budget.
//!
//! The oldest events make room. Before that, an instance or a service that has more than its share gives up its own
//! oldest event, so that a flapping instance or a crashing service cannot push out the others.

use super::super::key::{KeyParts, ResourceKey};
use super::event::{Event, EventView, Kind, Origin, Place, Reason};
use crate::limits::{EVENTS_BYTES_MAX, INSTANCE_EVENTS_COUNT_MAX, SERVICE_EVENTS_BYTES_MAX};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

/// The share of the budget that a service takes without its events and its name.
const SERVICE_BYTES: usize = 700;

/// What the history knows about an instance that has events.
#[derive(Debug, Default, Clone, Copy)]
pub(in super::super) struct Track {
    kept_count: u32,
    /// The number of its next event.
    next_number: u32,
    /// When it left with its member, if that is its last event.
    pub(in super::super) lost_ms: Option<u64>,
    /// Whether its health is that of a failed check, as far as the events tell.
    pub(in super::super) has_failed_check: Option<bool>,
}

#[derive(Debug, Default)]
pub(super) struct ServiceEvents {
    /// Ordered by serial.
    pub(super) events: VecDeque<Event>,
    tracks: BTreeMap<Arc<Place>, Track>,
    size_bytes: usize,
    /// Events before this time may have made room for newer ones of this service.
    pub(super) complete_since_ms: u64,
}

impl ServiceEvents {
    fn first_serial(&self) -> Option<u64> {
        self.events.front().map(|event| event.serial)
    }

    /// Return the number of events of an instance.
    pub(super) fn kept_count(&self, place: &Place) -> u32 {
        self.tracks.get(place).map_or(0, |track| track.kept_count)
    }

    /// Remove the event at a position, and return its time.
    fn remove(&mut self, position: usize) -> u64 {
        let Some(event) = self.events.remove(position) else { return 0 };
        self.size_bytes -= event.size_bytes();
        if let Some(track) = self.tracks.get_mut(&event.place) {
            track.kept_count -= 1;
            if track.kept_count == 0 {
                self.tracks.remove(&event.place);
            }
        }
        event.time_ms
    }

    /// Remove the oldest event, and further ones before `end_serial` until `bytes` are free. Return the latest time.
    fn remove_oldest(&mut self, bytes: usize, end_serial: u64) -> u64 {
        let size_bytes_max = self.size_bytes.saturating_sub(bytes);
        let mut removed_ms = self.remove(0);
        while self.size_bytes > size_bytes_max && self.first_serial().is_some_and(|serial| serial < end_serial) {
            removed_ms = removed_ms.max(self.remove(0));
        }
        removed_ms
    }

    fn insert(&mut self, mut event: Event) {
        let position = self.events.partition_point(|other| other.serial < event.serial);
        if self.events.get(position).is_some_and(|other| other.serial == event.serial) {
            return; // a file may have an event twice
        }
        let entry = self.tracks.entry(event.place);
        event.place = Arc::clone(entry.key());
        let track = entry.or_default();
        event.number = event.number.max(if position == self.events.len() { track.next_number } else { 0 });
        track.next_number = track.next_number.max(event.number.saturating_add(1));
        track.kept_count += 1;
        track.lost_ms = (event.origin.reason == Reason::MemberLost).then_some(event.time_ms);
        if position == self.events.len() && !matches!(event.kind, Kind::Enabled | Kind::Disabled) {
            track.has_failed_check = Some(event.origin.reason == Reason::CheckFailed);
        }
        let flapping = (track.kept_count > INSTANCE_EVENTS_COUNT_MAX).then(|| Arc::clone(&event.place));
        self.size_bytes += event.size_bytes();
        self.events.insert(position, event);
        if let Some(oldest) =
            flapping.and_then(|place| self.events.iter().position(|of| Arc::ptr_eq(&of.place, &place)))
        {
            self.remove(oldest);
        }
        while self.size_bytes > SERVICE_EVENTS_BYTES_MAX {
            self.complete_since_ms = self.complete_since_ms.max(self.remove(0) + 1);
        }
    }

    /// Return the events, the oldest first.
    fn views<'a>(&'a self, key: &'a ResourceKey) -> impl Iterator<Item = EventView<'a>> {
        self.events.iter().map(move |event| {
            let is_oldest = |track: &Track| event.number.saturating_add(track.kept_count) == track.next_number;
            let is_oldest = event.number > 0 && self.tracks.get(&event.place).is_some_and(is_oldest);
            view(key, event, if is_oldest { event.number } else { 0 })
        })
    }
}

pub(super) fn view<'a>(key: &'a ResourceKey, event: &'a Event, earlier_count: u32) -> EventView<'a> {
    EventView {
        service: key.parts(),
        time: event.time_ms,
        ip: &event.place.ip,
        port: event.place.port,
        cluster_name: event.place.cluster.as_str(),
        kind: event.kind,
        reason: event.origin.reason,
        detail: &event.origin.detail,
        client_ip: &event.origin.client_ip,
        client_port: event.origin.client_port,
        agent: &event.origin.agent,
        is_replicated: event.origin.is_replicated,
        earlier_count,
    }
}

#[derive(Debug, Default)]
pub(in super::super) struct Events {
    pub(super) services: BTreeMap<ResourceKey, ServiceEvents>,
    /// Each service by the serial of its oldest event.
    oldest: BTreeMap<u64, ResourceKey>,
    size_bytes: usize,
    pub(super) last_serial: u64,
    /// Events before this time may be missing.
    pub(super) complete_since_ms: u64,
    /// The services that have events after `saved_serial`.
    pub(super) unsaved: BTreeSet<ResourceKey>,
    pub(super) saved_serial: u64,
}

impl Events {
    /// Add events of one service.
    pub(in super::super) fn add(
        &mut self,
        key: &ResourceKey,
        events: impl IntoIterator<Item = (Place, Kind)>,
        origin: &Arc<Origin>,
        time_ms: u64,
    ) {
        let mut serial = self.last_serial;
        self.unsaved.insert(key.clone());
        self.change(key, |service| {
            for (place, kind) in events {
                serial += 1;
                let (place, origin) = (Arc::new(place), Arc::clone(origin));
                service.insert(Event { serial, time_ms, number: 0, kind, place, origin });
            }
        });
        self.last_serial = serial;
        self.make_room();
    }

    pub(super) fn insert(&mut self, key: &ResourceKey, event: Event) {
        self.last_serial = self.last_serial.max(event.serial);
        self.change(key, |service| service.insert(event));
        self.make_room();
    }

    /// Remove the oldest events until the rest fits. A run of one service needs only one lookup.
    fn make_room(&mut self) {
        while self.size_bytes > EVENTS_BYTES_MAX {
            let Some(key) = self.oldest.values().next().cloned() else { break };
            let next_serial = self.oldest.keys().nth(1).copied().unwrap_or(u64::MAX);
            let excess_bytes = self.size_bytes - EVENTS_BYTES_MAX;
            let removed_ms = self.change(&key, |service| service.remove_oldest(excess_bytes, next_serial));
            self.complete_since_ms = self.complete_since_ms.max(removed_ms + 1);
        }
    }

    /// Change the events of a service, and keep the sums and the order of the services.
    fn change<T>(&mut self, key: &ResourceKey, change: impl FnOnce(&mut ServiceEvents) -> T) -> T {
        let own_bytes = SERVICE_BYTES + key.namespace().len() + key.grouped_name().len();
        let share = |of: &ServiceEvents| if of.events.is_empty() { 0 } else { own_bytes + of.size_bytes };
        let service = self.services.entry(key.clone()).or_default();
        let (first_before, bytes_before) = (service.first_serial(), share(service));
        let result = change(service);
        self.size_bytes = self.size_bytes + share(service) - bytes_before;
        let first = service.first_serial();
        if first != first_before {
            first_before.and_then(|serial| self.oldest.remove(&serial));
            first.and_then(|serial| self.oldest.insert(serial, key.clone()));
        }
        if first.is_none() {
            self.services.remove(key);
            self.unsaved.remove(key);
        }
        result
    }

    pub(in super::super) fn track(&self, key: &ResourceKey, place: &Place) -> Option<Track> {
        self.services.get(key)?.tracks.get(place).copied()
    }

    /// Return the events of a service, the oldest first, and since when they are complete.
    pub(super) fn of(&self, key: KeyParts<'_>) -> (Vec<EventView<'_>>, u64) {
        match self.services.get_key_value(&ResourceKey::new(key)) {
            None => (Vec::new(), self.complete_since_ms),
            Some((key, of)) => (of.views(key).collect(), of.complete_since_ms.max(self.complete_since_ms)),
        }
    }
}
