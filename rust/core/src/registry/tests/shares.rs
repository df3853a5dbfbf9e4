//! The share of the calls for the instances with some metadata.

use super::*;
use proptest::prelude::*;

fn of_version(version: &str, port: u16) -> Instance {
    Instance { metadata: Metadata::from_iter([("version", version)]), ..instance("10.0.0.1", port) }
}

fn share(percent: f64) -> Option<Share> {
    Some(Share { percent, metadata: [("version".into(), "2".into())].into() })
}

fn registry_of(percent: f64, instances: Vec<Instance>) -> Registry {
    let mut registry = registry();
    registry.set_share(KEY, share(percent));
    for (number, each) in (1..).zip(instances) {
        registry.publish(&Publisher::Connection(number), KEY, vec![each], NOW_MS).unwrap();
    }
    registry
}

/// Return the port and the weight of each instance in an array, by port.
fn weights_in(hosts: &serde_json::Value) -> Vec<(u64, f64)> {
    let read = |host: &serde_json::Value| (host["port"].as_u64().unwrap(), host["weight"].as_f64().unwrap());
    let mut found: Vec<_> = hosts.as_array().unwrap().iter().map(read).collect();
    found.sort_by_key(|(port, _)| *port);
    found
}

fn weights(registry: &mut Registry) -> Vec<(u64, f64)> {
    weights_in(&service_info(registry, &View::default(), NOW_MS)["hosts"])
}

#[test]
fn weights_follow_the_rule_and_the_instances() {
    let mut registry = registry_of(10.0, vec![of_version("1", 1), of_version("1", 2), of_version("2", 3)]);
    assert_eq!(weights(&mut registry), [(1, 9.0), (2, 9.0), (3, 2.0)]);
    registry.publish(&Publisher::Connection(4), KEY, vec![of_version("1", 4)], NOW_MS).unwrap();
    assert_eq!(weights(&mut registry), [(1, 3.0), (2, 3.0), (3, 1.0), (4, 3.0)]);
    for (rule, ports) in [(share(0.0), &[1, 2, 4][..]), (share(100.0), &[3]), (None, &[1, 2, 3, 4])] {
        registry.take_changed();
        let before = service_info(&mut registry, &View::default(), NOW_MS)["lastRefTime"].as_u64();
        registry.set_share(KEY, rule.clone());
        assert_eq!(registry.take_changed().len(), 1);
        assert!(service_info(&mut registry, &View::default(), NOW_MS)["lastRefTime"].as_u64() > before);
        assert_eq!(weights(&mut registry), ports.iter().map(|port| (*port, 1.0)).collect::<Vec<_>>());
        registry.set_share(KEY, rule);
        assert_eq!(registry.take_changed(), [], "the same rule changes nothing");
    }
}

#[test]
fn other_side_gets_all_calls_unless_it_is_stopped() {
    let faults: [fn(Instance) -> Instance; 3] = [
        |it| Instance { healthy: false, ..it },
        |it| Instance { enabled: false, ..it },
        |it| Instance { weight: 0.0, ..it },
    ];
    for fault in faults {
        for percent in [10.0, 100.0] {
            let (old, new) = (of_version("1", 1), of_version("2", 2));
            assert_eq!(weights(&mut registry_of(percent, vec![old.clone(), fault(new.clone())])), [(1, 1.0)]);
            assert_eq!(weights(&mut registry_of(percent, vec![fault(old), new])), [(2, 1.0)]);
        }
        let mut stopped = registry_of(0.0, vec![fault(of_version("1", 1)), of_version("2", 2)]);
        assert!(weights(&mut stopped).iter().all(|(port, _)| *port == 1));
        assert!(!stopped.is_serving(KEY));
        assert_eq!(stopped.sample_instances(KEY, None, 9, 1), []);
    }
}

#[test]
fn only_the_own_client_gets_the_rule_and_the_withheld_instances() {
    let mut registry = registry_of(0.0, vec![of_version("1", 1), of_version("2", 2)]);
    for _ in ["rendered", "cached"] {
        let own = service_info(&mut registry, &View { form: Form::WithShare, ..View::default() }, NOW_MS);
        assert_eq!(own["share"], serde_json::json!({"percent": 0.0, "metadata": {"version": "2"}}));
        assert_eq!((weights_in(&own["hosts"]), weights_in(&own["withheld"])), (vec![(1, 1.0)], vec![(2, 1.0)]));
        let usual = service_info(&mut registry, &View::default(), NOW_MS);
        assert!(usual.get("share").is_none() && usual.get("withheld").is_none());
    }
}

#[test]
fn dubbo_gets_the_weight_in_the_metadata() {
    let provider = |version, weight, port| Instance {
        metadata: Metadata::from_iter([
            ("dubbo", "2.0.2"),
            ("version", version),
            ("weight", weight),
            ("timestamp", "5"),
        ]),
        ..instance("10.0.0.1", port)
    };
    let mut registry = registry_of(10.0, vec![provider("1", "100", 1), provider("1", "200", 2), provider("2", "7", 3)]);
    assert_eq!(weights(&mut registry), [(1, 3.0), (2, 6.0), (3, 1.0)]);
    for host in service_info(&mut registry, &View::default(), NOW_MS)["hosts"].as_array().unwrap() {
        assert_eq!(host["metadata"]["weight"], host["weight"].as_f64().unwrap().to_string());
        assert_eq!(host["metadata"]["timestamp"], "0");
    }
}

/// Return the percentage of the calls that the new instances get.
fn measure(percent: f64, old: &[f64], new: &[f64]) -> f64 {
    let sides = old.iter().map(|weight| ("1", *weight)).chain(new.iter().map(|weight| ("2", *weight)));
    let instances = (1..).zip(sides).map(|(port, (version, weight))| Instance { weight, ..of_version(version, port) });
    let found = weights(&mut registry_of(percent, instances.collect()));
    assert!(found.iter().all(|(_, weight)| weight.fract() == 0.0 && (0.0..=10_000.0).contains(weight)));
    let sum = |part: &[(u64, f64)]| part.iter().map(|(_, weight)| weight).sum::<f64>();
    100.0 * sum(&found[old.len()..]) / sum(&found)
}

#[test]
fn small_share_holds_for_thousands_of_instances() {
    for percent in [0.01, 1.0, 10.0] {
        assert!((measure(percent, &[1.0], &[1.0; 3000]) - percent).abs() < 0.01, "{percent}");
    }
}

proptest! {
    #[test]
    fn whole_weights_give_the_share(
        old in prop::collection::vec(0.01..10_000.0, 1..9),
        new in prop::collection::vec(0.01..10_000.0, 1..9),
        percent in 0.01..99.99,
    ) {
        prop_assert!((measure(percent, &old, &new) - percent).abs() < 0.02);
    }
}
