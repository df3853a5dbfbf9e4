//! What open connections lack. Their clients may send no request for days, and fail when they connect again.

use super::decisions::{Source, describe, name_subject};
use super::refusals::{Occasion, Subject, shorten};
use super::{Action, Kind, Resource, Sender};
use crate::registry::Publisher;
use crate::serve::stores::Stores;
use crate::serve::{Client, ConnectionId, Hub};

type LoginRow = ([String; 4], bool);

impl Stores {
    /// Return the permissions that a client needs to keep its subscriptions, watches and instances.
    fn list_standing(&self, connection: ConnectionId) -> Vec<(Action, Resource<'_>)> {
        let publisher = Publisher::Connection(connection);
        let configs =
            self.configs.listened_keys(connection).map(|(key, _)| key).chain(self.configs.watched(connection));
        let subscribed = self.registry.subscribed(connection).map(|(key, _)| key.parts());
        let services = subscribed.chain(self.registry.watched(connection));
        let registered = self.registry.published(&publisher).map(|(key, _)| key.parts());
        let need = |action, kind| move |key| (action, Resource { kind, key });
        let reads = configs.map(need(Action::Read, Kind::Config)).chain(services.map(need(Action::Read, Kind::Naming)));
        reads.chain(registered.map(need(Action::Write, Kind::Naming))).collect()
    }
}

impl Hub {
    /// Note the permissions that up to `count` clients lack for their standing subscriptions and instances, from the
    /// connection `place` on. An empty namespace means all. Return the next place if there are more, and the clients
    /// whose login is in doubt. Those are not noted, because the doubt ends with their connection.
    pub fn note_standing(
        &self,
        namespace: &str,
        place: ConnectionId,
        count: usize,
        now_ms: u64,
    ) -> (Option<ConnectionId>, Vec<Subject<String>>) {
        let (clients, next) = self.state.stores.clients.shared_page(place, count);
        (next, clients.iter().filter_map(|client| self.check_client(client, namespace, now_ms)).collect())
    }

    /// Return the logins of up to `count` clients, in pages like `note_standing`. Each has application, address, the
    /// accepted and the refused label, and whether the connection still has its user.
    pub fn list_logins(
        &self,
        namespace: &str,
        place: ConnectionId,
        count: usize,
    ) -> (Option<ConnectionId>, Vec<LoginRow>) {
        let (clients, next) = self.state.stores.clients.shared_page(place, count);
        (next, clients.iter().filter_map(|client| self.describe_login(client, namespace)).collect())
    }

    fn describe_login(&self, client: &Client, namespace: &str) -> Option<LoginRow> {
        let stores = &self.state.stores;
        let login = stores.access.logins.get(&client.connection)?;
        let needs = if namespace.is_empty() { Vec::new() } else { stores.list_standing(client.connection) };
        if !needs.is_empty() && !needs.iter().any(|(_, resource)| self.reaches(*resource, namespace)) {
            return None;
        }
        let refused = login.refused.as_deref().unwrap_or_default();
        let texts: [&str; 4] = [shorten(client.application()), &client.remote_ip, &login.accepted, refused];
        Some((texts.map(str::to_owned), stores.access.connection_sender(client.connection).name().is_some()))
    }

    fn check_client(&self, client: &Client, namespace: &str, now_ms: u64) -> Option<Subject<String>> {
        let stores = &self.state.stores;
        let sender = stores.access.connection_sender(client.connection);
        if matches!(sender, Sender::Unknown) && stores.access.logins.contains_key(&client.connection) {
            return None; // it needs a new login, and no new permission: see `list_logins`
        }
        let mut needs = stores.list_standing(client.connection);
        let is_idle = needs.is_empty();
        needs.retain(|(_, resource)| namespace.is_empty() || self.reaches(*resource, namespace));
        for &(action, resource) in &needs {
            if !sender.may(action, resource, |networks| networks.has(&client.remote_ip)) {
                stores.note((&sender, client), describe(action, resource), Occasion::Observed, now_ms);
            }
        }
        let is_in_doubt =
            matches!(sender, Sender::Unknown) && is_idle && stores.access.observes && !client.is_command();
        is_in_doubt.then(|| name_subject(stores, (&sender, client), ["", "idle", namespace, "", ""]).map(str::to_owned))
    }
}
