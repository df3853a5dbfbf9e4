//! Configs and their history for Python.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use nacos_core::configs::{
    self, ATTRIBUTES, Chain, Change, Config, Event, Published, Removal, RollbackRefused, RolledBack, StoredConfig,
};
use nacos_core::registry::ResourceKey;
use nacos_core::replication::read_publication;
use pyo3::exceptions::{PyTypeError, PyValueError};
use pyo3::prelude::*;
use pyo3::pybacked::PyBackedStr;
use pyo3::types::{PyBytes, PyDict, PyFrozenSet, PyList, PySet, PyString};

use crate::finished::GivenFilling;
use crate::grays::{Outcome, SpecParts, spec_parts};
use crate::hub::Configs;
use crate::quotas;
use crate::runs::EntryRun;

/// Namespace, group and data id, in the memory of their Python strings.
type SharedKey = (PyBackedStr, PyBackedStr, PyBackedStr);

/// One version of a config. It shares its data with the store; a text is copied when Python reads it.
#[pyclass(frozen, module = "nacos_core._core")]
#[derive(Debug)]
pub struct ConfigView {
    key: ResourceKey,
    config: Arc<StoredConfig>,
    /// Of its event, if it is an old version.
    chain: Chain,
}

impl ConfigView {
    pub fn new(key: &ResourceKey, config: &Arc<StoredConfig>) -> Self {
        Self { key: key.clone(), config: Arc::clone(config), chain: Chain::default() }
    }

    fn unpack(&self) -> PyResult<Bytes> {
        let damaged = || PyValueError::new_err(format!("an old version of {} is damaged", self.key.name()));
        self.chain.unpack(&self.config).ok_or_else(damaged)
    }
}

#[pymethods]
impl ConfigView {
    fn __repr__(&self) -> String {
        let (namespace, group, data_id) = self.key.parts();
        let (kind, md5) = (&self.config.kind, self.config.md5());
        format!("Config(data_id='{data_id}', group='{group}', namespace='{namespace}', type='{kind}', md5='{md5}')")
    }

    #[getter]
    fn namespace(&self) -> &str {
        self.key.parts().0
    }

    #[getter]
    fn group(&self) -> &str {
        self.key.parts().1
    }

    #[getter]
    fn data_id(&self) -> &str {
        self.key.parts().2
    }

    #[getter]
    fn id(&self) -> u64 {
        self.config.id()
    }

    #[getter]
    fn content<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyBytes>> {
        Ok(PyBytes::new(py, &self.unpack()?))
    }

    #[getter]
    fn text<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyString>> {
        let content = self.unpack()?;
        let text = std::str::from_utf8(&content).map_err(|error| PyValueError::new_err(error.to_string()))?;
        Ok(PyString::new(py, text))
    }

    #[getter]
    fn md5(&self) -> &str {
        self.config.md5()
    }

    #[getter]
    fn r#type(&self) -> &str {
        &self.config.kind
    }

    #[getter]
    fn created_ms(&self) -> u64 {
        self.config.created_ms
    }

    #[getter]
    fn last_modified_ms(&self) -> u64 {
        self.config.modified_ms
    }

    /// Return False: only clients have outdated versions. Their configurations have the same attribute.
    #[getter]
    #[expect(clippy::unused_self, reason = "Python reads it from an object")]
    fn is_stale(&self) -> bool {
        false
    }

    #[getter]
    fn encrypted_data_key(&self) -> &str {
        &self.config.encrypted_data_key
    }

    #[getter]
    fn application(&self) -> &str {
        &self.config.app_name
    }

    /// Return the attribute as the API has it: "true" for a template.
    #[getter]
    fn values(&self) -> Option<&'static str> {
        self.config.is_template.then_some("true")
    }

    fn attributes(&self) -> BTreeMap<&'static str, Option<&str>> {
        let texts = ATTRIBUTES.iter().map(|attribute| (attribute.name, (attribute.get)(&self.config)));
        texts.chain([("application", Some(&*self.config.app_name)), ("values", self.values())]).collect()
    }
}

