//! A drain covers one registration, on all nodes.

use super::*;
use crate::limits::DRAINED_MOVE_MS;
use crate::registry::Drain;

const IP: &str = "10.0.0.1";
const DRAIN: Drain<'_> = Drain { address: (IP, 80), is_drained: true, user: "ann" };

/// Return two nodes, and the drained instance of connection 1 at the first one.
fn drained() -> (Registry, Registry) {
    let (mut a, mut b) = (node("a"), node("b"));
    a.distro_set_move_grace(15_000);
    register(&mut a, 1, IP, NOW_MS);
    replicate(&mut a, &mut b, NOW_MS);
    assert!(!b.set_drained(KEY, DRAIN, NOW_MS), "only the owner changes a record");
    assert!(a.set_drained(KEY, DRAIN, NOW_MS));
    replicate(&mut a, &mut b, NOW_MS);
    (a, b)
}

#[test]
fn drained_instance_stays_offline_when_it_is_sent_again() {
    let (mut a, mut b) = drained();
    assert!(!a.set_drained(KEY, DRAIN, NOW_MS));
    register(&mut a, 1, IP, NOW_MS + 1);
    assert!(a.distro_take_changes(ALL).is_none());
    assert!(listed_ips(&mut a).is_empty() && listed_ips(&mut b).is_empty());
    let batch = vec![instance(IP, 80), instance("10.0.0.2", 80)];
    a.publish(&Publisher::Connection(1), KEY, batch, NOW_MS + 2).unwrap();
    assert_eq!(listed_ips(&mut a), ["10.0.0.2"]);
}

#[test]
fn new_connection_at_a_drained_address_serves() {
    let (mut a, mut b) = drained();
    register(&mut a, 2, IP, NOW_MS + 1);
    register(&mut b, 1, IP, NOW_MS + 1);
    for registry in [&mut a, &mut b] {
        assert_eq!(listed_ips(registry), [IP]);
    }
    a.close_connection(1, NOW_MS + 2);
    assert!(a.drained.is_empty());
}

#[test]
fn redirected_client_stays_drained_only_if_it_returns_at_once() {
    for (after_ms, listed_count) in [(DRAINED_MOVE_MS - 1, 0), (DRAINED_MOVE_MS, 1)] {
        let (mut a, mut b) = drained();
        a.distro_expect_move(1, NOW_MS);
        a.close_connection(1, NOW_MS);
        replicate(&mut a, &mut b, NOW_MS);
        register(&mut b, 1, IP, NOW_MS + after_ms);
        replicate(&mut b, &mut a, NOW_MS + after_ms);
        assert_eq!((listed_ips(&mut a).len(), listed_ips(&mut b).len()), (listed_count, listed_count));
    }
}

#[test]
fn instance_that_is_drained_during_its_move_stays_drained() {
    let mut a = node("a");
    a.distro_set_move_grace(15_000);
    register(&mut a, 1, IP, NOW_MS);
    a.distro_expect_move(1, NOW_MS);
    a.close_connection(1, NOW_MS);
    assert!(a.set_drained(KEY, DRAIN, NOW_MS));
    register(&mut a, 2, IP, NOW_MS + 1);
    assert!(listed_ips(&mut a).is_empty());
}

#[test]
fn end_of_a_drain_restores_the_registration() {
    for enabled in [true, false] {
        let mut a = node("a");
        let given = Instance { enabled, metadata: [("zone", "a")].into_iter().collect(), ..instance(IP, 80) };
        a.publish(&Publisher::Connection(1), KEY, vec![given.clone()], NOW_MS).unwrap();
        assert!(a.set_drained(KEY, DRAIN, NOW_MS) && a.set_drained(KEY, Drain { is_drained: false, ..DRAIN }, NOW_MS));
        assert_eq!(a.instances(KEY).map(|(_, instance)| instance).collect::<Vec<_>>(), [&given]);
    }
}

#[test]
fn heartbeats_keep_a_drain_and_a_registration_ends_it() {
    let (mut a, mut b) = (node("a"), node("b"));
    register_address(&mut a, IP, NOW_MS);
    a.set_drained(KEY, DRAIN, NOW_MS);
    replicate(&mut a, &mut b, NOW_MS);
    b.beat(IP, 80, KEY, NOW_MS + 1);
    assert!(listed_ips(&mut b).is_empty());
    register_address(&mut b, IP, NOW_MS + 2);
    assert_eq!(listed_ips(&mut b), [IP]);
}
