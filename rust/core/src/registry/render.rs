//! Renders instance lists as JSON for clients (order and presence of the fields as recorded in protocol/answers).

use super::json::{to_text, write_bool, write_escaped, write_float, write_integer, write_string, write_utf8};
use super::key::{KeyParts, same_text};
use super::metadata::{ID_GENERATOR_KEY, Metadata};
use super::model::Instance;
use super::protect::ResponseInstance;
use super::share::Share;
use crate::limits::VIEWS_COUNT_MAX;
use std::ops::Range;

/// Number of different metadata whose text is copied for further instances of a list.
const METADATA_VARIANTS_COUNT_MAX: usize = 4;

/// The protocol that a list is written for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub enum Form {
    /// With the plain name of the service. Some clients refuse further fields.
    #[default]
    Grpc,
    /// For the client of this package, if the service has a share: also with that rule and the instances that it
    /// withholds, so that testers can reach them.
    WithShare,
    /// With the name as `group@@name`.
    Http,
    /// Version 1 of HTTP, and UDP: also with `dom` and the `valid` of each instance, which clients of Nacos 1 read.
    Version1,
}

/// Selects the instances of a response and its form.
#[derive(Debug, Clone, Copy, Default)]
pub struct View<'a> {
    /// Comma-separated clusters; blank means all. The response repeats this text.
    pub clusters: &'a str,
    /// Skip unhealthy instances.
    pub healthy_only: bool,
    /// The protocol of the response.
    pub form: Form,
}

impl View<'_> {
    /// Return the form of the rendered instances. gRPC and HTTP differ only before them.
    fn form_of_hosts(&self) -> Form {
        if self.form == Form::Http { Form::Grpc } else { self.form }
    }
}

/// The rendered `hosts` array of one view, with the fields of a share that follow it.
#[derive(Debug)]
struct Rendered {
    clusters: Box<str>,
    healthy_only: bool,
    form: Form,
    hosts: Box<[u8]>,
    is_protected: bool,
}

/// The rendered views of one service. They are valid until its instance list changes.
#[derive(Debug, Default)]
pub(super) struct Views(Vec<Rendered>);

impl Views {
    /// Return the rendered hosts and whether the list is protected.
    pub(super) fn find(&self, view: &View<'_>) -> Option<(&[u8], bool)> {
        let flags = (view.healthy_only, view.form_of_hosts());
        let mut views = self.0.iter();
        let found =
            views.find(|kept| (kept.healthy_only, kept.form) == flags && same_text(&kept.clusters, view.clusters));
        found.map(|kept| (&*kept.hosts, kept.is_protected))
    }

    /// Cache a view. If the cache is full, remove the oldest view and return the size of its hosts in bytes.
    pub(super) fn keep(&mut self, view: &View<'_>, hosts: &[u8], is_protected: bool) -> usize {
        let freed = if self.0.len() < VIEWS_COUNT_MAX { 0 } else { self.0.remove(0).hosts.len() };
        self.0.reserve_exact(1);
        let (clusters, healthy_only) = (view.clusters.into(), view.healthy_only);
        self.0.push(Rendered { clusters, healthy_only, form: view.form_of_hosts(), hosts: hosts.into(), is_protected });
        freed
    }

    /// Remove all views and return the size of their hosts in bytes.
    pub(super) fn clear(&mut self) -> usize {
        std::mem::take(&mut self.0).into_iter().map(|kept| kept.hosts.len()).sum()
    }
}

/// Append the ServiceInfo up to the value of `hosts`.
pub(super) fn write_head(out: &mut Vec<u8>, (_, group, name): KeyParts<'_>, view: &View<'_>, cache_ms: u64) {
    out.extend_from_slice(b"{\"name\":");
    if matches!(view.form, Form::Grpc | Form::WithShare) {
        write_string(out, name);
    } else {
        write_grouped(out, group, name);
    }
    if view.form == Form::Version1 {
        out.extend_from_slice(b",\"dom\":");
        write_string(out, name);
    }
    out.extend_from_slice(b",\"groupName\":");
    write_string(out, group);
    out.extend_from_slice(b",\"clusters\":");
    write_string(out, view.clusters);
    out.extend_from_slice(b",\"cacheMillis\":");
    write_integer(out, cache_ms);
    out.extend_from_slice(b",\"hosts\":");
}

/// Append the ServiceInfo after the value of `hosts`.
pub(super) fn write_tail(out: &mut Vec<u8>, last_ref_time_ms: u64, is_protected: bool) {
    out.extend_from_slice(b",\"lastRefTime\":");
    write_integer(out, last_ref_time_ms);
    // Nacos 3 writes `allIps`. Its clients take both spellings, but some of Nacos 2 need this one and refuse the other.
    out.extend_from_slice(b",\"checksum\":\"\",\"allIPs\":false,\"reachProtectionThreshold\":");
    write_bool(out, is_protected);
    out.extend_from_slice(b",\"valid\":true}");
}

