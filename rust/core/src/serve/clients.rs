//! Clients with their publications, subscriptions and listeners, for administrators.
//!
//! Client ids: the connection id for a gRPC connection, `ip:port#ephemeral` for an address (protocol/semantics.md
//! section 1, "Instance identity"), and `number@node id` for a connection to another node of the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::BuildHasher as _;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use super::{ConnectionId, Hub, LOCAL_SLOT};
use crate::configs::{self, Labels};
use crate::limits::CLIENT_SCAN_COUNT;
use crate::registry::history::{Actor, Reason};
use crate::registry::{Form, KeyParts, Publisher, Registry, ResourceKey};
use foldhash::fast::FixedState;
use serde::Serialize;

const APP_UNKNOWN: &str = "unknown";

/// Return whether a text names an application, and is no placeholder of an official client.
pub(super) fn is_app_name(text: &str) -> bool {
    ![APP_UNKNOWN, "-", ""].contains(&text)
}

/// The client of a gRPC connection: the data of its setup request, and its address.
#[derive(Debug)]
pub struct Client {
    pub connection: ConnectionId,
    /// `<epoch ms>_<remote ip>_<remote port>`, one per transport (protocol/grpc.md section 2).
    pub connection_id: Box<str>,
    pub is_set_up: bool,
    pub remote_ip: Box<str>,
    pub remote_port: u16,
    /// Client ip from the setup request, for address rules of gray releases.
    pub(super) declared_ip: Box<str>,
    /// Type and version as sent by the client.
    pub version: Box<str>,
    /// Blank if the client did not send it.
    pub(super) app: Box<str>,
    /// The application that its requests name. Some clients send none with their setup.
    pub(super) request_app: OnceLock<Box<str>>,
    /// Labels from the setup request, for label rules of gray releases.
    pub(super) labels: Arc<Labels>,
    /// Time of its last message.
    pub(super) last_active_ms: AtomicU64,
    /// Whether it has sent a request beside the checks of its connection.
    pub(super) has_asked: AtomicBool,
    /// The first service in which it has registered an instance. It names the client, also after a deregistration.
    pub(super) first_service: OnceLock<ResourceKey>,
    /// The application in the metadata of a Dubbo interface that it has registered. Many applications may provide that
    /// interface, so this is the better name.
    pub(super) dubbo_application: OnceLock<Box<str>>,
}

impl Client {
    pub fn client_ip(&self) -> &str {
        if self.declared_ip.is_empty() { &self.remote_ip } else { &self.declared_ip }
    }

    pub fn last_active_ms(&self) -> u64 {
        self.last_active_ms.load(Ordering::Relaxed)
    }

    /// Return the application name from the client's labels.
    pub fn app(&self) -> &str {
        if self.app.is_empty() { APP_UNKNOWN } else { &self.app }
    }

    /// Return the application name, unless the client has sent none or the placeholder of an official client.
    pub(super) fn named_app(&self) -> Option<&str> {
        Some(self.app()).filter(|app| is_app_name(app))
    }

    /// Return whether this is a command of an operator, whose reads of a list are no sign of a caller.
    pub(super) fn is_command(&self) -> bool {
        self.labels.get("nacos-core.command").is_some()
    }

    /// Return the form in which this client gets the list of a service. Without a share, all clients get the same one.
    pub(super) fn list_form(&self, registry: &Registry, service: KeyParts<'_>) -> Form {
        let is_own = self.version.starts_with("Nacos-Python-Client:nacos-core-");
        if is_own && registry.has_share(service) { Form::WithShare } else { Form::Grpc }
    }

    /// Return whether this is the official Go client. The response to any of its listeners makes it forget the
    /// notifications for all others.
    pub(super) fn drops_notifications(&self) -> bool {
        self.version.starts_with("Nacos-Go-Client")
    }

    /// Return whether this may be the Go client 2.2.9. The versions 2.2.7 to 2.3.0 all report the first of them.
    pub(super) fn may_misspell_lists(&self) -> bool {
        &*self.version == "Nacos-Go-Client:v2.2.7"
    }

    /// Return whether this is the official Rust client. It reads a config after each notification, but reports its
    /// versions only once a minute.
    pub(super) fn reports_by_reading(&self) -> bool {
        self.version.starts_with("Nacos-Rust-Client")
    }

    /// Return this client as the cause of a change of instances.
    pub(super) fn actor(&self, reason: Reason) -> Actor<'_> {
        Actor { reason, detail: "", client_ip: self.client_ip(), client_port: self.remote_port, agent: &self.version }
    }
}

