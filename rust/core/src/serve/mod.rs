//! The hub: client connections, the request router and the stores. Sans-IO: the caller passes received bytes in and
//! takes output bytes and events out. The reactor, or one task per stream, does the I/O.

mod access;
mod budgets;
mod clients;
mod config_grpc;
mod config_http;
mod config_list;
mod connection;
mod context_path;
mod deliveries;
mod encryption;
mod errors;
mod event;
mod forwarded;
mod fuzzy_grpc;
mod grpc;
mod grpc_connection;
mod http;
mod input;
#[cfg(test)]
mod limits_tests;
mod load;
mod metadata;
mod metrics;
mod naming_grpc;
mod naming_http;
mod origins;
mod outdated_polls;
mod panics;
mod push;
mod responses;
mod rights;
mod route_set;
mod scalar;
mod snapshot;
mod snowflake;
mod stores;
#[cfg(test)]
mod tests;
mod text;
mod timeouts;
mod traffic;

pub use budgets::{Budget, Budgets, Excess, OverBudget};
pub use clients::{Client, ClientRow, ClientSummary, PublishedRow, PublisherRow, SubscribedRow, Subscriber};
pub use config_list::{ListFormat, to_json_list};
pub use connection::Owner;
pub use context_path::ContextPath;
pub use deliveries::{PushCounts, Retries};
pub use encryption::TlsFailure;
pub use errors::{ApplyError, Refusal};
pub use event::{
    Api, ConnectionReady, Event, ForwardRequired, FuzzyWatched, GrpcRequest, HttpRequest, ListenKey, LongPoll,
    OutdatedPoll, PersistentInstance, Push, UdpSubscribed, Watchable,
};
pub use forwarded::ForwardError;
pub use grpc::RESPONSE_TYPES;
pub use input::{IdStyle, InputError, InstanceInput, ServiceName, check_config_key, parse_metadata};
pub use load::{AddressLoad, Load, Loads, RequestLimits};
pub use metrics::{BOUNDS, Metrics, Route, Series, SlowRequest};
pub use panics::describe_panic;
pub use push::{Messages, Offered};
pub use rights::{Action, Denied, Grant, GrantError, Kind, Resource};
pub use scalar::read_flag;
pub use snapshot::{DecodedSnapshot, Frozen, SnapshotError};
pub use traffic::Damage;

use slab::Slab;
use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use crate::configs::{ClientContext, Configs, KeyParts};
use crate::grpc::GrpcEvent;
use crate::reactor::LockWaits;
use crate::registry::{Beat, ClientTiming, KeyParts as RegistryKey, Publisher, Registry, View};
use crate::{gzip, limits};
use connection::Connection;
use encryption::Encryption;
use origins::Origins;
use rights::Sender;
use route_set::RouteSet;
use stores::{Lease, Stores, Totals};

/// Number of a connection; never reused within a process.
pub type ConnectionId = u64;
/// Number of a request within its connection.
pub type CallId = u32;

/// Settings of a hub. They never change.
#[derive(Debug, Clone)]
pub struct HubSettings {
    /// Keys the digests; the same on every node of a cluster.
    pub digest_key: [u8; 16],
    /// The server's `abilityTable`, as JSON.
    pub abilities: String,
    /// Whether every request except health checks and login needs a valid token.
    pub require_tokens: bool,
    /// Method and path of the HTTP routes of applications. If they are given, neither these routes nor gRPC requests
    /// need a token.
    pub application_routes: Option<Vec<(String, String)>>,
    /// Whether list requests may subscribe to UDP pushes.
    pub udp_push: bool,
    /// Method and path of retired routes, which are always delegated to Python.
    pub retired: Vec<(String, String)>,
    /// Origins of web pages that may send changes, in the form of the `Origin` header.
    pub allowed_origins: Vec<String>,
    pub context_path: ContextPath,
    /// Show every request and push to Python first, for tests of clients.
    pub shows_traffic: bool,
}

