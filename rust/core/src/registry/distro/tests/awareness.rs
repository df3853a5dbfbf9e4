//! A node that is paused or cut off removes nothing.

use super::*;
use crate::registry::Expired;

const GRACE_MS: u64 = 15_000;
const VALID_MS: u64 = 3_000;

/// Return a current node with a client on connection 1.
fn member() -> Registry {
    let mut a = node("a");
    a.distro_set_move_grace(GRACE_MS);
    register(&mut a, 1, "10.0.0.1", NOW_MS);
    a.distro_report_state(true, NOW_MS, VALID_MS);
    a
}

#[test]
fn addresses_expire_only_on_a_current_node() {
    let mut a = member();
    register_address(&mut a, "10.0.0.2", NOW_MS);
    let late_ms = NOW_MS + 40_000;
    assert_eq!(a.expire(late_ms, true), Expired::default(), "paused");
    a.distro_report_state(false, late_ms, VALID_MS);
    assert_eq!(a.expire(late_ms, true), Expired::default(), "catching up");
    assert!(a.distro_has_overdue(late_ms));
    a.distro_report_state(true, late_ms, VALID_MS);
    assert_eq!(a.expire(late_ms, true), Expired::default(), "waiting for the next heartbeat");
    a.distro_report_state(true, late_ms + 3_000, VALID_MS);
    assert_eq!(a.expire(late_ms + 5_000, true).removed, 1);
    assert!(!a.distro_has_overdue(late_ms + 5_000));
}

#[test]
fn connection_closed_during_a_pause_stays_until_the_node_is_current() {
    for is_reported_first in [false, true] {
        let mut a = member();
        let resumed_ms = NOW_MS + 60_000;
        if is_reported_first {
            a.distro_report_state(false, resumed_ms, VALID_MS);
        }
        a.close_connection(1, resumed_ms);
        assert_eq!((a.distro_end_moves(resumed_ms), listed_ips(&mut a).len()), (0, 1));
        assert!(a.distro_has_overdue(resumed_ms));
        a.distro_report_state(true, resumed_ms + 1, VALID_MS);
        assert_eq!((a.distro_end_moves(resumed_ms + 1), listed_ips(&mut a).len()), (1, 0));
    }
}

#[test]
fn grace_period_counts_from_the_start_of_a_pause() {
    let mut a = member();
    a.distro_set_pause_grace(2 * GRACE_MS);
    a.close_connection(1, NOW_MS + 4_000);
    let due_ms = NOW_MS + 2 * GRACE_MS;
    a.distro_report_state(true, due_ms - 1, VALID_MS);
    assert_eq!((a.distro_end_moves(due_ms - 1), a.distro_end_moves(due_ms)), (0, 1));
}

#[test]
fn connection_closed_long_after_a_pause_is_removed_at_once() {
    let mut a = member();
    for seconds in 4..=7 {
        a.distro_report_state(true, NOW_MS + seconds * 1_000, VALID_MS);
    }
    a.close_connection(1, NOW_MS + 7_000);
    assert!(listed_ips(&mut a).is_empty());
}

#[test]
fn clock_step_is_no_pause() {
    let mut a = member();
    a.clock_stepped(3_600_000);
    a.close_connection(1, NOW_MS + 3_600_001);
    assert!(listed_ips(&mut a).is_empty());
}

#[test]
fn removal_of_a_moved_client_brings_its_new_registration() {
    let (mut a, mut b, mut c) = (member(), node("b"), node("c"));
    replicate(&mut a, &mut c, NOW_MS);
    register(&mut b, 1, "10.0.0.1", NOW_MS + 1);
    replicate(&mut b, &mut a, NOW_MS + 1);
    a.close_connection(1, NOW_MS + 2);
    replicate(&mut a, &mut c, NOW_MS + 2);
    let owners: Vec<_> = c.distro_publishers(KEY).into_iter().map(|view| view.node_id).collect();
    assert_eq!(owners, ["b".into()]);
}

#[test]
fn node_that_is_cut_off_checks_no_persistent_instance() {
    let mut a = member();
    let key = (KEY.0, KEY.1, "persistent");
    a.publish(&Publisher::address("10.0.0.3", 80, false), key, vec![instance("10.0.0.3", 80)], NOW_MS).unwrap();
    assert_eq!(a.checked_instances(0, 10).0.len(), 1);
    a.distro_report_state(false, NOW_MS, VALID_MS);
    assert!(a.checked_instances(0, 10).0.is_empty());
}

#[test]
fn node_that_is_cut_off_accepts_no_two_heartbeats_in_a_row() {
    let mut a = member();
    register_address(&mut a, "10.0.0.2", NOW_MS);
    let diverts = |a: &Registry, after_ms| a.diverts_beat("10.0.0.2", 80, KEY, NOW_MS + after_ms);
    assert!(!diverts(&a, 5_000));
    a.distro_divert_beats(true);
    a.distro_report_state(false, NOW_MS + 1_000, VALID_MS);
    assert_eq!([5_000, 8_000, 10_000].map(|after_ms| diverts(&a, after_ms)), [true, true, false]);
    assert!(!a.diverts_beat("10.0.0.9", 80, KEY, NOW_MS), "an unknown address must learn that it has to register");
}

#[test]
fn excused_heartbeats_count_after_two_intervals() {
    let mut a = node("a");
    register_address(&mut a, "10.0.0.2", NOW_MS);
    a.distro_excuse_beats(NOW_MS + 12_000);
    assert_eq!(a.expire(NOW_MS + 21_999, true), Expired::default());
    assert_eq!(a.expire(NOW_MS + 22_000, true).unhealthy, 1);
}