/// Summary of one client (protocol/http.md section 6.2, "ClientSummary").
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ClientSummary {
    client_id: String,
    ephemeral: bool,
    /// 0 if this node does not track the beats of the client.
    last_updated_time: u64,
    client_type: &'static str,
    connect_type: Option<&'static str>,
    app_name: Option<String>,
    version: Option<String>,
    client_ip: String,
    client_port: u16,
}

/// A client that listens to a config.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct ConfigListener<'a> {
    /// `None` for clients that poll over HTTP, like the port, the application and the version.
    client_id: Option<&'a str>,
    client_ip: &'a str,
    client_port: Option<u16>,
    app_name: Option<&'a str>,
    version: Option<&'a str>,
    #[serde(flatten)]
    delivery: configs::Delivery<'a>,
}

/// A subscriber of one service.
#[derive(Debug)]
pub struct Subscriber<'a> {
    pub connection: ConnectionId,
    pub client_id: &'a str,
    pub ip: &'a str,
    pub port: u16,
    /// Type and version of the client.
    pub agent: &'a str,
    pub app: &'a str,
    /// Requested clusters; blank means all.
    pub clusters: &'a str,
}

/// Namespace, group, name, ip, port, cluster.
pub type PublishedRow = (String, String, String, String, u16, String);
/// Namespace, group, name, clusters.
pub type SubscribedRow = (String, String, String, String);
/// Client id, ip, port, type and version, application, time of its last message, and the numbers of its instances,
/// subscriptions and configuration listeners.
pub type ClientRow = (String, String, u16, String, String, u64, usize, usize, usize);
/// Client id, ip, port, cluster.
pub type PublisherRow = (String, String, u16, String);

/// First scan position of addresses; lower positions are connections.
const ADDRESSES_PLACE: u64 = 1 << 63;

/// The clients of all gRPC connections that were set up, the oldest connection of each thread first.
#[derive(Debug, Default)]
pub(super) struct Clients {
    all: BTreeMap<ConnectionId, Arc<Client>>,
    /// The hash of each client's id, with its connection.
    by_id: BTreeSet<(u64, ConnectionId)>,
}

fn hash_id(client_id: &str) -> u64 {
    FixedState::default().hash_one(client_id)
}

impl Clients {
    pub fn add(&mut self, client: Arc<Client>) {
        self.by_id.insert((hash_id(&client.connection_id), client.connection));
        self.all.insert(client.connection, client);
    }

    pub fn remove(&mut self, connection: ConnectionId) {
        if let Some(client) = self.all.remove(&connection) {
            self.by_id.remove(&(hash_id(&client.connection_id), connection));
        }
    }

    pub fn get(&self, connection: ConnectionId) -> Option<&Client> {
        self.all.get(&connection).map(|client| &**client)
    }

    fn find(&self, client_id: &str) -> Option<&Client> {
        let hash = hash_id(client_id);
        let candidates = self.by_id.range((hash, 0)..=(hash, ConnectionId::MAX));
        candidates.map(|(_, connection)| &*self.all[connection]).find(|client| &*client.connection_id == client_id)
    }

    /// Return up to `count` clients from a position on, and the next position if there are more.
    pub fn shared_page(&self, place: u64, count: usize) -> (Vec<Arc<Client>>, Option<u64>) {
        let mut clients = self.all.range(place..).map(|(_, client)| client);
        (clients.by_ref().take(count).cloned().collect(), clients.next().map(|client| client.connection))
    }

    /// Return some clients from a position on, and the next position if there are more.
    fn page(&self, place: u64) -> (impl Iterator<Item = &Client>, Option<u64>) {
        let next = self.all.range(place..).nth(CLIENT_SCAN_COUNT).map(|(connection, _)| *connection);
        (self.all.range(place..).take(CLIENT_SCAN_COUNT).map(|(_, client)| &**client), next)
    }
}

/// The client that a client id refers to.
enum ClientRef<'a> {
    Connection(&'a Client),
    Address(Publisher),
}

impl ClientSummary {
    /// Serialize the summary as JSON.
    pub fn to_json(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("writing to memory cannot fail")
    }
}

impl Hub {
    /// Return some client ids, and the position for the next call if there are more. `place` is 0 in the first call.
    /// The scan returns connections to this node first, then the addresses known here. Clients that connect or
    /// disconnect during the scan may be missing.
    pub fn client_ids(&self, place: u64) -> (Vec<String>, Option<u64>) {
        if place < ADDRESSES_PLACE {
            let (clients, next) = self.state.stores.clients.page(place);
            let ids = clients.map(|client| client.connection_id.to_string()).collect();
            return (ids, Some(next.unwrap_or(ADDRESSES_PLACE)));
        }
        let from = usize::try_from(place - ADDRESSES_PLACE).unwrap_or(usize::MAX);
        let (found, next) = self.state.stores.registry.publishers_from(from, CLIENT_SCAN_COUNT);
        let addresses = found.into_iter().filter(|one| matches!(one, Publisher::Address { .. }));
        (addresses.map(|publisher| self.client_id(publisher)).collect(), next.map(|at| ADDRESSES_PLACE + at as u64))
    }

