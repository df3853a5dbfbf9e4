//! Finds the differences between two nodes in the records of one owner. The nodes first compare digests from the root
//! of the tree to the leaves, then the versions of the records in the leaves that differ, and then they exchange the
//! records. The traffic is proportional to the difference and not to the number of records.

use super::super::Registry;
use super::super::binary::{Content, Reader, SnapshotError, Write};
use super::super::digest::Digest;
use super::super::model::Publisher;
use super::batch::Batch;
use super::error::DistroError;
use super::removals::{PublisherId, Removal};
use super::tree::{BRANCHES, LEAVES, Tree, leaf_of};
use crate::limits::{DISTRO_BATCH_BYTES_MAX, DISTRO_WANTED_COUNT_MAX};
use std::collections::{BTreeMap, HashSet};

/// Size of an encoded key, and of a key with its version.
const KEY_BYTES: usize = 16;
const VERSION_BYTES: usize = KEY_BYTES + 4 + 8;

/// The differences between this node and another one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Differences {
    /// The keys of the records to request, at most `limits::DISTRO_WANTED_COUNT_MAX`. These are records that are
    /// missing or older here, and records that the other node does not have: it may know which node took them over.
    pub wanted: Vec<u8>,
    /// Number of records that are missing or older here.
    pub wanted_count: usize,
    /// Number of records that only this node has.
    pub surplus: usize,
}

/// Epoch and revision of each record, and the owner's revision at that time.
struct Versions {
    revision: u64,
    by_key: BTreeMap<u128, (u32, u64)>,
}

impl Registry {
    /// Return 64 digests of 16 bytes: the children of the root of an owner's tree, or the children of node `parent`.
    /// They are zero for an unknown owner.
    ///
    /// # Errors
    /// `NoSuchPlace` if `parent` does not exist.
    pub fn distro_digests(&self, owner: (&str, u64), parent: Option<usize>) -> Result<Vec<u8>, DistroError> {
        if let Some(parent) = parent.filter(|parent| *parent >= BRANCHES) {
            return Err(DistroError::NoSuchPlace(parent));
        }
        let known = self.distro.as_deref().and_then(|distro| Some(distro.owners.get(distro.owners.find(owner)?)));
        let sums = known.map_or_else(|| Tree::default().children(parent), |known| known.tree.children(parent));
        Ok(sums.iter().flat_map(|sum| sum.to_u128().to_be_bytes()).collect())
    }

    /// Return the versions of an owner's records in these leaves, as input for `distro_differences` on another node.
    ///
    /// # Errors
    /// `NoSuchPlace` if a leaf does not exist.
    pub fn distro_versions(&mut self, owner: (&str, u64), leaves: &[usize]) -> Result<Vec<u8>, DistroError> {
        let records = self.records_in_leaves(owner, leaves)?;
        let distro = self.distro.as_deref().ok_or(DistroError::NotOpen)?;
        let revision = distro.owners.find(owner).map_or(0, |slot| distro.owners.get(slot).revision);
        let mut out = Content::Versions.header().to_vec();
        out.put_u64(revision);
        out.put_count(records.len());
        for (key, link) in records {
            let stamp = distro.stamps[link as usize];
            out.extend_from_slice(&key.to_be_bytes());
            out.put_u32(stamp.epoch);
            out.put_u64(stamp.revision);
        }
        Ok(out)
    }

