//! The past of the registry on this node: what happened to instances, and who used which service.
//!
//! A node records only what it has caused or seen first, so the members' parts complement each other and nothing is
//! replicated. Both stores have a fixed budget, and tell since when they are complete.

mod event;
mod events;
mod saved;
mod sightings;

pub use event::{Actor, EventView, Kind, Reason};
pub(super) use event::{Origin, Place};
pub use sightings::{Caller, Sightings, Subject};

use super::key::KeyParts;
use event::Event;
use events::{Events, view};
use serde::Serialize;
use std::cmp::Reverse;
use std::collections::BTreeMap;

#[derive(Debug, Default)]
pub struct History {
    pub(super) events: Events,
    pub sightings: Sightings,
    /// An instance has left with its member, so it may return with it.
    pub(super) has_lost: bool,
    /// Index and time of the last entry of the log that could cause events.
    last_applied: (u64, u64),
    /// That entry was applied in an earlier run.
    is_last_entry_whole: bool,
}

/// Which events of a service are wanted.
#[derive(Debug, Clone, Copy, Default)]
pub struct EventFilter<'a> {
    pub ip: Option<&'a str>,
    pub port: Option<u16>,
    pub since_ms: u64,
    /// At most this many, the newest ones.
    pub count_max: usize,
}

/// A part of the events.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct FoundEvents<'a> {
    /// The newest first.
    pub events: Vec<EventView<'a>>,
    /// Including those beyond the limit.
    pub total_count: usize,
    pub complete_since: u64,
}

/// A service, the time of its last event, and that of its last departure for each reason.
pub type Activity<'a> = (KeyParts<'a>, u64, BTreeMap<Reason, u64>);

impl<'a> FoundEvents<'a> {
    /// Keep the newest of these events, which are in the order of their recording.
    fn new(mut events: Vec<EventView<'a>>, count_max: usize, complete_since: u64) -> Self {
        let total_count = events.len();
        events.reverse();
        events.sort_by_key(|event| Reverse(event.time));
        events.truncate(count_max);
        Self { events, total_count, complete_since }
    }
}

impl History {
    /// Note that this node is new. It has missed no event, but its services may have had callers elsewhere.
    pub fn begin(&mut self, now_ms: u64) {
        self.sightings.complete_since_ms = now_ms;
    }

    /// Note that the history is complete only from now on, because an earlier part is lost.
    pub fn note_loss(&mut self, now_ms: u64) {
        (self.events.complete_since_ms, self.sightings.complete_since_ms) = (now_ms, now_ms);
    }

    /// Return the events of a service.
    pub fn find(&self, key: KeyParts<'_>, filter: EventFilter<'_>) -> FoundEvents<'_> {
        let (mut events, complete_since) = self.events.of(key);
        events.retain(|event| {
            event.time >= filter.since_ms
                && filter.ip.is_none_or(|ip| ip == event.ip)
                && filter.port.is_none_or(|port| port == event.port)
        });
        FoundEvents::new(events, filter.count_max, complete_since)
    }

    /// Return the departures since a time, in the services that `is_wanted` accepts. If there are too many, a large
    /// service must not hide the others: the last one of each service comes first, then those of instances with a past.
    pub fn departures(
        &self,
        since_ms: u64,
        count_max: usize,
        is_wanted: impl Fn(KeyParts<'_>) -> bool,
    ) -> FoundEvents<'_> {
        let mut found = Vec::new();
        for (key, service) in &self.events.services {
            let departures = service.events.iter().filter(|of| of.kind.is_departure() && of.time_ms >= since_ms);
            if let Some(last) = departures.clone().next_back().filter(|_| is_wanted(key.parts())) {
                found.extend(departures.map(|of| (of.serial == last.serial, service.kept_count(&of.place), key, of)));
            }
        }
        let total_count = found.len();
        if total_count > count_max {
            let rank = |(is_last, past_count, _, event): &(bool, u32, _, &Event)| {
                Reverse((*is_last, *past_count, event.serial))
            };
            found.select_nth_unstable_by_key(count_max, rank);
            found.truncate(count_max);
        }
        found.sort_unstable_by_key(|(.., event)| event.serial);
        let events = found.into_iter().map(|(.., key, event)| view(key, event, 0)).collect();
        FoundEvents { total_count, ..FoundEvents::new(events, count_max, self.events.complete_since_ms) }
    }

    /// Return a summary of each service that has had departures since a time.
    pub fn activities(&self, since_ms: u64) -> Vec<Activity<'_>> {
        let mut found = Vec::new();
        for (key, service) in &self.events.services {
            let recent = service.events.iter().rev().take_while(|event| event.time_ms >= since_ms);
            let Some(last_ms) = recent.clone().map(|event| event.time_ms).max() else { continue };
            let mut departures = BTreeMap::new();
            for event in recent.filter(|event| event.kind.is_departure()) {
                departures.entry(event.origin.reason).or_insert(event.time_ms);
            }
            if !departures.is_empty() {
                found.push((key.parts(), last_ms, departures));
            }
        }
        found
    }

    /// Return the departures that `take_unsaved` has not returned yet.
    pub fn new_departures(&self, count_max: usize) -> FoundEvents<'_> {
        let mut found = Vec::new();
        for key in &self.events.unsaved {
            let events = &self.events.services[key].events;
            let new = events.range(events.partition_point(|event| event.serial <= self.events.saved_serial)..);
            found.extend(new.filter(|event| event.kind.is_departure()).map(|event| (key, event)));
        }
        let total_count = found.len();
        if total_count > count_max {
            found.select_nth_unstable_by_key(count_max, |(_, event)| Reverse(event.serial));
            found.truncate(count_max);
        }
        found.sort_unstable_by_key(|(_, event)| event.serial);
        let events = found.into_iter().map(|(key, event)| view(key, event, 0)).collect();
        FoundEvents { total_count, ..FoundEvents::new(events, count_max, self.events.complete_since_ms) }
    }

    /// Return whether an entry of the log is applied for the first time. A restart or a repair applies entries again,
    /// and a restored backup begins with low indexes but later times.
    pub(super) fn is_new_entry(&mut self, index: u64, time_ms: u64) -> bool {
        let (last_index, last_ms) = self.last_applied;
        let is_new = index > last_index || time_ms > last_ms || (index == last_index && !self.is_last_entry_whole);
        if is_new {
            (self.last_applied, self.is_last_entry_whole) = ((index, time_ms), false);
        } else {
            self.is_last_entry_whole = true;
        }
        is_new
    }
}
