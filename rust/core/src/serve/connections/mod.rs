//! The connections of a hub: their life cycle, their bytes and limits, and the responses and pushes that they carry.

pub(super) mod budgets;
pub(super) mod connection;
pub(super) mod deliveries;
pub(super) mod encryption;
pub(super) mod first_pushes;
mod grpc_connection;
mod leaving;
#[cfg(test)]
mod limits_tests;
pub(super) mod load;
pub(super) mod push;
mod receipts;
mod reminders;
mod replies;
mod timeouts;
pub(super) mod traffic;

use std::panic::{AssertUnwindSafe, catch_unwind};

use super::{ConnectionId, Event, HUB_SHIFT, Hub, LOCAL_SLOT, Requests, State};
use crate::limits;
use crate::registry::Publisher;
use crate::registry::history::{Actor, Reason};
use connection::{Connection, Owner, Port};

/// Enough for the connections that a reactor answers or pushes to before it writes.
const SPARE_BUFFERS_COUNT_MAX: usize = 32;

impl Hub {
    /// Lower the limits for open connections and for unanswered input. Values above the built-in limits have no effect.
    pub fn set_limits(&mut self, connections_count: usize, input_bytes: usize) {
        self.connections_count_max = connections_count.min(limits::CONNECTIONS_COUNT_MAX);
        self.input_bytes_max = input_bytes.min(limits::INPUT_BYTES_MAX);
    }

    /// Register a new connection. Return `None` if the connection limit is reached.
    pub fn open(&mut self, owner: Owner, remote: (&str, u16), port: Port, now_ms: u64) -> Option<ConnectionId> {
        if !self.totals.open(self.connections_count_max) {
            return None;
        }
        self.state.now_ms = now_ms;
        let generation = self.next_generation();
        let entry = self.connections.vacant_entry();
        let id = generation << 32 | u64::from(self.number << HUB_SHIFT) | entry.key() as u64;
        entry.insert(Connection::new(id, owner, remote, port, now_ms));
        Some(id)
    }

    /// Create an in-process publisher; `close` ends it.
    pub fn open_local(&mut self) -> ConnectionId {
        self.next_generation() << 32 | u64::from(LOCAL_SLOT)
    }

    fn next_generation(&mut self) -> u64 {
        self.generation = self.generation.checked_add(1).expect("four billion connections in one process");
        u64::from(self.generation)
    }

    /// Process received bytes. This produces output and events.
    pub fn feed(&mut self, id: ConnectionId, bytes: &[u8], now_ms: u64) {
        self.state.now_ms = now_ms;
        self.with(id, |connection, state| connection.feed(bytes, state));
        self.carry_first_pushes(id, now_ms);
        if self.totals.input_bytes() > self.input_bytes_max {
            self.with(id, Connection::close_if_over_budget);
        }
        if self.owner(id) == Some(Owner::Streams) {
            while self.resume_pending(now_ms) {}
            self.send_pushes(usize::MAX, now_ms);
        }
    }

    /// Run the next slice of one long gRPC request. Return true if such requests are left.
    pub fn resume_pending(&mut self, now_ms: u64) -> bool {
        if let Some((id, call, sender)) = self.state.unfinished.pop_front() {
            self.proceed_from(id, call, Some(sender), now_ms);
        }
        !self.state.unfinished.is_empty()
    }

    /// Handle the end of the peer's input.
    pub fn end_of_input(&mut self, id: ConnectionId, now_ms: u64) {
        self.state.now_ms = now_ms;
        self.with(id, Connection::end_of_input);
    }

    /// Release the publications, subscriptions and listeners of a connection at once, and close it after its output is
    /// written. Also ends an in-process publisher.
    pub fn close(&mut self, id: ConnectionId) {
        self.close_for(id, Reason::ConnectionDropped);
    }

    /// Like `close`, because the client has not answered a probe.
    pub fn close_silent(&mut self, id: ConnectionId, now_ms: u64) {
        self.state.now_ms = now_ms;
        self.close_for(id, Reason::ConnectionSilent);
    }

