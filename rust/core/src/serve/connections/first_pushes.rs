//! The push that each new subscription gets, although its response has the list (protocol/grpc.md section 5).
//!
//! Python sets a timer for all of them. But a client that starts or connects again sends many requests in a row. Its
//! small lists go with the next response, and so need no write of their own. When a whole site starts, clients take
//! longer for their next request, and Python lets those lists wait for it.

use foldhash::fast::RandomState;
use hashbrown::HashMap;

use super::deliveries::{Receiver, Turn};
use super::push::{Messages, Offered};
use crate::limits;
use crate::registry::Subscription;
use crate::serve::{ConnectionId, Hub, State};

#[derive(Debug)]
struct Waiting {
    receiver: Receiver,
    /// The earliest time of a response that may carry the push.
    carried_from_ms: Option<u64>,
}

impl Waiting {
    fn may_be_carried(&self, now_ms: u64) -> bool {
        self.carried_from_ms.is_some_and(|from_ms| from_ms <= now_ms)
    }

    /// Return whether the push needs a write of its own now. A step of the clock in either direction ends the wait.
    fn is_overdue(&self, patience_ms: u64, now_ms: u64) -> bool {
        self.carried_from_ms.is_none_or(|from_ms| from_ms.abs_diff(now_ms) >= patience_ms)
    }
}

/// The subscriptions of one hub that have had no push yet, by connection.
#[derive(Debug, Default)]
pub(crate) struct FirstPushes(HashMap<ConnectionId, Vec<Waiting>, RandomState>);

impl FirstPushes {
    /// Note that a subscription gets another push, which replaces its first one.
    pub fn forget(&mut self, receiver: &Receiver) {
        if let Some(waiting) = self.0.get_mut(&receiver.connection) {
            waiting.retain(|each| each.receiver.kind != receiver.kind || each.receiver.key != receiver.key);
        }
    }

    fn take_carried(&mut self, connection: ConnectionId, now_ms: u64) -> Vec<Receiver> {
        let Some(waiting) = self.0.get_mut(&connection) else { return Vec::new() };
        let carried = waiting.extract_if(.., |each| each.may_be_carried(now_ms)).map(|each| each.receiver).collect();
        if waiting.is_empty() {
            self.0.remove(&connection);
        }
        carried
    }

    fn take_overdue(&mut self, patience_ms: u64, now_ms: u64) -> Vec<Receiver> {
        let mut overdue = Vec::new();
        self.0.retain(|_, waiting| {
            let taken = waiting.extract_if(.., |each| each.is_overdue(patience_ms, now_ms));
            overdue.extend(taken.map(|each| each.receiver));
            !waiting.is_empty()
        });
        if self.0.is_empty() {
            self.0.shrink_to_fit();
        }
        overdue.sort_by_key(|each| each.connection);
        overdue
    }
}

impl State {
    /// Plan the first push of a subscription whose response is in `body`.
    pub(crate) fn plan_first_push(&mut self, subscription: Subscription) {
        if !self.stores.pushes_lists {
            return;
        }
        if !self.stores.has_new_subscribers {
            self.stores.write().has_new_subscribers = true; // Python then sets its timer
        }
        // A large list waits for other subscribers, to be encoded once. And the push needs a later time than the
        // response, because some clients warn of a list that is not newer than theirs.
        let may_be_carried = self.body.len() < limits::GZIP_BYTES_MIN && !self.shows_traffic;
        let carried_from_ms = may_be_carried.then_some(self.now_ms + 1);
        let waiting = self.first_pushes.0.entry(subscription.connection).or_default();
        waiting.push(Waiting { receiver: subscription.into(), carried_from_ms });
    }
}

impl Hub {
    /// Return whether there were subscriptions since `forget_new_subscribers`, on any hub.
    pub fn has_new_subscribers(&self) -> bool {
        self.state.stores.has_new_subscribers
    }

    /// Call this before `offer_first_pushes` on all hubs.
    pub fn forget_new_subscribers(&mut self) {
        self.state.stores.write_quietly().has_new_subscribers = false;
    }

    /// Return the number of connections that may wait for a first push.
    pub fn new_subscribers_count(&self) -> usize {
        self.state.first_pushes.0.len()
    }

    /// Queue the first pushes that no response has carried within `patience_ms`, and those that none can carry.
    pub fn offer_first_pushes(&mut self, messages: &mut Messages, patience_ms: u64, now_ms: u64) {
        let receivers = self.state.first_pushes.take_overdue(patience_ms, now_ms);
        self.offer(&receivers, messages, &mut Offered::default(), now_ms);
    }

    /// Add first pushes to the output of a connection, if it has any.
    pub(super) fn carry_first_pushes(&mut self, id: ConnectionId, now_ms: u64) {
        let Some(slot) = self.slot(id).filter(|_| !self.state.first_pushes.0.is_empty()) else { return };
        if self.connections[slot].output().is_empty() {
            return;
        }
        for receiver in self.state.first_pushes.take_carried(id, now_ms) {
            if self.queue_push(&receiver, &mut Messages::default(), Turn::Ahead).is_some() {
                self.send_next_push(now_ms);
            }
        }
    }
}
