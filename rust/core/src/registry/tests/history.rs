//! Which changes become events, and what the budgets keep.

use super::super::history::{Actor, Caller, EventFilter, History, Kind, Reason, Subject};
use super::*;
use crate::limits::{EVENTS_BYTES_MAX, INSTANCE_EVENTS_COUNT_MAX, SIGHTINGS_BYTES_MAX};

const ALL: EventFilter<'_> = EventFilter { ip: None, port: None, since_ms: 0, count_max: usize::MAX };

fn register(registry: &mut Registry, connection: u64, key: KeyParts<'_>, ports: &[u16], now_ms: u64) {
    let instances = ports.iter().map(|port| instance("10.0.0.1", *port)).collect();
    let publish = |own: &mut Registry| own.publish(&Publisher::Connection(connection), key, instances, now_ms);
    registry.recorded(Actor::new(Reason::Registered), now_ms, publish).unwrap();
}

fn close(registry: &mut Registry, connection: u64, now_ms: u64) {
    registry.recorded(Actor::new(Reason::ConnectionClosed), now_ms, |own| own.close_connection(connection, now_ms));
}

/// Return port, kind and reason of the events, the oldest first.
fn events(history: &History) -> Vec<(u16, Kind, Reason)> {
    history.find(KEY, ALL).events.iter().rev().map(|event| (event.port, event.kind, event.reason)).collect()
}

fn member(name: &str) -> Registry {
    let mut registry = registry();
    registry.distro_open(name, 1).unwrap();
    registry
}

#[test]
fn only_the_differences_of_a_batch_are_events() {
    let mut registry = registry();
    for ports in [&[1, 2], &[1, 2], &[2, 1], &[2, 3]] {
        register(&mut registry, 1, KEY, ports, NOW_MS);
    }
    let kinds: Vec<_> = events(registry.history()).iter().map(|(port, kind, _)| (*port, *kind)).collect();
    assert_eq!(kinds, [(1, Kind::Arrived), (2, Kind::Arrived), (3, Kind::Arrived), (1, Kind::Left)]);
}

#[test]
fn heartbeats_are_events_only_when_they_change_the_health() {
    let mut registry = registry();
    registry.publish(&http_publisher("10.0.0.1"), KEY, vec![instance("10.0.0.1", 80)], 0).unwrap();
    registry.beat("10.0.0.1", 80, KEY, 1_000);
    registry.expire(17_000, true);
    registry.beat("10.0.0.1", 80, KEY, 18_000);
    registry.beat("10.0.0.1", 80, KEY, 19_000);
    registry.expire(60_000, true);
    let missed = Reason::HeartbeatsMissed;
    let expected = [(80, Kind::Unhealthy, missed), (80, Kind::Healthy, Reason::Heartbeat), (80, Kind::Left, missed)];
    assert_eq!(events(registry.history()), expected);
}

#[test]
fn old_connection_of_a_client_that_has_returned_is_no_departure() {
    let mut registry = registry();
    register(&mut registry, 1, KEY, &[80], 1);
    register(&mut registry, 2, KEY, &[80], 2);
    close(&mut registry, 1, 3);
    assert!(events(registry.history()).iter().all(|(_, kind, _)| *kind == Kind::Arrived));
    close(&mut registry, 2, 4);
    assert_eq!(events(registry.history()).last(), Some(&(80, Kind::Left, Reason::ConnectionClosed)));
}

#[test]
fn lost_member_takes_only_the_instances_that_have_not_moved_and_may_return() {
    let (mut lost, mut other) = (member("lost"), member("other"));
    register(&mut lost, 1, KEY, &[1], 10);
    register(&mut lost, 2, KEY, &[2], 10);
    let copies = lost.distro_take_changes(1 << 20).unwrap();
    other.distro_apply(&copies, 10).unwrap();
    assert_eq!(events(other.history()), [], "the owner has recorded them");
    register(&mut other, 1, KEY, &[2], 20);
    other.distro_drop(("lost", 1), true, 30);
    other.distro_apply(&copies, 40).unwrap();
    let expected = [
        (2, Kind::Arrived, Reason::Registered),
        (1, Kind::Left, Reason::MemberLost),
        (1, Kind::Arrived, Reason::MemberReturned),
    ];
    assert_eq!(events(other.history()), expected);
    assert_eq!(other.history().find(KEY, ALL).events[1].detail, "lost");
}

#[test]
fn flapping_instance_gives_up_its_own_events_and_counts_them() {
    let mut registry = registry();
    register(&mut registry, 1, KEY, &[1], 1);
    for round in 0..1_000 {
        register(&mut registry, 2, KEY, &[2], 2 + round);
        close(&mut registry, 2, 2 + round);
    }
    let found = registry.history().find(KEY, ALL);
    assert_eq!((found.total_count, found.complete_since), (1 + INSTANCE_EVENTS_COUNT_MAX as usize, 0));
    assert_eq!((found.events[0].time, found.events.last().unwrap().port), (1_001, 1));
    let counted: Vec<_> = found.events.iter().map(|event| event.earlier_count).filter(|count| *count > 0).collect();
    assert_eq!(counted, [2_000 - INSTANCE_EVENTS_COUNT_MAX]);
}