    fn close_for(&mut self, id: ConnectionId, reason: Reason) {
        self.with(id, |connection, state| {
            connection.end_reason = reason;
            connection.close(state);
            connection.release_resources(state);
        });
        if id & u64::from(u32::MAX) == u64::from(LOCAL_SLOT) {
            let now_ms = self.state.now_ms;
            self.state.stores.write().registry.recorded(Actor::new(Reason::Deregistered), now_ms, |registry| {
                registry.drop_publisher(&Publisher::Connection(id), now_ms)
            });
        }
    }

    /// Forget a connection that its driver has closed, and release its resources.
    pub fn closed(&mut self, id: ConnectionId, now_ms: u64) {
        self.state.now_ms = now_ms;
        let Some(slot) = self.slot(id) else { return };
        self.state.stores.begin();
        let connection = self.connections.remove(slot);
        self.totals.close();
        self.totals.set_input(connection.counted_bytes, 0);
        self.recount_output(connection.counted_output, (0, 0));
        self.closed_loads.add_closed(&connection);
        connection.release_resources(&mut self.state);
        self.state.damages.forget(id);
        if connection.is_grpc() || connection.is_long_polling() {
            self.state.events.push(Event::ConnectionClosed(id));
        }
    }

    /// Return the output buffer. The driver drains it and then calls `output_taken`.
    pub fn output(&mut self, id: ConnectionId) -> Option<&mut Vec<u8>> {
        let slot = self.slot(id)?;
        self.connections[slot].is_dirty = false;
        Some(self.connections[slot].output())
    }

    /// Give a connection a spare buffer for its output, unless it has one.
    pub fn lend_buffer(&mut self, id: ConnectionId) {
        let Some(slot) = self.slot(id) else { return };
        let output = self.connections[slot].output();
        if output.capacity() == 0 {
            *output = self.spare_buffers.pop().unwrap_or_default();
        }
    }

    /// Take the output buffer from a connection after all of it was sent.
    pub fn recycle_buffer(&mut self, id: ConnectionId) {
        let Some(mut buffer) = self.output(id).map(std::mem::take) else { return };
        let is_useful = (1..=limits::SPARE_BUFFER_BYTES_MAX).contains(&buffer.capacity());
        if is_useful && self.spare_buffers.len() < SPARE_BUFFERS_COUNT_MAX {
            buffer.clear();
            self.spare_buffers.push(buffer);
        }
    }

    pub fn output_taken(&mut self, id: ConnectionId) {
        let Some(slot) = self.slot(id) else { return };
        if self.connections[slot].has_held_back_output() {
            self.with(id, Connection::output_taken);
        } else {
            self.connections[slot].encrypt(); // the engine learns that there is room again
            self.count_output(slot);
        }
    }

    /// Note that the peer took a part of the output, so it still reads.
    pub fn some_output_taken(&mut self, id: ConnectionId, now_ms: u64) {
        if let Some(slot) = self.slot(id) {
            self.connections[slot].output_since_ms = now_ms;
            self.count_output(slot);
        }
    }

    /// Return whether the driver must pause reading: a request is being processed, or much output is unwritten. Data
    /// held back by HTTP/2 flow control does not count, because only reading brings the peer's window updates;
    /// the budgets limit that data.
    pub fn is_congested(&mut self, id: ConnectionId) -> bool {
        self.slot(id).is_some_and(|slot| {
            let connection = &mut self.connections[slot];
            connection.is_waiting()
                || connection.has_held_back_requests()
                || connection.output().len() > limits::OUTPUT_HIGH_WATER_BYTES
        })
    }

    /// Return whether the client waits in a long poll. It needs no response once it closes its side.
    pub fn is_long_polling(&self, id: ConnectionId) -> bool {
        self.slot(id).is_some_and(|slot| self.connections[slot].is_long_polling())
    }