    /// Compare the local records of an owner in these leaves with the versions from another node.
    ///
    /// # Errors
    /// `NoSuchPlace` if a leaf does not exist, or `Unreadable` if `theirs` is not a result of `distro_versions`.
    pub fn distro_differences(
        &mut self,
        owner: (&str, u64),
        leaves: &[usize],
        theirs: &[u8],
    ) -> Result<Differences, DistroError> {
        let theirs = decode_versions(theirs)?;
        let records: BTreeMap<u128, u32> = self.records_in_leaves(owner, leaves)?.into_iter().collect();
        let distro = self.distro.as_deref().ok_or(DistroError::NotOpen)?;
        // Request records even if they were removed here. If the other node still has them, it receives the removal in
        // return.
        let is_known = |key: u128, version: (u32, u64)| {
            let stamp = records.get(&key).map(|link| distro.stamps[*link as usize]);
            stamp.is_some_and(|stamp| (stamp.epoch, stamp.revision) >= version)
        };
        let wanted = theirs.by_key.iter().filter(|(key, version)| !is_known(**key, **version));
        let wanted: Vec<u128> = wanted.map(|(key, _)| *key).take(DISTRO_WANTED_COUNT_MAX).collect();
        let surplus: Vec<u128> = records.keys().filter(|key| !theirs.by_key.contains_key(*key)).copied().collect();
        let asked: Vec<_> = wanted.iter().chain(&surplus).take(DISTRO_WANTED_COUNT_MAX).collect();
        let mut out = Content::WantedPublications.header().to_vec();
        out.put_count(asked.len());
        asked.iter().for_each(|key| out.extend_from_slice(&key.to_be_bytes()));
        Ok(Differences { wanted: out, wanted_count: wanted.len(), surplus: surplus.len() })
    }

    /// Return a batch with the requested records of an owner, as far as they still exist. The batch also contains
    /// requested records and removals of addresses that other nodes have taken over, because the requesting node may
    /// not know that. Its size is limited to about `limits::DISTRO_BATCH_BYTES_MAX`; the next comparison finds the
    /// rest.
    ///
    /// # Errors
    /// `Unreadable` if `wanted` is not a result of `distro_differences`.
    pub fn distro_records(&mut self, owner: (&str, u64), wanted: &[u8]) -> Result<Vec<u8>, DistroError> {
        let wanted = decode_wanted(wanted)?;
        let leaves: Vec<usize> = wanted.iter().map(|key| leaf_of(Digest::from_u128(*key))).collect();
        let records = self.records_in_leaves(owner, &leaves)?;
        let mut links: Vec<_> = records.into_iter().filter(|(key, _)| wanted.contains(key)).collect();
        let missing: HashSet<u128> = links.iter().fold(wanted, |mut missing, (key, _)| {
            missing.remove(key);
            missing
        });
        if !missing.is_empty() {
            links.extend(self.taken_over(&missing));
        }
        let distro = self.distro.as_deref().ok_or(DistroError::NotOpen)?;
        let mut batch = Batch::default();
        for (_, link) in links {
            if !batch.is_below(DISTRO_BATCH_BYTES_MAX) {
                break;
            }
            batch.record(&self.publications, &self.publishers, &self.services, distro, link);
        }
        let removals = missing.iter().filter_map(|key| distro.removals.get(Digest::from_u128(*key)));
        let mut removals: Vec<_> = removals.filter(|removal| !removal.owner.is(owner)).collect();
        removals.sort_unstable_by(|one, other| (&one.owner, one.revision).cmp(&(&other.owner, other.revision)));
        for removal in removals {
            if batch.is_below(DISTRO_BATCH_BYTES_MAX) {
                batch.removal(removal);
            }
        }
        Ok(batch.finish())
    }

    /// Return the records of addresses with these keys, whatever their owner is.
    fn taken_over(&mut self, keys: &HashSet<u128>) -> Vec<(u128, u32)> {
        let Some(distro) = self.distro.as_deref() else { return Vec::new() };
        let stamps = distro.stamps.iter().zip(0u32..).filter(|(stamp, _)| stamp.revision != 0);
        let is_address = |link: &u32| {
            let publisher = &self.publishers.get(self.publications.get(*link).owner).publisher;
            matches!(publisher, Publisher::Address { .. })
        };
        let links: Vec<u32> = stamps.map(|(_, link)| link).filter(is_address).collect();
        let all = links.into_iter().map(|link| (self.record_key(link).to_u128(), link));
        let mut found: Vec<_> = all.filter(|(key, _)| keys.contains(key)).collect();
        found.sort_unstable();
        found
    }

