//! Gray releases: versions of a config for some clients, beside the formal version for all others (reference/rollouts.md,
//! protocol/semantics.md section 4.1).

use super::finished::select_served;
use super::{
    Change, ClientContext, Config, ConfigKey, Configs, Entry, Finished, KeyParts, Md5, OverQuota, Removal, Rule,
    StoredConfig,
};
use crate::limits::GRAYS_PER_CONFIG_COUNT_MAX;
use std::cmp::Reverse;
use std::sync::Arc;

/// Name, priority and rule of a gray release.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GraySpec {
    /// Unique within a config.
    pub name: Box<str>,
    /// If several releases match a client, it gets the one with the highest priority, and among equal priorities the
    /// first by name.
    pub priority: u32,
    pub rule: Rule,
}

/// A gray release.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Gray {
    /// Shared with the history.
    pub spec: Arc<GraySpec>,
    pub version: Arc<StoredConfig>,
    /// What clients get instead of `version`, if that is a template.
    pub finished: Option<Arc<Finished>>,
}

/// Gray releases of one config in the order of evaluation; shared with frozen copies for snapshots.
pub(super) type Grays = Arc<Vec<Gray>>;

/// One publication of a gray release.
#[derive(Debug)]
pub struct GrayPublication<'a> {
    pub key: KeyParts<'a>,
    pub spec: GraySpec,
    /// An empty type means the type of the formal version.
    pub config: Config,
    /// If not empty, the existing release must have this md5. Ignored if there is no such release.
    pub cas_md5: &'a str,
}

/// Reason for rejecting a change of a gray release.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum GrayRefused {
    #[error("the gray release does not have the expected md5")]
    Md5Mismatch,
    #[error("the configuration has {GRAYS_PER_CONFIG_COUNT_MAX} gray releases, which is the maximum")]
    TooMany,
    #[error("there is no gray release '{0}' of this configuration")]
    Absent(String),
    #[error(transparent)]
    OverQuota(#[from] OverQuota),
}

/// The version of a config for one client.
#[derive(Debug, Clone, Copy)]
pub struct SelectedConfig<'a> {
    pub config: &'a Arc<StoredConfig>,
    /// The gray release of this version; `None` for the formal version.
    pub gray: Option<&'a Gray>,
}

impl Gray {
    /// Return whether the release selects clients by address.
    pub fn is_beta(&self) -> bool {
        self.spec.rule.kind() == "beta"
    }

    /// Return the tag, if the release selects clients by tag.
    pub fn tag(&self) -> Option<&str> {
        (self.spec.rule.kind() == "tag").then(|| self.spec.rule.text())
    }

    /// Return the sort key for the order of evaluation.
    pub(super) fn sort_key(&self) -> (Reverse<u32>, &str) {
        (Reverse(self.spec.priority), &self.spec.name)
    }
}

impl Configs {
    /// Store a gray release, or replace the release with the same name. Return its md5.
    ///
    /// # Errors
    /// The md5 does not match, or a limit is exceeded. Nothing has changed then.
    pub fn publish_gray(&mut self, publication: GrayPublication<'_>) -> Result<Md5, GrayRefused> {
        let GrayPublication { key, spec, mut config, cas_md5 } = publication;
        let found = self.find(key);
        let grays = found.map_or(&[][..], |id| self.entries[id].grays());
        let before = grays.iter().find(|gray| gray.spec.name == spec.name).cloned();
        match &before {
            Some(before) if !cas_md5.is_empty() && before.version.md5() != cas_md5 => {
                return Err(GrayRefused::Md5Mismatch);
            }
            None if grays.len() >= GRAYS_PER_CONFIG_COUNT_MAX => return Err(GrayRefused::TooMany),
            _ => self.check_size_quota(key, &config.content)?,
        }
        let id = found.unwrap_or_else(|| self.insert(ConfigKey::new(key)));
        if config.kind.is_empty() {
            let formal = self.entries[id].config.as_ref();
            config.kind = formal.map_or_else(|| "text".into(), |formal| formal.kind.clone());
        }
        let config = StoredConfig::new(config);
        let md5 = config.digest();
        let (version, change) = match before {
            Some(before) => {
                let version = Arc::new(config.into_next_version_of(&before.version));
                let is_same = version.is_equivalent_to(&before.version) && *before.spec == spec;
                (Arc::clone(&version), (!is_same).then(|| Change::Updated(before.version, version)))
            }
            None => {
                self.gray_count += 1;
                let version = Arc::new(config.with_id(self.next_event_id()));
                (Arc::clone(&version), Some(Change::Inserted(version)))
            }
        };
        let spec = Arc::new(spec);
        self.entries[id].set_gray(Gray { spec: Arc::clone(&spec), version, finished: None });
        if let Some(change) = change {
            self.record_of(id, change, Some(spec));
        }
        Ok(md5)
    }

    /// Give a gray release another rule, without an event. Return false if it does not exist.
    pub fn move_gray(&mut self, key: KeyParts<'_>, name: &str, rule: Rule) -> bool {
        let Some(id) = self.find(key) else { return false };
        let Some(gray) = self.entries[id].take_gray(name) else { return false };
        let spec = Arc::new(GraySpec { rule, ..GraySpec::clone(&gray.spec) });
        self.entries[id].set_gray(Gray { spec, ..gray });
        self.note_new_content(id);
        true
    }

