//! The registry: services, the publishers of their instances, and their subscribers.
//!
//! All data is in memory and lookups take O(1). Publishers, services and subscribers have dense ids, and a publication
//! or a subscription is a link between two of them. The registry records the consequences of a change (push,
//! replication, expiry), and the caller takes them in batches. The current time is always an argument; the registry
//! does no I/O.

pub(crate) mod binary;
pub(crate) mod binary_stream;
mod catalog;
mod change;
mod checks;
mod clients;
mod deadlines;
mod digest;
pub mod distro;
mod dns_names;
mod drain;
mod error;
mod expiry;
mod fuzzy;
mod heartbeat;
pub mod history;
pub mod json;
mod key;
pub(crate) mod links;
mod list_sizes;
mod metadata;
mod missed_beats;
mod model;
mod overlay;
mod protect;
mod publication;
mod publishers;
mod queries;
mod recording;
mod render;
mod responsible;
mod sampling;
mod select;
mod service_metadata;
mod services;
mod share;
mod sites;
mod snapshot;
mod snapshot_metadata;
mod store;
mod subscribers;
mod watchers;
mod workers;

pub use binary::{Content, SnapshotError};
pub use catalog::ServiceSearch;
pub use change::{Expiry, InstanceName, MetadataChange, MetadataChangeError, ServiceFields};
pub use checks::CheckedInstance;
pub use clients::{Published, Subscribed};
pub use dns_names::DnsNameMatches;
pub use drain::{Drain, DrainState};
pub use error::RegistryError;
pub use fuzzy::{Difference, FuzzyPattern, TooManyPatterns};
pub(crate) use fuzzy::{ScannedPart, Watches};
pub use heartbeat::{Beat, Expired};
pub use key::{KeyParts, ResourceKey};
pub(crate) use key::{NameHash, same_text};
pub use metadata::{
    BEAT_INTERVAL_KEY, BEAT_TIMEOUT_KEY, CLIENT_BEAT_KEY, DELETE_TIMEOUT_KEY, ID_GENERATOR_KEY, Metadata,
};
pub use missed_beats::{LateAddress, MissedBeats};
pub use model::{CLUSTER_DEFAULT, ClusterName, Instance, Publisher};
pub use overlay::{OverlayField, Pairs};
pub use queries::Counts;
pub use render::{Form, View};
pub use sampling::SampledInstance;
pub use select::in_clusters;
pub use service_metadata::{ClusterRecord, HealthChecker, Selector};
pub use share::Share;
pub use sites::Sites;
pub use snapshot_metadata::DecodedMetadata;
pub use subscribers::Subscription;

/// The key of a service.
pub type ServiceKey = ResourceKey;

use deadlines::Deadlines;
use digest::Digester;
use distro::Distro;
use history::History;
use links::Links;
use publication::Publication;
use publishers::Publishers;
use recording::Recording;
use responsible::Responsible;
use services::Services;
use share::Shares;
use sites::Nearest;
use std::collections::{BTreeMap, BTreeSet};
use subscribers::Subscribers;
use watchers::Watchers;
use workers::SharedAddresses;

/// All services of a node with their instances and subscribers.
#[derive(Debug)]
pub struct Registry {
    digester: Digester,
    services: Services,
    publishers: Publishers,
    /// Owner: publisher; subject: service.
    publications: Links<Publication>,
    subscribers: Subscribers,
    watchers: Watchers,
    responsible: Responsible,
    sites: Sites,
    nearest: Nearest,
    shares: Shares,
    names: NameHash,
    /// Replication state of ephemeral publications; `None` before `distro_open`.
    distro: Option<Box<Distro>>,
    /// Heartbeat deadlines of ephemeral addresses; owner: publication.
    beats: Deadlines,
    /// By publication: the time of the last accepted heartbeat, and why a later one was refused.
    refused_beats: BTreeMap<u32, (u64, Box<str>)>,
    shared_addresses: SharedAddresses,
    /// When to remove ephemeral addresses that publish nothing; owner: publisher.
    idle: Deadlines,
    /// Services with metadata from operators.
    services_with_metadata: BTreeMap<ResourceKey, u32>,
    /// Service and link of the publications with drained instances.
    drained: BTreeSet<(u32, u32)>,
    /// Number of metadata changes in the log.
    metadata_revision: u64,
    instance_count: usize,
    /// The sum of `Instance::load`.
    load: usize,
    /// The limit of the metadata that overrides that of an instance. It follows the version that the log has reached.
    pub overlay_characters_max: usize,
    client_timing: ClientTiming,
    history: History,
    recording: Recording,
}

