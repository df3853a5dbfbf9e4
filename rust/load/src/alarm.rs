//! A precise timer for the poll. The poll's own timeout has a resolution of 1 ms, but an open loop with 20,000 requests
//! per second needs a wake-up every 50 µs.

use mio::{Registry, Token};
use std::io;

#[cfg(target_os = "linux")]
mod exact {
    use super::{Registry, Token, io};
    use mio::Interest;
    use mio::unix::SourceFd;
    use rustix::fd::{AsRawFd, OwnedFd};
    use rustix::time::{
        Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec, timerfd_create, timerfd_settime,
    };

    /// A kernel timer that wakes the poll.
    #[derive(Debug)]
    pub struct Alarm {
        timer: OwnedFd,
    }

    impl Alarm {
        /// Create a timer that wakes the poll of `registry` with `token`.
        pub fn new(registry: &Registry, token: Token) -> io::Result<Self> {
            let timer = timerfd_create(TimerfdClockId::Monotonic, TimerfdFlags::NONBLOCK | TimerfdFlags::CLOEXEC)?;
            registry.register(&mut SourceFd(&timer.as_raw_fd()), token, Interest::READABLE)?;
            Ok(Self { timer })
        }

        /// Start the timer with a delay of `delay_ns`. This replaces an earlier setting.
        pub fn set(&self, delay_ns: u64) -> io::Result<()> {
            let delay =
                Timespec { tv_sec: (delay_ns / 1_000_000_000) as i64, tv_nsec: (delay_ns % 1_000_000_000) as _ };
            let once = Itimerspec { it_interval: Timespec { tv_sec: 0, tv_nsec: 0 }, it_value: delay };
            timerfd_settime(&self.timer, TimerfdTimerFlags::empty(), &once)?;
            Ok(())
        }
    }
}

#[cfg(not(target_os = "linux"))]
mod exact {
    use super::{Registry, Token, io};

    /// A replacement for systems without kernel timers. There the poll's timeout in milliseconds must be enough.
    #[derive(Debug)]
    pub struct Alarm;

    impl Alarm {
        pub fn new(_registry: &Registry, _token: Token) -> io::Result<Self> {
            Ok(Self)
        }

        pub fn set(&self, _delay_ns: u64) -> io::Result<()> {
            Ok(())
        }
    }
}

pub use exact::Alarm;
