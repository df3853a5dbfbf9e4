//! One client connection: the protocol engine that reads its bytes, and the requests and responses between engine and
//! router.

use std::sync::atomic::Ordering;

use super::encryption::Session;
use super::grpc_connection::GrpcConnection;
use crate::grpc::{SharedMessage, Status};
use crate::http1::{Http1, Refusal, Step};
use crate::registry::Registry;
use crate::registry::history::Reason;
use crate::serve::clients::Client;
use crate::serve::metrics::{Unanswered, grpc_status, http_status};
use crate::serve::rights::Sender;
use crate::serve::routing::http;
use crate::serve::routing::http::{Outcome as HttpOutcome, RoutingContext};
use crate::serve::routing::responses::Head;
use crate::serve::{CallId, ConnectionId, Load, State};
use crate::{gzip, limits};

/// First bytes of HTTP/2 with prior knowledge (RFC 9113 section 3.4). No HTTP/1.1 method is called PRI.
const HTTP2_PREFACE_START: &[u8] = b"PRI ";

const OVER_INPUT_LIMIT: Refusal =
    Refusal { status: 503, message: "the server has reached its limit for unanswered input, please try again later" };

/// The port at which a connection has arrived.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Port {
    /// HTTP/1.1 and gRPC.
    Main,
    Grpc,
    /// HTTP/1.1 without the routes of applications.
    Console,
}

/// The driver that writes a connection's output.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Owner {
    /// The reactor, with its key for the connection.
    Reactor(usize),
    Streams,
}

#[derive(Debug)]
pub(crate) struct Connection {
    pub id: ConnectionId,
    pub owner: Owner,
    pub last_active_ms: u64,
    /// Time since which output has been waiting without the peer taking any of it.
    pub output_since_ms: u64,
    /// The driver has been notified that there is output.
    pub is_dirty: bool,
    pub is_closing: bool,
    /// Why its instances leave when it ends.
    pub end_reason: Reason,
    /// The part of the hub's `input_bytes` that belongs to this connection.
    pub counted_bytes: usize,
    /// Its unsent output as the totals count it: in its own buffers, and in shared ones.
    pub counted_output: (usize, usize),
    pub load: Load,
    remote_ip: Box<str>,
    remote_port: u16,
    port: Port,
    engine: Engine,
    /// Set if the client speaks TLS: encrypts the output of the engine.
    pub(crate) tls: Option<Box<Session>>,
}

#[derive(Debug)]
enum Engine {
    /// Too few bytes to detect the protocol.
    Unknown {
        first: Vec<u8>,
        output: Vec<u8>,
    },
    Http(Box<HttpConnection>),
    Grpc(Box<GrpcConnection>),
}

#[derive(Debug)]
struct HttpConnection {
    engine: Http1,
    output: Vec<u8>,
    call: CallId,
    waits_for: WaitsFor,
    unanswered: Option<Unanswered>,
    /// Status of a response in parts.
    status: u16,
    /// The peer has closed its side and will send no more.
    has_ended: bool,
    /// The peer has closed its side, but its input may not be read to the end yet.
    has_hung_up: bool,
    /// Further requests wait until the output is written.
    is_held_back: bool,
}

/// The event that a connection waits for before it handles its next request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum WaitsFor {
    Nothing,
    /// The response to the current request.
    Response,
    /// A config change (long poll).
    Change,
}

impl Engine {
    fn output(&mut self) -> &mut Vec<u8> {
        match self {
            Self::Unknown { output, .. } => output,
            Self::Http(inner) => &mut inner.output,
            Self::Grpc(inner) => inner.engine.output(),
        }
    }
}

impl Connection {
    pub fn new(id: ConnectionId, owner: Owner, (remote_ip, remote_port): (&str, u16), port: Port, now_ms: u64) -> Self {
        Self {
            id,
            owner,
            last_active_ms: now_ms,
            output_since_ms: now_ms,
            is_dirty: false,
            is_closing: false,
            end_reason: Reason::ConnectionClosed,
            counted_bytes: 0,
            counted_output: (0, 0),
            load: Load::default(),
            remote_ip: remote_ip.into(),
            remote_port,
            port,
            engine: Engine::Unknown { first: Vec::new(), output: Vec::new() },
            tls: None,
        }
    }

