//! The one decision about a request, in every mode: serve it, serve it and note the missing permission, or refuse it.

use std::hash::{Hash, Hasher};

use parking_lot::MutexGuard;

use super::networks::Networks;
use super::refusals::{Occasion, Refusals, shorten};
use super::{ANY, Action, Denied, Kind, Resource, Sender};
use crate::registry::Publisher;
use crate::serve::stores::Stores;
use crate::serve::{Client, ConnectionId, Hub};

/// Where a request comes from. Only a role with networks, or a missing permission, needs to know.
pub(crate) trait Source {
    /// Return the address of the connection, or the one that a trusted proxy reports.
    fn address(&self, proxies: &Networks) -> &str;
    /// Return the name that the application reports; empty if it has none.
    fn application(&self) -> &str;
}

/// The sender of a request with its source, for decisions after the request has left the core.
#[derive(Debug, Clone)]
pub struct Asker {
    sender: Sender,
    pub address: String,
    pub application: String,
}

impl Asker {
    /// Return whether the request came on a route that needs no login, although others do.
    pub fn is_open(&self) -> bool {
        matches!(self.sender, Sender::Application(_))
    }
}

/// Equal askers get equal decisions.
impl PartialEq for Asker {
    fn eq(&self, other: &Self) -> bool {
        (self.sender.name(), self.is_open(), &self.address) == (other.sender.name(), other.is_open(), &other.address)
    }
}

impl Hash for Asker {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.sender.name(), &self.address).hash(state);
    }
}

impl Source for Asker {
    fn address(&self, _proxies: &Networks) -> &str {
        &self.address
    }

    fn application(&self) -> &str {
        &self.application
    }
}

impl Source for Client {
    fn address(&self, _proxies: &Networks) -> &str {
        &self.remote_ip
    }

    fn application(&self) -> &str {
        self.named_app().or(self.request_app.get().map(|name| &**name)).unwrap_or_default()
    }
}

impl Stores {
    /// Decide on a request. With a time, a missing permission is noted for the report.
    pub(crate) fn decide(
        &self,
        (sender, source): (&Sender, &impl Source),
        action: Action,
        resource: Resource<'_>,
        now_ms: Option<u64>,
    ) -> Result<(), Denied> {
        let address = || source.address(&self.access.proxies);
        if sender.may(action, resource, |networks| networks.has(address())) {
            return Ok(());
        }
        let is_open = matches!(sender, Sender::Application(_));
        let is_served = is_open && action != Action::Override && !self.is_enforced(resource);
        let is_reported = if is_served { self.access.observes } else { is_open || !self.access.has_open_routes() };
        if let Some(now_ms) = now_ms.filter(|_| is_reported) {
            let occasion = if is_served { Occasion::Observed } else { Occasion::Refused };
            self.note((sender, source), describe(action, resource), occasion, now_ms);
        }
        if is_served { Ok(()) } else { Err(sender.deny(action, resource, address())) }
    }

    /// Return whether a connection may be notified about a resource. Permissions may have changed since it subscribed.
    pub(crate) fn may_notify(&self, connection: ConnectionId, resource: Resource<'_>) -> bool {
        let is_within =
            |networks: &Networks| self.clients.get(connection).is_some_and(|it| networks.has(&it.remote_ip));
        (self.access.has_open_routes() && !self.is_enforced(resource))
            || self.access.connection_sender(connection).may(Action::Read, resource, is_within)
    }

    pub(crate) fn asker(&self, sender: &Sender, source: &impl Source) -> Asker {
        let (address, application) = match sender {
            Sender::Trusted => ("", ""),
            _ => (source.address(&self.access.proxies), source.application()),
        };
        Asker { sender: sender.clone(), address: shorten(address).into(), application: shorten(application).into() }
    }

    fn is_enforced(&self, resource: Resource<'_>) -> bool {
        !self.access.enforced.is_empty() && self.reaches(resource, |namespace| self.access.enforced.contains(namespace))
    }

