//! Lets the clients of a stopping node leave it without a failed request.

use super::connection::Connection;
use crate::serve::{ConnectionId, Hub};

impl Hub {
    /// Answer all HTTP requests with `Connection: close` from now on.
    pub fn end_keep_alive(&mut self) {
        self.state.stores.write().keeps_alive = false;
    }

    /// Refuse new gRPC clients from now on. Connected ones are still served.
    pub fn refuse_new_clients(&mut self) {
        self.state.stores.write().admits_clients = false;
    }

    /// Make a gRPC client reconnect although it ignores requests to move. The first call ends its stream, while
    /// its requests are still answered. The second one ends the connection after its last open request.
    pub fn dismiss(&mut self, id: ConnectionId) {
        self.with(id, Connection::dismiss);
    }

    /// Return whether a request of this gRPC client waits for its response, or arrived within the last `quiet_ms`.
    pub fn is_requesting(&self, id: ConnectionId, now_ms: u64, quiet_ms: u64) -> bool {
        self.slot(id).is_some_and(|slot| self.connections[slot].is_requesting(now_ms, quiet_ms))
    }

    /// Return the number of connections that wait for a response, or were active within the last `quiet_ms`.
    pub fn busy_connection_count(&self, now_ms: u64, quiet_ms: u64) -> usize {
        let is_busy = |connection: &Connection| {
            connection.has_open_request() || now_ms.saturating_sub(connection.last_active_ms) < quiet_ms
        };
        self.connections.iter().filter(|(_, connection)| is_busy(connection)).count()
    }
}
