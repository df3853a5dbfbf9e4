//! The listeners that have not reported their current version. An acknowledged notification proves nothing: official
//! clients drop notifications that arrive while they handle another one.

use super::{ConfigKey, Configs, KeyParts};

/// The wait for the report of one listener. Its times are set by the next scan, so requests need no clock.
#[derive(Debug, Default)]
pub(super) struct Lag {
    /// Since when the client has reported the same version.
    since_ms: Option<u64>,
    pause_began_ms: Option<u64>,
    reminders_count: usize,
}

impl Configs {
    /// Wait for a report of each outdated listener of a key. Their reminders begin anew.
    pub fn await_reports(&mut self, key: KeyParts<'_>) {
        let Some(subject) = self.find(key) else { return };
        for link in self.listeners.of_subject(subject) {
            if self.listeners.get(link).value.is_md5_stale || self.has_other_version(link) {
                let lag = self.lags.entry(link).or_default();
                (lag.pause_began_ms, lag.reminders_count) = (None, 0);
            }
        }
    }

    /// Return up to `count_max` listeners whose pause has ended, and whether any listener has reminders left. Those with
    /// the fewest reminders come first, so that hopeless ones do not delay the others.
    pub fn take_due_reminders(
        &mut self,
        pauses_ms: &[u64],
        count_max: usize,
        now_ms: u64,
    ) -> (Vec<(u64, ConfigKey)>, bool) {
        let (mut due, mut has_more) = (Vec::new(), false);
        for (link, lag) in &mut self.lags {
            lag.since_ms.get_or_insert(now_ms);
            let Some(pause_ms) = pauses_ms.get(lag.reminders_count) else { continue };
            has_more = true;
            if now_ms >= *lag.pause_began_ms.get_or_insert(now_ms) + pause_ms {
                due.push((*link, lag));
            }
        }
        due.sort_by_key(|(_, lag)| (lag.reminders_count, lag.pause_began_ms));
        let mut links = Vec::new();
        for (link, lag) in due.into_iter().take(count_max) {
            (lag.pause_began_ms, lag.reminders_count) = (Some(now_ms), lag.reminders_count + 1);
            links.push(link);
        }
        let named = links.into_iter().map(|link| self.name_listener(link));
        (named.map(|(connection, key)| (connection, key.clone())).collect(), has_more)
    }

    /// Return connection and key of the listeners that have another version than they should, and since when.
    pub fn lagging(&self) -> impl Iterator<Item = (u64, &ConfigKey, u64)> {
        self.lags.iter().filter(|(link, _)| self.has_other_version(**link)).filter_map(|(link, lag)| {
            let (connection, key) = self.name_listener(*link);
            Some((connection, key, lag.since_ms?))
        })
    }

    /// Return the keys of which a connection has reported another version than it should have, with the tenant as sent.
    pub fn outdated_keys(&self, connection: u64) -> impl Iterator<Item = (KeyParts<'_>, &str)> {
        let links = self.connection_index.get(&connection).into_iter().flat_map(|of| self.listeners.of_owner(*of));
        let outdated = links.filter(|link| self.has_other_version(*link));
        outdated.map(|link| (self.name_listener(link).1.parts(), &*self.listeners.get(link).value.tenant))
    }

    /// Take a read for the report of a notified listener, whose client keeps what it reads but reports it late.
    ///
    /// The listener stays due for a reminder if this is its first content: the Rust client calls no listener for that.
    pub fn note_read(&mut self, connection: u64, key: KeyParts<'_>, md5: &str) {
        let Some(link) = self.find_listener(connection, key) else { return };
        let listener = self.listeners.value_mut(link);
        if listener.is_md5_stale {
            listener.is_md5_stale = listener.md5.is_empty();
            listener.md5 = md5.into();
            if !listener.is_md5_stale && !self.has_other_version(link) {
                self.lags.remove(&link);
            }
        }
    }

    /// Return up to `count` keys of the configs in a namespace, in their order.
    pub fn keys_in<'a>(&'a self, namespace: &'a str, count: usize) -> impl Iterator<Item = KeyParts<'a>> {
        let rest = self.order.range(ConfigKey::new((namespace, "", ""))..).map(|(key, _)| key.parts());
        rest.take_while(move |key| key.0 == namespace).take(count)
    }

    fn has_other_version(&self, link: u32) -> bool {
        let link = self.listeners.get(link);
        *link.value.md5 != *self.entries[link.subject].md5_for(&self.connections[link.owner as usize].client_context())
    }

    fn name_listener(&self, link: u32) -> (u64, &ConfigKey) {
        let link = self.listeners.get(link);
        (self.connections[link.owner as usize].connection, &self.entries[link.subject].key)
    }
}
