//! The hub: client connections, the request router and the stores. Sans-IO: the caller passes received bytes in and
//! takes output bytes and events out. The reactor, or one task per stream, does the I/O.

mod admission;
mod callers;
mod clients;
mod config_list;
mod connections;
mod errors;
mod event;
mod metadata;
mod metrics;
mod pairs;
mod panics;
mod rights;
mod routing;
mod snapshot;
mod stores;
#[cfg(test)]
mod tests;

pub use admission::Admission;
pub use clients::{Client, ClientRow, ClientSummary, PublishedRow, PublisherRow, SubscribedRow, Subscriber};
pub use config_list::{ListFormat, to_json_list};
pub use connections::budgets::{Budget, Budgets, Excess, OverBudget};
pub use connections::connection::{Owner, Port};
pub use connections::deliveries::{PushCounts, Receiver, Retries};
pub use connections::encryption::TlsFailure;
pub use connections::load::{AddressLoad, Load, Loads, RequestLimits};
pub use connections::push::{Messages, Offered};
pub use connections::traffic::Damage;
pub use errors::{ApplyError, Refusal};
pub use event::{
    Api, ConnectionReady, Event, Exchange, ForwardRequired, FuzzyWatched, GrpcRequest, HttpRequest, HttpResponse,
    InstanceRemoved, ListenKey, LongPoll, OutdatedPoll, PersistentInstance, Prepared, Push, UdpSubscribed, Watchable,
};
pub use metrics::{BOUNDS, Metrics, Route, Series, SlowRequest};
pub use pairs::Pairs;
pub use panics::describe_panic;
pub use rights::access::PLACEHOLDER_TOKEN;
pub use rights::decisions::Asker;
pub use rights::networks::Networks;
pub use rights::refusals::Occasion;
pub use rights::{Action, Denied, Grant, GrantError, Kind, Resource};
pub use routing::context_path::ContextPath;
pub use routing::forwarded::ForwardError;
pub use routing::grpc::{FAILURE_FIELDS, RESPONSE_TYPES};
pub use routing::input::{IdStyle, InputError, InstanceInput, ServiceName, check_config_key};
pub use routing::metadata::parse_metadata;
pub use routing::publications::{Additions, ContentTypes, PublicationRules, keep_named};
pub use routing::scalar::read_flag;
pub use routing::values::has_more_values;
pub use snapshot::{DecodedSnapshot, Frozen, SnapshotError};

use slab::Slab;
use std::collections::VecDeque;
use std::sync::Arc;

