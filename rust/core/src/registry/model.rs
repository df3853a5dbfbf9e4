//! Instances and their publishers.

use super::metadata::{DRAINED_BY_KEY, DRAINED_KEY, Metadata, NOT_READY_KEY};
use compact_str::CompactString;
use std::fmt;

/// The cluster of instances that do not name one (protocol/semantics.md section 1).
pub const CLUSTER_DEFAULT: &str = "DEFAULT";

/// The name of a cluster. The default cluster, which contains nearly all instances, needs no allocation.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct ClusterName(Box<str>);

impl ClusterName {
    /// Create a name. A blank name means the default cluster.
    pub fn new(name: &str) -> Self {
        let name = name.trim();
        Self(if name == CLUSTER_DEFAULT { Box::default() } else { name.into() })
    }

    /// Return the name; `DEFAULT` for the default cluster.
    pub fn as_str(&self) -> &str {
        if self.0.is_empty() { CLUSTER_DEFAULT } else { &self.0 }
    }
}

impl From<&str> for ClusterName {
    fn from(name: &str) -> Self {
        Self::new(name)
    }
}

impl fmt::Debug for ClusterName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.as_str().fmt(f)
    }
}

/// An instance of a service, as its publisher registered it and as clients receive it.
#[derive(Debug, Clone, PartialEq)]
pub struct Instance {
    /// An IP address or host name. The registry does not parse it.
    pub ip: CompactString,
    /// May be 0.
    pub port: u16,
    /// 0 to 10000 in the protocol, checked by the caller. Clients receive 0 for infinities and NaN.
    pub weight: f64,
    /// Whether clients should call the instance.
    pub healthy: bool,
    /// Clients do not receive disabled instances.
    pub enabled: bool,
    /// The registry sets this from the publisher and ignores the value of the caller.
    pub ephemeral: bool,
    pub cluster: ClusterName,
    /// Free pairs. Some keys are reserved (`preserved.*`).
    pub metadata: Metadata,
    /// The `instanceId` in responses; `None` if the registration API does not assign one.
    pub instance_id: Option<Box<str>>,
}

impl Instance {
    /// Return as how many usual instances it counts in the budget of memory.
    pub fn load(&self) -> usize {
        let further_bytes = self.metadata.stored_bytes().saturating_sub(crate::limits::NARROW_METADATA_CHARACTERS_MAX);
        1 + further_bytes / crate::limits::METADATA_BYTES_PER_INSTANCE
    }

    /// Create a healthy, enabled instance with weight 1 in the default cluster, without metadata or id.
    pub fn new(ip: &str, port: u16) -> Self {
        Self {
            ip: ip.into(),
            port,
            weight: 1.0,
            healthy: true,
            enabled: true,
            ephemeral: true,
            cluster: ClusterName::default(),
            metadata: Metadata::default(),
            instance_id: None,
        }
    }

    /// Return whether clients send it requests.
    pub fn is_serving(&self) -> bool {
        self.healthy && self.enabled && self.weight > 0.0
    }

    /// Return whether this registration was taken offline before its process stops.
    pub fn is_drained(&self) -> bool {
        !self.enabled && self.metadata.get(DRAINED_KEY).is_some()
    }

    /// Return whether the process of this registration has said that it cannot serve.
    pub fn is_not_ready(&self) -> bool {
        !self.enabled && self.metadata.get(NOT_READY_KEY).is_some()
    }

    /// Return the user who drained this registration, which may be empty, or `None` if it is not drained.
    pub fn drained_by(&self) -> Option<&str> {
        self.is_drained().then(|| self.metadata.get(DRAINED_BY_KEY).unwrap_or_default())
    }
}

/// The publisher of a publication. A publisher has at most one publication per service; a new one replaces the old one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Publisher {
    /// The gRPC connection of a client, with its id in the hub. Its instances exist as long as the connection.
    Connection(u64),
    /// A connection to another node or to an earlier incarnation of this node.
    Remote {
        /// Slot of the incarnation that has the connection; see `distro`.
        owner: u32,
        /// Id of the connection in the hub of that node.
        number: u64,
    },
    /// An address: ephemeral ones register over HTTP and send heartbeats, persistent ones come from the log.
    Address { ip: Box<str>, port: u16, ephemeral: bool },
}

impl Publisher {
    /// Create an address publisher.
    pub fn address(ip: &str, port: u16, ephemeral: bool) -> Self {
        Self::Address { ip: ip.into(), port, ephemeral }
    }

    /// Return whether the instances of this publisher are ephemeral.
    pub fn is_ephemeral(&self) -> bool {
        !matches!(self, Self::Address { ephemeral: false, .. })
    }

    pub(super) fn borrowed(&self) -> PublisherRef<'_> {
        match self {
            Self::Connection(id) => PublisherRef::Connection(*id),
            Self::Remote { owner, number } => PublisherRef::Remote(*owner, *number),
            Self::Address { ip, port, ephemeral } => PublisherRef::Address(ip, *port, *ephemeral),
        }
    }
}

/// A borrowed publisher for lookups without allocation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum PublisherRef<'a> {
    Connection(u64),
    Remote(u32, u64),
    Address(&'a str, u16, bool),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blank_cluster_is_the_default_cluster() {
        assert_eq!(ClusterName::new(" "), ClusterName::new("DEFAULT"));
        assert_eq!(ClusterName::from("").as_str(), "DEFAULT");
        assert_eq!(ClusterName::from("c1").as_str(), "c1");
    }

    #[test]
    fn only_persistent_addresses_are_not_ephemeral() {
        assert!(Publisher::Connection(1).is_ephemeral());
        assert!(Publisher::address("10.0.0.1", 80, true).is_ephemeral());
        assert!(!Publisher::address("10.0.0.1", 80, false).is_ephemeral());
    }
}
