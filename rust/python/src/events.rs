//! Events of the hub as Python objects. The classes are frozen, and handlers can `match` on them.

use nacos_core::registry::ResourceKey;
use nacos_core::serve::{self, Event, ListenKey, Pairs};
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyDict, PyList};

use crate::access::Asker;
use crate::publications::Publications;

/// An HTTP request that the core does not answer itself.
#[pyclass(frozen, get_all, module = "nacos_core._core")]
pub struct HttpRequest {
    connection: u64,
    call: u32,
    method: String,
    path: String,
    has_trailing_slash: bool,
    parameters: Py<PyDict>,
    repeated: Vec<(String, String)>,
    names_after_content: Vec<String>,
    headers: Py<PyDict>,
    body: Py<PyBytes>,
    is_foreign: bool,
    client_ip: String,
    remote_ip: String,
    authorized: bool,
    is_from_tool: bool,
    user: Option<String>,
    denied: Option<String>,
    asker: Asker,
}

/// A unary gRPC request that the core does not answer itself.
#[pyclass(frozen, get_all, module = "nacos_core._core")]
pub struct GrpcRequest {
    connection: u64,
    call: u32,
    connection_id: String,
    r#type: String,
    headers: Py<PyDict>,
    body: Py<PyBytes>,
    client_ip: String,
    remote_ip: String,
    authorized: bool,
    is_from_tool: bool,
    user: Option<String>,
    denied: Option<String>,
    asker: Asker,
}

/// A new request of a client that the core has not routed yet.
#[pyclass(frozen, get_all, module = "nacos_core._core")]
pub struct RequestShown {
    request: Py<PyAny>,
}

/// A user has registered or removed an instance through a route for people.
#[pyclass(frozen, get_all, module = "nacos_core._core")]
pub struct InstanceChanged {
    request: Py<PyAny>,
}

/// A request of the server to a gRPC client that is not sent yet.
#[pyclass(frozen, get_all, module = "nacos_core._core")]
pub struct PushShown {
    connection: u64,
    request_id: u64,
    r#type: String,
    key: Option<(String, String, String)>,
    body: Py<PyBytes>,
}

/// A validated registration or removal of a persistent instance.
#[pyclass(frozen, get_all, module = "nacos_core._core")]
pub struct PersistentInstance {
    connection: u64,
    call: u32,
    api: &'static str,
    register: bool,
    namespace: String,
    group: String,
    service: String,
    instance: Py<PyBytes>,
    operator: Option<String>,
}

/// An operator removes an ephemeral instance that is registered.
#[pyclass(frozen, get_all, module = "nacos_core._core")]
pub struct InstanceRemoved {
    service: (String, String, String),
    instance: (String, u16, String),
    operator: String,
}

/// An HTTP request for an instance address that another node owns.
#[pyclass(frozen, get_all, module = "nacos_core._core")]
pub struct ForwardRequired {
    connection: u64,
    call: u32,
    node_id: String,
    request: Py<PyBytes>,
    remote_ip: String,
}

/// A 1.x long poll without changes so far.
#[pyclass(frozen, get_all, module = "nacos_core._core")]
pub struct LongPoll {
    connection: u64,
    call: u32,
    client_ip: String,
    tag: Option<String>,
    asker: Asker,
    keys: Py<PyList>,
    hang_ms: u64,
}

/// A 1.x poll with an old md5, which is already answered.
#[pyclass(frozen, get_all, module = "nacos_core._core")]
pub struct OutdatedPoll {
    client_ip: String,
    tag: Option<String>,
    keys: Py<PyList>,
}

/// A client subscribed to UDP pushes with a list request, which is already answered.
#[pyclass(frozen, get_all, module = "nacos_core._core")]
pub struct UdpSubscribed {
    ip: String,
    port: u16,
    agent: String,
    asker: Asker,
    namespace: String,
    group: String,
    service: String,
    clusters: String,
}

/// A connection watches a pattern. The request is already answered.
#[pyclass(frozen, get_all, module = "nacos_core._core")]
pub struct FuzzyWatched {
    connection: u64,
    module: &'static str,
    pattern: String,
    is_initial: bool,
    keys: Py<PyList>,
}

