//! The gRPC router. It answers each unary request or delegates it to Python (protocol/grpc.md sections 1 to 3).

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use serde::Deserialize;

use super::responses::json_string;
use super::text::Text;
use super::values::has_more_values;
use super::{config_grpc, fuzzy_grpc, naming_grpc, publications};
use crate::configs::ClientContext;
use crate::grpc::payload::Payload;
use crate::limits;
use crate::serve::Pairs;
use crate::serve::clients::is_app_name;
use crate::serve::event::{Event, GrpcRequest, Watchable};
use crate::serve::rights::access::{Credentials, bearer};
use crate::serve::rights::decisions::Source;
use crate::serve::rights::networks::Networks;
use crate::serve::rights::{Action, Denied, Resource, Sender};
use crate::serve::{CallId, Client, State, Unregistered};

/// Result of routing a request. The JSON body of a response is in `State::body`.
#[derive(Debug)]
pub enum Outcome {
    /// The core has answered; this is the type of the response.
    Response(&'static str),
    /// The call ends with the gRPC status "unavailable". The body only counts for the metrics.
    Stopping,
    Delegated,
    /// Delegated to Python for authentication. The request is routed again when its sender is known.
    SenderRequired,
    /// The request needs a longer scan than one slice. It is routed again for this sender.
    Unfinished(Sender),
    /// The sender lacks a permission. Python builds the response.
    Denied(Denied),
}

/// Error codes of protocol/grpc.md section 1.2.
pub const INVALID_SERVER_STATUS: u32 = 300;
pub const UNREGISTERED: u32 = 301;
pub const INVALID_PARAMETER: u32 = 400;
pub const BAD_PAYLOAD: u32 = 502;
pub const OVER_THRESHOLD: u32 = 503;
const OK: u32 = 200;
const FAIL: u32 = 500;

/// The types of the requests that the core answers or may refuse, each with the type of its response.
pub const RESPONSE_TYPES: [(&str, &str); 13] = [
    ("ConfigBatchListenRequest", "ConfigChangeBatchListenResponse"),
    ("InstanceRequest", "InstanceResponse"),
    ("BatchInstanceRequest", "BatchInstanceResponse"),
    ("PersistentInstanceRequest", "InstanceResponse"),
    ("SubscribeServiceRequest", "SubscribeServiceResponse"),
    ("ServiceQueryRequest", "QueryServiceResponse"),
    ("ServiceListRequest", "ServiceListResponse"),
    ("NamingFuzzyWatchRequest", "NamingFuzzyWatchResponse"),
    ("ConfigFuzzyWatchRequest", "ConfigFuzzyWatchResponse"),
    ("ConfigQueryRequest", "ConfigQueryResponse"),
    ("ConfigPublishRequest", "ConfigPublishResponse"),
    ("ConfigRemoveRequest", "ConfigRemoveResponse"),
    ("LockOperationRequest", "LockOperationResponse"),
];

/// The response type for refusals of other requests. Every SDK can read it, and keeps its connection.
const NEUTRAL_RESPONSE: &str = "HealthCheckResponse";

/// Response types with the JSON members that some SDK needs even in a failure (protocol/grpc.md sections 4 and 5).
pub const FAILURE_FIELDS: [(&str, &str); 3] = [
    ("ConfigQueryResponse", r#""lastModified":0,"beta":false"#),
    ("ConfigChangeBatchListenResponse", r#""changedConfigs":[]"#),
    ("ServiceListResponse", r#""count":0,"serviceNames":[]"#),
];

/// One unary request of a connection.
pub(crate) struct Call<'a> {
    pub client: &'a Client,
    pub call: CallId,
    pub payload: &'a Payload<'a>,
    pub sender: Sender,
}

/// Show a new request to Python before it is routed. Return false if it is malformed.
pub(crate) fn show(state: &mut State, client: &Client, call: CallId, message: &Bytes) -> bool {
    let Ok(payload) = Payload::decode(message) else { return false };
    let sender = state.stores.access.grpc_sender(&payload, state.now_ms);
    let shown = Event::Grpc(describe(state, &Call { client, call, payload: &payload, sender }, message, None));
    state.events.push(Event::RequestShown(Box::new(shown)));
    true
}

/// Route one request. `sender` is known if the request was authenticated before.
pub(crate) fn route(
    state: &mut State,
    client: &Client,
    call: CallId,
    message: &Bytes,
    sender: Option<Sender>,
) -> Outcome {
    state.stores.settle();
    state.body.clear();
    let payload = match Payload::decode(message) {
        Ok(payload) => payload,
        Err(error) => {
            state.metrics.begin("", "");
            return error_response(state, FAIL, BAD_PAYLOAD, &error.to_string());
        }
    };
    state.metrics.begin("", payload.kind);
    let is_new = sender.is_none();
    let count_max = values_count_max(payload.kind);
    if has_more_values(payload.body, count_max) {
        let reason = format!("The request has more than {count_max} JSON values: send it in smaller parts.");
        return failure(state, response_type(payload.kind), INVALID_PARAMETER, &reason);
    }
    let sender = sender.unwrap_or_else(|| state.stores.access.grpc_sender(&payload, state.now_ms));
    let mut call = Call { client, call, payload: &payload, sender };
    if !state.stores.ready {
        // Only after this code does the Java client look for another member before it repeats a request.
        let code = if is_lock_renewal(&call) { UNREGISTERED } else { INVALID_SERVER_STATUS };
        return error_response(state, FAIL, code, "Server is starting, try again later.");
    }
    if payload.kind == "ServerCheckRequest" {
        if !state.stores.admits_clients {
            // After an error code, the Go client would wait here for up to 10 s. After a response, it would stay.
            error_response(state, FAIL, INVALID_SERVER_STATUS, "");
            return Outcome::Stopping;
        }
        return server_check(state, &call);
    }
    if !client.is_set_up {
        // After a restart of this node, clients reconnect and first send a health check without a setup. The Go and
        // Python clients take every code from 300 to 399 for a server that is starting, and Python 2.x would then never
        // send its setup again. So health checks get another code.
        let is_check = payload.kind == "HealthCheckRequest";
        if !is_check && matches!(state.unregistered, Unregistered::None) {
            state.unregistered = Unregistered::From(client.remote_ip.clone());
        }
        let code = if is_check { FAIL } else { UNREGISTERED };
        return error_response(state, FAIL, code, "Connection is unregistered.");
    }
    if payload.kind == "HealthCheckRequest" {
        return health_check(state, &call);
    }
    client.has_asked.store(true, Ordering::Relaxed);
    // A fuzzy watch is routed again for each slice of its scan.
    if state.has_request_limits()
        && (is_new || !payload.kind.ends_with("FuzzyWatchRequest"))
        && !is_lock_renewal(&call)
        && let Some(reason) = state.limit_request(&client.remote_ip, is_new, call.sender.required_name())
    {
        return failure(state, response_type(payload.kind), OVER_THRESHOLD, &reason);
    }
    if state.stores.access.is_new_connection_user(client.connection, &call.sender) {
        let access = &mut state.stores.write().access;
        if is_new {
            // A token that was revoked while this thread waited for the lock must not allow pushes again.
            call.sender = access.grpc_sender(&payload, state.now_ms);
        }
        access.set_connection_user(client.connection, &call.sender);
    }
    let mut denied = None;
    if !matches!(call.sender, Sender::Unknown) {
        match answer_locally(state, &call) {
            Some(Outcome::Denied(reason)) => denied = Some(reason),
            Some(outcome) => return outcome,
            None => {}
        }
        state.body.clear();
    }
    let request = describe(state, &call, message, denied);
    if matches!(call.sender, Sender::Unknown) {
        // Its token may be valid. A decision on its permissions would report it as refused.
        state.events.push(Event::Grpc(request));
        return Outcome::SenderRequired;
    }
    state.events.push(publications::delegate_grpc(state, &call, request));
    Outcome::Delegated
}

fn values_count_max(request_type: &str) -> usize {
    match request_type {
        "BatchInstanceRequest" | "ReleaseMcpServerRequest" => limits::BULK_VALUES_COUNT_MAX,
        _ => limits::JSON_VALUES_COUNT_MAX,
    }
}

/// Return whether a request renews a lock. The Java client stops renewing after one refusal, and loses its lock.
fn is_lock_renewal(call: &Call<'_>) -> bool {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct LockOperation<'a> {
        #[serde(borrow)]
        lock_operation_enum: Text<'a>,
    }
    call.payload.kind == "LockOperationRequest"
        && read::<LockOperation<'_>>(call).is_some_and(|request| &*request.lock_operation_enum == "RENEW")
}

/// Return the type for the refusal of a request. Clients take an `ErrorResponse` for a broken connection.
fn response_type(request_type: &str) -> &'static str {
    RESPONSE_TYPES
        .iter()
        .find(|(request, _)| *request == request_type)
        .map_or(NEUTRAL_RESPONSE, |(_, response)| response)
}

/// Add the trace context of the HTTP/2 headers to the request that was just delegated, unless it has its own.
pub(crate) fn add_trace_parent(state: &mut State, trace_parent: Option<&str>) {
    const NAME: &str = "traceparent";
    if let Some(trace_parent) = trace_parent
        && let Some(Event::Grpc(request)) = state.events.last_mut()
        && !request.headers.iter().any(|(name, _)| name == NAME)
    {
        request.headers.push(NAME, trace_parent);
    }
}

/// Answer a request in the core. Return `None` if it must be delegated to Python.
fn answer_locally(state: &mut State, call: &Call<'_>) -> Option<Outcome> {
    match call.payload.kind {
        "InstanceRequest" => Some(naming_grpc::instance(state, call)),
        "BatchInstanceRequest" => Some(naming_grpc::batch_instance(state, call)),
        "PersistentInstanceRequest" => Some(naming_grpc::persistent_instance(state, call)),
        "SubscribeServiceRequest" => Some(naming_grpc::subscribe_service(state, call)),
        "ServiceQueryRequest" => Some(naming_grpc::service_query(state, call)),
        "ServiceListRequest" => Some(naming_grpc::service_list(state, call)),
        "NamingFuzzyWatchRequest" => Some(fuzzy_grpc::fuzzy_watch(state, call, Watchable::Services)),
        "ConfigFuzzyWatchRequest" => Some(fuzzy_grpc::fuzzy_watch(state, call, Watchable::Configs)),
        "ConfigQueryRequest" => config_grpc::query(state, call),
        "ConfigBatchListenRequest" => Some(config_grpc::batch_listen(state, call)),
        _ => None,
    }
}

impl Credentials for Payload<'_> {
    fn token(&self) -> Option<&str> {
        self.header("accessToken").or_else(|| self.header("Authorization").and_then(bearer))
    }

    fn has_others(&self) -> bool {
        ["password", "Authorization"].into_iter().any(|name| self.header(name).is_some())
    }
}

impl Source for Call<'_> {
    fn address(&self, proxies: &Networks) -> &str {
        self.client.address(proxies)
    }

