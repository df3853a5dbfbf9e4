//! The server side of one gRPC connection, without I/O. Received bytes go in and messages come out; responses go in and
//! bytes to send come out.
//!
//! It knows the two methods in the Nacos proto file, but not the contents of messages. [`payload`] encodes and decodes
//! the `Payload` message that wraps all of them.

mod call;
mod engine;
mod flow;
mod frame;
mod header_block;
mod hpack;
mod message;
pub mod payload;
mod receive;
mod response;
mod send;
mod shared;
mod status;
#[cfg(test)]
pub(crate) mod tests;

pub use engine::Grpc;
pub use shared::SharedMessage;
pub use status::Status;

use bytes::Bytes;

/// The id of the HTTP/2 stream of a call. Ids are never reused within a connection.
pub type CallId = u32;

/// The two methods of the Nacos gRPC service; the proto file has no package (protocol/grpc.md section 1).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Method {
    /// `/Request/request`: one message, one response.
    Request,
    /// `/BiRequestStream/requestBiStream`: messages in both directions until either side ends the stream.
    BiRequestStream,
}

impl Method {
    fn of_path(path: &[u8]) -> Option<Self> {
        match path {
            b"/Request/request" => Some(Self::Request),
            b"/BiRequestStream/requestBiStream" => Some(Self::BiRequestStream),
            _ => None,
        }
    }
}

/// An event that [`Grpc::poll`] returns, in the order in which the events happened.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum GrpcEvent {
    /// A complete message. A [`Method::Request`] call has exactly one, and expects [`Grpc::reply`] or [`Grpc::finish`].
    Message {
        call: CallId,
        method: Method,
        /// The message without its gRPC prefix.
        message: Bytes,
    },
    /// The client has closed its side of a [`Method::BiRequestStream`] call. The server can still send messages.
    HalfClosed { call: CallId },
    /// The client has reset the call or broken the protocol. Later messages to this call are dropped. This event is not
    /// sent for calls that the caller has answered or finished, nor together with `Closed`.
    Gone { call: CallId },
    /// The connection and all its calls have ended. This is the last event. Write the remaining output, then close.
    Closed {
        /// The error, or none after a normal end.
        reason: Option<String>,
    },
}
