//! Finds and closes connections that have been idle for too long, or read none of their output.

use super::connection::Connection;
use crate::serve::{ConnectionId, Hub};

impl Hub {
    /// Move the deadlines of this hub's connections and pushes after a step of the wall clock.
    pub fn step_timeouts(&mut self, by_ms: i64) {
        self.postpone_timeouts(by_ms);
        self.state.deliveries.postpone(by_ms);
    }

    /// Move the timeouts of idle connections by `by_ms`.
    pub fn postpone_timeouts(&mut self, by_ms: i64) {
        for (_, connection) in &mut self.connections {
            connection.postpone_timeouts(by_ms);
            connection.output_since_ms = connection.output_since_ms.saturating_add_signed(by_ms);
        }
    }

    /// Return the gRPC connections that were set up and have sent nothing for `idle_ms`.
    pub fn idle_connections(&self, now_ms: u64, idle_ms: u64) -> Vec<ConnectionId> {
        let is_idle = |connection: &Connection| {
            connection.client().is_some() && now_ms.saturating_sub(connection.last_active_ms) >= idle_ms
        };
        self.connections.iter().filter(|(_, connection)| is_idle(connection)).map(|(_, c)| c.id).collect()
    }

    /// Close connections that were inactive for `quiet_ms`, except gRPC connections that were set up. This covers idle
    /// keep-alive, partial requests and silent connections. The processing time of a request does not count. Return the
    /// number of closed connections.
    pub fn close_quiet_connections(&mut self, now_ms: u64, quiet_ms: u64) -> usize {
        self.state.now_ms = now_ms;
        for (_, connection) in self.connections.iter_mut().filter(|(_, connection)| connection.is_waiting()) {
            connection.last_active_ms = now_ms;
        }
        let is_quiet = |connection: &Connection| {
            connection.client().is_none() && now_ms.saturating_sub(connection.last_active_ms) >= quiet_ms
        };
        let quiet: Vec<ConnectionId> =
            self.connections.iter().filter(|(_, c)| is_quiet(c)).map(|(_, c)| c.id).collect();
        quiet.iter().for_each(|id| self.close(*id));
        quiet.len()
    }

    /// Close connections whose peer took none of the waiting output for `stall_ms`, and discard that output. This
    /// includes connections that are already closing. Return their number.
    pub fn drop_stalled_connections(&mut self, now_ms: u64, stall_ms: u64) -> usize {
        self.state.now_ms = now_ms;
        self.enforce_output_budget();
        let mut stalled = Vec::new();
        for (_, connection) in &mut self.connections {
            let since_ms = connection.output_since_ms;
            if !connection.output().is_empty() && now_ms.saturating_sub(since_ms) >= stall_ms {
                stalled.push(connection.id);
            }
        }
        for id in &stalled {
            self.abort(*id);
        }
        stalled.len()
    }
}
