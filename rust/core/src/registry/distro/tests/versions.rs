//! Which version of a record wins.

use super::*;

#[test]
fn registration_on_one_node_is_listed_on_the_other() {
    let (mut a, mut b) = (node("a"), node("b"));
    register(&mut a, 1, "10.0.0.1", NOW_MS);
    register_address(&mut a, "10.0.0.2", NOW_MS);
    let applied = replicate(&mut a, &mut b, NOW_MS);
    assert_eq!(applied, Applied { applied: 2, older: 0, ours: Vec::new() });
    assert_eq!(listed_ips(&mut b), ["10.0.0.1", "10.0.0.2"]);
    assert_eq!(owner_totals(&b, ("a", 1)), owner_totals(&a, ("a", 1)));
    assert_eq!((owner_totals(&b, ("a", 1)).0, owner_totals(&b, ("b", 1))), (2, (0, 0, 0)));
    assert_eq!(b.service_digest(KEY), a.service_digest(KEY));
    assert_eq!(b.take_changed().len(), 1);
    assert_eq!(a.distro_take_changes(ALL), None, "each change is sent once");
    assert_eq!(b.distro_take_changes(ALL), None, "only the owner sends changes");
}

#[test]
fn all_instance_fields_are_replicated() {
    let (mut a, mut b) = (node("a"), node("b"));
    let given = Instance {
        weight: 2.5,
        healthy: false,
        enabled: true,
        cluster: "c1".into(),
        metadata: [("a", "1"), ("b", "")].into_iter().collect(),
        instance_id: Some("".into()),
        ..instance("host", 0)
    };
    a.publish(&Publisher::Connection(1), KEY, vec![given.clone(), instance("10.0.0.1", 1)], NOW_MS).unwrap();
    a.publish(&Publisher::Connection(2), KEY, Vec::new(), NOW_MS).unwrap();
    replicate(&mut a, &mut b, NOW_MS);
    let found: Vec<_> = b.instances(KEY).map(|(_, instance)| instance.clone()).collect();
    assert_eq!(found, [given, instance("10.0.0.1", 1)]);
    assert_eq!(owner_totals(&b, ("a", 1)), owner_totals(&a, ("a", 1)));
    assert_eq!(owner_totals(&a, ("a", 1)).0, 2, "an empty publication is a record, too");
}

#[test]
fn older_version_never_wins() {
    let (mut a, mut b) = (node("a"), node("b"));
    register(&mut a, 1, "10.0.0.1", NOW_MS);
    let first = changes(&mut a);
    register(&mut a, 1, "10.0.0.2", NOW_MS);
    let second = changes(&mut a);
    for (batch, applied) in [(&second, 1), (&first, 0), (&second, 0)] {
        assert_eq!(b.distro_apply(batch, NOW_MS).unwrap().applied, applied);
        assert_eq!(listed_ips(&mut b), ["10.0.0.2"]);
    }
    assert_eq!(owner_totals(&b, ("a", 1)), owner_totals(&a, ("a", 1)));
}

#[test]
fn late_message_does_not_restore_a_removed_record() {
    let (mut a, mut b) = (node("a"), node("b"));
    register(&mut a, 1, "10.0.0.1", NOW_MS);
    register_address(&mut a, "10.0.0.2", NOW_MS);
    let registration = changes(&mut a);
    a.drop_publisher(&Publisher::Connection(1), NOW_MS);
    assert!(a.withdraw(&Publisher::address("10.0.0.2", 80, true), KEY, NOW_MS));
    let removal = changes(&mut a);
    // b does not know the records when it receives the removals; c does.
    let mut c = node("c");
    c.distro_apply(&registration, NOW_MS).unwrap();
    for registry in [&mut b, &mut c] {
        assert_eq!(registry.distro_apply(&removal, NOW_MS).unwrap().applied, 2);
        let late = registry.distro_apply(&registration, NOW_MS).unwrap();
        assert_eq!((late.applied, late.older, late.ours.is_empty()), (0, 2, false));
        assert!(listed_ips(registry).is_empty());
        assert_eq!(owner_totals(registry, ("a", 1)), (0, 0, 0), "removals are not part of the digest");
        assert_eq!(registry.counts().instances, 0);
    }
}

#[test]
fn removal_is_kept_until_all_nodes_know_it_or_it_is_old() {
    let (mut a, mut b) = (node("a"), node("b"));
    register(&mut a, 1, "10.0.0.1", NOW_MS);
    let registration = changes(&mut a);
    a.drop_publisher(&Publisher::Connection(1), NOW_MS);
    replicate(&mut a, &mut b, NOW_MS);
    assert_eq!(a.distro_forget_removals(NOW_MS + 1_000_000, 1), 0, "the revision of the removal is 2");
    assert_eq!(a.distro_forget_removals(NOW_MS, 2), 1);
    assert_eq!(b.distro_forget_removals(NOW_MS + 59_999, u64::MAX), 0, "it belongs to another owner and is not old");
    assert_eq!(b.distro_apply(&registration, NOW_MS).unwrap().applied, 0);
    assert_eq!(b.distro_forget_removals(NOW_MS + 60_000, 0), 1);
    assert_eq!(b.distro_apply(&registration, NOW_MS).unwrap().applied, 1, "the removal is forgotten");
}

