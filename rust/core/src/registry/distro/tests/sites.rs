//! Lists in two sites, and the removal of instances whose owner is lost.

use super::super::super::{Instance, MetadataChange, Publisher, Registry, Sites, View};
use super::{KEY, NOW_MS, changes, instance, listed_ips, node, node_incarnation, register, replicate};
use super::{register_address, service_info};
use serde_json::{Value, json};

const NAMESPACE: (&str, &str, &str) = (KEY.0, "", "");

/// Return the sites as "a1" sees them while the incarnations of "b1" up to `unreachable` are out of reach.
fn sites(unreachable: u64) -> Sites {
    let far_members = vec![("b1".to_owned(), unreachable)];
    Sites { own: "a".into(), other: "b".into(), far_members, is_standby: false, is_cut_off: unreachable == u64::MAX }
}

/// Return "a1" with the instances "near" and "far", and "b1", which owns the second one.
fn two_sites() -> (Registry, Registry) {
    let (mut a, mut b) = (node("a1"), node("b1"));
    a.set_sites(sites(0));
    register(&mut a, 1, "near", NOW_MS);
    register(&mut b, 1, "far", NOW_MS);
    replicate(&mut b, &mut a, NOW_MS);
    a.take_changed();
    (a, b)
}

fn publish(registry: &mut Registry, connection: u64, instance: Instance) {
    registry.publish(&Publisher::Connection(connection), KEY, vec![instance], NOW_MS).unwrap();
}

fn change(registry: &mut Registry, change: Value) {
    registry.change_metadata(KEY, serde_json::from_value::<MetadataChange>(change).unwrap(), NOW_MS).unwrap();
}

fn disable(registry: &mut Registry, ip: &str) {
    let instance = json!({"ip": ip, "port": 80, "clusterName": "DEFAULT"});
    change(registry, json!({"change": "instance.update", "instance": instance, "enabled": false}));
}

/// Return whether subscribers are notified. Also check the digest against one that is computed from scratch.
fn is_pushed(registry: &mut Registry) -> bool {
    let (digest, service) = (registry.service_digest(KEY), registry.services.find(KEY).unwrap());
    registry.renew_list_digest(service);
    assert_eq!(registry.service_digest(KEY), digest);
    !registry.take_changed().is_empty()
}

fn shown_to_operators(registry: &Registry) -> Value {
    let mut out = Vec::new();
    registry.write_all_instances(KEY, &mut out);
    let all: Vec<Value> = serde_json::from_slice(&out).unwrap();
    all.iter().map(|each| json!([each["ip"], each["site"], each["unreachable"]])).collect()
}

#[test]
fn minimum_of_the_service_wins_over_that_of_the_namespace() {
    let (mut a, _) = two_sites();
    assert_eq!(listed_ips(&mut a), ["far", "near"]);
    for (minimums, expected) in [
        (vec![(NAMESPACE, 1)], &["near"][..]),
        (vec![(NAMESPACE, 1), (KEY, 0)], &["far", "near"]),
        (vec![(NAMESPACE, 2), (KEY, 1)], &["near"]),
        (vec![(KEY, 2)], &["far", "near"]),
        (vec![(("other", "", ""), 1)], &["far", "near"]),
    ] {
        a.set_nearest(minimums);
        assert!(is_pushed(&mut a));
        assert_eq!(listed_ips(&mut a), expected);
    }
}

#[test]
fn only_serving_instances_count_for_the_minimum() {
    let (mut a, _) = two_sites();
    a.set_nearest([(KEY, 1)]);
    let near = || instance("near", 80);
    for idle in [Instance { healthy: false, ..near() }, Instance { weight: 0.0, ..near() }] {
        publish(&mut a, 1, idle);
        assert_eq!(listed_ips(&mut a), ["far", "near"]);
    }
    publish(&mut a, 1, near());
    assert_eq!(listed_ips(&mut a), ["near"]);
    assert_eq!(a.sample_instances(KEY, None, 5, 1).len(), 1);
    disable(&mut a, "near");
    assert_eq!(listed_ips(&mut a), ["far"]);
}

#[test]
fn minimum_counts_within_the_filter_of_clusters() {
    let (mut a, _) = two_sites();
    a.set_nearest([(KEY, 1)]);
    publish(&mut a, 1, Instance { cluster: "c1".into(), ..instance("near", 80) });
    for (clusters, ip) in [("", "near"), ("c1", "near"), ("DEFAULT", "far")] {
        let info = service_info(&mut a, &View { clusters, ..View::default() }, NOW_MS);
        assert_eq!((info["hosts"].as_array().unwrap().len(), &info["hosts"][0]["ip"]), (1, &json!(ip)));
    }
}

#[test]
fn other_site_helps_before_protection_does() {
    let (mut a, _) = two_sites();
    a.set_nearest([(KEY, 1)]);
    publish(&mut a, 2, Instance { healthy: false, ..instance("sick", 80) });
    assert_eq!(listed_ips(&mut a), ["near", "sick"]);
    let fields = json!({"change": "service.update", "ephemeral": true, "protectThreshold": 0.5, "metadata": {},
        "selector": {"type": "none"}});
    change(&mut a, fields);
    assert_eq!(listed_ips(&mut a), ["far", "near", "sick"]);
    assert_eq!(service_info(&mut a, &View::default(), NOW_MS)["reachProtectionThreshold"], false);
}

