//! Serves clients with several threads. Each has a hub, sockets and buffers of its own; all share the stores.
//!
//! The first hub belongs to the caller, who accepts connections and handles events. With one thread, it serves the
//! clients as well. A thread holds its hub for one round: some reads, the responses and their writes. The caller takes a
//! hub in between, for example to push a change. It leaves responses in the thread's mailbox instead of waiting. If
//! they are few and the thread sleeps, the caller writes them itself.

use std::collections::VecDeque;
use std::ops::{Deref, DerefMut};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use std::{fmt, io};

use mio::{Events, Waker};
use parking_lot::{Mutex, MutexGuard};

use super::news::News;
use super::{Accepted, LockWaits, PUSHES_PER_ROUND, Poller, Reactor};
use crate::configs::KeyParts;
use crate::registry::ResourceKey;
use crate::serve::{ConnectionId, Event, Hub, HubSettings, Messages, Offered, Receiver, describe_panic, hub_number};

/// Few, because the caller may wait a whole round for a hub.
const EVENTS_PER_ROUND: usize = 16;
/// Up to this number of responses cost less than waking their thread, and arrive sooner.
const OWN_WRITES_COUNT_MAX: usize = 2;
/// The longest time that a thread pauses for a caller that starves.
pub(super) const PAUSE_FOR_CALLER: Duration = Duration::from_millis(10);
const PAUSE_AFTER_FAILURE: Duration = Duration::from_millis(100);

/// The hubs of all threads, the events that the caller must handle, and the time.
#[derive(Debug)]
pub struct Hubs {
    slots: Box<[Slot]>,
    waits: Arc<LockWaits>,
    /// Events of all hubs but the first. They are added while their hub is locked, so they keep their order.
    events: Mutex<Vec<Event>>,
    news: News,
    has_woken_caller: AtomicBool,
    damage: Arc<OnceLock<String>>,
    /// Wakes the caller.
    pub(super) waker: OnceLock<Arc<Waker>>,
    started: Instant,
    /// The wall-clock time when `started` was set.
    started_ms: AtomicI64,
    is_stopping: AtomicBool,
    threads: Mutex<Vec<JoinHandle<()>>>,
    /// The process that started the threads.
    process_id: u32,
}

#[derive(Debug)]
struct Slot {
    hub: Mutex<Hub>,
    mailbox: Mailbox,
    /// New connections for the thread.
    accepted: Mutex<Vec<Accepted>>,
    /// Number of connections for the thread, and of those that are closed.
    added_count: AtomicUsize,
    closed_count: AtomicUsize,
    /// The caller has used the hub, so it may have output.
    was_used: AtomicBool,
    /// The sockets of the thread. Whoever needs both takes them before the hub.
    reactor: OnceLock<Weak<Mutex<Reactor>>>,
    waker: OnceLock<Arc<Waker>>,
}

impl Slot {
    fn new(hub: Hub) -> Self {
        Self {
            hub: Mutex::new(hub),
            mailbox: Mailbox::default(),
            accepted: Mutex::default(),
            added_count: AtomicUsize::new(0),
            closed_count: AtomicUsize::new(0),
            was_used: AtomicBool::new(false),
            reactor: OnceLock::new(),
            waker: OnceLock::new(),
        }
    }

    fn open_count(&self) -> usize {
        self.added_count.load(Ordering::Relaxed).saturating_sub(self.closed_count.load(Ordering::Relaxed))
    }

    fn wake(&self) {
        // A thread that cannot be woken has more connections than it can have descriptors.
        let _ = self.waker.get().map(|waker| waker.wake());
    }
}

type Reply = Box<dyn FnOnce(&mut Hub) + Send>;

/// Responses for a hub, at most one for each delegated request. The next user of the hub delivers them first, so all
/// calls of the caller take effect in their order.
#[derive(Default)]
struct Mailbox(Mutex<VecDeque<Reply>>);

impl Mailbox {
    /// Take the responses one by one, so that a panic loses no others.
    fn deliver(&self, hub: &mut Hub) {
        for reply in std::iter::from_fn(|| self.0.lock().pop_front()) {
            reply(hub);
        }
    }
}

impl fmt::Debug for Mailbox {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Mailbox").finish_non_exhaustive()
    }
}

/// A hub that the caller uses now. Use only one at a time: a thread that waits to change the stores makes the second
/// wait for the first.
#[derive(Debug)]
pub struct HubGuard<'a> {
    hub: MutexGuard<'a, Hub>,
    slot: &'a Slot,
    hubs: &'a Hubs,
}

