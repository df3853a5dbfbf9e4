//! Moves the bytes of thousands of client connections with one call.
//!
//! An epoll or kqueue descriptor can itself be polled. So one task of the caller's event loop waits for [`Reactor::fd`]
//! and then calls [`Reactor::turn`]. The reactor never sleeps and has no timers. Sockets are edge-triggered: if a
//! socket was not read until it would block, the system does not report it again, so the reactor keeps it in a separate
//! list. Windows has no such descriptor, so there a [`Watcher`] provides one.

mod lock_waits;
mod news;
mod poller;
#[cfg(test)]
mod schedule_tests;
mod socket;
mod threads;
#[cfg(test)]
pub(crate) mod threads_tests;
mod watcher;

pub use lock_waits::LockWaits;
pub use threads::{HubGuard, Hubs};

use std::collections::VecDeque;
use std::io::ErrorKind::{ConnectionAborted, ConnectionReset};
use std::io::{self, Write as _};
use std::net::{SocketAddr, TcpListener as StdListener};
use std::sync::Arc;
use std::time::{Duration, Instant};

use mio::net::{TcpListener, TcpStream};
use mio::{Events, Interest, Poll, Registry, Token, Waker};
use parking_lot::Mutex;
use slab::Slab;

use crate::limits;
use crate::platform::{self, Descriptor};
use crate::serve::{ConnectionId, Hub, Owner, Port};
use poller::Poller;
use socket::{Read, Socket};
use watcher::Watcher;

/// Tokens of listeners start here. Lower tokens are socket keys.
const LISTENER_TOKENS: usize = 1 << 40;
/// The reactor wakes itself with this token when another turn is needed.
const WAKER_TOKEN: usize = LISTENER_TOKENS - 1;
const EVENTS_PER_POLL: usize = 256;
const ACCEPTS_PER_TURN: usize = 64;
/// Number of sockets to read before the responses are written. Each write may wake a client, which is expensive if it
/// sleeps again before the next write. But clients that wait for a whole batch are idle in the meantime.
const READS_PER_FLUSH: usize = 16;
/// Number of pushes to send before the sockets are polled again, and the number while clients wait to be accepted or
/// answered. They come first: a late push only carries a newer list, while a late health check ends a connection.
const PUSHES_PER_ROUND: usize = 32;
const PUSHES_PER_BUSY_ROUND: usize = 8;
const WRITE_AT_ONCE_BYTES: usize = 128 * 1024;

const TOO_MANY_CONNECTIONS: &[u8] = b"HTTP/1.1 503 Service Unavailable\r\nContent-Type: text/plain;charset=UTF-8\r\n\
    Connection: close\r\nContent-Length: 53\r\n\r\nThis server has as many connections as it may have.\r\n";

/// The sockets of one hub.
#[derive(Debug)]
pub struct Reactor {
    poller: Arc<Mutex<Poller>>,
    registry: Registry,
    waker: Arc<Waker>,
    /// Only where the caller cannot wait for the poller itself.
    watcher: Option<Watcher>,
    /// Events that are not handled yet. The system reports each only once, so they must survive a panic in a request.
    ready: VecDeque<Ready>,
    listeners: Vec<Listener>,
    sockets: Slab<Socket>,
    /// Number of connections since the start.
    added_count: usize,
    /// Sockets with more input than one turn has read.
    unfinished: VecDeque<ConnectionId>,
    /// Keys of sockets whose clients may still be sending a refused request.
    lingering: Vec<usize>,
    /// The buffer for all reads. Sharing it means that idle connections need no buffer.
    scratch: Box<[u8]>,
    /// The threads that get the accepted connections. `None`: this reactor serves them itself.
    threads: Option<Arc<Hubs>>,
    /// Where the reactor of a thread leaves events for the caller. `None`: this is the caller's own reactor.
    caller: Option<Arc<Hubs>>,
    /// The process that opened the reactor.
    process_id: u32,
    /// Set during `close`: sockets are shut down, so that forked processes that inherited them cannot keep the
    /// connections open.
    is_closing: bool,
}

/// A socket that can be read or written.
#[derive(Debug)]
struct Ready {
    id: ConnectionId,
    can_read: bool,
    can_write: bool,
}