#[test]
fn registration_after_a_removal_is_newer() {
    let (mut a, mut b) = (node("a"), node("b"));
    for publisher in [Publisher::Connection(1), Publisher::address("10.0.0.2", 80, true)] {
        a.publish(&publisher, KEY, vec![instance("10.0.0.2", 80)], NOW_MS).unwrap();
        replicate(&mut a, &mut b, NOW_MS);
        assert!(a.withdraw(&publisher, KEY, NOW_MS));
        replicate(&mut a, &mut b, NOW_MS);
        assert!(listed_ips(&mut b).is_empty());
        a.publish(&publisher, KEY, vec![instance("10.0.0.2", 80)], NOW_MS).unwrap();
        assert_eq!(replicate(&mut a, &mut b, NOW_MS).applied, 1);
        assert_eq!(listed_ips(&mut b), ["10.0.0.2"]);
        assert_eq!(a.distro_forget_removals(NOW_MS, u64::MAX), 0, "the registration cancelled the removal");
        a.withdraw(&publisher, KEY, NOW_MS);
        replicate(&mut a, &mut b, NOW_MS);
        assert_eq!(a.distro_forget_removals(NOW_MS, u64::MAX), 1);
    }
}

#[test]
fn changes_are_sent_in_batches_with_the_latest_state() {
    let (mut a, mut b) = (node("a"), node("b"));
    for number in 0..10 {
        register(&mut a, number, &format!("10.0.0.{number}"), NOW_MS);
    }
    for number in 0..5 {
        register(&mut a, number, &format!("10.0.1.{number}"), NOW_MS);
    }
    a.drop_publisher(&Publisher::Connection(9), NOW_MS);
    let mut portions = Vec::new();
    while let Some(batch) = a.distro_take_changes(200) {
        portions.push(b.distro_apply(&batch, NOW_MS).unwrap().applied);
    }
    assert_eq!(portions.iter().sum::<usize>(), 10);
    assert!(portions.len() >= 4, "{portions:?}");
    assert_eq!(listed_ips(&mut a), listed_ips(&mut b));
    assert_eq!(a.distro_take_changes(1), None);
    register(&mut a, 0, "10.0.1.0", NOW_MS);
    assert_eq!(a.distro_take_changes(ALL), None, "an identical registration is no change");
    // A record above the size limit is sent as well.
    register(&mut a, 0, "10.0.2.0", NOW_MS);
    assert!(a.distro_take_changes(0).is_some());
}

#[test]
fn heartbeats_are_replicated_only_if_health_changes() {
    let (mut a, mut b) = (node("a"), node("b"));
    register_address(&mut a, "10.0.0.1", NOW_MS);
    replicate(&mut a, &mut b, NOW_MS);
    a.beat("10.0.0.1", 80, KEY, NOW_MS + 5_000);
    assert_eq!(a.distro_take_changes(ALL), None);
    assert_eq!(a.expire(NOW_MS + 21_000, true).unhealthy, 1);
    assert_eq!(b.expire(NOW_MS + 100_000, true).unhealthy, 0, "only the owner tracks the heartbeats");
    replicate(&mut a, &mut b, NOW_MS);
    assert_eq!(service_info(&mut b, &View::default(), NOW_MS)["hosts"][0]["healthy"], false);
    a.beat("10.0.0.1", 80, KEY, NOW_MS + 22_000);
    replicate(&mut a, &mut b, NOW_MS);
    assert_eq!(service_info(&mut b, &View::default(), NOW_MS)["hosts"][0]["healthy"], true);
    assert_eq!(a.expire(NOW_MS + 100_000, true).removed, 1);
    replicate(&mut a, &mut b, NOW_MS);
    assert!(listed_ips(&mut b).is_empty());
}

#[test]
fn other_nodes_cannot_change_records_of_this_incarnation() {
    let (mut a, mut b, mut c) = (node("a"), node("b"), node("c"));
    register(&mut a, 1, "10.0.0.1", NOW_MS);
    replicate(&mut a, &mut b, NOW_MS);
    let (batch, _) = b.distro_load(b"", ALL).unwrap();
    c.distro_apply(&batch, NOW_MS).unwrap();
    // A node that does not know the removal sends the record back after this node has forgotten the removal, too.
    a.drop_publisher(&Publisher::Connection(1), NOW_MS);
    a.distro_forget_removals(NOW_MS, u64::MAX);
    let applied = a.distro_apply(&batch, NOW_MS).unwrap();
    assert_eq!((applied.applied, applied.older), (0, 1));
    assert!(listed_ips(&mut a).is_empty());
    // For the next incarnation, it is the record of another owner.
    let mut again = node_incarnation("a", 2);
    assert_eq!(again.distro_apply(&batch, NOW_MS).unwrap().applied, 1);
    assert_eq!(listed_ips(&mut again), ["10.0.0.1"]);
    assert_eq!(owner_totals(&again, ("a", 1)), owner_totals(&c, ("a", 1)));
    assert_eq!(owner_totals(&again, ("a", 2)), (0, 0, 0));
}

