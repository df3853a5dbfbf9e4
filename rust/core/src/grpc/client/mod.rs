//! The client side of one gRPC connection, without I/O. Calls and received bytes go in, messages and bytes to send come
//! out.
//!
//! It shares frames, message prefixes and the Huffman decoder with the server side. No header tables are used: the
//! settings disable the server's table, and requests contain all headers in full. This costs a few hundred bytes per
//! call, but needs no state. It is a good trade, because a client makes few calls and otherwise waits for pushes.

mod call;
mod head;
mod receive;
mod send;
#[cfg(test)]
mod tests;

use super::flow::SendWindows;
use super::frame::{
    Code, ConnectionError, PREFACE, WINDOW_INITIAL, setting, write_go_away, write_reset, write_settings,
    write_window_update,
};
use super::header_block::HeaderBlocks;
use super::{CallId, Method, Status};
use crate::limits::{
    GRPC_CONNECTION_WINDOW_BYTES, GRPC_HEADERS_BYTES_MAX, GRPC_OUTPUT_IDLE_BYTES_MAX, GRPC_STREAM_WINDOW_BYTES,
};
use bytes::Bytes;
use call::Call;
use hashbrown::HashMap;
use std::collections::VecDeque;

/// The highest call id of a connection (RFC 9113 section 5.1.1).
const CALL_MAX: CallId = 0x7fff_ffff;

/// An event that [`GrpcClient::poll`] returns, in the order in which the events happened.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ClientEvent {
    /// A complete message from the server.
    Message {
        call: CallId,
        /// The message without its gRPC prefix.
        message: Bytes,
    },
    /// A call has ended, after its last message. This event is not sent for cancelled calls, nor together with
    /// `Closed`.
    Ended {
        call: CallId,
        /// The status from the server, or a status that describes the error.
        status: Status,
    },
    /// The server accepts no new calls on this connection. Calls that it has accepted continue.
    GoingAway {
        /// The reason from the server; often empty.
        reason: String,
    },
    /// The connection and all its calls have ended. This is the last event. Write the remaining output, then close.
    Closed {
        /// The error, or none after a normal end.
        reason: Option<String>,
    },
}

/// The client side of one gRPC connection.
#[derive(Debug)]
pub struct GrpcClient {
    /// `:authority` of all requests.
    authority: Box<str>,
    /// Selects the `:scheme` of all requests.
    is_encrypted: bool,
    /// The first SETTINGS frame of the server has arrived, so it supports HTTP/2.
    has_server_settings: bool,
    is_going_away: bool,
    is_closed: bool,
    /// The start of an incomplete frame.
    input: Vec<u8>,
    output: Vec<u8>,
    events: Vec<ClientEvent>,
    calls: HashMap<CallId, Call, foldhash::fast::FixedState>,
    header_blocks: HeaderBlocks,
    next_call: CallId,
    /// Calls that wait because the server's limit of open calls is reached, in order of their ids.
    unopened: VecDeque<CallId>,
    open_count: u32,
    open_max: u32,
    /// Received bytes for which no window update was sent yet.
    unacknowledged_bytes: u32,
    windows: SendWindows,
}

impl GrpcClient {
    /// Create a connection that has received nothing yet. Its output already contains the first bytes to send.
    /// `authority` is the `host:port` of the server. `is_encrypted`: the caller sends the bytes over TLS.
    pub fn new(authority: &str, is_encrypted: bool) -> Self {
        let mut output = PREFACE.to_vec();
        let settings = [
            (setting::HEADER_TABLE_SIZE, 0),
            (setting::ENABLE_PUSH, 0),
            (setting::INITIAL_WINDOW_SIZE, GRPC_STREAM_WINDOW_BYTES),
            (setting::MAX_HEADER_LIST_SIZE, GRPC_HEADERS_BYTES_MAX as u32),
        ];
        write_settings(&mut output, &settings);
        write_window_update(&mut output, 0, GRPC_CONNECTION_WINDOW_BYTES - WINDOW_INITIAL);
        Self {
            authority: authority.into(),
            is_encrypted,
            has_server_settings: false,
            is_going_away: false,
            is_closed: false,
            input: Vec::new(),
            output,
            events: Vec::new(),
            calls: HashMap::default(),
            header_blocks: HeaderBlocks::default(),
            next_call: 1,
            unopened: VecDeque::new(),
            open_count: 0,
            // There is no limit until the server sets one (RFC 9113 section 6.5.2).
            open_max: u32::MAX,
            unacknowledged_bytes: 0,
            windows: SendWindows::default(),
        }
    }

