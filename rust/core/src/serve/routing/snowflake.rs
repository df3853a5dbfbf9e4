//! Instance ids with a generated number, for instances that request them (protocol/semantics.md section 1,
//! "instanceId").

use super::input::{DEFAULT_CLUSTER, InstanceInput, ServiceName};
use crate::registry::ID_GENERATOR_KEY;
use crate::serve::State;

/// Value of the reserved metadata key that requests such an id.
const GENERATOR: &str = "snowflake";
/// The layout of Twitter's snowflake ids (2010): milliseconds, 10 bits for the node, and a 12-bit counter within the
/// millisecond.
const NODE_BITS: u32 = 10;
const COUNT_BITS: u32 = 12;
/// 2023-01-01. The milliseconds since then fit into the remaining 41 bits until 2092.
const EPOCH_MS: u64 = 1_672_531_200_000;

/// Generator of numbers that are unique on this node and almost certainly unique in the cluster.
#[derive(Debug, Default)]
pub(crate) struct Snowflakes {
    /// Milliseconds and counter of the last number, without the node bits.
    last: u64,
}

impl Snowflakes {
    /// Return the next number. If the clock stands still or goes back, the counter continues into the next millisecond,
    /// so no number is repeated.
    fn next(&mut self, node_id: &str, now_ms: u64) -> u64 {
        let earliest = now_ms.saturating_sub(EPOCH_MS) << COUNT_BITS;
        self.last = earliest.max(self.last + 1);
        let (millis, count) = (self.last >> COUNT_BITS, self.last & ((1 << COUNT_BITS) - 1));
        (millis << NODE_BITS | node_bits(node_id)) << COUNT_BITS | count
    }
}

/// Hash the node id to the node bits (FNV-1a, folded, because its upper bits alone differ too little for short ids).
fn node_bits(node_id: &str) -> u64 {
    let hash = node_id
        .bytes()
        .fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3));
    (hash ^ hash >> 32) & ((1 << NODE_BITS) - 1)
}

/// Set a generated id if the instance requests one and has no id yet.
pub(crate) fn assign_id(state: &mut State, input: &mut InstanceInput<'_>, service: &ServiceName<'_>) {
    let generator = input.metadata.as_ref().and_then(|pairs| pairs.get(ID_GENERATOR_KEY)).and_then(Option::as_deref);
    if generator != Some(GENERATOR) || input.instance_id.as_deref().is_some_and(|id| !id.is_empty()) {
        return;
    }
    let stores = state.stores.write();
    let number = stores.snowflakes.next(stores.registry.own_id(), state.now_ms);
    let cluster = input.cluster_name.as_deref().map(str::trim).filter(|name| !name.is_empty());
    let cluster = cluster.unwrap_or(DEFAULT_CLUSTER);
    input.instance_id = Some(format!("{number}#{cluster}#{}@@{}", service.group, service.name).into());
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::HashSet;

    #[test]
    fn snowflake_numbers_are_unique_and_increasing() {
        let mut numbers = Snowflakes::default();
        let now_ms = EPOCH_MS + 1_000;
        let given: Vec<u64> = (0..10_000).map(|_| numbers.next("a", now_ms)).collect();
        assert!(given.is_sorted());
        assert_eq!(given.iter().collect::<HashSet<_>>().len(), given.len());
        let earlier = numbers.next("a", now_ms - 500);
        let later = numbers.next("a", now_ms + 500);
        assert!(given[9_999] < earlier && earlier < later, "even if the clock goes back");
        assert_eq!(later >> (NODE_BITS + COUNT_BITS), 1_500);
        assert!(numbers.next("a", EPOCH_MS + (1 << 40)) < 1 << 63, "clients may parse it as a signed number");
    }

    #[test]
    fn nodes_generate_different_snowflake_numbers() {
        let next = |node_id| Snowflakes::default().next(node_id, EPOCH_MS + 1);
        assert_ne!(next("a"), next("b"));
    }
}
