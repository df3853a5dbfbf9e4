//! Subscriptions of connections to services.

use super::Registry;
use super::ResourceKey;
use super::key::{KeyParts, same_text};
use super::links::{Links, id};
use foldhash::fast::FixedState;
use hashbrown::HashMap;
use slab::Slab;

/// Connections and their subscriptions. A subscription is a link from a connection to a service with a cluster filter.
#[derive(Debug, Default)]
pub(super) struct Subscribers {
    connections: Slab<u64>,
    index: HashMap<u64, u32, FixedState>,
    subscriptions: Links<Box<str>>,
    /// New and changed subscriptions that the caller has not taken yet.
    changed_subscriptions: Vec<(u64, u32)>,
    /// By service: the position in that list before which its subscriptions are forgotten. Removing them at once would
    /// cost a scan for each push.
    forgotten_before: HashMap<u32, usize, FixedState>,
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
    /// service: new `clusters` replace the old ones.
    pub fn subscribe(&mut self, connection: u64, key: KeyParts<'_>, clusters: &str) {
        let service = self.find_or_create_service(key);
        let subscribers = &mut self.subscribers;
        let owner = subscribers.find_or_insert(connection);
        match subscribers.subscriptions.find(owner, service) {
            Some(link) if same_text(&subscribers.subscriptions.get(link).value, clusters) => return,
            Some(link) => *subscribers.subscriptions.value_mut(link) = clusters.into(),
            None => {
                subscribers.subscriptions.insert(owner, service, clusters.into());
            }
        }
        subscribers.changed_subscriptions.push((connection, service));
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

    /// Return the number of subscriptions of a connection, and of all.
    pub fn subscription_counts(&self, connection: u64) -> (usize, usize) {
        let Subscribers { index, subscriptions, .. } = &self.subscribers;
        (index.get(&connection).map_or(0, |owner| subscriptions.count_of_owner(*owner)), subscriptions.len())
    }

    /// Leave the subscriptions of a service out of the next `take_subscribed`.
    pub fn forget_subscribed(&mut self, key: KeyParts<'_>) {
        let Subscribers { changed_subscriptions, forgotten_before, .. } = &mut self.subscribers;
        forgotten_before.extend(self.services.find(key).map(|service| (service, changed_subscriptions.len())));
    }

    /// Return whether `take_subscribed` has work to do.
    pub fn has_subscribed(&self) -> bool {
        !self.subscribers.changed_subscriptions.is_empty()
    }

    /// Return the subscriptions that were added or changed since the last call, in this order, without those that ended
    /// meanwhile. A new subscriber always gets a push, even if the list did not change.
    pub fn take_subscribed(&mut self) -> Vec<(u64, ResourceKey)> {
        let changed_subscriptions = std::mem::take(&mut self.subscribers.changed_subscriptions);
        let forgotten_before = std::mem::take(&mut self.subscribers.forgotten_before);
        let active = changed_subscriptions.into_iter().enumerate().filter(|(at, (connection, id))| {
            forgotten_before.get(id).is_none_or(|end| at >= end) && self.subscribers.find(*connection, *id).is_some()
        });
        active.map(|(_, (connection, id))| (connection, self.services.get(id).key.clone())).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_earlier_subscriptions_of_the_service_are_forgotten() {
        let (key, other) = (("public", "g", "a"), ("public", "g", "b"));
        let mut registry = Registry::new([7; 16]);
        registry.subscribe(1, key, "");
        registry.subscribe(1, other, "");
        registry.forget_subscribed(key);
        registry.subscribe(2, key, "");
        assert_eq!(registry.take_subscribed(), [(1, ResourceKey::new(other)), (2, ResourceKey::new(key))]);
        registry.subscribe(3, key, "");
        assert_eq!(registry.take_subscribed(), [(3, ResourceKey::new(key))]);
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
