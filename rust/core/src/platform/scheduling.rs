//! The scheduling policy of a thread that serves clients; Linux only.
//!
//! Without a free processor, each request interrupts a running thread, which is often its sender. With `SCHED_BATCH`
//! (sched(7)), requests collect until a processor is free, and one round answers many. That saves processor time at high
//! rates, but a request may wait some milliseconds. So a thread uses this policy only while it is busy.

const PERIOD_MS: i64 = 50;
/// Number of socket events in one period from which a thread is busy. Tests must reach it on any machine.
const BUSY_EVENTS_COUNT: usize = if cfg!(test) { 2 } else { 500 };

/// Chooses the policy of the current thread. A policy that the operator has set is kept.
#[derive(Debug, Default)]
pub(crate) struct Scheduling {
    period: i64,
    events_count: usize,
    has_set_batch: bool,
}

impl Scheduling {
    /// Count the events of a round. In a new period, choose the policy by the events of the one before.
    pub fn record_round(&mut self, events_count: usize, elapsed_ms: i64) {
        let period = elapsed_ms / PERIOD_MS;
        if period != self.period {
            let is_busy = period == self.period + 1 && self.events_count >= BUSY_EVENTS_COUNT;
            (self.period, self.events_count) = (period, 0);
            if is_busy != self.has_set_batch {
                self.switch(is_busy);
            }
        }
        self.events_count += events_count;
    }

    fn switch(&mut self, is_busy: bool) {
        let (from, to) =
            if is_busy { (libc::SCHED_OTHER, libc::SCHED_BATCH) } else { (libc::SCHED_BATCH, libc::SCHED_OTHER) };
        let is_ours = policy() == from;
        if is_ours {
            set_policy(to); // if the system refuses, the thread keeps its policy
        }
        self.has_set_batch = is_busy && is_ours;
    }
}

// musl does not implement the C functions for these system calls. In both, the id 0 means the current thread.

#[expect(unsafe_code, reason = "rustix lacks this system call")]
fn policy() -> libc::c_int {
    // SAFETY: the call takes no pointer.
    unsafe { libc::syscall(libc::SYS_sched_getscheduler, 0) as libc::c_int }
}

#[expect(unsafe_code, reason = "rustix lacks this system call")]
fn set_policy(policy: libc::c_int) {
    let priority: libc::c_int = 0;
    // SAFETY: the kernel only reads its `sched_param`, which consists of this one number.
    unsafe { libc::syscall(libc::SYS_sched_setscheduler, 0, policy, &raw const priority) };
}

#[cfg(test)]
mod tests {
    use libc::{SCHED_BATCH, SCHED_IDLE, SCHED_OTHER};

    use super::*;

    /// Return the policy after a busy period, a quiet one, a busy one, and a busy one with a pause after it.
    fn policies(first: libc::c_int) -> [libc::c_int; 4] {
        let thread = std::thread::spawn(move || {
            set_policy(first);
            let mut scheduling = Scheduling::default();
            scheduling.record_round(BUSY_EVENTS_COUNT, 0);
            [(1, 1), (BUSY_EVENTS_COUNT, 2), (BUSY_EVENTS_COUNT, 3), (1, 9)].map(|(count, period)| {
                scheduling.record_round(count, period * PERIOD_MS);
                policy()
            })
        });
        thread.join().expect("no panic")
    }

    #[test]
    fn thread_prefers_batches_only_while_it_is_busy() {
        assert_eq!(policies(SCHED_OTHER), [SCHED_BATCH, SCHED_OTHER, SCHED_BATCH, SCHED_OTHER]);
    }

    #[test]
    fn policy_of_the_operator_is_kept() {
        assert_eq!([SCHED_IDLE, SCHED_BATCH].map(policies), [[SCHED_IDLE; 4], [SCHED_BATCH; 4]]);
    }
}
