//! The part of a record that its publication does not have.

/// The version of a record and its other data except the instances.
#[derive(Debug, Clone, Copy, Default)]
pub(in super::super) struct Stamp {
    /// 0 if there is no record.
    pub(super) revision: u64,
    /// Wall time of the registration on the node that received it.
    pub(super) published_ms: u64,
    pub(super) epoch: u32,
    pub(super) owner: u32,
    /// Number of its entries that are hidden.
    pub(super) hidden_count: u32,
    /// When this node learned of the publication. Only one that came after a client's loss can be its successor.
    pub(super) came_ms: u64,
    /// The latest `came_ms` of the publications that hide an entry or have hidden one; 0 if there was none.
    pub(super) followed_ms: u64,
}