#[test]
fn equal_instance_that_changes_its_site_is_pushed() {
    let (mut a, mut b) = two_sites();
    a.set_nearest([(KEY, 1)]);
    register_address(&mut b, "address", NOW_MS);
    replicate(&mut b, &mut a, NOW_MS);
    assert_eq!(listed_ips(&mut a), ["near"]);
    a.take_changed();
    register(&mut a, 2, "far", NOW_MS + 1);
    assert!(is_pushed(&mut a));
    assert_eq!(listed_ips(&mut a), ["far", "near"]);
    a.beat("address", 80, KEY, NOW_MS + 1);
    assert!(is_pushed(&mut a));
    assert_eq!(listed_ips(&mut a), ["address", "far", "near"]);
}

#[test]
fn unreachable_instances_are_listed_only_if_no_other_serves() {
    let (mut a, _) = two_sites();
    a.set_sites(sites(u64::MAX));
    assert!(is_pushed(&mut a));
    assert_eq!(listed_ips(&mut a), ["near"]);
    a.set_nearest([(KEY, 2)]);
    assert_eq!(listed_ips(&mut a), ["near"], "they do not make up for a minimum");
    a.drop_publisher(&Publisher::Connection(1), NOW_MS);
    assert_eq!(listed_ips(&mut a), ["far"]);
    register(&mut a, 1, "near", NOW_MS);
    a.take_changed();
    a.set_sites(sites(0));
    assert!(is_pushed(&mut a));
    assert_eq!(listed_ips(&mut a), ["far", "near"]);
}

#[test]
fn restarted_site_does_not_bring_its_old_instances_back() {
    let ((mut a, _), mut b) = (two_sites(), node_incarnation("b1", 2));
    register(&mut b, 1, "new", NOW_MS);
    replicate(&mut b, &mut a, NOW_MS);
    a.set_sites(sites(1));
    assert_eq!(listed_ips(&mut a), ["near", "new"]);
}

#[test]
fn operators_see_all_instances_with_their_sites() {
    let (mut a, _) = two_sites();
    a.set_nearest([(KEY, 1)]);
    assert_eq!(shown_to_operators(&a), json!([["far", "b", null], ["near", "a", null]]));
    a.distro_set_present(Vec::new());
    assert_eq!(shown_to_operators(&a), json!([["far", "b", true], ["near", "a", null]]));
    assert_eq!(service_info(&mut a, &View::default(), NOW_MS)["hosts"][0].get("site"), None);
}

#[test]
fn metadata_stays_while_the_other_site_is_cut_off() {
    let (mut a, _) = two_sites();
    disable(&mut a, "near");
    a.drop_publisher(&Publisher::Connection(1), NOW_MS);
    a.set_sites(sites(u64::MAX));
    assert_eq!(a.expired_metadata(NOW_MS, 60, false), []);
    assert_eq!(a.expired_metadata(NOW_MS + 1000, 60, false), []);
    a.set_sites(sites(0));
    assert_eq!(a.expired_metadata(NOW_MS + 1059, 60, true), []);
    assert_eq!(a.expired_metadata(NOW_MS + 1060, 60, true).len(), 1);
}

#[test]
fn only_the_primary_site_checks_persistent_instances() {
    let mut a = node("a1");
    a.publish(&Publisher::address("10.0.0.1", 80, false), KEY, vec![instance("10.0.0.1", 80)], NOW_MS).unwrap();
    for (is_standby, count) in [(false, 1), (true, 0)] {
        a.set_sites(Sites { is_standby, ..sites(0) });
        assert_eq!(a.checked_instances(0, 10).0.len(), count);
    }
    assert_eq!(shown_to_operators(&a), json!([["10.0.0.1", null, null]]));
}

#[test]
fn removal_for_a_lost_owner_reaches_the_others_and_ends_if_it_lives() {
    let (mut a, mut b, mut c) = (node("a"), node("b"), node("c"));
    register(&mut b, 1, "x", NOW_MS);
    let registration = changes(&mut b);
    a.distro_apply(&registration, NOW_MS).unwrap();
    c.distro_apply(&registration, NOW_MS).unwrap();
    a.distro_set_present(vec![("b".into(), 1)]);
    a.remove_lost(KEY, ("x", 80), NOW_MS);
    assert_eq!((listed_ips(&mut a).len(), a.has_lost_owners()), (1, false));

    a.distro_set_present(Vec::new());
    a.remove_lost(KEY, ("x", 80), NOW_MS);
    let removal = changes(&mut a);
    c.distro_apply(&removal, NOW_MS).unwrap();
    c.distro_apply(&registration, NOW_MS).unwrap();
    b.distro_apply(&removal, NOW_MS).unwrap();
    assert_eq!([&mut a, &mut b, &mut c].map(|each| listed_ips(each).len()), [0, 1, 0]);

    replicate(&mut b, &mut a, NOW_MS + 1);
    assert_eq!(listed_ips(&mut a), ["x"]);
}
