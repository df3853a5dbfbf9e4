//! A dense list of deadlines. A scan of 100,000 takes well under a millisecond.
//!
//! Heartbeats move their deadline far more often than a deadline passes. Therefore a move is a single write, and a scan
//! reads the whole list. A heap or a timer wheel would cost more on every heartbeat.

use std::sync::atomic::{AtomicU64, Ordering};

use super::links::{id, is_sparse};

/// The slot of an owner without a deadline.
pub(super) const NO_SLOT: u32 = u32::MAX;

/// The deadline of an owner that never expires.
pub(super) const NEVER_MS: u64 = u64::MAX;

/// When something is due, and when the wait began.
#[derive(Debug, Clone, Copy)]
pub(super) struct Deadline {
    pub(super) due_ms: u64,
    pub(super) since_ms: u64,
    pub(super) owner: u32,
    /// This node took over the heartbeats of the owner and has received none yet.
    pub(super) is_adopted: bool,
}

/// A stored deadline. Its times are atomic, so that heartbeats exclude neither each other nor queries.
#[derive(Debug)]
struct Slot {
    due_ms: AtomicU64,
    since_ms: AtomicU64,
    owner: u32,
    is_adopted: bool,
}

/// All deadlines of one kind. An owner stores its slot and must update it when `remove` moves the deadline.
#[derive(Debug, Default)]
pub(super) struct Deadlines {
    slots: Vec<Slot>,
}

impl From<Deadline> for Slot {
    fn from(deadline: Deadline) -> Self {
        let Deadline { due_ms, since_ms, owner, is_adopted } = deadline;
        Self { due_ms: due_ms.into(), since_ms: since_ms.into(), owner, is_adopted }
    }
}

impl Slot {
    fn deadline(&self) -> Deadline {
        let [due_ms, since_ms] = [&self.due_ms, &self.since_ms].map(|time| time.load(Ordering::Relaxed));
        Deadline { due_ms, since_ms, owner: self.owner, is_adopted: self.is_adopted }
    }

    fn is_due_before(&self, moment_ms: u64) -> bool {
        self.due_ms.load(Ordering::Relaxed) < moment_ms
    }
}

impl Deadlines {
    /// Adjust all deadlines after the wall clock was set forward by `by_ms`, or back if negative.
    pub(super) fn clock_stepped(&mut self, by_ms: i64) {
        for slot in &mut self.slots {
            let (due_ms, since_ms) = (slot.due_ms.get_mut(), slot.since_ms.get_mut());
            *since_ms = since_ms.saturating_add_signed(by_ms);
            if *due_ms != NEVER_MS {
                *due_ms = due_ms.saturating_add_signed(by_ms);
            }
        }
    }

    /// Add a deadline and return its slot.
    pub(super) fn insert(&mut self, deadline: Deadline) -> u32 {
        self.slots.push(deadline.into());
        id(self.slots.len() - 1)
    }

    /// Remove a deadline. If another deadline moves into the free slot, return its owner.
    pub(super) fn remove(&mut self, slot: u32) -> Option<u32> {
        self.slots.swap_remove(slot as usize);
        self.slots.get(slot as usize).map(|moved| moved.owner)
    }

    pub(super) fn get(&self, slot: u32) -> Deadline {
        self.slots[slot as usize].deadline()
    }

    pub(super) fn replace(&mut self, slot: u32, deadline: Deadline) {
        self.slots[slot as usize] = deadline.into();
    }

    /// Restart the wait of an owner.
    pub(super) fn renew(&self, slot: u32, due_ms: u64, since_ms: u64) {
        let slot = &self.slots[slot as usize];
        slot.due_ms.store(due_ms, Ordering::Relaxed);
        slot.since_ms.store(since_ms, Ordering::Relaxed);
    }

    /// Release memory after most deadlines were removed.
    pub(super) fn shrink(&mut self) {
        if is_sparse(self.slots.len(), self.slots.capacity()) {
            self.slots.shrink_to_fit();
        }
    }

    pub(super) fn len(&self) -> usize {
        self.slots.len()
    }

    /// Return the deadlines before `moment_ms`, in no particular order.
    pub(super) fn due_before(&self, moment_ms: u64) -> Vec<Deadline> {
        self.slots.iter().filter(|slot| slot.is_due_before(moment_ms)).map(Slot::deadline).collect()
    }

    pub(super) fn has_due_before(&self, moment_ms: u64) -> bool {
        self.slots.iter().any(|slot| slot.is_due_before(moment_ms))
    }

    /// Return the owners of the deadlines that have passed.
    pub(super) fn overdue_owners(&self, now_ms: u64) -> Vec<u32> {
        self.slots.iter().filter(|slot| slot.is_due_before(now_ms)).map(|slot| slot.owner).collect()
    }
}
