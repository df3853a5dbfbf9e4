//! The notifications of fuzzy watches add up to the existing services.

use super::*;
use crate::limits::{FUZZY_MATCHES_COUNT_MAX, FUZZY_SCAN_COUNT};
use proptest::prelude::*;
use serde_json::json;
use std::collections::BTreeSet;

const OTHER: (&str, &str, &str) = ("public", "G", "orders");
const SUBSCRIBED: (&str, &str, &str) = ("public", "G", "subscribed");

fn pattern(text: &str) -> FuzzyPattern {
    FuzzyPattern::read(text, "public").unwrap()
}

fn publish(registry: &mut Registry, connection: u64, key: KeyParts<'_>) {
    let given = vec![instance("10.0.0.1", 80)];
    registry.publish(&Publisher::Connection(connection), key, given, NOW_MS).unwrap();
}

fn change_service(registry: &mut Registry, key: KeyParts<'_>, kind: &str) {
    let fields = json!({"change": kind, "ephemeral": true, "protectThreshold": 0.0, "metadata": {},
        "selector": {"type": "none"}});
    let change: MetadataChange = serde_json::from_value(fields).unwrap();
    let _ = registry.change_metadata(key, change, NOW_MS);
}

fn watch(registry: &mut Registry, connection: u64, text: &str) -> Vec<ResourceKey> {
    registry.watch(connection, &pattern(text), &BTreeSet::new()).unwrap().unwrap().keys
}

#[test]
fn watcher_receives_only_published_or_created_services() {
    let mut registry = registry();
    publish(&mut registry, 1, KEY);
    change_service(&mut registry, OTHER, "service.create");
    registry.subscribe(2, SUBSCRIBED, "");
    assert_eq!(watch(&mut registry, 3, "public>>*>>*"), [ServiceKey::new(KEY), ServiceKey::new(OTHER)]);
    assert_eq!(watch(&mut registry, 3, "public>>G>>ord*"), [ServiceKey::new(OTHER)]);
    assert_eq!(watch(&mut registry, 3, "other>>*>>*"), []);
}

#[test]
fn service_is_present_from_first_to_last_publication() {
    let mut registry = registry();
    watch(&mut registry, 9, "public>>*>>orders");
    publish(&mut registry, 1, KEY);
    assert_eq!(registry.take_presence_changes(), [ServiceKey::new(KEY)]);
    publish(&mut registry, 2, KEY);
    registry.withdraw(&Publisher::Connection(1), KEY, NOW_MS);
    assert_eq!(registry.take_presence_changes(), [], "one publication is left");
    registry.drop_publisher(&Publisher::Connection(2), NOW_MS);
    assert_eq!(registry.take_presence_changes(), [ServiceKey::new(KEY)]);
    assert!(!registry.is_present(KEY));
    publish(&mut registry, 1, KEY);
    registry.drop_publisher(&Publisher::Connection(1), NOW_MS);
    assert_eq!(registry.take_presence_changes(), [], "it appeared and disappeared between two calls");
}

#[test]
fn created_service_is_present_without_instances() {
    let mut registry = registry();
    watch(&mut registry, 9, "public>>*>>*");
    change_service(&mut registry, KEY, "service.create");
    assert_eq!(registry.take_presence_changes(), [ServiceKey::new(KEY)]);
    publish(&mut registry, 1, KEY);
    registry.drop_publisher(&Publisher::Connection(1), NOW_MS);
    assert_eq!(registry.take_presence_changes(), []);
    change_service(&mut registry, KEY, "service.delete");
    assert_eq!(registry.take_presence_changes(), [ServiceKey::new(KEY)]);
}

#[test]
fn changes_are_not_recorded_without_watchers() {
    let mut registry = registry();
    publish(&mut registry, 1, KEY);
    watch(&mut registry, 9, "public>>*>>*");
    assert_eq!(registry.take_presence_changes(), [], "the response to the watch contained it");
    registry.drop_watcher(9);
    registry.drop_publisher(&Publisher::Connection(1), NOW_MS);
    assert_eq!(registry.take_presence_changes(), []);
}

#[test]
fn only_matching_watchers_are_returned() {
    let mut registry = registry();
    for (connection, text) in [(1, "public>>*>>*"), (2, "public>>G>>*"), (3, "public>>*>>ord*"), (1, "public>>G>>*")] {
        watch(&mut registry, connection, text);
    }
    assert_eq!((registry.watchers(KEY), registry.watchers(OTHER)), (vec![1, 3], vec![1, 2, 3]));
    assert!(registry.unwatch(1, "public>>*>>*") && registry.is_watching(1, "public>>G>>*"));
    assert_eq!((registry.watchers(KEY), registry.watchers(OTHER)), (vec![3], vec![1, 2, 3]));
}

