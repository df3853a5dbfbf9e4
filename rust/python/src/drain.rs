//! Drained instances, and the acknowledgements that a drain waits for.

use nacos_core::registry::{Drain, KeyParts, in_clusters};
use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::hub::{Connections, Naming};

/// Connection, client id, ip, port, agent, application, clusters.
type Subscription = (u64, String, String, u16, String, String, String);

#[pymethods]
impl Naming {
    fn set_drained(
        &self,
        service: KeyParts<'_>,
        address: (&str, u16),
        is_drained: bool,
        user: &str,
        now_ms: u64,
    ) -> bool {
        self.lock().registry_mut().set_drained(service, Drain { address, is_drained, user }, now_ms)
    }

    fn plan_drained<'py>(
        &self,
        py: Python<'py>,
        service: KeyParts<'_>,
        address: (&str, u16),
        is_drained: bool,
        user: &str,
    ) -> Option<Bound<'py, PyBytes>> {
        self.lock()
            .registry()
            .plan_drained(service, Drain { address, is_drained, user })
            .map(|json| PyBytes::new(py, &json))
    }

    fn services_at(&self, address: (&str, u16)) -> Vec<(String, String, String)> {
        let hub = self.lock();
        let keys = hub.registry().services_at(address);
        keys.map(|key| (key.namespace().into(), key.group().into(), key.name().into())).collect()
    }

    fn drain_state(&self, service: KeyParts<'_>, address: (&str, u16)) -> (Vec<String>, bool, bool) {
        let state = self.lock().registry().drain_state(service, address);
        (state.clusters, state.is_listed, state.is_drained)
    }

    fn subscriptions(&self, service: KeyParts<'_>) -> Vec<Subscription> {
        let hub = self.lock();
        let rows = hub.service_subscribers(service).into_iter().map(|one| {
            let [id, ip, agent, app, clusters] =
                [one.client_id, one.ip, one.agent, one.app, one.clusters].map(Into::into);
            (one.connection, id, ip, one.port, agent, app, clusters)
        });
        rows.collect()
    }

    #[staticmethod]
    fn in_clusters(cluster: &str, clusters: &str) -> bool {
        in_clusters(cluster, clusters)
    }
}

#[pymethods]
impl Connections {
    fn watch_receipts(&self, service: KeyParts<'_>) -> u64 {
        self.0.each().map(|mut hub| hub.watch_receipts(service)).max().unwrap_or(0)
    }

    fn unwatch_receipts(&self, service: KeyParts<'_>) {
        self.0.each().for_each(|mut hub| hub.unwatch_receipts(service));
    }

    fn receipts_after(&self, service: KeyParts<'_>, request_id: u64) -> Vec<u64> {
        self.0.each().flat_map(|hub| hub.receipts_after(service, request_id)).collect()
    }
}
