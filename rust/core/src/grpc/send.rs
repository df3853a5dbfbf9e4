//! Sending side of the server: responses and stream messages are written as soon as the client's windows allow it.

use super::engine::Grpc;
use super::frame::{Code, PAYLOAD_BYTES_MAX, kind, write_head, write_reset};
use super::message::{PREFIX_BYTES, prefix};
use super::payload::Shape;
use super::{CallId, SharedMessage, Status};
use crate::limits::OUTPUT_AHEAD_BYTES;
use bytes::{Buf, Bytes};

/// Space for the frames around a message: three frame headers, and response headers and trailers in their short form.
const FRAME_OVERHEAD_BYTES: usize = 64;

impl Grpc {
    /// Answer a call with headers, one message and status OK. Does nothing if the call has ended.
    pub fn reply(&mut self, call: CallId, message: Bytes) {
        self.write_message(call, message.len(), true, |out| out.extend_from_slice(&message));
    }

    /// Answer a call like [`reply`](Self::reply) with a Nacos payload. It is encoded directly into the output, and its
    /// body is given in parts.
    pub fn reply_payload(&mut self, call: CallId, kind: &str, body: &[&[u8]]) {
        let shape = Shape::of(kind, body);
        self.write_message(call, shape.len(), true, |out| shape.write(kind, body, out));
    }

    /// Send one more message on a stream. Does nothing if the call has ended.
    pub fn send(&mut self, call: CallId, message: Bytes) {
        self.write_message(call, message.len(), false, |out| out.extend_from_slice(&message));
    }

    /// Send a message like [`send`](Self::send) with a Nacos payload. It is encoded directly into the output, and its
    /// body is given in parts.
    pub fn send_payload(&mut self, call: CallId, kind: &str, body: &[&[u8]]) {
        let shape = Shape::of(kind, body);
        self.write_message(call, shape.len(), false, |out| shape.write(kind, body, out));
    }

    /// Send a message like [`send`](Self::send) without a copy of its own. It may be compressed only if the call
    /// [`accepts_gzip`](Self::accepts_gzip).
    pub fn send_shared(&mut self, call: CallId, message: &SharedMessage) {
        let framed = &message.0;
        let fits_frame = framed.len() <= PAYLOAD_BYTES_MAX && self.output.len() + framed.len() <= self.ahead_bytes;
        if let Some(found) = self.calls.get_mut(&call).filter(|found| found.is_started && found.outbox.is_none())
            && fits_frame
            && self.windows.take_whole(&mut found.window, framed.len())
        {
            write_head(&mut self.output, framed.len(), kind::DATA, 0, call);
            return self.output.extend_from_slice(framed);
        }
        self.queue(call, framed.clone(), true, false);
    }

    /// Answer a call that [`accepts_gzip`](Self::accepts_gzip) like [`reply_payload`](Self::reply_payload). `compress`
    /// gets the payload as the bytes before the body, and the body.
    pub fn reply_compressed(
        &mut self,
        id: CallId,
        kind: &str,
        body: &[u8],
        compress: impl FnOnce(&[u8], &[u8]) -> Vec<u8>,
    ) {
        let Some(call) = self.calls.get_mut(&id).filter(|call| !call.is_finished()) else { return };
        if !std::mem::replace(&mut call.is_started, true) {
            self.encoder.write_headers(&mut self.output, id, true);
        }
        let mut start = Vec::new();
        Shape::of(kind, &[body]).write(kind, &[], &mut start);
        let compressed = compress(&start, body);
        let mut framed = [&prefix(compressed.len()), &compressed[..]].concat();
        framed[0] = 1;
        self.queue(id, framed.into(), false, true);
    }

    /// End a call with a status, after all messages that were sent before.
    pub fn finish(&mut self, call: CallId, status: Status) {
        let Some(found) = self.calls.get_mut(&call) else { return };
        match &mut found.outbox {
            Some(outbox) => {
                outbox.status.get_or_insert(status);
            }
            None => self.complete(call, &status),
        }
    }