    pub fn feed(&mut self, bytes: &[u8], state: &mut State) {
        let Some(first) = bytes.first() else { return };
        if self.is_closing || (self.is_new() && !self.begin(*first, state)) {
            return;
        }
        if self.tls.is_some() { self.feed_encrypted(bytes, state) } else { self.feed_plain(bytes, state) }
    }

    fn is_new(&self) -> bool {
        self.tls.is_none() && matches!(&self.engine, Engine::Unknown { first, .. } if first.is_empty())
    }

    pub(crate) fn feed_plain(&mut self, bytes: &[u8], state: &mut State) {
        match &mut self.engine {
            Engine::Unknown { .. } => self.detect_protocol(bytes, state),
            Engine::Http(inner) => {
                self.last_active_ms = state.now_ms;
                inner.engine.feed(bytes);
                self.drive_http(state);
            }
            Engine::Grpc(inner) => {
                inner.engine.feed(bytes);
                self.drive_grpc(state);
            }
        }
    }

    /// Return the number of unanswered input bytes.
    pub fn input_bytes(&self) -> usize {
        match &self.engine {
            Engine::Unknown { first, .. } => first.len(),
            Engine::Http(inner) => inner.engine.buffered(),
            Engine::Grpc(inner) => inner.engine.partial_bytes() + inner.deferred_bytes,
        }
    }

    /// The global input limit is exceeded: close this connection if it has a large partial request.
    pub fn close_if_over_budget(&mut self, state: &mut State) {
        if self.is_waiting() || self.input_bytes() <= limits::INPUT_SMALL_BYTES {
            return;
        }
        if let Engine::Http(inner) = &mut self.engine {
            inner.engine.refuse(&mut inner.output, OVER_INPUT_LIMIT);
        }
        self.close(state);
    }

    /// Detect from the first bytes whether the client speaks HTTP/1.1 or HTTP/2 with prior knowledge.
    fn detect_protocol(&mut self, bytes: &[u8], state: &mut State) {
        let Engine::Unknown { first, output } = &mut self.engine else { return };
        first.extend_from_slice(bytes);
        let compared = first.len().min(HTTP2_PREFACE_START.len());
        let first = if self.port == Port::Console || first[..compared] != HTTP2_PREFACE_START[..compared] {
            if self.port == Port::Grpc {
                output.extend_from_slice(
                    b"HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain;charset=UTF-8\r\nConnection: close\r\n\
                      Content-Length: 86\r\n\r\nThis port speaks gRPC (HTTP/2 with prior knowledge). HTTP is on the \
                      port 1000 below.\r\n",
                );
                self.is_closing = true;
                return;
            }
            let first = std::mem::take(first);
            self.engine = Engine::Http(Box::new(HttpConnection::new()));
            first
        } else if compared == HTTP2_PREFACE_START.len() {
            let first = std::mem::take(first);
            let inner = GrpcConnection::new(self.id, (&self.remote_ip, self.remote_port), state.now_ms);
            self.engine = Engine::Grpc(Box::new(inner));
            first
        } else {
            return;
        };
        self.feed_plain(&first, state);
    }

    fn drive_http(&mut self, state: &mut State) {
        let Engine::Http(inner) = &mut self.engine else { return };
        inner.engine.set_date(state.date_header.date(state.now_ms));
        while inner.waits_for == WaitsFor::Nothing && !inner.engine.wants_close() {
            inner.is_held_back = inner.output.len() > limits::OUTPUT_HIGH_WATER_BYTES && inner.engine.buffered() > 0;
            if inner.is_held_back {
                break;
            }
            match inner.engine.poll(&mut inner.output) {
                Step::NeedMore => break,
                Step::Refused(refusal) => {
                    state.metrics.refuse(refusal.status);
                    break;
                }
                Step::Ready => {
                    inner.call = inner.call.wrapping_add(1);
                    inner.engine.close_after_response(!state.stores.keeps_alive);
                    let context = if state.shows_traffic { RoutingContext::Unseen } else { RoutingContext::New };
                    let outcome = http::route(
                        state,
                        self.id,
                        inner.call,
                        (&self.remote_ip, self.port, self.tls.is_some()),
                        &inner.engine.request(),
                        context,
                    );
                    inner.take(outcome, state);
                }
            }
        }
    }

