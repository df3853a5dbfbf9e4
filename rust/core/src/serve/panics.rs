//! The rule for panics, on all threads: a store that may be half changed is not served.
//!
//! A panic of a request or call that has begun a change damages the stores. Every later use of them unwinds, so no client
//! is answered and no snapshot is taken, and the node stops. Any other panic ends only its connection or its call.

use std::any::Any;
use std::panic::resume_unwind;
use std::sync::{Arc, OnceLock};

use super::{Event, Hub};

/// The value of a caught panic.
pub type Panic = Box<dyn Any + Send>;

impl Hub {
    /// Return the place for the reason why the stores may be half changed. All hubs of a node share it.
    pub fn damage(&self) -> &Arc<OnceLock<String>> {
        &self.state.stores.damage
    }

    /// Note a panic during the use of this hub, before the use ends. Return whether the stores are damaged.
    pub fn note_panic(&self, reason: &str) -> bool {
        self.state.stores.note_panic(reason)
    }

    /// Close the connection whose work has panicked, because its engine may be in any state. Continue to unwind if the
    /// stores are damaged.
    #[cold]
    pub(super) fn close_after_panic(&mut self, slot: usize, panic: Panic) {
        let connection = &mut self.connections[slot];
        let reason = format!("a request of {} panicked: {}", connection.remote_ip(), describe_panic(&panic));
        if self.state.stores.note_panic(&reason) {
            resume_unwind(panic);
        }
        connection.abort();
        self.state.events.push(Event::InternalError(reason));
    }
}

/// Return the message of a panic.
pub fn describe_panic(panic: &Panic) -> &str {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("unknown reason")
}

/// Panic for the paths `/panic/read` and `/panic/change`.
#[cfg(test)]
pub(super) fn provoke(state: &mut super::State, path: &str) {
    if path == "/panic/change" {
        state.stores.write();
    }
    assert!(!path.starts_with("/panic/"), "a test wants it");
}

#[cfg(test)]
mod tests {
    use std::panic::{AssertUnwindSafe, catch_unwind};

    use super::*;
    use crate::serve::tests::{INSTANCE, body, exchange, hub, open, post};

    const LIST: &str = "GET /nacos/v1/ns/instance/list?serviceName=s HTTP/1.1\r\nHost: h\r\n\r\n";

    #[test]
    fn panic_without_a_change_closes_only_its_connection() {
        let mut hub = hub(false);
        let (guilty, other) = (open(&mut hub), open(&mut hub));
        // The change of the request before is complete.
        let requests = post("POST", INSTANCE, "serviceName=s&ip=10.1.1.1&port=80") + &post("POST", "/panic/read", "");
        assert_eq!(exchange(&mut hub, guilty, &requests), "");
        assert!(hub.wants_close(guilty) && hub.take_dirty_streams().contains(&guilty));
        let [Event::InternalError(reason)] = &hub.take_events()[..] else { panic!("one event") };
        assert_eq!(reason, "a request of 10.0.0.9 panicked: a test wants it");
        assert!(body(&exchange(&mut hub, other, LIST)).contains("10.1.1.1"));
        assert_eq!(hub.damage().get(), None);
    }

    #[test]
    fn panic_in_a_change_ends_all_answers() {
        let mut hub = hub(false);
        let (guilty, other) = (open(&mut hub), open(&mut hub));
        for (id, request) in [(guilty, post("POST", "/panic/change", "")), (other, LIST.to_owned())] {
            assert!(catch_unwind(AssertUnwindSafe(|| exchange(&mut hub, id, &request))).is_err());
            assert!(hub.output(id).expect("open").is_empty());
        }
        assert_eq!(hub.damage().get().expect("a reason"), "a request of 10.0.0.9 panicked: a test wants it");
    }
}