    /// Return whether to close the connection after its output is written. True for an unknown connection.
    pub fn wants_close(&self, id: ConnectionId) -> bool {
        self.slot(id).is_none_or(|slot| self.connections[slot].wants_close())
    }

    /// Return whether the peer may still be sending a rejected request.
    pub fn was_refused(&self, id: ConnectionId) -> bool {
        self.slot(id).is_some_and(|slot| self.connections[slot].was_refused())
    }

    pub fn take_dirty_reactor(&mut self) -> Vec<ConnectionId> {
        std::mem::take(&mut self.dirty_reactor)
    }

    pub fn take_dirty_streams(&mut self) -> Vec<ConnectionId> {
        std::mem::take(&mut self.dirty_streams)
    }

    pub fn connection_count(&self) -> usize {
        self.connections.len()
    }

    pub fn tls_connection_count(&self) -> usize {
        self.connections.iter().filter(|(_, connection)| connection.tls.is_some()).count()
    }

    pub fn owner(&self, id: ConnectionId) -> Option<Owner> {
        self.slot(id).map(|slot| self.connections[slot].owner)
    }

    fn slot(&self, id: ConnectionId) -> Option<usize> {
        let slot = (id & u64::from(u32::MAX >> (u32::BITS - HUB_SHIFT))) as usize;
        self.connections.get(slot).filter(|connection| connection.id == id).map(|_| slot)
    }

    /// Run `action` on a connection. Mark the connection as dirty for its driver if it has output or wants to close.
    /// Return `None` if the connection is unknown, or the action has panicked.
    pub(super) fn with<T>(
        &mut self,
        id: ConnectionId,
        action: impl FnOnce(&mut Connection, &mut State) -> T,
    ) -> Option<T> {
        let slot = self.slot(id)?;
        self.state.stores.begin();
        let connection = &mut self.connections[slot];
        let output_bytes = connection.plain_output().len();
        // Output that waits for the client's window has been waiting since it last took some.
        let (was_empty, was_blocked) = (connection.output().is_empty(), connection.has_held_back_output());
        let (requests, queued_bytes) = (self.state.requests, connection.queued_bytes());
        let result = catch_unwind(AssertUnwindSafe(|| action(connection, &mut self.state)));
        let result = result.map_err(|panic| self.close_after_panic(slot, panic)).ok();
        let connection = &mut self.connections[slot];
        let Requests { http, grpc } = self.state.requests;
        connection.load.requests_count += http + grpc - requests.http - requests.grpc;
        self.state.stores.relax();
        if self.state.shows_traffic {
            connection.damage_output(output_bytes, &mut self.state.damages);
        }
        connection.encrypt();
        connection.load.sent_bytes += connection.queued_bytes().saturating_sub(queued_bytes) as u64;
        let input_bytes = connection.input_bytes();
        self.totals.set_input(connection.counted_bytes, input_bytes);
        connection.counted_bytes = input_bytes;
        if was_empty && !(was_blocked && connection.output().is_empty()) {
            connection.output_since_ms = self.state.now_ms;
        }
        self.count_output(slot);
        self.mark_dirty(slot);
        let (own_bytes, shared_bytes) = self.connections[slot].counted_output;
        if own_bytes + shared_bytes > limits::OUTPUT_BYTES_MAX {
            self.drop_for_output(id, limits::OUTPUT_BYTES_MAX, "connection");
        } else if own_bytes + shared_bytes > 0 {
            self.enforce_output_budget();
        }
        result
    }

    fn mark_dirty(&mut self, slot: usize) {
        let connection = &mut self.connections[slot];
        if !connection.is_dirty && (!connection.output().is_empty() || connection.wants_close()) {
            connection.is_dirty = true;
            match connection.owner {
                Owner::Reactor(_) => self.dirty_reactor.push(connection.id),
                Owner::Streams => self.dirty_streams.push(connection.id),
            }
        }
    }
}