    fn drive_grpc(&mut self, state: &mut State) {
        let Engine::Grpc(inner) = &mut self.engine else { return };
        let (was_active, has_ended) = inner.drive(state);
        if was_active {
            self.last_active_ms = state.now_ms;
        }
        self.is_closing |= has_ended;
    }

    /// Handle the end of the peer's input. `close` and `shutdown` send the same FIN, so the peer may still read: a
    /// response that is being produced is still sent (RFC 9112 section 9.6). Long polls are closed at once, because
    /// clients do not half-close a connection and then wait for 30 s. nginx and Go's server treat every request like
    /// that.
    pub fn end_of_input(&mut self, state: &mut State) {
        match &mut self.engine {
            Engine::Http(inner) if inner.waits_for == WaitsFor::Response || inner.is_held_back => {
                inner.has_ended = true;
                return;
            }
            Engine::Grpc(inner) => {
                inner.engine.closed_by_peer();
                self.drive_grpc(state);
            }
            _ => {}
        }
        self.is_closing = true;
    }

    /// Close the connection at once and discard its output.
    pub fn abort(&mut self) {
        self.end_reason = Reason::ConnectionDropped;
        self.tls = None;
        *self.output() = Vec::new();
        match &mut self.engine {
            Engine::Http(inner) => {
                // A response that is on its way must not follow, least of all without encryption.
                (inner.call, inner.is_held_back) = (inner.call.wrapping_add(1), false);
            }
            Engine::Grpc(inner) => {
                inner.forget_deferred();
                inner.engine.abort();
            }
            Engine::Unknown { .. } => {}
        }
        self.is_closing = true;
        self.is_dirty = false;
    }

    /// Close the connection after the bytes in its output, without the rest of their message.
    pub fn close_after_output(&mut self) {
        if let Engine::Grpc(inner) = &mut self.engine {
            let output = std::mem::take(inner.engine.output());
            inner.engine.abort();
            *inner.engine.output() = output;
        }
        self.is_closing = true;
    }

    /// Close the connection after its output is written.
    pub fn close(&mut self, state: &mut State) {
        if let Engine::Grpc(inner) = &mut self.engine {
            if let Some(stream) = inner.stream.take() {
                inner.engine.finish(stream, Status::OK);
            }
            inner.engine.go_away();
            self.drive_grpc(state);
        }
        self.is_closing = true;
    }

    /// End the stream of a gRPC client with an error. If it has no stream, end the connection after its last open call.
    pub fn dismiss(&mut self, state: &mut State) {
        let Engine::Grpc(inner) = &mut self.engine else { return };
        match inner.stream.take() {
            Some(stream) => inner.engine.finish(stream, Status::new(Status::UNAVAILABLE, "the server is stopping")),
            None => inner.engine.go_away(),
        }
        self.drive_grpc(state);
    }

    /// Return whether a request waits for its response.
    pub fn has_open_request(&self) -> bool {
        self.is_waiting()
            || matches!(&self.engine, Engine::Grpc(inner) if !inner.unanswered.is_empty() || !inner.pending.is_empty())
    }

    /// Return whether a request waits for its response, or a gRPC request arrived within the last `quiet_ms`.
    pub fn is_requesting(&self, now_ms: u64, quiet_ms: u64) -> bool {
        self.has_open_request()
            || matches!(&self.engine, Engine::Grpc(inner) if now_ms.saturating_sub(inner.last_request_ms) < quiet_ms)
    }

    pub fn reply_http(&mut self, state: &mut State, call: CallId, status: u16, headers: &[(&str, &str)], body: &[u8]) {
        let Some(inner) = self.take_waiting(state, call, status) else { return };
        inner.engine.respond(&mut inner.output, status, headers, body);
        self.drive_http(state);
    }

    pub fn note_hang_up(&mut self) {
        if let Engine::Http(inner) = &mut self.engine {
            inner.has_hung_up = true;
        }
    }

    /// Return whether the request waits for its response, and the peer has not ended its input.
    pub fn is_awaited(&mut self, call: CallId) -> bool {
        self.waiting(call).is_some_and(|inner| !inner.has_ended && !inner.has_hung_up)
    }

    /// Begin a response in parts. Return false if the request is no longer waiting.
    pub fn begin_http(&mut self, call: CallId, status: u16, headers: &[(&str, &str)]) -> bool {
        let Some(inner) = self.waiting(call) else { return false };
        inner.status = status;
        inner.engine.respond_begin(&mut inner.output, status, headers);
        true
    }

