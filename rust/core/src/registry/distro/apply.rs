//! Applies records and removals from other nodes. A newer version replaces the local one; an older one is ignored.

use super::super::Registry;
use super::super::deadlines::NO_SLOT;
use super::super::digest::Digest;
use super::super::model::{Instance, Publisher, PublisherRef};
use super::Distro;
use super::batch::{Batch, DecodedPublisher, Record, decode};
use super::error::DistroError;
use super::hash::PublisherKey;
use super::owners::{OwnerName, THIS_NODE};
use super::record::Cause;
use super::removals::{EXPLICIT_REMOVAL, PublisherId, Removal};
use super::rules::{Rule, is_enforced};
use super::stamp::Stamp;
use crate::limits::DISTRO_BATCH_BYTES_MAX;

/// The result of applying a batch.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Applied {
    /// Number of records and removals that were newer than the local state.
    pub applied: usize,
    /// Number of records and removals that were not.
    pub older: usize,
    /// A batch for the sender with the local versions that are newer than the ones it sent, for example after another
    /// node took over an address. Empty if there are none.
    pub ours: Vec<u8>,
}

/// The result of comparing a received record with the local version.
struct Comparison {
    key: Digest,
    link: Option<u32>,
    is_received_newer: bool,
    is_local_newer: bool,
}

impl Registry {
    /// Apply a batch from another node.
    ///
    /// # Errors
    /// If the batch is invalid or if there are too many owners. The registry is unchanged then.
    pub fn distro_apply(&mut self, batch: &[u8], now_ms: u64) -> Result<Applied, DistroError> {
        let decoded = decode(batch)?;
        let distro = self.distro.as_deref_mut().ok_or(DistroError::NotOpen)?;
        let new = decoded.owners.iter().filter(|name| distro.owners.find(**name).is_none()).count();
        if new > distro.owners.free_count() {
            return Err(DistroError::TooManyOwners);
        }
        let find = |name: &(&str, u64)| distro.owners.find_or_insert(*name, &mut self.digester);
        let owners = decoded.owners.iter().map(find).collect::<Result<Vec<_>, _>>()?;
        let mut applied = Applied::default();
        let mut ours = Batch::default();
        for record in decoded.records {
            let owner = owners[record.owner];
            let comparison = self.compare_with_local(owner, &record);
            if let Some(link) = comparison
                .link
                .filter(|link| comparison.is_received_newer && self.keeps_own_record(owner, *link, &record))
            {
                // Other nodes receive the reclaimed record with the next changes.
                self.reclaim(link, record.epoch, now_ms);
                applied.older += 1;
                continue;
            }
            if comparison.is_received_newer && (owner != THIS_NODE || !is_enforced(Rule::OwnRecordsAreProtected)) {
                self.apply_record(owner, record, &comparison, now_ms);
                applied.applied += 1;
                continue;
            }
            // The removal of another node may have the same revision as a change that it has missed.
            let is_against_own = owner == THIS_NODE && record.instances.is_none() && !comparison.is_local_newer;
            if let Some(link) = comparison.link.filter(|_| is_against_own) {
                self.answer_removal(link, record.revision, now_ms);
            }
            applied.older += 1;
            if comparison.is_local_newer && ours.is_below(DISTRO_BATCH_BYTES_MAX) {
                self.append_local_version(&comparison, &mut ours);
            }
        }
        if !ours.is_empty() {
            applied.ours = ours.finish();
        }
        Ok(applied)
    }

    fn compare_with_local(&mut self, owner: u32, record: &Record<'_>) -> Comparison {
        let found = self.services.find(record.key);
        let service = match found {
            Some(service) => self.services.get(service).key_digest,
            None => self.digester.service(record.key),
        };
        let distro = self.distro.as_deref().expect("replication is started");
        let (publisher_key, publisher) = match record.publisher {
            DecodedPublisher::Connection(number) if owner == THIS_NODE => {
                (PublisherKey::Connection(distro.owners.get(THIS_NODE).hash, number), PublisherRef::Connection(number))
            }
            DecodedPublisher::Connection(number) => {
                (PublisherKey::Connection(distro.owners.get(owner).hash, number), PublisherRef::Remote(owner, number))
            }
            DecodedPublisher::Address(ip, port) => {
                (PublisherKey::Address(ip, port), PublisherRef::Address(ip, port, true))
            }
        };
        let key = self.digester.record_key(service, publisher_key);
        let link = self.find_publication(publisher, record.key);
        let known = link.and_then(|link| distro.version(link)).or_else(|| distro.removed_version(key));
        let version = (compared_epoch(record.epoch), &*distro.owners.get(owner).name, record.revision);
        // An owner uses each revision once. So a removal with the version of a record was written in its name.
        let is_connection = matches!(record.publisher, DecodedPublisher::Connection(_));
        let refutes_removal = is_connection && link.is_none() && record.instances.is_some() && known == Some(version);
        let is_newer = refutes_removal || known.is_none_or(|known| known < version);
        Comparison {
            key,
            link,
            is_received_newer: is_newer || !is_enforced(Rule::NewerVersionWins),
            is_local_newer: known.is_some_and(|known| known > version),
        }
    }

