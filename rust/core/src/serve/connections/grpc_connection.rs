//! The gRPC side of a client connection: its requests, its setup and its stream for pushes.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use hashbrown::HashMap;

use super::traffic::Damages;
use crate::configs::Labels;
use crate::grpc::payload::Payload;
use crate::grpc::{Grpc, GrpcEvent, Method, Status};
use crate::serve::clients::Client;
use crate::serve::event::{ConnectionReady, Event};
use crate::serve::metrics::{Unanswered, grpc_status};
use crate::serve::rights::Sender;
use crate::serve::routing::grpc;
use crate::serve::routing::grpc::{Acknowledgement, ConnectionSetup, Outcome as GrpcOutcome};
use crate::serve::{CallId, ConnectionId, Pairs, State, has_more_values};
use crate::{gzip, limits};

/// The only acknowledgement of a push whose body is passed to Python.
const METRICS_RESPONSE: &str = "ClientConfigMetricResponse";
/// Label with the application name of a client, and the name if the label is missing.
const APP_LABEL: &str = "AppName";

#[derive(Debug)]
pub(crate) struct GrpcConnection {
    pub engine: Grpc,
    /// Shared with the list of all clients after the setup.
    pub client: Arc<Client>,
    /// The call that carries the pushes.
    pub stream: Option<CallId>,
    /// Requests that wait for authentication or for the next slice of a long scan.
    pub pending: HashMap<CallId, Bytes>,
    pub unanswered: HashMap<CallId, Unanswered>,
    /// Requests that wait until the client has taken earlier responses, and their total size.
    deferred: VecDeque<(CallId, Bytes)>,
    pub deferred_bytes: usize,
    /// When the last request arrived. The acknowledgement of a push is none.
    pub last_request_ms: u64,
}

impl GrpcConnection {
    pub fn new(connection: ConnectionId, (remote_ip, remote_port): (&str, u16), now_ms: u64) -> Self {
        let mut engine = Grpc::new();
        engine.limit_output(limits::OUTPUT_AHEAD_BYTES);
        Self {
            engine,
            client: Arc::new(Client {
                connection,
                connection_id: format!("{now_ms}_{remote_ip}_{remote_port}").into(),
                is_set_up: false,
                remote_ip: remote_ip.into(),
                remote_port,
                declared_ip: Box::default(),
                version: Box::default(),
                app: Box::default(),
                labels: Arc::default(),
                last_active_ms: AtomicU64::new(now_ms),
                first_service: OnceLock::new(),
                dubbo_application: OnceLock::new(),
                has_asked: false.into(),
                request_app: OnceLock::new(),
            }),
            stream: None,
            pending: HashMap::new(),
            unanswered: HashMap::new(),
            deferred: VecDeque::new(),
            deferred_bytes: 0,
            last_request_ms: now_ms,
        }
    }

    /// Handle the events of the engine. Return whether there were any, and whether the connection has ended.
    pub fn drive(&mut self, state: &mut State) -> (bool, bool) {
        while !self.has_much_output()
            && let Some((call, message)) = self.deferred.pop_front()
        {
            self.deferred_bytes -= message.len();
            self.take_request(state, call, message);
        }
        let (mut was_active, mut has_ended) = (false, false);
        let mut events = std::mem::take(&mut state.grpc_events);
        loop {
            self.engine.poll(&mut events);
            if events.is_empty() {
                break;
            }
            was_active = true;
            self.client.last_active_ms.store(state.now_ms, Ordering::Relaxed);
            for event in events.drain(..) {
                match event {
                    GrpcEvent::Message { call, method: Method::Request, message } => {
                        state.requests.grpc += 1;
                        self.last_request_ms = state.now_ms;
                        if self.has_much_output() || !self.deferred.is_empty() {
                            self.deferred_bytes += message.len();
                            self.deferred.push_back((call, message));
                        } else {
                            self.take_request(state, call, message);
                        }
                    }
                    GrpcEvent::Message { call, method: Method::BiRequestStream, message } => {
                        self.take_stream_message(state, call, &message);
                    }
                    GrpcEvent::HalfClosed { call } | GrpcEvent::Gone { call } => has_ended |= self.end_call(call),
                    GrpcEvent::Closed { .. } => self.forget_deferred(),
                }
            }
        }
        state.grpc_events = events;
        (was_active, has_ended || self.engine.is_closed())
    }

    /// Forget a call that the client has ended. Return whether it was the stream.
    fn end_call(&mut self, call: CallId) -> bool {
        self.pending.remove(&call);
        self.unanswered.remove(&call);
        if let Some(at) = self.deferred.iter().position(|(deferred, _)| *deferred == call) {
            self.deferred_bytes -= self.deferred.remove(at).map_or(0, |(_, message)| message.len());
        }
        // Finish the call on our side too. This has no effect if it is already gone.
        self.engine.finish(call, Status::OK);
        // The end of the stream ends the client (protocol/grpc.md section 2, step 6).
        let was_stream = self.stream.take_if(|stream| *stream == call).is_some();
        if was_stream {
            self.engine.go_away();
        }
        was_stream
    }

    pub fn forget_deferred(&mut self) {
        (self.deferred, self.deferred_bytes) = (VecDeque::new(), 0);
    }

    fn has_much_output(&self) -> bool {
        self.engine.queued_bytes() - self.engine.shared_bytes() > limits::GRPC_RESPONSES_BYTES_MAX
    }

