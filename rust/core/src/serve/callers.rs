//! Who uses which service and configuration: the clients of this node, and those that it remembers.
//!
//! Nothing is stored when a subscription begins. Answers combine the present subscriptions with the sightings, which
//! are noted when a subscription ends, and now and then for all clients in case the node is killed.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::clients::Client;
use super::stores::Stores;
use super::{ConnectionId, Hub};
use crate::registry::history::{Caller, Subject};
use crate::registry::{Instance, KeyParts, Publisher, ResourceKey};

/// The neighbours of a service as this node knows them.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Neighbours {
    /// Each with the number of its connections that are subscribed now, and the time of its last sighting.
    callers: Vec<(Caller, usize, u64)>,
    callees: Vec<(Caller, usize, u64)>,
    /// When a client last read the list without a subscription; 0 if none has.
    last_read_time: u64,
    complete_since: u64,
}

/// Connections and last sighting, by neighbour.
#[derive(Default)]
struct Tally(BTreeMap<Caller, (usize, u64)>);

impl Tally {
    fn add(&mut self, neighbour: Caller, connections_count: usize, time_ms: u64) {
        let (count, last_ms) = self.0.entry(neighbour).or_default();
        (*count, *last_ms) = (*count + connections_count, time_ms.max(*last_ms));
    }

    /// Return the rows without these names of the providers: frameworks subscribe to their own services.
    fn into_rows(mut self, own: &BTreeSet<Caller>) -> Vec<(Caller, usize, u64)> {
        self.0.retain(|neighbour, _| !own.contains(neighbour));
        self.0.into_iter().map(|(neighbour, (count, time_ms))| (neighbour, count, time_ms)).collect()
    }
}

impl Client {
    /// Remember the application of a client that registers an interface of Dubbo.
    pub(super) fn note_application(&self, (.., service): KeyParts<'_>, instances: &[Instance]) {
        let is_interface = service.starts_with("providers:") || service.starts_with("consumers:");
        let instance = instances.first().filter(|_| is_interface);
        if let Some(name) = instance.and_then(|instance| instance.metadata.get("application")) {
            self.dubbo_application.get_or_init(|| name.into());
        }
    }

    /// Return its name as a subscriber.
    fn caller(&self) -> Caller {
        if let Some(name) = self.dubbo_application.get() {
            return Caller::application(name);
        }
        match (self.first_service.get(), self.named_app()) {
            (Some(service), _) => Caller::Service(service.clone()),
            (None, Some(app)) => Caller::application(app),
            (None, None) => Caller::address(self.client_ip()),
        }
    }

    /// Return its name as a listener. Most clients have another connection for their instances, at the same address.
    fn listener(&self) -> Caller {
        self.first_service.get().map_or_else(|| Caller::address(self.client_ip()), |key| Caller::Service(key.clone()))
    }
}

impl Stores {
    /// Note all that a client uses now.
    pub(super) fn note_sightings(&mut self, client: &Client, now_ms: u64) {
        let services: Vec<_> = self.registry.subscribed(client.connection).map(|(key, _)| key.clone()).collect();
        let sightings = &mut self.registry.history_mut().sightings;
        for key in services {
            sightings.note(Subject::Service(key), client.caller(), now_ms);
        }
        for (key, _) in self.configs.listened_keys(client.connection) {
            sightings.note(Subject::Config(ResourceKey::new(key)), client.listener(), now_ms);
        }
    }

    /// End a subscription, and remember it.
    pub(super) fn unsubscribe(&mut self, client: &Client, key: KeyParts<'_>, now_ms: u64) {
        if self.registry.unsubscribe(client.connection, key) {
            let subject = Subject::Service(ResourceKey::new(key));
            self.registry.history_mut().sightings.note(subject, client.caller(), now_ms);
        }
    }

    /// End a listener, and remember it.
    pub(super) fn unlisten(&mut self, client: &Client, key: KeyParts<'_>, now_ms: u64) {
        if self.configs.unlisten(client.connection, key) {
            let subject = Subject::Config(ResourceKey::new(key));
            self.registry.history_mut().sightings.note(subject, client.listener(), now_ms);
        }
    }
}

