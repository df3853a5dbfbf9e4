//! The books of pushes: which connection is to get which message, and which acknowledgements are missing.
//!
//! A connection has at most one delivery per service or config. It refers to the newest message only, so a slow client
//! skips versions and needs no memory for them.

use std::collections::VecDeque;
use std::hash::BuildHasher;
use std::sync::Arc;

use foldhash::fast::RandomState;
use hashbrown::{HashMap, HashSet, HashTable};
use slab::Slab;

use super::receipts::Receipts;
use crate::grpc::SharedMessage;
use crate::registry::links::is_sparse;
use crate::registry::{ResourceKey, Subscription};
use crate::serve::ConnectionId;
use crate::serve::rights::Kind;

/// An encoded push. All its receivers refer to the same bytes, so they also get the same request id.
#[derive(Debug)]
pub(crate) struct Message {
    pub request_id: u64,
    pub encoded: SharedMessage,
    pub spelling: Spelling,
}

/// The type of a pushed list. The Go client 2.2.9 ignores the right one, and reports the version of a sound client. So
/// retries to that version alternate, and a connection keeps the spelling that it has acknowledged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Spelling {
    Right,
    OfGo229,
}

/// A connection and the service or config that it is notified of.
#[derive(Debug, Clone)]
pub struct Receiver {
    pub connection: ConnectionId,
    pub kind: Kind,
    pub key: ResourceKey,
    /// See `Subscription::place`.
    pub place: Option<u32>,
}

impl Receiver {
    pub fn listener(connection: ConnectionId, key: ResourceKey) -> Self {
        Self { connection, kind: Kind::Config, key, place: None }
    }

    fn identity(&self) -> (ConnectionId, usize, &ResourceKey) {
        (self.connection, self.kind as usize, &self.key)
    }
}

impl From<Subscription> for Receiver {
    fn from(Subscription { connection, key, place }: Subscription) -> Self {
        Self { connection, kind: Kind::Naming, key, place: Some(place) }
    }
}

/// When to send a message if the receiver has not acknowledged the last one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Turn {
    AfterAcknowledgement,
    /// The same. But if nothing is open, the message goes ahead of those for other receivers.
    Ahead,
    Now,
    /// Now, as another attempt.
    Retry,
}

/// When to repeat the pushes of one kind.
#[derive(Debug, Clone, Copy)]
pub struct Retries {
    /// Time that a client has to acknowledge.
    pub timeout_ms: u64,
    /// The pause after the n-th failed attempt is `pause_ms + n * pause_step_ms`.
    pub pause_ms: u64,
    pub pause_step_ms: u64,
    /// Number of attempts after which the connection is closed.
    pub tries_max: u32,
}

/// Outcomes of the pushes of one kind.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct PushCounts {
    pub acknowledged_count: u64,
    /// Every attempt counts.
    pub failed_count: u64,
    /// Total and longest time until an acknowledgement.
    pub waited_ms: u64,
    pub waited_ms_max: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    Queued,
    Sent { at_ms: u64 },
    Failed { at_ms: u64 },
}

#[derive(Debug)]
struct Delivery {
    receiver: Receiver,
    /// Of the receiver.
    hash: u64,
    stage: Stage,
    /// The newest message, if it was not sent yet.
    next: Option<Arc<Message>>,
    /// There is a newer state than any message so far, but its message had to wait.
    is_outdated: bool,
    /// The last message that was sent. Its acknowledgement counts even after the timeout.
    request_id: Option<u64>,
    /// Of that message.
    spelling: Spelling,
    failures_count: u32,
}

/// Result of `Deliveries::find_overdue`, in the order of the connections.
#[derive(Debug, Default)]
pub(crate) struct Overdue {
    pub retries: Vec<Receiver>,
    pub given_up: Vec<ConnectionId>,
    /// The earliest time at which more is overdue.
    pub next_ms: Option<u64>,
}

