//! Client connections for Python: bytes, responses, pushes, and requests forwarded by other nodes.

use nacos_core::configs::ClientContext;
use nacos_core::limits;
use nacos_core::serve::{Damage, ForwardError, ListenKey, Owner, Port, Watchable};
use pyo3::exceptions::{PyOSError, PyValueError};
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyList};

use crate::events;
use crate::hub::Connections;

fn refused(error: &ForwardError) -> PyErr {
    PyValueError::new_err(error.to_string())
}

pub fn borrowed(headers: &[(String, String)]) -> Vec<(&str, &str)> {
    headers.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect()
}

pub fn watchable(module: &str) -> PyResult<Watchable> {
    let found = [Watchable::Services, Watchable::Configs].into_iter().find(|of| of.module() == module);
    found.ok_or_else(|| PyValueError::new_err(format!("{module:?}: naming or config wanted")))
}

#[pymethods]
impl Connections {
    #[pyo3(signature = (*, connections_count, input_bytes))]
    fn set_limits(&self, connections_count: usize, input_bytes: usize) {
        self.0.each().for_each(|mut hub| hub.set_limits(connections_count, input_bytes));
    }

    fn reply_http(&self, connection: u64, call: u32, status: u16, headers: Vec<(String, String)>, body: &[u8]) {
        let body = body.to_vec();
        self.0.reply(connection, move |hub| hub.reply_http(connection, call, status, &borrowed(&headers), &body));
    }

    fn is_awaited(&self, connection: u64, call: u32) -> bool {
        self.0.lock_for(connection).is_awaited(connection, call)
    }

    fn begin_http(&self, connection: u64, call: u32, status: u16, headers: Vec<(String, String)>) -> bool {
        self.0.lock_for(connection).begin_http(connection, call, status, &borrowed(&headers))
    }

    #[pyo3(signature = (connection, call, part))]
    fn continue_http(&self, connection: u64, call: u32, part: Option<&[u8]>) -> Option<usize> {
        self.0.lock_for(connection).continue_http(connection, call, part)
    }

    fn reply_grpc(&self, connection: u64, call: u32, r#type: String, body: &[u8]) {
        let body = body.to_vec();
        self.0.reply(connection, move |hub| hub.reply_grpc(connection, call, &r#type, &body));
    }

    #[pyo3(signature = (connection, call, namespace, group, data_id, v3, *, client_ip = "", tag = None, by_tag = false))]
    #[expect(clippy::too_many_arguments, reason = "the parameters of a config query and its client")]
    fn reply_config(
        &self,
        connection: u64,
        call: u32,
        namespace: &str,
        group: &str,
        data_id: &str,
        v3: bool,
        client_ip: &str,
        tag: Option<&str>,
        by_tag: bool,
    ) -> bool {
        let client = ClientContext { ip: client_ip, tag, labels: None };
        self.0.lock_for(connection).reply_config(connection, call, (namespace, group, data_id), (by_tag, client), v3)
    }

    fn reply_long_poll(&self, connection: u64, call: u32, changed: Vec<(String, String, Option<String>)>) {
        let keys: Vec<ListenKey> =
            changed.into_iter().map(|(data_id, group, tenant)| ListenKey { data_id, group, tenant }).collect();
        self.0.reply(connection, move |hub| hub.reply_long_poll(connection, call, &keys));
    }

    fn push(&self, connection: u64, r#type: &str, module: &str, fields: &[u8]) -> Option<u64> {
        self.0.lock_for(connection).push(connection, r#type, module, fields)
    }

    fn idle(&self, now_ms: u64, idle_ms: u64) -> Vec<u64> {
        self.0.each().flat_map(|hub| hub.idle_connections(now_ms, idle_ms)).collect()
    }

    fn clients(&self) -> Vec<(u64, String)> {
        self.lock().clients().map(|client| (client.connection, client.connection_id.to_string())).collect()
    }

    fn postpone_timeouts(&self, by_ms: i64) {
        self.0.each().for_each(|mut hub| hub.postpone_timeouts(by_ms));
    }

    fn drop_stalled(&self, now_ms: u64) -> usize {
        self.0.each().map(|mut hub| hub.drop_stalled_connections(now_ms, limits::STALLED_CONNECTION_MS)).sum()
    }

    fn close_inactive(&self, now_ms: u64, quiet_ms: u64) -> usize {
        self.0.each().map(|mut hub| hub.close_quiet_connections(now_ms, quiet_ms)).sum()
    }

    fn end_keep_alive(&self) {
        self.lock().end_keep_alive();
    }

    fn refuse_new_clients(&self) {
        self.lock().refuse_new_clients();
    }

    fn dismiss(&self, connection: u64) {
        self.0.lock_for(connection).dismiss(connection);
    }

    fn is_requesting(&self, connection: u64, now_ms: u64, quiet_ms: u64) -> bool {
        self.0.lock_for(connection).is_requesting(connection, now_ms, quiet_ms)
    }

    fn busy_count(&self, now_ms: u64, quiet_ms: u64) -> usize {
        self.0.each().map(|hub| hub.busy_connection_count(now_ms, quiet_ms)).sum()
    }

    fn take_unregistered(&self) -> Option<String> {
        self.0.each().find_map(|mut hub| hub.take_unregistered()).map(String::from)
    }

    fn close(&self, connection: u64) {
        self.0.lock_for(connection).close(connection);
    }

    fn close_silent(&self, connection: u64, now_ms: u64) {
        self.0.lock_for(connection).close_silent(connection, now_ms);
    }

    #[pyo3(signature = (remote_ip, remote_port, *, grpc, now_ms))]
    fn open(&self, remote_ip: &str, remote_port: u16, grpc: bool, now_ms: u64) -> PyResult<u64> {
        self.lock()
            .open(Owner::Streams, (remote_ip, remote_port), if grpc { Port::Grpc } else { Port::Main }, now_ms)
            .ok_or_else(|| PyOSError::new_err("too many client connections"))
    }

    fn feed<'py>(&self, py: Python<'py>, connection: u64, data: &[u8], now_ms: u64) -> PyResult<Bound<'py, PyList>> {
        let events = {
            let mut hub = self.lock();
            hub.feed(connection, data, now_ms);
            hub.take_events()
        };
        events::to_list(py, events)
    }

    fn end_of_input<'py>(&self, py: Python<'py>, connection: u64, now_ms: u64) -> PyResult<Bound<'py, PyList>> {
        let events = {
            let mut hub = self.lock();
            hub.end_of_input(connection, now_ms);
            hub.take_events()
        };
        events::to_list(py, events)
    }

    fn closed<'py>(&self, py: Python<'py>, connection: u64, now_ms: u64) -> PyResult<Bound<'py, PyList>> {
        let events = {
            let mut hub = self.lock();
            hub.closed(connection, now_ms);
            hub.take_events()
        };
        events::to_list(py, events)
    }

    fn take_output<'py>(&self, py: Python<'py>, connection: u64) -> Bound<'py, PyBytes> {
        let mut hub = self.lock();
        let output = hub.output(connection).map(std::mem::take).unwrap_or_default();
        hub.output_taken(connection);
        PyBytes::new(py, &output)
    }

    fn wants_close(&self, connection: u64) -> bool {
        self.lock().wants_close(connection)
    }

    fn take_dirty(&self) -> Vec<u64> {
        self.lock().take_dirty_streams()
    }

    fn take_events<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyList>> {
        let events = self.lock().take_events();
        events::to_list(py, events)
    }
}

