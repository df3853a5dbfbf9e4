//! The clients that have read a gray release. A rollout needs them, because a client that dies at its start never
//! listens (docs/reference/rollouts.md).

use super::{ClientContext, ConfigKey, Configs, KeyParts, SelectedConfig};
use crate::limits::{GRAY_READER_BYTES_MAX, GRAY_READERS_COUNT_MAX};
use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

/// The address of a client, and the id of its gRPC connection. That is empty for HTTP.
pub type Reader = (String, String);

/// A gray release whose readers are noted.
#[derive(Debug)]
pub(super) struct WatchedRelease {
    key: ConfigKey,
    name: Box<str>,
    /// Threads read configs at the same time.
    readers: Mutex<BTreeSet<Reader>>,
}

impl Configs {
    /// Like `config_for`, for a client that receives the version. Only reads of gray releases cost more.
    pub fn read_config<'a>(
        &self,
        key: KeyParts<'_>,
        by_tag: bool,
        connection_id: &str,
        client: impl FnOnce() -> ClientContext<'a>,
    ) -> Option<SelectedConfig<'_>> {
        let mut ip = "";
        let selected = self.config_for(key, by_tag, || {
            let client = client();
            ip = client.ip;
            client
        })?;
        if let Some(gray) = selected.gray {
            self.note_reader(key, &gray.spec.name, ip, connection_id);
        }
        Some(selected)
    }

    #[cold]
    fn note_reader(&self, key: KeyParts<'_>, name: &str, ip: &str, connection_id: &str) {
        let found = self.watched_releases.iter().find(|each| each.key.parts() == key && *each.name == *name);
        let Some(watched) = found else { return };
        let mut readers = watched.readers.lock().unwrap_or_else(PoisonError::into_inner);
        if readers.len() < GRAY_READERS_COUNT_MAX && ip.len() <= GRAY_READER_BYTES_MAX {
            readers.insert((ip.to_owned(), connection_id.to_owned()));
        }
    }

    /// Return for each key the readers of its release `name` since the last call. From now on, note the readers of only
    /// these releases.
    pub fn take_readers(&mut self, name: &str, keys: &[KeyParts<'_>]) -> Vec<Vec<Reader>> {
        let watch = |key: &KeyParts<'_>| WatchedRelease {
            key: ConfigKey::new(*key),
            name: name.into(),
            readers: Mutex::default(),
        };
        let mut before = std::mem::replace(&mut self.watched_releases, keys.iter().map(watch).collect());
        let take = |key: &KeyParts<'_>| {
            let Some(watched) = before.iter_mut().find(|each| each.key.parts() == *key) else { return Vec::new() };
            std::mem::take(watched.readers.get_mut().unwrap_or_else(PoisonError::into_inner)).into_iter().collect()
        };
        keys.iter().map(take).collect()
    }
}
