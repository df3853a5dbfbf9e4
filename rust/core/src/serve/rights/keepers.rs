//! The logins by which instances over HTTP stay registered, so that a revocation can name their services.

use std::hash::BuildHasher;
use std::sync::Arc;

use foldhash::fast::RandomState;
use hashbrown::HashMap;
use parking_lot::RwLock;

use super::{Action, Kind, Resource, Sender, User};
use crate::limits::IP_CHARACTERS_MAX;
use crate::serve::Hub;
use crate::serve::stores::Stores;

/// Most heartbeats only read the table, because an entry is renewed after this time.
const RENEW_MS: u64 = 10_000;
/// An entry counts for this time. That covers heartbeats at intervals of up to 30 s.
const KEPT_MS: u64 = RENEW_MS + 30_000;
const KEEPERS_COUNT_MAX: usize = 50_000;

/// A service, a user, the label of its login if the core knows it, and whether that user may still write the service.
type KeeperRow = ([String; 3], String, String, bool);

#[derive(Debug)]
struct Keeper {
    service: [Box<str>; 3],
    address: (Box<str>, u16),
    user: Arc<User>,
    noted_ms: u64,
}

#[derive(Debug, Default)]
struct Table {
    /// By the hash of service and address.
    entries: HashMap<u64, Keeper, RandomState>,
    cleaned_ms: u64,
}

#[derive(Debug, Default)]
pub(super) struct Keepers {
    table: RwLock<Table>,
    hasher: RandomState,
}

impl Stores {
    /// Note the sender of an authorized registration or heartbeat.
    pub(crate) fn note_keeper(&self, sender: &Sender, key: (&str, &str, &str), (ip, port): (&str, u16), now_ms: u64) {
        let Some(user) = sender.user().filter(|_| ip.len() <= IP_CHARACTERS_MAX) else { return };
        if matches!(sender, Sender::Application(_)) && !self.is_enforced(Resource { kind: Kind::Naming, key }) {
            return; // the instance stays without a login
        }
        let Keepers { table, hasher } = &self.access.keepers;
        let hash = hasher.hash_one((key, ip, port));
        let is_fresh = |known: &Keeper| {
            now_ms.abs_diff(known.noted_ms) < RENEW_MS && known.user.name == user.name && known.user.login == user.login
        };
        if table.read().entries.get(&hash).is_some_and(is_fresh) {
            return;
        }
        let mut table = table.write();
        if now_ms.abs_diff(table.cleaned_ms) > KEPT_MS {
            table.entries.retain(|_, known| now_ms.abs_diff(known.noted_ms) < KEPT_MS);
            table.cleaned_ms = now_ms;
        }
        if table.entries.len() < KEEPERS_COUNT_MAX || table.entries.contains_key(&hash) {
            let (service, address) = ([key.0, key.1, key.2].map(Box::from), (ip.into(), port));
            table.entries.insert(hash, Keeper { service, address, user: Arc::clone(user), noted_ms: now_ms });
        }
    }
}

impl Hub {
    /// Return the services with instances whose heartbeats have lately come to this node, once for each login.
    pub fn list_keepers(&self, now_ms: u64) -> Vec<KeeperRow> {
        let stores = &self.state.stores;
        let table = stores.access.keepers.table.read();
        let recent = table.entries.values().filter(|it| now_ms.abs_diff(it.noted_ms) < KEPT_MS);
        let mut found: Vec<_> = recent
            .map(|it| (it, (&*it.service[0], &*it.service[1], &*it.service[2])))
            .filter(|(it, key)| stores.registry.has_beating(*key, (&it.address.0, it.address.1)))
            .map(|(it, key)| (key, &*it.user.name, it.user.login.as_deref().unwrap_or_default()))
            .collect();
        found.sort_unstable();
        found.dedup();
        let describe = |(key, user, login): ((&str, &str, &str), &str, &str)| {
            let may = stores.access.user(user).may(Action::Write, Resource { kind: Kind::Naming, key }, |_| true);
            ([key.0, key.1, key.2].map(str::to_owned), user.to_owned(), login.to_owned(), may)
        };
        found.into_iter().map(describe).collect()
    }
}