    fn apply_record(&mut self, owner: u32, record: Record<'_>, comparison: &Comparison, now_ms: u64) {
        match record.instances {
            Some(instances) => {
                let stamp = Stamp {
                    revision: record.revision,
                    published_ms: record.published_ms,
                    epoch: record.epoch,
                    owner,
                    ..Stamp::default()
                };
                self.apply_publication(&record.publisher, record.key, instances, stamp, now_ms);
                if let Some(distro) = &mut self.distro {
                    distro.forget_removal(comparison.key);
                }
            }
            None => self.apply_removal(owner, &record, comparison, now_ms),
        }
    }

    fn apply_publication(
        &mut self,
        publisher: &DecodedPublisher<'_>,
        key: (&str, &str, &str),
        instances: Vec<Instance>,
        stamp: Stamp,
        now_ms: u64,
    ) {
        let publisher = match *publisher {
            DecodedPublisher::Connection(number) => Publisher::Remote { owner: stamp.owner, number },
            DecodedPublisher::Address(ip, port) => Publisher::address(ip, port, true),
        };
        let link = self.set_publication(&publisher, key, instances, Cause::Replicated(stamp), now_ms);
        self.record_returns(link, stamp.owner, stamp.published_ms, now_ms);
        if is_enforced(Rule::OnlyOwnerExpires) {
            self.stop_beat_timer(link);
        }
    }

    fn apply_removal(&mut self, owner: u32, record: &Record<'_>, comparison: &Comparison, now_ms: u64) {
        if let Some(link) = comparison.link {
            let publisher = self.discard_publication(link, now_ms);
            self.retire_publisher(publisher, now_ms);
        }
        let Some(distro) = &mut self.distro else { return };
        distro.forget_removal(comparison.key);
        let owner = distro.owners.get_mut(owner);
        (owner.revision, owner.changed_ms) = (owner.revision.max(record.revision), now_ms);
        let publisher = match record.publisher {
            DecodedPublisher::Connection(number) => PublisherId::Connection(number),
            DecodedPublisher::Address(ip, port) => PublisherId::Address(ip.into(), port),
        };
        let removal = Removal {
            service: super::super::ResourceKey::new(record.key),
            publisher,
            owner: owner.name.clone(),
            epoch: record.epoch,
            revision: record.revision,
            last_seen_ms: record.published_ms,
            removed_ms: now_ms,
        };
        distro.removals.insert(comparison.key, removal);
    }

    /// Return whether this node must keep its own record of an address although the received version is newer. This is
    /// the case if
    /// - this node itself made the received version and has forgotten it, or
    /// - the client registered here later, or
    /// - the other node removed the address for missing heartbeats, and this node has received a heartbeat since.
    ///
    /// Such conflicts occur after a network partition or if a node has forgotten the epoch of an address. Then the last
    /// action of the client decides, not the version.
    fn keeps_own_record(&self, owner: u32, link: u32, record: &Record<'_>) -> bool {
        let Some(distro) = self.distro.as_deref().filter(|distro| distro.is_own(link)) else { return false };
        if !matches!(record.publisher, DecodedPublisher::Address(..)) {
            return false;
        }
        let published_ms = distro.stamps[link as usize].published_ms;
        let beat = self.publications.get(link).value.beat;
        let has_beaten_since = |last_seen_ms: u64| beat != NO_SLOT && self.beats.get(beat).since_ms > last_seen_ms;
        let time_ms = record.published_ms & !EXPLICIT_REMOVAL;
        owner == THIS_NODE
            || published_ms > time_ms
            || (record.instances.is_none() && has_beaten_since(record.published_ms))
    }

    /// Append the local version of a record, or its removal.
    fn append_local_version(&self, comparison: &Comparison, batch: &mut Batch) {
        let Some(distro) = self.distro.as_deref() else { return };
        match comparison.link {
            Some(link) => batch.record(&self.publications, &self.publishers, &self.services, distro, link),
            None => distro.removals.get(comparison.key).into_iter().for_each(|removal| batch.removal(removal)),
        }
    }
}

impl Distro {
    /// Return epoch, owner and revision: versions are compared in this order.
    fn version(&self, link: u32) -> Option<(u32, &OwnerName, u64)> {
        let stamp = self.stamp(link)?;
        Some((compared_epoch(stamp.epoch), &self.owners.get(stamp.owner).name, stamp.revision))
    }

    fn removed_version(&self, key: Digest) -> Option<(u32, &OwnerName, u64)> {
        let removal = self.removals.get(key)?;
        Some((compared_epoch(removal.epoch), &removal.owner, removal.revision))
    }
}

/// Return the epoch to compare. Tests can disable the comparison of epochs.
fn compared_epoch(epoch: u32) -> u32 {
    if is_enforced(Rule::EpochComparesFirst) { epoch } else { 0 }
}
