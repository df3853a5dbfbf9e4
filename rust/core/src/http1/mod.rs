//! HTTP/1.1 without I/O. Received bytes go in, requests come out, and responses are written into the caller's buffer.
//! This module uses no sockets, clocks or tasks.
//!
//! Requests are handled one at a time: a pipelined request is parsed only after the previous one was answered, so
//! responses always keep their order. A request is returned only when its body is complete, because all handlers of
//! this server need the whole body.

mod body;
mod head;
mod multipart;
mod params;
mod path;
mod request;
mod respond;
#[cfg(test)]
mod tests;

pub use params::{Params, ParamsError, names_after_unencoded_value};
pub use path::normal_path;
pub use request::Request;
pub use respond::write_status_line;

use crate::limits::{BODY_BYTES_MAX, HEAD_BYTES_MAX, INPUT_IDLE_BYTES_MAX, READ_AHEAD_BYTES_MAX};
use body::Chunks;
use head::Head;

/// The result of [`Http1::poll`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[must_use]
pub enum Step {
    /// The buffered bytes are not a complete request yet.
    NeedMore,
    /// A complete request is buffered. Answer it before the next poll.
    Ready,
    /// The client violated the protocol or a limit. The response is already written. Flush it and close the connection.
    Refused(Refusal),
}

/// The reason why a request was refused before it reached a handler.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("{status}: {message}")]
pub struct Refusal {
    /// HTTP status of the response.
    pub status: u16,
    /// The body of the response, which describes the error.
    pub message: &'static str,
}

const _: () = assert!(
    crate::limits::BODY_BYTES_MAX == 32 << 20
        && crate::limits::HEAD_BYTES_MAX == 64 << 10
        && crate::limits::HEADERS_COUNT_MAX == 100
        && crate::limits::CHUNK_LINE_BYTES_MAX == 1 << 10,
    "the refusals state these limits"
);

impl Refusal {
    const LARGE_BODY: Self = Self::new(413, "request body is larger than the limit of 32 MiB");
    const LONG_REQUEST_LINE: Self =
        Self::new(414, "request line is longer than the limit of 64 KiB: send long values in the body");
    const LONG_HEADERS: Self = Self::new(431, "request headers are longer than the limit of 64 KiB");
    const MANY_HEADERS: Self = Self::new(431, "more request headers than the limit of 100");
    const LONG_CHUNK_LINE: Self =
        Self::new(431, "a chunk size line is longer than the limit of 1 KiB, or the trailers than 64 KiB");

    const fn new(status: u16, message: &'static str) -> Self {
        Self { status, message }
    }

    const fn bad(message: &'static str) -> Self {
        Self::new(400, message)
    }
}

/// `Date: Thu, 01 Jan 1970 00:00:00 GMT` with CR LF. All zeros mean that there is no date.
pub type DateLine = [u8; 37];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Head,
    /// The body has a Content-Length.
    Length,
    /// The body is chunked.
    Chunked,
    Ready,
    /// No more requests are read. Input is dropped.
    Closed,
}

/// One server-side HTTP/1.1 connection.
#[derive(Debug)]
pub struct Http1 {
    /// Received bytes. The current request starts at `start`; everything before it was answered.
    input: Vec<u8>,
    start: usize,
    head: Head,
    chunks: Chunks,
    /// Start of the body, relative to `start`.
    body_start: usize,
    body_len: usize,
    /// Length of head and body as received. The next request starts there, relative to `start`.
    end: usize,
    state: State,
    wants_close: bool,
    was_refused: bool,
    /// The complete header line; all zeros if there is no date.
    date: DateLine,
}

impl Default for Http1 {
    fn default() -> Self {
        Self::new()
    }
}

impl Http1 {
    /// Create a connection that has received nothing yet. It uses no heap memory until bytes arrive.
    pub fn new() -> Self {
        Self {
            input: Vec::new(),
            start: 0,
            head: Head::default(),
            chunks: Chunks::default(),
            body_start: 0,
            body_len: 0,
            end: 0,
            state: State::Head,
            wants_close: false,
            was_refused: false,
            date: [0; 37],
        }
    }

    /// Set the date for all following responses.
    pub fn set_date(&mut self, date: &DateLine) {
        self.date = *date;
    }

    /// Process received bytes. Call [`poll`](Self::poll) afterwards.
    ///
    /// The caller should stop reading from the socket while a request waits for its response and
    /// [`buffered`](Self::buffered) is large. If more than one request of maximum size plus `READ_AHEAD_BYTES_MAX` is
    /// buffered, further input is dropped, and the connection closes after the current response.
    pub fn feed(&mut self, bytes: &[u8]) {
        if self.state == State::Closed || bytes.is_empty() {
            return;
        }
        if self.buffered() + bytes.len() > HEAD_BYTES_MAX + BODY_BYTES_MAX + READ_AHEAD_BYTES_MAX {
            self.wants_close = true;
            return;
        }
        if self.start > 0 && self.input.len() + bytes.len() > self.input.capacity() {
            self.input.drain(..self.start);
            self.start = 0;
        }
        self.input.extend_from_slice(bytes);
    }