/// The deliveries to the connections of one hub.
#[derive(Debug, Default)]
pub(crate) struct Deliveries {
    /// The other fields refer to a delivery by its slot here.
    all: Slab<Delivery>,
    by_receiver: HashTable<usize>,
    hasher: RandomState,
    /// The sent ones, by connection and request id.
    awaited: HashMap<(ConnectionId, u64), usize, RandomState>,
    /// A slot whose delivery was cancelled stays here until its turn.
    queue: VecDeque<usize>,
    /// For each kind: outcomes that were not taken yet, and the number of deliveries in the stage `Sent`.
    counts: [(PushCounts, usize); 2],
    /// Connections that get no notices of configs for now, and the time at which `find_overdue` ends that.
    holds: HashMap<ConnectionId, u64, RandomState>,
    /// Connections that take lists only in the spelling of Go 2.2.9.
    misspelling: HashSet<ConnectionId, RandomState>,
    pub receipts: Receipts,
}

impl Deliveries {
    /// Make a message the next one for a receiver.
    pub fn offer(&mut self, receiver: &Receiver, message: Arc<Message>, turn: Turn) {
        let (slot, is_new) = self.find_or_insert(receiver, Stage::Queued);
        let delivery = &mut self.all[slot];
        (delivery.next, delivery.is_outdated) = (Some(message), false);
        if is_new {
            return if turn == Turn::Ahead { self.queue.push_front(slot) } else { self.queue.push_back(slot) };
        }
        if delivery.stage == Stage::Queued || matches!(turn, Turn::AfterAcknowledgement | Turn::Ahead) {
            return;
        }
        if turn == Turn::Now {
            delivery.failures_count = 0;
        }
        let (stage, request_id) = (std::mem::replace(&mut delivery.stage, Stage::Queued), delivery.request_id.take());
        self.stop_awaiting(receiver, stage, request_id);
        self.queue.push_back(slot);
    }

    /// Note that a receiver needs a message. It gets it like a retry.
    pub fn defer(&mut self, receiver: &Receiver, now_ms: u64) {
        let (slot, _) = self.find_or_insert(receiver, Stage::Failed { at_ms: now_ms });
        self.all[slot].is_outdated = true;
    }

    /// Hold back the notices of configs for a connection. A running hold is not extended, so they always go out in the end.
    pub fn hold(&mut self, connection: ConnectionId, until_ms: u64) {
        self.holds.entry(connection).or_insert(until_ms);
    }

    pub fn is_held(&self, receiver: &Receiver) -> bool {
        receiver.kind == Kind::Config && self.holds.contains_key(&receiver.connection)
    }

    /// Return the spelling that a receiver is known to take.
    pub fn spelling_for(&self, receiver: &Receiver) -> Spelling {
        let is_misspelled = receiver.kind == Kind::Naming && self.misspelling.contains(&receiver.connection);
        if is_misspelled { Spelling::OfGo229 } else { Spelling::Right }
    }

    /// Return the other spelling than that of a list which a receiver has failed to acknowledge.
    pub fn untried_spelling(&self, receiver: &Receiver) -> Option<Spelling> {
        let delivery = &self.all[self.find(receiver).1?];
        (receiver.kind == Kind::Naming && delivery.failures_count > 0).then_some(match delivery.spelling {
            Spelling::Right => Spelling::OfGo229,
            Spelling::OfGo229 => Spelling::Right,
        })
    }

    /// Return whether a push to a receiver is queued, or waits for its acknowledgement.
    pub fn is_open(&self, receiver: &Receiver) -> bool {
        self.find(receiver).1.is_some()
    }

    /// Return the receivers that have failed to acknowledge their open push.
    pub fn failed(&self) -> impl Iterator<Item = &Receiver> {
        self.all.iter().filter(|(_, each)| each.failures_count > 0).map(|(_, each)| &each.receiver)
    }

    /// Return the hash of a receiver, and the slot of its delivery.
    fn find(&self, receiver: &Receiver) -> (u64, Option<usize>) {
        let hash = self.hasher.hash_one(receiver.identity());
        let found = self.by_receiver.find(hash, |slot| self.all[*slot].receiver.identity() == receiver.identity());
        (hash, found.copied())
    }

