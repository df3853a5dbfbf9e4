//! Heartbeats of addresses that registered over HTTP, and their expiry.

use super::Registry;
use super::deadlines::{Deadline, NEVER_MS, NO_SLOT};
use super::distro::Cause;
use super::history::{Actor, Reason};
use super::key::KeyParts;
use super::metadata::Metadata;
use super::model::{Instance, PublisherRef};
use super::service_metadata::ServiceMetadata;
use crate::limits::EXPIRED_COUNT_MAX;
use std::borrow::Cow;

/// The result of a heartbeat.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Beat {
    /// The instance is registered.
    Known {
        /// Milliseconds until the client should send the next heartbeat.
        interval_ms: u64,
    },
    /// The instance is not registered: the client must register it.
    Unknown,
}

/// The result of one call of `expire`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Expired {
    /// Instances that became unhealthy.
    pub unhealthy: usize,
    /// Removed instances.
    pub removed: usize,
    /// Removed publishers that had published nothing for a long time.
    pub forgotten: usize,
    /// The limit of one call is reached: call again soon.
    pub more: bool,
}

impl Registry {
    /// Process a heartbeat of an ephemeral address. It makes an unhealthy instance healthy; otherwise clients see no
    /// change.
    pub fn beat(&mut self, ip: &str, port: u16, key: KeyParts<'_>, now_ms: u64) -> Beat {
        if let Some(beat) = self.beat_unchanged(ip, port, key, now_ms) {
            return beat;
        }
        let Some(link) = self.find_publication(PublisherRef::Address(ip, port, true), key) else {
            return Beat::Unknown;
        };
        self.count_beat(link, now_ms);
        self.take_over(link, now_ms);
        self.recorded(Actor::new(Reason::Heartbeat), now_ms, |registry| registry.set_healthy(link, true, now_ms));
        self.schedule_beat(link, now_ms);
        self.known_beat(link)
    }

    /// Handle a heartbeat that changes nothing but the time of the last one. Return `None` for any other.
    pub fn beat_unchanged(&self, ip: &str, port: u16, key: KeyParts<'_>, now_ms: u64) -> Option<Beat> {
        let Some(link) = self.find_publication(PublisherRef::Address(ip, port, true), key) else {
            return Some(Beat::Unknown);
        };
        let publication = &self.publications.get(link).value;
        let is_unchanged = publication.beat != NO_SLOT
            && !self.beats.get(publication.beat).is_adopted
            && !self.belongs_to_another_node(link)
            && !self.shared_addresses.contains_key(&link)
            && publication.entries.as_slice().iter().all(|entry| entry.instance.healthy);
        is_unchanged.then(|| {
            self.beats.renew(publication.beat, self.beat_due_ms(link, now_ms), now_ms);
            self.known_beat(link)
        })
    }

    /// Return whether to refuse a heartbeat, so that its client repeats it at another member.
    ///
    /// A node that is cut off accepts no two heartbeats of an address in a row, so the majority misses at most every
    /// second one. A client without a better member loses nothing: no instance expires on such a node.
    pub fn diverts_beat(&self, ip: &str, port: u16, key: KeyParts<'_>, now_ms: u64) -> bool {
        if !self.diverts_beats() {
            return false;
        }
        let Some(link) = self.find_publication(PublisherRef::Address(ip, port, true), key) else { return false };
        let Beat::Known { interval_ms } = self.known_beat(link) else { return false };
        let slot = self.publications.get(link).value.beat;
        slot != NO_SLOT && now_ms.saturating_sub(self.beats.get(slot).since_ms) < interval_ms.saturating_mul(7) / 4
    }

    /// Note why a member has refused a heartbeat of an address, if this node waits for its heartbeats.
    pub fn note_refused_beat(&mut self, key: KeyParts<'_>, (ip, port): (&str, u16), cause: &str) {
        let Some(link) = self.find_publication(PublisherRef::Address(ip, port, true), key) else { return };
        if let Some(since_ms) = self.beaten_ms(link) {
            self.refused_beats.insert(link, (since_ms, cause.into()));
        }
    }

