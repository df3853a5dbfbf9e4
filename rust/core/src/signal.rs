//! A descriptor that a thread makes readable to wake an event loop.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::platform::{Descriptor, Pipe};

/// A pipe that holds at most one byte.
#[derive(Debug)]
pub(crate) struct Signal {
    pipe: Pipe,
    raised: AtomicBool,
}

impl Signal {
    pub fn new() -> io::Result<Self> {
        Ok(Self { pipe: Pipe::new()?, raised: AtomicBool::new(false) })
    }

    pub fn fileno(&self) -> Descriptor {
        self.pipe.descriptor()
    }

    pub fn is_raised(&self) -> bool {
        self.raised.load(Ordering::Acquire)
    }

    /// Make the descriptor readable, unless it is already.
    pub fn raise(&self) {
        if !self.raised.swap(true, Ordering::AcqRel) {
            self.pipe.write_byte(); // an empty pipe always has space for it
        }
    }

    /// Make the descriptor unreadable. Read the announced state only after this call: a concurrent `raise` between the
    /// two lines writes no byte, but its change is visible in the state by then.
    pub fn lower(&self) {
        self.pipe.discard_bytes();
        self.raised.store(false, Ordering::Release);
    }
}

/// Return whether a descriptor is readable, now or within `seconds`.
#[cfg(test)]
pub(crate) fn is_readable_within(descriptor: Descriptor, seconds: i64) -> bool {
    use rustix::event::{PollFd, PollFlags, Timespec, poll};

    let timeout = Timespec { tv_sec: seconds, tv_nsec: 0 };
    crate::platform::with_borrowed(descriptor, |borrowed| {
        poll(&mut [PollFd::new(&borrowed, PollFlags::IN)], Some(&timeout)).expect("polled") > 0
    })
}