    fn application(&self) -> &str {
        let mut names = ["app", "Client-AppName"].into_iter().filter_map(|name| self.payload.header(name));
        if self.client.application().is_empty()
            && let Some(name) = names.find(|name| is_app_name(name) && name.len() <= limits::REFUSAL_TEXT_BYTES_MAX)
        {
            self.client.request_app.get_or_init(|| name.into());
        }
        self.client.application()
    }
}

/// Return the request for Python.
fn describe(state: &State, call: &Call<'_>, message: &Bytes, denied: Option<Denied>) -> GrpcRequest {
    let payload = call.payload;
    let client = call.client;
    GrpcRequest {
        connection: client.connection,
        call: call.call,
        connection_id: client.connection_id.to_string(),
        kind: payload.kind.to_owned(),
        headers: Pairs::copy(payload.headers.iter().copied()),
        body: message.slice_ref(payload.body),
        is_from_tool: client.is_command(),
        client_ip: call.client_ip().to_owned(),
        remote_ip: client.remote_ip.to_string(),
        authorized: !matches!(call.sender, Sender::Unknown),
        user: call.sender.name().map(str::to_owned),
        denied: denied.map(|denied| denied.to_string()),
        asker: state.stores.asker(&call.sender, call),
    }
}

/// Name of the tag in the request headers and in the labels of the setup request.
const TAG: &str = "Vipserver-Tag";

