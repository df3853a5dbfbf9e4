//! Subscriptions of connections to services.

use super::Registry;
use super::ResourceKey;
use super::key::{KeyParts, same_text};
use super::links::{Links, id};
use foldhash::fast::FixedState;
use hashbrown::HashMap;
use slab::Slab;

/// A subscription that is to get a push.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Subscription {
    pub connection: u64,
    pub key: ResourceKey,
    /// Where the registry has it now. With this, `subscription_at` needs no search.
    pub place: u32,
}

/// Connections and their subscriptions. A subscription is a link from a connection to a service with a cluster filter.
#[derive(Debug, Default)]
pub(super) struct Subscribers {
    connections: Slab<u64>,
    index: HashMap<u64, u32, FixedState>,
    subscriptions: Links<Box<str>>,
}

impl Subscribers {
    pub(super) fn has_any(&self, service: u32) -> bool {
        self.subscriptions.subject_has_links(service)
    }

    pub(super) fn len(&self) -> usize {
        self.subscriptions.len()
    }

    /// Return the subscribed services of a connection with their cluster filters, the newest first.
    pub(super) fn of_connection(&self, connection: u64) -> impl Iterator<Item = (u32, &str)> {
        let links = self.index.get(&connection).into_iter().flat_map(|owner| self.subscriptions.of_owner(*owner));
        links.map(|link| {
            let link = self.subscriptions.get(link);
            (link.subject, &*link.value)
        })
    }

    fn find(&self, connection: u64, service: u32) -> Option<u32> {
        self.subscriptions.find(*self.index.get(&connection)?, service)
    }

    /// Return the service of a link, if the link exists and belongs to the connection.
    fn service_at(&self, link: u32, connection: u64) -> Option<u32> {
        let link = self.subscriptions.try_get(link)?;
        (self.connections[link.owner as usize] == connection).then_some(link.subject)
    }

    fn find_or_insert(&mut self, connection: u64) -> u32 {
        let connections = &mut self.connections;
        *self.index.entry(connection).or_insert_with(|| id(connections.insert(connection)))
    }

    fn remove_if_unused(&mut self, owner: u32) {
        if !self.subscriptions.owner_has_links(owner) {
            let connection = self.connections.remove(owner as usize);
            self.index.remove(&connection);
        }
    }
}

impl Registry {
    /// Subscribe a connection to a service, which does not have to exist. A connection has one subscription per
    /// service: new `clusters` replace the old ones. Return the subscription if it is new or has changed.
    pub fn subscribe(&mut self, connection: u64, key: KeyParts<'_>, clusters: &str) -> Option<Subscription> {
        let service = self.find_or_create_service(key);
        let subscribers = &mut self.subscribers;
        let owner = subscribers.find_or_insert(connection);
        let place = match subscribers.subscriptions.find(owner, service) {
            Some(link) if same_text(&subscribers.subscriptions.get(link).value, clusters) => return None,
            Some(link) => {
                *subscribers.subscriptions.value_mut(link) = clusters.into();
                link
            }
            None => subscribers.subscriptions.insert(owner, service, clusters.into()),
        };
        Some(Subscription { connection, key: self.services.get(service).key.clone(), place })
    }

    /// Remove a subscription. Return false if it does not exist.
    pub fn unsubscribe(&mut self, connection: u64, key: KeyParts<'_>) -> bool {
        let Some(service) = self.services.find(key) else { return false };
        let Some(link) = self.subscribers.find(connection, service) else { return false };
        let owner = self.subscribers.subscriptions.remove(link).owner;
        self.subscribers.remove_if_unused(owner);
        self.remove_if_unused(service);
        true
    }

    /// Remove all subscriptions of a connection and return their number.
    pub fn drop_subscriber(&mut self, connection: u64) -> usize {
        let Some(owner) = self.subscribers.index.get(&connection).copied() else { return 0 };
        let links = self.subscribers.subscriptions.of_owner(owner).collect::<Vec<_>>();
        for link in &links {
            let service = self.subscribers.subscriptions.remove(*link).subject;
            self.remove_if_unused(service);
        }
        self.subscribers.remove_if_unused(owner);
        links.len()
    }

    /// Return the subscribers of a service with their cluster filters, the newest first.
    pub fn subscribers(&self, key: KeyParts<'_>) -> impl Iterator<Item = (u64, &str)> {
        let subscribers = &self.subscribers;
        let links = self.services.find(key).into_iter().flat_map(|id| subscribers.subscriptions.of_subject(id));
        links.map(|link| {
            let link = subscribers.subscriptions.get(link);
            (subscribers.connections[link.owner as usize], &*link.value)
        })
    }

    /// Return the cluster filter of a subscription.
    pub fn subscription(&self, connection: u64, key: KeyParts<'_>) -> Option<&str> {
        let link = self.subscribers.find(connection, self.services.find(key)?)?;
        Some(&self.subscribers.subscriptions.get(link).value)
    }

    /// Like `subscription`, but look at its last known place first.
    pub fn subscription_at(&self, place: Option<u32>, connection: u64, key: &ResourceKey) -> Option<&str> {
        let is_there = |link: &u32| {
            self.subscribers.service_at(*link, connection).is_some_and(|id| self.services.get(id).key == *key)
        };
        match place.filter(is_there) {
            Some(link) => Some(&self.subscribers.subscriptions.get(link).value),
            None => self.subscription(connection, key.parts()),
        }
    }

    /// Return the subscriptions to a service, the newest first.
    pub fn subscriptions_to(&self, key: KeyParts<'_>) -> impl Iterator<Item = Subscription> {
        let Subscribers { connections, subscriptions, .. } = &self.subscribers;
        self.services.find(key).into_iter().flat_map(|id| subscriptions.of_subject(id)).map(|place| {
            let link = subscriptions.get(place);
            let key = self.services.get(link.subject).key.clone();
            Subscription { connection: connections[link.owner as usize], key, place }
        })
    }

    /// Return the number of subscriptions of a connection, and of all.
    pub fn subscription_counts(&self, connection: u64) -> (usize, usize) {
        let Subscribers { index, subscriptions, .. } = &self.subscribers;
        (index.get(&connection).map_or(0, |owner| subscriptions.count_of_owner(*owner)), subscriptions.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn place_of_an_ended_subscription_is_not_mistaken() {
        let (key, other) = (("public", "g", "a"), ("public", "g", "b"));
        let mut registry = Registry::new([7; 16]);
        let made = registry.subscribe(1, key, "c1").expect("it is new");
        let find = |registry: &Registry| registry.subscription_at(Some(made.place), 1, &made.key).map(str::to_owned);
        assert_eq!(find(&registry).as_deref(), Some("c1"));
        for (connection, key_in_its_place) in [(2, key), (1, other)] {
            registry.drop_subscriber(1);
            registry.drop_subscriber(2);
            assert_eq!(registry.subscribe(connection, key_in_its_place, "c2").map(|new| new.place), Some(made.place));
            assert_eq!(find(&registry), None);
        }
        registry.subscribe(1, key, "c3");
        assert_eq!(find(&registry).as_deref(), Some("c3"));
    }

    #[test]
    fn connection_without_subscriptions_is_removed() {
        let key = ("public", "g", "a");
        let mut registry = Registry::new([7; 16]);
        for by_connection in [false, true] {
            registry.subscribe(1, key, "");
            assert!(if by_connection { registry.drop_subscriber(1) == 1 } else { registry.unsubscribe(1, key) });
            assert!(registry.subscribers.connections.is_empty() && registry.subscribers.index.is_empty());
        }
    }
}
