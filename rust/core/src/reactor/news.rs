//! Decides when threads wake the main thread for news: changes, new clients, acknowledgements and outdated polls.
//!
//! No response depends on them, and a wake-up costs as much as dozens of requests. So a busy node handles more news with
//! each wake-up. A client that waits for the result of each change before it makes the next one loses no time.

use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::time::Duration;

/// The shortest interval between two wake-ups.
const INTERVAL_MS_MIN: i64 = 2;
/// The longest one grows with the connections, which push Python out of the processor cache and so make a wake-up dearer.
/// It begins at the time for which Distro gathers changes anyway.
const INTERVAL_MS_MAX: RangeInclusive<i64> = 10..=30;
const CONNECTIONS_PER_MS_COUNT: usize = 250;
/// Each further round with news in an interval lengthens the next one by this time.
const GROWTH_MS: i64 = 10;
/// News comes in bursts, so an interval is only this much shorter than the one before, unless there was a pause.
const DECLINE_MS: i64 = 7;

#[derive(Debug, Default)]
pub(super) struct News {
    /// The rounds with news for which the main thread was not woken yet.
    count: AtomicI64,
    /// The length of the current interval, and its end.
    interval_ms: AtomicI64,
    due_ms: AtomicI64,
    /// The main thread was woken since it last asked `can_wait`.
    is_announced: AtomicBool,
}

impl News {
    /// Count a round with news.
    pub fn add(&self) {
        self.count.fetch_add(1, Ordering::Release);
    }

    pub fn is_waiting(&self) -> bool {
        self.count.load(Ordering::Acquire) > 0
    }

    /// Return whether the main thread may put off work, because waiting news will wake it soon.
    /// The first call after a wake-up returns false, so that steady news cannot put the work off for ever.
    pub fn can_wait(&self) -> bool {
        !self.is_announced.swap(false, Ordering::AcqRel) && self.is_waiting()
    }

    /// Call `wake` if there is news. If that is too early, return when to try again.
    pub fn announce(&self, elapsed_ms: i64, connections_count: usize, wake: impl FnOnce()) -> Option<Duration> {
        if !self.is_waiting() {
            return None;
        }
        let late_ms = elapsed_ms - self.due_ms.load(Ordering::Relaxed);
        if late_ms < 0 {
            return Some(Duration::from_millis(late_ms.unsigned_abs()));
        }
        let count = self.count.swap(0, Ordering::AcqRel);
        if count > 0 {
            let max_ms = (connections_count / CONNECTIONS_PER_MS_COUNT) as i64;
            let max_ms = max_ms.clamp(*INTERVAL_MS_MAX.start(), *INTERVAL_MS_MAX.end());
            let last_ms = if late_ms < max_ms { self.interval_ms.load(Ordering::Relaxed) } else { 0 };
            let interval_ms = ((count - 1) * GROWTH_MS).max(last_ms - DECLINE_MS).clamp(INTERVAL_MS_MIN, max_ms);
            self.interval_ms.store(interval_ms, Ordering::Relaxed);
            self.due_ms.store(elapsed_ms + interval_ms, Ordering::Relaxed);
            self.is_announced.store(true, Ordering::Release);
            wake();
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Return the times of the wake-ups for rounds with news at these times.
    fn wake_ups_of(connections_count: usize, rounds_ms: &[i64]) -> Vec<i64> {
        let (news, mut woken) = (News::default(), Vec::new());
        for now_ms in 0..1000 {
            rounds_ms.iter().filter(|at_ms| **at_ms == now_ms).for_each(|_| news.add());
            news.announce(now_ms, connections_count, || woken.push(now_ms));
        }
        woken
    }

    fn wake_ups(rounds_ms: &[i64]) -> Vec<i64> {
        wake_ups_of(10_000, rounds_ms)
    }

    #[test]
    fn only_a_node_with_thousands_of_connections_has_long_intervals() {
        let intervals_ms = [1, 2500, 5000, 50_000].map(|count| wake_ups_of(count, &[0, 0, 0, 0, 0, 1])[1]);
        assert_eq!(intervals_ms, [10, 10, 20, 30]);
    }

    #[test]
    fn single_news_waits_at_most_for_the_shortest_interval() {
        assert_eq!(wake_ups(&[0, 1, 4, 7]), [0, 2, 4, 7]);
    }

    #[test]
    fn burst_lengthens_the_interval_which_then_declines() {
        assert_eq!(wake_ups(&[0, 0, 0, 0, 0, 1, 31, 54, 70, 79, 81]), [0, 30, 53, 69, 78, 80, 82]);
    }

    #[test]
    fn work_can_wait_only_between_two_wake_ups() {
        let news = News::default();
        assert!(!news.can_wait());
        news.add();
        assert!(news.can_wait());
        news.announce(0, 0, || ());
        news.add();
        assert_eq!([news.can_wait(), news.can_wait()], [false, true]);
    }

    #[test]
    fn pause_ends_the_long_intervals() {
        assert_eq!(wake_ups(&[0, 0, 0, 0, 60, 61]), [0, 60, 62]);
    }
}
