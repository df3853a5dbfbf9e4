//! Config changes that are hidden from listeners until all nodes serve the new content.

use super::{Change, ConfigKey, Configs, KeyParts};

impl Configs {
    /// Hide a change from listeners until `release` is called with this log index or a later one.
    pub fn withhold(&mut self, key: KeyParts<'_>, index: u64) {
        self.withheld.insert(ConfigKey::new(key), index);
    }

    /// Hide all changes from now until the next call. Otherwise another thread could show a change to a listener before
    /// the caller had the chance to `withhold` it.
    pub fn withhold_new_changes(&mut self) {
        self.new_changes.get_or_insert_default().clear();
    }

    pub(super) fn note_new_change(&mut self, at: u32, change: &Change, is_gray: bool) {
        // No notification follows a change of attributes, so it must not hide an earlier change of the content.
        if is_gray || !matches!(change, Change::Updated(old, new) if new.serves_like(old)) {
            self.note_new_content(at);
        }
    }

    pub(super) fn note_new_content(&mut self, at: u32) {
        if let Some(new_changes) = &mut self.new_changes {
            new_changes.insert(self.entries[at].key.clone());
        }
    }

    /// Show listeners all changes up to this log index.
    pub fn release(&mut self, index: u64) {
        self.withheld.retain(|_, withheld| *withheld > index);
    }

    /// Return whether the latest change of a config is hidden from listeners.
    pub fn is_withheld(&self, key: KeyParts<'_>) -> bool {
        (!self.withheld.is_empty() && self.withheld.contains_key(&ConfigKey::new(key)))
            || self.new_changes.as_ref().is_some_and(|keys| !keys.is_empty() && keys.contains(&ConfigKey::new(key)))
    }
}
