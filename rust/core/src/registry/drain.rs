//! Drained instances: taken offline before their process stops, for one registration only.
//!
//! The owner of a publication disables the instance and marks it in its metadata. So the state needs no store of its
//! own: it is copied, saved and removed with the publication, and members of any version leave the instance out.

use super::Registry;
use super::distro::{Cause, visible};
use super::history::{Actor, Reason};
use super::key::{KeyParts, ResourceKey};
use super::metadata::{DRAINED_BY_KEY, DRAINED_KEY};
use super::model::{Instance, Publisher, PublisherRef};
use super::render::write_one;
use crate::limits::DRAINED_MOVE_MS;

/// Present if the publisher itself had disabled the instance.
const WAS_DISABLED_KEY: &str = "preserved.drained.disabled";
/// Until this wall time, a registration over another connection comes from the same process, which was asked to move.
const MOVES_UNTIL_KEY: &str = "preserved.drained.moves.until";

/// The registrations of one address in a service.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DrainState {
    /// The cluster of each registration.
    pub clusters: Vec<String>,
    /// Clients receive the address.
    pub is_listed: bool,
    pub is_drained: bool,
}

/// What a user does with an address.
#[derive(Debug, Clone, Copy)]
pub struct Drain<'a> {
    pub address: (&'a str, u16),
    /// False: the user ends its drain.
    pub is_drained: bool,
    /// Empty: unknown.
    pub user: &'a str,
}

impl Drain<'_> {
    /// Return an instance after this change, or `None` if it stays as it is.
    fn apply(&self, instance: &Instance, moves_until_ms: Option<u64>) -> Option<Instance> {
        let is_to_change = is_at(instance, self.address) && instance.is_drained() != self.is_drained;
        is_to_change
            .then(|| if self.is_drained { drained(instance, self.user, moves_until_ms) } else { restored(instance) })
    }
}

impl Registry {
    /// Drain the ephemeral instances of an address that this node owns, or end their drain. Return whether any changed.
    pub fn set_drained(&mut self, key: KeyParts<'_>, drain: Drain<'_>, now_ms: u64) -> bool {
        let actor = Actor { detail: drain.user, ..Actor::new(Reason::Operator) };
        let mut has_changed = false;
        for link in self.links_with(key, drain.address) {
            let publisher = &self.publishers.get(self.publications.get(link).owner).publisher;
            if !publisher.is_ephemeral() || self.belongs_to_another_node(link) {
                continue;
            }
            let moves_until_ms = self.is_moving(link).then_some(now_ms + DRAINED_MOVE_MS);
            has_changed |= self.recorded(actor, now_ms, |registry| {
                registry.change_instances(link, now_ms, |instance| drain.apply(instance, moves_until_ms))
            });
        }
        has_changed
    }

    /// Return the registration (JSON) that drains the persistent instance of an address, or ends its drain. It must go
    /// through the log. Return `None` if there is nothing to change.
    pub fn plan_drained(&self, key: KeyParts<'_>, drain: Drain<'_>) -> Option<Vec<u8>> {
        let (ip, port) = drain.address;
        let link = self.find_publication(PublisherRef::Address(ip, port, false), key)?;
        let instance = self.instances_in(link).find_map(|instance| drain.apply(instance, None))?;
        let mut out = Vec::new();
        write_one(&mut out, key, &instance);
        Some(out)
    }

    /// Return what this node knows of the registrations of an address.
    pub fn drain_state(&self, key: KeyParts<'_>, address: (&str, u16)) -> DrainState {
        let (mut state, mut id) = (DrainState::default(), String::new());
        for link in self.links_with(key, address) {
            let service_metadata = self.services.get(self.publications.get(link).subject).service_metadata.as_deref();
            let instances = visible(&self.publications, self.distro.as_deref(), link).map(|entry| &entry.instance);
            for instance in instances.filter(|instance| is_at(instance, address)) {
                let overlaid = service_metadata.and_then(|of| of.overlaid(instance, &mut id));
                state.clusters.push(instance.cluster.as_str().to_owned());
                state.is_listed |= overlaid.as_ref().unwrap_or(instance).enabled;
                state.is_drained |= instance.is_drained();
            }
        }
        state
    }

    /// Return the services of all namespaces in which an address is registered.
    pub fn services_at(&self, address: (&str, u16)) -> impl Iterator<Item = &ResourceKey> {
        let has_address = move |link| self.instances_in(link).any(|instance| is_at(instance, address));
        let found = self.services.iter().filter(move |(id, _)| self.publications.of_subject(*id).any(has_address));
        found.map(|(_, service)| &service.key)
    }

