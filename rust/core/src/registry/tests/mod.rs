//! Tests of the public behaviour of the registry. Times are milliseconds of a fictional wall clock.

mod dns_names;
mod heartbeats;
mod history;
mod kinds;
mod metadata;
mod pushes;
mod reference_model;
mod responses;
mod sampling;
mod shares;
mod snapshots;
mod watching;

use super::*;

pub(super) const KEY: (&str, &str, &str) = ("public", "DEFAULT_GROUP", "orders");
pub(super) const NOW_MS: u64 = 1_795_435_036_797;

pub(super) fn registry() -> Registry {
    Registry::new([7; 16])
}

pub(super) fn instance(ip: &str, port: u16) -> Instance {
    Instance::new(ip, port)
}

pub(super) fn http_publisher(ip: &str) -> Publisher {
    Publisher::address(ip, 80, true)
}

/// Return the parsed ServiceInfo of a view.
pub(super) fn service_info(registry: &mut Registry, view: &View<'_>, now_ms: u64) -> serde_json::Value {
    let mut out = Vec::new();
    registry.write_service_info(KEY, view, now_ms, &mut out);
    serde_json::from_slice(&out).unwrap()
}

/// Return the addresses in a view, in order.
pub(super) fn shown(registry: &mut Registry, view: &View<'_>) -> Vec<String> {
    let info = service_info(registry, view, NOW_MS);
    let hosts = info["hosts"].as_array().unwrap();
    hosts.iter().map(|host| host["ip"].as_str().unwrap().to_owned()).collect()
}