    /// Return the slot of a delivery, and whether it is new.
    fn find_or_insert(&mut self, receiver: &Receiver, stage: Stage) -> (usize, bool) {
        let (hash, found) = self.find(receiver);
        if let Some(slot) = found {
            return (slot, false);
        }
        let slot = self.all.insert(Delivery::new(receiver.clone(), hash, stage));
        self.by_receiver.insert_unique(hash, slot, |slot| self.all[*slot].hash);
        (slot, true)
    }

    fn remove(&mut self, slot: usize) -> Delivery {
        let delivery = self.all.remove(slot);
        if let Ok(entry) = self.by_receiver.find_entry(delivery.hash, |other| *other == slot) {
            entry.remove();
        }
        delivery
    }

    pub fn has_queued(&self) -> bool {
        !self.queue.is_empty()
    }

    pub fn next_connection(&self) -> Option<ConnectionId> {
        Some(self.all.get(*self.queue.front()?)?.receiver.connection)
    }

    /// Return the next message to send, and count it as sent.
    pub fn take_next(&mut self, now_ms: u64) -> Option<(Receiver, Arc<Message>)> {
        while let Some(slot) = self.queue.pop_front() {
            let Some(delivery) = self.all.get_mut(slot).filter(|each| each.stage == Stage::Queued) else { continue };
            let message = delivery.next.take().expect("a queued delivery has a message");
            (delivery.stage, delivery.request_id) = (Stage::Sent { at_ms: now_ms }, Some(message.request_id));
            delivery.spelling = message.spelling;
            self.awaited.insert((delivery.receiver.connection, message.request_id), slot);
            self.counts[delivery.receiver.kind as usize].1 += 1;
            return Some((delivery.receiver.clone(), message));
        }
        None
    }

    /// Record a client's response. Return false if it belongs to no delivery.
    pub fn acknowledge(&mut self, connection: ConnectionId, request_id: u64, succeeded: bool, now_ms: u64) -> bool {
        let Some(slot) = self.awaited.remove(&(connection, request_id)) else { return false };
        let delivery = &mut self.all[slot];
        let (counts, awaited_count) = &mut self.counts[delivery.receiver.kind as usize];
        delivery.request_id = None;
        if let Stage::Sent { at_ms } = delivery.stage {
            *awaited_count -= 1;
            if succeeded {
                let waited_ms = now_ms.saturating_sub(at_ms);
                counts.acknowledged_count += 1;
                counts.waited_ms += waited_ms;
                counts.waited_ms_max = counts.waited_ms_max.max(waited_ms);
            } else {
                delivery.fail(counts, now_ms);
            }
        }
        if !succeeded {
            return true;
        }
        if delivery.receiver.kind == Kind::Naming {
            self.receipts.record(&delivery.receiver.key, connection, request_id);
            if delivery.spelling == Spelling::OfGo229 {
                self.misspelling.insert(connection);
            }
        }
        if delivery.next.is_some() {
            (delivery.stage, delivery.failures_count) = (Stage::Queued, 0);
            self.queue.push_back(slot);
        } else if delivery.is_outdated {
            delivery.stage = Stage::Failed { at_ms: now_ms };
        } else {
            self.remove(slot);
        }
        true
    }

    /// End a delivery, because its client no longer wants it or may no longer get it.
    pub fn cancel(&mut self, receiver: &Receiver) {
        if let Some(slot) = self.find(receiver).1 {
            self.end(slot);
        }
    }

    fn end(&mut self, slot: usize) {
        let Delivery { receiver, stage, request_id, .. } = self.remove(slot);
        self.stop_awaiting(&receiver, stage, request_id);
    }

    fn stop_awaiting(&mut self, receiver: &Receiver, stage: Stage, request_id: Option<u64>) {
        if let Some(request_id) = request_id {
            self.awaited.remove(&(receiver.connection, request_id));
        }
        self.counts[receiver.kind as usize].1 -= usize::from(matches!(stage, Stage::Sent { .. }));
    }

