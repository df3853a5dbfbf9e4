//! Records to send to other nodes: changes of this node, and all records for a node that starts.

use super::super::Registry;
use super::super::digest::Digest;
use super::batch::Batch;
use super::error::DistroError;
use super::owners::THIS_NODE;
use std::collections::{BTreeMap, BTreeSet};

/// A change of one of this node's records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    /// A new or changed publication.
    Record(u32),
    /// The key of a removed record.
    Removal(Digest),
}

/// The content of the next batches.
#[derive(Debug, Default)]
pub(super) struct Changes {
    /// By revision. Another change of the same record replaces the earlier one, so each record appears at most once.
    own: BTreeMap<u64, Change>,
    /// Publications of other owners that go ahead of the changes.
    passed_on: BTreeSet<u32>,
    /// Keys of records of lost owners that an operator has removed here.
    passed_removals: Vec<Digest>,
}

impl Changes {
    pub(super) fn insert(&mut self, revision: u64, change: Change) {
        self.own.insert(revision, change);
    }

    pub(super) fn remove(&mut self, revision: u64) {
        self.own.remove(&revision);
    }

    pub(super) fn pass_on(&mut self, link: u32) {
        self.passed_on.insert(link);
    }

    pub(super) fn pass_on_removal(&mut self, key: Digest) {
        self.passed_removals.push(key);
    }

    pub(super) fn removal_keys_mut(&mut self) -> impl Iterator<Item = &mut Digest> {
        let own = self.own.values_mut().filter_map(|change| match change {
            Change::Removal(key) => Some(key),
            Change::Record(_) => None,
        });
        own.chain(&mut self.passed_removals)
    }

    fn are_due(&self) -> bool {
        !self.own.is_empty() || !self.passed_removals.is_empty()
    }
}

impl Registry {
    /// Return whether `distro_take_changes` has work to do.
    pub fn distro_has_changes(&self) -> bool {
        self.distro.as_ref().is_some_and(|distro| distro.changes.are_due())
    }

    /// Return a batch of this node's records and removals that changed since the last call, in the order of their last
    /// change and with their current state. The batch contains at least one change and about `bytes_max` bytes. Return
    /// `None` if there are no changes.
    pub fn distro_take_changes(&mut self, bytes_max: usize) -> Option<Vec<u8>> {
        let distro = self.distro.as_deref_mut().filter(|distro| distro.changes.are_due())?;
        let mut batch = Batch::default();
        while batch.is_below(bytes_max) {
            let Some(key) = distro.changes.passed_removals.pop() else { break };
            distro.removals.get(key).into_iter().for_each(|of| batch.removal(of));
        }
        while batch.is_below(bytes_max) {
            let Some(link) = distro.changes.passed_on.pop_first() else { break };
            if distro.stamp(link).is_some_and(|stamp| stamp.owner != THIS_NODE) {
                batch.record(&self.publications, &self.publishers, &self.services, distro, link);
            }
        }
        while batch.is_below(bytes_max) {
            let Some((_, change)) = distro.changes.own.pop_first() else { break };
            match change {
                Change::Record(link) => {
                    batch.record(&self.publications, &self.publishers, &self.services, distro, link)
                }
                Change::Removal(key) => distro.removals.get(key).into_iter().for_each(|of| batch.removal(of)),
            }
        }
        Some(batch.finish())
    }

    /// Return a page of the records of all owners for a node that starts, with at least one record and about
    /// `bytes_max` bytes. Also return the cursor for the next page. The cursor is empty at the start and at the end.
    /// Owners send later changes separately.
    ///
    /// # Errors
    /// `Cursor` if `after` is not a returned cursor.
    pub fn distro_load(&self, after: &[u8], bytes_max: usize) -> Result<(Vec<u8>, Vec<u8>), DistroError> {
        let distro = self.distro.as_deref().ok_or(DistroError::NotOpen)?;
        let begin = match after {
            [] => 0,
            _ => u32::from_le_bytes(after.try_into().map_err(|_| DistroError::Cursor(after.len()))?) as usize,
        };
        let mut batch = Batch::default();
        for link in begin..distro.stamps.len() {
            if !batch.is_below(bytes_max) {
                return Ok((batch.finish(), super::super::links::id(link).to_le_bytes().into()));
            }
            let link = super::super::links::id(link);
            if distro.stamp(link).is_some() {
                batch.record(&self.publications, &self.publishers, &self.services, distro, link);
            }
        }
        Ok((batch.finish(), Vec::new()))
    }

    /// Return about the size of all pages of `distro_load`.
    pub fn distro_records_bytes(&self) -> usize {
        self.distro.as_ref().map_or(0, |distro| distro.records_bytes)
    }

    /// Forget this node's removals up to a revision that all live members have received, and old removals of other
    /// owners. Return how many were forgotten.
    pub fn distro_forget_removals(&mut self, now_ms: u64, up_to_revision: u64) -> usize {
        let Some(distro) = &mut self.distro else { return 0 };
        let own = distro.owners.get(THIS_NODE).name.clone();
        distro.removals.forget(&own, up_to_revision, now_ms)
    }
}