    /// Parse as much of the buffered bytes as possible. Append a `100 Continue`, or the response to a refused request,
    /// to `out`.
    pub fn poll(&mut self, out: &mut Vec<u8>) -> Step {
        match self.advance(out) {
            Ok(step) => step,
            Err(refusal) => {
                self.refuse(out, refusal);
                Step::Refused(refusal)
            }
        }
    }

    fn advance(&mut self, out: &mut Vec<u8>) -> Result<Step, Refusal> {
        if self.state == State::Head {
            if !self.head.scan(&self.input[self.start..])? {
                return Ok(Step::NeedMore);
            }
            self.begin_body(out)?;
        }
        match self.state {
            State::Length if self.input.len() - self.start >= self.end => self.state = State::Ready,
            State::Chunked => self.advance_chunks()?,
            _ => {}
        }
        Ok(if self.state == State::Ready { Step::Ready } else { Step::NeedMore })
    }

    /// Determine the length or encoding of the body from the complete head (RFC 9112 section 6.3).
    fn begin_body(&mut self, out: &mut Vec<u8>) -> Result<(), Refusal> {
        let head_len = self.head.finish()?;
        self.wants_close |= !self.head.keep_alive();
        self.body_start = head_len;
        self.body_len = 0;
        self.end = head_len;
        if self.head.chunked() {
            self.chunks = Chunks::default();
            self.state = State::Chunked;
        } else {
            let length = self.head.content_length();
            if length > BODY_BYTES_MAX as u64 {
                return Err(Refusal::LARGE_BODY);
            }
            self.body_len = length as usize;
            self.end += self.body_len;
            self.state = State::Length;
        }
        let received_len = self.input.len() - self.start;
        if self.head.expects_continue() && received_len == head_len && (self.body_len > 0 || self.head.chunked()) {
            out.extend_from_slice(b"HTTP/1.1 100 Continue\r\n\r\n");
        }
        Ok(())
    }

    fn advance_chunks(&mut self) -> Result<(), Refusal> {
        // The decoder moves the data of each chunk over the chunk headers before it. So the body becomes contiguous
        // without a second buffer.
        let mut end = self.start + self.end;
        let mut body_end = self.start + self.body_start + self.body_len;
        let result = self.chunks.decode(&mut self.input, &mut end, &mut body_end, self.start + self.body_start);
        self.body_len = body_end - self.start - self.body_start;
        if result? {
            self.end = end - self.start;
            self.state = State::Ready;
        } else {
            // Remove the chunk headers that were parsed. Otherwise a body of one-byte chunks would take six times its
            // size.
            self.input.drain(body_end..end);
            self.end = body_end - self.start;
        }
        Ok(())
    }

    /// Return the request that [`poll`](Self::poll) reported as [`Step::Ready`], or an empty one if there is none.
    pub fn request(&self) -> Request<'_> {
        if self.state != State::Ready {
            return Request::empty();
        }
        let bytes = &self.input[self.start..];
        Request::new(&self.head, bytes, &bytes[self.body_start..self.body_start + self.body_len])
    }

    /// Return whether a complete request waits for its response.
    pub fn is_ready(&self) -> bool {
        self.state == State::Ready
    }

    /// Return whether a complete request waits and no input has arrived after it.
    pub fn is_last(&self) -> bool {
        self.state == State::Ready && self.buffered() == self.end
    }

    /// Return whether a request has started to arrive but is incomplete. Read timeouts use this.
    pub fn is_partial(&self) -> bool {
        match self.state {
            State::Head => self.buffered() > 0,
            State::Length | State::Chunked => true,
            State::Ready | State::Closed => false,
        }
    }

    /// Return whether to close the connection after the output is written. This happens at the client's request, after
    /// HTTP/1.0 requests and after refused requests, but never before the current request was answered.
    pub fn wants_close(&self) -> bool {
        self.state == State::Closed
    }

    /// If `is_wanted`, end the connection with the next response, even if the client has asked to keep it.
    pub fn close_after_response(&mut self, is_wanted: bool) {
        self.wants_close |= is_wanted;
    }

    /// Return whether a request was refused before it was read completely. Its client may still be sending.
    pub fn was_refused(&self) -> bool {
        self.was_refused
    }

    /// Return the number of received bytes that no response has released yet.
    pub fn buffered(&self) -> usize {
        self.input.len() - self.start
    }

    /// Remove the answered request. The next one starts after it.
    fn release(&mut self) {
        if self.wants_close {
            self.close();
            return;
        }
        self.start += std::mem::take(&mut self.end);
        self.state = State::Head;
        self.head.reset();
        if self.start >= self.input.len() {
            self.input.clear();
            self.start = 0;
        }
        if self.input.capacity() > INPUT_IDLE_BYTES_MAX && self.buffered() <= INPUT_IDLE_BYTES_MAX / 2 {
            self.input.drain(..self.start);
            self.start = 0;
            self.input.shrink_to(INPUT_IDLE_BYTES_MAX / 2);
        }
    }

    fn close(&mut self) {
        self.state = State::Closed;
        self.wants_close = true;
        self.input = Vec::new();
        self.start = 0;
    }
}