/// A new connection.
#[derive(Debug)]
struct Accepted {
    stream: TcpStream,
    remote: SocketAddr,
    port: Port,
}

#[derive(Debug)]
struct Listener {
    socket: TcpListener,
    port: Port,
    /// Whether there may be connections to accept.
    is_ready: bool,
}

impl Reactor {
    pub fn new() -> io::Result<Self> {
        let poll = Poll::new()?;
        let waker = Arc::new(Waker::new(poll.registry(), Token(WAKER_TOKEN))?);
        Ok(Self {
            registry: poll.registry().try_clone()?,
            poller: Arc::new(Mutex::new(Poller { poll, events: Events::with_capacity(EVENTS_PER_POLL) })),
            waker,
            watcher: None,
            ready: VecDeque::new(),
            listeners: Vec::new(),
            sockets: Slab::new(),
            added_count: 0,
            unfinished: VecDeque::new(),
            lingering: Vec::new(),
            scratch: vec![0; limits::READ_BYTES_PER_CALL].into_boxed_slice(),
            threads: None,
            caller: None,
            process_id: std::process::id(),
            is_closing: false,
        })
    }

    /// Return a descriptor that is readable when `turn` has work to do.
    pub fn fd(&mut self) -> io::Result<Descriptor> {
        if let Some(descriptor) = platform::poller_descriptor(&self.registry) {
            return Ok(descriptor);
        }
        let watcher = match &mut self.watcher {
            Some(watcher) => watcher,
            none => none.insert(Watcher::start(Arc::clone(&self.poller), Arc::clone(&self.waker))?),
        };
        Ok(watcher.descriptor())
    }

    /// Make the descriptor readable, so that the caller takes another turn.
    pub fn wake(&self) -> io::Result<()> {
        self.watch(); // a panic may have ended the last turn
        self.waker.wake()
    }

    /// Accept connections from a bound, listening socket.
    pub fn listen(&mut self, socket: StdListener, port: Port) -> io::Result<()> {
        socket.set_nonblocking(true)?;
        let mut socket = TcpListener::from_std(socket);
        let token = Token(LISTENER_TOKENS + self.listeners.len());
        self.registry.register(&mut socket, token, Interest::READABLE)?;
        self.listeners.push(Listener { socket, port, is_ready: true });
        Ok(())
    }

    /// Accept, read, answer and write until no socket is ready, then continue one long-running request and send some
    /// pushes. Repeat this until `budget` is used up or the caller has events. Return true if there is more work.
    pub fn turn(&mut self, hub: &mut Hub, now_ms: u64, budget: Duration) -> io::Result<bool> {
        let started = Instant::now();
        loop {
            let is_ready = self.serve(hub, now_ms, budget.saturating_sub(started.elapsed()))?;
            let has_more = self.resume(hub, now_ms, is_ready) || is_ready;
            if !has_more || hub.has_events() || started.elapsed() >= budget {
                self.watch();
                return Ok(has_more);
            }
        }
    }

    fn watch(&self) {
        if let Some(watcher) = &self.watcher {
            watcher.watch();
        }
    }

    /// Continue one long-running request, and send some pushes. Return true if there is more work.
    fn resume(&mut self, hub: &mut Hub, now_ms: u64, is_busy: bool) -> bool {
        let has_requests = hub.resume_pending(now_ms);
        let has_pushes = hub.send_pushes(if is_busy { PUSHES_PER_BUSY_ROUND } else { PUSHES_PER_ROUND }, now_ms);
        self.write_dirty(hub, now_ms);
        has_requests || has_pushes || !self.unfinished.is_empty() // a write can end the pause of a socket
    }

    fn serve(&mut self, hub: &mut Hub, now_ms: u64, budget: Duration) -> io::Result<bool> {
        let started = Instant::now();
        hub.pause(); // polling and accepting do not need the stores
        loop {
            let polled = self.poll(Some(Duration::ZERO))?;
            self.handle_events(hub, Vec::new(), now_ms);
            let has_connections = self.accept(hub, now_ms);
            let left = self.finish(hub, now_ms) || has_connections || polled == EVENTS_PER_POLL;
            // With threads, new events make the descriptor readable again, and are rarely there so soon. Without a
            // budget, the event that wakes the next turn would count as more work for ever.
            if (polled == 0 || self.threads.is_some() || budget.is_zero()) && !left {
                return Ok(false);
            }
            if started.elapsed() >= budget {
                return Ok(true);
            }
        }
    }

