//! Redirected clients stay listed while they move to another node.

use super::*;
use crate::limits::DISTRO_MOVED_MS;

const GRACE_MS: u64 = 15_000;

/// Return two nodes, and the connection 1 of a redirected client at the first one.
fn redirected() -> (Registry, Registry) {
    let (mut a, mut b) = (node("a"), node("b"));
    a.distro_set_move_grace(GRACE_MS);
    register(&mut a, 1, "10.0.0.1", NOW_MS);
    replicate(&mut a, &mut b, NOW_MS);
    a.distro_expect_move(1, NOW_MS);
    a.distro_end_moves(NOW_MS);
    (a, b)
}

fn connections_count(registry: &Registry) -> usize {
    registry.publishers.counts[0]
}

#[test]
fn instances_stay_until_registered_at_another_node() {
    let (mut a, mut b) = redirected();
    a.close_connection(1, NOW_MS + 1);
    a.close_connection(1, NOW_MS + 2);
    assert_eq!(a.distro_end_moves(NOW_MS + GRACE_MS), 0);
    assert_eq!(listed_ips(&mut a), ["10.0.0.1"]);
    assert!(a.distro_take_changes(ALL).is_none());
    let back_ms = NOW_MS + GRACE_MS;
    register(&mut b, 1, "10.0.0.1", back_ms);
    replicate(&mut b, &mut a, back_ms);
    a.take_changed();
    assert_eq!(a.distro_end_moves(back_ms), 0);
    assert!(a.distro_take_changes(ALL).is_none(), "the other nodes may not know the new registration yet");
    assert_eq!(a.distro_end_moves(back_ms + DISTRO_MOVED_MS), 0);
    replicate(&mut a, &mut b, back_ms);
    for registry in [&mut a, &mut b] {
        assert_eq!(listed_ips(registry), ["10.0.0.1"]);
        assert_eq!((registry.distro_publishers(KEY).len(), connections_count(registry)), (1, 1));
    }
    assert!(a.take_changed().is_empty(), "subscribers are not notified");
}

#[test]
fn instances_of_a_lost_client_are_removed_after_the_grace_period() {
    let (mut a, _) = redirected();
    a.close_connection(1, NOW_MS + 1);
    assert_eq!(a.distro_end_moves(NOW_MS + GRACE_MS), 0);
    assert_eq!(a.distro_end_moves(NOW_MS + 1 + GRACE_MS), 1);
    assert_eq!((listed_ips(&mut a).len(), connections_count(&a)), (0, 0));
}

#[test]
fn deregistration_at_the_new_node_removes_the_old_registration() {
    let (mut a, mut b) = redirected();
    a.close_connection(1, NOW_MS + 1);
    register(&mut b, 1, "10.0.0.1", NOW_MS + 2);
    replicate(&mut b, &mut a, NOW_MS + 2);
    b.withdraw(&Publisher::Connection(1), KEY, NOW_MS + 3);
    replicate(&mut b, &mut a, NOW_MS + 3);
    assert_eq!(a.distro_end_moves(NOW_MS + 4), 0);
    assert!(listed_ips(&mut a).is_empty());
}

#[test]
fn client_that_returns_to_the_same_node_is_listed_once() {
    let (mut a, _) = redirected();
    a.close_connection(1, NOW_MS + 1);
    register(&mut a, 2, "10.0.0.1", NOW_MS + 2);
    assert_eq!(listed_ips(&mut a), ["10.0.0.1"]);
    a.distro_expect_move(2, NOW_MS);
    register(&mut a, 3, "10.0.0.1", NOW_MS + 4);
    a.close_connection(2, NOW_MS + 5);
    assert_eq!((listed_ips(&mut a), connections_count(&a)), (vec!["10.0.0.1".to_owned()], 1));
}

#[test]
fn client_that_registers_elsewhere_first_leaves_nothing_behind() {
    let (mut a, mut b) = redirected();
    register(&mut b, 1, "10.0.0.1", NOW_MS + 1);
    replicate(&mut b, &mut a, NOW_MS + 1);
    b.close_connection(1, NOW_MS + 2);
    replicate(&mut b, &mut a, NOW_MS + 2);
    a.close_connection(1, NOW_MS + 3);
    assert!(listed_ips(&mut a).is_empty());
}

