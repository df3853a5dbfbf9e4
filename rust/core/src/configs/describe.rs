//! Changes of description and tags without a change of the content.

use super::{Config, Configs, KeyParts, Removal, StoredConfig};

impl Configs {
    /// Set description and tags of a config. Content and md5 stay the same. `None` keeps a value, an empty text removes
    /// it. `by` holds user, ip and time of the change. Return whether the config exists.
    pub fn describe(&mut self, key: KeyParts<'_>, description: Option<&str>, tags: Option<&str>, by: Removal) -> bool {
        let Some((id, config)) = self.find(key).and_then(|id| Some((id, self.entries[id].config.clone()?))) else {
            return false;
        };
        let merge = |given: Option<&str>, before: &Option<Box<str>>| match given {
            None => before.clone(),
            Some(given) => (!given.is_empty()).then(|| given.into()),
        };
        let described = Config {
            description: merge(description, &config.description),
            tags: merge(tags, &config.tags),
            create_user: by.source_user,
            create_ip: by.source_ip,
            modified_ms: by.stamped_ms,
            ..Config::clone(&config)
        };
        self.store(id, StoredConfig::new(described)).digest(); // so that no client waits for it
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;

    const KEY: KeyParts<'static> = ("public", "G", "a.yaml");

    fn by(stamped_ms: u64) -> Removal {
        Removal { source_user: Some("bob".into()), source_ip: Some("10.0.0.1".into()), stamped_ms }
    }

    fn description_and_tags(configs: &Configs) -> (Option<&str>, Option<&str>) {
        let config = configs.get(KEY).unwrap();
        (config.description.as_deref(), config.tags.as_deref())
    }

    #[test]
    fn describe_changes_only_description_and_tags() {
        let mut configs = Configs::new([7; 16]);
        let app_name = "shop".into();
        configs.put(KEY, Config { content: Bytes::from_static(b"1"), app_name, created_ms: 1, ..Config::default() });
        let md5 = configs.md5_of(KEY).to_owned();
        assert!(configs.describe(KEY, Some("what for"), None, by(2)));
        assert_eq!(description_and_tags(&configs), (Some("what for"), None));
        assert!(configs.describe(KEY, None, Some("a,b"), by(3)));
        assert_eq!(description_and_tags(&configs), (Some("what for"), Some("a,b")), "omitted values stay");
        assert!(configs.describe(KEY, Some(""), None, by(4)));
        assert_eq!(description_and_tags(&configs), (None, Some("a,b")));
        let config = configs.get(KEY).unwrap();
        assert_eq!((&config.content[..], config.md5(), &*config.app_name), (&b"1"[..], &*md5, "shop"));
        assert_eq!((config.created_ms, config.modified_ms, config.create_user.as_deref()), (1, 4, Some("bob")));
        let operations: Vec<_> = configs.history(KEY).iter().map(|event| event.operation()).collect();
        assert_eq!(operations, ["I", "U", "U", "U"], "each change can be rolled back");
    }

    #[test]
    fn describe_missing_config_returns_false() {
        let mut configs = Configs::new([7; 16]);
        assert!(!configs.describe(KEY, Some("what for"), None, by(1)));
        configs.put(KEY, Config::default());
        configs.remove(KEY, Removal::default());
        assert!(!configs.describe(KEY, Some("what for"), None, by(2)));
        assert_eq!((configs.len(), configs.history(KEY).len()), (0, 2));
    }
}