    /// Send the next part of a response, or end it with `None`. Return the number of unwritten output bytes, or `None`
    /// if the request is no longer waiting.
    pub fn continue_http(&mut self, state: &mut State, call: CallId, part: Option<&[u8]>) -> Option<usize> {
        let inner = self.waiting(call)?;
        match part {
            Some(part) => inner.engine.respond_part(&mut inner.output, part),
            None => {
                inner.engine.respond_end(&mut inner.output);
                inner.finish(state, inner.status);
                self.drive_http(state);
            }
        }
        Some(self.output().len())
    }

    /// Like `reply_http`, with a head built by the core and the body in `state.body`.
    pub fn reply_http_head(&mut self, state: &mut State, call: CallId, head: &Head) {
        let Some(inner) = self.take_waiting(state, call, http_status(head.as_bytes())) else { return };
        inner.respond(state, head);
        self.drive_http(state);
    }

    /// Like `reply_http`, with a serialized head.
    pub fn reply_raw(&mut self, state: &mut State, call: CallId, head: &[u8], body: &[u8]) {
        let Some(inner) = self.take_waiting(state, call, http_status(head)) else { return };
        inner.engine.respond_raw(&mut inner.output, head, &[body]);
        self.drive_http(state);
    }

    /// Mark a waiting request as answered, and return its connection state.
    fn take_waiting(&mut self, state: &mut State, call: CallId, status: u16) -> Option<&mut HttpConnection> {
        let inner = self.waiting(call)?;
        inner.engine.set_date(state.date_header.date(state.now_ms));
        inner.engine.close_after_response(!state.stores.keeps_alive);
        inner.finish(state, status);
        Some(inner)
    }

    fn waiting(&mut self, call: CallId) -> Option<&mut HttpConnection> {
        let Engine::Http(inner) = &mut self.engine else { return None };
        (inner.waits_for != WaitsFor::Nothing && inner.call == call).then_some(&mut **inner)
    }

    pub fn reply_grpc(&mut self, state: &mut State, call: CallId, kind: &str, body: &[u8]) {
        let Engine::Grpc(inner) = &mut self.engine else { return };
        inner.pending.remove(&call);
        if let Some(unanswered) = inner.unanswered.remove(&call) {
            state.metrics.finish(Some(unanswered), grpc_status(body));
        }
        inner.reply((&mut state.damages, &mut state.gzip), call, kind, body);
        self.drive_grpc(state);
    }

    /// Resume a pending request. `None`: its sender is not authenticated yet.
    pub fn proceed(&mut self, state: &mut State, call: CallId, sender: Option<Sender>) {
        match &mut self.engine {
            Engine::Http(_) => {
                self.route_again(state, call, sender.map_or(RoutingContext::New, RoutingContext::Authenticated));
            }
            Engine::Grpc(inner) => {
                if let Some(message) = inner.pending.remove(&call) {
                    inner.answer_request(state, call, &message, sender);
                    self.drive_grpc(state);
                }
            }
            Engine::Unknown { .. } => {}
        }
    }

    /// Handle a request on this node although another node owns the instance address.
    pub fn handle_locally(&mut self, state: &mut State, call: CallId) {
        self.route_again(state, call, RoutingContext::Local);
    }

    fn route_again(&mut self, state: &mut State, call: CallId, context: RoutingContext) {
        let Engine::Http(inner) = &mut self.engine else { return };
        if inner.waits_for != WaitsFor::Response || inner.call != call {
            return;
        }
        inner.waits_for = WaitsFor::Nothing;
        let source = (&*self.remote_ip, self.port, self.tls.is_some());
        let outcome = http::route(state, self.id, call, source, &inner.engine.request(), context);
        inner.take(outcome, state);
        self.drive_http(state);
    }

    /// Send a push on the stream. Return false if there is no stream.
    pub fn push(&mut self, state: &mut State, kind: &str, body: &[u8]) -> bool {
        let Engine::Grpc(inner) = &mut self.engine else { return false };
        let Some(stream) = inner.stream else { return false };
        inner.engine.send_payload(stream, kind, &[body]);
        self.drive_grpc(state);
        true
    }

