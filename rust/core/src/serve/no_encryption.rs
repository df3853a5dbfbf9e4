//! Replaces `encryption` in a build without the feature `tls`: all connections are plain text.

use super::State;
use super::connection::Connection;

#[derive(Debug, Default)]
pub(super) struct ServerTls;

#[derive(Debug, Default)]
pub(super) struct Encryption;

/// No connection has a TLS session.
#[derive(Debug)]
pub(super) enum Session {}

impl Session {
    pub fn output(&mut self) -> &mut Vec<u8> {
        match *self {}
    }

    pub fn send(&mut self, _: &[u8]) {
        match *self {}
    }

    pub fn close(&mut self) {
        match *self {}
    }
}

impl Connection {
    pub(super) fn begin(&mut self, _: u8, _: &mut State) -> bool {
        true
    }

    pub(super) fn feed_encrypted(&mut self, _: &[u8], _: &mut State) {}
}
