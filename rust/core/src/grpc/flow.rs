//! Flow control for sent data (RFC 9113 section 5.2). Server and client share it.

use super::CallId;
use super::frame::{Code, ConnectionError, PAYLOAD_BYTES_MAX, WINDOW_INITIAL, WINDOW_MAX};
use std::collections::VecDeque;

/// The send windows that the peer grants.
#[derive(Debug)]
pub(super) struct SendWindows {
    /// The window of the whole connection.
    connection_bytes: i64,
    /// The initial window of each call. A call's window can become negative, because the peer may reduce this value
    /// later.
    call_bytes: i64,
    /// Calls that wait for the connection's window, in order of arrival.
    waiting: VecDeque<CallId>,
}

/// The send window of one call.
#[derive(Debug, Default)]
pub(super) struct CallWindow {
    /// Relative to the peer's initial window, so that a change of that setting needs no update here.
    credit_bytes: i64,
    /// Whether the call is in the `waiting` queue.
    is_waiting: bool,
}

impl Default for SendWindows {
    fn default() -> Self {
        let bytes = i64::from(WINDOW_INITIAL);
        Self { connection_bytes: bytes, call_bytes: bytes, waiting: VecDeque::new() }
    }
}

impl SendWindows {
    /// Take `len` bytes from both windows if all of them can be sent now. Return whether that was possible.
    #[inline]
    pub(super) fn take_whole(&mut self, call: &mut CallWindow, len: usize) -> bool {
        let window = self.connection_bytes.min(self.call_bytes + call.credit_bytes);
        let is_open = len as i64 <= window;
        if is_open {
            self.spend(call, len);
        }
        is_open
    }

    /// Take up to `len` bytes for one frame from both windows, and return how many can be sent now. `len` must not be
    /// 0. If the result is 0, the call waits for its own window or is queued for the connection's window.
    pub(super) fn take(&mut self, id: CallId, call: &mut CallWindow, len: usize) -> usize {
        let call_window = self.call_bytes + call.credit_bytes;
        if call_window <= 0 {
            return 0;
        }
        if self.connection_bytes <= 0 {
            if !std::mem::replace(&mut call.is_waiting, true) {
                self.waiting.push_back(id);
            }
            return 0;
        }
        let window = call_window.min(self.connection_bytes).min(PAYLOAD_BYTES_MAX as i64);
        let len = len.min(window as usize);
        self.spend(call, len);
        len
    }

    fn spend(&mut self, call: &mut CallWindow, len: usize) {
        call.credit_bytes -= len as i64;
        self.connection_bytes -= len as i64;
    }

    /// Handle a window update for the connection.
    pub(super) fn open(&mut self, increment: i64) -> Result<(), ConnectionError> {
        self.connection_bytes += increment;
        if self.connection_bytes > WINDOW_MAX {
            return Err(ConnectionError::new(Code::FlowControl, "the connection's window is too large"));
        }
        Ok(())
    }

    /// Handle a window update for a call. Return false if its window exceeds the limit.
    pub(super) fn open_call(&self, call: &mut CallWindow, increment: i64) -> bool {
        call.credit_bytes += increment;
        call.credit_bytes + self.call_bytes <= WINDOW_MAX
    }

    /// Set the initial window, which also changes the windows of open calls. Return whether it has grown.
    pub(super) fn set_initial(&mut self, bytes: u32) -> Result<bool, ConnectionError> {
        if i64::from(bytes) > WINDOW_MAX {
            return Err(ConnectionError::new(Code::FlowControl, "the initial window is too large"));
        }
        Ok(std::mem::replace(&mut self.call_bytes, bytes.into()) < bytes.into())
    }

    /// Return the first waiting call while the connection's window is open. The caller must call
    /// [`CallWindow::leave_queue`] for it.
    pub(super) fn next_waiting(&mut self) -> Option<CallId> {
        if self.connection_bytes > 0 { self.waiting.pop_front() } else { None }
    }

    /// Remove a call that has ended.
    pub(super) fn forget(&mut self, id: CallId, call: &CallWindow) {
        if call.is_waiting {
            self.waiting.retain(|waiting| *waiting != id);
        }
    }

    /// Remove all calls when the connection ends.
    pub(super) fn clear(&mut self) {
        self.waiting = VecDeque::new();
    }

    /// Return the number of waiting calls.
    #[cfg(test)]
    pub(super) fn waiting_count(&self) -> usize {
        self.waiting.len()
    }
}

impl CallWindow {
    /// Record that the call was taken from the waiting queue.
    pub(super) fn leave_queue(&mut self) {
        self.is_waiting = false;
    }
}