    /// Like `push`, for a message that is encoded already.
    pub fn push_shared(&mut self, state: &mut State, message: &SharedMessage) -> bool {
        let Engine::Grpc(inner) = &mut self.engine else { return false };
        let Some(stream) = inner.stream else { return false };
        inner.engine.send_shared(stream, message);
        self.drive_grpc(state);
        true
    }

    /// Return whether pushes may be compressed, or `None` if there is no stream.
    pub fn stream_accepts_gzip(&self) -> Option<bool> {
        let Engine::Grpc(inner) = &self.engine else { return None };
        Some(inner.engine.accepts_gzip(inner.stream?))
    }

    /// Return the client if this is a gRPC connection that was set up.
    pub fn client(&self) -> Option<&Client> {
        match &self.engine {
            Engine::Grpc(inner) => Some(&*inner.client).filter(|client| client.is_set_up),
            _ => None,
        }
    }

    pub fn is_grpc(&self) -> bool {
        matches!(self.engine, Engine::Grpc(_))
    }

    /// Return whether an HTTP request is waiting for its response.
    pub fn is_waiting(&self) -> bool {
        matches!(&self.engine, Engine::Http(inner) if inner.waits_for != WaitsFor::Nothing)
    }

    /// Return whether the client waits in a long poll.
    pub fn is_long_polling(&self) -> bool {
        matches!(&self.engine, Engine::Http(inner) if inner.waits_for == WaitsFor::Change)
    }

    /// Return the bytes for the client.
    pub fn output(&mut self) -> &mut Vec<u8> {
        match &mut self.tls {
            Some(session) => session.output(),
            None => self.engine.output(),
        }
    }

    /// Return the output that is not encrypted yet.
    pub fn plain_output(&mut self) -> &mut Vec<u8> {
        self.engine.output()
    }

    /// Encrypt the output of the engine if the client speaks TLS.
    pub fn encrypt(&mut self) {
        let wants_close = self.tls.is_some() && self.wants_close();
        let Some(session) = &mut self.tls else { return };
        let output = self.engine.output();
        session.send(output);
        output.clear();
        output.shrink_to(limits::IDLE_BUFFER_BYTES);
        if wants_close {
            session.close();
        }
        if let Engine::Grpc(inner) = &mut self.engine {
            inner.engine.limit_output(limits::OUTPUT_AHEAD_BYTES.saturating_sub(session.output().len()));
        }
    }

    pub fn remote_ip(&self) -> &str {
        &self.remote_ip
    }

    /// Return the number of output bytes that the driver has not taken, including data held back by flow control.
    pub fn queued_bytes(&mut self) -> usize {
        let (own_bytes, shared_bytes) = self.unsent_bytes();
        own_bytes + shared_bytes
    }

    /// Return the parts of `queued_bytes` that are in buffers of this connection, and in shared ones.
    pub fn unsent_bytes(&mut self) -> (usize, usize) {
        let (queued_bytes, shared_bytes) = match &self.engine {
            Engine::Grpc(inner) => (inner.engine.queued_bytes(), inner.engine.shared_bytes()),
            _ => (0, 0),
        };
        (queued_bytes - shared_bytes + self.output().len(), shared_bytes)
    }

    /// Return whether a push waits for the client's window, or the socket takes no more.
    pub fn has_unsent_pushes(&mut self) -> bool {
        self.unsent_bytes().1 > 0 || !self.output().is_empty()
    }

    /// Return whether requests that have arrived wait until the output is written.
    pub fn has_held_back_requests(&self) -> bool {
        matches!(&self.engine, Engine::Http(inner) if inner.is_held_back)
    }

    /// Return whether the connection must close after the current output.
    pub fn wants_close(&self) -> bool {
        self.is_closing || matches!(&self.engine, Engine::Http(inner) if inner.wants_close())
    }

    /// Return whether the peer may still be sending a rejected request.
    pub fn was_refused(&self) -> bool {
        match &self.engine {
            Engine::Unknown { .. } => self.is_closing,
            Engine::Http(inner) => inner.engine.was_refused(),
            Engine::Grpc(_) => false,
        }
    }

    /// Return whether flow control or the size of the output holds back more of it.
    pub fn has_held_back_output(&self) -> bool {
        matches!(&self.engine, Engine::Grpc(inner) if inner.engine.queued_bytes() > 0) || self.has_held_back_requests()
    }