#[pymethods]
impl Connections {
    fn serve_forwarded<'py>(
        &self,
        py: Python<'py>,
        request: &[u8],
        remote_ip: &str,
        now_ms: u64,
    ) -> PyResult<Bound<'py, PyBytes>> {
        let answer = self.lock().serve_forwarded(request, remote_ip, now_ms).map_err(|error| refused(&error))?;
        Ok(PyBytes::new(py, &answer))
    }

    fn handle_locally(&self, connection: u64, call: u32, now_ms: u64) {
        self.0.lock_for(connection).handle_locally(connection, call, now_ms);
    }

    fn reply_raw(&self, connection: u64, call: u32, response: &[u8]) -> PyResult<()> {
        self.0.lock_for(connection).reply_raw(connection, call, response).map_err(|error| refused(&error))
    }
}

#[pymethods]
impl Connections {
    fn fuzzy_watchers(&self, module: &str, namespace: &str, group: &str, name: &str) -> PyResult<Vec<u64>> {
        Ok(self.lock().fuzzy_watchers(watchable(module)?, (namespace, group, name)))
    }

    fn is_fuzzy_watching(&self, module: &str, connection: u64, pattern: &str) -> PyResult<bool> {
        Ok(self.lock().is_fuzzy_watching(watchable(module)?, connection, pattern))
    }

    fn is_present(&self, module: &str, namespace: &str, group: &str, name: &str) -> PyResult<bool> {
        let (hub, key) = (self.lock(), (namespace, group, name));
        Ok(match watchable(module)? {
            Watchable::Services => hub.registry().is_present(key),
            Watchable::Configs => hub.configs().get(key).is_some(),
        })
    }

    #[pyo3(signature = (connection, call, user, now_ms, *, is_open = false))]
    fn proceed(&self, connection: u64, call: u32, user: &str, now_ms: u64, is_open: bool) {
        self.0.lock_for(connection).proceed(connection, call, user, is_open, now_ms);
    }
}

#[pymethods]
impl Connections {
    fn route_shown(&self, connection: u64, call: u32, now_ms: u64) {
        self.0.lock_for(connection).route_shown(connection, call, now_ms);
    }

    fn send_shown(&self, connection: u64, r#type: &str, body: &[u8]) {
        self.0.lock_for(connection).send_shown(connection, r#type, body);
    }

    fn cut_answer(&self, connection: u64, call: u32) {
        self.0.lock_for(connection).damage_answer(connection, call, Damage::Cut);
    }

    fn clear_answer_md5(&self, connection: u64, call: u32) {
        self.0.lock_for(connection).damage_answer(connection, call, Damage::Md5);
    }

    fn abort(&self, connection: u64) {
        self.0.lock_for(connection).abort(connection);
    }
}