    /// Return some clients that are connected to this node, the oldest connection first, and the position for the next
    /// call if there are more. `place` is 0 in the first call.
    pub fn connected_clients(&self, place: u64) -> (Vec<ClientRow>, Option<u64>) {
        let stores = &*self.state.stores;
        let row = |client: &Client| {
            (
                client.connection_id.to_string(),
                client.client_ip().to_owned(),
                client.remote_port,
                client.version.to_string(),
                client.app().to_owned(),
                client.last_active_ms(),
                stores.registry.published(&Publisher::Connection(client.connection)).count(),
                stores.registry.subscribed(client.connection).count(),
                stores.configs.listened_keys(client.connection).count(),
            )
        };
        let (clients, next) = stores.clients.page(place);
        (clients.map(row).collect(), next)
    }

    /// Return the clients of all gRPC connections to this node that were set up.
    pub fn clients(&self) -> impl ExactSizeIterator<Item = &Client> {
        self.state.stores.clients.all.values().map(|client| &**client)
    }

    /// Return whether a client has sent a request beside the checks of its connection.
    pub fn has_asked(&self, connection: ConnectionId) -> bool {
        self.client_of(connection).is_some_and(|client| client.has_asked.load(Ordering::Relaxed))
    }

    /// Return the summary of a client, or `None` if the id is unknown.
    pub fn client_summary(&self, client_id: &str) -> Option<ClientSummary> {
        Some(match self.find_client(client_id)? {
            ClientRef::Connection(client) => ClientSummary {
                client_id: client_id.to_owned(),
                ephemeral: true,
                last_updated_time: client.last_active_ms(),
                client_type: "connection",
                connect_type: Some("GRPC"),
                app_name: Some(client.app().to_owned()),
                version: Some(client.version.to_string()),
                client_ip: client.client_ip().to_owned(),
                client_port: client.remote_port,
            },
            ClientRef::Address(publisher) => {
                let Publisher::Address { ip, port, ephemeral } = &publisher else { return None };
                ClientSummary {
                    client_id: client_id.to_owned(),
                    ephemeral: *ephemeral,
                    last_updated_time: self.state.stores.registry.last_beat_ms(&publisher).unwrap_or(0),
                    client_type: "ipPort",
                    connect_type: None,
                    app_name: None,
                    version: None,
                    client_ip: ip.to_string(),
                    client_port: *port,
                }
            }
        })
    }

    /// Return the instances that a client has registered, or `None` if the id is unknown.
    pub fn client_published(&self, client_id: &str) -> Option<Vec<PublishedRow>> {
        let publisher = match self.find_client(client_id)? {
            ClientRef::Connection(client) => Publisher::Connection(client.connection),
            ClientRef::Address(publisher) => publisher,
        };
        let rows = self.state.stores.registry.published(&publisher).map(|(key, instance)| {
            let (namespace, group, name) = owned(key.parts());
            (namespace, group, name, instance.ip.to_string(), instance.port, instance.cluster.as_str().to_owned())
        });
        Some(rows.collect())
    }

    /// Return the services that a client is subscribed to over its connection, or `None` if the id is unknown.
    pub fn client_subscribed(&self, client_id: &str) -> Option<Vec<SubscribedRow>> {
        let ClientRef::Connection(client) = self.find_client(client_id)? else { return Some(Vec::new()) };
        let rows = self.state.stores.registry.subscribed(client.connection).map(|(key, clusters)| {
            let (namespace, group, name) = owned(key.parts());
            (namespace, group, name, clusters.to_owned())
        });
        Some(rows.collect())
    }

    /// Return namespace, group, data id and last reported md5 of the configs that a client listens to over its
    /// connection, or `None` if the id is unknown.
    pub fn client_listened(&self, client_id: &str) -> Option<Vec<SubscribedRow>> {
        let ClientRef::Connection(client) = self.find_client(client_id)? else { return Some(Vec::new()) };
        let rows = self.state.stores.configs.listened_keys(client.connection).map(|(key, md5)| {
            let (namespace, group, data_id) = owned(key);
            (namespace, group, data_id, md5.to_owned())
        });
        Some(rows.collect())
    }

