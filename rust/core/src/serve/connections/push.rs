//! Pushes to gRPC clients over their streams. Python decides when a change is pushed, and when to repeat a push. Each
//! message is encoded once, and the thread of a connection sends it between its other work.

use std::sync::Arc;

use foldhash::fast::RandomState;
use hashbrown::HashMap;

use super::deliveries::{Message, PushCounts, Receiver, Retries, Spelling, Turn};
use crate::grpc::{SharedMessage, payload};
use crate::registry::{Form as ListForm, ResourceKey, View};
use crate::serve::rights::{Kind, Resource};
use crate::serve::routing::responses::json_string;
use crate::serve::{Client, ConnectionId, Hub, Owner, State};
use crate::{gzip, limits};

/// Number of further pushes to the last connection of a round. They share its write, and their acknowledgements a read.
const EXTRA_PUSHES_COUNT_MAX: usize = 24;

/// A service or config, the cluster filter or tenant of its receivers, whether they take compression, their spelling,
/// and their form of a list.
type Form = (Kind, ResourceKey, Box<str>, bool, Spelling, ListForm);

/// The messages of one announcement. All hubs use the same ones. `None`: the list is too large for clients.
#[derive(Debug, Default)]
pub struct Messages(HashMap<Form, Option<Arc<Message>>, RandomState>);

/// The pushes of one announcement.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Offered {
    /// Connection and request id of each push.
    pub pushes: Vec<(ConnectionId, u64)>,
    /// Their total size on the network.
    pub bytes: usize,
}

impl Hub {
    /// Send a server request at once. `fields` is a JSON object. Return the request id, or `None` if the connection has
    /// no stream.
    pub fn push(&mut self, id: ConnectionId, kind: &str, module: &str, fields: &[u8]) -> Option<u64> {
        let request_id = self.totals.next_request_id();
        let mut body = Vec::with_capacity(192);
        open(&mut body, request_id);
        let inner = fields.strip_prefix(b"{").and_then(|rest| rest.strip_suffix(b"}")).unwrap_or(b"");
        if !inner.is_empty() {
            body.push(b',');
            body.extend_from_slice(inner);
        }
        close(&mut body, module);
        if self.state.shows_traffic {
            return self.show_push(id, request_id, kind, None, &body).then_some(request_id);
        }
        self.with(id, |connection, state| connection.push(state, kind, &body))?.then_some(request_id)
    }

    /// Queue the current state of services, or notices of changed configs, for connections of this hub.
    pub fn offer(&mut self, receivers: &[Receiver], messages: &mut Messages, offered: &mut Offered, now_ms: u64) {
        self.state.now_ms = now_ms;
        for receiver in receivers {
            self.state.first_pushes.forget(receiver);
            if let Some(message) = self.queue_push(receiver, messages, self.turn_of(receiver)) {
                offered.pushes.push((receiver.connection, message.request_id));
                offered.bytes += message.encoded.wire_bytes();
            }
        }
        self.send_to_streams(receivers, now_ms);
    }

    /// Queue the current message for a receiver, and return it. `None`: it gets none, or none for now.
    pub(super) fn queue_push(
        &mut self,
        receiver: &Receiver,
        messages: &mut Messages,
        turn: Turn,
    ) -> Option<Arc<Message>> {
        if self.must_wait(receiver) {
            self.state.deliveries.defer(receiver, self.state.now_ms);
            return None;
        }
        let message = self.message_for(receiver, self.state.deliveries.spelling_for(receiver), messages)?;
        self.state.deliveries.offer(receiver, Arc::clone(&message), turn);
        Some(message)
    }

    fn turn_of(&self, receiver: &Receiver) -> Turn {
        // The notice of a config is small. In tests of applications, a dropped push must not hold back the next one.
        let waits = receiver.kind == Kind::Naming && !self.state.shows_traffic;
        if waits { Turn::AfterAcknowledgement } else { Turn::Now }
    }

    /// Send all pushes if a receiver has no reactor that would do it. The hubs of threads have no such connections.
    fn send_to_streams(&mut self, receivers: &[Receiver], now_ms: u64) {
        if self.number == 0 && receivers.iter().any(|each| self.owner(each.connection) == Some(Owner::Streams)) {
            self.send_pushes(usize::MAX, now_ms);
        }
    }

    /// Send about `count` queued pushes. Return true if more are queued.
    pub fn send_pushes(&mut self, count: usize, now_ms: u64) -> bool {
        let mut last = None;
        for sent_count in 0..count.saturating_add(EXTRA_PUSHES_COUNT_MAX) {
            if sent_count >= count && self.state.deliveries.next_connection() != last {
                break;
            }
            last = self.send_next_push(now_ms);
            if last.is_none() {
                break;
            }
        }
        self.state.deliveries.has_queued()
    }

