//! Divides work on a large amount of data among short-lived threads. A starting node has idle cores and no clients.
//!
//! The work should not allocate lasting memory: glibc keeps it apart for each thread, and others could not reuse it.

use std::num::NonZero;
use std::thread;

use parking_lot::Mutex;

use crate::limits::{PARALLEL_BYTES_PER_THREAD, PARALLEL_THREADS_COUNT_MAX};

/// Return the number of threads for this amount of data. Small amounts get no other thread, so simulations stay
/// deterministic.
pub(crate) fn threads_count(bytes: usize) -> usize {
    match bytes / PARALLEL_BYTES_PER_THREAD {
        0 | 1 => 1,
        count => count.min(PARALLEL_THREADS_COUNT_MAX).min(thread::available_parallelism().map_or(1, NonZero::get)),
    }
}

/// Call `work` for each item, in any order. The calling thread is one of the `threads_count` threads.
pub(crate) fn for_each<I: Iterator + Send>(items: I, threads_count: usize, work: impl Fn(I::Item) + Sync) {
    let items = Mutex::new(items);
    let work = || std::iter::from_fn(|| items.lock().next()).for_each(&work);
    thread::scope(|scope| {
        for _ in 1..threads_count {
            let _ = thread::Builder::new().spawn_scoped(scope, work); // without it, the others take more items
        }
        work();
    });
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Barrier;

    #[test]
    fn threads_work_at_the_same_time_on_different_items() {
        let (barrier, mut counts) = (Barrier::new(3), [0; 9]);
        for_each(counts.iter_mut(), 3, |count| {
            barrier.wait();
            *count += 1;
        });
        assert_eq!(counts, [1; 9]);
    }
}
