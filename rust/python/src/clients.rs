//! Clients, missed beats and health-checked instances for operators.

use nacos_core::configs::{ClientContext, Rule};
use nacos_core::registry::{CheckedInstance, ClientTiming};
use nacos_core::serve::{ClientRow, PublishedRow, PublisherRow, SubscribedRow};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::hub::{Configs, Naming, service};

/// Client id, ip, port, agent, application, clusters.
type SubscriberRow = (String, String, u16, String, String, String);
/// Namespace, group, data id, number of listeners, number of those without the current version.
type CountRow = (String, String, String, usize, usize);

#[pymethods]
impl Naming {
    fn client_ids(&self, place: u64) -> (Vec<String>, Option<u64>) {
        self.lock().client_ids(place)
    }

    fn connected_clients(&self, place: u64) -> (Vec<ClientRow>, Option<u64>) {
        self.lock().connected_clients(place)
    }

    fn service_names(&self, py: Python<'_>, namespace: Option<&str>, part: &str) -> Vec<(String, String)> {
        py.detach(|| {
            let hub = self.lock();
            let found = hub.registry().service_names(namespace, part);
            found.into_iter().map(|(namespace, name)| (namespace.to_owned(), name)).collect()
        })
    }

    fn responsible_counts(&self, py: Python<'_>) -> (usize, usize) {
        py.detach(|| self.lock().registry().responsible_counts())
    }

    fn client_summary<'py>(&self, py: Python<'py>, client_id: &str) -> Option<Bound<'py, PyBytes>> {
        self.lock().client_summary(client_id).map(|summary| PyBytes::new(py, &summary.to_json()))
    }

    fn client_published(&self, client_id: &str) -> Option<Vec<PublishedRow>> {
        self.lock().client_published(client_id)
    }

    fn client_subscribed(&self, client_id: &str) -> Option<Vec<SubscribedRow>> {
        self.lock().client_subscribed(client_id)
    }

    fn client_listened(&self, client_id: &str) -> Option<Vec<SubscribedRow>> {
        self.lock().client_listened(client_id)
    }

    fn publishers(&self, namespace: &str, group: &str, service: &str) -> PyResult<Vec<PublisherRow>> {
        let name = self::service((namespace, group, service))?;
        Ok(self.lock().service_publishers(name.key()))
    }

    fn subscribers(&self, namespace: &str, group: &str, service: &str) -> PyResult<Vec<SubscriberRow>> {
        let name = self::service((namespace, group, service))?;
        let hub = self.lock();
        let rows = hub.service_subscribers(name.key()).into_iter().map(|one| {
            let [id, ip, agent, app, clusters] =
                [one.client_id, one.ip, one.agent, one.app, one.clusters].map(Into::into);
            (id, ip, one.port, agent, app, clusters)
        });
        Ok(rows.collect())
    }

    fn checked_instances<'py>(
        &self,
        py: Python<'py>,
        place: usize,
        scan_count: usize,
    ) -> (Bound<'py, PyBytes>, Option<usize>) {
        let hub = self.lock();
        let (found, next) = hub.registry().checked_instances(place, scan_count);
        (PyBytes::new(py, &CheckedInstance::list_to_json(&found)), next)
    }

    fn missed_beats<'py>(
        &self,
        py: Python<'py>,
        now_ms: u64,
        within_ms: u64,
        show_count: usize,
    ) -> Bound<'py, PyBytes> {
        let silence = self.lock().registry().missed_beats(now_ms, within_ms, show_count);
        PyBytes::new(py, &silence.to_json())
    }

    fn clock_stepped(&self, by_ms: i64) {
        self.0.clock_stepped(by_ms);
    }

    #[pyo3(signature = (*, light_beat, ephemeral_default, beat_interval_ms, cache_ms))]
    fn set_client_timing(&self, light_beat: bool, ephemeral_default: bool, beat_interval_ms: u64, cache_ms: u64) {
        self.lock().set_client_timing(light_beat, ephemeral_default, ClientTiming { cache_ms, beat_interval_ms });
    }
}

#[pymethods]
impl Configs {
    fn listeners(&self, namespace: &str, group: &str, data_id: &str) -> Vec<(String, String)> {
        self.lock().config_listeners((namespace, group, data_id))
    }

    fn listened_from(&self, ip: &str) -> Vec<SubscribedRow> {
        self.lock().config_listened(ip)
    }

    #[pyo3(signature = (namespace, group, data_id, *, rule = None, polls = Vec::new()))]
    fn deliveries<'py>(
        &self,
        py: Python<'py>,
        namespace: &str,
        group: &str,
        data_id: &str,
        rule: Option<(String, String)>,
        polls: Vec<(String, Option<String>, String)>,
    ) -> PyResult<Bound<'py, PyBytes>> {
        let rule = rule.map(|(kind, text)| Rule::parse(&kind, &text)).transpose();
        let rule = rule.map_err(|error| PyValueError::new_err(error.to_string()))?;
        let poll = |(ip, tag, md5)| (ClientContext { ip, tag, labels: None }, md5);
        let polls: Vec<_> = polls.iter().map(|(ip, tag, md5)| poll((&**ip, tag.as_deref(), &**md5))).collect();
        let found = py.detach(|| self.lock().config_deliveries((namespace, group, data_id), rule.as_ref(), &polls));
        Ok(PyBytes::new(py, &found))
    }

    fn count_listeners(&self, first: u32, scan_count: usize) -> (Vec<CountRow>, Option<u32>) {
        let hub = self.lock();
        let (counts, next) = hub.configs().count_listeners(first, scan_count);
        let row = |count: nacos_core::configs::ListenerCount<'_>| {
            let (namespace, group, data_id) = count.key.parts();
            (namespace.to_owned(), group.to_owned(), data_id.to_owned(), count.all, count.outdated)
        };
        (counts.into_iter().map(row).collect(), next)
    }
}
