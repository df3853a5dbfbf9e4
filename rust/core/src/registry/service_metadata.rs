//! Metadata that operators set for a service, its clusters and its instances. Unlike the metadata of publishers, it is
//! replicated through the log and is the same on all nodes.

use super::digest::{Digest, Digester};
use super::metadata::{CLIENT_BEAT_KEY, Metadata, is_true};
use super::model::Instance;
use super::overlay::{Overlay, Pairs, Presence, id_of, write_id};
use super::publication::{self, Entry};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// How a service selects the instances that a subscriber receives. `label` needs client labels that this server does
/// not have. Without them every instance is selected, as in Nacos.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "lowercase")]
pub enum Selector {
    None,
    /// An expression over the labels of consumer and provider.
    Label {
        /// Stored as the client sent it.
        expression: String,
    },
}

/// How to check the health of the instances of a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "UPPERCASE")]
pub enum HealthChecker {
    /// Open a TCP connection.
    Tcp,
    /// Send a GET request.
    #[serde(rename_all = "camelCase")]
    Http {
        #[serde(default)]
        path: String,
        /// `name:value|name:value`.
        #[serde(default)]
        headers: String,
        /// Only returned to clients. The check accepts any 200.
        #[serde(default = "http_ok")]
        expected_response_code: u16,
    },
    /// Run a statement on a MySQL server.
    Mysql {
        user: String,
        pwd: String,
        /// The statement.
        cmd: String,
    },
    /// No check: only the API sets the health.
    None,
}

fn http_ok() -> u16 {
    200
}

/// The settings of one cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ClusterRecord {
    pub health_checker: HealthChecker,
    /// The port to check if `use_instance_port_for_check` is false.
    pub healthy_check_port: u16,
    /// Check each instance at its own port.
    pub use_instance_port_for_check: bool,
    #[serde(default)]
    pub metadata: Pairs,
}

impl Default for ClusterRecord {
    /// The settings of a cluster without metadata (protocol/semantics.md section 3).
    fn default() -> Self {
        Self {
            health_checker: HealthChecker::Tcp,
            healthy_check_port: 80,
            use_instance_port_for_check: true,
            metadata: Pairs::new(),
        }
    }
}

/// The metadata of a service itself.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct ServiceRecord {
    /// The service was created explicitly, so it stays until it is deleted. Otherwise this metadata is removed with the
    /// service.
    pub(super) created: bool,
    pub(super) ephemeral: bool,
    /// The bits of the number, for the same reason as the weight in `Overlay`.
    threshold_bits: u64,
    pub(super) metadata: Pairs,
    pub(super) selector: Selector,
    pub(super) clusters: BTreeMap<String, ClusterRecord>,
    pub(super) revision: u64,
    #[serde(skip)]
    pub(super) presence: Presence,
}

impl ServiceRecord {
    pub(super) fn new(ephemeral: bool) -> Self {
        Self {
            created: false,
            ephemeral,
            threshold_bits: 0.0_f64.to_bits(),
            metadata: Pairs::new(),
            selector: Selector::None,
            clusters: BTreeMap::new(),
            revision: 0,
            presence: Presence::default(),
        }
    }

    /// From 0 to 1.
    pub(super) fn protect_threshold(&self) -> f64 {
        f64::from_bits(self.threshold_bits)
    }

    pub(super) fn set_protect_threshold(&mut self, threshold: f64) {
        self.threshold_bits = threshold.to_bits();
    }
}

/// All metadata of one service. It exists only while it is not empty.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
pub(super) struct ServiceMetadata {
    pub(super) service: Option<ServiceRecord>,
    /// Keys: `ip:port:cluster`.
    pub(super) overlays: BTreeMap<String, Overlay>,
}

impl ServiceMetadata {
    pub(super) fn is_empty(&self) -> bool {
        self.service.is_none() && self.overlays.is_empty()
    }

    /// Adjust times after the wall clock was set forward by `by_ms`, or back if negative.
    pub(super) fn clock_stepped(&mut self, by_ms: i64) {
        let presences = self.overlays.values_mut().map(|overlay| &mut overlay.presence);
        let own = self.service.iter_mut().map(|record| &mut record.presence);
        presences.chain(own).for_each(|presence| presence.clock_stepped(by_ms));
    }

    pub(super) fn is_created(&self) -> bool {
        self.service.as_ref().is_some_and(|record| record.created)
    }

    /// Return the threshold, if operators have set any metadata of the service itself.
    pub(super) fn protect_threshold(&self) -> Option<f64> {
        self.service.as_ref().map(ServiceRecord::protect_threshold)
    }

    /// Return the instance with its overlay, or `None` if it has no overlay. `id` is a reusable buffer.
    pub(super) fn overlaid(&self, instance: &Instance, id: &mut String) -> Option<Instance> {
        if self.overlays.is_empty() {
            return None;
        }
        write_id(id, &instance.ip, instance.port, instance.cluster.as_str());
        self.overlays.get(id.as_str()).map(|overlay| overlay.overlaid(instance))
    }

    /// Return the metadata of an instance with its overlay.
    pub(super) fn metadata_of<'a>(&self, instance: &'a Instance) -> Cow<'a, Metadata> {
        let overlay = if self.overlays.is_empty() { None } else { self.overlays.get(&id_of(instance)) };
        overlay.map_or(Cow::Borrowed(&instance.metadata), |overlay| overlay.overlaid_metadata(instance))
    }

    /// Return whether the instances of the service stay registered without heartbeats.
    pub(super) fn skips_beat_check(&self) -> bool {
        let metadata = self.service.as_ref().map(|record| &record.metadata);
        metadata.and_then(|pairs| pairs.get(CLIENT_BEAT_KEY)).is_some_and(|value| is_true(value))
    }

    /// Return the share of the entries in the digest of the service's instance list.
    pub(super) fn shown_digest<'a>(&self, entries: impl Iterator<Item = &'a Entry>, digester: &mut Digester) -> Digest {
        if self.overlays.is_empty() {
            return publication::shown_digest(entries);
        }
        let mut id = String::new();
        let mut shown_digest = |entry: &Entry| match self.overlaid(&entry.instance, &mut id) {
            Some(instance) => instance.enabled.then(|| digester.instance(&instance)),
            None => entry.instance.enabled.then_some(entry.digest),
        };
        entries.filter_map(&mut shown_digest).sum()
    }

    /// Return the share of the service's own metadata in the digest of the instance list. A new threshold changes the
    /// list even if no instance changes.
    pub(super) fn digest(&self, digester: &Digester) -> Digest {
        let threshold = self.service.as_ref().map(|record| digester.threshold(record.protect_threshold()));
        threshold.unwrap_or_default()
    }
}
