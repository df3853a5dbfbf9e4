//! The pushes that connections have missed for lack of a permission. They follow once it is there.

use std::collections::BTreeSet;

use foldhash::fast::RandomState;
use hashbrown::HashSet;

use super::networks::Networks;
use super::{Action, Kind, Resource};
use crate::limits::WITHHELD_COUNT_MAX;
use crate::registry::ResourceKey;
use crate::serve::stores::Stores;
use crate::serve::{ConnectionId, Hub};

#[derive(Debug, Default)]
pub(super) struct Withheld {
    pushes: HashSet<(ConnectionId, Kind, ResourceKey), RandomState>,
    /// The connections with further ones, for which there was no room.
    overflowed: BTreeSet<ConnectionId>,
    /// Rights have changed, or connections have closed, since the last look.
    pub is_outdated: bool,
}

impl Stores {
    /// Return whether a connection may be notified about a resource, and remember it if not. Permissions may have
    /// changed since it subscribed.
    pub(crate) fn may_notify(&self, connection: ConnectionId, resource: Resource<'_>) -> bool {
        let may = self.may_read(connection, resource);
        if !may {
            let mut withheld = self.access.withheld.lock();
            let push = (connection, resource.kind, ResourceKey::new(resource.key));
            if withheld.pushes.len() < WITHHELD_COUNT_MAX {
                withheld.pushes.insert(push);
            } else if !withheld.pushes.contains(&push) {
                withheld.overflowed.insert(connection);
            }
        }
        may
    }

    pub(crate) fn may_read(&self, connection: ConnectionId, resource: Resource<'_>) -> bool {
        let is_within =
            |networks: &Networks| self.clients.get(connection).is_some_and(|it| networks.has(&it.remote_ip));
        (self.access.has_open_routes() && !self.is_enforced(resource))
            || self.access.connection_sender(connection).may(Action::Read, resource, is_within)
    }
}

impl Hub {
    /// Return the kinds and keys of the missed pushes that are allowed now, and forget them.
    pub fn take_allowed_pushes(&self) -> BTreeSet<(&'static str, ResourceKey)> {
        let (stores, mut allowed) = (&self.state.stores, BTreeSet::new());
        let mut withheld = stores.access.withheld.lock();
        if std::mem::take(&mut withheld.is_outdated) {
            withheld.pushes.retain(|(connection, kind, key)| {
                let may = stores.may_read(*connection, Resource { kind: *kind, key: key.parts() });
                allowed.extend(may.then(|| (kind.name(), key.clone())));
                !may && stores.clients.get(*connection).is_some()
            });
        }
        allowed
    }

    /// Return the connections that could never catch up, because some of their missed pushes are not known.
    pub fn take_overflowed(&self) -> Vec<ConnectionId> {
        std::mem::take(&mut self.state.stores.access.withheld.lock().overflowed).into_iter().collect()
    }
}
