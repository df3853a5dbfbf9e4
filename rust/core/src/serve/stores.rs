//! The stores and changeable settings that the hubs of all threads share, and the lease with which one hub uses them.

use std::fmt;
use std::ops::Deref;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use parking_lot::{ArcRwLockReadGuard, ArcRwLockWriteGuard, RawRwLock, RwLock};

use super::clients::Clients;
use super::connections::encryption::ServerTls;
use super::rights::access::Access;
use super::routing::publications::PublicationRules;
use super::routing::route_set::RouteSet;
use super::routing::snowflake::Snowflakes;
use super::{Admission, HubSettings};
use crate::configs::Configs;
use crate::reactor::LockWaits;
use crate::registry::Registry;

/// Data that requests read and change.
#[derive(Debug)]
pub struct Stores {
    pub registry: Registry,
    pub configs: Configs,
    pub(super) access: Access,
    pub(super) admission: Admission,
    pub(super) clients: Clients,
    pub(super) tls: ServerTls,
    pub(super) snowflakes: Snowflakes,
    pub(super) ready: bool,
    /// Whether HTTP connections stay open after a response.
    pub(super) keeps_alive: bool,
    /// Whether gRPC clients may set up new connections.
    pub(super) admits_clients: bool,
    pub(super) light_beat: bool,
    /// Whether new subscribers get a push.
    pub(super) pushes_lists: bool,
    /// Some hub has planned such a push since Python's timer for them has last ended.
    pub(super) has_new_subscribers: bool,
    /// Whether instances registered over HTTP are ephemeral if the request does not specify it.
    pub(super) ephemeral_default: bool,
    /// `None`: Python handles each publication by itself.
    pub(super) publication_rules: Option<PublicationRules>,
}

impl Stores {
    pub fn new(settings: &HubSettings) -> Self {
        Self {
            registry: Registry::new(settings.digest_key),
            configs: Configs::new(settings.digest_key),
            access: Access::new(settings.require_tokens, settings.application_routes.clone().map(RouteSet::new)),
            admission: Admission::default(),
            clients: Clients::default(),
            tls: ServerTls::default(),
            snowflakes: Snowflakes::default(),
            ready: false,
            keeps_alive: true,
            admits_clients: true,
            light_beat: true,
            pushes_lists: true,
            has_new_subscribers: false,
            ephemeral_default: true,
            publication_rules: None,
        }
    }
}

/// Counters of the whole node, which all hubs update.
#[derive(Debug, Default)]
pub(super) struct Totals {
    connections: AtomicUsize,
    /// Bytes of unanswered input.
    input_bytes: AtomicUsize,
    /// Bytes of unsent output. A shared message counts once.
    pub output_bytes: Arc<AtomicUsize>,
    hubs_count: AtomicUsize,
    last_request_id: AtomicU64,
}

impl Totals {
    pub fn add_hub(&self) {
        self.hubs_count.fetch_add(1, Ordering::Relaxed);
    }

    pub fn hubs_count(&self) -> usize {
        self.hubs_count.load(Ordering::Relaxed)
    }

    /// Return a number for a push.
    pub fn next_request_id(&self) -> u64 {
        self.last_request_id.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// Count a new connection unless there are `max` already.
    pub fn open(&self, max: usize) -> bool {
        let is_open = self.connections.fetch_add(1, Ordering::Relaxed) < max;
        if !is_open {
            self.close();
        }
        is_open
    }

    pub fn close(&self) {
        self.connections.fetch_sub(1, Ordering::Relaxed);
    }

    /// Replace the share of one connection.
    pub fn set_input(&self, before_bytes: usize, bytes: usize) {
        if bytes > before_bytes {
            self.input_bytes.fetch_add(bytes - before_bytes, Ordering::Relaxed);
        } else if bytes < before_bytes {
            self.input_bytes.fetch_sub(before_bytes - bytes, Ordering::Relaxed);
        }
    }

    pub fn input_bytes(&self) -> usize {
        self.input_bytes.load(Ordering::Relaxed)
    }
}

/// The use of the stores by one hub. Several hubs can read at the same time; a change excludes them.
///
/// Reading begins with `begin`, once for a batch of requests. `write` exchanges the shared lock for the exclusive one,
/// and `relax` gives that back after a series of changes. The only hub of a node owns the exclusive lock all the time.
///
/// After a panic that may have left a change half done, no hub gets the stores again (see `panics`).
pub(super) struct Lease {
    stores: Arc<RwLock<Stores>>,
    pub waits: Arc<LockWaits>,
    /// The reason why the stores may be half changed. It is set under the exclusive lock.
    pub damage: Arc<OnceLock<String>>,
    held: Held,
    is_alone: bool,
    has_changed: bool,
    /// There was a change since the last call of `relax`.
    is_changing: bool,
    /// The current request or call has begun a change.
    is_unsettled: bool,
}

enum Held {
    Nothing,
    Shared(ArcRwLockReadGuard<RawRwLock, Stores>),
    Exclusive(ArcRwLockWriteGuard<RawRwLock, Stores>),
}

impl Lease {
    /// Return the lease of the only hub.
    pub fn alone(stores: Stores) -> Self {
        let stores = Arc::new(RwLock::new(stores));
        Self {
            held: Held::Exclusive(stores.write_arc()),
            stores,
            waits: Arc::default(),
            damage: Arc::default(),
            is_alone: true,
            has_changed: false,
            is_changing: false,
            is_unsettled: false,
        }
    }

