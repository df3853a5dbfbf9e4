//! Keeps an address with heartbeats listed when one of several workers deregisters it.
//!
//! Over HTTP an address has one registration, and no request names its worker. But each worker registers the address,
//! and each sends one heartbeat per interval. So the owner counts both, and takes the lower number: a single client
//! may register again, or send its heartbeats faster than it is asked to. The count is a guess. After a deregistration
//! that it takes for one of several, the address therefore stays only until the next heartbeat is due.

use super::Registry;
use super::history::{Actor, Reason};
use super::key::KeyParts;
use super::model::Publisher;
use std::collections::BTreeMap;

/// The most heartbeats or registrations of one address that are counted.
const TIMES_COUNT_MAX: usize = 256;
/// Heartbeats and registrations count for this many intervals. The Node.js client waits for two before its first one.
const RECENT_INTERVALS: u64 = 2;
/// After this many intervals with the heartbeats of one worker, the others have ended without a deregistration.
const ALONE_INTERVALS: u64 = 6;
/// How late a heartbeat may be.
const LATE_MS: u64 = 1_000;
/// The number of registrations of an address that this node has taken over.
const UNKNOWN: usize = usize::MAX;

/// By publication. One that is missing has a single worker, which has sent a heartbeat.
pub(super) type SharedAddresses = BTreeMap<u32, Workers>;

/// What the owner of an address knows of its workers.
#[derive(Debug, Default)]
pub(super) struct Workers {
    /// Registrations less deregistrations.
    registered_count: usize,
    beats_ms: Vec<u64>,
    /// The registrations that have changed nothing, as those of a further worker.
    joins_ms: Vec<u64>,
    /// The last sign of more than one worker.
    shared_ms: u64,
    /// After a deregistration: when the address leaves without a heartbeat.
    leaves_ms: Option<u64>,
}

impl Workers {
    fn forget_old(&mut self, interval_ms: u64, now_ms: u64) {
        for times in [&mut self.beats_ms, &mut self.joins_ms] {
            times.retain(|time_ms| now_ms.saturating_sub(*time_ms) <= interval_ms.saturating_mul(RECENT_INTERVALS));
            times.drain(..times.len().saturating_sub(TIMES_COUNT_MAX));
        }
    }

    /// Return the most heartbeats within a time in which one worker cannot send two.
    fn beating_count(&self, interval_ms: u64) -> usize {
        let count_from = |(at, first_ms): (usize, &u64)| {
            self.beats_ms[at..].partition_point(|time_ms| time_ms.saturating_sub(*first_ms) < interval_ms / 10 * 9)
        };
        self.beats_ms.iter().enumerate().map(count_from).max().unwrap_or(0)
    }

    /// Adjust times after the wall clock was set forward by `by_ms`, or back if negative.
    pub(super) fn clock_stepped(&mut self, by_ms: i64) {
        let times = self.beats_ms.iter_mut().chain(&mut self.joins_ms).chain(&mut self.leaves_ms);
        times.chain([&mut self.shared_ms]).for_each(|time_ms| *time_ms = time_ms.saturating_add_signed(by_ms));
    }
}

impl Registry {
    /// Count a registration of an address. Call this before its heartbeat timeout restarts.
    ///
    /// `is_repeated`: whether it has changed nothing; `None` if the address had no publication.
    pub(super) fn count_registration(&mut self, link: u32, is_repeated: Option<bool>, now_ms: u64) {
        let (interval_ms, beaten_ms) = (self.beat_interval_ms(link), self.confirmed_ms(link));
        let workers = self.shared_addresses.entry(link).or_insert_with(|| match (is_repeated, beaten_ms) {
            (None, _) => Workers::default(),
            (_, None) => Workers { registered_count: UNKNOWN, ..Workers::default() },
            (_, Some(beaten_ms)) => Workers { registered_count: 1, beats_ms: vec![beaten_ms], ..Workers::default() },
        });
        workers.registered_count = workers.registered_count.saturating_add(1);
        workers.joins_ms.extend((is_repeated == Some(true)).then_some(now_ms));
        (workers.shared_ms, workers.leaves_ms) = (now_ms, None);
        workers.forget_old(interval_ms, now_ms);
    }

    /// Count a heartbeat of an address. Call this before its heartbeat timeout restarts.
    pub(super) fn count_beat(&mut self, link: u32, now_ms: u64) {
        let interval_ms = self.beat_interval_ms(link);
        if self.confirmed_ms(link).is_none() {
            let taken_over = Workers { registered_count: UNKNOWN, shared_ms: now_ms, ..Workers::default() };
            self.shared_addresses.entry(link).or_insert(taken_over);
        }
        let Some(workers) = self.shared_addresses.get_mut(&link) else { return };
        let gap_ms = workers.beats_ms.last().map(|last_ms| now_ms.saturating_sub(*last_ms));
        // After a silence, as in a pause of this node, the workers return one after the other.
        if gap_ms.is_none_or(|gap_ms| gap_ms < interval_ms / 10 * 9 || gap_ms / RECENT_INTERVALS > interval_ms) {
            workers.shared_ms = now_ms;
        }
        workers.beats_ms.push(now_ms);
        workers.leaves_ms = None;
        workers.forget_old(interval_ms, now_ms);
        if workers.registered_count == 1 || now_ms.saturating_sub(workers.shared_ms) / ALONE_INTERVALS > interval_ms {
            self.shared_addresses.remove(&link);
        }
    }

