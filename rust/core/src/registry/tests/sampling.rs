//! Random selection of instances by weight.

use super::*;

const KEY: KeyParts<'_> = ("public", "G", "orders");

fn registry_of(instances: Vec<Instance>) -> Registry {
    let mut registry = registry();
    registry.publish(&Publisher::Connection(1), KEY, instances, NOW_MS).unwrap();
    registry
}

fn selected(registry: &mut Registry, version: Option<u8>, count: usize, seed: u64) -> Vec<String> {
    registry.sample_instances(KEY, version, count, seed).into_iter().map(|each| each.ip).collect()
}

#[test]
fn only_callable_instances_are_selected() {
    let unhealthy = Instance { healthy: false, ..instance("10.0.0.2", 80) };
    let disabled = Instance { enabled: false, ..instance("10.0.0.3", 80) };
    let without_weight = Instance { weight: 0.0, ..instance("10.0.0.4", 80) };
    let others = [instance("10.0.0.1", 80), instance("[2001:db8::1]", 80), instance("shop.example.com", 80)];
    let mut registry = registry_of([unhealthy, disabled, without_weight].into_iter().chain(others).collect());
    assert_eq!(selected(&mut registry, Some(4), 9, 1), ["10.0.0.1"]);
    assert_eq!(selected(&mut registry, Some(6), 9, 1), ["[2001:db8::1]"]);
    assert_eq!(selected(&mut registry, None, 9, 1).len(), 3);
    for (address, expected) in [("10.0.0.1", true), ("10.0.0.2", false), ("10.0.0.4", true), ("2001:db8::1", true)] {
        assert_eq!(registry.has_address(KEY, address.parse().unwrap()), expected, "{address}");
    }
    assert_eq!(registry.sample_instances(("public", "G", "none"), None, 9, 1), []);
}

#[test]
fn selection_follows_weights_without_duplicates() {
    let heavy = Instance { weight: 3.0, ..instance("10.0.0.1", 80) };
    let mut registry = registry_of(vec![heavy, instance("10.0.0.2", 80), instance("10.0.0.3", 80)]);
    let mut first_count = 0;
    for seed in 0..1000 {
        let two = selected(&mut registry, None, 2, seed);
        assert_eq!(two.len(), 2);
        assert_ne!(two[0], two[1]);
        first_count += usize::from(two[0] == "10.0.0.1");
    }
    assert!((530..670).contains(&first_count), "{first_count} of 1000, 600 expected");
}