/// Timing that operators can set for all clients (protocol/semantics.md section 3, "Switches").
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClientTiming {
    /// How long clients use a cached response before they send the next request.
    pub cache_ms: u64,
    /// Heartbeat interval of instances whose metadata does not define one.
    pub beat_interval_ms: u64,
}

impl Default for ClientTiming {
    fn default() -> Self {
        Self { cache_ms: crate::limits::CACHE_MS, beat_interval_ms: crate::limits::BEAT_INTERVAL_MS_DEFAULT }
    }
}

impl Registry {
    /// Create an empty registry. `digest_key` is the secret of the cluster: all nodes need the same digests, and
    /// clients must not be able to compute them.
    pub fn new(digest_key: [u8; 16]) -> Self {
        let names = NameHash::new(&digest_key);
        Self {
            digester: Digester::new(&digest_key),
            services: Services::new(names),
            publishers: Publishers::new(names),
            publications: Links::default(),
            subscribers: Subscribers::default(),
            watchers: Watchers::default(),
            responsible: Responsible::new(&digest_key),
            sites: Sites::default(),
            nearest: Nearest::default(),
            shares: Shares::new(),
            names,
            distro: None,
            beats: Deadlines::default(),
            refused_beats: BTreeMap::new(),
            shared_addresses: SharedAddresses::new(),
            idle: Deadlines::default(),
            services_with_metadata: BTreeMap::new(),
            drained: BTreeSet::new(),
            metadata_revision: 0,
            instance_count: 0,
            load: 0,
            overlay_characters_max: crate::limits::NARROW_METADATA_CHARACTERS_MAX,
            client_timing: ClientTiming::default(),
            history: History::default(),
            recording: Recording::default(),
        }
    }

    /// Adjust all deadlines after the wall clock was set forward by `by_ms`, or back if negative, so that timeouts stay
    /// the same. Timestamps that are data do not change.
    pub fn clock_stepped(&mut self, by_ms: i64) {
        self.beats.clock_stepped(by_ms);
        self.refused_beats.values_mut().for_each(|(since_ms, _)| *since_ms = since_ms.saturating_add_signed(by_ms));
        self.shared_addresses.values_mut().for_each(|workers| workers.clock_stepped(by_ms));
        self.idle.clock_stepped(by_ms);
        self.services.clock_stepped(by_ms);
        if let Some(distro) = &mut self.distro {
            distro.clock_stepped(by_ms);
        }
    }

    /// Set how far the `lastRefTime` of lists is ahead of the wall clock. Members agree on that time, whatever their
    /// clocks show.
    pub fn set_list_offset(&mut self, offset_ms: i64) {
        self.services.list_offset_ms = offset_ms;
    }

    /// Keep the time of lists where it is after the wall clock was set forward by `by_ms`, or back if negative.
    pub fn keep_list_time(&mut self, by_ms: i64) {
        self.services.list_offset_ms -= by_ms;
    }

    /// Report all services with subscribers as changed, so that their lists are pushed again.
    pub fn repeat_lists(&mut self) {
        let all = self.services.iter().map(|(id, _)| id);
        for service in all.filter(|id| self.subscribers.has_any(*id)).collect::<Vec<_>>() {
            self.services.report_changed(service);
        }
    }

    /// Set the timing that clients receive from now on.
    pub fn set_client_timing(&mut self, client_timing: ClientTiming) {
        self.client_timing = client_timing;
    }
}

#[cfg(test)]
pub(crate) mod tests;
