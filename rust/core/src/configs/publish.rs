//! Publications from the log. Some are conditional: only if the config does not exist, or only if it has a given md5.
//!
//! Attributes that a publication omits keep their value, because clients publish contents and operators describe them.
//! An empty value removes an attribute. Only the encrypted data key belongs to the content and is replaced with it.
//!
//! Most attributes are omitted if the command of the log does not contain them. For type, description, use and effect,
//! the command says so in `omitted`, because commands of earlier releases removed attributes that they did not contain.

use super::{ATTRIBUTES, Config, ConfigKey, Configs, KeyParts, OverQuota, StoredConfig};
use std::sync::Arc;

/// The type that clients send if they specify none.
pub const DEFAULT_KIND: &str = "text";

/// Bit of the type in [`Publication::omitted`].
pub const OMITTED_KIND: u32 = 1;

/// One publication.
#[derive(Debug)]
pub struct Publication<'a> {
    pub key: KeyParts<'a>,
    pub config: Config,
    /// Whether the publication sets the application, possibly to none.
    pub names_app: bool,
    /// Bits of attributes that keep the value of the existing config (`Omitted` in `commands.py`). For a new config the
    /// values of `config` are used.
    pub omitted: u32,
    /// If not empty, the existing config must have this md5. Ignored for a new config.
    pub cas_md5: &'a str,
    /// Publish only if the config does not exist.
    pub create_only: bool,
}

/// Outcome of a publication.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Published {
    /// Stored. `changed` tells whether the content differs from the previous version.
    Stored { config: Arc<StoredConfig>, changed: bool },
    /// Rejected: the config exists.
    Exists,
    /// Rejected: the existing config does not have the expected md5.
    Md5Mismatch,
    /// Rejected: a quota would be exceeded.
    OverQuota(OverQuota),
}

impl Published {
    /// Return the stored version, or `None` after a rejection.
    pub fn stored(&self) -> Option<&StoredConfig> {
        if let Self::Stored { config, .. } = self { Some(config) } else { None }
    }
}

impl Configs {
    /// Return type and schema that a publication of type `kind` keeps if it omits the schema. Return `None` if there is
    /// no schema.
    pub fn kept_schema<'a>(&'a self, key: KeyParts<'_>, kind: &'a str) -> Option<(&'a str, &'a str)> {
        let before = self.get(key)?;
        let schema = before.schema.as_deref()?;
        Some((if kind == DEFAULT_KIND { &before.kind } else { kind }, schema))
    }

    /// Store a config if its conditions and the quotas allow it (protocol/semantics.md section 4).
    pub fn publish(&mut self, publication: Publication<'_>) -> Published {
        let Publication { key, mut config, names_app, omitted, cas_md5, create_only } = publication;
        let found = self.find(key);
        let stored = found.and_then(|id| self.entries[id].config.as_deref());
        if stored.is_some() && create_only {
            return Published::Exists;
        }
        if stored.is_some_and(|stored| !cas_md5.is_empty() && stored.md5() != cas_md5) {
            return Published::Md5Mismatch;
        }
        let room = if stored.is_none() { self.check_count_quota(key) } else { Ok(()) };
        if let Err(over) = room.and_then(|()| self.check_size_quota(key, &config.content)) {
            return Published::OverQuota(over);
        }
        if let Some(stored) = stored {
            if omitted & OMITTED_KIND != 0 {
                config.kind.clone_from(&stored.kind);
            }
            if !names_app {
                config.app_name.clone_from(&stored.app_name);
            }
        }
        if stored.is_some()
            && config.schema.is_none()
            && let Some((kind, _)) = self.kept_schema(key, &config.kind)
        {
            config.kind = kind.into();
        }
        for attribute in &ATTRIBUTES {
            let (given, bit) = ((attribute.get)(&config), attribute.omitted_bit);
            let is_omitted = if bit == 0 { given.is_none() } else { omitted & bit != 0 };
            if let Some(stored) = stored.filter(|_| is_omitted) {
                (attribute.set)(&mut config, (attribute.get)(stored).map(Box::from));
            } else if bit == 0 && given == Some("") {
                (attribute.set)(&mut config, None);
            }
        }
        let config = StoredConfig::new(config);
        let changed = stored.is_none_or(|stored| !config.serves_like(stored));
        let id = found.unwrap_or_else(|| self.insert(ConfigKey::new(key)));
        Published::Stored { config: self.store(id, config), changed }
    }
}
