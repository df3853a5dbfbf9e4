//! Records that change their owner, and owners that disappear.

use super::*;
use crate::registry::Beat;

#[test]
fn heartbeat_takes_over_address_and_restarts_its_timeout() {
    let (mut a, mut b) = (node("a"), node("b"));
    register_address(&mut a, "10.0.0.1", NOW_MS);
    replicate(&mut a, &mut b, NOW_MS);
    let before = b.distro_publishers(KEY);
    assert_eq!((&*before[0].node_id, before[0].epoch, before[0].last_beat_ms), ("a", 0, None));
    assert_ne!(b.beat("10.0.0.1", 80, KEY, NOW_MS + 14_000), Beat::Unknown);
    let after = &b.distro_publishers(KEY)[0];
    assert_eq!((&*after.node_id, after.epoch, after.last_beat_ms), ("b", 1, Some(NOW_MS + 14_000)));
    assert_eq!(after.published_ms, Some(NOW_MS), "it was not registered again");
    assert_eq!(owner_totals(&b, ("a", 1)), (0, 0, 0));
    assert_eq!(replicate(&mut b, &mut a, NOW_MS).applied, 1);
    assert_eq!(all_owner_totals(&a), all_owner_totals(&b));
    assert_eq!(a.expire(NOW_MS + 100_000, true), Default::default(), "it belongs to another owner now");
    assert_eq!(b.expire(NOW_MS + 29_000, true), Default::default());
    assert_eq!(b.expire(NOW_MS + 29_001, true).unhealthy, 1);
    // a takes the address back. Its version is newer again.
    a.beat("10.0.0.1", 80, KEY, NOW_MS + 30_000);
    assert_eq!((a.distro_publishers(KEY)[0].epoch, a.distro_publishers(KEY)[0].revision), (2, 2));
    assert_eq!(replicate(&mut a, &mut b, NOW_MS).applied, 1);
    b.beat("10.0.0.9", 80, KEY, NOW_MS);
    assert_eq!(all_owner_totals(&a), all_owner_totals(&b));
}

#[test]
fn registration_and_deregistration_take_over_the_address() {
    let (mut a, mut b) = (node("a"), node("b"));
    register_address(&mut a, "10.0.0.1", NOW_MS);
    replicate(&mut a, &mut b, NOW_MS);
    register_address(&mut b, "10.0.0.1", NOW_MS + 1);
    let view = &b.distro_publishers(KEY)[0];
    assert_eq!((&*view.node_id, view.epoch, view.published_ms), ("b", 1, Some(NOW_MS + 1)));
    assert_eq!(replicate(&mut b, &mut a, NOW_MS).applied, 1);
    assert!(a.withdraw(&Publisher::address("10.0.0.1", 80, true), KEY, NOW_MS + 1));
    assert_eq!(replicate(&mut a, &mut b, NOW_MS).applied, 1);
    assert!(listed_ips(&mut b).is_empty());
    assert_eq!(b.distro_forget_removals(NOW_MS, u64::MAX), 0, "it belongs to another owner and is not old");
    // The removal has epoch 2 and belongs to another owner, so the new registration has epoch 3.
    register_address(&mut b, "10.0.0.1", NOW_MS + 2);
    assert_eq!(b.distro_publishers(KEY)[0].epoch, 3);
    assert_eq!(replicate(&mut b, &mut a, NOW_MS).applied, 1);
    assert_eq!(a.distro_forget_removals(NOW_MS, u64::MAX), 0, "the registration cancelled the removal");
    assert_eq!(all_owner_totals(&a), all_owner_totals(&b));
}

#[test]
fn outdated_owner_receives_the_newer_versions() {
    let (mut a, mut b) = (node("a"), node("b"));
    register_address(&mut a, "10.0.0.1", NOW_MS);
    register_address(&mut a, "10.0.0.2", NOW_MS);
    replicate(&mut a, &mut b, NOW_MS);
    // During a partition, b takes over both addresses and one deregisters.
    b.beat("10.0.0.1", 80, KEY, NOW_MS);
    b.withdraw(&Publisher::address("10.0.0.2", 80, true), KEY, NOW_MS);
    b.distro_take_changes(ALL);
    a.expire(NOW_MS + 16_000, false);
    let claimed = changes(&mut a);
    let applied = b.distro_apply(&claimed, NOW_MS).unwrap();
    assert_eq!((applied.applied, applied.older), (0, 2));
    assert_eq!(a.distro_apply(&applied.ours, NOW_MS).unwrap().applied, 2);
    assert_eq!(all_owner_totals(&a), all_owner_totals(&b));
    assert_eq!(listed_ips(&mut a), ["10.0.0.1"]);
}

