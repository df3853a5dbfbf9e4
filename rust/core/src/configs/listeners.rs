//! Config listeners: which connections listen to which keys.

use super::{ClientContext, ConfigKey, Configs, KeyParts, Labels, Lag, Rule};
use crate::registry::links::id;
use crate::registry::same_text;
use serde::Serialize;
use std::sync::Arc;

/// The version of a config that a client has, and the one that it should have.
#[derive(Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Delivery<'a> {
    /// Last md5 that the client reported; empty if it has no config.
    pub md5: &'a str,
    /// Empty if there is no version for this client.
    pub current_md5: &'a str,
    /// The gray release of the current version.
    pub gray_name: Option<&'a str>,
    /// The rule of the query selects the client.
    pub is_selected: bool,
}

/// Number of listeners of one key.
#[derive(Debug, PartialEq, Eq)]
pub struct ListenerCount<'a> {
    pub key: &'a ConfigKey,
    pub all: usize,
    /// Those that have not reported the current version.
    pub outdated: usize,
}

/// The state of one listener: one connection and one key.
#[derive(Debug)]
pub(super) struct Listener {
    /// Namespace exactly as this listener sent it, because pushes must repeat it (protocol/grpc.md section 4).
    pub(super) tenant: Box<str>,
    /// Last md5 that the client reported; empty if it has no config.
    pub(super) md5: Box<str>,
    /// The client was notified of a change since it reported the md5, so its current version is unknown.
    pub(super) is_md5_stale: bool,
}

/// A connection with listeners, and the client attributes that select its version of a config.
#[derive(Debug)]
pub(super) struct ListeningConnection {
    pub(super) connection: u64,
    ip: Box<str>,
    tag: Option<Box<str>>,
    labels: Option<Arc<Labels>>,
}

impl ListeningConnection {
    fn new(connection: u64, client: &ClientContext<'_>) -> Self {
        Self { connection, ip: client.ip.into(), tag: client.tag.map(Box::from), labels: client.labels.map(Arc::clone) }
    }

    pub(super) fn client_context(&self) -> ClientContext<'_> {
        ClientContext { ip: &self.ip, tag: self.tag.as_deref(), labels: self.labels.as_ref() }
    }

    /// Update the tag, which clients send with each request. Address and labels are fixed for a connection.
    fn update(&mut self, client: &ClientContext<'_>) {
        if self.tag.as_deref() != client.tag {
            self.tag = client.tag.map(Box::from);
        }
    }
}

impl Configs {
    /// Add or update a listener. `md5` is the version that the client has, empty for none. Return whether that differs
    /// from the current version for this client.
    pub fn listen(
        &mut self,
        connection: u64,
        client: &ClientContext<'_>,
        key: KeyParts<'_>,
        tenant_as_sent: &str,
        md5: &str,
    ) -> bool {
        let subject = self.find_or_insert(key);
        let connections = &mut self.connections;
        let make = || id(connections.insert(ListeningConnection::new(connection, client)));
        let owner = *self.connection_index.entry(connection).or_insert_with(make);
        connections[owner as usize].update(client);
        let is_outdated = !same_text(md5, self.entries[subject].md5_for(client));
        let (link, is_new_md5) = match self.listeners.find(owner, subject) {
            Some(link) => (link, self.listeners.value_mut(link).update(tenant_as_sent, md5, is_outdated)),
            None => {
                let listener = Listener { tenant: tenant_as_sent.into(), md5: md5.into(), is_md5_stale: is_outdated };
                (self.listeners.insert(owner, subject, listener), true)
            }
        };
        if !is_outdated {
            self.lags.remove(&link);
        } else if is_new_md5 {
            self.lags.insert(link, Lag::default());
        }
        is_outdated
    }

    /// Remove a listener. Return false if there was none.
    pub fn unlisten(&mut self, connection: u64, key: KeyParts<'_>) -> bool {
        let Some(link) = self.find_listener(connection, key) else { return false };
        self.lags.remove(&link);
        let removed = self.listeners.remove(link);
        self.remove_if_unused(removed.subject);
        self.remove_connection_if_unused(removed.owner);
        true
    }

    /// Remove all listeners of a connection and return their number.
    pub fn drop_listener(&mut self, connection: u64) -> usize {
        let Some(owner) = self.connection_index.get(&connection).copied() else { return 0 };
        let links = self.listeners.of_owner(owner).collect::<Vec<_>>();
        for link in &links {
            self.lags.remove(link);
            let subject = self.listeners.remove(*link).subject;
            self.remove_if_unused(subject);
        }
        self.remove_connection_if_unused(owner);
        links.len()
    }

    /// Return the connections that listen to a key, each with the tenant as sent, the newest first.
    pub fn listeners(&self, key: KeyParts<'_>) -> impl Iterator<Item = (u64, &str)> {
        self.listeners_of(key).map(|(listening, listener)| (listening.connection, &*listener.tenant))
    }

    /// Return the listeners that must be notified: their client may not have the current version.
    pub fn outdated_listeners(&self, key: KeyParts<'_>) -> impl Iterator<Item = (u64, &str)> {
        let entry = self.find(key).map(|id| &self.entries[id]);
        let is_outdated = move |listening: &ListeningConnection, listener: &Listener| {
            let md5 = entry.map_or("", |entry| entry.md5_for(&listening.client_context()));
            listener.is_md5_stale || !same_text(&listener.md5, md5)
        };
        let outdated = self.listeners_of(key).filter(move |(listening, listener)| is_outdated(listening, listener));
        outdated.map(|(listening, listener)| (listening.connection, &*listener.tenant))
    }