impl Call<'_> {
    /// # Errors
    /// The sender lacks the permission.
    pub fn check(&self, state: &State, action: Action, resource: Resource<'_>) -> Result<(), Denied> {
        state.stores.decide((&self.sender, self), action, resource, Some(state.now_ms))
    }

    /// Return the ip that the client reports with this request, else with its setup.
    pub fn client_ip(&self) -> &str {
        if self.payload.client_ip.is_empty() { self.client.client_ip() } else { self.payload.client_ip }
    }

    /// Return the client attributes that the rules of gray releases use.
    pub fn client_context(&self) -> ClientContext<'_> {
        let tag = self.payload.header(TAG).or_else(|| self.client.labels.get(TAG)).filter(|tag| !tag.is_empty());
        ClientContext { ip: self.client.client_ip(), tag, labels: Some(&self.client.labels) }
    }
}

/// A request of which only the id is used.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Plain<'a> {
    #[serde(borrow)]
    request_id: Option<Text<'a>>,
}

fn server_check(state: &mut State, call: &Call<'_>) -> Outcome {
    let request: Plain<'_> = serde_json::from_slice(call.payload.body).unwrap_or_default();
    open_ok(&mut state.body, request.request_id.as_deref(), None);
    state.body.extend_from_slice(b",\"connectionId\":");
    json_string(&mut state.body, &call.client.connection_id);
    state.body.extend_from_slice(b",\"supportAbilityNegotiation\":true");
    close_ok(&mut state.body);
    Outcome::Response("ServerCheckResponse")
}