impl Deref for HubGuard<'_> {
    type Target = Hub;

    fn deref(&self) -> &Hub {
        &self.hub
    }
}

impl DerefMut for HubGuard<'_> {
    fn deref_mut(&mut self) -> &mut Hub {
        &mut self.hub
    }
}

impl Drop for HubGuard<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() && self.hub.note_panic("a call to the core panicked") {
            self.hubs.wake_all();
        }
        let has_changed = self.hub.end();
        if !std::ptr::eq(self.slot, &self.hubs.slots[0]) {
            self.slot.was_used.store(true, Ordering::Release);
            // A response lets the next request of its connection begin.
            if self.hubs.collect_events(&mut self.hub) || has_changed {
                self.hubs.wake_caller();
            }
        }
    }
}

impl Hubs {
    /// Create the hubs for a number of threads. `start` starts them; one thread is the caller's own.
    pub fn new(settings: HubSettings, threads_count: usize) -> Self {
        let mut first = Hub::new(settings);
        let others = if threads_count > 1 { threads_count } else { 0 };
        let others: Vec<Slot> = (1..=others).map(|number| Slot::new(first.share(number))).collect();
        Self {
            waits: Arc::clone(first.lock_waits()),
            damage: Arc::clone(first.damage()),
            slots: std::iter::once(Slot::new(first)).chain(others).collect(),
            events: Mutex::default(),
            news: News::default(),
            has_woken_caller: AtomicBool::new(false),
            waker: OnceLock::new(),
            started: Instant::now(),
            started_ms: AtomicI64::new(0),
            is_stopping: AtomicBool::new(false),
            threads: Mutex::default(),
            process_id: std::process::id(),
        }
    }

    /// Return whether threads other than the caller's serve the clients.
    pub fn has_threads(&self) -> bool {
        self.slots.len() > 1
    }

