//! Two nodes have different information about an address. The last action of its client decides, not the higher
//! version.

use super::*;

const IP: &str = "10.0.0.1";

fn address() -> Publisher {
    Publisher::address(IP, 80, true)
}

/// Return two nodes after a partition: b has taken over the address from a, and a does not know it.
fn partitioned() -> (Registry, Registry) {
    let (mut a, mut b) = (node("a"), node("b"));
    register_address(&mut a, IP, NOW_MS);
    replicate(&mut a, &mut b, NOW_MS);
    assert_eq!(b.distro_adopt(("a", 1), NOW_MS), 1);
    (a, b)
}

/// Exchange all changes in both directions until the nodes agree.
fn heal_partition(a: &mut Registry, b: &mut Registry) {
    for _ in 0..3 {
        if let Some(batch) = a.distro_take_changes(ALL) {
            b.distro_apply(&batch, NOW_MS + 60_000).unwrap();
        }
        if let Some(batch) = b.distro_take_changes(ALL) {
            a.distro_apply(&batch, NOW_MS + 60_000).unwrap();
        }
    }
    assert_eq!(all_owner_totals(a), all_owner_totals(b));
}

#[test]
fn address_with_heartbeats_survives_expiry_on_another_node() {
    let (mut a, mut b) = partitioned();
    a.beat(IP, 80, KEY, NOW_MS + 29_000);
    assert_eq!(b.expire(NOW_MS + 31_000, true).removed, 1);
    replicate(&mut b, &mut a, NOW_MS + 31_000);
    assert_eq!(listed_ips(&mut a), [IP]);
    heal_partition(&mut a, &mut b);
    assert_eq!(listed_ips(&mut b), [IP]);
    assert_eq!((&*b.distro_publishers(KEY)[0].node_id, b.distro_publishers(KEY)[0].epoch), ("a", 2));
}

#[test]
fn deregistration_on_another_node_removes_the_address() {
    let (mut a, mut b) = partitioned();
    a.beat(IP, 80, KEY, NOW_MS + 1_000);
    assert!(b.withdraw(&address(), KEY, NOW_MS + 2_000));
    heal_partition(&mut a, &mut b);
    assert!(listed_ips(&mut a).is_empty() && listed_ips(&mut b).is_empty());
}

#[test]
fn later_registration_survives_a_deregistration() {
    let (mut a, mut b) = partitioned();
    assert!(b.withdraw(&address(), KEY, NOW_MS + 2_000));
    let other = vec![Instance { weight: 2.0, ..instance(IP, 80) }];
    a.publish(&address(), KEY, other, NOW_MS + 3_000).unwrap();
    heal_partition(&mut a, &mut b);
    assert_eq!(listed_ips(&mut a), [IP]);
    assert_eq!(listed_ips(&mut b), [IP]);
}

#[test]
fn later_of_two_registrations_wins() {
    let (mut a, mut b) = partitioned();
    let at = |port| vec![Instance { weight: f64::from(port), ..instance(IP, 80) }];
    b.publish(&address(), KEY, at(2), NOW_MS + 1_000).unwrap();
    a.publish(&address(), KEY, at(3), NOW_MS + 2_000).unwrap();
    heal_partition(&mut a, &mut b);
    for registry in [&mut a, &mut b] {
        assert_eq!(service_info(registry, &View::default(), NOW_MS)["hosts"][0]["weight"], 3.0);
    }
}

#[test]
fn node_recovers_a_forgotten_epoch() {
    let (_, mut b) = partitioned();
    assert!(b.withdraw(&address(), KEY, NOW_MS + 1));
    let mut c = node("c");
    c.distro_apply(&changes(&mut b), NOW_MS).unwrap();
    assert_eq!(b.distro_forget_removals(NOW_MS, u64::MAX), 1);
    register_address(&mut b, IP, NOW_MS + 2);
    assert_eq!(b.distro_publishers(KEY)[0].epoch, 0);
    let reply = c.distro_apply(&changes(&mut b), NOW_MS).unwrap();
    assert_eq!((reply.applied, reply.older), (0, 1));
    assert_eq!(b.distro_apply(&reply.ours, NOW_MS).unwrap().applied, 0);
    assert_eq!(replicate(&mut b, &mut c, NOW_MS).applied, 1);
    assert_eq!(listed_ips(&mut c), [IP]);
    assert_eq!(all_owner_totals(&b), all_owner_totals(&c));
}

#[test]
fn record_with_a_new_owner_is_updated_before_surplus_is_dropped() {
    let (mut a, mut b) = partitioned();
    let mut c = node("c");
    let (all, _) = a.distro_load(b"", ALL).unwrap();
    c.distro_apply(&all, NOW_MS).unwrap();
    // a knows that b took over the address, c does not.
    replicate(&mut b, &mut a, NOW_MS);
    let leaves: Vec<usize> = (0..4096).collect();
    let versions = a.distro_versions(("a", 1), &leaves).unwrap();
    let found = c.distro_differences(("a", 1), &leaves, &versions).unwrap();
    assert_eq!((found.wanted_count, found.surplus), (0, 1));
    let records = a.distro_records(("a", 1), &found.wanted).unwrap();
    assert_eq!(c.distro_apply(&records, NOW_MS).unwrap().applied, 1);
    assert_eq!(c.distro_drop_surplus(("a", 1), &leaves, &versions, NOW_MS).unwrap(), 0);
    assert_eq!(listed_ips(&mut c), [IP]);
    assert_eq!(all_owner_totals(&b), all_owner_totals(&c));
}