    /// Keep instances drained that the same process registers again: over the same connection, or over a new one right
    /// after it was asked to move. Nothing tells the processes of an address apart that register over HTTP.
    pub(super) fn keep_drained(&self, publisher: &Publisher, key: KeyParts<'_>, new: &mut [Instance], now_ms: u64) {
        if self.drained.is_empty() || !matches!(publisher, Publisher::Connection(_)) {
            return;
        }
        let Some(service) = self.services.find(key) else { return };
        let own = self.find_publication(publisher.borrowed(), key);
        for &(_, link) in self.drained.range((service, 0)..=(service, u32::MAX)) {
            let is_same_process = |old: &Instance| Some(link) == own || now_ms < moves_until_ms(old).unwrap_or(0);
            for old in self.instances_in(link).filter(|old| old.is_drained() && is_same_process(old)) {
                let user = old.drained_by().unwrap_or_default();
                for instance in new.iter_mut().filter(|it| is_at(it, (&old.ip, old.port)) && !it.is_drained()) {
                    *instance = drained(instance, user, moves_until_ms(old).filter(|_| Some(link) == own));
                }
            }
        }
    }

    /// Let the drained instances of a publication stay drained when their client registers over its next connection.
    pub(super) fn move_drained(&mut self, link: u32, now_ms: u64) {
        self.change_instances(link, now_ms, |instance| {
            instance.drained_by().map(|user| drained(&restored(instance), user, Some(now_ms + DRAINED_MOVE_MS)))
        });
    }

    /// Update the index of publications with drained instances after the entries of one were replaced.
    pub(super) fn index_drained(&mut self, service: u32, link: u32) {
        if self.instances_in(link).any(Instance::is_drained) {
            self.drained.insert((service, link));
        } else {
            self.drained.remove(&(service, link));
        }
    }

    /// Replace the instances of a publication for which `change` returns another one. Return whether there were any.
    fn change_instances(&mut self, link: u32, now_ms: u64, change: impl Fn(&Instance) -> Option<Instance>) -> bool {
        if self.instances_in(link).all(|instance| change(instance).is_none()) {
            return false;
        }
        let instances = self.instances_in(link).map(|it| change(it).unwrap_or_else(|| it.clone())).collect();
        let publication = self.publications.get(link);
        let publisher = self.publishers.get(publication.owner).publisher.clone();
        let key = self.services.get(publication.subject).key.clone();
        self.set_publication(&publisher, key.parts(), instances, Cause::Changed, now_ms);
        true
    }

    pub(super) fn instances_in(&self, link: u32) -> impl Iterator<Item = &Instance> {
        self.publications.get(link).value.entries.as_slice().iter().map(|entry| &entry.instance)
    }

    fn links_with(&self, key: KeyParts<'_>, address: (&str, u16)) -> Vec<u32> {
        let links = self.services.find(key).into_iter().flat_map(|service| self.publications.of_subject(service));
        links.filter(|link| self.instances_in(*link).any(|instance| is_at(instance, address))).collect()
    }
}

fn is_at(instance: &Instance, address: (&str, u16)) -> bool {
    (&*instance.ip, instance.port) == address
}

fn moves_until_ms(instance: &Instance) -> Option<u64> {
    instance.metadata.get(MOVES_UNTIL_KEY)?.parse().ok()
}

fn drained(instance: &Instance, user: &str, moves_until_ms: Option<u64>) -> Instance {
    let moves_until = moves_until_ms.map(|until_ms| until_ms.to_string());
    let marks = [
        Some((DRAINED_KEY, "true")),
        (!user.is_empty()).then_some((DRAINED_BY_KEY, user)),
        (!instance.enabled).then_some((WAS_DISABLED_KEY, "true")),
        moves_until.as_deref().map(|until| (MOVES_UNTIL_KEY, until)),
    ];
    let metadata = instance.metadata.iter().chain(marks.into_iter().flatten()).collect();
    Instance { enabled: false, metadata, ..instance.clone() }
}

/// Return a drained instance as its publisher registered it.
fn restored(instance: &Instance) -> Instance {
    let metadata = instance.metadata.iter().filter(|(key, _)| !key.starts_with(DRAINED_KEY)).collect();
    Instance { enabled: instance.metadata.get(WAS_DISABLED_KEY).is_none(), metadata, ..instance.clone() }
}