#[derive(Debug, Clone)]
enum Step {
    Publish(u64, usize),
    Persist(bool, usize),
    Withdraw(u64, usize),
    Leave(u64),
    ChangeService(usize, &'static str),
    Subscribe(usize),
    Clean,
    CheckNotifications,
    WatchAgain,
}

fn step() -> impl Strategy<Value = Step> {
    let (service, connection) = (0..4usize, 1..4u64);
    prop_oneof![
        4 => (connection.clone(), service.clone()).prop_map(|(connection, service)| Step::Publish(connection, service)),
        2 => (any::<bool>(), service.clone()).prop_map(|(register, service)| Step::Persist(register, service)),
        2 => (connection.clone(), service.clone())
            .prop_map(|(connection, service)| Step::Withdraw(connection, service)),
        1 => connection.prop_map(Step::Leave),
        2 => (service.clone(), prop::sample::select(vec!["service.create", "service.delete", "service.update"]))
            .prop_map(|(service, kind)| Step::ChangeService(service, kind)),
        1 => service.prop_map(Step::Subscribe),
        1 => Just(Step::Clean),
        3 => Just(Step::CheckNotifications),
        1 => Just(Step::WatchAgain),
    ]
}

#[test]
fn services_scanned_per_call_are_limited() {
    let mut registry = registry();
    let count = 3 * FUZZY_SCAN_COUNT;
    for number in 0..count {
        publish(&mut registry, 1, ("public", "G", &format!("{number:05}")));
    }
    publish(&mut registry, 1, ("public", "H", "00007"));
    let watch_until_done = |registry: &mut Registry, text: &str| {
        let result =
            (1..20).find_map(|calls| Some((calls, registry.watch(9, &pattern(text), &BTreeSet::new()).unwrap()?)));
        let (calls_count, difference) = result.expect("the search ends");
        (calls_count, difference.keys.len())
    };
    let (calls_count, found_count) = watch_until_done(&mut registry, "public>>*>>*7");
    assert_eq!(calls_count, 3);
    assert_eq!(found_count, FUZZY_MATCHES_COUNT_MAX);
    assert_eq!(watch_until_done(&mut registry, "public>>*>>*07"), (calls_count + 1, count / 100 + 2));
    assert_eq!(watch_until_done(&mut registry, "public>>*>>*07"), (1, count / 100 + 2), "the matches are cached");
    assert_eq!(watch_until_done(&mut registry, "public>>H>>*07"), (1, 1), "only this group is scanned");
}

proptest! {
    #[test]
    fn notifications_add_up_to_the_existing_services(steps in prop::collection::vec(step(), 0..60)) {
        let keys = [("public", "G", "a1"), ("public", "G", "a2"), ("public", "H", "a1"), ("public", "G", "b")];
        let text = pattern("public>>G>>a*");
        let mut registry = registry();
        let mut received: BTreeSet<ResourceKey> = BTreeSet::new();
        registry.watch(9, &text, &BTreeSet::new()).unwrap();
        for step in steps {
            match step {
                Step::Publish(connection, service) => {
                    let given = vec![instance("10.0.0.1", 80)];
                    let _ = registry.publish(&Publisher::Connection(connection), keys[service], given, NOW_MS);
                }
                Step::Persist(true, service) => {
                    let given = vec![Instance { ephemeral: false, ..instance("10.0.0.2", 80) }];
                    registry.publish(&Publisher::address("10.0.0.2", 80, false), keys[service], given, NOW_MS).unwrap();
                }
                Step::Persist(false, service) => {
                    registry.withdraw(&Publisher::address("10.0.0.2", 80, false), keys[service], NOW_MS);
                }
                Step::Withdraw(connection, service) => {
                    registry.withdraw(&Publisher::Connection(connection), keys[service], NOW_MS);
                }
                Step::Leave(connection) => {
                    registry.drop_publisher(&Publisher::Connection(connection), NOW_MS);
                }
                Step::ChangeService(service, kind) => change_service(&mut registry, keys[service], kind),
                Step::Subscribe(service) => drop(registry.subscribe(8, keys[service], "")),
                Step::Clean => {
                    registry.clean_empty_services(NOW_MS, 0);
                }
                Step::CheckNotifications => {
                    for key in registry.take_presence_changes() {
                        if registry.watchers(key.parts()) == [9] {
                            let is_present = registry.is_present(key.parts());
                            let changed = if is_present { received.insert(key) } else { received.remove(&key) };
                            prop_assert!(changed, "each change is reported once");
                        }
                    }
                    let existing: BTreeSet<_> = {
                        let matching = keys.iter().filter(|key| text.is_match(**key) && registry.is_present(**key));
                        matching.map(|key| ResourceKey::new(*key)).collect()
                    };
                    let difference = registry.watch(10, &text, &BTreeSet::new()).unwrap().unwrap();
                    let notified: BTreeSet<_> = difference.keys.into_iter().collect();
                    registry.drop_watcher(10);
                    prop_assert_eq!(&received, &existing);
                    prop_assert_eq!(&notified, &existing);
                }
                Step::WatchAgain => {
                    let current = received.clone();
                    for key in registry.watch(9, &text, &current).unwrap().unwrap().keys {
                        if registry.is_present(key.parts()) { received.insert(key) } else { received.remove(&key) };
                    }
                    registry.take_presence_changes();
                }
            }
        }
    }
}
