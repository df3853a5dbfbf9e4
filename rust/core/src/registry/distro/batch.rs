//! Encodes and decodes batches of records and removals. A batch begins with a table of the owners that its records
//! refer to.

use super::super::binary::{Content, Reader, SnapshotError, Write};
use super::super::key::{KeyParts, ResourceKey};
use super::super::links::Links;
use super::super::model::{Instance, Publisher};
use super::super::publication::{Entry, Publication};
use super::super::publishers::Publishers;
use super::super::services::Services;
use super::super::snapshot::{INSTANCE_BYTES_MIN, decode_instance, encode_instance};
use super::Distro;
use super::owners::OwnerName;
use super::removals::{PublisherId, Removal};
use crate::limits::{BATCH_INSTANCES_COUNT_MAX, DISTRO_NODE_ID_BYTES_MAX, DISTRO_OWNERS_COUNT_MAX};
use std::sync::Arc;

const REMOVED: u8 = 1;
const ADDRESS: u8 = 2;
/// Minimum size of an encoded owner and of an encoded record.
const OWNER_BYTES_MIN: usize = 4 + 8;
const RECORD_BYTES_MIN: usize = 1 + 2 + 4 + 8 + 8 + 3 * 4 + 4 + 2;

/// A batch under construction.
#[derive(Debug, Default)]
pub(super) struct Batch {
    owners: Vec<Arc<OwnerName>>,
    count: usize,
    records: Vec<u8>,
}

impl Batch {
    /// Return whether the batch has room for another record. An empty batch always has.
    pub(super) fn is_below(&self, bytes_max: usize) -> bool {
        self.count == 0 || (self.records.len() < bytes_max && self.owners.len() < DISTRO_OWNERS_COUNT_MAX)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.count == 0
    }

    fn owner(&mut self, name: &Arc<OwnerName>) -> u16 {
        let known = self.owners.iter().position(|known| known == name);
        let at = known.unwrap_or_else(|| {
            self.owners.push(name.clone());
            self.owners.len() - 1
        });
        u16::try_from(at).expect("a batch has at most DISTRO_OWNERS_COUNT_MAX owners")
    }

    fn head(&mut self, flags: u8, owner: &Arc<OwnerName>, (epoch, revision, published_ms): (u32, u64, u64)) {
        let owner = self.owner(owner);
        self.count += 1;
        self.records.put_u8(flags);
        self.records.put_u16(owner);
        self.records.put_u32(epoch);
        self.records.put_u64(revision);
        self.records.put_u64(published_ms);
    }

    fn key(&mut self, (namespace, group, name): KeyParts<'_>) {
        for text in [namespace, group, name] {
            self.records.put_bytes(text.as_bytes());
        }
    }

    /// Append the current state of a publication.
    pub(super) fn record(
        &mut self,
        publications: &Links<Publication>,
        publishers: &Publishers,
        services: &Services,
        distro: &Distro,
        link: u32,
    ) {
        let stamp = distro.stamps[link as usize];
        let publication = publications.get(link);
        let publisher = &publishers.get(publication.owner).publisher;
        let flags = if matches!(publisher, Publisher::Address { .. }) { ADDRESS } else { 0 };
        let version = (stamp.epoch, stamp.revision, stamp.published_ms);
        self.head(flags, &distro.owners.get(stamp.owner).name, version);
        self.key(services.get(publication.subject).key.parts());
        match publisher {
            Publisher::Connection(number) | Publisher::Remote { number, .. } => self.records.put_u64(*number),
            Publisher::Address { ip, port, .. } => {
                self.records.put_bytes(ip.as_bytes());
                self.records.put_u16(*port);
            }
        }
        let entries = publication.value.entries.as_slice();
        self.records.put_count(entries.len());
        for entry in entries {
            encode_instance(&mut self.records, &entry.instance);
        }
    }

    pub(super) fn removal(&mut self, removal: &Removal) {
        let flags = if matches!(removal.publisher, PublisherId::Address(..)) { ADDRESS } else { 0 };
        self.head(flags | REMOVED, &removal.owner, (removal.epoch, removal.revision, removal.last_seen_ms));
        self.key(removal.service.parts());
        match &removal.publisher {
            PublisherId::Connection(number) => self.records.put_u64(*number),
            PublisherId::Address(ip, port) => {
                self.records.put_bytes(ip.as_bytes());
                self.records.put_u16(*port);
            }
        }
    }