impl Hub {
    /// Note all that up to `count` clients use, from the connection `place` on. Return the next place if there are more.
    pub fn note_sightings(&mut self, place: ConnectionId, count: usize, now_ms: u64) -> Option<ConnectionId> {
        let stores = self.state.stores.write();
        let (clients, next) = stores.clients.shared_page(place, count);
        clients.iter().for_each(|client| stores.note_sightings(client, now_ms));
        next
    }

    /// Return who subscribes to a service, and to which services the clients subscribe that register it.
    pub fn neighbours(&self, key: KeyParts<'_>, now_ms: u64) -> Neighbours {
        let registry = &self.state.stores.registry;
        let providers = self.registering_connections(key);
        let mut own = BTreeSet::from([Caller::Service(ResourceKey::new(key))]);
        own.extend(providers.iter().filter_map(|of| self.client_of(*of)).map(Client::caller));
        let mut provided = own.clone();
        let (mut callers, mut callees) = (Tally::default(), Tally::default());
        for client in registry.subscribers(key).filter_map(|(connection, _)| self.client_of(connection)) {
            callers.add(client.caller(), 1, now_ms);
        }
        for connection in providers {
            for (subscribed, _) in registry.subscribed(connection) {
                callees.add(Caller::Service(subscribed.clone()), 1, now_ms);
                if registry.is_published_by(connection, subscribed.parts()) {
                    provided.insert(Caller::Service(subscribed.clone()));
                }
            }
        }
        let sightings = &registry.history().sightings;
        for (subject, caller, time_ms) in sightings.iter() {
            match subject {
                Subject::Service(called) if called.is(key) => callers.add(caller.clone(), 0, time_ms),
                Subject::Service(called) if own.contains(caller) => {
                    callees.add(Caller::Service(called.clone()), 0, time_ms)
                }
                _ => {}
            }
        }
        Neighbours {
            callers: callers.into_rows(&own),
            callees: callees.into_rows(&provided),
            last_read_time: registry.last_read_ms(key),
            complete_since: sightings.complete_since_ms(),
        }
    }

    fn registering_connections(&self, key: KeyParts<'_>) -> BTreeSet<ConnectionId> {
        let connection = |(publisher, _): (&Publisher, _)| match publisher {
            Publisher::Connection(connection) => Some(*connection),
            _ => None,
        };
        self.state.stores.registry.instances(key).filter_map(connection).collect()
    }

    /// Return the id and the first service of each subscriber of a service that has registered one.
    pub fn registering_subscribers(&self, key: KeyParts<'_>) -> impl Iterator<Item = (&str, &ResourceKey)> {
        let clients = self.state.stores.registry.subscribers(key).filter_map(|(of, _)| self.client_of(of));
        clients.filter_map(|client| Some((&*client.connection_id, client.first_service.get()?)))
    }

    /// Return the configurations that the clients of a service listen or listened to, and nameless clients at `ips`.
    pub fn configs_of_service(&self, key: KeyParts<'_>, ips: &BTreeSet<String>) -> BTreeSet<ResourceKey> {
        let stores = &*self.state.stores;
        let registering = self.registering_connections(key);
        let is_of_service = |client: &&Client| match client.first_service.get() {
            Some(service) => service.is(key) || registering.contains(&client.connection),
            None => ips.contains(client.client_ip()),
        };
        let clients = self.clients().filter(is_of_service);
        let listened = clients.flat_map(|client| stores.configs.listened_keys(client.connection));
        let mut found: BTreeSet<_> = listened.map(|(config, _)| ResourceKey::new(config)).collect();
        for (subject, caller, _) in stores.registry.history().sightings.iter() {
            let is_of_service = match caller {
                Caller::Service(service) => service.is(key),
                Caller::Address(ip) => ips.contains(&**ip),
                Caller::Application(_) => false,
            };
            if let (Subject::Config(config), true) = (subject, is_of_service) {
                found.insert(config.clone());
            }
        }
        found
    }
}
