//! Turns changes of instances into events of the history.
//!
//! Only changes within `recorded` become events. Copies from other nodes and loaded snapshots do not: the node that has
//! made the change has recorded it.

use super::Registry;
use super::distro::visible;
use super::history::{Actor, History, Kind, Origin, Place, Reason};
use super::key::{KeyParts, ResourceKey};
use super::model::Instance;
use super::publication::Entry;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Time in which another member reports that its registration of an instance has ended too.
const DOUBT_MS: u64 = 2000;
/// Stands for the user who has disabled an instance before it arrived.
const EARLIER_SETTING: &str = "(set earlier)";

/// The changes of the running call of `recorded`.
#[derive(Debug, Default)]
pub(super) struct Recording {
    is_on: bool,
    changes: Vec<Change>,
    /// The user for whom commands of the log are applied now.
    operator: Option<Box<str>>,
    /// Ends of registrations while only other members had further ones, with their times. If those have ended at the
    /// same moment, no member has taken its own for the last.
    doubted: Vec<(ResourceKey, Place, Arc<Origin>, u64)>,
}

#[derive(Debug)]
struct Change {
    service: ResourceKey,
    place: Place,
    kind: Kind,
    /// The reason and the user, if they are not those of the actor who has delivered the instance.
    cause: Option<(Reason, Box<str>)>,
}

impl Registry {
    pub fn history(&self) -> &History {
        &self.history
    }

    pub fn history_mut(&mut self) -> &mut History {
        &mut self.history
    }

    /// Run `change`, and add what it does to instances to the history.
    pub fn recorded<T>(&mut self, actor: Actor<'_>, now_ms: u64, change: impl FnOnce(&mut Self) -> T) -> T {
        self.record(actor, false, now_ms, change)
    }

    /// Like `recorded`, for a command in the entry `index` of the log. An operator takes precedence over `actor`.
    pub fn recorded_in_log<T>(
        &mut self,
        actor: Actor<'_>,
        index: u64,
        now_ms: u64,
        change: impl FnOnce(&mut Self) -> T,
    ) -> T {
        if !self.history.is_new_entry(index, now_ms) {
            return change(self);
        }
        let operator = self.recording.operator.clone();
        let by_operator = operator.as_deref().map(|detail| Actor { detail, ..Actor::new(Reason::Operator) });
        self.record(by_operator.unwrap_or(actor), true, now_ms, change)
    }

    /// Name the user who has sent the next commands of the log.
    pub fn set_operator(&mut self, operator: Option<&str>) {
        self.recording.operator = operator.map(Box::from);
    }

    fn record<T>(&mut self, actor: Actor<'_>, is_replicated: bool, now_ms: u64, run: impl FnOnce(&mut Self) -> T) -> T {
        let was_on = std::mem::replace(&mut self.recording.is_on, true);
        let first = self.recording.changes.len();
        let result = run(self);
        self.recording.is_on = was_on;
        if self.recording.changes.len() > first {
            self.history.has_lost |= actor.reason == Reason::MemberLost;
            let changes = self.recording.changes.split_off(first);
            self.add_events(changes, actor, is_replicated, now_ms);
        }
        result
    }

    /// Add the changes in runs of one service and one cause.
    fn add_events(&mut self, changes: Vec<Change>, actor: Actor<'_>, is_replicated: bool, now_ms: u64) {
        let of_actor = Origin::new(actor, is_replicated);
        let mut changes = changes.into_iter().peekable();
        while let Some(first) = changes.peek() {
            let (service, cause) = (first.service.clone(), first.cause.clone());
            let origin = match &cause {
                Some((reason, detail)) => Origin::new(Actor { detail, ..Actor::new(*reason) }, is_replicated),
                None => Arc::clone(&of_actor),
            };
            let mut run = Vec::new();
            while let Some(change) = changes.next_if(|next| next.service == service && next.cause == cause) {
                let is_left = change.kind == Kind::Left;
                let others = if is_left { self.registrations(&service, &change.place) } else { Vec::new() };
                if others.is_empty() {
                    run.push((change.place, change.kind));
                } else if others.iter().all(|link| self.belongs_to_another_node(*link)) {
                    self.recording.doubted.push((service.clone(), change.place, Arc::clone(&origin), now_ms));
                }
            }
            if !run.is_empty() {
                self.history.events.add(&service, run, &origin, now_ms);
            }
        }
    }

    /// Record the doubted departures of instances that have no registration left. Call this every second.
    pub fn settle_departures(&mut self, now_ms: u64) {
        for (service, place, origin, time_ms) in std::mem::take(&mut self.recording.doubted) {
            if self.registrations(&service, &place).is_empty() {
                self.history.events.add(&service, [(place, Kind::Left)], &origin, time_ms);
            } else if now_ms.abs_diff(time_ms) < DOUBT_MS {
                self.recording.doubted.push((service, place, origin, time_ms));
            }
        }
    }