    /// Return the first hub, whose methods for stores and settings apply to all.
    pub fn lock(&self) -> HubGuard<'_> {
        self.lock_slot(&self.slots[0])
    }

    /// Return the hub of a connection.
    pub fn lock_for(&self, id: ConnectionId) -> HubGuard<'_> {
        self.lock_slot(self.slots.get(hub_number(id)).unwrap_or(&self.slots[0]))
    }

    /// Respond to a request of a connection without waiting for its thread. `flush` wakes the thread.
    pub fn reply(&self, id: ConnectionId, reply: impl FnOnce(&mut Hub) + Send + 'static) {
        match self.slots.get(hub_number(id)) {
            Some(slot) if hub_number(id) != 0 => {
                slot.mailbox.0.lock().push_back(Box::new(reply));
                slot.was_used.store(true, Ordering::Release);
            }
            _ => reply(&mut self.lock()),
        }
    }

    /// Return one hub after the other.
    pub fn each(&self) -> impl Iterator<Item = HubGuard<'_>> {
        self.slots.iter().map(|slot| self.lock_slot(slot))
    }

    /// Push the current state of services to their subscribers. Return the pushes of each.
    pub fn push_services(&self, keys: &[KeyParts<'_>], now_ms: u64) -> Vec<Offered> {
        let mut subscribers: Vec<Vec<Receiver>> = {
            let hub = self.lock();
            keys.iter().map(|key| hub.registry().subscriptions_to(*key).map(Receiver::from).collect()).collect()
        };
        let mut offered: Vec<Offered> = keys.iter().map(|_| Offered::default()).collect();
        let mut messages = Messages::default();
        self.offer(&mut subscribers, |hub, at, own| hub.offer(own, &mut messages, &mut offered[at], now_ms));
        offered
    }

    /// Push the current state to the subscriptions that have had no push yet; see `Hub::offer_first_pushes`.
    pub fn push_to_new_subscribers(&self, patience_ms: u64, now_ms: u64) {
        self.lock().forget_new_subscribers();
        let mut messages = Messages::default();
        self.each().for_each(|mut hub| hub.offer_first_pushes(&mut messages, patience_ms, now_ms));
    }

    /// Notify the gRPC listeners whose version of a config has changed.
    pub fn push_config_change(&self, key: KeyParts<'_>, now_ms: u64) -> Offered {
        let listeners: Vec<ConnectionId> = self.lock().configs().outdated_listeners(key).map(|(id, _)| id).collect();
        if listeners.is_empty() {
            return Offered::default();
        }
        let (key, mut messages, mut offered) = (ResourceKey::new(key), Messages::default(), Offered::default());
        let listeners = listeners.into_iter().map(|id| Receiver::listener(id, key.clone())).collect();
        self.offer(&mut [listeners], |hub, _, own| hub.offer(own, &mut messages, &mut offered, now_ms));
        self.wake_writers();
        offered
    }

    /// Call `offer` with each hub, the position of each group, and the receivers that they have in common. A hub is
    /// locked only once, and its thread sends the pushes while the next hub gets its own.
    fn offer(&self, groups: &mut [Vec<Receiver>], mut offer: impl FnMut(&mut Hub, usize, &[Receiver])) {
        let number_of = |receiver: &Receiver| hub_number(receiver.connection);
        let mut parts = Vec::new();
        for (at, group) in groups.iter_mut().enumerate() {
            group.sort_by_key(|each| (number_of(each), each.connection)); // one write for all pushes to a connection
            parts.extend(group.chunk_by(|a, b| number_of(a) == number_of(b)).map(|own| (number_of(&own[0]), at, own)));
        }
        parts.sort_by_key(|(number, ..)| *number);
        for of_hub in parts.chunk_by(|a, b| a.0 == b.0) {
            let mut hub = self.lock_slot(&self.slots[of_hub[0].0]);
            of_hub.iter().for_each(|(_, at, own)| offer(&mut hub, *at, own));
            drop(hub);
            // For few pushes, the caller's `flush` wakes each thread once.
            if of_hub.iter().map(|(.., own)| own.len()).sum::<usize>() >= PUSHES_PER_ROUND {
                self.wake_writers();
            }
        }
    }

    fn lock_slot<'a>(&'a self, slot: &'a Slot) -> HubGuard<'a> {
        let mut hub = HubGuard { hub: self.acquire(&slot.hub), slot, hubs: self };
        hub.begin();
        slot.mailbox.deliver(&mut hub);
        hub
    }

    fn acquire<'a, T>(&self, mutex: &'a Mutex<T>) -> MutexGuard<'a, T> {
        self.waits.acquire(|| mutex.try_lock(), || mutex.lock())
    }

    /// Start the threads. `reactor` accepts the connections for them.
    ///
    /// # Errors
    /// The system has no more descriptors or threads.
    pub fn start(self: &Arc<Self>, reactor: &mut Reactor) -> io::Result<()> {
        let _ = self.waker.set(Arc::clone(&reactor.waker));
        if !self.has_threads() {
            return Ok(());
        }
        for (number, slot) in self.slots.iter().enumerate().skip(1) {
            let mut reactor = Reactor::new()?;
            reactor.poller.lock().events = Events::with_capacity(EVENTS_PER_ROUND);
            reactor.caller = Some(Arc::clone(self));
            let _ = slot.waker.set(Arc::clone(&reactor.waker));
            let reactor = Arc::new(Mutex::new(reactor));
            let _ = slot.reactor.set(Arc::downgrade(&reactor));
            let hubs = Arc::clone(self);
            let thread = std::thread::Builder::new().name(format!("clients {number}"));
            self.threads.lock().push(thread.spawn(move || hubs.serve(number, &reactor))?);
        }
        reactor.threads = Some(Arc::clone(self));
        Ok(())
    }

    /// Close all connections and end the threads.
    pub fn stop(&self) {
        if self.process_id != std::process::id() {
            return; // a forked process has no threads
        }
        self.is_stopping.store(true, Ordering::Release);
        self.slots.iter().for_each(Slot::wake);
        for thread in self.threads.lock().drain(..) {
            let _ = thread.join(); // it has reported its panics
        }
    }

    /// Give a connection to the thread with the fewest.
    pub(super) fn add(&self, accepted: Accepted) {
        let Some(slot) = self.slots[1..].iter().min_by_key(|slot| slot.open_count()) else { return };
        slot.added_count.fetch_add(1, Ordering::Relaxed);
        let mut waiting = slot.accepted.lock();
        waiting.push(accepted);
        let is_first = waiting.len() == 1; // the thread takes all at once
        drop(waiting);
        if is_first {
            slot.wake();
        }
    }

    /// Return the number of connections that the threads serve.
    pub fn connection_count(&self) -> usize {
        self.slots[1..].iter().map(Slot::open_count).sum()
    }

    /// Write the output of the caller, who has finished its work, or let the threads do so.
    pub fn flush(&self) {
        self.waits.resume();
        (1..self.slots.len()).for_each(|number| self.write_few_responses(number));
        self.wake_writers();
    }

    /// Write the responses in a thread's mailbox, unless they are many or the thread is at work.
    fn write_few_responses(&self, number: usize) {
        let slot = &self.slots[number];
        if !(1..=OWN_WRITES_COUNT_MAX).contains(&slot.mailbox.0.lock().len()) {
            return;
        }
        let Some(reactor) = slot.reactor.get().and_then(Weak::upgrade) else { return };
        let Some(mut reactor) = reactor.try_lock() else { return };
        slot.was_used.store(false, Ordering::Release);
        let written = catch_unwind(AssertUnwindSafe(|| self.work(number, &mut reactor, |_, _, _| true)));
        // Only a thread announces news, and a panic leaves the other responses in the mailbox.
        if !matches!(written, Ok(false)) || self.news.is_waiting() {
            slot.wake();
        }
        if let Err(panic) = written {
            resume_unwind(panic);
        }
    }

    /// Wake the threads whose connections have new output from the caller.
    fn wake_writers(&self) {
        for slot in &self.slots[1..] {
            if slot.was_used.swap(false, Ordering::Acquire) {
                slot.wake();
            }
        }
    }

    /// Return the events of all hubs.
    pub fn take_events(&self) -> Vec<Event> {
        let mut events = self.lock().take_events();
        let of_threads = std::mem::take(&mut *self.acquire(&self.events));
        events.extend(of_threads.into_iter().filter(|event| !self.answer_outdated_poll(event)));
        events
    }

    /// Answer a long poll whose config has changed since a thread compared it. The caller did not know the request
    /// when it notified the listeners of that change. Return false for all other events.
    fn answer_outdated_poll(&self, event: &Event) -> bool {
        let Event::LongPoll(poll) = event else { return false };
        let changed = self.lock().changes_since(poll);
        if !changed.is_empty() {
            self.lock_for(poll.connection).reply_long_poll(poll.connection, poll.call, &changed);
        }
        !changed.is_empty()
    }

    /// Return the reason if a panic has interrupted a change of the stores. Then the threads have closed their
    /// connections or will do so, every attempt to get a hub unwinds, and the node must stop.
    pub fn damage(&self) -> Option<&str> {
        self.damage.get().map(String::as_str)
    }

    /// Set the wall-clock time of the threads.
    pub fn set_time(&self, now_ms: u64) {
        self.started_ms.store(now_ms as i64 - self.elapsed_ms(), Ordering::Relaxed);
    }

    /// Note that the wall clock was set forward by `by_ms`, or back if negative.
    pub fn clock_stepped(&self, by_ms: i64) {
        // A thread ends its round with the old time. In this order, it never dates a list ahead, which would last.
        self.lock().registry_mut().keep_list_time(by_ms.max(0));
        for (number, mut hub) in self.each().enumerate() {
            if number == 0 {
                hub.clock_stepped(by_ms);
                self.started_ms.fetch_add(by_ms, Ordering::Relaxed);
            } else {
                hub.step_timeouts(by_ms);
            }
        }
        self.lock().registry_mut().keep_list_time(by_ms.min(0));
    }

    fn now_ms(&self) -> u64 {
        u64::try_from(self.started_ms.load(Ordering::Relaxed) + self.elapsed_ms()).unwrap_or(0)
    }

    fn elapsed_ms(&self) -> i64 {
        self.started.elapsed().as_millis() as i64
    }

    /// Serve the connections of one thread until `stop`, or until the stores are damaged.
    fn serve(&self, number: usize, reactor: &Mutex<Reactor>) {
        let poller = Arc::clone(&reactor.lock().poller);
        let mut is_unfinished = false;
        while !self.is_stopping.load(Ordering::Acquire) {
            let round = catch_unwind(AssertUnwindSafe(|| self.play_round(number, &poller, reactor, is_unfinished)));
            if self.damage().is_some() {
                self.wake_all();
                return reactor.lock().abandon();
            }
            is_unfinished = match round {
                Ok(Ok(is_unfinished)) => is_unfinished,
                Ok(Err(error)) => self.fail(format!("a thread that serves clients failed: {error}")),
                Err(panic) => self.fail(thread_panic(describe_panic(&panic))),
            };
        }
        reactor.lock().close(&mut self.lock_slot(&self.slots[number]), self.now_ms());
    }

    /// Wait for events, unless there is more to do, and handle them. Return true if there is more to do.
    fn play_round(
        &self,
        number: usize,
        poller: &Mutex<Poller>,
        reactor: &Mutex<Reactor>,
        is_unfinished: bool,
    ) -> io::Result<bool> {
        let news_timeout = self.announce_news(self.elapsed_ms());
        let events_count = poller.lock().wait(if is_unfinished { Some(Duration::ZERO) } else { news_timeout })?;
        if self.waits.is_main_starving() {
            self.wake_caller(); // so that it calls `flush`, whatever it does now
            self.waits.pause(PAUSE_FOR_CALLER);
        }
        let accepted = std::mem::take(&mut *self.slots[number].accepted.lock());
        Ok(self.work(number, &mut self.acquire(reactor), |reactor, hub, now_ms| {
            reactor.handle_events(hub, accepted, now_ms);
            events_count == EVENTS_PER_ROUND
        }))
    }

    /// Deliver the responses for a thread, let `read` take input, and write. Return true if there is more to do.
    ///
    /// `read` returns whether other work waits, which comes before pushes.
    fn work(
        &self,
        number: usize,
        reactor: &mut Reactor,
        read: impl FnOnce(&mut Reactor, &mut Hub, u64) -> bool,
    ) -> bool {
        let is_unfinished = self.with_own_hub(number, |hub| {
            let now_ms = self.now_ms();
            let is_busy = read(reactor, hub, now_ms);
            let has_input = reactor.finish(hub, now_ms);
            reactor.resume(hub, now_ms, is_busy) || has_input
        });
        self.slots[number].closed_count.store(reactor.added_count - reactor.connection_count(), Ordering::Relaxed);
        is_unfinished
    }

    /// Run `work` on the hub of a thread. Then wake the caller if there are urgent events.
    pub(super) fn with_own_hub<T>(&self, number: usize, work: impl FnOnce(&mut Hub) -> T) -> T {
        let mut hub = self.acquire(&self.slots[number].hub);
        let result = catch_unwind(AssertUnwindSafe(|| {
            self.slots[number].mailbox.deliver(&mut hub);
            work(&mut hub)
        }));
        if let Err(panic) = &result {
            hub.note_panic(&thread_panic(describe_panic(panic))); // before another thread can get the hub or the stores
        }
        if hub.end() {
            self.news.add();
        }
        let is_urgent = self.collect_events(&mut hub);
        MutexGuard::unlock_fair(hub);
        if is_urgent {
            self.wake_caller();
        }
        result.unwrap_or_else(|panic| resume_unwind(panic))
    }

    /// Wake the caller for changes and acknowledgements. If that is too early, return when to try again.
    pub(super) fn announce_news(&self, elapsed_ms: i64) -> Option<Duration> {
        self.news.announce(elapsed_ms, self.connection_count(), || self.wake_caller())
    }

    /// Return whether Distro has changes to send now. A busy node sends them once for each announcement of news, and so
    /// needs no timer to gather them.
    pub fn has_due_registrations(&self) -> bool {
        !self.news.can_wait() && self.lock().registry().distro_has_changes()
    }

    /// Give the caller the events of a hub before responses are written. Otherwise the next request of a client could
    /// reach the caller first, through another thread.
    pub(super) fn hand_over_events(&self, hub: &mut Hub) {
        if self.collect_events(hub) {
            self.wake_caller();
        }
    }

    /// Move the events of a hub to the common queue. Return true if the caller must be woken at once.
    fn collect_events(&self, hub: &mut Hub) -> bool {
        let events = hub.take_events();
        if events.is_empty() {
            return false;
        }
        let is_urgent = events.iter().any(|event| {
            !matches!(event, Event::ConnectionReady(_) | Event::PushAcknowledged { .. } | Event::OutdatedPoll(_))
        });
        self.acquire(&self.events).extend(events);
        if !is_urgent {
            self.news.add();
        }
        is_urgent
    }

    /// Return whether a thread has woken the caller since the last call. New connections wake it too, and need nothing.
    pub fn take_wake_up(&self) -> bool {
        self.has_woken_caller.swap(false, Ordering::AcqRel)
    }

    fn wake_caller(&self) {
        self.has_woken_caller.store(true, Ordering::Release);
        let _ = self.waker.get().map(|waker| waker.wake());
    }

    fn wake_all(&self) {
        self.wake_caller();
        self.slots.iter().for_each(Slot::wake);
    }

    /// Report the reason to the caller, and wait a moment: the next round may fail as well.
    fn fail(&self, reason: String) -> bool {
        self.events.lock().push(Event::InternalError(reason));
        self.wake_caller();
        std::thread::sleep(PAUSE_AFTER_FAILURE);
        true
    }
}

fn thread_panic(message: &str) -> String {
    format!("a thread that serves clients panicked: {message}")
}
