//! The state of one call on the client.

use crate::grpc::Method;
use crate::grpc::flow::CallWindow;
use crate::grpc::message::MessageReader;
use bytes::Bytes;
use std::collections::VecDeque;

#[derive(Debug)]
pub(super) struct Call {
    pub(super) method: Method,
    /// The request headers were sent.
    pub(super) is_open: bool,
    /// The response headers have arrived.
    pub(super) is_answered: bool,
    /// The last message is in the outbox.
    pub(super) is_last_queued: bool,
    /// The end of the client's side was sent.
    pub(super) is_half_closed: bool,
    /// Received bytes for which no window update was sent yet.
    pub(super) unacknowledged_bytes: u32,
    pub(super) window: CallWindow,
    pub(super) reader: MessageReader,
    /// Messages with their prefix that are not sent yet.
    pub(super) outbox: VecDeque<Bytes>,
}

impl Call {
    pub(super) fn new(method: Method) -> Self {
        Self {
            method,
            is_open: false,
            is_answered: false,
            is_last_queued: false,
            is_half_closed: false,
            unacknowledged_bytes: 0,
            window: CallWindow::default(),
            reader: MessageReader::default(),
            outbox: VecDeque::new(),
        }
    }
}