/// What all hubs share without the lock of the stores: settings that never change, and the rates of requests.
#[derive(Debug)]
struct Fixed {
    digest_key: [u8; 16],
    /// The server's `abilityTable`, as JSON.
    abilities: String,
    udp_push: bool,
    /// Routes of old APIs that are disabled on this node. Python builds the response.
    retired: RouteSet,
    origins: Origins,
    /// Requests of each address, and of each user.
    rates: [load::Rates; 2],
    context_path: ContextPath,
}

/// State that all connections of a hub share: stores, settings and reused buffers.
#[derive(Debug)]
pub struct State {
    stores: Lease,
    fixed: Arc<Fixed>,
    encryption: Encryption,
    events: Vec<Event>,
    shows_traffic: bool,
    damages: traffic::Damages,
    outdated_polls: outdated_polls::Reported,
    requests: Requests,
    metrics: Metrics,
    /// Wall-clock time of the current call.
    now_ms: u64,
    deliveries: deliveries::Deliveries,
    /// Python sees the acknowledgements of pushes before the deliveries do.
    delegates_acknowledgements: bool,
    budgets: Budgets,
    request_limits: RequestLimits,
    /// By budget.
    excesses: [Excess; Budget::ALL.len()],
    gzip: gzip::Cache,
    date_cache: responses::HttpDateCache,
    date_header: responses::DateHeader,
    /// Reused buffers: the body of the current response and the events of the current gRPC engine.
    body: Vec<u8>,
    grpc_events: Vec<GrpcEvent>,
    /// Address of the first client that sent a request before its connection setup; reported once.
    unregistered: Unregistered,
    /// gRPC requests with long scans. `resume_pending` runs one slice of one request at a time.
    unfinished: VecDeque<(ConnectionId, CallId, Sender)>,
}

impl State {
    /// Append the ServiceInfo of a service to the body. Lists are rendered once and then only copied.
    fn write_service_info(&mut self, key: RegistryKey<'_>, view: &View<'_>) {
        if !self.stores.registry.write_cached_service_info(key, view, self.now_ms, &mut self.body) {
            self.stores.write().registry.write_service_info(key, view, self.now_ms, &mut self.body);
        }
    }

    fn beat(&mut self, ip: &str, port: u16, key: RegistryKey<'_>) -> Beat {
        let unchanged = self.stores.registry.beat_unchanged(ip, port, key, self.now_ms);
        unchanged.unwrap_or_else(|| self.stores.write().registry.beat(ip, port, key, self.now_ms))
    }
}

/// Whether a client sent a request before its connection setup.
#[derive(Debug)]
enum Unregistered {
    None,
    From(Box<str>),
    Reported,
}

/// Number of requests since the start.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Requests {
    pub http: u64,
    pub grpc: u64,
}

/// Connections, router and stores of one node; see the module documentation. With several threads, each has its own hub
/// and connections, and all share the stores.
#[derive(Debug)]
pub struct Hub {
    state: State,
    /// Distinguishes the hubs of a node; a part of all their connection numbers.
    number: u32,
    connections: Slab<Connection>,
    generation: u32,
    /// Numbers of all hubs of the node, and their limits.
    totals: Arc<Totals>,
    /// Unsent output in the own buffers of this hub's connections.
    output_bytes: usize,
    /// Time of the last search for connections that hold too much of it.
    output_searched_ms: u64,
    closed_loads: Loads,
    input_bytes_max: usize,
    connections_count_max: usize,
    /// Connections with output to write or waiting to be closed, one list per driver.
    dirty_reactor: Vec<ConnectionId>,
    dirty_streams: Vec<ConnectionId>,
}

/// Slot number of in-process publishers. They have no connection, so the slab never uses this slot.
const LOCAL_SLOT: u32 = u32::MAX;
/// The upper bits of a slot number are the number of the hub.
const HUB_SHIFT: u32 = 27;
pub const HUBS_COUNT_MAX: usize = 1 << (u32::BITS - HUB_SHIFT - 1);

/// Return the number of the hub that a connection belongs to. In-process publishers belong to the first one.
pub fn hub_number(id: ConnectionId) -> usize {
    let slot = id as u32;
    if slot == LOCAL_SLOT { 0 } else { (slot >> HUB_SHIFT) as usize }
}

