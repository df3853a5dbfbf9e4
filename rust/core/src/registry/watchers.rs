//! Fuzzy watches of services: which connections watch which services, and which services appeared or disappeared.

use super::Registry;
use super::fuzzy::{Difference, FuzzyPattern, ScannedPart, TooManyPatterns, Watches};
use super::key::{KeyParts, ResourceKey};
use super::links::Links;
use super::publication::Publication;
use super::services::Services;
use crate::limits::FUZZY_SCAN_COUNT;
use std::collections::{BTreeMap, BTreeSet};

/// The watches and the changes that their connections have not received yet.
#[derive(Debug, Default)]
pub(super) struct Watchers {
    /// The position is the slot of a service.
    watches: Watches<usize>,
    /// Services that may have appeared or disappeared, each with whether it was present before.
    presence_before: BTreeMap<ResourceKey, bool>,
}

impl Registry {
    /// Add a watch and return the changes that the connection needs. `None` means that the search is not complete: call
    /// again. One call scans a bounded number of services.
    ///
    /// # Errors
    /// If the maximum number of patterns is reached. Nothing has changed then.
    pub fn watch(
        &mut self,
        connection: u64,
        pattern: &FuzzyPattern,
        received: &BTreeSet<ResourceKey>,
    ) -> Result<Option<Difference>, TooManyPatterns> {
        self.watchers.watches.watch(connection, pattern)?;
        self.refresh_matches();
        let (services, publications) = (&self.services, &self.publications);
        let scan = |from: Option<&usize>| {
            let (matching, next) = services.scan_matches(pattern, from.copied().unwrap_or(0), FUZZY_SCAN_COUNT);
            let present = matching.into_iter().filter(|id| is_present(services, publications, *id));
            ScannedPart { found: present.map(|id| services.get(id).key.clone()).collect(), next }
        };
        let Some(matches) = self.watchers.watches.matches(pattern, scan) else { return Ok(None) };
        Ok(Some(Difference::between(pattern, received, matches, |key| {
            let service = services.find(key.parts());
            service.is_some_and(|service| is_present(services, publications, service))
        })))
    }

    /// Remove a watch. Return false if it does not exist.
    pub fn unwatch(&mut self, connection: u64, pattern: &str) -> bool {
        self.watchers.watches.unwatch(connection, pattern)
    }

    /// Remove all watches of a connection.
    pub fn drop_watcher(&mut self, connection: u64) {
        self.watchers.watches.drop_connection(connection);
    }

    /// Return whether a connection watches a pattern, written as the client sent it.
    pub fn is_watching(&self, connection: u64, pattern: &str) -> bool {
        self.watchers.watches.has(connection, pattern)
    }

    /// Return the patterns that a connection watches.
    pub(crate) fn watched(&self, connection: u64) -> impl Iterator<Item = KeyParts<'_>> {
        self.watchers.watches.watched(connection)
    }

    /// Return the connections that watch a service, sorted.
    pub fn watchers(&self, key: KeyParts<'_>) -> Vec<u64> {
        self.watchers.watches.watchers(key).into_iter().collect()
    }

    /// Return whether a service is present for watchers: it has a publication, or an operator created it.
    pub fn is_present(&self, key: KeyParts<'_>) -> bool {
        self.services.find(key).is_some_and(|service| is_present(&self.services, &self.publications, service))
    }

    /// Return whether `take_presence_changes` has work to do.
    pub fn has_presence_changes(&self) -> bool {
        !self.watchers.presence_before.is_empty()
    }

    /// Return the services that appeared or disappeared since the last call, sorted. Changes are recorded only while
    /// there are watches.
    pub fn take_presence_changes(&mut self) -> Vec<ResourceKey> {
        self.refresh_matches();
        let presence_before = std::mem::take(&mut self.watchers.presence_before).into_iter();
        presence_before
            .filter(|(key, was_present)| self.is_present(key.parts()) != *was_present)
            .map(|(key, _)| key)
            .collect()
    }

    /// Update the known matches after services appeared or disappeared.
    fn refresh_matches(&mut self) {
        for key in self.watchers.presence_before.keys() {
            let service = self.services.find(key.parts());
            let is_there = service.is_some_and(|service| is_present(&self.services, &self.publications, service));
            self.watchers.watches.note(key, is_there);
        }
    }

    /// Record whether a service is present. Call this before every change that may make it appear or disappear.
    #[inline]
    pub(super) fn remember_presence(&mut self, service: u32) {
        if !self.watchers.watches.is_empty() {
            let is_present = is_present(&self.services, &self.publications, service);
            self.watchers.presence_before.entry(self.services.get(service).key.clone()).or_insert(is_present);
        }
    }
}

fn is_present(services: &Services, publications: &Links<Publication>, service: u32) -> bool {
    publications.subject_has_links(service) || services.get(service).is_created()
}
