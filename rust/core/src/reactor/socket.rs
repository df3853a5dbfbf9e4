//! One client socket: reads and writes until they would block.
//!
//! Reads and writes use system calls directly. The functions of libc add thread cancellation points, which are not
//! needed here and cost noticeable time at several hundred thousand calls per second.

use std::io;
use std::net::Shutdown;
use std::time::{Duration, Instant};

use mio::net::TcpStream;
use mio::{Interest, Registry, Token};
use rustix::io::Errno;
use rustix::net::{self, RecvFlags};

use crate::limits;
use crate::platform::{self, REPORTS_EVENTS_ONCE, SEND_FLAGS};
use crate::serve::ConnectionId;

#[derive(Debug)]
pub(super) struct Socket {
    pub id: ConnectionId,
    /// The position among the sockets of the reactor, and the token of its events.
    key: u32,
    pub stream: TcpStream,
    /// Reading is paused until output was written.
    pub is_paused: bool,
    /// The send buffer of the system is full. The system reports when it has space.
    pub is_full: bool,
    /// The system has reported an end of input or an error. The next read returns it.
    pub may_have_ended: bool,
    /// The system has reported an error, or that both directions are closed.
    pub is_broken: bool,
    /// Set when the hub has closed the connection: the time until which input is read and dropped, and the remaining
    /// number of bytes.
    pub lingers: Option<(Instant, usize)>,
}

/// The result of a read.
pub(super) enum Read {
    Some { bytes: usize, is_drained: bool },
    Nothing,
    End,
    Broken,
}

impl Socket {
    pub fn new(id: ConnectionId, key: usize, stream: TcpStream) -> Self {
        Self {
            id,
            key: key as u32,
            stream,
            is_paused: false,
            is_full: false,
            may_have_ended: false,
            is_broken: false,
            lingers: None,
        }
    }

    pub fn read(&mut self, buffer: &mut [u8], registry: &Registry) -> Read {
        let read = self.receive(buffer);
        if REPORTS_EVENTS_ONCE
            && matches!(read, Read::Some { is_drained: true, .. } | Read::Nothing)
            && self.register_again(registry).is_err()
        {
            return Read::Broken;
        }
        read
    }

    /// Ask for the next event. A condition that holds already is reported at once, so ask only for those that do not.
    fn register_again(&mut self, registry: &Registry) -> io::Result<()> {
        let interest = match (self.may_have_ended, self.is_full) {
            (false, false) => Interest::READABLE,
            (false, true) => Interest::READABLE | Interest::WRITABLE,
            (true, true) => Interest::WRITABLE,
            (true, false) => return Ok(()),
        };
        registry.reregister(&mut self.stream, Token(self.key as usize), interest)
    }

    fn receive(&mut self, buffer: &mut [u8]) -> Read {
        loop {
            return match net::recv(&self.stream, &mut *buffer, RecvFlags::empty()) {
                Ok((0, _)) => Read::End,
                // A short read means that the socket is empty (epoll(7), question 9), unless the end of the input
                // arrived as well.
                Ok((bytes, _)) => Read::Some { bytes, is_drained: bytes < buffer.len() && !self.may_have_ended },
                Err(Errno::WOULDBLOCK) => Read::Nothing,
                Err(Errno::INTR) => continue,
                Err(_) => Read::Broken,
            };
        }
    }

    /// Close the sending side and keep reading for a while.
    pub fn linger(&mut self) {
        let _ = self.stream.shutdown(Shutdown::Write);
        self.lingers = Some((Instant::now() + Duration::from_secs(limits::LINGER_SECONDS), limits::LINGER_BYTES_MAX));
    }

    /// Read once and drop the data. Return `None` when the socket can be closed, otherwise whether there may be more
    /// data.
    pub fn drain(&mut self, buffer: &mut [u8], registry: &Registry) -> Option<bool> {
        let (until, left_bytes) = self.lingers?;
        let read_bytes = match self.read(buffer, registry) {
            Read::Some { bytes, .. } => bytes,
            Read::Nothing => 0,
            Read::End | Read::Broken => return None,
        };
        let left_bytes = left_bytes.checked_sub(read_bytes)?;
        self.lingers = Some((until, left_bytes));
        (Instant::now() < until).then_some(read_bytes > 0)
    }

    /// Send the TCP acknowledgement at once if no response is due that could carry it. Some clients, such as
    /// nacos-sdk for Rust and many HTTP libraries, write a request in two parts under Nagle's algorithm (RFC 896). They
    /// send the second part only after the acknowledgement, so this saves 40 ms per request.
    pub fn acknowledge(&self) {
        platform::acknowledge(&self.stream);
    }

    /// Close the connection, even if a forked process has inherited the socket.
    pub fn shut_down(&self) {
        // Ignore the error: the client may have closed the connection already.
        let _ = net::shutdown(&self.stream, net::Shutdown::Both);
    }

    /// Write as many bytes as the system accepts. Return 0 if it accepts none now.
    pub fn write(&mut self, bytes: &[u8], registry: &Registry) -> io::Result<usize> {
        loop {
            let written = net::send(&self.stream, bytes, SEND_FLAGS);
            self.is_full = written == Err(Errno::WOULDBLOCK);
            return match written {
                Err(Errno::WOULDBLOCK) if REPORTS_EVENTS_ONCE => self.register_again(registry).map(|()| 0),
                Err(Errno::WOULDBLOCK) => Ok(0),
                Err(Errno::INTR) => continue,
                other => Ok(other?),
            };
        }
    }
}