impl Hub {
    pub fn new(settings: HubSettings) -> Self {
        let lease = Lease::alone(Stores::new(&settings));
        let fixed = Fixed {
            digest_key: settings.digest_key,
            abilities: settings.abilities,
            udp_push: settings.udp_push,
            retired: RouteSet::new(settings.retired),
            origins: Origins::new(settings.allowed_origins),
            context_path: settings.context_path,
            rates: Default::default(),
        };
        Self::with_stores(0, lease, fixed.into(), Arc::default(), settings.shows_traffic)
    }

    /// Return one more hub with the same stores, for the connections of another thread. From now on, each use of a hub
    /// must be between `begin` and `end`.
    pub fn share(&mut self, number: usize) -> Self {
        assert!((1..HUBS_COUNT_MAX).contains(&number), "at most {HUBS_COUNT_MAX} hubs share the stores");
        let (lease, fixed, totals) = (self.state.stores.share(), self.state.fixed.clone(), self.totals.clone());
        Self::with_stores(number as u32, lease, fixed, totals, self.state.shows_traffic)
    }

    fn with_stores(number: u32, stores: Lease, fixed: Arc<Fixed>, totals: Arc<Totals>, shows_traffic: bool) -> Self {
        totals.add_hub();
        let gzip = gzip::Cache::new(fixed.digest_key);
        Self {
            state: State {
                stores,
                fixed,
                encryption: Encryption::default(),
                events: Vec::new(),
                shows_traffic,
                damages: traffic::Damages::default(),
                outdated_polls: outdated_polls::Reported::default(),
                requests: Requests::default(),
                metrics: Metrics::default(),
                now_ms: 0,
                deliveries: deliveries::Deliveries::default(),
                delegates_acknowledgements: shows_traffic,
                budgets: Budgets::default(),
                request_limits: RequestLimits::default(),
                excesses: Default::default(),
                gzip,
                date_cache: responses::HttpDateCache::default(),
                date_header: responses::DateHeader::default(),
                body: Vec::new(),
                grpc_events: Vec::new(),
                unregistered: Unregistered::None,
                unfinished: VecDeque::new(),
            },
            number,
            connections: Slab::new(),
            generation: 0,
            totals,
            output_bytes: 0,
            output_searched_ms: 0,
            closed_loads: Loads::default(),
            input_bytes_max: limits::INPUT_BYTES_MAX,
            connections_count_max: limits::CONNECTIONS_COUNT_MAX,
            dirty_reactor: Vec::new(),
            dirty_streams: Vec::new(),
        }
    }

    /// Allow the use of the stores until `end`. Other hubs can read them at the same time.
    pub fn begin(&mut self) {
        self.state.stores.begin();
    }

    /// Let other hubs change the stores. The next request begins again.
    pub fn pause(&mut self) {
        self.state.stores.end();
    }

    /// End the use of the stores. Return whether they may have changed since the last call.
    pub fn end(&mut self) -> bool {
        self.state.stores.end();
        self.state.stores.take_changed()
    }

    // --- connections -----------------------------------------------------------------------------------------------

    /// Lower the limits for open connections and for unanswered input. Values above the built-in limits have no effect.
    pub fn set_limits(&mut self, connections_count: usize, input_bytes: usize) {
        self.connections_count_max = connections_count.min(limits::CONNECTIONS_COUNT_MAX);
        self.input_bytes_max = input_bytes.min(limits::INPUT_BYTES_MAX);
    }

