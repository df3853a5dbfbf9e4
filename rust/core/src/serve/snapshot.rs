//! Snapshots of the state that the log has produced: configs with their history, persistent instances, and naming
//! metadata.

use std::io::Read;

use bytes::Bytes;

use super::Hub;
use crate::configs::{DecodedConfigs, FrozenConfigs, Replaced, Size};
use crate::registry::DecodedMetadata;
use crate::registry::binary_stream::PIECE_BYTES;
use crate::replication::DigestWriter;

/// Reason for rejecting a snapshot.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    #[error("the snapshot is truncated in the section: {0}")]
    Short(&'static str),
    #[error("invalid configs in the snapshot: {0}")]
    Configs(String),
    #[error("invalid persistent instances in the snapshot: {0}")]
    Instances(String),
    #[error("invalid naming metadata in the snapshot: {0}")]
    Metadata(String),
}

/// The state produced by the log at one moment. Configs are shared with the store, which copies them on write.
/// Persistent instances and metadata are few, so they are encoded at once.
#[derive(Debug)]
pub struct Frozen {
    configs: FrozenConfigs,
    instances: Bytes,
    metadata: Bytes,
}

impl Frozen {
    /// Return name and digest of each section. Nodes with the same state return the same digests.
    pub fn digests(&self) -> [(&'static str, u128); 3] {
        [
            ("configurations", self.configs.digest()),
            ("persistent_instances", DigestWriter::digest_of(&self.instances)),
            ("service_metadata", DigestWriter::digest_of(&self.metadata)),
        ]
    }

    /// Encode the state as three sections: configs, persistent instances, metadata. Each follows its length in 8 bytes
    /// (little-endian). Older snapshots have no third section.
    pub fn encode(&self) -> Vec<u8> {
        let (length, pieces) = self.pieces();
        let mut out = Vec::with_capacity(length);
        pieces.for_each(|piece| out.extend_from_slice(&piece));
        out
    }

    /// Return the length of `encode`, and its bytes in short pieces, which are made on demand.
    pub fn pieces(&self) -> (usize, impl Iterator<Item = Bytes> + Send + use<>) {
        let head = |length: usize| Bytes::copy_from_slice(&(length as u64).to_le_bytes());
        let (configs_bytes, instances, metadata) =
            (self.configs.measure().0.bytes, self.instances.clone(), self.metadata.clone());
        let length = configs_bytes + instances.len() + metadata.len() + 3 * size_of::<u64>();
        let rest = [head(instances.len()), instances, head(metadata.len()), metadata];
        let pieces = std::iter::once(head(configs_bytes)).chain(self.configs.clone().into_pieces()).chain(rest);
        let split = |mut long: Bytes| {
            std::iter::from_fn(move || (!long.is_empty()).then(|| long.split_to(long.len().min(PIECE_BYTES))))
        };
        (length, pieces.flat_map(split))
    }

    /// Add the events of the history that may give way.
    pub fn list_past(&self, records: &mut crate::retention::Records) {
        self.configs.list_past(records);
    }

    /// Return the size of each section by name. `lasting_configurations` lacks the history that may be removed.
    pub fn measure(&self) -> [(&'static str, Size); 4] {
        let (whole, lasting) = self.configs.measure();
        // The number of publications follows the header. In JSON, each object and each pair has a colon.
        let publications_count = self.instances[4..].first_chunk().map_or(0, |count| u32::from_le_bytes(*count));
        let pairs_count = memchr::memchr_iter(b':', &self.metadata).count();
        [
            ("configurations", whole),
            ("lasting_configurations", lasting),
            ("persistent_instances", Size { bytes: self.instances.len(), items_count: publications_count as usize }),
            ("service_metadata", Size { bytes: self.metadata.len(), items_count: pairs_count }),
        ]
    }
}

/// A decoded snapshot that is not in the stores yet.
#[derive(Debug)]
pub struct DecodedSnapshot {
    configs: DecodedConfigs,
    instances: Vec<u8>,
    metadata: DecodedMetadata,
}

impl DecodedSnapshot {
    /// Decode a snapshot. This is the slow part of a restoration, and it does not need the hub.
    pub fn decode(mut data: &[u8]) -> Result<Self, SnapshotError> {
        Self::read(data.len(), &mut data)
    }

    /// Decode the next `length` bytes of a source like `decode`, in pieces.
    pub fn read(length: usize, source: &mut dyn Read) -> Result<Self, SnapshotError> {
        let mut sections = Sections { source, left: length };
        let configs = DecodedConfigs::decode(sections.begin("configs")?, sections.source);
        let configs = configs.map_err(|error| SnapshotError::Configs(error.to_string()))?;
        let instances = sections.read("persistent instances")?;
        let metadata = if sections.left == 0 { Vec::new() } else { sections.read("naming metadata")? };
        let metadata =
            DecodedMetadata::decode(&metadata).map_err(|error| SnapshotError::Metadata(error.to_string()))?;
        Ok(Self { configs, instances, metadata })
    }
}

impl Hub {
    /// Return the state produced by the log. Later changes of the stores do not affect it.
    pub fn freeze(&self) -> Frozen {
        let mut instances = Vec::new();
        self.state.stores.registry.encode_persistent(&mut instances);
        let mut metadata = Vec::new();
        self.state.stores.registry.encode_metadata(&mut metadata);
        Frozen { configs: self.state.stores.configs.freeze(), instances: instances.into(), metadata: metadata.into() }
    }

    /// Replace configs, persistent instances and metadata by those of the snapshot. On an error nothing has changed.
    pub fn restore_snapshot(&mut self, snapshot: DecodedSnapshot, now_ms: u64) -> Result<Replaced, SnapshotError> {
        self.state.now_ms = now_ms;
        let restored = self.state.stores.write().registry.restore_persistent(&snapshot.instances, now_ms);
        restored.map_err(|error| SnapshotError::Instances(error.to_string()))?;
        self.state.stores.write().registry.restore_metadata(snapshot.metadata);
        Ok(self.state.stores.write().configs.replace(snapshot.configs))
    }
}

/// The unread sections of a snapshot.
struct Sections<'a> {
    source: &'a mut dyn Read,
    left: usize,
}

impl Sections<'_> {
    /// Return the length of the next section, which the caller must read.
    fn begin(&mut self, name: &'static str) -> Result<usize, SnapshotError> {
        let mut head = [0; 8];
        self.left = self.left.checked_sub(head.len()).ok_or(SnapshotError::Short(name))?;
        self.source.read_exact(&mut head).map_err(|_| SnapshotError::Short(name))?;
        let length = usize::try_from(u64::from_le_bytes(head)).map_err(|_| SnapshotError::Short(name))?;
        self.left = self.left.checked_sub(length).ok_or(SnapshotError::Short(name))?;
        Ok(length)
    }

    fn read(&mut self, name: &'static str) -> Result<Vec<u8>, SnapshotError> {
        let mut bytes = vec![0; self.begin(name)?];
        self.source.read_exact(&mut bytes).map_err(|_| SnapshotError::Short(name))?;
        Ok(bytes)
    }
}