#[test]
fn client_that_moves_twice_stays_listed() {
    let (mut a, mut b) = redirected();
    b.distro_set_move_grace(GRACE_MS);
    a.close_connection(1, NOW_MS + 1);
    register(&mut b, 1, "10.0.0.1", NOW_MS + 2);
    replicate(&mut b, &mut a, NOW_MS + 2);
    b.distro_expect_move(1, NOW_MS);
    b.close_connection(1, NOW_MS + 4);
    for seconds in 0..10 {
        let now_ms = NOW_MS + 5 + seconds * 1_000;
        assert_eq!((a.distro_end_moves(now_ms), b.distro_end_moves(now_ms)), (0, 0));
        if let Some(batch) = a.distro_take_changes(ALL) {
            b.distro_apply(&batch, now_ms).unwrap();
        }
        assert_eq!((listed_ips(&mut a).len(), listed_ips(&mut b).len()), (1, 1));
    }
}

#[test]
fn client_that_ignored_the_redirect_is_removed_when_it_disconnects() {
    let (mut a, _) = redirected();
    a.close_connection(1, NOW_MS + GRACE_MS);
    assert!(listed_ips(&mut a).is_empty());
}

#[test]
fn clock_steps_do_not_change_the_grace_period() {
    let (mut a, _) = redirected();
    a.clock_stepped(3_600_000);
    let now_ms = NOW_MS + 3_600_000;
    a.close_connection(1, now_ms + 1);
    a.clock_stepped(-3_600_000);
    assert_eq!((a.distro_end_moves(NOW_MS + GRACE_MS), a.distro_end_moves(NOW_MS + 1 + GRACE_MS)), (0, 1));
}

#[test]
fn end_of_a_move_brings_back_no_dropped_registration() {
    let (mut a, mut b) = redirected();
    let mut ended = node("c");
    a.close_connection(1, NOW_MS + 1);
    register(&mut ended, 1, "10.0.0.1", NOW_MS + 2);
    let registration = changes(&mut ended);
    for registry in [&mut a, &mut b] {
        registry.distro_apply(&registration, NOW_MS + 2).unwrap();
    }
    register(&mut b, 1, "10.0.0.1", NOW_MS + 3);
    replicate(&mut b, &mut a, NOW_MS + 3);
    assert_eq!(b.distro_drop_replaced(("c", 1), NOW_MS + 4), 1);
    a.distro_end_moves(NOW_MS + 4);
    a.distro_end_moves(NOW_MS + 4 + DISTRO_MOVED_MS);
    replicate(&mut a, &mut b, NOW_MS + 4 + DISTRO_MOVED_MS);
    assert_eq!(b.distro_publishers(KEY).len(), 1);
}

#[test]
fn owner_accepts_a_removal_in_its_name_only_for_a_closed_connection() {
    for (is_closed, listed_count) in [(true, 0), (false, 1)] {
        let (mut a, mut b) = redirected();
        if is_closed {
            a.close_connection(1, NOW_MS + 1);
        }
        b.distro_set_present(Vec::new());
        b.remove_lost(KEY, ("10.0.0.1", 80), NOW_MS + 2);
        replicate(&mut b, &mut a, NOW_MS + 2);
        assert_eq!(a.distro_end_moves(NOW_MS + 3), 0);
        assert_eq!(listed_ips(&mut a).len(), listed_count);
    }
}

