//! Errors of the replication of publications.

use super::super::binary::SnapshotError;
use crate::limits::{DISTRO_NODE_ID_BYTES_MAX, DISTRO_OWNERS_COUNT_MAX};

/// Why an operation failed. The registry is unchanged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DistroError {
    /// Invalid data from another node.
    #[error("what another node sent cannot be read: {0}")]
    Unreadable(#[from] SnapshotError),
    /// The batch would exceed the maximum number of owners.
    #[error("too many owners of publications, the limit is {DISTRO_OWNERS_COUNT_MAX} incarnations of nodes")]
    TooManyOwners,
    #[error("the node id has {0} bytes, the limit is {DISTRO_NODE_ID_BYTES_MAX}")]
    NodeIdTooLong(usize),
    /// Replication must start before the first ephemeral publication.
    #[error("replication can start only once and before the first ephemeral publication")]
    TooLate,
    /// Replication was not started.
    #[error("the replication of publications is not started")]
    NotOpen,
    #[error("there is no leaf or node {0} in the digest tree")]
    NoSuchPlace(usize),
    /// The cursor is not from an earlier call.
    #[error("a cursor has 4 bytes, or none for the first page, got {0}")]
    Cursor(usize),
}
