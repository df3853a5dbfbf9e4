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
    /// An entry was hidden at some time. For a redirected client: since the redirect.
    pub(super) was_hidden: bool,
}
