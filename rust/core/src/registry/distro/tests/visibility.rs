//! Only the newest publication is shown if several owners have the same instance.

use super::*;
use crate::registry::{InstanceName, MetadataChange};

fn with_weight(ip: &str, weight: f64) -> Instance {
    Instance { weight, ..instance(ip, 80) }
}

fn publish(registry: &mut Registry, connection: u64, instances: Vec<Instance>, now_ms: u64) {
    registry.publish(&Publisher::Connection(connection), KEY, instances, now_ms).unwrap();
}

/// Return address and weight of each host, sorted.
fn weights(registry: &mut Registry) -> Vec<(String, f64)> {
    let info = service_info(registry, &View::default(), NOW_MS);
    let of = |host: &serde_json::Value| (host["ip"].as_str().unwrap().to_owned(), host["weight"].as_f64().unwrap());
    let mut weights: Vec<_> = info["hosts"].as_array().unwrap().iter().map(of).collect();
    weights.sort_by(|one, other| one.partial_cmp(other).unwrap());
    weights
}

/// Return the digest of a list with these instances.
fn digest_of(instances: Vec<Instance>) -> Option<u128> {
    let mut alone = Registry::new([7; 16]);
    alone.publish(&Publisher::Connection(1), KEY, instances, NOW_MS).unwrap();
    alone.service_digest(KEY)
}

#[test]
fn moving_client_is_always_listed_exactly_once() {
    let (mut a, mut b) = (node("a"), node("b"));
    register(&mut a, 1, "10.0.0.1", NOW_MS);
    replicate(&mut a, &mut b, NOW_MS);
    assert_eq!(listed_ips(&mut b), ["10.0.0.1"]);
    b.take_changed();
    let digest = b.service_digest(KEY);
    register(&mut b, 9, "10.0.0.1", NOW_MS + 1);
    assert_eq!((listed_ips(&mut b), b.service_digest(KEY)), (vec!["10.0.0.1".to_owned()], digest));
    a.drop_publisher(&Publisher::Connection(1), NOW_MS + 2);
    replicate(&mut a, &mut b, NOW_MS + 2);
    assert_eq!((listed_ips(&mut b), b.service_digest(KEY)), (vec!["10.0.0.1".to_owned()], digest));
    assert!(b.take_changed().is_empty(), "subscribers are not notified");
    assert_eq!(b.counts().instances, 1);
    b.drop_publisher(&Publisher::Connection(9), NOW_MS + 3);
    assert!(listed_ips(&mut b).is_empty());
    assert_eq!(b.service_digest(KEY), Some(0));
}

#[test]
fn newest_registration_wins_on_all_nodes() {
    let (mut a, mut b, mut c) = (node("a"), node("b"), node("c"));
    publish(&mut a, 1, vec![with_weight("10.0.0.1", 1.0), with_weight("10.0.0.2", 1.0)], NOW_MS);
    let first = changes(&mut a);
    b.distro_apply(&first, NOW_MS).unwrap();
    publish(&mut b, 1, vec![with_weight("10.0.0.1", 2.0)], NOW_MS + 1);
    let second = changes(&mut b);
    a.distro_apply(&second, NOW_MS).unwrap();
    for batch in [&second, &first] {
        c.distro_apply(batch, NOW_MS).unwrap();
    }
    for registry in [&mut a, &mut b, &mut c] {
        assert_eq!(weights(registry), [("10.0.0.1".to_owned(), 2.0), ("10.0.0.2".to_owned(), 1.0)]);
        let shown = vec![with_weight("10.0.0.1", 2.0), with_weight("10.0.0.2", 1.0)];
        assert_eq!(registry.service_digest(KEY), digest_of(shown));
        let hidden: Vec<_> = registry.distro_publishers(KEY).iter().map(|of| (of.node_id.clone(), of.hidden)).collect();
        assert!(hidden.contains(&("a".into(), 1)) && hidden.contains(&("b".into(), 0)), "{hidden:?}");
        let mut all = Vec::new();
        registry.write_all_instances(KEY, &mut all);
        assert_eq!(serde_json::from_slice::<serde_json::Value>(&all).unwrap().as_array().unwrap().len(), 2);
    }
    // When the newer publication is removed, the older one is shown again.
    b.drop_publisher(&Publisher::Connection(1), NOW_MS + 2);
    let removal = changes(&mut b);
    for registry in [&mut a, &mut c] {
        registry.distro_apply(&removal, NOW_MS).unwrap();
    }
    for registry in [&mut a, &mut b, &mut c] {
        assert_eq!(weights(registry), [("10.0.0.1".to_owned(), 1.0), ("10.0.0.2".to_owned(), 1.0)]);
    }
}

#[test]
fn owner_name_decides_between_equal_registration_times() {
    let (mut a, mut b, mut c) = (node("a"), node("b"), node("c"));
    publish(&mut a, 1, vec![with_weight("10.0.0.1", 1.0)], NOW_MS);
    publish(&mut b, 1, vec![with_weight("10.0.0.1", 2.0)], NOW_MS);
    let (of_a, of_b) = (changes(&mut a), changes(&mut b));
    a.distro_apply(&of_b, NOW_MS).unwrap();
    b.distro_apply(&of_a, NOW_MS).unwrap();
    c.distro_apply(&of_b, NOW_MS).unwrap();
    c.distro_apply(&of_a, NOW_MS).unwrap();
    for registry in [&mut a, &mut b, &mut c] {
        assert_eq!(weights(registry), [("10.0.0.1".to_owned(), 2.0)]);
    }
}

