//! Decodes response headers. The client disables the server's header table with SETTINGS_HEADER_TABLE_SIZE = 0.

use super::field::{STATIC_COUNT, STATIC_TEXTS};
use super::{HpackError, Input};
use crate::grpc::Status;
use crate::limits::GRPC_STATUS_MESSAGE_BYTES_MAX;
use percent_encoding::percent_decode;

/// Maximum number of stored bytes of a Huffman-coded name.
const NAME_BYTES: usize = 32;

/// The decoded header block of a response, or its trailers.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(in crate::grpc) struct ResponseHead {
    pub(in crate::grpc) http_status: Option<u16>,
    is_grpc: bool,
    grpc_status: Option<u8>,
    grpc_message: String,
}

impl ResponseHead {
    /// Decode a complete header block.
    pub(in crate::grpc) fn decode(block: &[u8]) -> Result<Self, HpackError> {
        let mut head = Self::default();
        let mut input = Input(block);
        let (mut name_buffer, mut value_buffer) = ([0; NAME_BYTES], [0; GRPC_STATUS_MESSAGE_BYTES_MAX]);
        while let Some(&first) = input.0.first() {
            if first & 0x80 != 0 {
                let (name, value) = entry(input.integer(7)?)?;
                head.note(name.as_bytes(), value.as_bytes());
            } else if first & 0xe0 == 0x20 {
                if input.integer(5)? != 0 {
                    return Err(HpackError);
                }
            } else {
                let index = input.integer(if first & 0x40 != 0 { 6 } else { 4 })?;
                let name = match index {
                    0 => input.string(&mut name_buffer)?.0,
                    _ => entry(index)?.0.as_bytes(),
                };
                // A table of size 0 stores no entries, so literals with indexing need no special handling (RFC 7541
                // section 4.4).
                let (value, _) = input.string(&mut value_buffer)?;
                head.note(name, value);
            }
        }
        Ok(head)
    }

    fn note(&mut self, name: &[u8], value: &[u8]) {
        let text = || std::str::from_utf8(value).ok();
        match name {
            b":status" => self.http_status = text().and_then(|text| text.parse().ok()),
            b"content-type" => self.is_grpc = value.starts_with(b"application/grpc"),
            // All known codes fit into a u8.
            b"grpc-status" => {
                self.grpc_status = Some(text().and_then(|text| text.parse().ok()).unwrap_or(Status::UNKNOWN));
            }
            b"grpc-message" => self.grpc_message = percent_decode(value).decode_utf8_lossy().into_owned(),
            _ => {}
        }
    }

    /// Return an error status if this is not the start of a gRPC response.
    pub(in crate::grpc) fn refusal(&self) -> Option<Status> {
        let message = match self.http_status {
            Some(200) if self.is_grpc || self.grpc_status.is_some() => return None,
            Some(200) => "the response is not gRPC".to_owned(),
            Some(status) => format!("the server responded with HTTP status {status}"),
            None => "the response has no HTTP status".to_owned(),
        };
        Some(Status { code: Status::UNAVAILABLE, message: message.into() })
    }

    /// Return the final status of the call. `is_truncated` means that its last message is incomplete.
    pub(in crate::grpc) fn into_status(self, is_truncated: bool) -> Status {
        match self.grpc_status {
            None => Status::new(Status::INTERNAL, "the response ended without a status"),
            Some(0) if is_truncated => Status::new(Status::INTERNAL, "the response ended inside a message"),
            Some(0) => Status::OK,
            Some(code) => Status { code, message: self.grpc_message.into() },
        }
    }
}

fn entry(index: usize) -> Result<(&'static str, &'static str), HpackError> {
    let place = index.checked_sub(1).filter(|place| *place < STATIC_COUNT).ok_or(HpackError)?;
    Ok(STATIC_TEXTS[place])
}
