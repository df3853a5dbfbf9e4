//! Reminders for listeners that stay behind, and the list of the clients that do. Python sets the pauses and the budget.

use super::deliveries::Receiver;
use super::push::{Messages, Offered};
use crate::configs::ClientContext;
use crate::registry::{KeyParts, ResourceKey};
use crate::serve::rights::{Kind, Resource};
use crate::serve::{Budget, Client, ConnectionId, Hub};

/// Stands for the md5 of a listener that has reported none.
const UNKNOWN_MD5: &str = "unknown";

/// A client that lacks the current state of a config or a service.
#[derive(Debug)]
pub struct Straggler<'a> {
    pub client: &'a Client,
    pub kind: Kind,
    pub key: &'a ResourceKey,
    pub may_read: bool,
    pub has_acknowledged: bool,
}

impl Hub {
    /// Notify those of the listeners again whose connections this hub has. Open pushes have their own retries, and a
    /// permission or a withheld change brings its own notification.
    pub fn remind(&mut self, listeners: &[(ConnectionId, ResourceKey)], now_ms: u64) {
        let own = listeners.iter().filter(|(id, _)| self.slot(*id).is_some());
        let can_hear = |each: &Receiver| {
            !self.state.deliveries.is_open(each)
                && !self.configs().is_withheld(each.key.parts())
                && self.may_read_config(each.connection, each.key.parts())
        };
        let mut due: Vec<_> = own.map(|(id, key)| Receiver::listener(*id, key.clone())).filter(can_hear).collect();
        due.sort_by_key(|each| each.connection); // one write for all pushes to a connection
        self.offer(&due, &mut Messages::default(), &mut Offered::default(), now_ms);
    }

    /// Return the listeners of this hub that have been behind since `since_ms` or longer, on the clock of the reminders,
    /// and its subscribers that have failed to acknowledge a list.
    pub fn stragglers(&self, since_ms: u64) -> impl Iterator<Item = Straggler<'_>> {
        let deliveries = &self.state.deliveries;
        let listeners = self.configs().lagging().filter(move |(.., began_ms)| *began_ms <= since_ms);
        let listeners = listeners.map(|(id, key, _)| (id, Kind::Config, key));
        let subscribers = deliveries.failed().filter(|each| each.kind == Kind::Naming);
        let subscribers = subscribers.map(|each| (each.connection, each.kind, &each.key));
        listeners.chain(subscribers).filter_map(move |(connection, kind, key)| {
            self.slot(connection)?;
            Some(Straggler {
                client: self.client_of(connection)?,
                kind,
                key,
                may_read: self.state.stores.may_read(connection, Resource { kind, key: key.parts() }),
                has_acknowledged: !deliveries.is_open(&Receiver { connection, kind, key: key.clone(), place: None }),
            })
        })
    }

    /// Return whether a connection may learn of a config, by the login of its last request.
    pub fn may_read_config(&self, id: ConnectionId, key: KeyParts<'_>) -> bool {
        self.state.stores.may_read(id, Resource { kind: Kind::Config, key })
    }

    /// Add a listener that a client has, but has not registered on this connection. It is behind until it reports.
    pub fn adopt_listener(&mut self, id: ConnectionId, key: KeyParts<'_>, tenant: &str) {
        let configs = &self.state.stores.write_quietly().configs;
        let is_new = configs.listener_tenant(id, key).is_none();
        let counts = (configs.listener_count_of(id), configs.listener_count());
        let Some(remote_ip) = self.client_of(id).map(|client| client.remote_ip.clone()) else { return };
        if !is_new || self.state.admit(Budget::Listeners, counts, 1, &remote_ip).is_err() {
            return;
        }
        let stores = self.state.stores.write_quietly();
        if let Some(client) = stores.clients.get(id) {
            let context = ClientContext { ip: client.client_ip(), tag: None, labels: Some(&client.labels) };
            stores.configs.listen(id, &context, key, tenant, UNKNOWN_MD5);
        }
    }
}