#[test]
fn last_registration_wins_despite_clock_differences() {
    let (mut a, mut b) = (node("a"), node("b"));
    publish(&mut a, 1, vec![with_weight("10.0.0.1", 1.0)], NOW_MS + 60_000);
    replicate(&mut a, &mut b, NOW_MS);
    publish(&mut b, 1, vec![with_weight("10.0.0.1", 2.0)], NOW_MS);
    assert_eq!(weights(&mut b), [("10.0.0.1".to_owned(), 2.0)]);
    replicate(&mut b, &mut a, NOW_MS);
    assert_eq!(weights(&mut a), [("10.0.0.1".to_owned(), 2.0)]);
    // A repeated registration counts as a change if another publication has hidden the instance meanwhile.
    publish(&mut a, 1, vec![with_weight("10.0.0.1", 1.0)], NOW_MS);
    assert_eq!(weights(&mut a), [("10.0.0.1".to_owned(), 1.0)]);
    assert_eq!(replicate(&mut a, &mut b, NOW_MS).applied, 1);
    assert_eq!(weights(&mut b), [("10.0.0.1".to_owned(), 1.0)]);
}

#[test]
fn duplicates_on_the_same_node_are_all_listed() {
    let (mut a, mut b) = (node("a"), node("b"));
    publish(&mut a, 1, vec![with_weight("10.0.0.1", 1.0)], NOW_MS);
    publish(&mut a, 2, vec![with_weight("10.0.0.1", 2.0)], NOW_MS + 1);
    replicate(&mut a, &mut b, NOW_MS);
    let both = [("10.0.0.1".to_owned(), 1.0), ("10.0.0.1".to_owned(), 2.0)];
    assert_eq!((weights(&mut a), weights(&mut b)), (both.to_vec(), both.to_vec()));
    publish(&mut b, 1, vec![with_weight("10.0.0.1", 3.0)], NOW_MS + 2);
    replicate(&mut b, &mut a, NOW_MS);
    assert_eq!((weights(&mut a).len(), weights(&mut b).len()), (1, 1));
    b.drop_publisher(&Publisher::Connection(1), NOW_MS + 3);
    replicate(&mut b, &mut a, NOW_MS);
    assert_eq!((weights(&mut a), weights(&mut b)), (both.to_vec(), both.to_vec()));
}

#[test]
fn different_cluster_port_or_service_is_no_duplicate() {
    let (mut a, mut b) = (node("a"), node("b"));
    register(&mut a, 1, "10.0.0.1", NOW_MS);
    replicate(&mut a, &mut b, NOW_MS);
    let others = vec![instance("10.0.0.1", 81), Instance { cluster: "c1".into(), ..instance("10.0.0.1", 80) }];
    publish(&mut b, 1, others, NOW_MS + 1);
    let other = ("public", "DEFAULT_GROUP", "other");
    b.publish(&Publisher::Connection(1), other, vec![instance("10.0.0.1", 80)], NOW_MS + 1).unwrap();
    assert_eq!(listed_ips(&mut b), ["10.0.0.1"; 3]);
    assert!(b.distro_publishers(KEY).iter().all(|of| of.hidden == 0));
}

#[test]
fn overlay_applies_to_instances_of_all_publishers() {
    let (mut a, mut b) = (node("a"), node("b"));
    publish(&mut a, 1, vec![with_weight("10.0.0.1", 1.0)], NOW_MS);
    replicate(&mut a, &mut b, NOW_MS);
    let name = InstanceName { ip: "10.0.0.1".into(), port: 80, cluster_name: "DEFAULT".into() };
    let say = |registry: &mut Registry, enabled: bool, weight: f64| {
        let change = MetadataChange::UpdateInstance {
            instance: name.clone(),
            enabled: Some(enabled),
            weight: Some(weight),
            metadata: None,
            unset: Vec::new(),
        };
        registry.change_metadata(KEY, change, NOW_MS).unwrap();
    };
    say(&mut b, true, 7.0);
    publish(&mut b, 1, vec![with_weight("10.0.0.1", 2.0)], NOW_MS + 1);
    assert_eq!(weights(&mut b), [("10.0.0.1".to_owned(), 7.0)]);
    assert_eq!(b.service_digest(KEY), digest_of(vec![with_weight("10.0.0.1", 7.0)]));
    say(&mut b, false, 7.0);
    assert_eq!((weights(&mut b), b.service_digest(KEY)), (Vec::new(), Some(0)));
    b.drop_publisher(&Publisher::Connection(1), NOW_MS + 2);
    assert_eq!((weights(&mut b), b.service_digest(KEY)), (Vec::new(), Some(0)));
    say(&mut b, true, 8.0);
    assert_eq!(b.service_digest(KEY), digest_of(vec![with_weight("10.0.0.1", 8.0)]));
}