    /// Read again from sockets that had more input, and write all responses. Return true if there is still more input.
    fn finish(&mut self, hub: &mut Hub, now_ms: u64) -> bool {
        let unfinished = self.unfinished.len();
        for _ in 0..unfinished {
            if let Some(id) = self.unfinished.pop_front() {
                self.read(hub, id, now_ms);
            }
        }
        self.write_dirty(hub, now_ms);
        let has_lingering_input = self.drain_lingering();
        !self.unfinished.is_empty() || has_lingering_input
    }

    fn poll(&self, timeout: Option<Duration>) -> io::Result<usize> {
        self.watcher.as_ref().and_then(Watcher::finish).unwrap_or_else(|| self.poller.lock().wait(timeout))
    }

    /// Handle the events of the last wait, and add connections.
    fn handle_events(&mut self, hub: &mut Hub, accepted: Vec<Accepted>, now_ms: u64) {
        for event in &self.poller.lock().events {
            let Token(token) = event.token();
            if token >= LISTENER_TOKENS {
                if let Some(listener) = self.listeners.get_mut(token - LISTENER_TOKENS) {
                    listener.is_ready = true;
                }
                continue;
            }
            let Some(socket) = self.sockets.get_mut(token) else { continue };
            socket.may_have_ended |= event.is_read_closed() || event.is_error();
            socket.is_broken |= event.is_write_closed() || event.is_error();
            let can_read = event.is_readable() || event.is_read_closed() || event.is_error();
            self.ready.push_back(Ready { id: socket.id, can_read, can_write: socket.is_full && event.is_writable() });
        }
        // Only now: the caller may have closed a socket since the wait, and a new one with its key would get its events.
        for one in accepted {
            self.add(hub, one, now_ms);
        }
        let mut reads = 0;
        while let Some(Ready { id, can_read, can_write }) = self.ready.pop_front() {
            if can_write {
                self.write(hub, id, now_ms);
            }
            if can_read {
                self.read(hub, id, now_ms);
                reads += 1;
                if reads % READS_PER_FLUSH == 0 {
                    self.write_dirty(hub, now_ms);
                }
            }
        }
    }