/// Define getters of optional texts: name in Python, and field.
macro_rules! text_getters {
    ($($name:ident: $field:ident),*) => {
        #[pymethods]
        impl ConfigView {
            $(#[getter]
            fn $name(&self) -> Option<&str> {
                self.config.$field.as_deref()
            })*
        }
    };
}

text_getters!(description: description, tags: tags, r#use: usage, effect: effect, schema: schema);
text_getters!(source_user: create_user, source_ip: create_ip);

/// One event in the history of a config.
#[pyclass(frozen, module = "nacos_core._core")]
#[derive(Debug)]
pub struct HistoryEvent {
    key: ResourceKey,
    event: Event,
    chain: Chain,
}

impl HistoryEvent {
    fn new(configs: &configs::Configs, key: &ResourceKey, event: &Event) -> Self {
        Self { key: key.clone(), event: event.clone(), chain: configs.chain(key.parts(), event) }
    }

    fn view(&self, version: &Arc<StoredConfig>) -> ConfigView {
        ConfigView { chain: self.chain.clone(), ..ConfigView::new(&self.key, version) }
    }
}

#[pymethods]
impl HistoryEvent {
    #[getter]
    fn id(&self) -> u64 {
        self.event.id
    }

    #[getter]
    fn namespace(&self) -> &str {
        self.key.namespace()
    }

    #[getter]
    fn group(&self) -> &str {
        self.key.group()
    }

    #[getter]
    fn data_id(&self) -> &str {
        self.key.name()
    }

    #[getter]
    fn operation(&self) -> &'static str {
        self.event.operation()
    }

    #[getter]
    fn stamped_ms(&self) -> u64 {
        self.event.stamped_ms()
    }

    #[getter]
    fn source_user(&self) -> Option<&str> {
        self.event.source_user()
    }

    #[getter]
    fn source_ip(&self) -> Option<&str> {
        self.event.source_ip()
    }

    #[getter]
    fn message(&self) -> &str {
        self.event.message.as_deref().map_or("", String::as_str)
    }

    #[getter]
    fn config(&self) -> ConfigView {
        self.view(self.event.config())
    }

    #[getter]
    fn gray(&self) -> Option<SpecParts> {
        self.event.gray.as_deref().map(spec_parts)
    }

    #[getter]
    fn updated(&self) -> Option<ConfigView> {
        match &self.event.change {
            Change::Inserted(config) | Change::Updated(_, config) => Some(self.view(config)),
            Change::Removed(..) => None,
        }
    }
}

/// Return the md5 of a publication, or the code and the text of an error.
fn outcome<'py>(py: Python<'py>, published: &Published) -> PyResult<Bound<'py, PyAny>> {
    let (code, text) = match published {
        Published::Stored { config, .. } => return Ok(PyString::new(py, config.md5()).into_any()),
        Published::Exists => ("exists", String::new()),
        Published::Md5Mismatch => ("cas", String::new()),
        Published::OverQuota(over) => (quotas::kind_of(over), over.to_string()),
    };
    Ok(PyList::new(py, [code, &text])?.into_any())
}

fn has_changed(published: &Published) -> bool {
    matches!(published, Published::Stored { changed: true, .. })
}