    /// Count the deregistration of an address by an application. Return whether other workers keep it listed.
    pub fn leave_to_other_workers(&mut self, publisher: &Publisher, key: KeyParts<'_>, now_ms: u64) -> bool {
        let Some(link) = self.find_publication(publisher.borrowed(), key) else { return false };
        let interval_ms = self.beat_interval_ms(link);
        let Some(workers) = self.shared_addresses.get_mut(&link) else { return false };
        workers.forget_old(interval_ms, now_ms);
        let count = workers.registered_count.min(workers.beating_count(interval_ms) + workers.joins_ms.len());
        if count < 2 || workers.beats_ms.is_empty() {
            return false;
        }
        workers.registered_count = count - 1;
        let first_beat_ms = workers.joins_ms.last().map_or(0, |joined_ms| joined_ms.saturating_add(interval_ms));
        workers.leaves_ms = Some(now_ms.max(first_beat_ms).saturating_add(interval_ms).saturating_add(LATE_MS));
        true
    }

    /// Remove the deregistered addresses for which no other worker has sent a heartbeat. Return their number.
    pub(super) fn remove_left(&mut self, now_ms: u64) -> usize {
        let is_due = |(_, workers): &(&u32, &Workers)| workers.leaves_ms.is_some_and(|leaves_ms| leaves_ms <= now_ms);
        let links: Vec<u32> = self.shared_addresses.iter().filter(is_due).map(|(link, _)| *link).collect();
        for link in &links {
            let last_seen_ms = self.confirmed_ms(*link).unwrap_or(0);
            self.recorded(Actor::new(Reason::Deregistered), now_ms, |registry| {
                let owner = registry.remove_publication(*link, last_seen_ms, now_ms);
                registry.retire_publisher(owner, now_ms);
            });
        }
        links.len()
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::KEY;
    use super::super::{Instance, Publisher, Registry};

    /// Play registrations (`r`), heartbeats (`b`) and deregistrations (`d`), each with its second. Return the second in
    /// which the address leaves.
    fn leaves_at(story: &str) -> u64 {
        let (mut registry, address) = (Registry::new([7; 16]), Publisher::address("10.0.0.1", 80, true));
        let has_left = |second: &u64| {
            let now_ms = 1_000_000 + second * 1000;
            for step in story.split(' ').filter(|step| step[1..].parse() == Ok(*second)) {
                match &step[..1] {
                    "r" => registry.publish(&address, KEY, vec![Instance::new("10.0.0.1", 80)], now_ms).unwrap(),
                    "b" => _ = registry.beat("10.0.0.1", 80, KEY, now_ms),
                    _ if registry.leave_to_other_workers(&address, KEY, now_ms) => {}
                    _ => _ = registry.withdraw(&address, KEY, now_ms),
                }
            }
            registry.expire(now_ms, true);
            !registry.has_beating(KEY, ("10.0.0.1", 80))
        };
        let second = (0..200).find(has_left).unwrap();
        assert!(registry.shared_addresses.is_empty());
        second
    }

    #[test]
    fn single_client_leaves_at_once() {
        assert_eq!(leaves_at("r0 b5 d6"), 6);
        assert_eq!(leaves_at("r0 r1 r2 d3"), 3, "it registers again and again");
        assert_eq!(leaves_at("r0 b1 b2 b3 d4"), 4, "it sends its heartbeats faster");
        assert_eq!(leaves_at("r0 r1 b6 b11 b16 d17"), 17, "it has restarted");
    }

    #[test]
    fn address_leaves_with_its_last_worker() {
        assert_eq!(leaves_at("r0 r1 r1 b5 b6 b6 b10 b11 b11 b15 b16 b16 d17 d17 b20 b25 d26"), 26);
        assert_eq!(leaves_at("r0 r1 r1 b5 b6 b6 d7 d7 d7"), 7);
        assert_eq!(
            leaves_at("r0 b5 r6 d7 b16 d17"),
            17,
            "a new worker replaces the old one before its first heartbeat"
        );
    }

    #[test]
    fn wrong_guess_ends_when_the_next_heartbeat_is_due() {
        assert_eq!(leaves_at("r0 r1 b5 b6 b10 b11 b15 b16 d17"), 23);
    }
}
