//! Snapshots of the state that the log has produced: configs with their history, persistent instances, and naming
//! metadata.

use super::Hub;
use crate::configs::{DecodedConfigs, FrozenConfigs, Replaced};
use crate::registry::DecodedMetadata;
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
    instances: Vec<u8>,
    metadata: Vec<u8>,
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
        let mut out =
            Vec::with_capacity(self.configs.estimated_bytes() + self.instances.len() + self.metadata.len() + 24);
        out.extend_from_slice(&[0; 8]);
        self.configs.encode(&mut out);
        let length = (out.len() - 8) as u64;
        out[..8].copy_from_slice(&length.to_le_bytes());
        for section in [&self.instances, &self.metadata] {
            out.extend_from_slice(&(section.len() as u64).to_le_bytes());
            out.extend_from_slice(section);
        }
        out
    }
}

/// A decoded snapshot that is not in the stores yet.
#[derive(Debug)]
pub struct DecodedSnapshot<'a> {
    configs: DecodedConfigs,
    instances: &'a [u8],
    metadata: DecodedMetadata,
}

impl<'a> DecodedSnapshot<'a> {
    /// Decode a snapshot. This is the slow part of a restoration, and it does not need the hub.
    pub fn decode(data: &'a [u8]) -> Result<Self, SnapshotError> {
        let (configs, rest) = section(data, "configs")?;
        let (instances, rest) = section(rest, "persistent instances")?;
        let metadata = if rest.is_empty() { rest } else { section(rest, "naming metadata")?.0 };
        let metadata = DecodedMetadata::decode(metadata).map_err(|error| SnapshotError::Metadata(error.to_string()))?;
        let configs = DecodedConfigs::decode(configs).map_err(|error| SnapshotError::Configs(error.to_string()))?;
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
        Frozen { configs: self.state.stores.configs.freeze(), instances, metadata }
    }

    /// Replace configs, persistent instances and metadata by those of the snapshot. On an error nothing has changed.
    pub fn restore_snapshot(&mut self, snapshot: DecodedSnapshot<'_>, now_ms: u64) -> Result<Replaced, SnapshotError> {
        self.state.now_ms = now_ms;
        let restored = self.state.stores.write().registry.restore_persistent(snapshot.instances, now_ms);
        restored.map_err(|error| SnapshotError::Instances(error.to_string()))?;
        self.state.stores.write().registry.restore_metadata(snapshot.metadata, now_ms);
        Ok(self.state.stores.write().configs.replace(snapshot.configs))
    }
}

fn section<'a>(data: &'a [u8], name: &'static str) -> Result<(&'a [u8], &'a [u8]), SnapshotError> {
    let (length, rest) = data.split_first_chunk::<8>().ok_or(SnapshotError::Short(name))?;
    let length = usize::try_from(u64::from_le_bytes(*length)).map_err(|_| SnapshotError::Short(name))?;
    rest.split_at_checked(length).ok_or(SnapshotError::Short(name))
}