    /// Return the publications that keep an instance registered, such as those of several workers.
    fn registrations(&self, service: &ResourceKey, place: &Place) -> Vec<u32> {
        let mut links = self.services.find(service.parts()).map(|id| self.links_at(id, place)).unwrap_or_default();
        links.retain(|link| !self.is_owner_lost(*link));
        links
    }

    fn entries_of(&self, link: u32) -> &[Entry] {
        self.publications.get(link).value.entries.as_slice()
    }

    /// Note the differences between the entries of a publication and those that are about to replace them.
    pub(super) fn note_replacement(&mut self, link: u32, new: &[Entry]) {
        let old = self.entries_of(link);
        if !self.recording.is_on || old.iter().map(|entry| entry.digest).eq(new.iter().map(|entry| entry.digest)) {
            return;
        }
        let service = self.services.get(self.publications.get(link).subject);
        let mut id = String::new();
        let mut is_kept_disabled = |instance: &Instance| {
            let overlaid = service.service_metadata.as_deref().and_then(|of| of.overlaid(instance, &mut id));
            instance.enabled && overlaid.is_some_and(|overlaid| !overlaid.enabled)
        };
        let mut note = |instance: &Instance, kind: Kind, cause: Option<(Reason, &str)>| {
            let cause = cause.map(|(reason, user)| (reason, user.into()));
            let (service, place) = (service.key.clone(), Place::of(instance));
            self.recording.changes.push(Change { service, place, kind, cause });
        };
        // A hidden instance has a newer registration on another node, which records what happens to it.
        let shown = visible(&self.publications, self.distro.as_deref(), link);
        let mut before: BTreeMap<_, _> = shown.map(|entry| (name_of(&entry.instance), &entry.instance)).collect();
        for Entry { instance, .. } in new {
            let old = before.remove(&name_of(instance));
            if old.is_none() {
                note(instance, Kind::Arrived, None);
                if is_kept_disabled(instance) {
                    note(instance, Kind::Disabled, Some((Reason::Operator, EARLIER_SETTING)));
                }
            }
            if instance.healthy != old.is_none_or(|old| old.healthy) {
                note(instance, if instance.healthy { Kind::Healthy } else { Kind::Unhealthy }, None);
            }
            let is_newly_drained = instance.is_drained() && !old.is_some_and(Instance::is_drained);
            if is_newly_drained || instance.enabled != old.is_none_or(|old| old.enabled) {
                let drain = instance.drained_by().filter(|_| !instance.enabled).map(|user| (Reason::Drained, user));
                note(instance, if instance.enabled { Kind::Enabled } else { Kind::Disabled }, drain);
            }
        }
        before.into_values().for_each(|instance| note(instance, Kind::Left, None));
    }

    /// Note that all instances of a publication are about to get this health.
    pub(super) fn note_health(&mut self, link: u32, healthy: bool) {
        let service = self.services.get(self.publications.get(link).subject).key.clone();
        let changed = self.entries_of(link).iter().filter(|entry| entry.instance.healthy != healthy);
        for place in changed.map(|entry| Place::of(&entry.instance)).collect::<Vec<_>>() {
            self.note_change(service.parts(), place, if healthy { Kind::Healthy } else { Kind::Unhealthy });
        }
    }

    pub(super) fn note_change(&mut self, service: KeyParts<'_>, place: Place, kind: Kind) {
        if self.recording.is_on {
            self.recording.changes.push(Change { service: ResourceKey::new(service), place, kind, cause: None });
        }
    }

    /// Record the instances of a copy that this node had given up with their member, if they have never left it.
    pub(super) fn record_returns(&mut self, link: u32, owner: u32, published_ms: u64, now_ms: u64) {
        if !self.history.has_lost {
            return;
        }
        let service = self.services.get(self.publications.get(link).subject).key.clone();
        let was_lost = |place: &Place| {
            let track = self.history.events.track(&service, place);
            track.and_then(|track| track.lost_ms).is_some_and(|lost_ms| published_ms < lost_ms)
        };
        let places = self.entries_of(link).iter().map(|entry| Place::of(&entry.instance));
        for place in places.filter(was_lost).collect::<Vec<_>>() {
            let detail = self.owner_node_id(owner).unwrap_or_default();
            let origin = Origin::new(Actor { detail, ..Actor::new(Reason::MemberReturned) }, false);
            self.history.events.add(&service, [(place, Kind::Arrived)], &origin, now_ms);
        }
    }
}

fn name_of(instance: &Instance) -> (u16, &str, &str) {
    (instance.port, &instance.ip, instance.cluster.as_str())
}
