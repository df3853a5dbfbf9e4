//! A minimal client for tests of the layers above gRPC. It ignores the server's windows, so messages must be small.

use super::{STREAM, UNARY, raw};
use crate::grpc::CallId;
use crate::grpc::frame::{FrameHead, HEAD_BYTES, flag, kind, setting};
use crate::grpc::message::{MessageReader, prefix};
use bytes::Bytes;

const WINDOW_BYTES: u32 = 1 << 20;

/// A connection whose first call is the stream for pushes.
pub(crate) struct Caller {
    output: Vec<u8>,
    input: Vec<u8>,
    reader: MessageReader,
    next_call: CallId,
}

impl Caller {
    /// Create a connection that sends `setup` on its stream.
    pub(crate) fn new(setup: &[u8]) -> Self {
        let stream_window = raw::setting(setting::INITIAL_WINDOW_SIZE, WINDOW_BYTES);
        let output = [raw::opening(), stream_window, raw::number(kind::WINDOW_UPDATE, 0, WINDOW_BYTES)].concat();
        let mut caller = Self { output, input: Vec::new(), reader: MessageReader::default(), next_call: 1 };
        caller.start(STREAM, 0, setup);
        caller
    }

    pub(crate) fn call(&mut self, message: &[u8]) -> CallId {
        self.start(UNARY, flag::END_STREAM, message)
    }

    pub(crate) fn take_output(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.output)
    }

    /// Process received bytes. Return the complete messages with their calls.
    pub(crate) fn feed(&mut self, bytes: &[u8]) -> Vec<(CallId, Bytes)> {
        self.input.extend_from_slice(bytes);
        let mut messages = Vec::new();
        while let Some(head) = FrameHead::read(&self.input)
            && let Some(mut data) = self.input.get(HEAD_BYTES..HEAD_BYTES + head.len)
        {
            while head.kind == kind::DATA
                && let Some(message) = self.reader.next(&mut data).expect("a valid prefix")
            {
                messages.push((head.stream, message.open().expect("a valid message")));
            }
            self.input.drain(..HEAD_BYTES + head.len);
        }
        messages
    }

    pub(crate) fn is_inside_frame(&self) -> bool {
        !self.input.is_empty()
    }

    fn start(&mut self, path: &'static str, data_flags: u8, message: &[u8]) -> CallId {
        let (call, mut headers) = (self.next_call, raw::REQUEST);
        self.next_call += 2;
        headers[2].1 = path;
        self.output.extend(raw::frame(kind::HEADERS, flag::END_HEADERS, call, &raw::block(&headers)));
        self.output.extend(raw::frame(kind::DATA, data_flags, call, &[&prefix(message.len()), message].concat()));
        call
    }
}