    /// Remove a gray release and return whether it existed. Its clients then get the next matching version.
    pub fn remove_gray(&mut self, key: KeyParts<'_>, name: &str, removal: Removal) -> bool {
        let Some(id) = self.find(key) else { return false };
        let Some(removed) = self.entries[id].take_gray(name) else { return false };
        self.gray_count -= 1;
        self.record_of(id, Change::Removed(removed.version, Box::new(removal)), Some(removed.spec));
        true
    }

    /// Make the content of a gray release the formal version for all clients, and remove the release. The other
    /// attributes of the formal version stay. Return the md5.
    ///
    /// # Errors
    /// The release does not exist, `cas_md5` is not empty and not its md5, or a new config would exceed a quota.
    /// Nothing has changed then.
    pub fn promote_gray(
        &mut self,
        key: KeyParts<'_>,
        name: &str,
        cas_md5: &str,
        by: Removal,
    ) -> Result<Md5, GrayRefused> {
        let found = self.grays(key).iter().find(|gray| *gray.spec.name == *name);
        let gray = found.cloned().ok_or_else(|| GrayRefused::Absent(name.to_owned()))?;
        if !cas_md5.is_empty() && gray.version.md5() != cas_md5 {
            return Err(GrayRefused::Md5Mismatch);
        }
        let before = self.get(key);
        if before.is_none() {
            self.check_count_quota(key)?;
        }
        let formal: &Config = before.map_or(&gray.version, |before| before);
        let config = Config {
            content: gray.version.content.clone(),
            is_template: gray.version.is_template,
            kind: gray.version.kind.clone(),
            encrypted_data_key: gray.version.encrypted_data_key.clone(),
            create_user: by.source_user.clone(),
            create_ip: by.source_ip.clone(),
            created_ms: by.stamped_ms,
            modified_ms: by.stamped_ms,
            ..formal.clone()
        };
        let id = self.find_or_insert(key);
        self.entries[id].finished = gray.finished;
        let md5 = self.store(id, StoredConfig::new(config)).digest();
        self.remove_gray(key, name, by);
        Ok(md5)
    }

    /// Return the gray releases of a config in the order of evaluation.
    pub fn grays(&self, key: KeyParts<'_>) -> &[Gray] {
        self.find(key).map_or(&[], |id| self.entries[id].grays())
    }

    /// Return the number of gray releases of all configs.
    pub fn gray_count(&self) -> usize {
        self.gray_count
    }

    /// Return the keys that have gray releases, with or without a formal version, in any order.
    pub fn gray_keys(&self) -> impl Iterator<Item = KeyParts<'_>> {
        let entries = self.entries.iter().map(|(_, entry)| entry);
        // Each key has at least one release, so the scan ends at once if there are none.
        entries.filter(|entry| entry.grays.is_some()).take(self.gray_count).map(|entry| entry.key.parts())
    }

    /// Return the version of a config for a client. With `by_tag` the client requests its tag, so it gets nothing if no
    /// release matches. `client` is called only if there are gray releases, which nearly no config has.
    pub fn config_for<'a>(
        &self,
        key: KeyParts<'_>,
        by_tag: bool,
        client: impl FnOnce() -> ClientContext<'a>,
    ) -> Option<SelectedConfig<'_>> {
        self.entries[self.find(key)?].select_for(by_tag, client)
    }

    /// Return the md5 of the version for a client, or an empty text if there is none.
    pub fn md5_for<'a>(&self, key: KeyParts<'_>, client: impl FnOnce() -> ClientContext<'a>) -> &str {
        self.config_for(key, false, client).map_or("", |selected| selected.config.md5())
    }
}

impl Entry {
    pub(super) fn grays(&self) -> &[Gray] {
        self.grays.as_ref().map_or(&[], |grays| grays)
    }

    pub(super) fn select_for<'a>(
        &self,
        by_tag: bool,
        client: impl FnOnce() -> ClientContext<'a>,
    ) -> Option<SelectedConfig<'_>> {
        let gray = self.grays.as_ref().and_then(|grays| {
            let client = client();
            grays.iter().find(|gray| gray.spec.rule.matches(self.key.parts(), &client))
        });
        let (version, finished) = match gray {
            Some(gray) => (&gray.version, &gray.finished),
            None if by_tag => return None,
            None => (self.config.as_ref()?, &self.finished),
        };
        Some(SelectedConfig { config: select_served(version, finished.as_ref())?, gray })
    }

    fn set_gray(&mut self, gray: Gray) {
        let grays = Arc::make_mut(self.grays.get_or_insert_default());
        grays.retain(|other| other.spec.name != gray.spec.name);
        let at = grays.partition_point(|other| other.sort_key() < gray.sort_key());
        grays.insert(at, gray);
    }

    fn take_gray(&mut self, name: &str) -> Option<Gray> {
        let grays = Arc::make_mut(self.grays.as_mut()?);
        let at = grays.iter().position(|gray| *gray.spec.name == *name)?;
        let taken = grays.remove(at);
        if grays.is_empty() {
            self.grays = None;
        }
        Some(taken)
    }
}
