//! Measures how long threads wait for each other, and keeps busy threads from starving the main thread.
//!
//! A thread for clients takes a lock once per round. The main thread takes one for each call from Python, hundreds of
//! times in a row, and could wait a whole round each time. That would delay pushes and the heartbeats of Raft. So the
//! other threads pause between their rounds once it has waited too long.

use std::sync::atomic::{AtomicU64, Ordering};
use std::thread::{self, ThreadId};
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex};

/// The main thread starves if it waits this long for locks before it finishes its work.
const STARVING_NS: u64 = 1_000_000;

/// The time that the threads of a node have waited for each other. The main thread creates it.
#[derive(Debug)]
pub struct LockWaits {
    total_ns: AtomicU64,
    main_thread: ThreadId,
    /// The waits of the main thread since `resume`.
    main_ns: AtomicU64,
    pause: Mutex<()>,
    resumed: Condvar,
}

impl Default for LockWaits {
    fn default() -> Self {
        Self {
            total_ns: AtomicU64::new(0),
            main_thread: thread::current().id(),
            main_ns: AtomicU64::new(0),
            pause: Mutex::new(()),
            resumed: Condvar::new(),
        }
    }
}

impl LockWaits {
    /// Take a lock. The clock is only read if the lock is not free.
    pub fn acquire<G>(&self, try_lock: impl Fn() -> Option<G>, lock: impl FnOnce() -> G) -> G {
        #[cfg(test)]
        if let Some(guard) = super::schedule_tests::acquire(&try_lock) {
            return guard;
        }
        try_lock().unwrap_or_else(|| self.measure(lock))
    }

    pub fn total(&self) -> Duration {
        Duration::from_nanos(self.total_ns.load(Ordering::Relaxed))
    }

    pub fn is_main_starving(&self) -> bool {
        self.main_ns.load(Ordering::Relaxed) >= STARVING_NS
    }

    /// Wait while the main thread starves, up to `timeout`. The calling thread must hold no lock.
    pub fn pause(&self, timeout: Duration) {
        let wait = || self.resumed.wait_while_for(&mut self.pause.lock(), |()| self.is_main_starving(), timeout);
        if self.measure(wait).timed_out() {
            self.resume();
        }
    }

    /// Let paused threads continue, because the main thread has finished its work.
    pub fn resume(&self) {
        if self.main_ns.swap(0, Ordering::Relaxed) >= STARVING_NS {
            drop(self.pause.lock()); // a thread that saw the old value now waits for the notification
            self.resumed.notify_all();
        }
    }

    fn measure<T>(&self, wait: impl FnOnce() -> T) -> T {
        let started = Instant::now();
        let result = wait();
        let waited_ns = started.elapsed().as_nanos() as u64;
        self.total_ns.fetch_add(waited_ns, Ordering::Relaxed);
        if thread::current().id() == self.main_thread {
            self.main_ns.fetch_add(waited_ns, Ordering::Relaxed);
        }
        result
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wait_long(waits: &LockWaits) {
        waits.acquire(|| None, || thread::sleep(Duration::from_nanos(STARVING_NS)));
    }

    #[test]
    fn waits_of_other_threads_cause_no_pause() {
        let waits = LockWaits::default();
        thread::scope(|scope| drop(scope.spawn(|| wait_long(&waits))));
        assert!(!waits.is_main_starving() && waits.total() >= Duration::from_nanos(STARVING_NS));
    }

    #[test]
    fn pause_ends_when_the_main_thread_has_finished() {
        let (waits, timeout) = (LockWaits::default(), Duration::from_secs(60));
        wait_long(&waits);
        thread::scope(|scope| {
            let paused = [(); 2].map(|()| scope.spawn(|| waits.pause(timeout)));
            thread::sleep(Duration::from_millis(50));
            assert!(paused.iter().all(|thread| !thread.is_finished()));
            waits.resume();
        });
        assert!(waits.total() < timeout);
    }
}