    /// Accept some connections. Return true if more may be waiting: the system does not report them again.
    fn accept(&mut self, hub: &mut Hub, now_ms: u64) -> bool {
        let mut has_more = false;
        for position in 0..self.listeners.len() {
            for count in 1..=ACCEPTS_PER_TURN {
                if !self.listeners[position].is_ready {
                    break;
                }
                match self.listeners[position].socket.accept() {
                    Ok((stream, remote)) => {
                        has_more |= count == ACCEPTS_PER_TURN;
                        let _ = stream.set_nodelay(true);
                        let accepted = Accepted { stream, remote, port: self.listeners[position].port };
                        match &self.threads {
                            Some(threads) => threads.add(accepted),
                            None => self.add(hub, accepted, now_ms),
                        }
                    }
                    Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                        self.listeners[position].is_ready = false;
                    }
                    // This client has disconnected, but others may be waiting.
                    Err(error) if matches!(error.kind(), ConnectionAborted | ConnectionReset) => {
                        has_more |= count == ACCEPTS_PER_TURN;
                    }
                    // No descriptors are left. The next turn tries again.
                    Err(_) => break,
                }
            }
        }
        has_more
    }

    fn add(&mut self, hub: &mut Hub, accepted: Accepted, now_ms: u64) {
        let Accepted { mut stream, remote, port } = accepted;
        self.added_count += 1;
        let entry = self.sockets.vacant_entry();
        let key = entry.key();
        // Report IPv4 clients on a dual-stack socket with their IPv4 address.
        let ip = remote.ip().to_canonical().to_string();
        let Some(id) = hub.open(Owner::Reactor(key), (&ip, remote.port()), port, now_ms) else {
            // Try once to send the reason. For gRPC clients this is the same as a closed connection.
            let _ = stream.write(TOO_MANY_CONNECTIONS);
            return;
        };
        let interest = Interest::READABLE | Interest::WRITABLE;
        if self.registry.register(&mut stream, Token(key), interest).is_err() {
            hub.closed(id, now_ms);
            return;
        }
        entry.insert(Socket::new(id, key, stream));
    }

    /// Read once and let the hub answer. The next flush writes the responses. Large output is written at once, before
    /// other responses push it out of the processor cache.
    fn read(&mut self, hub: &mut Hub, id: ConnectionId, now_ms: u64) {
        let Some(socket) = socket_of(&mut self.sockets, hub, id) else { return };
        if hub.is_congested(id) {
            // The end of the input is only read after the output is written, so check here whether the client has
            // disconnected.
            socket.is_paused = true;
            if socket.is_broken {
                self.remove(hub, id, now_ms);
            } else if socket.may_have_ended && hub.is_long_polling(id) {
                hub.end_of_input(id, now_ms);
            } else if socket.may_have_ended {
                hub.note_hang_up(id);
            }
            return;
        }
        match socket.read(&mut self.scratch, &self.registry) {
            Read::Some { bytes, is_drained } => {
                hub.lend_buffer(id);
                #[cfg(test)]
                assert!(self.scratch[..bytes] != *threads_tests::PANIC, "a test wants it");
                hub.feed(id, &self.scratch[..bytes], now_ms);
                let output_bytes = hub.output(id).map_or(0, |output| output.len());
                if output_bytes == 0 {
                    hub.recycle_buffer(id);
                }
                if is_drained && output_bytes == 0 && !hub.has_just_delegated(id) {
                    socket.acknowledge();
                }
                if !is_drained {
                    self.unfinished.push_back(id);
                }
                if output_bytes >= WRITE_AT_ONCE_BYTES {
                    self.write(hub, id, now_ms);
                }
            }
            Read::Nothing => {}
            Read::End => hub.end_of_input(id, now_ms),
            Read::Broken => self.remove(hub, id, now_ms),
        }
    }

    /// Write the waiting output. Close the connection if it was the last.
    fn write(&mut self, hub: &mut Hub, id: ConnectionId, now_ms: u64) {
        if let Some(caller) = &self.caller {
            caller.hand_over_events(hub);
        }
        let Some(socket) = socket_of(&mut self.sockets, hub, id) else { return };
        loop {
            let Some(output) = hub.output(id) else { return };
            if output.is_empty() {
                break;
            }
            match socket.write(output, &self.registry) {
                Ok(0) => break,
                Ok(written) if written == output.len() => {
                    hub.recycle_buffer(id);
                    hub.output_taken(id);
                    hub.pause();
                }
                Ok(written) => {
                    output.drain(..written);
                    hub.some_output_taken(id, now_ms);
                }
                Err(_) => return self.remove(hub, id, now_ms),
            }
        }
        let is_empty = hub.output(id).is_none_or(|output| output.is_empty());
        if is_empty && hub.wants_close(id) && hub.was_refused(id) {
            return self.linger(hub, id, now_ms);
        }
        if is_empty && hub.wants_close(id) {
            return self.remove(hub, id, now_ms);
        }
        let is_abandoned = socket.may_have_ended && hub.is_long_polling(id);
        if socket.is_paused && (is_abandoned || !hub.is_congested(id)) {
            socket.is_paused = false;
            self.unfinished.push_back(id);
        }
    }

    /// Write queued responses and notifications, and close finished connections. If a connection has more input to
    /// process, make the descriptor readable, because the system will not report this input again.
    pub fn flush(&mut self, hub: &mut Hub, now_ms: u64) -> io::Result<()> {
        let has_pushes = hub.send_pushes(PUSHES_PER_BUSY_ROUND, now_ms);
        self.write_dirty(hub, now_ms);
        let has_lingering_input = self.drain_lingering();
        // A write lets requests go on that waited for it, and they may have produced events.
        if self.unfinished.is_empty() && !has_lingering_input && !has_pushes && !hub.has_events() {
            Ok(())
        } else {
            self.waker.wake()
        }
    }

    fn write_dirty(&mut self, hub: &mut Hub, now_ms: u64) {
        hub.pause(); // writing takes longer than routing
        let mut dirty = hub.take_dirty_reactor();
        // A write lets waiting requests of its connection go on, and their responses can close other connections.
        while !dirty.is_empty() {
            dirty.into_iter().for_each(|id| self.write(hub, id, now_ms));
            dirty = hub.take_dirty_reactor();
        }
    }

    /// Close a connection whose client may still be sending. If it were closed with unread input, the system would
    /// reset it, and many clients would not receive the response (RFC 9112 section 9.6).
    fn linger(&mut self, hub: &mut Hub, id: ConnectionId, now_ms: u64) {
        let Some(Owner::Reactor(key)) = hub.owner(id) else { return };
        if self.lingering.len() >= limits::LINGERING_COUNT_MAX {
            return self.remove(hub, id, now_ms);
        }
        hub.closed(id, now_ms);
        if let Some(socket) = self.sockets.get_mut(key) {
            socket.linger();
            self.lingering.push(key);
        }
    }

    /// Read and drop the rest of refused requests. Return true if there may be more.
    fn drain_lingering(&mut self) -> bool {
        let mut has_lingering_input = false;
        for position in (0..self.lingering.len()).rev() {
            let key = self.lingering[position];
            match self.sockets.get_mut(key).and_then(|socket| socket.drain(&mut self.scratch, &self.registry)) {
                Some(has_more) => has_lingering_input |= has_more,
                None => {
                    self.lingering.swap_remove(position);
                    if let Some(mut socket) = self.sockets.try_remove(key) {
                        let _ = self.registry.deregister(&mut socket.stream);
                    }
                }
            }
        }
        has_lingering_input
    }

    fn remove(&mut self, hub: &mut Hub, id: ConnectionId, now_ms: u64) {
        if let Some(Owner::Reactor(key)) = hub.owner(id) {
            if let Some(mut socket) = self.sockets.try_remove(key) {
                let _ = self.registry.deregister(&mut socket.stream);
                if self.is_closing {
                    socket.shut_down();
                }
            }
            hub.closed(id, now_ms);
        }
    }

    pub fn connection_count(&self) -> usize {
        self.sockets.len()
    }

    /// Stop accepting connections. The owner of the original sockets closes the ports.
    pub fn stop_listening(&mut self) {
        for mut listener in self.listeners.drain(..) {
            let _ = self.registry.deregister(&mut listener.socket);
        }
    }

    /// Close all connections after one last attempt to write their output.
    pub fn close(&mut self, hub: &mut Hub, now_ms: u64) {
        if self.process_id != std::process::id() {
            return; // a forked process shares the sockets, but does not own them
        }
        self.stop_listening();
        self.watcher.iter_mut().for_each(Watcher::stop);
        self.is_closing = true;
        let ids: Vec<ConnectionId> = self.sockets.iter().map(|(_, socket)| socket.id).collect();
        for id in ids {
            hub.close(id);
            self.write(hub, id, now_ms);
            self.remove(hub, id, now_ms);
        }
        self.lingering.clear();
        self.sockets.clear();
    }

    /// Close all connections without their hub, whose stores are damaged.
    pub fn abandon(&mut self) {
        if self.process_id == std::process::id() {
            self.stop_listening();
            self.lingering.clear();
            self.sockets.drain().for_each(|socket| socket.shut_down());
        }
    }
}

fn socket_of<'a>(sockets: &'a mut Slab<Socket>, hub: &Hub, id: ConnectionId) -> Option<&'a mut Socket> {
    match hub.owner(id)? {
        Owner::Reactor(key) => sockets.get_mut(key).filter(|socket| socket.id == id),
        Owner::Streams => None,
    }
}

/// Duplicate a listening descriptor. The caller keeps the original.
pub fn duplicate_listener(descriptor: Descriptor) -> io::Result<StdListener> {
    platform::with_borrowed(descriptor, |borrowed| borrowed.try_clone_to_owned()).map(StdListener::from)
}
