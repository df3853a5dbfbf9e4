//! A standalone node restores its records after a restart and computes no digests.

use super::*;

fn alone(incarnation: u64) -> Registry {
    let mut registry = Registry::new([7; 16]);
    registry.distro_open_standalone("a", incarnation).unwrap();
    registry
}

/// Return the next incarnation of a node with the saved records of the last one.
fn restarted(last: &mut Registry, incarnation: u64) -> Registry {
    let mut next = alone(incarnation);
    assert_eq!(next.distro_apply(&changes(last), NOW_MS).unwrap().older, 0);
    next
}

#[test]
fn restored_records_are_listed_until_dropped() {
    let mut last = alone(1);
    register(&mut last, 1, "10.0.0.1", NOW_MS);
    register_address(&mut last, "10.0.0.2", NOW_MS);
    let mut next = restarted(&mut last, 2);
    assert_eq!(listed_ips(&mut next), ["10.0.0.1", "10.0.0.2"]);
    next.expire(NOW_MS + 3_600_000, true);
    assert_eq!(listed_ips(&mut next), ["10.0.0.1", "10.0.0.2"], "no heartbeat timeouts before the adoption");
    assert_eq!(next.distro_adopt(("a", 1), NOW_MS), 1);
    assert_eq!(next.distro_drop(("a", 1), false, NOW_MS), 1);
    assert_eq!(listed_ips(&mut next), ["10.0.0.2"]);
    next.expire(NOW_MS + 31_000, true);
    assert_eq!(listed_ips(&mut next), [""; 0]);
    assert_eq!(next.distro_owners().len(), 1);
}

#[test]
fn client_registering_after_a_restart_is_listed_once() {
    let mut last = alone(1);
    register(&mut last, 1, "10.0.0.1", NOW_MS);
    let mut next = restarted(&mut last, 2);
    register(&mut next, 9, "10.0.0.1", NOW_MS + 1);
    assert_eq!(listed_ips(&mut next), ["10.0.0.1"]);
    assert_eq!(next.distro_drop_replaced(("a", 1), NOW_MS), 1);
    assert_eq!(listed_ips(&mut next), ["10.0.0.1"]);
    assert!(next.withdraw(&Publisher::Connection(9), KEY, NOW_MS + 2));
    assert_eq!(listed_ips(&mut next), [""; 0]);
}

#[test]
fn records_without_a_new_registration_are_kept() {
    let mut last = alone(1);
    register(&mut last, 1, "10.0.0.1", NOW_MS);
    let mut next = restarted(&mut last, 2);
    register(&mut next, 9, "10.0.0.2", NOW_MS + 1);
    assert_eq!(next.distro_drop_replaced(("a", 1), NOW_MS), 0);
    assert_eq!(listed_ips(&mut next), ["10.0.0.1", "10.0.0.2"]);
}

#[test]
fn removals_are_saved() {
    let mut last = alone(1);
    register_address(&mut last, "10.0.0.1", NOW_MS);
    let first = changes(&mut last);
    last.withdraw(&Publisher::address("10.0.0.1", 80, true), KEY, NOW_MS + 1);
    let mut next = alone(2);
    next.distro_apply(&first, NOW_MS).unwrap();
    next.distro_apply(&changes(&mut last), NOW_MS).unwrap();
    assert_eq!(listed_ips(&mut next), [""; 0]);
}

#[test]
fn totals_are_counted_without_digests() {
    let mut registry = alone(1);
    register(&mut registry, 1, "10.0.0.1", NOW_MS);
    register(&mut registry, 2, "10.0.0.2", NOW_MS);
    register(&mut registry, 2, "10.0.0.3", NOW_MS);
    assert_eq!(owner_totals(&registry, ("a", 1)), (2, 2, 0));
    registry.drop_publisher(&Publisher::Connection(1), NOW_MS);
    assert_eq!(owner_totals(&registry, ("a", 1)), (1, 1, 0));
}
