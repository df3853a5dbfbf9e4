//! The history of instances and the callers of services for Python. Answers are JSON, as members send them.

use std::collections::BTreeSet;

use nacos_core::registry::ResourceKey;
use nacos_core::registry::history::EventFilter;
use nacos_core::registry::json::to_text;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::hub::History;

type Key = (String, String, String);

fn parts(key: &Key) -> (&str, &str, &str) {
    (&key.0, &key.1, &key.2)
}

fn owned(key: &ResourceKey) -> Key {
    (key.namespace().to_owned(), key.group().to_owned(), key.name().to_owned())
}

#[pymethods]
impl History {
    fn load(&self, batch: &[u8]) -> PyResult<()> {
        self.lock().registry_mut().history_mut().load(batch).map_err(|error| PyValueError::new_err(error.to_string()))
    }

    fn begin(&self, now_ms: u64) {
        self.lock().registry_mut().history_mut().begin(now_ms);
    }

    fn note_loss(&self, now_ms: u64) {
        self.lock().registry_mut().history_mut().note_loss(now_ms);
    }

    fn save<'py>(&self, py: Python<'py>) -> Bound<'py, PyBytes> {
        PyBytes::new(py, &self.lock().registry().history().save())
    }

    fn take_unsaved<'py>(&self, py: Python<'py>, count_max: usize) -> Option<(Bound<'py, PyBytes>, String)> {
        let mut hub = self.lock();
        let history = hub.registry_mut().history_mut();
        let departures = to_text(&history.new_departures(count_max));
        history.take_unsaved().map(|batch| (PyBytes::new(py, &batch), departures))
    }

    fn set_operator(&self, operator: Option<&str>) {
        self.lock().registry_mut().set_operator(operator);
    }

    fn events(&self, service: Key, ip: Option<&str>, port: Option<u16>, since_ms: u64, count_max: usize) -> String {
        let filter = EventFilter { ip, port, since_ms, count_max };
        to_text(&self.lock().registry().history().find(parts(&service), filter))
    }

    #[pyo3(signature = (since_ms, count_max, *, only_idle))]
    fn departures(&self, since_ms: u64, count_max: usize, only_idle: bool) -> String {
        let hub = self.lock();
        let registry = hub.registry();
        to_text(&registry.history().departures(since_ms, count_max, |key| !only_idle || !registry.is_serving(key)))
    }

    fn activities(&self, since_ms: u64) -> String {
        to_text(&self.lock().registry().history().activities(since_ms))
    }

    fn settle_departures(&self, now_ms: u64) {
        self.lock().registry_mut().settle_departures(now_ms);
    }

    fn note_sightings(&self, place: u64, count: usize, now_ms: u64) -> Option<u64> {
        self.lock().note_sightings(place, count, now_ms)
    }

    fn neighbours(&self, service: Key, now_ms: u64) -> String {
        to_text(&self.lock().neighbours(parts(&service), now_ms))
    }

    fn has_subscribers(&self, service: Key) -> bool {
        self.lock().registry().subscribers(parts(&service)).next().is_some()
    }

    fn registering_subscribers(&self, service: Key) -> Vec<(String, Key)> {
        self.lock().registering_subscribers(parts(&service)).map(|(id, key)| (id.to_owned(), owned(key))).collect()
    }

    fn configs_of_service(&self, service: Key, ips: BTreeSet<String>) -> Vec<Key> {
        self.lock().configs_of_service(parts(&service), &ips).iter().map(owned).collect()
    }
}