fn health_check(state: &mut State, call: &Call<'_>) -> Outcome {
    let request: Plain<'_> = serde_json::from_slice(call.payload.body).unwrap_or_default();
    open_ok(&mut state.body, request.request_id.as_deref(), None);
    close_ok(&mut state.body);
    Outcome::Response("HealthCheckResponse")
}

/// The setup request, which clients send first on their stream (protocol/grpc.md section 2).
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct ConnectionSetup<'a> {
    #[serde(borrow)]
    pub client_version: Option<Text<'a>>,
    #[serde(borrow)]
    pub tenant: Option<Text<'a>>,
    #[serde(borrow)]
    pub labels: Option<BTreeMap<Text<'a>, Option<Text<'a>>>>,
    /// Only its presence matters: clients that send it wait for the server's table.
    pub ability_table: Option<serde::de::IgnoredAny>,
}

/// A client's response to a push. Only the result code counts, because Go does not set `success` (section 2.2).
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct Acknowledgement<'a> {
    #[serde(borrow)]
    pub request_id: Option<Text<'a>>,
    #[serde(deserialize_with = "super::scalar::number")]
    pub result_code: Option<f64>,
}

/// Begin a successful response: `{"resultCode":200,"errorCode":0[,"message":..][,"requestId":..]`. Finish it with
/// `close_ok`.
pub(crate) fn open_ok(body: &mut Vec<u8>, request_id: Option<&str>, message: Option<&str>) {
    body.extend_from_slice(b"{\"resultCode\":200,\"errorCode\":0");
    if let Some(message) = message {
        body.extend_from_slice(b",\"message\":");
        json_string(body, message);
    }
    if let Some(request_id) = request_id {
        body.extend_from_slice(b",\"requestId\":");
        json_string(body, request_id);
    }
}

pub(crate) fn close_ok(body: &mut Vec<u8>) {
    body.extend_from_slice(b",\"success\":true}");
}

/// Respond with an error in the response type of the request.
pub(crate) fn failure(state: &mut State, kind: &'static str, error_code: u32, message: &str) -> Outcome {
    let fields = FAILURE_FIELDS.iter().find(|(response, _)| *response == kind).map(|(_, fields)| *fields);
    write_failure(&mut state.body, FAIL, error_code, message, fields);
    Outcome::Response(kind)
}

/// Respond with an error from outside a handler (protocol/grpc.md section 1.2, last paragraph).
pub(crate) fn error_response(state: &mut State, result_code: u32, error_code: u32, message: &str) -> Outcome {
    write_failure(&mut state.body, result_code, error_code, message, None);
    Outcome::Response("ErrorResponse")
}

/// Parse the body of a request. Return `None` if it is not a JSON object of this type.
pub(crate) fn read<'a, T: Deserialize<'a>>(call: &Call<'a>) -> Option<T> {
    let body = call.payload.body;
    // serde also accepts an array with the fields in order, which the protocol does not allow.
    if body.trim_ascii_start().first() != Some(&b'{') {
        return None;
    }
    // One UTF-8 check of the whole body is cheaper than one per string.
    serde_json::from_str(std::str::from_utf8(body).ok()?).ok()
}

/// Respond to a body that is not valid JSON of the request's type (protocol/answers, "malformed JSON").
pub(crate) fn malformed(state: &mut State) -> Outcome {
    error_response(state, FAIL, BAD_PAYLOAD, "errCode: 101, errMsg: Nacos deserialize failed.  ")
}

fn write_failure(body: &mut Vec<u8>, result_code: u32, error_code: u32, message: &str, fields: Option<&str>) {
    debug_assert_ne!(result_code, OK);
    body.clear();
    body.extend_from_slice(b"{\"resultCode\":");
    body.extend_from_slice(itoa::Buffer::new().format(result_code).as_bytes());
    body.extend_from_slice(b",\"errorCode\":");
    body.extend_from_slice(itoa::Buffer::new().format(error_code).as_bytes());
    body.extend_from_slice(b",\"message\":");
    json_string(body, message);
    if let Some(fields) = fields {
        body.push(b',');
        body.extend_from_slice(fields.as_bytes());
    }
    body.extend_from_slice(b",\"success\":false}");
}