    /// Note that a listener was notified of a change.
    pub fn notified(&mut self, connection: u64, key: KeyParts<'_>) {
        if let Some(link) = self.find_listener(connection, key) {
            self.listeners.value_mut(link).is_md5_stale = true;
        }
    }

    /// Return the connections that listen to a key, each with its last reported md5, the newest first.
    pub fn listener_md5s(&self, key: KeyParts<'_>) -> impl Iterator<Item = (u64, &str)> {
        self.listeners_of(key).map(|(listening, listener)| (listening.connection, &*listener.md5))
    }

    /// Compare the md5 that a client reported with the version that it should have. `rule` may be that of a gray release
    /// that is not published yet.
    pub fn delivery<'a>(
        &'a self,
        key: KeyParts<'_>,
        client: &ClientContext<'_>,
        md5: &'a str,
        rule: Option<&Rule>,
    ) -> Delivery<'a> {
        let selected = self.config_for(key, false, || *client);
        Delivery {
            md5,
            current_md5: selected.map_or("", |selected| selected.config.md5()),
            gray_name: selected.and_then(|selected| selected.gray).map(|gray| &*gray.spec.name),
            is_selected: rule.is_some_and(|rule| rule.matches(key, client)),
        }
    }

    /// Return the connections that listen to a key, the newest first, each with its versions.
    pub fn deliveries<'a>(
        &'a self,
        key: KeyParts<'a>,
        rule: Option<&'a Rule>,
    ) -> impl Iterator<Item = (u64, Delivery<'a>)> {
        self.listeners_of(key).map(move |(listening, listener)| {
            (listening.connection, self.delivery(key, &listening.client_context(), &listener.md5, rule))
        })
    }

    /// Count the listeners of up to `scan_count` keys, from the entry `first` on. Return the keys with listeners, and the
    /// entry to continue with; `None` after the last one.
    pub fn count_listeners(&self, first: u32, scan_count: usize) -> (Vec<ListenerCount<'_>>, Option<u32>) {
        let (mut counts, mut scanned_count, mut last) = (Vec::new(), 0, first);
        for (at, entry) in self.entries.iter_from(first).take(scan_count) {
            (scanned_count, last) = (scanned_count + 1, at);
            if self.listeners.subject_has_links(at) {
                let deliveries = self.deliveries(entry.key.parts(), None).map(|(_, delivery)| delivery);
                let is_outdated = |delivery: Delivery<'_>| usize::from(delivery.md5 != delivery.current_md5);
                let (all, outdated) =
                    deliveries.fold((0, 0), |(all, outdated), each| (all + 1, outdated + is_outdated(each)));
                counts.push(ListenerCount { key: &entry.key, all, outdated });
            }
        }
        (counts, (scanned_count == scan_count).then_some(last + 1))
    }

    /// Return the keys that a connection listens to, each with the last reported md5, the newest first.
    pub fn listened_keys(&self, connection: u64) -> impl Iterator<Item = (KeyParts<'_>, &str)> {
        let links = self.connection_index.get(&connection).into_iter().flat_map(|of| self.listeners.of_owner(*of));
        links.map(|link| {
            let link = self.listeners.get(link);
            (self.entries[link.subject].key.parts(), &*link.value.md5)
        })
    }

    /// Return the tenant of a listener as its client sent it.
    pub fn listener_tenant(&self, connection: u64, key: KeyParts<'_>) -> Option<&str> {
        let link = self.find_listener(connection, key)?;
        Some(&self.listeners.get(link).value.tenant)
    }

    /// Return the number of listeners (pairs of connection and key).
    pub fn listener_count(&self) -> usize {
        self.listeners.len()
    }

    /// Return the number of listeners of a connection.
    pub fn listener_count_of(&self, connection: u64) -> usize {
        self.connection_index.get(&connection).map_or(0, |owner| self.listeners.count_of_owner(*owner))
    }

    pub(super) fn find_listener(&self, connection: u64, key: KeyParts<'_>) -> Option<u32> {
        self.listeners.find(*self.connection_index.get(&connection)?, self.find(key)?)
    }

    fn listeners_of(&self, key: KeyParts<'_>) -> impl Iterator<Item = (&ListeningConnection, &Listener)> {
        let links = self.find(key).into_iter().flat_map(|subject| self.listeners.of_subject(subject));
        links.map(|link| {
            let link = self.listeners.get(link);
            (&self.connections[link.owner as usize], &link.value)
        })
    }

    fn remove_connection_if_unused(&mut self, owner: u32) {
        if !self.listeners.owner_has_links(owner) {
            let listening = self.connections.remove(owner as usize);
            self.connection_index.remove(&listening.connection);
        }
    }
}

impl Listener {
    /// Update the listener, and return whether its md5 is new. Clients often repeat their texts, so only changes are copied.
    fn update(&mut self, tenant: &str, md5: &str, is_md5_stale: bool) -> bool {
        self.is_md5_stale = is_md5_stale;
        if !same_text(&self.tenant, tenant) {
            self.tenant = tenant.into();
        }
        let is_new_md5 = !same_text(&self.md5, md5);
        if is_new_md5 {
            self.md5 = md5.into();
        }
        is_new_md5
    }
}

impl super::Entry {
    pub(super) fn md5_for(&self, client: &ClientContext<'_>) -> &str {
        self.select_for(false, || *client).map_or("", |selected| selected.config.md5())
    }
}
