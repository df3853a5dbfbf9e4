//! The interface between the driver and connections of all protocols.

use crate::http1::ResponseError;
use crate::http2::Http2Error;
use crate::payload::PayloadError;
use std::io;
use std::net::TcpStream;

/// Size of a read buffer. Servers rarely send more between two reads, so one read nearly always empties a socket.
pub const SCRATCH_BYTES: usize = 256 * 1024;

/// The reason why a connection must be closed.
#[derive(Debug, thiserror::Error)]
pub enum ConnectionError {
    /// A system call failed.
    #[error("{0}")]
    Io(#[from] io::Error),
    #[error("the server closed the connection")]
    Closed,
    /// The response is not valid HTTP/1.1, or uses a feature that this client does not support.
    #[error("HTTP: {0}")]
    Http(#[from] ResponseError),
    /// The server violated HTTP/2 or ended the connection.
    #[error("HTTP/2: {0}")]
    Http2(#[from] Http2Error),
    /// The handshake failed, or the server violated TLS.
    #[error("TLS: {0}")]
    Tls(#[from] rustls::Error),
    /// A gRPC message is not a valid `Payload`.
    #[error("gRPC: {0}")]
    Payload(#[from] PayloadError),
    /// The server sent data without a request.
    #[error("the server sent unexpected data: {0}")]
    Unexpected(String),
    /// The server refused a request.
    #[error("{0}")]
    Refused(String),
    /// The server did not respond in time.
    #[error("no response within {0} s")]
    Timeout(u64),
}

/// The response to a request.
#[derive(Debug, PartialEq, Eq)]
pub struct Answer {
    /// When the request was started, as passed to [`Connection::start`].
    pub started_ns: u64,
    /// The error in the response, if any.
    pub failure: Option<String>,
}

/// A client connection of a load test. Its methods never block.
pub trait Connection {
    /// Return the socket to poll.
    fn socket(&self) -> &TcpStream;
    /// Return how many more requests can be started now.
    fn room(&self) -> usize;
    /// Return the number of requests without a response.
    fn in_flight(&self) -> usize;
    /// Write the next request into the output buffer. Call `flush` to send it.
    fn start(&mut self, started_ns: u64) -> Result<(), ConnectionError>;
    /// Send as much of the output buffer as the socket accepts.
    fn flush(&mut self) -> Result<(), ConnectionError>;
    /// Read from the socket and append all complete responses to `answers`.
    fn receive(&mut self, scratch: &mut [u8], answers: &mut Vec<Answer>) -> Result<(), ConnectionError>;
    /// From now on, check the content of all responses and not only their status.
    fn check_all(&mut self);
}
