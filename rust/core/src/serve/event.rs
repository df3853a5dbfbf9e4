//! Events from the hub to Python: delegated requests and changes of connections.

use std::sync::Arc;

use bytes::Bytes;

use super::{Asker, CallId, ConnectionId, Pairs};
use crate::registry::ResourceKey;

/// An event for Python. Requests carry the numbers of connection and call, which the response needs.
#[derive(Debug)]
pub enum Event {
    Http(HttpRequest),
    Grpc(GrpcRequest),
    /// A plain publication. Python proposes its command, or handles the request like any other.
    Publication(Prepared),
    /// A new HTTP or gRPC request, not routed yet. Only if the hub shows its traffic.
    RequestShown(Box<Event>),
    /// A user has registered or removed an instance with this HTTP request, through a route for people.
    InstanceChanged(Box<Event>),
    InstanceRemoved(InstanceRemoved),
    /// A push that is not sent yet. Only if the hub shows its traffic.
    PushShown(Push),
    Persistent(PersistentInstance),
    ForwardRequired(ForwardRequired),
    LongPoll(LongPoll),
    OutdatedPoll(OutdatedPoll),
    UdpSubscribed(UdpSubscribed),
    FuzzyWatched(FuzzyWatched),
    ConnectionReady(ConnectionReady),
    ConnectionClosed(ConnectionId),
    /// A connection or a round of a thread has failed for this reason. The stores are intact.
    InternalError(String),
    /// A client acknowledged a push. The body is empty except for `ClientConfigMetricResponse`.
    PushAcknowledged {
        connection: ConnectionId,
        request_id: u64,
        succeeded: bool,
        body: Bytes,
    },
}

/// An HTTP request that the core does not answer itself.
#[derive(Debug, Clone)]
pub struct HttpRequest {
    pub connection: ConnectionId,
    pub call: CallId,
    /// GET for a HEAD request, whose response only omits the body.
    pub method: String,
    /// Normalized path without the query (`normal_path`), as its route declares it (`ContextPath`).
    pub path: String,
    /// The path ended with a slash as sent. Relative redirects depend on that.
    pub has_trailing_slash: bool,
    /// Parameters of the query, then of a form body.
    pub parameters: Pairs,
    /// Names of parameters that may be a part of an unencoded `content` value.
    pub names_after_content: Vec<String>,
    /// Names are in lower case.
    pub headers: Pairs,
    /// The part `file` of a multipart form. Empty for a form without it.
    pub body: Bytes,
    /// Sent by a web page of another site.
    pub is_foreign: bool,
    /// Client ip from proxy headers, else from the socket. Clients can forge it, so use it only for display and logs.
    pub client_ip: String,
    /// Ip of the socket; cannot be forged.
    pub remote_ip: String,
    /// Authentication is off, or the sender is authenticated.
    pub authorized: bool,
    /// It claims to come from the web console or a command.
    pub is_from_tool: bool,
    /// The authenticated user. `None` if authentication is off or the sender is unknown.
    pub user: Option<String>,
    /// The missing permission, if the core has denied the request.
    pub denied: Option<String>,
    pub asker: Asker,
}

/// A unary gRPC request that the core does not answer itself.
#[derive(Debug, Clone)]
pub struct GrpcRequest {
    pub connection: ConnectionId,
    pub call: CallId,
    pub connection_id: String,
    pub kind: String,
    pub headers: Pairs,
    pub body: Bytes,
    /// Ip as reported by the client.
    pub client_ip: String,
    /// Ip of the socket.
    pub remote_ip: String,
    /// This and the next two fields are as in `HttpRequest`.
    pub authorized: bool,
    /// It claims to come from the web console or a command.
    pub is_from_tool: bool,
    pub user: Option<String>,
    pub denied: Option<String>,
    pub asker: Asker,
}

/// A plain publication with the command that the core has built for it.
#[derive(Debug)]
pub struct Prepared {
    pub namespace: Box<str>,
    /// The command for the log.
    pub command: Vec<u8>,
    pub exchange: Exchange,
}

/// A request with the response that it gets if its command succeeds.
#[derive(Debug)]
pub enum Exchange {
    Http(HttpRequest, Arc<HttpResponse>),
    /// The response is only the body.
    Grpc(GrpcRequest, Bytes),
}

impl Exchange {
    pub fn connection(&self) -> ConnectionId {
        match self {
            Self::Http(request, _) => request.connection,
            Self::Grpc(request, _) => request.connection,
        }
    }