    /// Return the lease of one more hub, and share the stores from now on.
    pub fn share(&mut self) -> Self {
        self.is_alone = false;
        self.end();
        Self {
            stores: Arc::clone(&self.stores),
            waits: Arc::clone(&self.waits),
            damage: Arc::clone(&self.damage),
            held: Held::Nothing,
            is_alone: false,
            has_changed: false,
            is_changing: false,
            is_unsettled: false,
        }
    }

    /// Allow reading until `end`.
    pub fn begin(&mut self) {
        if matches!(self.held, Held::Nothing) {
            self.held = Held::Shared(self.waits.acquire(|| self.stores.try_read_arc(), || self.stores.read_arc()));
        }
        self.settle();
        self.unwind_if_damaged();
    }

    /// Return the stores for a change.
    ///
    /// This may release the shared lock and wait for the exclusive one. Other hubs can change the stores meanwhile, so
    /// ids and checks from before are stale. Call this first if a change depends on a check: later reads and changes of
    /// the request use the same lock.
    pub fn write(&mut self) -> &mut Stores {
        self.has_changed = true;
        self.write_quietly()
    }

    /// Like `write`, for a change that gives Python no work, so `take_changed` does not report it.
    pub fn write_quietly(&mut self) -> &mut Stores {
        if !matches!(self.held, Held::Exclusive(_)) {
            self.held = Held::Nothing; // release it first: the exclusive lock waits for all readers
            self.held = Held::Exclusive(self.waits.acquire(|| self.stores.try_write_arc(), || self.stores.write_arc()));
        }
        self.unwind_if_damaged();
        (self.is_changing, self.is_unsettled) = (true, true);
        match &mut self.held {
            Held::Exclusive(guard) => guard,
            _ => unreachable!("the lock was just taken"),
        }
    }

    /// Let other hubs read again, unless the last request was a change: passing the lock to another thread costs more
    /// than a change does.
    pub fn relax(&mut self) {
        self.settle();
        let is_changing = std::mem::take(&mut self.is_changing);
        if !is_changing && !self.is_alone && matches!(self.held, Held::Exclusive(_)) {
            self.held = match std::mem::replace(&mut self.held, Held::Nothing) {
                Held::Exclusive(guard) => Held::Shared(ArcRwLockWriteGuard::downgrade(guard)),
                other => other,
            };
        }
    }

    /// Note that all changes so far are complete, so a later panic does not concern them.
    pub fn settle(&mut self) {
        self.is_unsettled = false;
    }

    /// Mark the stores as damaged if a panic may have interrupted a change. Return whether they are damaged.
    pub fn note_panic(&self, reason: &str) -> bool {
        if self.is_unsettled {
            self.damage.get_or_init(|| reason.to_owned());
        }
        self.damage.get().is_some()
    }

    fn unwind_if_damaged(&self) {
        if let Some(reason) = self.damage.get() {
            std::panic::resume_unwind(Box::new(format!("the stores may be half changed: {reason}")));
        }
    }

    pub fn end(&mut self) {
        self.settle();
        if !self.is_alone {
            self.held = Held::Nothing;
        }
    }

    /// Return whether this hub may have changed the stores since the last call.
    pub fn take_changed(&mut self) -> bool {
        std::mem::take(&mut self.has_changed)
    }
}

impl Deref for Lease {
    type Target = Stores;

    fn deref(&self) -> &Stores {
        match &self.held {
            Held::Exclusive(guard) => guard,
            Held::Shared(guard) => guard,
            Held::Nothing => unreachable!("every use of the stores begins with a lease"),
        }
    }
}

impl fmt::Debug for Lease {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Lease").field("is_alone", &self.is_alone).finish_non_exhaustive()
    }
}