    pub(super) fn finish(self) -> Vec<u8> {
        let mut out = Vec::with_capacity(self.records.len() + 64 * (1 + self.owners.len()));
        out.extend_from_slice(&Content::Publications.header());
        out.put_count(self.owners.len());
        for owner in &self.owners {
            out.put_bytes(owner.node_id.as_bytes());
            out.put_u64(owner.incarnation);
        }
        out.put_count(self.count);
        out.extend_from_slice(&self.records);
        out
    }
}

/// Return about the size of a record with these entries in a batch.
pub(super) fn estimate_bytes(service: &ResourceKey, entries: &[Entry]) -> usize {
    let texts_bytes = |instance: &Instance| {
        let id = instance.instance_id.as_deref().unwrap_or_default();
        instance.ip.len() + instance.cluster.as_str().len() + id.len() + instance.metadata.canonical().len()
    };
    let entries_bytes: usize = entries.iter().map(|entry| INSTANCE_BYTES_MIN + texts_bytes(&entry.instance)).sum();
    RECORD_BYTES_MIN + service.namespace().len() + service.grouped_name().len() + entries_bytes
}

/// The publisher of a decoded record.
#[derive(Debug, Clone, Copy)]
pub(super) enum DecodedPublisher<'a> {
    Connection(u64),
    Address(&'a str, u16),
}

/// A decoded record or removal.
#[derive(Debug)]
pub(super) struct Record<'a> {
    /// Index in the owner table of the batch.
    pub(super) owner: usize,
    pub(super) epoch: u32,
    pub(super) revision: u64,
    /// For a removal: `Removal::last_seen_ms`.
    pub(super) published_ms: u64,
    pub(super) key: KeyParts<'a>,
    pub(super) publisher: DecodedPublisher<'a>,
    /// `None` for a removal.
    pub(super) instances: Option<Vec<Instance>>,
}

/// A decoded batch.
#[derive(Debug)]
pub(super) struct Decoded<'a> {
    pub(super) owners: Vec<(&'a str, u64)>,
    pub(super) records: Vec<Record<'a>>,
}

pub(super) fn decode(bytes: &[u8]) -> Result<Decoded<'_>, SnapshotError> {
    let mut reader = Reader::new(bytes, Content::Publications)?;
    let count = reader.count(OWNER_BYTES_MIN)?;
    if count > DISTRO_OWNERS_COUNT_MAX {
        return Err(reader.invalid("number of owners"));
    }
    let owners = (0..count).map(|_| decode_owner(&mut reader)).collect::<Result<Vec<_>, _>>()?;
    let count = reader.count(RECORD_BYTES_MIN)?;
    let mut records = Vec::new();
    for _ in 0..count {
        records.push(decode_record(&mut reader, owners.len())?);
    }
    reader.finish()?;
    Ok(Decoded { owners, records })
}

fn decode_owner<'a>(reader: &mut Reader<'a>) -> Result<(&'a str, u64), SnapshotError> {
    let node_id = reader.text("node id")?;
    if node_id.len() > DISTRO_NODE_ID_BYTES_MAX {
        return Err(reader.invalid("node id"));
    }
    Ok((node_id, reader.u64()?))
}

fn decode_record<'a>(reader: &mut Reader<'a>, owners_count: usize) -> Result<Record<'a>, SnapshotError> {
    let flags = reader.u8()?;
    if flags & !(REMOVED | ADDRESS) != 0 {
        return Err(reader.invalid("flags"));
    }
    let owner = usize::from(reader.u16()?);
    if owner >= owners_count {
        return Err(reader.invalid("owner"));
    }
    let (epoch, revision, published_ms) = (reader.u32()?, reader.u64()?, reader.u64()?);
    if revision == 0 {
        return Err(reader.invalid("revision"));
    }
    let key = (reader.text("namespace")?, reader.text("group")?, reader.text("service name")?);
    let publisher = if flags & ADDRESS != 0 {
        DecodedPublisher::Address(reader.text("address")?, reader.u16()?)
    } else {
        DecodedPublisher::Connection(reader.u64()?)
    };
    let instances = if flags & REMOVED == 0 {
        let count = reader.count(INSTANCE_BYTES_MIN)?;
        if count > BATCH_INSTANCES_COUNT_MAX {
            return Err(reader.invalid("number of instances"));
        }
        let mut instances = Vec::with_capacity(count);
        for _ in 0..count {
            instances.push(decode_instance(reader)?);
        }
        Some(instances)
    } else {
        None
    };
    Ok(Record { owner, epoch, revision, published_ms, key, publisher, instances })
}
