//! What happened to an instance, and why.

use super::super::model::{ClusterName, Instance};
use crate::limits::EVENT_TEXT_BYTES_MAX;
use compact_str::CompactString;
use serde::Serialize;
use std::sync::Arc;

/// What happened. The numbers are stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    Arrived = 0,
    Left = 1,
    Unhealthy = 2,
    Healthy = 3,
    Disabled = 4,
    Enabled = 5,
}

impl Kind {
    pub(super) const ALL: [Self; 6] =
        [Self::Arrived, Self::Left, Self::Unhealthy, Self::Healthy, Self::Disabled, Self::Enabled];

    /// Return whether the instance gets no requests afterwards.
    pub fn is_departure(self) -> bool {
        matches!(self, Self::Left | Self::Unhealthy | Self::Disabled)
    }
}

/// Why it happened. The numbers are stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reason {
    Registered = 0,
    Deregistered = 1,
    /// The client or its machine closed the connection.
    ConnectionClosed = 2,
    /// The client did not answer a probe.
    ConnectionSilent = 3,
    /// This node closed the connection, for example because the client read nothing or lost its rights.
    ConnectionDropped = 4,
    /// The client was asked to move to another node, and did not register there.
    NotReturned = 5,
    HeartbeatsMissed = 6,
    Heartbeat = 7,
    CheckFailed = 8,
    CheckPassed = 9,
    Operator = 10,
    Drained = 11,
    /// The owner of the instance is gone, and the client did not register elsewhere.
    MemberLost = 12,
    /// An owner that seemed to be gone still has the instance.
    MemberReturned = 13,
    /// It is stored as `HeartbeatsMissed` with a detail, which every release can read.
    HeartbeatsRefused,
}

impl Reason {
    pub(super) const ALL: [Self; 14] = [
        Self::Registered,
        Self::Deregistered,
        Self::ConnectionClosed,
        Self::ConnectionSilent,
        Self::ConnectionDropped,
        Self::NotReturned,
        Self::HeartbeatsMissed,
        Self::Heartbeat,
        Self::CheckFailed,
        Self::CheckPassed,
        Self::Operator,
        Self::Drained,
        Self::MemberLost,
        Self::MemberReturned,
    ];

    /// Return the reason for the lack of heartbeats. `refusal`: why they were refused, or empty.
    pub(in super::super) fn of_silence(refusal: &str) -> Self {
        if refusal.is_empty() { Self::HeartbeatsMissed } else { Self::HeartbeatsRefused }
    }
}

/// Who changes instances, and why.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Actor<'a> {
    pub reason: Reason,
    /// The user or the member that the reason refers to, or the cause of a refusal or a failed check.
    pub detail: &'a str,
    /// Empty: there is no client, or it is unknown.
    pub client_ip: &'a str,
    /// 0 for a client without a lasting connection.
    pub client_port: u16,
    /// Type and version of the client.
    pub agent: &'a str,
}

impl Actor<'_> {
    /// Create an actor that is no client.
    pub fn new(reason: Reason) -> Self {
        Self { reason, detail: "", client_ip: "", client_port: 0, agent: "" }
    }
}

/// The stored form of an actor, which the events of one change share.
#[derive(Debug, PartialEq, Eq)]
pub(in super::super) struct Origin {
    pub(super) reason: Reason,
    pub(super) detail: Box<str>,
    pub(super) client_ip: Box<str>,
    pub(super) client_port: u16,
    pub(super) agent: Box<str>,
    /// A command of the log caused it, so every member has the same event.
    pub(super) is_replicated: bool,
}

impl Origin {
    pub(in super::super) fn new(actor: Actor<'_>, is_replicated: bool) -> Arc<Self> {
        Arc::new(Self {
            reason: actor.reason,
            detail: clip(actor.detail).into(),
            client_ip: clip(actor.client_ip).into(),
            client_port: actor.client_port,
            agent: clip(actor.agent).into(),
            is_replicated,
        })
    }
}

/// Cut off a text whose length a client chooses.
pub(super) fn clip(text: &str) -> &str {
    &text[..text.floor_char_boundary(EVENT_TEXT_BYTES_MAX)]
}

/// Identifies an instance within its service.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(in super::super) struct Place {
    pub(in super::super) port: u16,
    pub(in super::super) ip: CompactString,
    pub(in super::super) cluster: ClusterName,
}

impl Place {
    pub(in super::super) fn of(instance: &Instance) -> Self {
        Self { port: instance.port, ip: instance.ip.clone(), cluster: instance.cluster.clone() }
    }

    pub(in super::super) fn is(&self, instance: &Instance) -> bool {
        self.port == instance.port && self.ip == instance.ip && self.cluster == instance.cluster
    }
}

#[derive(Debug)]
pub(super) struct Event {
    /// Rises with every event of this node.
    pub(super) serial: u64,
    pub(super) time_ms: u64,
    /// How many events the instance had before, as far as the history knows.
    pub(super) number: u32,
    pub(super) kind: Kind,
    pub(super) place: Arc<Place>,
    pub(super) origin: Arc<Origin>,
}

impl Event {
    /// Return its share of the budget. Shared parts count for each event.
    pub(super) fn size_bytes(&self) -> usize {
        const FIXED_BYTES: usize = 200;
        let (place, origin) = (&self.place, &self.origin);
        let texts = [&*place.ip, place.cluster.as_str(), &origin.detail, &origin.client_ip, &origin.agent];
        FIXED_BYTES + texts.iter().map(|text| text.len()).sum::<usize>()
    }
}

/// An event as members tell each other.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct EventView<'a> {
    pub service: (&'a str, &'a str, &'a str),
    pub time: u64,
    pub ip: &'a str,
    pub port: u16,
    pub cluster_name: &'a str,
    pub kind: Kind,
    pub reason: Reason,
    pub detail: &'a str,
    pub client_ip: &'a str,
    pub client_port: u16,
    pub agent: &'a str,
    pub is_replicated: bool,
    /// On the oldest event of an instance: how many older ones are no longer kept.
    pub earlier_count: u32,
}