#[pymethods]
impl Configs {
    #[pyo3(signature = (namespace, group, data_id, content, *, r#type, now_ms, **attributes))]
    #[expect(clippy::too_many_arguments, reason = "the key, and the attributes of a config")]
    fn put(
        &self,
        py: Python<'_>,
        namespace: &str,
        group: &str,
        data_id: &str,
        content: &[u8],
        r#type: &str,
        now_ms: u64,
        attributes: Option<Bound<'_, PyDict>>,
    ) -> PyResult<String> {
        let attributes = attributes.unwrap_or_else(|| PyDict::new(py));
        let text = |name: &str| -> PyResult<Option<Box<str>>> {
            let value: Option<String> = attributes.call_method1("pop", (name, py.None()))?.extract()?;
            Ok(value.map(Into::into))
        };
        let mut config = Config {
            content: Bytes::copy_from_slice(content),
            kind: r#type.into(),
            encrypted_data_key: text("encrypted_data_key")?.unwrap_or_default(),
            app_name: text("application")?.unwrap_or_default(),
            create_user: text("source_user")?,
            create_ip: text("source_ip")?,
            // The store keeps the creation time of an existing config.
            created_ms: now_ms,
            modified_ms: now_ms,
            ..Config::default()
        };
        for attribute in &ATTRIBUTES {
            (attribute.set)(&mut config, text(attribute.name)?);
        }
        if !attributes.is_empty() {
            return Err(PyTypeError::new_err(format!("unknown attributes: {}", attributes.keys())));
        }
        Ok(self.lock().configs_mut().put((namespace, group, data_id), config).as_str().to_owned())
    }

    fn kept_schema(&self, namespace: &str, group: &str, data_id: &str, r#type: &str) -> Option<(String, String)> {
        let hub = self.lock();
        let (kind, schema) = hub.configs().kept_schema((namespace, group, data_id), r#type)?;
        Some((kind.to_owned(), schema.to_owned()))
    }

    /// Apply the publication of a command. Return its outcome, and whether it changed the content. With a filling, its
    /// content is a template.
    #[pyo3(signature = (now_ms, command, filling = None))]
    fn publish<'py>(
        &self,
        py: Python<'py>,
        now_ms: u64,
        command: &[u8],
        filling: Option<GivenFilling>,
    ) -> PyResult<(Bound<'py, PyAny>, bool)> {
        let mut publication =
            read_publication(command, now_ms).ok_or_else(|| PyValueError::new_err("not a publication"))?;
        publication.config.is_template = filling.is_some();
        let key = publication.key;
        let mut hub = self.lock();
        let published = hub.configs_mut().publish(publication);
        let filling = filling.filter(|_| published.stored().is_some());
        let is_filled = filling.is_some_and(|filling| filling.store(hub.configs_mut(), key, "", now_ms));
        drop(hub);
        Ok((outcome(py, &published)?, is_filled || has_changed(&published)))
    }

