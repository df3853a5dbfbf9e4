//! Rollback of a config to its version before an event.

use super::{Change, Config, Configs, KeyParts, Md5, OverQuota, Removal};
use std::sync::Arc;

/// Outcome of a rollback.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RolledBack {
    /// The earlier version is stored again. `changed` tells whether the md5 differs from the last version.
    Stored { md5: Md5, changed: bool },
    /// The config did not exist before the event, so it is removed. `changed` tells whether it existed.
    Removed { changed: bool },
}

/// Reason for rejecting a rollback.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RollbackRefused {
    #[error("certain config history for nid = {0} not exist")]
    Unknown(u64),
    #[error("event {0} belongs to another config")]
    OtherKey(u64),
    #[error("event {0} belongs to a gray release; publish or remove the release instead")]
    Gray(u64),
    #[error("the old content in event {0} is damaged")]
    Damaged(u64),
    #[error(transparent)]
    OverQuota(#[from] OverQuota),
}

impl Configs {
    /// Restore the config with all attributes as it was before the event, or remove it if it did not exist. `by` holds
    /// user, ip and time of the change.
    ///
    /// # Errors
    /// The event is not in the history of this key, or a new config would exceed a count quota. The size quota does not
    /// apply, because the content was accepted before.
    pub fn roll_back(&mut self, key: KeyParts<'_>, id: u64, by: Removal) -> Result<RolledBack, RollbackRefused> {
        let (of, event) = self.event(id).ok_or(RollbackRefused::Unknown(id))?;
        if !of.is(key) {
            return Err(RollbackRefused::OtherKey(id));
        }
        if event.gray.is_some() {
            return Err(RollbackRefused::Gray(id));
        }
        let before = match &event.change {
            Change::Inserted(_) => None,
            Change::Updated(before, _) | Change::Removed(before, _) => Some(Arc::clone(before)),
        };
        let Some(before) = before else {
            return Ok(RolledBack::Removed { changed: self.remove(key, by).is_some() });
        };
        let config = Config {
            content: self.chain(key, event).unpack(&before).ok_or(RollbackRefused::Damaged(id))?,
            create_user: by.source_user,
            create_ip: by.source_ip,
            created_ms: by.stamped_ms,
            modified_ms: by.stamped_ms,
            ..Config::clone(&before)
        };
        let is_template = config.is_template;
        let last = self.get(key).map(|last| (last.digest(), last.is_template));
        if last.is_none() {
            self.check_count_quota(key)?;
        }
        let md5 = self.put(key, config);
        Ok(RolledBack::Stored { md5, changed: last != Some((md5, is_template)) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;

    const KEY: KeyParts<'static> = ("public", "G", "a.yaml");

    fn filled() -> Configs {
        let mut configs = Configs::new([7; 16]);
        for (at_ms, content) in [(1, "1"), (2, "2")] {
            let content = Bytes::copy_from_slice(content.as_bytes());
            let tags = Some(format!("t{at_ms}").into());
            let create_user = Some("ann".into());
            configs.put(KEY, Config { content, tags, create_user, modified_ms: at_ms, ..Config::default() });
        }
        configs.remove(KEY, by(3));
        configs
    }

    fn by(stamped_ms: u64) -> Removal {
        Removal { source_user: Some("bob".into()), source_ip: Some("10.0.0.1".into()), stamped_ms }
    }

    fn stored(content: &str, changed: bool) -> Result<RolledBack, RollbackRefused> {
        Ok(RolledBack::Stored { md5: Md5::of(content.as_bytes()), changed })
    }

    #[test]
    fn rollback_restores_the_version_before_an_event() {
        let mut configs = filled();
        assert_eq!(configs.roll_back(KEY, 3, by(4)), stored("2", true), "it was removed");
        assert_eq!(configs.roll_back(KEY, 3, by(4)), stored("2", false), "already restored");
        assert_eq!(configs.roll_back(KEY, 2, by(5)), stored("1", true));
        let config = configs.get(KEY).unwrap();
        assert_eq!((&config.content[..], config.tags.as_deref()), (&b"1"[..], Some("t1")));
        assert_eq!((config.create_user.as_deref(), config.create_ip.as_deref()), (Some("bob"), Some("10.0.0.1")));
        assert_eq!((config.created_ms, config.modified_ms), (4, 5));
        assert_eq!(configs.roll_back(KEY, 1, by(6)), Ok(RolledBack::Removed { changed: true }));
        assert_eq!(configs.roll_back(KEY, 1, by(7)), Ok(RolledBack::Removed { changed: false }));
        let operations: Vec<_> = configs.history(KEY).iter().map(|event| event.operation()).collect();
        assert_eq!(operations, ["I", "U", "D", "I", "U", "D"], "a rollback is also an event");
        assert_eq!(configs.roll_back(KEY, 5, by(8)), stored("2", true), "and can be rolled back");
    }

    #[test]
    fn rollback_of_a_foreign_event_is_rejected() {
        let mut configs = filled();
        let before = configs.history(KEY).len();
        assert_eq!(configs.roll_back(KEY, 9, by(4)), Err(RollbackRefused::Unknown(9)));
        let other = ("public", "G", "other");
        assert_eq!(configs.roll_back(other, 2, by(4)), Err(RollbackRefused::OtherKey(2)));
        assert_eq!((configs.history(KEY).len(), configs.get(KEY)), (before, None));
    }
}