    /// Return whether a resource may have data of some namespaces: as their part, by a pattern or by a shared value.
    fn reaches(&self, resource: Resource<'_>, is_wanted: impl Fn(&str) -> bool) -> bool {
        let (namespace, ..) = resource.key;
        is_wanted(namespace)
            || namespace.contains(ANY)
            || (resource.kind == Kind::Config && self.configs.value_namespaces(resource.key).any(is_wanted))
    }

    fn note(&self, (sender, source): (&Sender, &impl Source), need: [&str; 5], occasion: Occasion, now_ms: u64) {
        let (address, user) = (source.address(&self.access.proxies), sender.name().unwrap_or_default());
        let [action, kind, namespace, group, name] = need;
        let subject = [source.application(), address, user, action, kind, namespace, group, name];
        self.access.refusals.lock().note(subject, occasion, now_ms);
    }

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

fn describe(action: Action, Resource { kind, key: (namespace, group, name) }: Resource<'_>) -> [&str; 5] {
    [action.letter(), kind.name(), namespace, group, name]
}

impl Hub {
    /// Decide on a delegated request, with the permissions that its user has now. With a time, a missing permission is
    /// noted for the report.
    ///
    /// # Errors
    /// The request must be refused; the error names the permission.
    pub fn decide(
        &self,
        asker: &Asker,
        action: Action,
        resource: Resource<'_>,
        now_ms: Option<u64>,
    ) -> Result<(), Denied> {
        let stores = &self.state.stores;
        stores.decide((&stores.access.renew(&asker.sender), asker), action, resource, now_ms)
    }

    /// Return whether a sender has any permission in a namespace. `only`: for this action on this kind of resources.
    pub fn has_rights_in(&self, asker: &Asker, namespace: &str, only: Option<(Action, Kind)>) -> bool {
        let sender = self.state.stores.access.renew(&asker.sender);
        sender.has_rights_in(namespace, only, |networks| networks.has(&asker.address))
    }

    /// Check a permission of a user, at an address or at any.
    ///
    /// # Errors
    /// The user lacks the permission; the error names it.
    pub fn check_right(
        &self,
        user: &str,
        address: Option<&str>,
        action: Action,
        resource: Resource<'_>,
    ) -> Result<(), Denied> {
        let sender = self.state.stores.access.user(user);
        let may = sender.may(action, resource, |networks| address.is_none_or(|address| networks.has(address)));
        if may { Ok(()) } else { Err(sender.deny(action, resource, address.unwrap_or_default())) }
    }

    /// Note for the report that a request lacks something other than a permission, such as a login.
    pub fn note_need(&self, asker: &Asker, (namespace, need): (&str, &str), occasion: Occasion, now_ms: u64) {
        self.state.stores.note((&asker.sender, asker), ["", "", namespace, "", need], occasion, now_ms);
    }

    /// Note the permissions that up to `count` clients lack for their standing subscriptions and instances, from the
    /// connection `place` on. An empty namespace means all. Return the next place if there are more.
    pub fn note_standing(
        &self,
        namespace: &str,
        place: ConnectionId,
        count: usize,
        now_ms: u64,
    ) -> Option<ConnectionId> {
        let stores = &self.state.stores;
        let (clients, next) = stores.clients.shared_page(place, count);
        for client in clients {
            let sender = stores.access.connection_sender(client.connection);
            for (action, resource) in stores.list_standing(client.connection) {
                if !sender.may(action, resource, |networks| networks.has(&client.remote_ip))
                    && (namespace.is_empty() || self.reaches(resource, namespace))
                {
                    stores.note((&sender, &*client), describe(action, resource), Occasion::Observed, now_ms);
                }
            }
        }
        next
    }

    /// Return whether enforcing a namespace closes a resource.
    pub fn reaches(&self, resource: Resource<'_>, namespace: &str) -> bool {
        self.state.stores.reaches(resource, |each| each == namespace)
    }

    pub fn refusals(&self) -> MutexGuard<'_, Refusals> {
        self.state.stores.access.refusals.lock()
    }
}
