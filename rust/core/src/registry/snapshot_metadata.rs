//! Encodes and decodes the metadata of operators. The format is a header followed by JSON: the data is small, and
//! people can read it when they search for an error.

use super::Registry;
use super::binary::{Content, SnapshotError};
use super::key::ResourceKey;
use super::service_metadata::ServiceMetadata;
use serde::{Deserialize, Serialize};

#[derive(Serialize)]
struct Service<'a> {
    key: (&'a str, &'a str, &'a str),
    #[serde(rename = "declared")]
    service_metadata: &'a ServiceMetadata,
}

#[derive(Serialize)]
struct Snapshot<'a> {
    revision: u64,
    services: Vec<Service<'a>>,
}

#[derive(Debug, Deserialize)]
struct ReadService {
    key: (String, String, String),
    #[serde(rename = "declared")]
    service_metadata: ServiceMetadata,
}

/// A decoded snapshot for `Registry::restore_metadata`.
#[derive(Debug, Default, Deserialize)]
pub struct DecodedMetadata {
    revision: u64,
    services: Vec<ReadService>,
}

impl DecodedMetadata {
    /// Decode a snapshot. Old snapshots without metadata have no bytes here and decode to an empty one.
    ///
    /// # Errors
    /// If the bytes are not a valid snapshot.
    pub fn decode(bytes: &[u8]) -> Result<Self, SnapshotError> {
        if bytes.is_empty() {
            return Ok(Self::default());
        }
        let header = Content::Metadata.header();
        let Some(json) = bytes.strip_prefix(&header) else {
            let found = bytes.iter().take(header.len()).copied().collect();
            return Err(SnapshotError::Header { expected: Content::Metadata, found });
        };
        serde_json::from_slice(json)
            .map_err(|error| SnapshotError::Invalid { value_name: "metadata", at: header.len() + error.column() })
    }
}

impl Registry {
    /// Append all metadata, sorted by service key. Nodes with equal data write equal bytes.
    pub fn encode_metadata(&self, out: &mut Vec<u8>) {
        let services = self.services_with_metadata.iter().filter_map(|(key, service)| {
            let service_metadata = self.services.get(*service).service_metadata.as_deref()?;
            Some(Service { key: key.parts(), service_metadata })
        });
        let snapshot = Snapshot { revision: self.metadata_revision, services: services.collect() };
        out.extend_from_slice(&Content::Metadata.header());
        serde_json::to_writer(out, &snapshot).expect("writing to memory cannot fail");
    }

    /// Replace all metadata with that of a snapshot.
    pub fn restore_metadata(&mut self, snapshot: DecodedMetadata) {
        let mut obsolete = std::mem::take(&mut self.services_with_metadata);
        for ReadService { key: (namespace, group, name), service_metadata } in snapshot.services {
            let key = (namespace.as_str(), group.as_str(), name.as_str());
            let service = self.find_or_create_service(key);
            obsolete.remove(&ResourceKey::new(key));
            let record = service_metadata.service.as_ref().filter(|record| record.created);
            if let Some(ephemeral) = record.map(|record| record.ephemeral) {
                self.services.add_to_group(service, ephemeral);
            }
            self.replace_service_metadata(service, service_metadata);
        }
        for service in obsolete.into_values() {
            self.replace_service_metadata(service, ServiceMetadata::default());
        }
        self.metadata_revision = snapshot.revision;
    }
}
