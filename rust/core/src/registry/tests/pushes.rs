//! Which subscribers must be notified of which changes.

use super::*;

fn publish(registry: &mut Registry, connection: u64, key: KeyParts<'_>, port: u16) {
    let given = vec![instance("10.0.0.1", port)];
    registry.publish(&Publisher::Connection(connection), key, given, NOW_MS).unwrap();
}

#[test]
fn changes_are_returned_once_in_order() {
    let mut registry = registry();
    let other = ("public", "DEFAULT_GROUP", "other");
    publish(&mut registry, 1, other, 80);
    publish(&mut registry, 1, KEY, 80);
    publish(&mut registry, 2, other, 81);
    assert_eq!(registry.take_changed(), [ServiceKey::new(other), ServiceKey::new(KEY)]);
    assert_eq!(registry.take_changed(), []);
}

#[test]
fn identical_registration_is_no_change() {
    let mut registry = registry();
    publish(&mut registry, 1, KEY, 80);
    registry.take_changed();
    publish(&mut registry, 1, KEY, 80);
    assert_eq!(registry.take_changed(), []);
}

#[test]
fn disabled_instance_is_no_change() {
    let mut registry = registry();
    publish(&mut registry, 1, KEY, 80);
    registry.take_changed();
    let hidden = Instance { enabled: false, ..instance("10.0.0.9", 80) };
    registry.publish(&Publisher::Connection(2), KEY, vec![hidden], NOW_MS).unwrap();
    assert_eq!(registry.take_changed(), []);
    registry.publish(&Publisher::Connection(2), KEY, Vec::new(), NOW_MS).unwrap();
    assert_eq!(registry.take_changed(), []);
}

#[test]
fn change_back_is_reported_only_if_a_client_saw_the_change() {
    for seen in [false, true] {
        let mut registry = registry();
        publish(&mut registry, 1, KEY, 80);
        registry.take_changed();
        publish(&mut registry, 1, KEY, 81);
        if seen {
            shown(&mut registry, &View::default());
        }
        publish(&mut registry, 1, KEY, 80);
        assert_eq!(registry.take_changed().len(), usize::from(seen));
    }
}

#[test]
fn new_subscription_replaces_the_cluster_filter() {
    let mut registry = registry();
    registry.subscribe(1, KEY, "");
    registry.subscribe(2, KEY, "c1");
    registry.subscribe(1, KEY, "c2");
    assert_eq!(registry.subscribers(KEY).collect::<Vec<_>>(), [(2, "c1"), (1, "c2")]);
    assert_eq!(registry.counts().subscribers, 2);
    assert!(registry.unsubscribe(1, KEY));
    assert!(!registry.unsubscribe(1, KEY));
    assert_eq!(registry.subscribers(KEY).collect::<Vec<_>>(), [(2, "c1")]);
    assert_eq!(registry.drop_subscriber(2), 1);
    assert_eq!(registry.drop_subscriber(2), 0);
    assert_eq!(registry.subscribers(KEY).count(), 0);
    assert_eq!(registry.service_digest(KEY), None, "a service without subscribers and publications is removed");
}

#[test]
fn changed_subscriptions_are_returned_once() {
    let mut registry = registry();
    let mut subscribe = |clusters| registry.subscribe(1, KEY, clusters).map(|made| (made.connection, made.key));
    assert_eq!(subscribe(""), Some((1, ServiceKey::new(KEY))));
    assert_eq!(subscribe(""), None, "nothing new");
    assert_eq!(subscribe("c1"), Some((1, ServiceKey::new(KEY))));
}

#[test]
fn changes_can_be_limited_to_subscribed_services() {
    let mut registry = registry();
    registry.subscribe(1, KEY, "");
    publish(&mut registry, 7, ("public", "g", "unsubscribed"), 80);
    publish(&mut registry, 7, KEY, 80);
    assert_eq!(registry.take_subscribed_changes(), [ServiceKey::new(KEY)]);
    assert!(!registry.has_changed());
}

#[test]
fn subscriber_of_unknown_service_is_notified_when_it_appears() {
    let mut registry = registry();
    registry.subscribe(1, KEY, "");
    assert_eq!(registry.counts().services, 0);
    publish(&mut registry, 7, KEY, 80);
    assert_eq!(registry.take_changed(), [ServiceKey::new(KEY)]);
    assert_eq!(registry.subscribers(KEY).collect::<Vec<_>>(), [(1, "")]);
    assert_eq!(registry.drop_subscriber(1), 1);
    assert_eq!(registry.counts().services, 1);
}