#[test]
fn living_owner_refutes_a_removal_in_its_name() {
    // A change that "b" has missed gets the revision of the removal. Either may arrive first.
    for (has_changed, is_removal_lost) in [(false, false), (true, false), (true, true)] {
        let (mut a, mut b) = (node("a"), node("b"));
        register(&mut a, 1, "10.0.0.1", NOW_MS);
        replicate(&mut a, &mut b, NOW_MS);
        b.distro_set_present(Vec::new());
        b.remove_lost(KEY, ("10.0.0.1", 80), NOW_MS + 1);
        if has_changed {
            register(&mut a, 1, "10.0.0.2", NOW_MS + 1);
        }
        if !is_removal_lost {
            a.distro_take_changes(ALL);
            replicate(&mut b, &mut a, NOW_MS + 2);
        }
        replicate(&mut a, &mut b, NOW_MS + 3);
        assert_eq!(listed_ips(&mut b), listed_ips(&mut a));
        assert_eq!(listed_ips(&mut b).len(), 1);
    }
}

#[test]
fn standalone_node_waits_for_its_clients_from_the_end_of_a_pause() {
    let mut alone = Registry::new([7; 16]);
    alone.distro_open_standalone("a", 1).unwrap();
    alone.distro_set_move_grace(GRACE_MS);
    register(&mut alone, 1, "10.0.0.1", NOW_MS);
    register(&mut alone, 2, "10.0.0.1", NOW_MS);
    alone.distro_report_state(true, NOW_MS, 3000);
    let woken_ms = NOW_MS + 600_000;
    alone.close_connection(1, woken_ms);
    register(&mut alone, 2, "10.0.0.1", woken_ms);
    alone.withdraw(&Publisher::Connection(2), KEY, woken_ms);
    for (after_ms, listed_count) in [(0, 1), (GRACE_MS - 1, 1), (GRACE_MS, 0)] {
        alone.distro_report_state(true, woken_ms + after_ms, GRACE_MS);
        alone.distro_end_moves(woken_ms + after_ms);
        assert_eq!(listed_ips(&mut alone).len(), listed_count, "{after_ms}");
    }
}

/// Return two nodes that each have a worker at one address. The first one has answered after both registrations.
fn with_two_workers() -> (Registry, Registry) {
    let (mut a, mut b) = (node("a"), node("b"));
    a.distro_set_move_grace(GRACE_MS);
    register(&mut a, 1, "10.0.0.1", NOW_MS);
    replicate(&mut a, &mut b, NOW_MS);
    register(&mut b, 1, "10.0.0.1", NOW_MS + 1);
    replicate(&mut b, &mut a, NOW_MS + 1);
    b.distro_note_answer(("a", 1), NOW_MS + 2);
    (a, b)
}

#[test]
fn earlier_worker_does_not_end_a_move() {
    let pause: fn(&mut Registry) = |a| a.distro_report_state(true, NOW_MS, 3000);
    for begin in [pause, |a| a.distro_expect_move(1, NOW_MS + 2)] {
        let (mut a, mut b) = with_two_workers();
        begin(&mut a);
        a.close_connection(1, NOW_MS + 5000);
        deregister(&mut b);
        replicate(&mut b, &mut a, NOW_MS + 5000);
        a.distro_end_moves(NOW_MS + 5000);
        assert_eq!(listed_ips(&mut a), ["10.0.0.1"]);
    }
}

#[test]
fn earlier_worker_withdraws_nothing_for_a_lost_owner() {
    for (is_orderly, listed_count) in [(false, 1), (true, 0)] {
        let (_, mut b) = with_two_workers();
        if is_orderly {
            b.distro_note_goodbye(("a", 1)); // the worker may be the client that "a" has just sent away
        }
        see_crash(&mut b);
        assert_eq!(b.distro_drop_replaced(("a", 1), NOW_MS + 3), 1 - listed_count);
        b.note_withdrawal(KEY, &instance("10.0.0.1", 80));
        deregister(&mut b);
        b.distro_end_moves(NOW_MS + 4000);
        assert_eq!(listed_ips(&mut b).len(), listed_count);
    }
}

fn see_crash(registry: &mut Registry) {
    registry.distro_set_present(vec![("c".into(), 1)]);
    registry.distro_set_ended(vec!["a".into()]);
}