    fn write_message(&mut self, id: CallId, len: usize, is_last: bool, write: impl FnOnce(&mut Vec<u8>)) {
        let Some(call) = self.calls.get_mut(&id) else { return };
        if call.is_finished() {
            return;
        }
        let framed_len = PREFIX_BYTES + len;
        let fits_frame = call.outbox.is_none() && framed_len <= PAYLOAD_BYTES_MAX;
        if fits_frame && self.windows.take_whole(&mut call.window, framed_len) {
            let out = &mut self.output;
            out.reserve(framed_len + FRAME_OVERHEAD_BYTES);
            if !std::mem::replace(&mut call.is_started, true) {
                self.encoder.write_headers(out, id, false);
            }
            write_head(out, framed_len, kind::DATA, 0, id);
            out.extend_from_slice(&prefix(len));
            write(out);
            if is_last {
                self.complete(id, &Status::OK);
            }
            return;
        }
        let mut framed = Vec::with_capacity(framed_len);
        framed.extend_from_slice(&prefix(len));
        write(&mut framed);
        self.queue(id, Bytes::from(framed), false, is_last);
    }

    /// Queue a message with its prefix, and write as much as possible.
    fn queue(&mut self, id: CallId, framed: Bytes, is_shared: bool, is_last: bool) {
        let Some(call) = self.calls.get_mut(&id).filter(|call| !call.is_finished()) else { return };
        self.queued_bytes += framed.len();
        self.shared_bytes += if is_shared { framed.len() } else { 0 };
        let outbox = call.outbox.get_or_insert_default();
        outbox.messages.push_back((framed, is_shared));
        outbox.status = is_last.then_some(Status::OK);
        self.pump(id);
    }

    /// Write the waiting messages of a call as far as the windows allow.
    pub(super) fn pump(&mut self, id: CallId) {
        let Some(call) = self.calls.get_mut(&id) else { return };
        let Some(outbox) = &mut call.outbox else { return };
        if !std::mem::replace(&mut call.is_started, true) {
            self.encoder.write_headers(&mut self.output, id, false);
        }
        while let Some((message, is_shared)) = outbox.messages.front_mut() {
            let room_bytes = self.ahead_bytes.saturating_sub(self.output.len());
            let len = if room_bytes == 0 { 0 } else { self.windows.take(id, &mut call.window, message.len()) };
            if len == 0 {
                return;
            }
            self.output.reserve(message.len().min(room_bytes).min(OUTPUT_AHEAD_BYTES) + FRAME_OVERHEAD_BYTES);
            self.shared_bytes -= if *is_shared { len } else { 0 };
            write_head(&mut self.output, len, kind::DATA, 0, id);
            self.output.extend_from_slice(&message[..len]);
            message.advance(len);
            self.queued_bytes -= len;
            if message.is_empty() {
                outbox.messages.pop_front();
            }
        }
        let status = outbox.status.take();
        call.outbox = None;
        if let Some(status) = status {
            self.complete(id, &status);
        }
    }

    /// Continue the calls that wait for the connection's window, in order of arrival.
    pub(super) fn pump_waiting(&mut self) {
        while let Some(id) = self.windows.next_waiting() {
            if let Some(call) = self.calls.get_mut(&id) {
                call.window.leave_queue();
            }
            self.pump(id);
        }
    }

    /// Continue all waiting calls after the initial window has grown, or the output has room again.
    pub(super) fn pump_all(&mut self) {
        let mut blocked: Vec<CallId> =
            self.calls.iter().filter(|(_, call)| call.outbox.is_some()).map(|(id, _)| *id).collect();
        blocked.sort_unstable();
        blocked.into_iter().for_each(|id| self.pump(id));
    }

    /// End a call on behalf of the caller.
    fn complete(&mut self, id: CallId, status: &Status) {
        self.resets_count = self.resets_count.saturating_sub(1);
        self.end(id, status);
    }

    /// Write the end of a call and remove it, including all messages that still wait.
    pub(super) fn end(&mut self, id: CallId, status: &Status) {
        let Some(call) = self.remove(id) else { return };
        if call.is_started {
            self.encoder.write_trailers(&mut self.output, id, status);
        } else {
            self.encoder.write_only_trailers(&mut self.output, id, status);
        }
        if !call.is_half_closed {
            // The response is complete, so the client can stop sending (RFC 9113 section 8.1).
            write_reset(&mut self.output, id, Code::No);
        }
    }
}
