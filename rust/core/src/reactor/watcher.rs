//! A thread that waits for the poller between two turns, on systems where the caller's event loop cannot do that.
//!
//! The thread handles no event. It leaves the first ones in the poller, raises a signal, and rests until the caller has
//! taken its turn. So requests run in the same threads and in the same order as on other systems.

use std::cell::Cell;
use std::io;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::JoinHandle;

use mio::Waker;
use parking_lot::Mutex;

use super::Poller;
use crate::platform::Descriptor;
use crate::signal::Signal;

#[derive(Debug)]
pub(super) struct Watcher {
    signal: Arc<Signal>,
    waker: Arc<Waker>,
    /// The thread, which waits once for each message. `None` after `stop`.
    thread: Option<(Sender<()>, JoinHandle<()>)>,
    /// The number of events that each wait has found.
    results: Receiver<io::Result<usize>>,
    /// Whether a result is due.
    is_watching: Cell<bool>,
    /// The process that started the thread.
    process_id: u32,
}

impl Watcher {
    /// Start the thread and its first wait.
    pub fn start(poller: Arc<Mutex<Poller>>, waker: Arc<Waker>) -> io::Result<Self> {
        let signal = Arc::new(Signal::new()?);
        let ((order_sender, orders), (result_sender, results)) = (channel(), channel());
        let raised = Arc::clone(&signal);
        let thread = std::thread::Builder::new().name("sockets".into()).spawn(move || {
            for () in orders {
                let result = poller.lock().wait(None);
                raised.raise();
                let _ = result_sender.send(result);
            }
        })?;
        let (thread, process_id) = (Some((order_sender, thread)), std::process::id());
        let watcher = Self { signal, waker, thread, results, is_watching: Cell::new(false), process_id };
        watcher.watch();
        Ok(watcher)
    }

    /// Return a descriptor that is readable when a wait has found events.
    pub fn descriptor(&self) -> Descriptor {
        self.signal.fileno()
    }

    /// Begin a wait, unless one has begun. The poller belongs to the thread until `finish`.
    pub fn watch(&self) {
        if let Some((orders, _)) = &self.thread
            && !self.is_watching.replace(true)
        {
            let _ = orders.send(());
        }
    }

    /// End the wait, and return the number of events that it has left in the poller. Return `None` if none has begun.
    pub fn finish(&self) -> Option<io::Result<usize>> {
        if !self.is_watching.get() {
            return None;
        }
        if !self.signal.is_raised()
            && let Err(error) = self.waker.wake()
        {
            return Some(Err(error));
        }
        let result = self.results.recv().unwrap_or_else(|_| Err(io::Error::other("the thread for sockets has ended")));
        self.signal.lower();
        self.is_watching.set(false);
        Some(result)
    }

    /// End the thread. The descriptor stays open, because an event loop may still wait for it.
    pub fn stop(&mut self) {
        if self.process_id != std::process::id() {
            return std::mem::forget(self.thread.take()); // a forked process has no threads
        }
        let has_finished = self.finish().is_none_or(|result| result.is_ok());
        if let Some((orders, thread)) = self.thread.take() {
            drop(orders);
            if has_finished {
                let _ = thread.join();
            }
        }
    }
}

impl Drop for Watcher {
    fn drop(&mut self) {
        self.stop();
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpStream;
    use std::time::Duration;

    use super::*;
    use crate::reactor::Reactor;
    use crate::reactor::threads_tests::{NOW_MS, started};
    use crate::signal::is_readable_within;

    fn watch(reactor: &mut Reactor) -> Descriptor {
        let watcher = Watcher::start(Arc::clone(&reactor.poller), Arc::clone(&reactor.waker)).expect("a thread");
        reactor.watcher.insert(watcher).descriptor()
    }

    #[test]
    fn each_connection_makes_the_descriptor_readable() {
        let (hubs, mut reactor, address) = started(1);
        let (descriptor, mut streams) = (watch(&mut reactor), Vec::new());
        for count in 1..=20 {
            streams.push(TcpStream::connect(address).expect("a connection"));
            while reactor.connection_count() < count {
                assert!(is_readable_within(descriptor, 20));
                reactor.turn(&mut hubs.lock(), NOW_MS, Duration::ZERO).expect("a turn");
            }
        }
    }

    #[test]
    fn turn_without_events_returns_and_leaves_no_signal() {
        let (hubs, mut reactor, _) = started(1);
        let descriptor = watch(&mut reactor);
        assert!(!reactor.turn(&mut hubs.lock(), NOW_MS, Duration::ZERO).expect("a turn"));
        assert!(!is_readable_within(descriptor, 0));
    }

    #[test]
    fn wake_after_an_interrupted_turn_is_signalled() {
        let (_hubs, mut reactor, _) = started(1);
        let descriptor = watch(&mut reactor);
        reactor.poll(Some(Duration::ZERO)).expect("a poll");
        reactor.wake().expect("woken");
        assert!(is_readable_within(descriptor, 20));
    }
}
