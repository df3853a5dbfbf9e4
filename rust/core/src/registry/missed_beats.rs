//! Instances that are about to become unhealthy or to be removed because their heartbeats are missing.

use super::Registry;
use serde::Serialize;

/// An instance whose next deadline is near.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct LateAddress {
    namespace_id: String,
    group_name: String,
    service_name: String,
    ip: String,
    port: u16,
    cluster_name: String,
    /// False: the next step is the removal of the instance.
    healthy: bool,
    /// Milliseconds since the last heartbeat.
    silent_ms: u64,
    /// Milliseconds until the instance becomes unhealthy.
    unhealthy_in_ms: Option<u64>,
    /// Milliseconds until the instance is removed.
    removed_in_ms: u64,
}

/// An overview of missing heartbeats.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MissedBeats {
    /// Number of addresses whose heartbeats this node tracks.
    watched: usize,
    /// Number of addresses that become unhealthy within the requested time without a heartbeat.
    soon_unhealthy: usize,
    /// Number of addresses that are removed within the requested time without a heartbeat.
    soon_removed: usize,
    /// The addresses with the nearest deadlines of both kinds.
    nearest: Vec<LateAddress>,
}

impl MissedBeats {
    pub fn to_json(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("writing to memory cannot fail")
    }
}

impl Registry {
    /// Count the addresses that become unhealthy or are removed within `within_ms` without a heartbeat. List the
    /// `show_count` addresses with the nearest deadlines.
    pub fn missed_beats(&self, now_ms: u64, within_ms: u64, show_count: usize) -> MissedBeats {
        let mut near = self.beats.due_before(now_ms.saturating_add(within_ms));
        near.sort_unstable_by_key(|deadline| (deadline.due_ms, deadline.owner));
        let mut missed_beats = MissedBeats { watched: self.beats.len(), ..MissedBeats::default() };
        for deadline in near {
            let publication = self.publications.get(deadline.owner);
            let entries = publication.value.entries.as_slice();
            let Some((first, metadata)) = self.heartbeat_source(deadline.owner) else { continue };
            let healthy = entries.iter().any(|entry| entry.instance.healthy);
            let (beat_ms, delete_ms) = (metadata.beat_timeout_ms(), metadata.delete_timeout_ms());
            let becomes_unhealthy = healthy && beat_ms < delete_ms;
            let count =
                if becomes_unhealthy { &mut missed_beats.soon_unhealthy } else { &mut missed_beats.soon_removed };
            *count += 1;
            if missed_beats.nearest.len() == show_count {
                continue;
            }
            let key = &self.services.get(publication.subject).key;
            let after = |timeout_ms: u64| deadline.since_ms.saturating_add(timeout_ms).saturating_sub(now_ms);
            missed_beats.nearest.push(LateAddress {
                namespace_id: key.namespace().to_owned(),
                group_name: key.group().to_owned(),
                service_name: key.name().to_owned(),
                ip: first.ip.to_string(),
                port: first.port,
                cluster_name: first.cluster.as_str().to_owned(),
                healthy,
                silent_ms: now_ms.saturating_sub(deadline.since_ms),
                unhealthy_in_ms: becomes_unhealthy.then(|| after(beat_ms)),
                removed_in_ms: after(delete_ms),
            });
        }
        missed_beats
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Instance, Publisher, Registry};

    #[test]
    fn late_addresses_are_counted_and_the_nearest_listed() {
        let mut registry = Registry::new([7; 16]);
        let mut register = |port: u16, at_ms: u64| {
            let publisher = Publisher::address("10.0.0.1", port, true);
            registry
                .publish(&publisher, ("n", "g", "a"), vec![Instance::new("10.0.0.1", port)], at_ms)
                .expect("the publication is accepted");
        };
        register(1, 0);
        register(2, 1_000);
        register(3, 14_000);
        let counts = |missed_beats: &super::MissedBeats| {
            (missed_beats.watched, missed_beats.soon_unhealthy, missed_beats.soon_removed)
        };
        let missed_beats = registry.missed_beats(14_000, 5_000, 1);
        assert_eq!(counts(&missed_beats), (3, 2, 0));
        let [nearest] = &missed_beats.nearest[..] else { panic!("one address was requested") };
        assert_eq!((nearest.port, nearest.silent_ms, nearest.healthy), (1, 14_000, true));
        assert_eq!((nearest.unhealthy_in_ms, nearest.removed_in_ms), (Some(1_000), 16_000));
        registry.expire(15_001, true);
        let missed_beats = registry.missed_beats(26_000, 5_000, 10);
        assert_eq!(
            counts(&missed_beats),
            (3, 2, 1),
            "the second is late, the deadlines of the third and the first are near"
        );
        assert_eq!(missed_beats.nearest.iter().map(|one| one.port).collect::<Vec<_>>(), [2, 3, 1]);
        assert_eq!((missed_beats.nearest[2].unhealthy_in_ms, missed_beats.nearest[2].removed_in_ms), (None, 4_000));
    }
}
