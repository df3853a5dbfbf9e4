//! The scheduling policy of the threads that serve clients; Linux only.

/// Keep the current thread from interrupting others when it wakes up (sched(7), `SCHED_BATCH`).
///
/// Without a free processor, each request would otherwise interrupt a running thread, which is often its sender. Now
/// requests collect until a processor is free, and one round answers many. The share of processor time stays the same.
/// A policy that the operator has chosen is kept, and so is the default if the system refuses the change.
pub(super) fn prefer_batches() {
    if policy() == libc::SCHED_OTHER {
        set_policy(libc::SCHED_BATCH);
    }
}

// musl does not implement the C functions for these system calls. In both, the id 0 means the current thread.

fn policy() -> libc::c_int {
    // SAFETY: the call takes no pointer.
    unsafe { libc::syscall(libc::SYS_sched_getscheduler, 0) as libc::c_int }
}

fn set_policy(policy: libc::c_int) {
    let priority: libc::c_int = 0;
    // SAFETY: the kernel only reads its `sched_param`, which consists of this one number.
    unsafe { libc::syscall(libc::SYS_sched_setscheduler, 0, policy, &raw const priority) };
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn policy_of_the_operator_is_kept() {
        let thread = std::thread::spawn(|| {
            set_policy(libc::SCHED_IDLE);
            prefer_batches();
            policy()
        });
        assert_eq!(thread.join().expect("no panic"), libc::SCHED_IDLE);
    }
}