    /// Return the headers of the request.
    pub fn headers(&self) -> &Pairs {
        match self {
            Self::Http(request, _) => &request.headers,
            Self::Grpc(request, _) => &request.headers,
        }
    }
}

/// A response that Python has built in advance.
#[derive(Debug)]
pub struct HttpResponse {
    pub status: u16,
    pub headers: Vec<(String, String)>,
    pub body: Vec<u8>,
}

/// A request of the server to a gRPC client.
#[derive(Debug)]
pub struct Push {
    pub connection: ConnectionId,
    pub request_id: u64,
    pub kind: String,
    /// Namespace, group and name of the service or config that has changed. `None` for other pushes.
    pub key: Option<(String, String, String)>,
    pub body: Vec<u8>,
}

/// The API that determines the response format.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Api {
    V1,
    V3,
    Grpc,
}

impl Api {
    pub fn name(self) -> &'static str {
        match self {
            Api::V1 => "v1",
            Api::V3 => "v3",
            Api::Grpc => "grpc",
        }
    }
}

/// A validated registration or removal of a persistent instance. It must go through the log.
#[derive(Debug)]
pub struct PersistentInstance {
    pub connection: ConnectionId,
    pub call: CallId,
    pub api: Api,
    pub register: bool,
    pub namespace: String,
    pub group: String,
    pub service: String,
    /// JSON for `Hub::apply_persistent`.
    pub instance: Vec<u8>,
    /// The user, if the request came through a route for people; empty without authentication.
    pub operator: Option<String>,
}

/// An operator removes an ephemeral instance that is registered.
#[derive(Debug)]
pub struct InstanceRemoved {
    /// Namespace, group and name.
    pub service: (String, String, String),
    /// Ip, port and cluster.
    pub instance: (String, u16, String),
    /// The user; empty without authentication.
    pub operator: String,
}

/// A registration, beat or deregistration over HTTP of an instance address that another node owns.
#[derive(Debug)]
pub struct ForwardRequired {
    pub connection: ConnectionId,
    pub call: CallId,
    /// The node that owns the address.
    pub node_id: String,
    /// Serialized request for `Hub::serve_forwarded` of that node, without credentials because the sender is already
    /// authorized.
    pub request: Vec<u8>,
    /// Ip of the socket.
    pub remote_ip: String,
}

/// One key of a 1.x listener request. The tenant is stored as sent, because the response must repeat it.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct ListenKey {
    pub data_id: String,
    pub group: String,
    pub tenant: Option<String>,
}

/// A 1.x long poll without changes so far (protocol/semantics.md section 4.2).
#[derive(Debug)]
pub struct LongPoll {
    pub connection: ConnectionId,
    pub call: CallId,
    /// Client ip from proxy headers, else from the socket. Gray releases select clients by it.
    pub client_ip: String,
    /// The client's tag.
    pub tag: Option<String>,
    pub asker: Asker,
    /// Each key with the md5 of the client's version.
    pub keys: Vec<(ListenKey, String)>,
    pub hang_ms: u64,
}

/// A 1.x poll with an old md5, which is already answered.
#[derive(Debug)]
pub struct OutdatedPoll {
    pub client_ip: String,
    pub tag: Option<String>,
    /// The outdated keys, each with the md5 of the client's version.
    pub keys: Vec<(ListenKey, String)>,
}

/// A client subscribed to UDP pushes with a list request, which is already answered.
#[derive(Debug)]
pub struct UdpSubscribed {
    pub ip: String,
    pub port: u16,
    pub agent: String,
    pub asker: Asker,
    pub namespace: String,
    pub group: String,
    pub service: String,
    pub clusters: String,
}

/// Resources that clients can watch by a pattern.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Watchable {
    Services,
    Configs,
}

impl Watchable {
    /// Return the module name of the protocol.
    pub fn module(self) -> &'static str {
        match self {
            Self::Services => "naming",
            Self::Configs => "config",
        }
    }
}

/// A connection started to watch a pattern, or reported its known keys again. The request is already answered.
#[derive(Debug)]
pub struct FuzzyWatched {
    pub connection: ConnectionId,
    pub of: Watchable,
    pub pattern: String,
    /// The client waits for the initial list.
    pub is_initial: bool,
    /// Keys that exist but are unknown to the client, and keys that it knows but that no longer exist.
    pub keys: Vec<ResourceKey>,
}

/// A gRPC connection was set up.
#[derive(Debug)]
pub struct ConnectionReady {
    pub connection: ConnectionId,
    pub connection_id: String,
    pub client_ip: String,
    pub client_version: String,
    pub namespace: String,
    pub labels: Pairs,
}