    /// Return whether an address has an instance that lives by heartbeats.
    pub fn has_beating(&self, key: KeyParts<'_>, (ip, port): (&str, u16)) -> bool {
        self.find_publication(PublisherRef::Address(ip, port, true), key).is_some()
    }

    /// Return the cause of a refusal after the last accepted heartbeat.
    fn find_refusal(&self, link: u32) -> Option<&str> {
        let (since_ms, cause) = self.refused_beats.get(&link)?;
        (self.beaten_ms(link) == Some(*since_ms)).then_some(cause)
    }

    fn beaten_ms(&self, link: u32) -> Option<u64> {
        let slot = self.publications.get(link).value.beat;
        (slot != NO_SLOT).then(|| self.beats.get(slot).since_ms)
    }

    /// Return when this node received the last heartbeat or registration of an address, if it has received any.
    pub(super) fn confirmed_ms(&self, link: u32) -> Option<u64> {
        let slot = self.publications.get(link).value.beat;
        self.beaten_ms(link).filter(|_| !self.beats.get(slot).is_adopted)
    }

    fn known_beat(&self, link: u32) -> Beat {
        self.heartbeat_source(link).map_or(Beat::Unknown, |(_, metadata)| Beat::Known {
            interval_ms: metadata.own_beat_interval_ms().unwrap_or(self.client_timing.beat_interval_ms),
        })
    }

    pub(super) fn beat_interval_ms(&self, link: u32) -> u64 {
        match self.known_beat(link) {
            Beat::Known { interval_ms } => interval_ms,
            Beat::Unknown => self.client_timing.beat_interval_ms,
        }
    }

    /// Mark instances with late heartbeats as unhealthy. Remove instances whose delete timeout has passed, if
    /// `remove_late` is set. Remove publishers that have published nothing for a long time. One call changes at most
    /// `limits::EXPIRED_COUNT_MAX` publications, and none on a node that is not current: the heartbeats may go to
    /// other nodes.
    pub fn expire(&mut self, now_ms: u64, remove_late: bool) -> Expired {
        let mut expired = Expired::default();
        let mut acted = 0;
        let mut overdue = Vec::new();
        if self.counts_missing_beats(now_ms) {
            expired.removed = self.remove_left(now_ms);
            overdue = self.beats.overdue_owners(now_ms);
        }
        for link in overdue {
            if acted == EXPIRED_COUNT_MAX {
                expired.more = true;
                break;
            }
            let refusal = self.find_refusal(link).unwrap_or_default().to_owned();
            let actor = Actor { detail: &refusal, ..Actor::new(Reason::of_silence(&refusal)) };
            let (unhealthy, removed) = self.recorded(actor, now_ms, |own| own.expire_one(link, now_ms, remove_late));
            expired.unhealthy += unhealthy;
            expired.removed += removed;
            acted += usize::from(unhealthy + removed > 0);
        }
        for owner in self.idle.overdue_owners(now_ms) {
            self.remove_publisher(owner);
            expired.forgotten += 1;
        }
        expired
    }

    /// Return the number of instances that became unhealthy and the number of removed ones.
    fn expire_one(&mut self, link: u32, now_ms: u64, remove_late: bool) -> (usize, usize) {
        let Some((_, metadata)) = self.heartbeat_source(link) else { return (0, 0) };
        let (timeout_ms, delete_timeout_ms) = (metadata.beat_timeout_ms(), metadata.delete_timeout_ms());
        let publication = &self.publications.get(link).value;
        let since_ms = self.beats.get(publication.beat).since_ms;
        let missing_ms = now_ms.saturating_sub(since_ms);
        if remove_late && missing_ms > delete_timeout_ms {
            let removed = publication.entries.as_slice().len();
            let owner = self.remove_publication(link, since_ms, now_ms);
            self.retire_publisher(owner, now_ms);
            return (0, removed);
        }
        if missing_ms <= timeout_ms {
            return (0, 0);
        }
        let unhealthy = self.set_healthy(link, false, now_ms);
        self.reschedule_beat(link);
        (unhealthy, 0)
    }

