//! The registry of services and instances for Python.

use std::net::IpAddr;

use nacos_core::registry::{Form, Pairs, Registry, Share, View};
use nacos_core::serve;
use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::errors;
use crate::hub::{Naming, service};

/// A service, the revision of its expired service metadata if any, and ids with revisions of its expired instance
/// metadata.
type ExpiredMetadata = ((String, String, String), Option<u64>, Vec<(String, u64)>);

type Key = (String, String, String);

#[pymethods]
impl Naming {
    #[pyo3(signature = (*, only_subscribed = false))]
    fn take_changed(&self, only_subscribed: bool) -> Vec<(String, String, String)> {
        let take = if only_subscribed { Registry::take_subscribed_changes } else { Registry::take_changed };
        let changed = self.lock().take_from_registry(Registry::has_changed, take);
        let owned = |key: &nacos_core::registry::ResourceKey| {
            (key.namespace().to_owned(), key.group().to_owned(), key.name().to_owned())
        };
        changed.iter().map(owned).collect()
    }

    fn set_pushes_lists(&self, pushes_lists: bool) {
        self.lock().set_pushes_lists(pushes_lists);
    }

    fn set_list_offset(&self, offset_ms: i64) {
        self.lock().registry_mut().set_list_offset(offset_ms);
    }

    fn count_subscriptions(&self) -> usize {
        self.lock().registry().counts().subscribers
    }

    fn repeat_lists(&self) {
        self.lock().registry_mut().repeat_lists();
    }

    fn limit_lists(&self, large_bytes: usize, message_bytes_max: usize) {
        self.lock().registry_mut().limit_lists(large_bytes, message_bytes_max);
    }

    fn measure_lists(&self, position: u32) -> Option<u32> {
        self.lock().take_from_registry(Registry::has_unmeasured_lists, |registry| registry.measure_lists(position))
    }

    fn large_lists(&self) -> Vec<(Key, usize, bool)> {
        let hub = self.lock();
        let lists = hub.registry().large_lists().map(|(key, bytes, fits)| {
            ((key.namespace().to_owned(), key.group().to_owned(), key.name().to_owned()), bytes, fits)
        });
        lists.collect()
    }

    fn open_publisher(&self) -> u64 {
        self.lock().open_local()
    }

    fn register(
        &self,
        publisher: u64,
        namespace: &str,
        group: &str,
        service: &str,
        instances: &[u8],
        now_ms: u64,
    ) -> PyResult<()> {
        let name = self::service((namespace, group, service))?;
        self.lock().register(publisher, &name, instances, now_ms).map_err(|error| errors::apply(&error))
    }

    fn check_kind(&self, namespace: &str, group: &str, service: &str, ephemeral: bool, now_ms: u64) -> PyResult<()> {
        let name = self::service((namespace, group, service))?;
        self.lock().registry().check_kind(name.key(), ephemeral, now_ms).map_err(|error| errors::kind(&error))
    }

    fn deregister(&self, publisher: u64, namespace: &str, group: &str, service: &str, now_ms: u64) -> PyResult<bool> {
        let name = self::service((namespace, group, service))?;
        Ok(self.lock().deregister(publisher, &name, now_ms))
    }

    #[pyo3(signature = (register, namespace, group, service, instance, now_ms, *, index = 0))]
    #[expect(clippy::too_many_arguments, reason = "the fields of a command, and its place in the log")]
    fn apply_persistent(
        &self,
        register: bool,
        namespace: &str,
        group: &str,
        service: &str,
        instance: &[u8],
        now_ms: u64,
        index: u64,
    ) -> PyResult<()> {
        let name = self::service((namespace, group, service))?;
        self.lock().apply_persistent(register, &name, instance, (index, now_ms)).map_err(|error| errors::apply(&error))
    }

    #[staticmethod]
    fn check_persistent(namespace: &str, group: &str, service: &str, instance: &[u8]) -> PyResult<()> {
        let name = self::service((namespace, group, service))?;
        serve::Hub::check_persistent(&name, instance).map_err(|error| errors::apply(&error))
    }