/// Return a node at which the client of the node "a" has deregistered without a new registration, and a third one.
fn withdrawn_elsewhere() -> (Registry, Registry) {
    let (mut a, mut b, mut c) = (node("a"), node("b"), node("c"));
    register(&mut a, 1, "10.0.0.1", NOW_MS);
    let registration = changes(&mut a);
    for registry in [&mut b, &mut c] {
        registry.distro_apply(&registration, NOW_MS).unwrap();
    }
    b.note_withdrawal(KEY, &instance("10.0.0.1", 80));
    b.distro_end_moves(NOW_MS + 3);
    assert_eq!(listed_ips(&mut b), ["10.0.0.1"], "the first owner may still have such a client");
    (b, c)
}

#[test]
fn deregistration_after_a_crash_removes_the_old_registration_everywhere() {
    let (mut b, mut c) = withdrawn_elsewhere();
    see_crash(&mut b);
    b.distro_end_moves(NOW_MS + 4000);
    replicate(&mut b, &mut c, NOW_MS + 4000);
    assert_eq!((listed_ips(&mut b).len(), listed_ips(&mut c).len()), (0, 0));
}

#[test]
fn deregistration_needs_an_ended_owner_and_no_pause() {
    for (ended, paused_ms, listed_count) in [("a", 0, 0), ("c", 0, 1), ("a", 3500, 1)] {
        let (mut b, _) = withdrawn_elsewhere();
        b.distro_report_state(true, NOW_MS + 4000, 3000);
        b.distro_set_present(Vec::new());
        b.distro_set_ended(vec![ended.into()]);
        b.distro_end_moves(NOW_MS + 4000 + paused_ms);
        assert_eq!(listed_ips(&mut b).len(), listed_count, "{ended}, {paused_ms}");
    }
}

/// The client of the node "a" has registered again at "b", and "a" has restarted. Only "b" has dropped the old record.
fn replaced_after_restart() -> (Registry, Registry) {
    let (mut a, mut b, mut c) = (node("a"), node("b"), node("c"));
    register(&mut a, 1, "10.0.0.1", NOW_MS);
    let registration = changes(&mut a);
    for registry in [&mut b, &mut c] {
        registry.distro_apply(&registration, NOW_MS).unwrap();
    }
    register(&mut b, 1, "10.0.0.1", NOW_MS + 1);
    replicate(&mut b, &mut c, NOW_MS + 1);
    b.distro_set_present(vec![("a".into(), 2), ("c".into(), 1)]);
    assert_eq!(b.distro_drop_replaced(("a", 1), NOW_MS + 2), 1);
    (b, c)
}

fn deregister(registry: &mut Registry) {
    assert!(registry.withdraw(&Publisher::Connection(1), KEY, NOW_MS + 3));
}

/// Return whether a node sends a removal at this time, after its own changes.
fn sends_removal(registry: &mut Registry, now_ms: u64) -> bool {
    registry.distro_take_changes(usize::MAX);
    registry.distro_end_moves(now_ms);
    registry.distro_has_changes()
}

#[test]
fn node_that_has_not_yet_dropped_a_replaced_publication_learns_of_its_withdrawal() {
    let omit: fn(&mut Registry) = |b| register(b, 1, "10.0.0.2", NOW_MS + 3);
    for (write, listed) in [(omit, &["10.0.0.2"][..]), (deregister, &[])] {
        let (mut b, mut c) = replaced_after_restart();
        write(&mut b);
        replicate(&mut b, &mut c, NOW_MS + 3);
        assert_eq!(c.distro_drop_replaced(("a", 1), NOW_MS + 4), 0);
        b.distro_end_moves(NOW_MS + 45_000);
        replicate(&mut b, &mut c, NOW_MS + 45_000);
        assert_eq!(listed_ips(&mut c), listed);
    }
}

#[test]
fn replaced_publication_is_not_announced_without_a_withdrawal() {
    let repeat: fn(&mut Registry) = |b| register(b, 1, "10.0.0.1", NOW_MS + 3);
    let close_and_reuse_the_link: fn(&mut Registry) = |b| {
        b.close_connection(1, NOW_MS + 3);
        register(b, 1, "10.0.0.2", NOW_MS + 3);
        deregister(b);
    };
    for write in [|_: &mut Registry| (), repeat, close_and_reuse_the_link] {
        let (mut b, _) = replaced_after_restart();
        write(&mut b);
        assert!(!sends_removal(&mut b, NOW_MS + 1000));
    }
}

