//! The one decision about a request, in every mode: serve it, serve it and note the missing permission, or refuse it.

use std::hash::{Hash, Hasher};

use parking_lot::MutexGuard;

use super::networks::Networks;
use super::refusals::{Occasion, Refusals, Subject, shorten};
use super::{ANY, Action, Denied, Kind, Resource, Sender};
use crate::serve::stores::Stores;
use crate::serve::{Client, Hub};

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
            if let Some(now_ms) = now_ms
                && sender.name().is_some()
                && (self.access.observes || !source.application().is_empty())
            {
                self.access.first_uses.note(name_subject(self, (sender, source), describe(action, resource)), now_ms);
            }
            return Ok(());
        }
        let is_open = matches!(sender, Sender::Application(_));
        let is_served = is_open && action != Action::Override && !self.is_enforced(resource);
        let is_reported = self.access.observes || (!is_served && (is_open || !self.access.has_open_routes()));
        if let Some(now_ms) = now_ms.filter(|_| is_reported) {
            let occasion = if is_served { Occasion::Observed } else { Occasion::Refused };
            self.note((sender, source), describe(action, resource), occasion, now_ms);
        }
        if is_served { Ok(()) } else { Err(sender.deny(action, resource, address())) }
    }

    pub(crate) fn asker(&self, sender: &Sender, source: &impl Source) -> Asker {
        let address = if matches!(sender, Sender::Trusted) { "" } else { source.address(&self.access.proxies) };
        let application = source.application();
        Asker { sender: sender.clone(), address: shorten(address).into(), application: shorten(application).into() }
    }

    pub(super) fn is_enforced(&self, resource: Resource<'_>) -> bool {
        !self.access.enforced.is_empty() && self.reaches(resource, |namespace| self.access.enforced.contains(namespace))
    }

    /// Return whether a resource may have data of some namespaces: as their part, by a pattern or by a shared value.
    fn reaches(&self, resource: Resource<'_>, is_wanted: impl Fn(&str) -> bool) -> bool {
        let (namespace, ..) = resource.key;
        is_wanted(namespace)
            || namespace.contains(ANY)
            || (resource.kind == Kind::Config && self.configs.value_namespaces(resource.key).any(is_wanted))
    }

    pub(super) fn note(&self, asker: (&Sender, &impl Source), need: [&str; 5], occasion: Occasion, now_ms: u64) {
        self.access.refusals.lock().note(name_subject(self, asker, need), occasion, now_ms);
    }

    /// Note that a request of an application is refused for its content. The reason must not quote the request.
    pub(crate) fn note_invalid(&self, asker: (&Sender, &impl Source), reason: &str, name: &str, now_ms: u64) {
        let subject = name_subject(self, asker, ["", "input", "", reason, name]);
        self.access.invalid.lock().note(subject, Occasion::Refused, now_ms);
    }
}

pub(super) fn name_subject<'a>(
    stores: &Stores,
    (sender, source): (&'a Sender, &'a impl Source),
    [action, kind, namespace, group, name]: [&'a str; 5],
) -> Subject<&'a str> {
    let (address, user) = (source.address(&stores.access.proxies), sender.name().unwrap_or_default());
    [source.application(), address, user, action, kind, namespace, group, name]
}

pub(super) fn describe(action: Action, Resource { kind, key: (namespace, group, name) }: Resource<'_>) -> [&str; 5] {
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

    /// Return whether enforcing a namespace closes a resource.
    pub fn reaches(&self, resource: Resource<'_>, namespace: &str) -> bool {
        self.state.stores.reaches(resource, |each| each == namespace)
    }

    pub fn refusals(&self) -> MutexGuard<'_, Refusals> {
        self.state.stores.access.refusals.lock()
    }
}