    /// Start a [`Method::Request`] call. Return None if the connection accepts no more calls.
    pub fn call(&mut self, message: Bytes) -> Option<CallId> {
        let id = self.open(Method::Request)?;
        self.write_message(id, &message, true);
        Some(id)
    }

    /// Open a [`Method::BiRequestStream`]. Return None if the connection accepts no more calls.
    pub fn open_stream(&mut self) -> Option<CallId> {
        self.open(Method::BiRequestStream)
    }

    /// Send one more message on a stream. Does nothing if the stream or the client's side of it has ended.
    pub fn send(&mut self, call: CallId, message: Bytes) {
        self.write_message(call, &message, false);
    }

    /// Remove a call and tell the server that no response is needed.
    pub fn cancel(&mut self, call: CallId) {
        if let Some(found) = self.remove(call) {
            if found.is_open {
                write_reset(&mut self.output, call, Code::Cancel);
            }
            self.open_waiting_calls();
        }
    }

    /// Append all events since the last call to `events`. Call this after each [`feed`](Self::feed).
    pub fn poll(&mut self, events: &mut Vec<ClientEvent>) {
        events.append(&mut self.events);
    }

    /// Handle the end of the server's output. Call [`poll`](Self::poll) afterwards.
    pub fn closed_by_peer(&mut self) {
        if !self.is_closed {
            let reason = if !self.input.is_empty() || self.header_blocks.is_inside() {
                Some("the connection ended inside a frame".to_owned())
            } else if !self.has_server_settings {
                Some("the server closed the connection without sending anything".to_owned())
            } else {
                None
            };
            self.close(reason);
        }
    }

    /// Take the bytes to write to the server.
    pub fn take_output(&mut self) -> Vec<u8> {
        let output = std::mem::take(&mut self.output);
        if output.capacity() <= GRPC_OUTPUT_IDLE_BYTES_MAX {
            self.output.reserve(output.len());
        }
        output
    }

    /// Return whether the connection has ended. Only the remaining output has to be written.
    pub fn is_closed(&self) -> bool {
        self.is_closed
    }

    /// Return the number of open calls, including calls that wait for the server's limit.
    pub fn calls_count(&self) -> usize {
        self.calls.len()
    }

    fn open(&mut self, method: Method) -> Option<CallId> {
        if self.is_closed || self.is_going_away || self.next_call > CALL_MAX {
            return None;
        }
        let id = self.next_call;
        self.next_call += 2;
        self.calls.insert(id, Call::new(method));
        self.unopened.push_back(id);
        self.open_waiting_calls();
        Some(id)
    }

    /// End the connection because of a protocol error.
    fn fail(&mut self, error: ConnectionError) {
        write_go_away(&mut self.output, 0, error);
        self.close(Some(error.reason.to_owned()));
    }

    fn close(&mut self, reason: Option<String>) {
        self.is_closed = true;
        self.input = Vec::new();
        self.header_blocks = HeaderBlocks::default();
        self.calls = HashMap::default();
        self.unopened = VecDeque::new();
        self.windows.clear();
        self.open_count = 0;
        self.events.push(ClientEvent::Closed { reason });
    }

    /// Remove a call and update the number of open calls.
    fn remove(&mut self, id: CallId) -> Option<Call> {
        let call = self.calls.remove(&id)?;
        if call.is_open {
            self.open_count -= 1;
        } else {
            self.unopened.retain(|unopened| *unopened != id);
        }
        self.windows.forget(id, &call.window);
        Some(call)
    }

    /// End a call. If the client's side is still open, reset the call on the server.
    fn end(&mut self, id: CallId, status: Status) {
        let Some(call) = self.remove(id) else { return };
        if call.is_open && !call.is_half_closed {
            write_reset(&mut self.output, id, Code::Cancel);
        }
        self.events.push(ClientEvent::Ended { call: id, status });
        self.open_waiting_calls();
    }
}
