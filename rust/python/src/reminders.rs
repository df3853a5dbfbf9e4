//! Reminders of listeners for Python, and the clients that are behind.

use nacos_core::registry::KeyParts;
use pyo3::prelude::*;
use pyo3::pybacked::PyBackedStr;

use crate::hub::Connections;

type Key = (String, String, String);
/// Client id, kind, key, whether the client may read it, and whether it acknowledges its pushes.
type Straggler = (String, &'static str, Key, bool, bool);

fn owned((namespace, group, name): KeyParts<'_>) -> Key {
    (namespace.to_owned(), group.to_owned(), name.to_owned())
}

#[pymethods]
impl Connections {
    fn await_reports(&self, namespace: &str, group: &str, data_id: &str) {
        self.lock().configs_mut().await_reports((namespace, group, data_id));
    }

    #[pyo3(signature = (now_ms, *, elapsed_ms, pauses_ms, count_max))]
    fn remind(&self, now_ms: u64, elapsed_ms: u64, pauses_ms: Vec<u64>, count_max: usize) -> (usize, bool) {
        let (due, has_more) = self.lock().configs_mut().take_due_reminders(&pauses_ms, count_max, elapsed_ms);
        if !due.is_empty() {
            self.0.each().for_each(|mut hub| hub.remind(&due, now_ms));
        }
        (due.len(), has_more)
    }

    #[pyo3(signature = (namespace, *, since_ms, count_max))]
    fn stragglers(&self, namespace: &str, since_ms: u64, count_max: usize) -> Vec<Straggler> {
        let mut rows = Vec::new();
        for hub in self.0.each() {
            let found = hub.stragglers(since_ms).filter(|it| namespace.is_empty() || it.key.namespace() == namespace);
            for it in found.take(count_max - rows.len()) {
                let client_id = it.client.connection_id.to_string();
                rows.push((client_id, it.kind.name(), owned(it.key.parts()), it.may_read, it.has_acknowledged));
            }
        }
        rows
    }

    fn may_read_config(&self, connection: u64, namespace: &str, group: &str, data_id: &str) -> bool {
        self.lock().may_read_config(connection, (namespace, group, data_id))
    }

    fn count_listened(&self, connection: u64) -> usize {
        self.lock().configs().listener_count_of(connection)
    }

    fn select_unlistened(&self, connection: u64, keys: Vec<(PyBackedStr, PyBackedStr, PyBackedStr)>) -> Vec<Key> {
        let hub = self.lock();
        let keys = keys.iter().map(|(namespace, group, data_id)| (&**namespace, &**group, &**data_id));
        let unlistened = keys.filter(|key| hub.configs().listener_tenant(connection, *key).is_none());
        unlistened.filter(|key| hub.may_read_config(connection, *key)).map(owned).collect()
    }

    fn has_asked(&self, connection: u64) -> bool {
        self.lock().has_asked(connection)
    }

    fn adopt_listener(&self, connection: u64, namespace: &str, group: &str, data_id: &str, tenant: &str) {
        self.lock().adopt_listener(connection, (namespace, group, data_id), tenant);
    }

    fn config_keys(&self, namespace: &str, count: usize) -> Vec<Key> {
        self.lock().configs().keys_in(namespace, count).map(owned).collect()
    }
}
