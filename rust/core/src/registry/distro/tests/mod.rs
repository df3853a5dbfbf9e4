//! Tests of the replication with two or three registries that exchange batches.

mod awareness;
mod conflicts;
mod drain;
mod invalid_input;
mod invariants;
mod moves;
mod repair;
mod simulation;
mod sites;
mod standalone;
mod takeover;
mod versions;
mod visibility;

use super::*;
use crate::registry::tests::{KEY, NOW_MS, instance, service_info};
use crate::registry::{Instance, Publisher, View};

/// No limit for the size of a batch.
const ALL: usize = usize::MAX;

/// Return the registry of a node in its first incarnation.
fn node(id: &str) -> Registry {
    node_incarnation(id, 1)
}

fn node_incarnation(id: &str, incarnation: u64) -> Registry {
    let mut registry = Registry::new([7; 16]);
    registry.distro_open(id, incarnation).unwrap();
    registry
}

/// Register one instance over a connection.
fn register(registry: &mut Registry, connection: u64, ip: &str, now_ms: u64) {
    registry.publish(&Publisher::Connection(connection), KEY, vec![instance(ip, 80)], now_ms).unwrap();
}

/// Register an address with heartbeats.
fn register_address(registry: &mut Registry, ip: &str, now_ms: u64) {
    registry.publish(&Publisher::address(ip, 80, true), KEY, vec![instance(ip, 80)], now_ms).unwrap();
}

fn changes(from: &mut Registry) -> Vec<u8> {
    from.distro_take_changes(ALL).expect("there are changes")
}

/// Send the changes of one node to the other.
fn replicate(from: &mut Registry, to: &mut Registry, now_ms: u64) -> Applied {
    to.distro_apply(&changes(from), now_ms).unwrap()
}

/// Return the addresses of the instance list, sorted.
fn listed_ips(registry: &mut Registry) -> Vec<String> {
    let info = service_info(registry, &View::default(), NOW_MS);
    let mut listed_ips: Vec<_> =
        info["hosts"].as_array().unwrap().iter().map(|host| host["ip"].as_str().unwrap().to_owned()).collect();
    listed_ips.sort();
    listed_ips
}

/// Return the totals of an owner: records, instances, digest.
fn owner_totals(registry: &Registry, owner: (&str, u64)) -> (usize, usize, u128) {
    let owners = registry.distro_owners();
    let found = owners.iter().find(|view| (&*view.node_id, view.incarnation) == owner);
    found.map_or((0, 0, 0), |view| (view.records, view.instances, view.digest))
}

/// Return the totals of all owners with records, sorted.
fn all_owner_totals(registry: &Registry) -> Vec<(Box<str>, u64, usize, usize, u128)> {
    let owners = registry.distro_owners().into_iter().filter(|view| view.records > 0);
    let mut all: Vec<_> =
        owners.map(|view| (view.node_id, view.incarnation, view.records, view.instances, view.digest)).collect();
    all.sort();
    all
}

/// Compare the records of `owner` with the copy on `to`, as nodes do it, and repair the copy. Return the number of
/// transferred bytes.
fn repair(owner: &mut Registry, name: (&str, u64), to: &mut Registry, now_ms: u64) -> usize {
    compare(owner, name, to, now_ms, true)
}

/// Compare the records of a third node, which may have disappeared. Each of the two nodes may have records that the
/// other lacks.
fn compare_other_owner(from: &mut Registry, name: (&str, u64), to: &mut Registry, now_ms: u64) {
    compare(from, name, to, now_ms, false);
}

fn compare(owner: &mut Registry, name: (&str, u64), to: &mut Registry, now_ms: u64, is_owner: bool) -> usize {
    let mut bytes = 0;
    let different = |one: &[u8], other: &[u8]| -> Vec<usize> {
        let pairs = one.chunks(16).zip(other.chunks(16));
        pairs.enumerate().filter(|(_, (one, other))| one != other).map(|(at, _)| at).collect()
    };
    let (theirs, ours) = (owner.distro_digests(name, None).unwrap(), to.distro_digests(name, None).unwrap());
    bytes += theirs.len();
    let mut leaves = Vec::new();
    for node in different(&theirs, &ours) {
        let theirs = owner.distro_digests(name, Some(node)).unwrap();
        bytes += theirs.len();
        let ours = to.distro_digests(name, Some(node)).unwrap();
        leaves.extend(different(&theirs, &ours).into_iter().map(|leaf| node * 64 + leaf));
    }
    let versions = owner.distro_versions(name, &leaves).unwrap();
    let found = to.distro_differences(name, &leaves, &versions).unwrap();
    let records = owner.distro_records(name, &found.wanted).unwrap();
    bytes += versions.len() + found.wanted.len() + records.len();
    let applied = to.distro_apply(&records, now_ms).unwrap();
    if !applied.ours.is_empty() {
        owner.distro_apply(&applied.ours, now_ms).unwrap();
    }
    if is_owner {
        to.distro_drop_surplus(name, &leaves, &versions, now_ms).unwrap();
    }
    bytes
}