#[test]
fn all_nodes_select_the_same_of_two_versions() {
    // The epoch is compared first, then the node id, the incarnation and the revision.
    let (mut a, mut b) = (node("a"), node("b"));
    for _ in 0..3 {
        register_address(&mut a, "10.0.0.1", NOW_MS);
        a.withdraw(&Publisher::address("10.0.0.1", 80, true), KEY, NOW_MS);
    }
    register_address(&mut a, "10.0.0.1", NOW_MS);
    // b registers later than all registrations on a, so that versions and registration times give the same result.
    register_address(&mut b, "10.0.0.1", NOW_MS + 100);
    let (of_a, of_b) = (changes(&mut a), changes(&mut b));
    let reply = b.distro_apply(&of_a, NOW_MS).unwrap();
    assert_eq!(
        (reply.applied, reply.older, reply.ours.is_empty()),
        (0, 1, false),
        "the sender receives the newer version"
    );
    assert_eq!(a.distro_apply(&of_b, NOW_MS).unwrap().applied, 1);
    assert_eq!(a.distro_apply(&reply.ours, NOW_MS).unwrap().applied, 0, "a has received it already");
    for registry in [&a, &b] {
        assert_eq!(all_owner_totals(registry), all_owner_totals(&b));
        assert_eq!(&*registry.distro_publishers(KEY)[0].node_id, "b");
    }
    assert_eq!(a.expire(NOW_MS + 100_000, true), Default::default(), "this node no longer tracks the heartbeats");
    // A later incarnation of the same node wins, whatever the revisions are.
    let mut later = node_incarnation("a", 2);
    register_address(&mut later, "10.0.0.7", NOW_MS);
    let mut earlier = node("a");
    for ip in ["10.0.0.8", "10.0.0.7"] {
        register_address(&mut earlier, ip, NOW_MS);
    }
    let (of_later, of_earlier) = (changes(&mut later), changes(&mut earlier));
    let mut c = node("c");
    c.distro_apply(&of_later, NOW_MS).unwrap();
    assert_eq!(c.distro_apply(&of_earlier, NOW_MS).unwrap().applied, 1, "only the other address is applied");
}

#[test]
fn replication_must_start_before_the_first_registration() {
    let mut registry = Registry::new([7; 16]);
    assert_eq!(registry.distro_apply(b"NPB\x01\0\0\0\0\0\0\0\0", NOW_MS), Err(DistroError::NotOpen));
    assert_eq!(registry.distro_load(b"", ALL), Err(DistroError::NotOpen));
    assert_eq!(registry.distro_take_changes(ALL), None);
    assert!(registry.distro_owners().is_empty());
    register(&mut registry, 1, "10.0.0.1", NOW_MS);
    assert_eq!(registry.distro_open("a", 1), Err(DistroError::TooLate));
    assert_eq!(registry.distro_publishers(KEY)[0].published_ms, None);
    assert_eq!(node("a").distro_open("a", 1), Err(DistroError::TooLate));
    assert_eq!(Registry::new([7; 16]).distro_open(&"a".repeat(256), 1), Err(DistroError::NodeIdTooLong(256)));
}

#[test]
fn persistent_publications_are_not_replicated() {
    let mut a = node("a");
    a.publish(&Publisher::address("10.0.0.1", 80, false), KEY, vec![instance("10.0.0.1", 80)], NOW_MS).unwrap();
    assert_eq!((a.distro_take_changes(ALL), owner_totals(&a, ("a", 1))), (None, (0, 0, 0)));
    assert!(a.distro_publishers(KEY).is_empty());
    a.withdraw(&Publisher::address("10.0.0.1", 80, false), KEY, NOW_MS);
    assert_eq!(a.distro_take_changes(ALL), None);
    // Another node accepted a registration before it knew that the service is persistent. The instance is listed
    // anyway.
    a.publish(&Publisher::address("10.0.0.1", 80, false), KEY, vec![instance("10.0.0.1", 80)], NOW_MS).unwrap();
    let mut b = node("b");
    register(&mut b, 1, "10.0.0.2", NOW_MS);
    assert_eq!(replicate(&mut b, &mut a, NOW_MS).applied, 1);
    assert_eq!(listed_ips(&mut a), ["10.0.0.1", "10.0.0.2"]);
}

#[test]
fn stopping_node_does_not_send_removals() {
    let (mut a, mut b) = (node("a"), node("b"));
    register(&mut a, 1, "10.0.0.1", NOW_MS);
    replicate(&mut a, &mut b, NOW_MS);
    register(&mut a, 2, "10.0.0.2", NOW_MS);
    a.distro_prepare_stop();
    a.drop_publisher(&Publisher::Connection(1), NOW_MS);
    register(&mut a, 3, "10.0.0.3", NOW_MS);
    replicate(&mut a, &mut b, NOW_MS);
    assert_eq!(listed_ips(&mut b), ["10.0.0.1", "10.0.0.2"], "earlier changes are sent");
    assert_eq!(a.distro_take_changes(ALL), None);
}