#[test]
fn withdrawal_of_a_replaced_publication_waits_during_a_pause() {
    let (mut b, _) = replaced_after_restart();
    b.distro_report_state(true, NOW_MS + 2, 500);
    deregister(&mut b);
    assert!(!sends_removal(&mut b, NOW_MS + 1000));
    b.distro_report_state(true, NOW_MS + 2000, 3000);
    assert!(sends_removal(&mut b, NOW_MS + 2000));
}

#[test]
fn replaced_publication_is_forgotten_after_a_minute_or_when_its_owner_answers() {
    for (incarnation, after_ms) in [(2, 61_000), (1, 1000)] {
        let (mut b, _) = replaced_after_restart();
        b.distro_set_present(vec![("a".into(), incarnation), ("c".into(), 1)]);
        deregister(&mut b);
        assert!(!sends_removal(&mut b, NOW_MS + after_ms), "{incarnation}");
    }
}

#[test]
fn deregistration_does_not_count_against_an_owner_that_answers_after_it() {
    let (mut b, _) = withdrawn_elsewhere();
    b.distro_note_answer(("a", 1), NOW_MS + 3);
    see_crash(&mut b);
    b.distro_end_moves(NOW_MS + 4000);
    assert_eq!(listed_ips(&mut b), ["10.0.0.1"]);
}

/// Let a client of the node "a" with the hosts 1 and 2 write at another node. Return the hosts that a third one lists
/// once "a" is known to be lost. An empty write is a deregistration.
fn listed_after_crash(writes: &[&[u8]], closes: bool) -> Vec<String> {
    let (mut a, mut b, mut c) = (node("a"), node("b"), node("c"));
    let client = Publisher::Connection(1);
    let batch = |hosts: &[u8]| hosts.iter().map(|host| instance(&format!("10.0.0.{host}"), 80)).collect();
    a.publish(&client, KEY, batch(&[1, 2]), NOW_MS).unwrap();
    let registration = changes(&mut a);
    for registry in [&mut b, &mut c] {
        registry.distro_apply(&registration, NOW_MS).unwrap();
    }
    for hosts in writes {
        if hosts.is_empty() {
            b.withdraw(&client, KEY, NOW_MS + 1);
        } else {
            b.publish(&client, KEY, batch(hosts), NOW_MS + 1).unwrap();
        }
    }
    if closes {
        b.close_connection(1, NOW_MS + 2);
    }
    see_crash(&mut b);
    b.distro_end_moves(NOW_MS + 4000);
    replicate(&mut b, &mut c, NOW_MS + 4000);
    assert_eq!(listed_ips(&mut b), listed_ips(&mut c));
    listed_ips(&mut c)
}

#[test]
fn instance_that_a_client_leaves_out_after_a_crash_is_removed_everywhere() {
    assert_eq!(listed_after_crash(&[&[1, 2], &[2]], false), ["10.0.0.2"]);
    assert_eq!(listed_after_crash(&[&[1, 2], &[3]], false), ["10.0.0.3"]);
    assert!(listed_after_crash(&[&[1, 2], &[]], false).is_empty());
}

#[test]
fn other_clients_and_closed_connections_leave_the_grace_period() {
    assert_eq!(listed_after_crash(&[&[3], &[]], false), ["10.0.0.1", "10.0.0.2"]);
    assert_eq!(listed_after_crash(&[&[2]], false), ["10.0.0.1", "10.0.0.2"]);
    assert_eq!(listed_after_crash(&[&[2], &[]], false), ["10.0.0.1", "10.0.0.2"]);
    assert_eq!(listed_after_crash(&[&[1, 2], &[1, 2, 3]], true), ["10.0.0.1", "10.0.0.2"]);
}