    /// Set the health of all instances of a publication. Return how many changed.
    pub(super) fn set_healthy(&mut self, link: u32, healthy: bool, now_ms: u64) -> usize {
        let publication = &self.publications.get(link).value;
        if publication.entries.as_slice().iter().all(|entry| entry.instance.healthy == healthy) {
            return 0;
        }
        self.note_health(link, healthy);
        let before = self.begin_change(link);
        let changed = self.publications.value_mut(link).entries.set_healthy(healthy, &mut self.digester);
        self.finish_change(link, before, Cause::Changed, now_ms);
        changed
    }

    /// Restart the heartbeat timeout of a publication.
    pub(super) fn schedule_beat(&mut self, link: u32, now_ms: u64) {
        let due_ms = self.beat_due_ms(link, now_ms);
        let deadline = Deadline { due_ms, since_ms: now_ms, owner: link, is_adopted: false };
        let publication = self.publications.value_mut(link);
        if publication.beat == NO_SLOT {
            publication.beat = self.beats.insert(deadline);
        } else {
            self.beats.replace(publication.beat, deadline);
        }
    }

    /// Compute the next deadline after a missed heartbeat or a change of the timeouts.
    pub(super) fn reschedule_beat(&mut self, link: u32) {
        let slot = self.publications.get(link).value.beat;
        if slot != NO_SLOT {
            let deadline = self.beats.get(slot);
            self.beats.replace(slot, Deadline { due_ms: self.beat_due_ms(link, deadline.since_ms), ..deadline });
        }
    }

    pub(super) fn unschedule_beat(&mut self, slot: u32) {
        let link = self.beats.get(slot).owner;
        self.refused_beats.remove(&link);
        self.shared_addresses.remove(&link);
        if let Some(moved) = self.beats.remove(slot) {
            self.publications.value_mut(moved).beat = slot;
        }
    }

    /// Return the instance that sends the heartbeats of a publication, and its metadata with the timeouts. Overlays of
    /// operators take precedence over the metadata of the publisher.
    pub(super) fn heartbeat_source(&self, link: u32) -> Option<(&Instance, Cow<'_, Metadata>)> {
        let instance = &self.publications.get(link).value.entries.as_slice().first()?.instance;
        let metadata = self.service_metadata_of(link).map(|service_metadata| service_metadata.metadata_of(instance));
        Some((instance, metadata.unwrap_or(Cow::Borrowed(&instance.metadata))))
    }

    /// Return when a publication becomes unhealthy and when it is removed without another heartbeat, or `None` if that
    /// never happens on this node.
    pub(super) fn beat_deadlines_ms(&self, link: u32) -> Option<(u64, u64)> {
        let slot = self.publications.get(link).value.beat;
        let deadline = (slot != NO_SLOT).then(|| self.beats.get(slot)).filter(|of| of.due_ms != NEVER_MS)?;
        let (_, metadata) = self.heartbeat_source(link)?;
        let after = |timeout_ms| deadline.since_ms.saturating_add(timeout_ms);
        Some((after(metadata.beat_timeout_ms()), after(metadata.delete_timeout_ms())))
    }

    /// Return when to check a publication whose last heartbeat was at `since_ms`.
    fn beat_due_ms(&self, link: u32, since_ms: u64) -> u64 {
        let Some((_, metadata)) = self.heartbeat_source(link) else { return NEVER_MS };
        if metadata.skips_beat_check() || self.service_metadata_of(link).is_some_and(ServiceMetadata::skips_beat_check)
        {
            return NEVER_MS;
        }
        let entries = &self.publications.get(link).value.entries;
        let delete_timeout_ms = metadata.delete_timeout_ms();
        let healthy = entries.as_slice().iter().any(|entry| entry.instance.healthy);
        let timeout_ms = if healthy { metadata.beat_timeout_ms().min(delete_timeout_ms) } else { delete_timeout_ms };
        since_ms.saturating_add(timeout_ms)
    }

    fn service_metadata_of(&self, link: u32) -> Option<&ServiceMetadata> {
        self.services.get(self.publications.get(link).subject).service_metadata.as_deref()
    }
}