#[test]
fn removal_by_a_lost_owner_spreads_from_another_node() {
    let (mut a, mut b, mut c) = (node("a"), node("b"), node("c"));
    register_address(&mut a, "10.0.0.1", NOW_MS);
    replicate(&mut a, &mut b, NOW_MS);
    a.withdraw(&Publisher::address("10.0.0.1", 80, true), KEY, NOW_MS);
    // Only c receives the removal before the owner disappears.
    replicate(&mut a, &mut c, NOW_MS);
    let (shown, _) = b.distro_load(b"", ALL).unwrap();
    let reply = c.distro_apply(&shown, NOW_MS).unwrap();
    assert_eq!((reply.applied, reply.older), (0, 1));
    assert_eq!(b.distro_apply(&reply.ours, NOW_MS).unwrap().applied, 1);
    assert!(listed_ips(&mut b).is_empty());
}

#[test]
fn removal_for_missed_heartbeats_is_undone_by_heartbeats() {
    let (mut a, mut b, mut c) = (node("a"), node("b"), node("c"));
    for ip in ["10.0.0.1", "10.0.0.2"] {
        register_address(&mut a, ip, NOW_MS);
    }
    let all = changes(&mut a);
    b.distro_apply(&all, NOW_MS).unwrap();
    c.distro_apply(&all, NOW_MS).unwrap();
    // During a partition, b takes over both addresses. One misses its heartbeats on b, the other deregisters on b.
    assert_eq!(b.distro_adopt(("a", 1), NOW_MS + 10_000), 2);
    a.beat("10.0.0.1", 80, KEY, NOW_MS + 39_000);
    a.beat("10.0.0.2", 80, KEY, NOW_MS + 39_000);
    b.withdraw(&Publisher::address("10.0.0.2", 80, true), KEY, NOW_MS + 11_000);
    assert_eq!(b.expire(NOW_MS + 40_001, true).removed, 1);
    let removals = changes(&mut b);
    c.distro_apply(&removals, NOW_MS).unwrap();
    assert!(listed_ips(&mut c).is_empty());
    a.distro_apply(&removals, NOW_MS + 40_002).unwrap();
    assert_eq!(listed_ips(&mut a), ["10.0.0.1"]);
    let again = &a.distro_publishers(KEY)[0];
    assert_eq!((&*again.node_id, again.epoch, again.last_beat_ms), ("a", 2, Some(NOW_MS + 39_000)));
    let again = changes(&mut a);
    for other in [&mut b, &mut c] {
        assert_eq!(other.distro_apply(&again, NOW_MS).unwrap().applied, 1);
        assert_eq!(listed_ips(other), ["10.0.0.1"]);
        assert_eq!(all_owner_totals(&a), all_owner_totals(other));
    }
}

#[test]
fn lost_owner_addresses_are_adopted_and_connections_dropped() {
    let (mut a, mut b) = (node("a"), node("b"));
    register(&mut a, 1, "10.0.0.1", NOW_MS);
    register_address(&mut a, "10.0.0.2", NOW_MS);
    replicate(&mut a, &mut b, NOW_MS);
    b.take_changed();
    assert_eq!(b.distro_adopt(("a", 1), NOW_MS + 40_000), 1);
    assert!(b.take_changed().is_empty(), "subscribers are not notified");
    assert_eq!(b.distro_adopt(("a", 1), NOW_MS + 40_000), 0);
    assert_eq!(b.expire(NOW_MS + 55_000, true), Default::default());
    assert_eq!(b.expire(NOW_MS + 55_001, true).unhealthy, 1);
    assert_eq!(b.distro_drop(("a", 1), false, NOW_MS), 1);
    assert_eq!(listed_ips(&mut b), ["10.0.0.2"]);
    assert_eq!(b.distro_owners().len(), 1, "the owner was removed");
    assert_eq!((owner_totals(&b, ("b", 1)).0, b.counts().connection_publishers), (1, 0));
    assert_eq!(
        b.distro_adopt(("b", 1), NOW_MS) + b.distro_drop(("b", 1), false, NOW_MS),
        0,
        "a node never drops its own records"
    );
    // The owner was only unreachable: all its records come back except the adopted one.
    let (all, _) = a.distro_load(b"", ALL).unwrap();
    let applied = b.distro_apply(&all, NOW_MS).unwrap();
    assert_eq!((applied.applied, applied.older), (1, 1));
    assert_eq!(a.distro_apply(&applied.ours, NOW_MS).unwrap().applied, 1);
    assert_eq!(all_owner_totals(&a), all_owner_totals(&b));
    assert_eq!(listed_ips(&mut a), ["10.0.0.1", "10.0.0.2"]);
}