#[test]
fn service_with_ever_new_addresses_keeps_to_its_share() {
    let (mut registry, crashing) = (registry(), ("public", "g", "crashing"));
    register(&mut registry, 1, KEY, &[1], 1);
    for port in 0..40_000 {
        register(&mut registry, 2, crashing, &[port], 2 + u64::from(port));
    }
    assert_eq!((events(registry.history()).len(), registry.history().find(KEY, ALL).complete_since), (1, 0));
    let found = registry.history().find(crashing, ALL);
    assert!(found.complete_since > 2 && found.complete_since <= found.events.last().unwrap().time + 1);
}

#[test]
fn oldest_events_make_room_and_the_history_says_so() {
    let mut registry = registry();
    register(&mut registry, 1, KEY, &[1], 1);
    for number in 0..8_000 {
        register(&mut registry, 2, ("public", "g", &number.to_string()), &[1, 2, 3, 4, 5, 6, 7, 8], 2 + number);
    }
    let found = registry.history().find(KEY, ALL);
    assert!(found.events.is_empty() && found.complete_since > 1);
    assert!(registry.history().save().len() < EVENTS_BYTES_MAX / 2);
}

#[test]
fn mass_departure_hides_neither_another_service_nor_a_flapping_instance() {
    let (mut registry, flapping) = (registry(), ("public", "g", "flapping"));
    for (round, key) in [KEY, flapping, flapping, flapping].into_iter().enumerate() {
        register(&mut registry, 1, key, &[1], round as u64);
        close(&mut registry, 1, round as u64);
    }
    register(&mut registry, 1, ("public", "g", "large"), &(0..100).collect::<Vec<_>>(), 10);
    close(&mut registry, 1, 11);
    let found = registry.history().departures(0, 10, |_| true);
    let count = |key: KeyParts<'_>| found.events.iter().filter(|event| event.service == key).count();
    assert_eq!((found.total_count, found.events.len(), count(KEY), count(flapping)), (104, 10, 1, 3));
}

#[test]
fn oldest_callers_make_room() {
    let mut history = History::default();
    let subject = Subject::Service(ResourceKey::new(KEY));
    for number in 0..60_000 {
        history.sightings.note(subject.clone(), Caller::address(&number.to_string()), number / 30_000);
    }
    let times: Vec<_> = history.sightings.iter().map(|(.., time_ms)| time_ms).collect();
    assert_eq!(times.iter().filter(|time_ms| **time_ms == 1).count(), 30_000);
    assert!(times.len() < 60_000 && history.save().len() < SIGHTINGS_BYTES_MAX);
    assert_eq!(history.sightings.complete_since_ms(), 1);
}

#[test]
fn batches_restore_the_history_also_if_they_overlap() {
    let mut registry = registry();
    let mut batches = Vec::new();
    for round in 0..30 {
        register(&mut registry, 1, KEY, &[1, 2], round);
        close(&mut registry, 1, round);
        let config = Subject::Config(ResourceKey::new(KEY));
        registry.history_mut().sightings.note(config, Caller::application("shop"), round);
        batches.extend(registry.history_mut().take_unsaved());
    }
    assert_eq!(registry.history_mut().take_unsaved(), None);
    let whole = registry.history().save();
    for file in [batches.clone(), [&[whole.clone()][..], &batches[5..]].concat()] {
        let mut loaded = History::default();
        file.iter().for_each(|batch| loaded.load(batch).unwrap());
        assert_eq!(loaded.find(KEY, ALL).events, registry.history().find(KEY, ALL).events);
        assert_eq!((loaded.save(), loaded.take_unsaved()), (whole.clone(), None));
    }
    for length in 0..whole.len() {
        assert!(History::default().load(&whole[..length]).is_err());
    }
}

#[test]
fn entry_of_the_log_that_is_applied_again_is_no_new_event() {
    let apply = |registry: &mut Registry, port: u16, index: u64, now_ms: u64| {
        let (publisher, instances) = (Publisher::address("10.0.0.1", port, false), vec![instance("10.0.0.1", port)]);
        let publish = |own: &mut Registry| own.publish(&publisher, KEY, instances, now_ms);
        registry.recorded_in_log(Actor::new(Reason::Registered), index, now_ms, publish).unwrap();
    };
    let (mut first, mut restarted) = (registry(), registry());
    let entries = [(1, 7, 100), (2, 8, 100), (3, 8, 100)];
    entries.iter().for_each(|(port, index, now_ms)| apply(&mut first, *port, *index, *now_ms));
    restarted.history_mut().load(&first.history().save()).unwrap();
    entries.iter().for_each(|(port, index, now_ms)| apply(&mut restarted, *port, *index, *now_ms));
    apply(&mut restarted, 4, 9, 100);
    apply(&mut restarted, 5, 1, 200); // after the restore of a backup
    assert_eq!(events(restarted.history()).iter().map(|event| event.0).collect::<Vec<_>>(), [1, 2, 3, 4, 5]);
}