    /// Send the first push of the queue, and return its connection.
    pub(super) fn send_next_push(&mut self, now_ms: u64) -> Option<ConnectionId> {
        let (receiver, message) = self.state.deliveries.take_next(now_ms)?;
        self.state.now_ms = now_ms;
        self.state.stores.begin();
        if variant(&self.state, &receiver).is_none() || !self.send_message(&receiver, &message) {
            self.state.deliveries.cancel(&receiver);
        }
        Some(receiver.connection)
    }

    fn send_message(&mut self, receiver: &Receiver, message: &Message) -> bool {
        let id = receiver.connection;
        if self.state.shows_traffic {
            let payload = payload::Payload::decode(message.encoded.message()).expect("shown pushes are not compressed");
            return self.show_push(id, message.request_id, payload.kind, Some(receiver.key.parts()), payload.body);
        }
        self.lend_buffer(id);
        self.with(id, |connection, state| connection.push_shared(state, &message.encoded)).unwrap_or(false)
    }

    /// Repeat the pushes that failed, with the current state, and close connections that failed too often. Return the
    /// time at which to call this again; `None` if no push is open and no hold runs.
    pub fn retry_pushes(&mut self, services: Retries, configs: Retries, now_ms: u64) -> Option<u64> {
        self.state.now_ms = now_ms;
        self.forget_closed_receivers();
        let retries_of = |kind| if kind == Kind::Naming { services } else { configs };
        let overdue = self.state.deliveries.find_overdue(now_ms, retries_of);
        overdue.given_up.into_iter().for_each(|id| self.close(id));
        let mut messages = Messages::default();
        for receiver in &overdue.retries {
            // A client that has not taken its earlier pushes gains nothing from more.
            let has_backlog =
                self.slot(receiver.connection).is_some_and(|slot| self.connections[slot].has_unsent_pushes());
            if (has_backlog && variant(&self.state, receiver).is_some()) || self.must_wait(receiver) {
                continue;
            }
            match self.message_for(receiver, self.spelling_of_retry(receiver), &mut messages) {
                Some(message) => self.state.deliveries.offer(receiver, message, Turn::Retry),
                None => self.state.deliveries.cancel(receiver),
            }
        }
        self.send_to_streams(&overdue.retries, now_ms);
        overdue.next_ms
    }

    fn spelling_of_retry(&self, receiver: &Receiver) -> Spelling {
        let (deliveries, client) = (&self.state.deliveries, self.client_of(receiver.connection));
        let untried = deliveries.untried_spelling(receiver).filter(|_| client.is_some_and(Client::may_misspell_lists));
        let known = deliveries.spelling_for(receiver);
        untried.filter(|_| known == Spelling::Right).unwrap_or(known)
    }

    /// Hold back the notices of configs for a connection. The first `retry_pushes` from `until_ms` on sends them.
    pub fn hold_config_pushes(&mut self, id: ConnectionId, until_ms: u64) {
        self.state.deliveries.hold(id, until_ms);
    }

    /// Pass all acknowledgements to Python from now on. It returns them with `acknowledge_push`.
    pub fn delegate_acknowledgements(&mut self) {
        self.state.delegates_acknowledgements = true;
    }

    /// Record a client's response to a push. Return false if this hub does not wait for it.
    pub fn acknowledge_push(&mut self, id: ConnectionId, request_id: u64, succeeded: bool, now_ms: u64) -> bool {
        let is_known = self.state.deliveries.acknowledge(id, request_id, succeeded, now_ms);
        if self.owner(id) == Some(Owner::Streams) {
            self.send_pushes(usize::MAX, now_ms);
        }
        is_known
    }

    /// Return the outcomes of pushes since the last call, and the number of missing acknowledgements.
    pub fn take_push_counts(&mut self, kind: Kind) -> (PushCounts, usize) {
        self.forget_closed_receivers();
        self.state.deliveries.take_counts(kind)
    }

    fn forget_closed_receivers(&mut self) {
        let mut deliveries = std::mem::take(&mut self.state.deliveries);
        deliveries.retain(|id| self.slot(id).is_some());
        self.state.deliveries = deliveries;
    }

    fn must_wait(&self, receiver: &Receiver) -> bool {
        self.state.deliveries.is_held(receiver) || self.lacks_memory_for(receiver)
    }

    /// Return whether the list for a subscriber must wait for the budget. Each cluster filter needs a message of its own,
    /// so many of them could take any amount of memory. They get half of the budget: sending needs room, too.
    fn lacks_memory_for(&self, receiver: &Receiver) -> bool {
        receiver.kind == Kind::Naming
            && self.output_bytes() > self.state.budgets.output_bytes / 2
            && variant(&self.state, receiver).is_some_and(|clusters| !clusters.is_empty())
    }

