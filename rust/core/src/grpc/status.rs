//! The status of a call, which is sent in its trailers.

use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use std::borrow::Cow;

/// A gRPC status: a code from the gRPC specification and, unless it is OK, a description of the error.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Status {
    /// The value of `grpc-status`.
    pub code: u8,
    /// The text of `grpc-message`. If it is empty, the header is omitted.
    pub message: Cow<'static, str>,
}

impl Status {
    /// 0: success.
    pub const OK: Status = Status::new(0, "");
    /// 2: no details are known.
    pub const UNKNOWN: u8 = 2;
    /// 8: a message is larger than the limit, or too many calls.
    pub const RESOURCE_EXHAUSTED: u8 = 8;
    /// 12: unknown method or message encoding.
    pub const UNIMPLEMENTED: u8 = 12;
    /// 13: the peer broke the gRPC protocol.
    pub const INTERNAL: u8 = 13;
    /// 14: the server is going away; try another one.
    pub const UNAVAILABLE: u8 = 14;

    /// Create a status with a fixed text.
    pub const fn new(code: u8, message: &'static str) -> Self {
        Self { code, message: Cow::Borrowed(message) }
    }

    /// Encode the text for `grpc-message`: printable ASCII, all other characters and `%` as %XX (gRPC over HTTP/2). If
    /// the result is longer than `bytes_max`, cut it between two characters.
    pub(super) fn encoded_message(&self, bytes_max: usize) -> String {
        const ESCAPED: &AsciiSet = &CONTROLS.add(b'%');
        let mut encoded = String::new();
        for (start, character) in self.message.char_indices() {
            let len = encoded.len();
            encoded.extend(utf8_percent_encode(&self.message[start..start + character.len_utf8()], ESCAPED));
            if encoded.len() > bytes_max {
                encoded.truncate(len);
                break;
            }
        }
        encoded
    }
}
