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

/// The changes of the running call of `recorded`.
#[derive(Debug, Default)]
pub(super) struct Recording {
    is_on: bool,
    changes: Vec<Change>,
    /// The user for whom commands of the log are applied now.
    operator: Option<Box<str>>,
}

#[derive(Debug)]
struct Change {
    service: ResourceKey,
    place: Place,
    kind: Kind,
    /// The publisher of an instance that has arrived.
    holder: Option<u32>,
    /// The user of a drain. It is the reason, whoever has delivered the drained instance.
    drained_by: Option<Box<str>>,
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

    /// Add the changes in runs of one service. A departure depends on the arrivals before it, so it begins a new run.
    fn add_events(&mut self, changes: Vec<Change>, actor: Actor<'_>, is_replicated: bool, now_ms: u64) {
        let origin = Origin::new(actor, is_replicated);
        let mut changes = changes.into_iter().peekable();
        while let Some(first) = changes.peek() {
            let (service, is_left) = (first.service.clone(), first.kind == Kind::Left);
            let drained_by = first.drained_by.clone();
            let is_in_run = |change: &Change| {
                change.service == service && (change.kind == Kind::Left) == is_left && change.drained_by == drained_by
            };
            let run: Vec<_> = std::iter::from_fn(|| changes.next_if(is_in_run))
                .filter(|change| !is_left || !self.is_registered_again(&service, &change.place))
                .map(|change| (change.place, change.kind, change.holder))
                .collect();
            if !run.is_empty() {
                let drain = drained_by.as_deref().map(|detail| Actor { detail, ..Actor::new(Reason::Drained) });
                let drain = drain.map(|actor| Origin::new(actor, is_replicated));
                self.history.events.add(&service, run, drain.as_ref().unwrap_or(&origin), now_ms);
            }
        }
    }

    /// Return whether the publisher of the last arrival still has an instance. A client that has connected again loses
    /// its old connection later, and that is no departure.
    fn is_registered_again(&self, service: &ResourceKey, place: &Place) -> bool {
        let holder = self.history.events.track(service, place).and_then(|track| track.holder);
        let link = holder.and_then(|holder| self.publications.find(holder, self.services.find(service.parts())?));
        link.is_some_and(|link| self.entries_of(link).iter().any(|entry| place.is(&entry.instance)))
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
        let publication = self.publications.get(link);
        let (service, publisher) = (&self.services.get(publication.subject).key, publication.owner);
        let mut note = |instance: &Instance, kind: Kind| {
            let holder = (kind == Kind::Arrived).then_some(publisher);
            let drained_by = instance.drained_by().filter(|_| kind == Kind::Disabled).map(Box::from);
            let (service, place) = (service.clone(), Place::of(instance));
            self.recording.changes.push(Change { service, place, kind, holder, drained_by });
        };
        // A hidden instance has a newer registration on another node, which records what happens to it.
        let shown = visible(&self.publications, self.distro.as_deref(), link);
        let mut before: BTreeMap<_, _> = shown.map(|entry| (name_of(&entry.instance), &entry.instance)).collect();
        for Entry { instance, .. } in new {
            let old = before.remove(&name_of(instance));
            if old.is_none() {
                note(instance, Kind::Arrived);
            }
            if instance.healthy != old.is_none_or(|old| old.healthy) {
                note(instance, if instance.healthy { Kind::Healthy } else { Kind::Unhealthy });
            }
            let is_newly_drained = instance.is_drained() && !old.is_some_and(Instance::is_drained);
            if is_newly_drained || instance.enabled != old.is_none_or(|old| old.enabled) {
                note(instance, if instance.enabled { Kind::Enabled } else { Kind::Disabled });
            }
        }
        before.into_values().for_each(|instance| note(instance, Kind::Left));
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
            self.recording.changes.push(Change {
                service: ResourceKey::new(service),
                place,
                kind,
                holder: None,
                drained_by: None,
            });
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
            self.history.events.add(&service, [(place, Kind::Arrived, None)], &origin, now_ms);
        }
    }
}

fn name_of(instance: &Instance) -> (u16, &str, &str) {
    (instance.port, &instance.ip, instance.cluster.as_str())
}