/// Append the `hosts` array.
pub(super) fn write_hosts(
    out: &mut Vec<u8>,
    (_, group, name): KeyParts<'_>,
    view: &View<'_>,
    entries: &[ResponseInstance<'_>],
) {
    let mut service = Vec::with_capacity(group.len() + name.len() + 4);
    write_grouped(&mut service, group, name);
    out.push(b'[');
    // Metadata is half of the text, and most services have only a few variants of it, for example one for each zone.
    let mut written: Vec<(&Metadata, Range<usize>)> = Vec::new();
    for (at, instance) in entries.iter().map(ResponseInstance::instance).enumerate() {
        if at > 0 {
            out.push(b',');
        }
        write_fields(out, &service, instance, view.form == Form::Version1);
        let (metadata, start) = (&instance.metadata, out.len());
        if let Some((_, range)) = written.iter().find(|(other, _)| *other == metadata) {
            out.extend_from_within(range.clone());
            continue;
        }
        write_metadata(out, metadata);
        if written.len() < METADATA_VARIANTS_COUNT_MAX && !metadata.is_empty() {
            written.push((metadata, start..out.len()));
        }
    }
    out.push(b']');
}

/// Append the fields that follow `hosts` in `Form::WithShare`.
pub(super) fn write_share(out: &mut Vec<u8>, key: KeyParts<'_>, share: &Share, withheld: &[ResponseInstance<'_>]) {
    out.extend_from_slice(b",\"share\":");
    out.extend_from_slice(to_text(share).as_bytes());
    out.extend_from_slice(b",\"withheld\":");
    write_hosts(out, key, &View::default(), withheld);
}

/// Append a single instance.
pub(super) fn write_one(out: &mut Vec<u8>, (_, group, name): KeyParts<'_>, instance: &Instance) {
    let mut service = Vec::new();
    write_grouped(&mut service, group, name);
    write_fields(out, &service, instance, false);
    write_metadata(out, &instance.metadata);
}

/// Append an instance for operators: with its site, if it has one, and a mark if its owner does not answer.
pub(super) fn write_located(
    out: &mut Vec<u8>,
    key: KeyParts<'_>,
    instance: &Instance,
    site: Option<&str>,
    is_lost: bool,
) {
    write_one(out, key, instance);
    out.pop();
    if let Some(site) = site {
        out.extend_from_slice(b",\"site\":");
        write_string(out, site);
    }
    out.extend_from_slice(if is_lost { b",\"unreachable\":true}" } else { b"}" });
}

/// Append `group@@name` as a JSON string.
fn write_grouped(out: &mut Vec<u8>, group: &str, name: &str) {
    out.push(b'"');
    write_escaped(out, group);
    out.extend_from_slice(b"@@");
    write_escaped(out, name);
    out.push(b'"');
}

/// Append an instance up to its metadata. `service` is the grouped name as a JSON string.
fn write_fields(out: &mut Vec<u8>, service: &[u8], instance: &Instance, has_valid: bool) {
    out.push(b'{');
    if let Some(instance_id) = &instance.instance_id {
        out.extend_from_slice(b"\"instanceId\":");
        write_string(out, instance_id);
        out.push(b',');
    }
    out.extend_from_slice(b"\"ip\":");
    write_string(out, &instance.ip);
    out.extend_from_slice(b",\"port\":");
    write_integer(out, instance.port.into());
    out.extend_from_slice(b",\"weight\":");
    write_float(out, instance.weight);
    out.extend_from_slice(b",\"healthy\":");
    write_bool(out, instance.healthy);
    if has_valid {
        out.extend_from_slice(b",\"valid\":");
        write_bool(out, instance.healthy);
    }
    out.extend_from_slice(b",\"enabled\":");
    write_bool(out, instance.enabled);
    out.extend_from_slice(b",\"ephemeral\":");
    write_bool(out, instance.ephemeral);
    out.extend_from_slice(b",\"clusterName\":");
    write_string(out, instance.cluster.as_str());
    out.extend_from_slice(b",\"serviceName\":");
    out.extend_from_slice(service);
}

/// Append the rest of an instance: the metadata and the fields that Nacos derives from it.
fn write_metadata(out: &mut Vec<u8>, metadata: &Metadata) {
    out.extend_from_slice(b",\"metadata\":{");
    for (at, (key, value)) in metadata.iter_bytes().enumerate() {
        if at > 0 {
            out.push(b',');
        }
        write_utf8(out, key);
        out.push(b':');
        write_utf8(out, value);
    }
    out.extend_from_slice(b"},\"instanceHeartBeatInterval\":");
    write_integer(out, metadata.beat_interval_ms());
    out.extend_from_slice(b",\"instanceHeartBeatTimeOut\":");
    write_integer(out, metadata.beat_timeout_ms());
    out.extend_from_slice(b",\"ipDeleteTimeout\":");
    write_integer(out, metadata.delete_timeout_ms());
    // Nacos adds its default generator only if the metadata is empty.
    let generator = if metadata.is_empty() { Some("simple") } else { metadata.get(ID_GENERATOR_KEY) };
    if let Some(generator) = generator {
        out.extend_from_slice(b",\"instanceIdGenerator\":");
        write_string(out, generator);
    }
    out.push(b'}');
}