    /// Remove the records of an owner in these leaves that the owner itself does not have, according to the versions
    /// that it sent. Records that it changed later are kept. Return the number of removed records.
    ///
    /// # Errors
    /// The same as `distro_differences`.
    pub fn distro_drop_surplus(
        &mut self,
        owner: (&str, u64),
        leaves: &[usize],
        theirs: &[u8],
        now_ms: u64,
    ) -> Result<usize, DistroError> {
        let theirs = decode_versions(theirs)?;
        let records = self.records_in_leaves(owner, leaves)?;
        let distro = self.distro.as_deref().ok_or(DistroError::NotOpen)?;
        let is_surplus = |(key, link): &(u128, u32)| {
            !distro.is_own(*link)
                && !theirs.by_key.contains_key(key)
                && distro.stamps[*link as usize].revision <= theirs.revision
        };
        let surplus: Vec<_> = records.into_iter().filter(is_surplus).collect();
        for (key, link) in &surplus {
            self.drop_surplus(*key, *link, theirs.revision, now_ms);
        }
        Ok(surplus.len())
    }

    /// Remove a record that its owner removed at `revision` or earlier, and remember the removal.
    fn drop_surplus(&mut self, key: u128, link: u32, revision: u64, now_ms: u64) {
        let Some(distro) = self.distro.as_deref() else { return };
        let stamp = distro.stamps[link as usize];
        let publication = self.publications.get(link);
        let publisher = match &self.publishers.get(publication.owner).publisher {
            Publisher::Connection(number) | Publisher::Remote { number, .. } => PublisherId::Connection(*number),
            Publisher::Address { ip, port, .. } => PublisherId::Address(ip.clone(), *port),
        };
        let removal = Removal {
            service: self.services.get(publication.subject).key.clone(),
            publisher,
            owner: distro.owners.get(stamp.owner).name.clone(),
            epoch: stamp.epoch,
            revision,
            last_seen_ms: 0,
            removed_ms: now_ms,
        };
        let publisher = self.discard_publication(link, now_ms);
        self.retire_publisher(publisher, now_ms);
        if let Some(distro) = &mut self.distro {
            distro.removals.insert(Digest::from_u128(key), removal);
        }
    }

    /// Return the records of an owner in these leaves with their keys, sorted by key.
    fn records_in_leaves(&mut self, owner: (&str, u64), leaves: &[usize]) -> Result<Vec<(u128, u32)>, DistroError> {
        if let Some(leaf) = leaves.iter().find(|leaf| **leaf >= LEAVES) {
            return Err(DistroError::NoSuchPlace(*leaf));
        }
        let distro = self.distro.as_deref().ok_or(DistroError::NotOpen)?;
        let Some(slot) = distro.owners.find(owner) else { return Ok(Vec::new()) };
        let mut is_wanted = [false; LEAVES];
        leaves.iter().for_each(|leaf| is_wanted[*leaf] = true);
        let links: Vec<_> = distro.links_of(slot).collect();
        let keys = links.into_iter().map(|link| (self.record_key(link), link));
        let asked_for = keys.filter(|(key, _)| is_wanted[leaf_of(*key)]);
        let mut records: Vec<_> = asked_for.map(|(key, link)| (key.to_u128(), link)).collect();
        records.sort_unstable();
        Ok(records)
    }
}

fn decode_versions(bytes: &[u8]) -> Result<Versions, SnapshotError> {
    let mut reader = Reader::new(bytes, Content::Versions)?;
    let revision = reader.u64()?;
    let count = reader.count(VERSION_BYTES)?;
    let mut by_key = BTreeMap::new();
    for _ in 0..count {
        let key = u128::from_be_bytes(reader.array::<KEY_BYTES>()?);
        by_key.insert(key, (reader.u32()?, reader.u64()?));
    }
    reader.finish()?;
    Ok(Versions { revision, by_key })
}

fn decode_wanted(bytes: &[u8]) -> Result<HashSet<u128>, SnapshotError> {
    let mut reader = Reader::new(bytes, Content::WantedPublications)?;
    let count = reader.count(KEY_BYTES)?;
    if count > DISTRO_WANTED_COUNT_MAX {
        return Err(reader.invalid("number of keys"));
    }
    let keys = (0..count).map(|_| reader.array::<KEY_BYTES>().map(u128::from_be_bytes));
    let keys = keys.collect::<Result<HashSet<_>, _>>()?;
    reader.finish()?;
    Ok(keys)
}
