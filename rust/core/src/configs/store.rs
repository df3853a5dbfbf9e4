//! Storing, reading and removing configs.

use super::{Change, Config, ConfigKey, Configs, Entry, Finished, KeyParts, Md5, Removal, StoredConfig};
use std::sync::Arc;

impl Configs {
    /// Store a config. If it exists, replace it and keep its creation time. Return the md5.
    pub fn put(&mut self, key: KeyParts<'_>, config: Config) -> Md5 {
        let id = self.find_or_insert(key);
        self.store(id, StoredConfig::new(config)).digest()
    }

    /// Store a config in an existing entry, and record an event if it changed.
    pub(super) fn store(&mut self, id: u32, config: StoredConfig) -> Arc<StoredConfig> {
        let (config, change) = match self.entries[id].config.take() {
            Some(before) => {
                let config = Arc::new(config.into_next_version_of(&before));
                let changes = !config.is_equivalent_to(&before);
                (Arc::clone(&config), changes.then(|| Change::Updated(before, config)))
            }
            None => {
                let config = Arc::new(config.with_id(self.history.next_id()));
                self.order.insert(self.entries[id].key.clone(), id);
                self.watches.note(&self.entries[id].key, true);
                self.counts.add(&self.entries[id].key);
                (Arc::clone(&config), Some(Change::Inserted(config)))
            }
        };
        let entry = &mut self.entries[id];
        entry.finished = Finished::carry_over(entry.finished.take(), &config);
        entry.config = Some(Arc::clone(&config));
        if let Some(change) = change {
            self.record(id, change);
        }
        config
    }

    /// Remove a config and return it. Its listeners and its history stay.
    pub fn remove(&mut self, key: KeyParts<'_>, removal: Removal) -> Option<Arc<StoredConfig>> {
        let id = self.find(key)?;
        let entry = &mut self.entries[id];
        let removed = entry.config.take()?;
        entry.finished = None;
        self.order.remove(&entry.key);
        self.watches.note(&entry.key, false);
        self.counts.take(&entry.key);
        self.record(id, Change::Removed(Arc::clone(&removed), Box::new(removal)));
        Some(removed)
    }

    /// Return the config of this key.
    pub fn get(&self, key: KeyParts<'_>) -> Option<&StoredConfig> {
        self.entries[self.find(key)?].config.as_deref()
    }

    /// Return a shared reference to the current version of a config.
    pub fn get_shared(&self, key: KeyParts<'_>) -> Option<Arc<StoredConfig>> {
        self.entries[self.find(key)?].config.clone()
    }

    /// Return the md5 of a config's content; empty if there is no config (protocol/semantics.md section 4).
    pub fn md5_of(&self, key: KeyParts<'_>) -> &str {
        self.get(key).map_or("", StoredConfig::md5)
    }

    /// Return the number of configs.
    pub fn len(&self) -> usize {
        self.order.len()
    }

    /// Return whether there are no configs.
    pub fn is_empty(&self) -> bool {
        self.order.is_empty()
    }

    /// Return all configs in the order of namespace, group and data id.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&ConfigKey, &StoredConfig)> {
        self.order.iter().map(|(key, id)| {
            let config = &self.entries[*id].config;
            (key, config.as_deref().expect("the order contains only existing configs"))
        })
    }

    /// Return the number of configs in a namespace.
    pub fn count_in(&self, namespace: &str) -> usize {
        self.usage(namespace, None)
    }

    pub(super) fn find(&self, key: KeyParts<'_>) -> Option<u32> {
        let hash = self.hash.of(key);
        let found = self.index.find(hash, |(other, id)| *other == hash && self.entries[*id].key.is(key));
        found.map(|(_, id)| *id)
    }

    pub(super) fn find_or_insert(&mut self, key: KeyParts<'_>) -> u32 {
        self.find(key).unwrap_or_else(|| self.insert(ConfigKey::new(key)))
    }

    /// Insert an entry for a new key.
    pub(super) fn insert(&mut self, key: ConfigKey) -> u32 {
        let hash = self.hash.of(key.parts());
        let entry = Entry { key, config: None, finished: None, grays: None, history: None, has_old_events: false };
        let inserted = self.entries.insert(entry);
        self.index.insert_unique(hash, (hash, inserted), |(hash, _)| *hash);
        inserted
    }

    /// Remove the entry of a key without config, gray releases, history and listeners.
    pub(super) fn remove_if_unused(&mut self, id: u32) {
        if self.entries[id].has_data() || self.listeners.subject_has_links(id) {
            return;
        }
        let entry = self.entries.remove(id);
        if let Ok(found) = self.index.find_entry(self.hash.of(entry.key.parts()), |(_, other)| *other == id) {
            found.remove();
        }
    }
}

impl Entry {
    /// Return whether a snapshot must contain the entry.
    pub(super) fn has_data(&self) -> bool {
        self.config.is_some() || self.grays.is_some() || self.history.is_some()
    }
}