/// A gRPC connection was set up.
#[pyclass(frozen, get_all, module = "nacos_core._core")]
pub struct ConnectionReady {
    connection: u64,
    connection_id: String,
    client_ip: String,
    client_version: String,
    namespace: String,
    labels: Py<PyDict>,
}

/// A gRPC connection was closed. Its publications, subscriptions and listeners are already dropped.
#[pyclass(frozen, get_all, module = "nacos_core._core")]
pub struct ConnectionClosed {
    connection: u64,
}

/// A connection or a round of a thread has failed. The stores are intact.
#[pyclass(frozen, get_all, module = "nacos_core._core")]
pub struct InternalError {
    reason: String,
}

/// A client acknowledged a push.
#[pyclass(frozen, get_all, module = "nacos_core._core")]
pub struct PushAcknowledged {
    connection: u64,
    request_id: u64,
    succeeded: bool,
    body: Py<PyBytes>,
}

/// Convert events to a Python list. Consecutive plain publications become one event.
pub fn to_list(py: Python<'_>, events: Vec<Event>) -> PyResult<Bound<'_, PyList>> {
    let list = PyList::empty(py);
    let mut batch = Vec::new();
    let end_batch = |batch: &mut Vec<_>| {
        if batch.is_empty() { Ok(()) } else { list.append(Publications(std::mem::take(batch))) }
    };
    for event in events {
        if let Event::Publication(prepared) = event {
            batch.push(prepared);
        } else {
            end_batch(&mut batch)?;
            list.append(to_object(py, event)?)?;
        }
    }
    end_batch(&mut batch)?;
    Ok(list)
}

pub fn http_request(py: Python<'_>, request: serve::HttpRequest) -> PyResult<Bound<'_, PyAny>> {
    let converted = HttpRequest {
        repeated: repeated(&request.method, &request.parameters),
        connection: request.connection,
        call: request.call,
        method: request.method,
        path: request.path,
        has_trailing_slash: request.has_trailing_slash,
        parameters: first_wins(py, &request.parameters)?,
        names_after_content: request.names_after_content,
        is_foreign: request.is_foreign,
        headers: first_wins(py, &request.headers)?,
        body: PyBytes::new(py, &request.body).unbind(),
        client_ip: request.client_ip,
        remote_ip: request.remote_ip,
        authorized: request.authorized,
        is_from_tool: request.is_from_tool,
        user: request.user,
        denied: request.denied,
        asker: Asker(request.asker),
    };
    Ok(Bound::new(py, converted)?.into_any())
}

pub fn grpc_request(py: Python<'_>, request: serve::GrpcRequest) -> PyResult<Bound<'_, PyAny>> {
    let converted = GrpcRequest {
        connection: request.connection,
        call: request.call,
        connection_id: request.connection_id,
        r#type: request.kind,
        headers: first_wins(py, &request.headers)?,
        body: PyBytes::new(py, &request.body).unbind(),
        client_ip: request.client_ip,
        remote_ip: request.remote_ip,
        authorized: request.authorized,
        is_from_tool: request.is_from_tool,
        user: request.user,
        denied: request.denied,
        asker: Asker(request.asker),
    };
    Ok(Bound::new(py, converted)?.into_any())
}

/// Return the parameters of a GET request whose name has occurred before.
fn repeated(method: &str, pairs: &Pairs) -> Vec<(String, String)> {
    let mut seen = std::collections::HashSet::new();
    let found = pairs.iter().filter(|&(name, _)| method == "GET" && !seen.insert(name));
    found.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

fn to_object(py: Python<'_>, event: Event) -> PyResult<Bound<'_, PyAny>> {
    Ok(match event {
        Event::Http(request) => http_request(py, request)?,
        Event::Grpc(request) => grpc_request(py, request)?,
        Event::Publication(prepared) => Bound::new(py, Publications(vec![prepared]))?.into_any(),
        Event::RequestShown(request) => {
            let request = to_object(py, *request)?.unbind();
            Bound::new(py, RequestShown { request })?.into_any()
        }
        Event::InstanceChanged(request) => {
            let request = to_object(py, *request)?.unbind();
            Bound::new(py, InstanceChanged { request })?.into_any()
        }
        Event::InstanceRemoved(event) => {
            let (service, instance, operator) = (event.service, event.instance, event.operator);
            Bound::new(py, InstanceRemoved { service, instance, operator })?.into_any()
        }
        Event::PushShown(push) => {
            let body = PyBytes::new(py, &push.body).unbind();
            let (connection, request_id, r#type, key) = (push.connection, push.request_id, push.kind, push.key);
            Bound::new(py, PushShown { connection, request_id, r#type, key, body })?.into_any()
        }
        Event::Persistent(event) => Bound::new(
            py,
            PersistentInstance {
                connection: event.connection,
                call: event.call,
                api: event.api.name(),
                register: event.register,
                namespace: event.namespace,
                group: event.group,
                service: event.service,
                instance: PyBytes::new(py, &event.instance).unbind(),
                operator: event.operator,
            },
        )?
        .into_any(),
        Event::ForwardRequired(event) => {
            let request = PyBytes::new(py, &event.request).unbind();
            let (connection, call, node_id, remote_ip) = (event.connection, event.call, event.node_id, event.remote_ip);
            Bound::new(py, ForwardRequired { connection, call, node_id, request, remote_ip })?.into_any()
        }
        Event::LongPoll(event) => {
            let keys = poll_keys(py, event.keys)?;
            let (connection, call, hang_ms) = (event.connection, event.call, event.hang_ms);
            let (client_ip, tag, asker) = (event.client_ip, event.tag, Asker(event.asker));
            Bound::new(py, LongPoll { connection, call, client_ip, tag, asker, keys, hang_ms })?.into_any()
        }
        Event::OutdatedPoll(event) => {
            let keys = poll_keys(py, event.keys)?;
            Bound::new(py, OutdatedPoll { client_ip: event.client_ip, tag: event.tag, keys })?.into_any()
        }
        Event::UdpSubscribed(event) => Bound::new(
            py,
            UdpSubscribed {
                ip: event.ip,
                port: event.port,
                agent: event.agent,
                asker: Asker(event.asker),
                namespace: event.namespace,
                group: event.group,
                service: event.service,
                clusters: event.clusters,
            },
        )?
        .into_any(),
        Event::FuzzyWatched(event) => {
            let keys = PyList::new(py, event.keys.iter().map(ResourceKey::parts))?.unbind();
            let (connection, module, pattern, is_initial) =
                (event.connection, event.of.module(), event.pattern, event.is_initial);
            Bound::new(py, FuzzyWatched { connection, module, pattern, is_initial, keys })?.into_any()
        }
        Event::ConnectionReady(event) => Bound::new(
            py,
            ConnectionReady {
                connection: event.connection,
                connection_id: event.connection_id,
                client_ip: event.client_ip,
                client_version: event.client_version,
                namespace: event.namespace,
                labels: first_wins(py, &event.labels)?,
            },
        )?
        .into_any(),
        Event::ConnectionClosed(connection) => Bound::new(py, ConnectionClosed { connection })?.into_any(),
        Event::InternalError(reason) => Bound::new(py, InternalError { reason })?.into_any(),
        Event::PushAcknowledged { connection, request_id, succeeded, body } => {
            let body = PyBytes::new(py, &body).unbind();
            Bound::new(py, PushAcknowledged { connection, request_id, succeeded, body })?.into_any()
        }
    })
}

fn poll_keys(py: Python<'_>, keys: Vec<(ListenKey, String)>) -> PyResult<Py<PyList>> {
    let keys = keys.into_iter().map(|(key, md5)| (key.data_id, key.group, key.tenant, md5));
    Ok(PyList::new(py, keys)?.unbind())
}

/// Build a dict in which the first value of each name wins.
fn first_wins(py: Python<'_>, pairs: &Pairs) -> PyResult<Py<PyDict>> {
    let dict = PyDict::new(py);
    for (name, value) in pairs.iter().rev() {
        dict.set_item(name, value)?;
    }
    Ok(dict.unbind())
}