    /// Apply the publications from a position of a run up to the next other command. Return the outcome of each, and
    /// the keys of those that changed a content. A publication into a namespace of `stop_at` ends the run too, and so
    /// does one whose stored version is not plain. `shift_ms` is added to the stamps.
    #[pyo3(signature = (run, first, *, group = None, stop_at = None, shift_ms = 0))]
    fn publish_run<'py>(
        &self,
        py: Python<'py>,
        run: &Bound<'py, EntryRun>,
        first: usize,
        group: Option<&str>,
        stop_at: Option<&Bound<'py, PyFrozenSet>>,
        shift_ms: i64,
    ) -> PyResult<(Bound<'py, PyList>, Bound<'py, PyList>)> {
        let stop_at = stop_at.filter(|namespaces| !namespaces.is_empty());
        let run = &run.get().0;
        let (mut published, mut changed) = (Vec::new(), Vec::new());
        let mut hub = self.lock();
        for (at, write) in run.writes().iter().enumerate().skip(first) {
            let now_ms = write.stamped_ms.saturating_add_signed(shift_ms);
            let Some(publication) = read_publication(run.command(at).1, now_ms) else { break };
            let key = publication.key;
            let is_protected = stop_at.is_some_and(|namespaces| namespaces.contains(key.0).unwrap_or(true));
            if is_protected || hub.configs().get(key).is_some_and(|stored| !stored.is_plain()) {
                break;
            }
            let one = hub.configs_mut().publish(publication);
            if has_changed(&one) && group.is_none_or(|group| key.1 == group) {
                changed.push(key);
            }
            published.push(one);
        }
        drop(hub);
        StoredConfig::hash_all(published.iter().filter_map(Published::stored));
        let outcomes: PyResult<Vec<_>> = published.iter().map(|one| outcome(py, one)).collect();
        Ok((PyList::new(py, outcomes?)?, PyList::new(py, changed)?))
    }

    fn get(&self, namespace: &str, group: &str, data_id: &str) -> Option<ConfigView> {
        let key = (namespace, group, data_id);
        let config = self.lock().configs().get_shared(key)?;
        Some(ConfigView { key: ResourceKey::new(key), config, chain: Chain::default() })
    }

    #[pyo3(signature = (namespace, group, data_id, *, now_ms, source_user = None, source_ip = None))]
    fn remove(
        &self,
        namespace: &str,
        group: &str,
        data_id: &str,
        now_ms: u64,
        source_user: Option<String>,
        source_ip: Option<String>,
    ) -> bool {
        let (source_user, source_ip) = (source_user.map(Into::into), source_ip.map(Into::into));
        let removal = Removal { source_user, source_ip, stamped_ms: now_ms };
        self.lock().configs_mut().remove((namespace, group, data_id), removal).is_some()
    }

    fn withhold(&self, keys: Vec<SharedKey>, index: u64) {
        let mut hub = self.lock();
        for (namespace, group, data_id) in &keys {
            hub.configs_mut().withhold((namespace, group, data_id), index);
        }
    }

    fn select_listened(&self, keys: Vec<SharedKey>) -> Vec<SharedKey> {
        let hub = self.lock();
        let is_listened = |(namespace, group, data_id): &SharedKey| {
            let (configs, key) = (hub.configs(), (&**namespace, &**group, &**data_id));
            configs.listeners(key).next().is_some() || !configs.watchers(key).is_empty()
        };
        keys.into_iter().filter(is_listened).collect()
    }

    fn withhold_new_changes(&self) {
        self.lock().configs_mut().withhold_new_changes();
    }

    fn release(&self, index: u64) {
        self.lock().configs_mut().release(index);
    }

    fn md5(&self, namespace: &str, group: &str, data_id: &str) -> String {
        self.lock().configs().md5_of((namespace, group, data_id)).to_owned()
    }

    #[pyo3(signature = (namespace = None))]
    fn count(&self, namespace: Option<&str>) -> usize {
        let hub = self.lock();
        namespace.map_or_else(|| hub.configs().len(), |namespace| hub.configs().count_in(namespace))
    }

    fn history(
        &self,
        namespace: &str,
        group: &str,
        data_id: &str,
        skip_count: usize,
        count: usize,
    ) -> (usize, Vec<HistoryEvent>) {
        let key = ResourceKey::new((namespace, group, data_id));
        let hub = self.lock();
        let events = hub.configs().history(key.parts());
        let page = events.iter().rev().skip(skip_count).take(count);
        (events.len(), page.map(|event| HistoryEvent::new(hub.configs(), &key, event)).collect())
    }

    fn history_event(&self, id: u64) -> Option<HistoryEvent> {
        let hub = self.lock();
        let (key, event) = hub.configs().event(id)?;
        Some(HistoryEvent::new(hub.configs(), key, event))
    }

    fn history_event_before(&self, namespace: &str, group: &str, data_id: &str, id: u64) -> Option<HistoryEvent> {
        let key = ResourceKey::new((namespace, group, data_id));
        let hub = self.lock();
        Some(HistoryEvent::new(hub.configs(), &key, hub.configs().event_before(key.parts(), id)?))
    }

    fn events_before(&self, id: u64, count: usize) -> Vec<HistoryEvent> {
        let hub = self.lock();
        let configs = hub.configs();
        configs.events_before(id, count).map(|(key, event)| HistoryEvent::new(configs, key, event)).collect()
    }

    fn skip_events(&self, last_id: u64, namespaces: &Bound<'_, PySet>, count_max: usize) -> PyResult<u64> {
        let hub = self.lock();
        let mut skipped = None;
        for (count, (id, key)) in hub.configs().keys_before(last_id.saturating_add(1)).enumerate() {
            if count >= count_max || (skipped != Some(key.namespace()) && !namespaces.contains(key.namespace())?) {
                return Ok(id);
            }
            skipped = Some(key.namespace());
        }
        Ok(0)
    }

    fn make_history_last(&self) {
        self.lock().configs_mut().make_history_last();
    }

    fn forget_events<'py>(&self, py: Python<'py>, ids: Vec<u64>) -> PyResult<Bound<'py, PyList>> {
        let forgotten = self.lock().configs_mut().forget_events(&ids);
        PyList::new(py, forgotten.iter().map(|((key, user), latest_ms)| (key.parts(), user, latest_ms)))
    }

    #[getter]
    fn last_event_id(&self) -> u64 {
        self.lock().configs().last_event_id()
    }

    fn reserve_id(&self) -> u64 {
        self.lock().configs_mut().reserve_id()
    }

    fn skip_ids(&self, last_id: u64) {
        self.lock().configs_mut().skip_ids(last_id);
    }

    fn annotate(&self, after_id: u64, message: &str) {
        self.lock().configs_mut().annotate(after_id, message);
    }

    fn history_size(&self) -> (usize, usize) {
        self.lock().configs().history_size()
    }

    fn count_old_history(&self, before_ms: u64, keep_count: usize, after_id: u64, scan_count: usize) -> (usize, u64) {
        self.lock().configs().count_old_history(before_ms, keep_count, after_id, scan_count)
    }

    fn trim_history(&self, before_ms: u64, keep_count: usize, after_id: u64, scan_count: usize) -> u64 {
        self.lock().configs_mut().trim_history(before_ms, keep_count, after_id, scan_count)
    }

    #[pyo3(signature = (namespace, group, data_id, *, description, tags, now_ms, source_user = None, source_ip = None))]
    #[expect(clippy::too_many_arguments, reason = "the attributes, and user, ip and time of the change")]
    fn describe(
        &self,
        namespace: &str,
        group: &str,
        data_id: &str,
        description: Option<&str>,
        tags: Option<&str>,
        now_ms: u64,
        source_user: Option<String>,
        source_ip: Option<String>,
    ) -> bool {
        let (source_user, source_ip) = (source_user.map(Into::into), source_ip.map(Into::into));
        let by = Removal { source_user, source_ip, stamped_ms: now_ms };
        self.lock().configs_mut().describe((namespace, group, data_id), description, tags, by)
    }

    #[pyo3(signature = (namespace, group, data_id, event_id, *, now_ms, source_user = None, source_ip = None, filling = None))]
    #[expect(clippy::too_many_arguments, reason = "the event, and user, ip and time of the change")]
    fn roll_back(
        &self,
        namespace: &str,
        group: &str,
        data_id: &str,
        event_id: u64,
        now_ms: u64,
        source_user: Option<String>,
        source_ip: Option<String>,
        filling: Option<GivenFilling>,
    ) -> PyResult<(Option<Outcome>, bool)> {
        let (source_user, source_ip) = (source_user.map(Into::into), source_ip.map(Into::into));
        let by = Removal { source_user, source_ip, stamped_ms: now_ms };
        let (key, mut hub) = ((namespace, group, data_id), self.lock());
        match hub.configs_mut().roll_back(key, event_id, by) {
            Ok(RolledBack::Stored { md5, changed }) => {
                let is_filled = filling.is_some_and(|filling| filling.store(hub.configs_mut(), key, "", now_ms));
                Ok((Some(Outcome::Md5(md5.as_str().to_owned())), is_filled || changed))
            }
            Ok(RolledBack::Removed { changed }) => Ok((None, changed)),
            Err(RollbackRefused::OverQuota(over)) => {
                Ok((Some(Outcome::Refused(vec![quotas::kind_of(&over).to_owned(), over.to_string()])), false))
            }
            Err(refused) => Err(PyValueError::new_err(refused.to_string())),
        }
    }
}