#[test]
fn only_the_responsible_node_adopts() {
    let mut a = node("a");
    let ips: Vec<_> = (0..50).map(|number| format!("10.0.0.{number}")).collect();
    ips.iter().for_each(|ip| register_address(&mut a, ip, NOW_MS));
    let reply = changes(&mut a);
    let adopted = ["b", "c"].map(|id| {
        let mut registry = node(id);
        registry.set_members(id, ["b", "c"]);
        registry.distro_apply(&reply, NOW_MS).unwrap();
        let count = registry.distro_adopt(("a", 1), NOW_MS);
        assert_eq!(count, ips.iter().filter(|ip| registry.is_responsible(ip, 80)).count());
        assert_eq!((owner_totals(&registry, (id, 1)).0, owner_totals(&registry, ("a", 1)).0), (count, 50 - count));
        count
    });
    assert_eq!(adopted.iter().sum::<usize>(), 50);
    assert!(adopted.iter().all(|count| *count > 5), "{adopted:?}");
}

#[test]
fn owner_is_kept_while_it_has_addresses() {
    let (mut a, mut b) = (node("a"), node("b"));
    register_address(&mut a, "10.0.0.2", NOW_MS);
    replicate(&mut a, &mut b, NOW_MS);
    assert_eq!(b.distro_drop(("a", 1), false, NOW_MS), 0);
    assert_eq!(b.distro_owners().len(), 2);
    assert_eq!(listed_ips(&mut b), ["10.0.0.2"]);
    // No node adopted the address during the grace period.
    assert_eq!(b.distro_drop(("a", 1), true, NOW_MS), 1);
    assert!(listed_ips(&mut b).is_empty());
    assert_eq!(b.distro_owners().len(), 1);
}

#[test]
fn instance_stays_listed_while_its_node_restarts() {
    let (mut a, mut b) = (node("a"), node("b"));
    register(&mut a, 1, "10.0.0.1", NOW_MS);
    replicate(&mut a, &mut b, NOW_MS);
    let mut a = node_incarnation("a", 2);
    let (batch, end) = b.distro_load(b"", ALL).unwrap();
    assert!(end.is_empty());
    a.distro_apply(&batch, NOW_MS).unwrap();
    register(&mut a, 1, "10.0.0.1", NOW_MS + 5_000);
    replicate(&mut a, &mut b, NOW_MS);
    b.take_changed();
    for registry in [&mut a, &mut b] {
        assert_eq!(listed_ips(registry), ["10.0.0.1"]);
        assert_eq!(registry.distro_drop(("a", 1), false, NOW_MS), 1);
        assert_eq!(listed_ips(registry), ["10.0.0.1"]);
    }
    assert!(b.take_changed().is_empty());
    assert_eq!(all_owner_totals(&a), all_owner_totals(&b));
}

#[test]
fn publishers_are_listed_with_owner_and_version() {
    let (mut a, mut b) = (node("a"), node("b"));
    a.publish(&Publisher::Connection(5), KEY, vec![instance("10.0.0.1", 1), instance("10.0.0.1", 2)], NOW_MS).unwrap();
    replicate(&mut a, &mut b, NOW_MS);
    register_address(&mut b, "10.0.0.2", NOW_MS + 1);
    let expected = [
        PublisherView {
            node_id: "a".into(),
            incarnation: 1,
            publisher: PublisherName::Connection(5),
            epoch: 0,
            revision: 1,
            published_ms: Some(NOW_MS),
            last_beat_ms: None,
            is_adopted: false,
            deadlines_ms: None,
            instances: 2,
            hidden: 0,
        },
        PublisherView {
            node_id: "b".into(),
            incarnation: 1,
            publisher: PublisherName::Address("10.0.0.2".into(), 80),
            epoch: 0,
            revision: 1,
            published_ms: Some(NOW_MS + 1),
            last_beat_ms: Some(NOW_MS + 1),
            is_adopted: false,
            deadlines_ms: Some((NOW_MS + 15_001, NOW_MS + 30_001)),
            instances: 1,
            hidden: 0,
        },
    ];
    assert_eq!(b.distro_publishers(KEY), expected);
}
