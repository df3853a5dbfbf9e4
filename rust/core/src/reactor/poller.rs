//! Waits for the events of a reactor's sockets. It is apart from them, so that they can be used during the wait.

use std::io;
use std::time::Duration;

use mio::{Events, Poll};

#[derive(Debug)]
pub(super) struct Poller {
    pub poll: Poll,
    /// The result of the last `wait`.
    pub events: Events,
}

impl Poller {
    /// Ask the system for events, and return their number. `None` waits until there are some.
    pub fn wait(&mut self, timeout: Option<Duration>) -> io::Result<usize> {
        match self.poll.poll(&mut self.events, timeout) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => self.events.clear(),
            other => other?,
        }
        Ok(self.events.iter().count())
    }
}
