//! Which subscribers of a service have acknowledged a list that is newer than some moment.
//!
//! Request ids only grow, and a list is read after its push has got its id. So an id stands for a moment. Only watched
//! services are tracked; the acknowledgements of all others cost one comparison.

use foldhash::fast::RandomState;
use hashbrown::HashMap;

use crate::registry::{KeyParts, ResourceKey};
use crate::serve::{ConnectionId, Hub};

/// For each watched service, the id of the last push that each connection has acknowledged.
#[derive(Debug, Default)]
pub(crate) struct Receipts(HashMap<ResourceKey, HashMap<ConnectionId, u64, RandomState>, RandomState>);

impl Receipts {
    pub fn record(&mut self, key: &ResourceKey, connection: ConnectionId, request_id: u64) {
        if !self.0.is_empty()
            && let Some(acknowledged) = self.0.get_mut(key)
        {
            acknowledged.insert(connection, request_id);
        }
    }
}

impl Hub {
    /// Track the acknowledgements of a service from now on. Return an id that is below those of all later pushes.
    pub fn watch_receipts(&mut self, key: KeyParts<'_>) -> u64 {
        self.state.deliveries.receipts.0.entry(ResourceKey::new(key)).or_default();
        self.totals.next_request_id()
    }

    pub fn unwatch_receipts(&mut self, key: KeyParts<'_>) {
        self.state.deliveries.receipts.0.remove(&ResourceKey::new(key));
    }

    /// Return the connections of this hub, also closed ones, that have acknowledged a push with a higher id.
    pub fn receipts_after(&self, key: KeyParts<'_>, request_id: u64) -> Vec<ConnectionId> {
        let acknowledged = self.state.deliveries.receipts.0.get(&ResourceKey::new(key)).into_iter().flatten();
        acknowledged.filter(|(_, id)| **id > request_id).map(|(connection, _)| *connection).collect()
    }
}
