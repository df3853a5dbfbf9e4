//! Fuzzy watches of configs.

use super::{ConfigKey, Configs, KeyParts};
use crate::limits::FUZZY_SCAN_COUNT;
use crate::registry::{Difference, FuzzyPattern, ScannedPart, TooManyPatterns};
use std::collections::BTreeSet;
use std::ops::Bound::{Excluded, Included, Unbounded};

impl Configs {
    /// Add a watch, or renew it, and return the difference to the keys that the client already knows. Return `None` if
    /// the scan is not complete: each call scans a limited number of configs, so call again.
    ///
    /// # Errors
    /// There are too many patterns. Nothing has changed then.
    pub fn watch(
        &mut self,
        connection: u64,
        pattern: &FuzzyPattern,
        received: &BTreeSet<ConfigKey>,
    ) -> Result<Option<Difference>, TooManyPatterns> {
        self.watches.watch(connection, pattern)?;
        let order = &self.order;
        let scan = |from: Option<&ConfigKey>| {
            let group = pattern.only_group();
            let first = || Included(ConfigKey::new((pattern.namespace(), group.unwrap_or(""), "")));
            let rest = order.range((from.map_or_else(first, |last| Excluded(last.clone())), Unbounded));
            let is_candidate = |key: &ConfigKey| {
                key.namespace() == pattern.namespace() && group.is_none_or(|group| key.group() == group)
            };
            let candidates = rest.map(|(key, _)| key).take_while(|key| is_candidate(key)).take(FUZZY_SCAN_COUNT);
            let (mut found, mut last, mut scanned_count) = (Vec::new(), None, 0);
            for key in candidates {
                (last, scanned_count) = (Some(key), scanned_count + 1);
                if pattern.is_match(key.parts()) {
                    found.push(key.clone());
                }
            }
            ScannedPart { found, next: last.filter(|_| scanned_count == FUZZY_SCAN_COUNT).cloned() }
        };
        let Some(matches) = self.watches.matches(pattern, scan) else { return Ok(None) };
        Ok(Some(Difference::between(pattern, received, matches, |key| order.contains_key(key))))
    }

    /// Remove a watch. Return false if there was none.
    pub fn unwatch(&mut self, connection: u64, pattern: &str) -> bool {
        self.watches.unwatch(connection, pattern)
    }

    /// Remove all watches of a connection.
    pub fn drop_watcher(&mut self, connection: u64) {
        self.watches.drop_connection(connection);
    }

    /// Return whether a connection watches this pattern, as sent.
    pub fn is_watching(&self, connection: u64, pattern: &str) -> bool {
        self.watches.has(connection, pattern)
    }

    /// Return the patterns that a connection watches.
    pub(crate) fn watched(&self, connection: u64) -> impl Iterator<Item = KeyParts<'_>> {
        self.watches.watched(connection)
    }

    /// Return the connections that watch a config, in ascending order.
    pub fn watchers(&self, key: KeyParts<'_>) -> Vec<u64> {
        if self.watches.is_empty() { Vec::new() } else { self.watches.watchers(key).into_iter().collect() }
    }
}
