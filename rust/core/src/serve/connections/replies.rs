//! Responses of Python to the requests that the core has delegated.

use crate::configs::{ClientContext, KeyParts};
use crate::serve::routing::{config_http, responses};
use crate::serve::{CallId, ConnectionId, Hub, ListenKey};

impl Hub {
    pub fn reply_http(&mut self, id: ConnectionId, call: CallId, status: u16, headers: &[(&str, &str)], body: &[u8]) {
        self.with(id, |connection, state| connection.reply_http(state, call, status, headers, body));
    }

    /// Note that the client has closed its side. The rest of its input is read after the present response.
    pub fn note_hang_up(&mut self, id: ConnectionId) {
        if let Some(slot) = self.slot(id) {
            self.connections[slot].note_hang_up();
        }
    }

    /// Return whether an HTTP request waits for its response, and its client has not closed the connection.
    pub fn is_awaited(&mut self, id: ConnectionId, call: CallId) -> bool {
        self.with(id, |connection, _| connection.is_awaited(call)).unwrap_or(false)
    }

    /// Begin a response in parts; `continue_http` sends them. Return false if the request is no longer waiting.
    pub fn begin_http(&mut self, id: ConnectionId, call: CallId, status: u16, headers: &[(&str, &str)]) -> bool {
        self.with(id, |connection, _| connection.begin_http(call, status, headers)).unwrap_or(false)
    }

    /// Send the next part of the response, or end it with `None`. Return the number of unwritten output bytes, which
    /// the caller must limit, or `None` if the request is no longer waiting.
    pub fn continue_http(&mut self, id: ConnectionId, call: CallId, part: Option<&[u8]>) -> Option<usize> {
        self.with(id, |connection, state| connection.continue_http(state, call, part)).flatten()
    }

    pub fn reply_grpc(&mut self, id: ConnectionId, call: CallId, kind: &str, body: &[u8]) {
        self.with(id, |connection, state| connection.reply_grpc(state, call, kind, body));
    }

    /// Respond to a config query in the format of the v1 or the v3 client API. If no version of the config is for this
    /// client, send nothing and return false.
    pub fn reply_config(
        &mut self,
        id: ConnectionId,
        call: CallId,
        key: KeyParts<'_>,
        (by_tag, client): (bool, ClientContext<'_>),
        v3: bool,
    ) -> bool {
        let state = &mut self.state;
        state.body.clear();
        let head = if v3 {
            config_http::write_v3(state, key, by_tag, || client)
        } else {
            config_http::write_v1(state, key, by_tag, || client)
        };
        let Some(head) = head else { return false };
        self.with(id, |connection, state| connection.reply_http_head(state, call, &head));
        true
    }

    /// Respond to a long poll of a 1.x client. An empty `changed` means that nothing has changed.
    pub fn reply_long_poll(&mut self, id: ConnectionId, call: CallId, changed: &[ListenKey]) {
        self.state.body.clear();
        config_http::write_keys(&mut self.state.body, changed);
        let head = if changed.is_empty() { responses::OK_CONFIG } else { responses::OK_LISTENER };
        self.with(id, |connection, state| connection.reply_http_head(state, call, &head));
    }
}
