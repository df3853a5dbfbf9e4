//! Limits of the memory that clients can make a node use: unsent output, listeners, subscriptions and instances.
//! Beyond them, the clients that hold the most are refused or closed, and the others are served.

use std::sync::atomic::Ordering;

use crate::limits;
use crate::registry::{KeyParts, Publisher};
use crate::serve::{ConnectionId, Hub, State};

/// Limits of one node.
#[derive(Debug, Clone, Copy)]
pub struct Budgets {
    pub output_bytes: usize,
    pub listeners_count: usize,
    pub subscriptions_count: usize,
    pub instances_count: usize,
    /// The cache of checked tokens. It evicts, and refuses nothing.
    pub tokens_count: usize,
}

impl Default for Budgets {
    fn default() -> Self {
        let none = usize::MAX;
        Self {
            output_bytes: none,
            listeners_count: none,
            subscriptions_count: none,
            instances_count: none,
            tokens_count: none,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Budget {
    Output,
    Listeners,
    Subscriptions,
    Instances,
    /// The optional limits of requests per second.
    Requests,
}

impl Budget {
    pub const ALL: [Self; 5] = [Self::Output, Self::Listeners, Self::Subscriptions, Self::Instances, Self::Requests];

    pub fn name(self) -> &'static str {
        ["output", "listeners", "subscriptions", "instances", "requests"][self as usize]
    }
}

/// A request would take more than a budget has left.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("too many {}: the limit is {limit} per {scope}, and follows the memory of the server", .budget.name())]
pub struct OverBudget {
    budget: Budget,
    limit: usize,
    scope: &'static str,
}

/// Refusals and closed connections of one budget.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Excess {
    pub count: u64,
    /// Time, client address and reason of the last one.
    pub last: Option<(u64, String, String)>,
}

impl Excess {
    /// Add those of another hub.
    pub fn add(&mut self, other: &Self) {
        self.count += other.count;
        self.last = self.last.take().max(other.last.clone());
    }
}

impl Budgets {
    fn count_max(&self, budget: Budget) -> usize {
        match budget {
            Budget::Listeners => self.listeners_count,
            Budget::Subscriptions => self.subscriptions_count,
            Budget::Instances => self.instances_count,
            Budget::Output | Budget::Requests => usize::MAX,
        }
    }

    /// Return whether a node with `total_count` items can reach a limit. If not, requests need no exact counts, which
    /// cost a lookup for each item.
    pub(crate) fn is_within_reach(&self, budget: Budget, total_count: usize) -> bool {
        total_count > self.count_max(budget) / limits::BUDGET_SHARES_COUNT
    }
}

impl State {
    /// Check that a connection that holds `held_count` items may add `added_count` to the `total_count` of the node.
    pub(crate) fn admit(
        &mut self,
        budget: Budget,
        (held_count, total_count): (usize, usize),
        added_count: usize,
        remote_ip: &str,
    ) -> Result<(), OverBudget> {
        let node_max = self.budgets.count_max(budget);
        // Small clients are served from a reserve after large ones have used up the budget.
        let is_small = held_count + added_count <= limits::SMALL_CLIENT_COUNT_MAX;
        let total_max = if is_small { node_max.saturating_mul(limits::BUDGET_RESERVE_FACTOR) } else { node_max };
        let (limit, scope) = match node_max / limits::BUDGET_SHARES_COUNT {
            _ if added_count == 0 => return Ok(()),
            connection_max if !is_small && held_count + added_count > connection_max => (connection_max, "connection"),
            _ if total_count + added_count > total_max => (total_max, "node"),
            _ => return Ok(()),
        };
        let refusal = OverBudget { budget, limit, scope };
        self.note_excess(budget, remote_ip, format!("refused a request: {refusal}"));
        Err(refusal)
    }