    /// End the deliveries to closed connections. Closing one does not search for them.
    pub fn retain(&mut self, is_open: impl Fn(ConnectionId) -> bool) {
        let closed = self.all.iter().filter(|(_, each)| !is_open(each.receiver.connection)).map(|(slot, _)| slot);
        closed.collect::<Vec<_>>().into_iter().for_each(|slot| self.end(slot));
        self.misspelling.retain(|id| is_open(*id));
        if is_sparse(self.all.len(), self.all.capacity()) {
            self.all.shrink_to_fit();
            self.by_receiver.shrink_to_fit(|slot| self.all[*slot].hash);
            self.awaited.shrink_to_fit();
            self.queue.shrink_to_fit();
        }
    }

    /// Count missing acknowledgements as failures, and return the deliveries whose pause after a failure has ended.
    pub fn find_overdue(&mut self, now_ms: u64, retries_of: impl Fn(Kind) -> Retries) -> Overdue {
        self.holds.retain(|_, until_ms| *until_ms > now_ms);
        let mut overdue = Overdue { next_ms: self.holds.values().copied().min(), ..Overdue::default() };
        for (_, delivery) in &mut self.all {
            let retries = retries_of(delivery.receiver.kind);
            if let Stage::Sent { at_ms } = delivery.stage
                && now_ms >= at_ms + retries.timeout_ms
            {
                let (counts, awaited_count) = &mut self.counts[delivery.receiver.kind as usize];
                *awaited_count -= 1;
                delivery.fail(counts, at_ms + retries.timeout_ms);
            }
            let due_ms = match delivery.stage {
                Stage::Queued => now_ms + retries.timeout_ms,
                Stage::Sent { at_ms } => at_ms + retries.timeout_ms,
                Stage::Failed { .. } if delivery.failures_count >= retries.tries_max => {
                    overdue.given_up.push(delivery.receiver.connection);
                    now_ms + retries.timeout_ms
                }
                Stage::Failed { at_ms } => {
                    let due_ms = at_ms + retries.pause_ms + retries.pause_step_ms * u64::from(delivery.failures_count);
                    if due_ms <= now_ms {
                        overdue.retries.push(delivery.receiver.clone());
                    }
                    // The caller may have to postpone the retry.
                    if due_ms <= now_ms { now_ms + retries.pause_ms.max(retries.pause_step_ms) } else { due_ms }
                }
            };
            overdue.next_ms = Some(overdue.next_ms.map_or(due_ms, |next_ms| next_ms.min(due_ms)));
        }
        overdue.retries.sort_unstable_by(|a, b| a.identity().cmp(&b.identity()));
        overdue.given_up.sort_unstable();
        overdue
    }

    /// Move all times after a step of the wall clock.
    pub fn postpone(&mut self, by_ms: i64) {
        for (_, delivery) in &mut self.all {
            if let Stage::Sent { at_ms } | Stage::Failed { at_ms } = &mut delivery.stage {
                *at_ms = at_ms.saturating_add_signed(by_ms);
            }
        }
        for until_ms in self.holds.values_mut() {
            *until_ms = until_ms.saturating_add_signed(by_ms);
        }
    }

    /// Return the outcomes since the last call, and the number of missing acknowledgements.
    pub fn take_counts(&mut self, kind: Kind) -> (PushCounts, usize) {
        let (counts, awaited_count) = &mut self.counts[kind as usize];
        (std::mem::take(counts), *awaited_count)
    }
}

impl Delivery {
    fn new(receiver: Receiver, hash: u64, stage: Stage) -> Self {
        let spelling = Spelling::Right;
        Self { receiver, hash, stage, next: None, is_outdated: false, request_id: None, spelling, failures_count: 0 }
    }

    fn fail(&mut self, counts: &mut PushCounts, at_ms: u64) {
        counts.failed_count += 1;
        self.failures_count = self.failures_count.saturating_add(1);
        self.stage = Stage::Failed { at_ms };
    }
}
