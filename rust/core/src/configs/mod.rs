//! The config store: contents with md5, history, gray releases, quotas and listeners.

mod describe;
mod eviction;
mod finished;
mod gray;
mod history;
mod lags;
mod listeners;
mod model;
mod packing;
mod pages;
mod patch;
mod pattern;
mod publish;
mod quota;
mod readers;
mod rollback;
mod rule;
mod search;
mod snapshot;
mod store;
mod watchers;
mod withheld;

pub use crate::registry::{KeyParts, SnapshotError};
pub use eviction::Forgotten;
pub use finished::{FilledTemplate, Filling, Finished};
pub use gray::{Gray, GrayPublication, GrayRefused, GraySpec, SelectedConfig};
pub use history::{Change, Event, Removal};
pub use listeners::{Delivery, ListenerCount};
pub use model::{ATTRIBUTES, Attribute, Config, Md5, StoredConfig};
pub use packing::Chain;
pub use pattern::Pattern;
pub use publish::{DEFAULT_KIND, OMITTED_KIND, Publication, Published};
pub use quota::{OverQuota, Quota, QuotaDefaults};
pub use readers::Reader;
pub use rollback::{RollbackRefused, RolledBack};
pub use rule::{ClientContext, Labels, Rule, RuleError};
pub use search::{Filter, Found, Order, Search};
pub use snapshot::{DecodedConfigs, FrozenConfigs, Replaced, Size};

use crate::registry::links::Links;
use crate::registry::{NameHash, ResourceKey, Watches};
use foldhash::fast::FixedState;
use gray::Grays;
use hashbrown::{HashMap, HashTable};
use history::{Events, History};
use lags::Lag;
use listeners::{Listener, ListeningConnection};
use pages::Pages;
use quota::{Counts, Quotas};
use readers::WatchedRelease;
use slab::Slab;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Key of a config: namespace, group, data id.
pub type ConfigKey = ResourceKey;

/// Data of one key: the config, its gray releases and its history. All are empty if the key only has listeners.
#[derive(Debug, Clone)]
struct Entry {
    key: ConfigKey,
    config: Option<Arc<StoredConfig>>,
    /// What clients get instead of `config`, if that is a template.
    finished: Option<Arc<Finished>>,
    /// `None` for nearly all keys. Gray releases can exist without a formal config.
    grays: Option<Grays>,
    history: Option<Events>,
    /// Whether the size limit may remove events of this key.
    has_old_events: bool,
}

/// All configs of one node with their listeners.
#[derive(Debug)]
pub struct Configs {
    /// Shared with frozen copies for snapshots.
    entries: Pages<Entry>,
    /// Entries by the hash of their key. The hash is stored because a growing table needs it again, and hashing all
    /// keys would take long.
    index: HashTable<(u64, u32)>,
    hash: NameHash,
    /// Existing configs in key order.
    order: BTreeMap<ConfigKey, u32>,
    /// Number of existing configs in each namespace and group.
    counts: Counts,
    quotas: Quotas,
    history: History,
    /// Number of gray releases of all configs.
    gray_count: usize,
    /// One for each active rollout. They are not part of the replicated state.
    watched_releases: Vec<WatchedRelease>,
    connections: Slab<ListeningConnection>,
    connection_index: HashMap<u64, u32, FixedState>,
    /// Links from connections (owners) to entries (subjects).
    listeners: Links<Listener>,
    /// By link: the listeners whose report of the current version is missing.
    lags: BTreeMap<u32, Lag>,
    /// Fuzzy watches. Their scans continue after the last scanned key.
    watches: Watches<ConfigKey>,
    /// Keys with changes that are hidden from listeners, with the log index of the last change.
    withheld: BTreeMap<ConfigKey, u64>,
    /// Keys that have changed since the last call of `withhold_new_changes`. `None` before the first call.
    new_changes: Option<BTreeSet<ConfigKey>>,
}

impl Configs {
    /// Create an empty store. `hash_key` is secret, so that clients cannot choose keys that collide in the table.
    pub fn new(hash_key: [u8; 16]) -> Self {
        Self {
            entries: Pages::default(),
            index: HashTable::new(),
            hash: NameHash::new(&hash_key),
            order: BTreeMap::new(),
            counts: Counts::default(),
            quotas: Quotas::default(),
            history: History::default(),
            gray_count: 0,
            watched_releases: Vec::new(),
            connections: Slab::new(),
            connection_index: HashMap::default(),
            listeners: Links::default(),
            lags: BTreeMap::new(),
            watches: Watches::default(),
            withheld: BTreeMap::new(),
            new_changes: None,
        }
    }
}

#[cfg(test)]
mod gray_tests;
#[cfg(test)]
mod quota_tests;
#[cfg(test)]
mod tests;