    /// Check that a publisher may replace its instances in a service by others with the load `count`. The stores stay
    /// locked for that change.
    pub(crate) fn admit_instances(
        &mut self,
        (publisher, key): (&Publisher, KeyParts<'_>),
        count: usize,
        remote_ip: &str,
    ) -> Result<(), OverBudget> {
        let registry = &self.stores.write().registry;
        if !self.budgets.is_within_reach(Budget::Instances, registry.load() + count) {
            return Ok(());
        }
        let (held_count, replaced_count) = registry.loads_of(publisher, key);
        let counts = (held_count, registry.load());
        self.admit(Budget::Instances, counts, count.saturating_sub(replaced_count), remote_ip)
    }

    pub(crate) fn note_excess(&mut self, budget: Budget, remote_ip: &str, reason: String) {
        let excess = &mut self.excesses[budget as usize];
        *excess = Excess { count: excess.count + 1, last: Some((self.now_ms, remote_ip.into(), reason)) };
    }
}

impl Hub {
    pub fn set_budgets(&mut self, budgets: Budgets) {
        self.state.budgets = budgets;
    }

    pub fn excess(&self, budget: Budget) -> &Excess {
        &self.state.excesses[budget as usize]
    }

    /// Return the unsent output of the whole node. Small amounts of single connections do not count.
    pub fn output_bytes(&self) -> usize {
        self.totals.output_bytes.load(Ordering::Relaxed)
    }

    /// Update the totals after the output of a connection has changed.
    pub(crate) fn count_output(&mut self, slot: usize) {
        let connection = &mut self.connections[slot];
        let (own_bytes, shared_bytes) = connection.unsent_bytes();
        let is_counted = own_bytes + shared_bytes > limits::OUTPUT_SMALL_BYTES;
        let counted = if is_counted { (own_bytes, shared_bytes) } else { (0, 0) };
        let before = std::mem::replace(&mut connection.counted_output, counted);
        self.recount_output(before, counted);
    }

    /// Replace the share of one connection. Shared messages count themselves in the total of the node.
    pub(crate) fn recount_output(&mut self, before: (usize, usize), after: (usize, usize)) {
        if before != after {
            self.totals.output_bytes.fetch_add(after.0.wrapping_sub(before.0), Ordering::Relaxed);
            self.output_bytes = self.output_bytes + after.0 - before.0;
        }
    }

    /// Close connections while the node has too much unsent output, the largest first. Those that read nothing go first.
    /// The others go only if their own buffers exceed this hub's part of the budget: closing a connection does not free a
    /// shared message.
    pub(crate) fn enforce_output_budget(&mut self) {
        let (max_bytes, now_ms) = (self.state.budgets.output_bytes, self.state.now_ms);
        let has_own_excess = |hub: &Self, max_bytes: usize| hub.output_bytes > max_bytes / hub.totals.hubs_count();
        let was_searched = now_ms.abs_diff(self.output_searched_ms) < limits::OUTPUT_SEARCH_MS;
        if self.output_bytes() <= max_bytes || (was_searched && !has_own_excess(self, max_bytes)) {
            return;
        }
        self.output_searched_ms = now_ms;
        let mut holders: Vec<(bool, usize, ConnectionId)> = Vec::new();
        for (_, connection) in &self.connections {
            let is_stalled = now_ms.saturating_sub(connection.output_since_ms) > limits::OUTPUT_STALLED_MS;
            let (own_bytes, shared_bytes) = connection.counted_output;
            let bytes = if is_stalled { own_bytes + shared_bytes } else { own_bytes };
            if bytes > 0 {
                holders.push((is_stalled, bytes, connection.id));
            }
        }
        holders.sort_unstable();
        // Make some room, so that the next response does not cause another search.
        let wanted_bytes = max_bytes - max_bytes / 8;
        while let Some((is_stalled, _, id)) = holders.pop()
            && self.output_bytes() > wanted_bytes
            && (is_stalled || has_own_excess(self, wanted_bytes))
        {
            self.drop_for_output(id, max_bytes, "node");
        }
    }

    /// Close a connection at once because of its unsent output, and report that.
    pub(crate) fn drop_for_output(&mut self, id: ConnectionId, limit_bytes: usize, scope: &str) {
        let Some(slot) = self.slot(id) else { return };
        let connection = &mut self.connections[slot];
        let reason = format!(
            "closed a connection that reads too slowly: it had {} KiB of unsent output, the limit is {} KiB per {scope}",
            connection.queued_bytes() / 1024,
            limit_bytes / 1024
        );
        self.state.note_excess(Budget::Output, connection.remote_ip(), reason);
        connection.abort();
        self.count_output(slot);
        self.mark_dirty(slot);
    }
}