    /// Move the timeouts of an idle connection by `by_ms`.
    pub fn postpone_timeouts(&mut self, by_ms: i64) {
        self.last_active_ms = self.last_active_ms.saturating_add_signed(by_ms);
        if let Engine::Grpc(inner) = &self.engine {
            inner.client.last_active_ms.store(self.last_active_ms, Ordering::Relaxed);
        }
    }

    /// The driver took output: let the engine produce more if it was waiting for space.
    pub fn output_taken(&mut self, state: &mut State) {
        if let Engine::Grpc(inner) = &mut self.engine {
            inner.engine.limit_output(limits::OUTPUT_AHEAD_BYTES);
            inner.engine.refill();
            self.drive_grpc(state);
        } else if !self.is_closing {
            self.drive_http(state);
        }
    }

    /// Drop subscriptions, listeners and watches of the connection, and its publications unless the client is moving to
    /// another node.
    pub fn release_resources(&self, state: &mut State) {
        if let Engine::Grpc(inner) = &self.engine {
            let (stores, now_ms) = (state.stores.write(), state.now_ms);
            stores.note_sightings(&inner.client, now_ms);
            let close = |registry: &mut Registry| registry.close_connection(self.id, now_ms);
            if stores.registry.distro_is_stopping() {
                close(&mut stores.registry);
            } else {
                stores.registry.recorded(inner.client.actor(self.end_reason), now_ms, close);
            }
            stores.registry.drop_subscriber(self.id);
            stores.registry.drop_watcher(self.id);
            stores.configs.drop_listener(self.id);
            stores.configs.drop_watcher(self.id);
            stores.access.forget_connection_user(self.id);
            stores.clients.remove(self.id);
        }
    }
}

impl HttpConnection {
    fn new() -> Self {
        Self {
            engine: Http1::new(),
            output: Vec::new(),
            call: 0,
            waits_for: WaitsFor::Nothing,
            unanswered: None,
            status: 0,
            has_ended: false,
            has_hung_up: false,
            is_held_back: false,
        }
    }

    fn wants_close(&self) -> bool {
        match self.waits_for {
            WaitsFor::Nothing => (self.has_ended && !self.is_held_back) || self.engine.wants_close(),
            WaitsFor::Response => false,
            WaitsFor::Change => self.has_ended,
        }
    }

    /// Respond with the body in `state.body`, compressed if it is large and the client takes that.
    fn respond(&mut self, state: &mut State, head: &Head) {
        // Clients in several languages copied a header with `sdch` from the Java client, although Nacos does not
        // compress. Not all of them can inflate.
        let is_accepted = |list: &str| gzip::is_accepted(list.as_bytes()) && !list.contains("sdch");
        let is_compressed = gzip::Cache::is_worthwhile(state.body.len())
            && !state.shows_traffic
            && self.engine.request().header("accept-encoding").is_some_and(is_accepted);
        if is_compressed {
            let head = [head.as_bytes(), b"Content-Encoding: gzip\r\nVary: Accept-Encoding\r\n"].concat();
            self.engine.respond_raw(&mut self.output, &head, &[&state.gzip.compress(b"", &state.body)]);
        } else {
            self.engine.respond_raw(&mut self.output, head.as_bytes(), &[&state.body]);
        }
    }

    /// Count the request that was waiting. Long polls were counted when they began to wait.
    fn finish(&mut self, state: &mut State, status: u16) {
        self.waits_for = WaitsFor::Nothing;
        if let Some(unanswered) = self.unanswered.take() {
            state.metrics.finish(Some(unanswered), status);
        }
    }

    fn take(&mut self, outcome: HttpOutcome, state: &mut State) {
        match outcome {
            HttpOutcome::Response(head) => {
                state.metrics.finish(self.unanswered.take(), http_status(head.as_bytes()));
                self.respond(state, &head);
            }
            HttpOutcome::Delegated => {
                self.waits_for = WaitsFor::Response;
                self.unanswered.get_or_insert_with(|| state.metrics.postpone());
            }
            HttpOutcome::LongPolling => {
                self.waits_for = WaitsFor::Change;
                state.metrics.finish(self.unanswered.take(), 200);
            }
            HttpOutcome::Denied(_) => unreachable!("the router delegates denied requests"),
        }
    }
}