    fn take_request(&mut self, state: &mut State, call: CallId, message: Bytes) {
        if state.shows_traffic && grpc::show(state, &self.client, call, &message) {
            self.pending.insert(call, message);
        } else {
            self.answer_request(state, call, &message, None);
        }
    }

    pub fn answer_request(&mut self, state: &mut State, call: CallId, message: &Bytes, sender: Option<Sender>) {
        let outcome = grpc::route(state, &self.client, call, message, sender);
        if let GrpcOutcome::Response(_) | GrpcOutcome::Stopping = outcome {
            let unanswered = if self.unanswered.is_empty() { None } else { self.unanswered.remove(&call) };
            state.metrics.finish(unanswered, grpc_status(&state.body));
        } else {
            self.unanswered.entry(call).or_insert_with(|| state.metrics.postpone());
            grpc::add_trace_parent(state, self.engine.trace_parent(call));
        }
        match outcome {
            GrpcOutcome::Response(kind) => self.reply((&mut state.damages, &mut state.gzip), call, kind, &state.body),
            GrpcOutcome::Stopping => {
                self.engine.finish(call, Status::new(Status::UNAVAILABLE, "the server is stopping"))
            }
            GrpcOutcome::Delegated => {}
            GrpcOutcome::SenderRequired => {
                self.pending.insert(call, message.clone());
            }
            GrpcOutcome::Unfinished(sender) => {
                self.pending.insert(call, message.clone());
                state.unfinished.push_back((self.client.connection, call, sender));
            }
            GrpcOutcome::Denied(_) => unreachable!("the router delegates denied requests"),
        }
    }

    pub fn reply(&mut self, (damages, cache): (&mut Damages, &mut gzip::Cache), call: CallId, kind: &str, body: &[u8]) {
        let damaged = damages.damaged_body(self.client.connection, call, body);
        let body = damaged.as_deref().unwrap_or(body);
        if gzip::Cache::is_worthwhile(body.len()) && self.engine.accepts_gzip(call) {
            self.engine.reply_compressed(call, kind, body, |start, body| cache.compress(start, body));
        } else {
            self.engine.reply_payload(call, kind, &[body]);
        }
    }

    fn take_stream_message(&mut self, state: &mut State, call: CallId, message: &Bytes) {
        let Ok(payload) = Payload::decode(message) else { return };
        if has_more_values(payload.body, limits::JSON_VALUES_COUNT_MAX) {
            return; // the stream has no refusals, so this is dropped like any malformed message
        }
        if payload.kind == "ConnectionSetupRequest" {
            self.set_up(state, call, &payload);
        } else if payload.kind.ends_with("Response") {
            let Ok(response) = serde_json::from_slice::<Acknowledgement<'_>>(payload.body) else { return };
            let Some(request_id) = response.request_id.as_deref().and_then(|id| id.parse().ok()) else { return };
            let (connection, succeeded) = (self.client.connection, response.result_code == Some(200.0));
            let is_done = !state.delegates_acknowledgements
                && state.deliveries.acknowledge(connection, request_id, succeeded, state.now_ms);
            // Python sets the timer for the retry of a refused push.
            if !(is_done && succeeded) {
                let has_body = payload.kind == METRICS_RESPONSE;
                let body = if has_body { Bytes::copy_from_slice(payload.body) } else { Bytes::new() };
                state.events.push(Event::PushAcknowledged { connection, request_id, succeeded, body });
            }
        }
    }

    /// Store the setup at once: clients send their first request right after this message (protocol/grpc.md section 2).
    fn set_up(&mut self, state: &mut State, call: CallId, payload: &Payload<'_>) {
        let setup: ConnectionSetup<'_> = serde_json::from_slice(payload.body).unwrap_or_default();
        self.stream = Some(call);
        let labels = setup.labels.unwrap_or_default();
        let pairs = labels.iter().filter_map(|(name, value)| Some((name.as_ref(), value.as_deref()?)));
        self.client = Arc::new(Client {
            connection: self.client.connection,
            connection_id: self.client.connection_id.clone(),
            is_set_up: true,
            remote_ip: self.client.remote_ip.clone(),
            remote_port: self.client.remote_port,
            declared_ip: payload.client_ip.into(),
            version: setup.client_version.as_deref().unwrap_or_default().into(),
            app: labels.get(APP_LABEL).and_then(Option::as_deref).unwrap_or_default().into(),
            labels: Arc::new(Labels::new(pairs.clone())),
            last_active_ms: AtomicU64::new(state.now_ms),
            first_service: OnceLock::new(),
            dubbo_application: OnceLock::new(),
            has_asked: false.into(),
            request_app: OnceLock::new(),
        });
        state.stores.write().clients.add(Arc::clone(&self.client));
        state.events.push(Event::ConnectionReady(ConnectionReady {
            connection: self.client.connection,
            connection_id: self.client.connection_id.to_string(),
            client_ip: self.client.client_ip().to_owned(),
            client_version: setup.client_version.unwrap_or_default().into_owned(),
            namespace: setup.tenant.unwrap_or_default().into_owned(),
            labels: Pairs::copy(pairs),
        }));
        if setup.ability_table.is_some() {
            let body =
                [b"{\"headers\":{},\"abilityTable\":", state.fixed.abilities.as_bytes(), b",\"module\":\"internal\"}"];
            self.engine.send_payload(call, "SetupAckRequest", &body);
        }
    }
}