use crate::configs::Configs;
use crate::grpc::GrpcEvent;
use crate::reactor::LockWaits;
use crate::registry::history::{Actor, Reason};
use crate::registry::{
    Beat, ClientTiming, Instance, KeyParts as RegistryKey, Publisher, Registry, RegistryError, View,
};
use crate::{gzip, limits};
use connections::connection::Connection;
use connections::encryption::Encryption;
use connections::{deliveries, first_pushes, load, traffic};
use rights::Sender;
use rights::origins::Origins;
use routing::route_set::RouteSet;
use routing::{outdated_polls, responses};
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
    /// The node listens only on loopback, so browsers must use a local or an allowed host name.
    pub is_loopback_only: bool,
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
    is_loopback_only: bool,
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
    first_pushes: first_pushes::FirstPushes,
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
    /// Replace the instances of a publisher in a service, and record the differences.
    fn publish(
        &mut self,
        actor: Actor<'_>,
        publisher: &Publisher,
        key: RegistryKey<'_>,
        instances: Vec<Instance>,
    ) -> Result<(), RegistryError> {
        let now_ms = self.now_ms;
        self.stores
            .write()
            .registry
            .recorded(actor, now_ms, |registry| registry.publish(publisher, key, instances, now_ms))
    }

    /// Remove the instances of a publisher in a service, and record that. Return false if it has none.
    fn withdraw(&mut self, actor: Actor<'_>, publisher: &Publisher, key: RegistryKey<'_>) -> bool {
        let now_ms = self.now_ms;
        self.stores.write().registry.recorded(actor, now_ms, |registry| registry.withdraw(publisher, key, now_ms))
    }

    /// Append the ServiceInfo of a service to the body. Lists are rendered once and then only copied.
    fn write_service_info(&mut self, key: RegistryKey<'_>, view: &View<'_>) {
        if !self.stores.registry.write_cached_service_info(key, view, self.now_ms, &mut self.body) {
            self.stores.write_quietly().registry.write_service_info(key, view, self.now_ms, &mut self.body);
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
    /// Empty output buffers for the next connection with output. An idle connection has none, so these few stay in the
    /// processor cache, and large responses do not make the allocator request and release pages all the time.
    spare_buffers: Vec<Vec<u8>>,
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
            is_loopback_only: settings.is_loopback_only,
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
                first_pushes: first_pushes::FirstPushes::default(),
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
            spare_buffers: Vec::new(),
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

    pub fn has_events(&self) -> bool {
        !self.state.events.is_empty()
    }

    /// Return whether the newest event is a request of this connection, which the caller will answer.
    pub fn has_just_delegated(&self, id: ConnectionId) -> bool {
        match self.state.events.last() {
            Some(Event::Publication(prepared)) => prepared.exchange.connection() == id,
            Some(Event::Grpc(request)) => request.connection == id,
            Some(Event::Http(request)) => request.connection == id,
            _ => false,
        }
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

    /// Set whether new subscribers get a push. Python decides on all other pushes of lists.
    pub fn set_pushes_lists(&mut self, pushes_lists: bool) {
        self.state.stores.write().pushes_lists = pushes_lists;
    }

    /// Move all deadlines after the wall clock was set forward by `by_ms` (back if negative). Call this before passing
    /// the new time to any other method.
    pub fn clock_stepped(&mut self, by_ms: i64) {
        self.state.stores.write().registry.clock_stepped(by_ms);
        self.step_timeouts(by_ms);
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
            .map(|input| self.state.stores.admission.read(input, service, true, IdStyle::AsSent))
            .collect::<Result<Vec<_>, _>>()?;
        let publisher = Publisher::Connection(publisher);
        self.state.now_ms = now_ms;
        Ok(self.state.publish(Actor::new(Reason::Registered), &publisher, service.key(), instances)?)
    }

    /// Remove the instances that an in-process publisher has in a service. Return false if it has none.
    pub fn deregister(&mut self, publisher: ConnectionId, service: &ServiceName<'_>, now_ms: u64) -> bool {
        self.state.now_ms = now_ms;
        self.state.withdraw(Actor::new(Reason::Deregistered), &Publisher::Connection(publisher), service.key())
    }

    /// Check a persistent instance before it is proposed, by the rules of `apply_persistent`.
    ///
    /// # Errors
    /// The instance is invalid.
    pub fn check_persistent(service: &ServiceName<'_>, instance: &[u8]) -> Result<(), ApplyError> {
        let input: InstanceInput<'_> = serde_json::from_slice(instance)?;
        Ok(input.into_instance(service, false, IdStyle::AsSent).map(drop)?)
    }

    /// Apply a command in the entry `index` of the log: register or remove a persistent instance (JSON).
    pub fn apply_persistent(
        &mut self,
        register: bool,
        service: &ServiceName<'_>,
        instance: &[u8],
        (index, now_ms): (u64, u64),
    ) -> Result<(), ApplyError> {
        let input: InstanceInput<'_> = serde_json::from_slice(instance)?;
        let instance = input.into_instance(service, false, IdStyle::AsSent)?;
        let publisher = Publisher::address(&instance.ip, instance.port, false);
        let actor = Actor::new(if register { Reason::Registered } else { Reason::Deregistered });
        self.state.stores.write().registry.recorded_in_log(actor, index, now_ms, |registry| {
            if register {
                registry.publish(&publisher, service.key(), vec![instance], now_ms)?;
            } else {
                registry.withdraw(&publisher, service.key(), now_ms);
            }
            Ok(())
        })
    }

    /// Set whether the node is ready. Until then gRPC requests fail with "server is starting", and HTTP requests are
    /// delegated to Python.
    pub fn set_ready(&mut self, ready: bool) {
        self.state.stores.write().ready = ready;
    }
}