    #[pyo3(signature = (namespace, group, service, clusters, healthy_only, now_ms, *, version_1 = false, with_share = false))]
    #[expect(clippy::too_many_arguments, reason = "the parameters of a query in the protocol")]
    fn service_info<'py>(
        &self,
        py: Python<'py>,
        namespace: &str,
        group: &str,
        service: &str,
        clusters: &str,
        healthy_only: bool,
        now_ms: u64,
        version_1: bool,
        with_share: bool,
    ) -> PyResult<Bound<'py, PyBytes>> {
        let name = self::service((namespace, group, service))?;
        let mut out = Vec::new();
        let form = match (version_1, with_share) {
            (true, _) => Form::Version1,
            (_, true) => Form::WithShare,
            _ => Form::Grpc,
        };
        let view = View { clusters, healthy_only, form };
        self.lock().registry_mut().write_service_info(name.key(), &view, now_ms, &mut out);
        Ok(PyBytes::new(py, &out))
    }

    fn list_services(
        &self,
        namespace: &str,
        group: &str,
        page_no: i64,
        page_size: usize,
    ) -> PyResult<(usize, Vec<String>)> {
        let scope = service((namespace, group, "any"))?;
        let hub = self.lock();
        let (count, names) = hub.registry().list_services(scope.namespace, scope.group, page_no, page_size);
        Ok((count, names.into_iter().map(str::to_owned).collect()))
    }

    /// Return the services with a DNS name, and whether there are names below it.
    fn find_dotted(&self, namespace: &str, name: &str) -> (Vec<(String, String, String)>, bool) {
        let found = self.lock().registry().find_by_dns_name(namespace, name);
        let keys = found.services.iter().map(|key| {
            let (namespace, group, name) = key.parts();
            (namespace.to_owned(), group.to_owned(), name.to_owned())
        });
        (keys.collect(), found.is_parent_domain)
    }

    /// Choose random instances by weight. Return address, port and weight of each.
    fn sample_instances(
        &self,
        namespace: &str,
        group: &str,
        service: &str,
        version: Option<u8>,
        count: usize,
        seed: u64,
    ) -> Vec<(String, u16, f64)> {
        let drawn = self.lock().registry_mut().sample_instances((namespace, group, service), version, count, seed);
        drawn.into_iter().map(|each| (each.ip, each.port, each.weight)).collect()
    }

    fn has_address(&self, namespace: &str, group: &str, service: &str, address: IpAddr) -> bool {
        self.lock().registry_mut().has_address((namespace, group, service), address)
    }

    fn service_keys(&self, place: usize, scan_count: usize) -> (Vec<(String, String, String)>, Option<usize>) {
        let hub = self.lock();
        let (keys, next) = hub.registry().service_keys(place, scan_count);
        let owned = keys.into_iter().map(|key| {
            let (namespace, group, name) = key.parts();
            (namespace.to_owned(), group.to_owned(), name.to_owned())
        });
        (owned.collect(), next)
    }

    #[staticmethod]
    fn check_metadata_change(change: &[u8]) -> PyResult<()> {
        serve::Hub::check_metadata_change(change).map_err(|error| errors::apply(&error))
    }

    #[pyo3(signature = (namespace, group, service, change, now_ms, *, index = 0))]
    fn change_metadata(
        &self,
        namespace: &str,
        group: &str,
        service: &str,
        change: &[u8],
        now_ms: u64,
        index: u64,
    ) -> PyResult<()> {
        let name = self::service((namespace, group, service))?;
        self.lock().change_metadata(&name, change, (index, now_ms)).map_err(|error| errors::apply(&error))
    }

    fn set_wide_overlays(&self, is_wide: bool) {
        use nacos_core::limits::{METADATA_CHARACTERS_MAX as WIDE, NARROW_METADATA_CHARACTERS_MAX as NARROW};
        self.lock().registry_mut().overlay_characters_max = if is_wide { WIDE } else { NARROW };
    }

    fn set_admission(&self, metadata_characters_max: usize) {
        self.lock().set_admission(serve::Admission { metadata_characters_max });
    }

    fn check_instance(&self, namespace: &str, group: &str, service: &str, instance: &[u8]) -> PyResult<()> {
        let name = self::service((namespace, group, service))?;
        self.lock().check_instance(&name, instance).map_err(|error| errors::apply(&error))
    }

    fn expired_metadata(&self, now_ms: u64, after_ms: u64, sees_all: bool) -> Vec<ExpiredMetadata> {
        let found = self.lock().registry_mut().expired_metadata(now_ms, after_ms, sees_all);
        let owned = |(key, expiry): (nacos_core::registry::ResourceKey, nacos_core::registry::Expiry)| {
            let key = (key.namespace().to_owned(), key.group().to_owned(), key.name().to_owned());
            (key, expiry.service, expiry.instances)
        };
        found.into_iter().map(owned).collect()
    }

    fn service_detail<'py>(
        &self,
        py: Python<'py>,
        namespace: &str,
        group: &str,
        service: &str,
    ) -> PyResult<Option<Bound<'py, PyBytes>>> {
        let name = self::service((namespace, group, service))?;
        let mut out = Vec::new();
        let is_there = self.lock().registry().write_service_detail(name.key(), &mut out);
        Ok(is_there.then(|| PyBytes::new(py, &out)))
    }

    fn registered_instances<'py>(
        &self,
        py: Python<'py>,
        service: (&str, &str, &str),
        ip: &str,
        port: u16,
    ) -> PyResult<Bound<'py, PyBytes>> {
        let name = self::service(service)?;
        let mut out = Vec::new();
        self.lock().registry().write_registered(name.key(), ip, port, &mut out);
        Ok(PyBytes::new(py, &out))
    }

    fn overrides(
        &self,
        service: (String, String, String),
        instance: (String, u16, String),
    ) -> (Option<bool>, Option<f64>, std::collections::BTreeMap<String, String>) {
        self.lock().registry().overrides((&service.0, &service.1, &service.2), (&instance.0, instance.1, &instance.2))
    }

    fn all_instances<'py>(
        &self,
        py: Python<'py>,
        namespace: &str,
        group: &str,
        service: &str,
    ) -> PyResult<Bound<'py, PyBytes>> {
        let name = self::service((namespace, group, service))?;
        let mut out = Vec::new();
        self.lock().registry().write_all_instances(name.key(), &mut out);
        Ok(PyBytes::new(py, &out))
    }

    fn set_nearest(&self, minimums: Vec<(Key, u32)>) {
        let borrowed = minimums.iter().map(|(key, minimum)| ((&*key.0, &*key.1, &*key.2), *minimum));
        self.lock().registry_mut().set_nearest(borrowed);
    }

    fn set_share(&self, service: (&str, &str, &str), share: Option<(f64, Pairs)>) {
        let share = share.map(|(percent, metadata)| Share { percent, metadata });
        self.lock().registry_mut().set_share(service, share);
    }

    fn note_refused_beat(&self, service: (&str, &str, &str), address: (&str, u16), cause: &str) {
        self.lock().registry_mut().note_refused_beat(service, address, cause);
    }

    fn has_beating(&self, service: (&str, &str, &str), address: (&str, u16)) -> bool {
        self.lock().registry().has_beating(service, address)
    }

    fn expire(&self, now_ms: u64) -> (usize, usize, bool) {
        let expired = self.lock().registry_mut().expire(now_ms, true);
        (expired.unhealthy, expired.removed, expired.more)
    }

    fn clean_empty_services(&self, now_ms: u64, unchanged_for_ms: u64) -> usize {
        self.lock().registry_mut().clean_empty_services(now_ms, unchanged_for_ms)
    }

    fn service_digest<'py>(
        &self,
        py: Python<'py>,
        namespace: &str,
        group: &str,
        service: &str,
    ) -> Option<Bound<'py, PyBytes>> {
        let digest = self.lock().registry().service_digest((namespace, group, service))?;
        Some(PyBytes::new(py, &digest.to_be_bytes()))
    }
}

#[pymethods]
impl Naming {
    #[getter]
    fn has_changes(&self) -> bool {
        let hub = self.lock();
        let registry = hub.registry();
        registry.has_changed() || registry.has_presence_changes() || hub.has_new_subscribers()
    }

    fn take_presence_changes(&self) -> Vec<Key> {
        let keys = self.lock().take_from_registry(Registry::has_presence_changes, Registry::take_presence_changes);
        keys.iter().map(|key| (key.namespace().to_owned(), key.group().to_owned(), key.name().to_owned())).collect()
    }
}