    /// Return the current message for a receiver, or `None` if it is not to get one.
    fn message_for(
        &mut self,
        receiver: &Receiver,
        spelling: Spelling,
        messages: &mut Messages,
    ) -> Option<Arc<Message>> {
        let accepts_gzip = self.connections[self.slot(receiver.connection)?].stream_accepts_gzip()?;
        let variant: Box<str> = variant(&self.state, receiver)?.into();
        let is_compressed = accepts_gzip && !self.state.shows_traffic;
        if receiver.kind == Kind::Config {
            self.state.stores.write_quietly().configs.notified(receiver.connection, receiver.key.parts());
        }
        let registry = &self.state.stores.registry;
        let list_form = if receiver.kind == Kind::Naming && registry.has_any_share() {
            self.client_of(receiver.connection)?.list_form(registry, receiver.key.parts())
        } else {
            ListForm::Grpc
        };
        let entry =
            messages.0.entry((receiver.kind, receiver.key.clone(), variant, is_compressed, spelling, list_form));
        let message = match entry {
            hashbrown::hash_map::Entry::Occupied(known) => known.into_mut(),
            hashbrown::hash_map::Entry::Vacant(new) => {
                let message = self.encode(new.key());
                new.insert(message.map(Arc::new))
            }
        };
        message.clone()
    }

    fn encode(&mut self, form: &Form) -> Option<Message> {
        let &(kind, ref key, ref variant, may_compress, spelling, list_form) = form;
        let key = key.parts();
        let request_id = self.totals.next_request_id();
        let mut body = std::mem::take(&mut self.state.body);
        open(&mut body, request_id);
        let request_type = match kind {
            Kind::Naming => {
                body.extend_from_slice(b",\"serviceInfo\":");
                let view = View { clusters: variant, healthy_only: false, form: list_form };
                let (stores, now_ms) = (&mut self.state.stores, self.state.now_ms);
                if !stores.registry.write_cached_service_info(key, &view, now_ms, &mut body) {
                    stores.write_quietly().registry.write_pushed_service_info(key, &view, now_ms, &mut body);
                }
                close(&mut body, "naming");
                if !stores.registry.fits_message(body.len()) {
                    return None;
                }
                match spelling {
                    Spelling::Right => "NotifySubscriberRequest",
                    Spelling::OfGo229 => "NotifySubscribeRequest",
                }
            }
            Kind::Config | Kind::Value => {
                let (_, group, data_id) = key;
                body.extend_from_slice(b",\"dataId\":");
                json_string(&mut body, data_id);
                body.extend_from_slice(b",\"group\":");
                json_string(&mut body, group);
                // Omit a blank tenant, so that old clients match it with their "" (protocol/grpc.md section 4).
                if !variant.is_empty() {
                    body.extend_from_slice(b",\"tenant\":");
                    json_string(&mut body, variant);
                }
                close(&mut body, "config");
                "ConfigChangeNotifyRequest"
            }
        };
        let plain = SharedMessage::payload(request_type, &body, &self.totals.output_bytes);
        self.state.body = body;
        let encoded = if may_compress && plain.message().len() >= limits::GZIP_BYTES_MIN {
            SharedMessage::new(&gzip::compress(plain.message()), true, &self.totals.output_bytes)
        } else {
            plain
        };
        Some(Message { request_id, encoded, spelling })
    }
}

/// Return the cluster filter of a subscriber, or the tenant as a listener sent it. Return `None` if the connection no
/// longer subscribes or listens, or may no longer read the resource.
fn variant<'a>(state: &'a State, receiver: &Receiver) -> Option<&'a str> {
    let (stores, id, key) = (&*state.stores, receiver.connection, receiver.key.parts());
    let variant = match receiver.kind {
        Kind::Naming => stores.registry.subscription_at(receiver.place, id, &receiver.key),
        Kind::Config | Kind::Value => stores.configs.listener_tenant(id, key),
    };
    variant.filter(|_| stores.may_notify(id, Resource { kind: receiver.kind, key }))
}

/// Begin the JSON of a push. The Rust client requires the `headers` key (protocol/grpc.md section 1.2).
fn open(body: &mut Vec<u8>, request_id: u64) {
    body.clear();
    body.extend_from_slice(b"{\"headers\":{},\"requestId\":\"");
    body.extend_from_slice(itoa::Buffer::new().format(request_id).as_bytes());
    body.push(b'"');
}

fn close(body: &mut Vec<u8>, module: &str) {
    body.extend_from_slice(b",\"module\":");
    json_string(body, module);
    body.push(b'}');
}