    /// Register a new connection. Return `None` if the connection limit is reached.
    pub fn open(&mut self, owner: Owner, remote: (&str, u16), grpc_only: bool, now_ms: u64) -> Option<ConnectionId> {
        if !self.totals.open(self.connections_count_max) {
            return None;
        }
        self.state.now_ms = now_ms;
        let generation = self.next_generation();
        let entry = self.connections.vacant_entry();
        let id = generation << 32 | u64::from(self.number << HUB_SHIFT) | entry.key() as u64;
        entry.insert(Connection::new(id, owner, remote, grpc_only, now_ms));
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
        self.with(id, |connection, state| {
            connection.close(state);
            connection.release_resources(state);
        });
        if id & u64::from(u32::MAX) == u64::from(LOCAL_SLOT) {
            self.state.stores.write().registry.drop_publisher(&Publisher::Connection(id), self.state.now_ms);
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

    pub fn has_events(&self) -> bool {
        !self.state.events.is_empty()
    }

    pub fn take_events(&mut self) -> Vec<Event> {
        std::mem::take(&mut self.state.events)
    }

    /// Return the address of the first client that sent a request before its connection setup. Reported only once.
    pub fn take_unregistered(&mut self) -> Option<Box<str>> {
        match std::mem::replace(&mut self.state.unregistered, Unregistered::Reported) {
            Unregistered::From(address) => Some(address),
            other => {
                self.state.unregistered = other;
                None
            }
        }
    }

    pub fn requests(&self) -> Requests {
        self.state.requests
    }

    /// Return the counts and durations of requests.
    pub fn metrics(&self) -> &Metrics {
        &self.state.metrics
    }

    pub fn lock_waits(&self) -> &Arc<LockWaits> {
        &self.state.stores.waits
    }

    pub fn metrics_mut(&mut self) -> &mut Metrics {
        &mut self.state.metrics
    }

    /// Set the timing for clients, whether beats may omit the instance (light beats), and whether instances registered
    /// over HTTP are ephemeral by default.
    pub fn set_client_timing(&mut self, light_beat: bool, ephemeral_default: bool, timing: ClientTiming) {
        let stores = self.state.stores.write();
        (stores.light_beat, stores.ephemeral_default) = (light_beat, ephemeral_default);
        stores.registry.set_client_timing(timing);
    }

    /// Move all deadlines after the wall clock was set forward by `by_ms` (back if negative). Call this before passing
    /// the new time to any other method.
    pub fn clock_stepped(&mut self, by_ms: i64) {
        self.state.stores.write().registry.clock_stepped(by_ms);
        self.step_timeouts(by_ms);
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

    // --- responses --------------------------------------------------------------------------------------------------

    pub fn reply_http(&mut self, id: ConnectionId, call: CallId, status: u16, headers: &[(&str, &str)], body: &[u8]) {
        self.with(id, |connection, state| connection.reply_http(state, call, status, headers, body));
    }

    /// Begin a response in parts; `continue_http` sends them. Return false if the request is no longer waiting.
    pub fn begin_http(&mut self, id: ConnectionId, call: CallId, status: u16, headers: &[(&str, &str)]) -> bool {
        self.with(id, |connection, _| connection.begin_http(call, status, headers)).unwrap_or(false)
    }

    /// Send the next part of the response, or end it with `None`. Return the number of unwritten output bytes, which
    /// the caller must limit, or `None` if the request is no longer waiting.
    pub fn continue_http(&mut self, id: ConnectionId, call: CallId, part: Option<&[u8]>) -> Option<usize> {
        self.with(id, |connection, state| connection.continue_http(state, call, part)).flatten()
    }

    pub fn reply_grpc(&mut self, id: ConnectionId, call: CallId, kind: &str, body: &[u8]) {
        self.with(id, |connection, state| connection.reply_grpc(state, call, kind, body));
    }

    /// Respond to a config query in the format of the v1 or the v3 client API. If no version of the config is for this
    /// client, send nothing and return false.
    pub fn reply_config(
        &mut self,
        id: ConnectionId,
        call: CallId,
        key: KeyParts<'_>,
        (by_tag, client): (bool, ClientContext<'_>),
        v3: bool,
    ) -> bool {
        let state = &mut self.state;
        state.body.clear();
        let head = if v3 {
            config_http::write_v3(state, key, by_tag, || client)
        } else {
            config_http::write_v1(state, key, by_tag, || client)
        };
        let Some(head) = head else { return false };
        self.with(id, |connection, state| connection.reply_http_head(state, call, &head));
        true
    }

    /// Respond to a long poll of a 1.x client. An empty `changed` means that nothing has changed.
    pub fn reply_long_poll(&mut self, id: ConnectionId, call: CallId, changed: &[ListenKey]) {
        self.state.body.clear();
        config_http::write_keys(&mut self.state.body, changed);
        let head = if changed.is_empty() { responses::OK_CONFIG } else { responses::OK_LISTENER };
        self.with(id, |connection, state| connection.reply_http_head(state, call, &head));
    }

    // --- stores -----------------------------------------------------------------------------------------------------

    pub fn registry(&self) -> &Registry {
        &self.state.stores.registry
    }

    pub fn registry_mut(&mut self) -> &mut Registry {
        &mut self.state.stores.write().registry
    }

    /// Take the changes that the registry has collected. Other threads only have to wait if there are any.
    pub fn take_from_registry<T: Default>(
        &mut self,
        has_any: fn(&Registry) -> bool,
        take: impl FnOnce(&mut Registry) -> T,
    ) -> T {
        if has_any(self.registry()) { take(self.registry_mut()) } else { T::default() }
    }

    pub fn configs(&self) -> &Configs {
        &self.state.stores.configs
    }

    pub fn configs_mut(&mut self) -> &mut Configs {
        &mut self.state.stores.write().configs
    }

    /// Replace the instances that an in-process publisher has in a service (a JSON array).
    pub fn register(
        &mut self,
        publisher: ConnectionId,
        service: &ServiceName<'_>,
        instances: &[u8],
        now_ms: u64,
    ) -> Result<(), ApplyError> {
        let inputs: Vec<InstanceInput<'_>> = serde_json::from_slice(instances)?;
        let instances = inputs
            .into_iter()
            .map(|input| input.into_instance(service, true, IdStyle::AsSent))
            .collect::<Result<Vec<_>, _>>()?;
        let publisher = Publisher::Connection(publisher);
        Ok(self.state.stores.write().registry.publish(&publisher, service.key(), instances, now_ms)?)
    }

    /// Check a persistent instance before it is proposed, by the rules of `apply_persistent`.
    ///
    /// # Errors
    /// The instance is invalid.
    pub fn check_persistent(service: &ServiceName<'_>, instance: &[u8]) -> Result<(), ApplyError> {
        let input: InstanceInput<'_> = serde_json::from_slice(instance)?;
        Ok(input.into_instance(service, false, IdStyle::AsSent).map(drop)?)
    }

    /// Apply a command of the log: register or remove a persistent instance (JSON).
    pub fn apply_persistent(
        &mut self,
        register: bool,
        service: &ServiceName<'_>,
        instance: &[u8],
        now_ms: u64,
    ) -> Result<(), ApplyError> {
        let input: InstanceInput<'_> = serde_json::from_slice(instance)?;
        let instance = input.into_instance(service, false, IdStyle::AsSent)?;
        let publisher = Publisher::address(&instance.ip, instance.port, false);
        if register {
            self.state.stores.write().registry.publish(&publisher, service.key(), vec![instance], now_ms)?;
        } else {
            self.state.stores.write().registry.withdraw(&publisher, service.key(), now_ms);
        }
        Ok(())
    }

    /// Set whether the node is ready. Until then gRPC requests fail with "server is starting", and HTTP requests are
    /// delegated to Python.
    pub fn set_ready(&mut self, ready: bool) {
        self.state.stores.write().ready = ready;
    }

    // --- private ---------------------------------------------------------------------------------------------------

    fn slot(&self, id: ConnectionId) -> Option<usize> {
        let slot = (id & u64::from(u32::MAX >> (u32::BITS - HUB_SHIFT))) as usize;
        self.connections.get(slot).filter(|connection| connection.id == id).map(|_| slot)
    }

    /// Run `action` on a connection. Mark the connection as dirty for its driver if it has output or wants to close.
    /// Return `None` if the connection is unknown, or the action has panicked.
    fn with<T>(&mut self, id: ConnectionId, action: impl FnOnce(&mut Connection, &mut State) -> T) -> Option<T> {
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