    /// Return the publishers of a service on all nodes, the oldest publication first.
    pub fn service_publishers(&self, key: KeyParts<'_>) -> Vec<PublisherRow> {
        let instances = self.state.stores.registry.instances(key);
        let row = |(publisher, instance): (&Publisher, &crate::registry::Instance)| {
            let cluster = instance.cluster.as_str().to_owned();
            (self.client_id(publisher), instance.ip.to_string(), instance.port, cluster)
        };
        instances.map(row).collect()
    }

    /// Return the subscribers of a service that are connected to this node, the newest first.
    pub fn service_subscribers(&self, key: KeyParts<'_>) -> Vec<Subscriber<'_>> {
        let subscribers = self.state.stores.registry.subscribers(key);
        let rows = subscribers.filter_map(|(connection, clusters)| {
            let client = self.client_of(connection)?;
            Some(Subscriber {
                connection,
                client_id: &client.connection_id,
                ip: client.client_ip(),
                port: client.remote_port,
                agent: &client.version,
                app: client.app(),
                clusters,
            })
        });
        rows.collect()
    }

    /// Return ip and last reported md5 of the listeners of a config that are connected to this node, the newest first.
    pub fn config_listeners(&self, key: configs::KeyParts<'_>) -> Vec<(String, String)> {
        let listeners = self.state.stores.configs.listener_md5s(key);
        let clients = listeners.filter_map(|(connection, md5)| Some((self.client_of(connection)?, md5)));
        clients.map(|(client, md5)| (client.client_ip().to_owned(), md5.to_owned())).collect()
    }

    /// Serialize the listeners of a config that are connected to this node, with the versions that they have and should
    /// have, as a JSON list: those with a connection, the newest first, then `polls`, each with its md5.
    ///
    /// `rule` may be that of a gray release that is not published yet.
    pub fn config_deliveries(
        &self,
        key: configs::KeyParts<'_>,
        rule: Option<&configs::Rule>,
        polls: &[(configs::ClientContext<'_>, &str)],
    ) -> Vec<u8> {
        let connected = self.state.stores.configs.deliveries(key, rule).filter_map(|(connection, delivery)| {
            let client = self.client_of(connection)?;
            Some(ConfigListener {
                client_id: Some(&client.connection_id),
                client_ip: client.client_ip(),
                client_port: Some(client.remote_port),
                app_name: Some(client.app()),
                version: Some(&client.version),
                delivery,
            })
        });
        let polling = polls.iter().map(|(client, md5)| ConfigListener {
            client_id: None,
            client_ip: client.ip,
            client_port: None,
            app_name: None,
            version: None,
            delivery: self.state.stores.configs.delivery(key, client, md5, rule),
        });
        let listeners: Vec<_> = connected.chain(polling).collect();
        serde_json::to_vec(&listeners).expect("writing to memory cannot fail")
    }

    /// Return namespace, group, data id and last reported md5 of the configs that clients with this ip listen to over
    /// connections to this node.
    pub fn config_listened(&self, ip: &str) -> Vec<SubscribedRow> {
        let clients = self.clients().filter(|client| client.client_ip() == ip);
        let listened = clients.flat_map(|client| self.state.stores.configs.listened_keys(client.connection));
        let rows = listened.map(|(key, md5)| {
            let (namespace, group, data_id) = owned(key);
            (namespace, group, data_id, md5.to_owned())
        });
        rows.collect()
    }

    fn find_client(&self, client_id: &str) -> Option<ClientRef<'_>> {
        let Some((address, kind)) = client_id.rsplit_once('#') else {
            return self.state.stores.clients.find(client_id).map(ClientRef::Connection);
        };
        let (ip, port) = address.rsplit_once(':')?;
        let publisher = Publisher::address(ip, port.parse().ok()?, kind.parse().ok()?);
        self.state.stores.registry.has_publisher(&publisher).then_some(ClientRef::Address(publisher))
    }

    fn client_id(&self, publisher: &Publisher) -> String {
        match publisher {
            Publisher::Address { ip, port, ephemeral } => format!("{ip}:{port}#{ephemeral}"),
            Publisher::Connection(connection) => match self.client_of(*connection) {
                Some(client) => client.connection_id.to_string(),
                None if connection & u64::from(u32::MAX) == u64::from(LOCAL_SLOT) => "in-process".to_owned(),
                None => connection.to_string(),
            },
            Publisher::Remote { owner, number } => {
                format!("{number}@{}", self.state.stores.registry.owner_node_id(*owner).unwrap_or_default())
            }
        }
    }

    pub(super) fn client_of(&self, connection: ConnectionId) -> Option<&Client> {
        self.state.stores.clients.all.get(&connection).map(|client| &**client)
    }
}

fn owned((namespace, group, name): KeyParts<'_>) -> (String, String, String) {
    (namespace.to_owned(), group.to_owned(), name.to_owned())
}
