//! Replicated ephemeral publications for Python: opaque bytes for other nodes, and figures for operators.

use nacos_core::registry::distro::{Applied, Differences, DistroError, OwnerView, PublisherName, PublisherView};
use nacos_core::registry::{Registry, Sites};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::borrow::new_bytes;
use crate::hub::{Distro, service};

/// Result of applying a batch.
#[pyclass(frozen, get_all, module = "nacos_core._core")]
pub struct DistroApplied {
    applied: usize,
    older: usize,
    ours: Py<PyBytes>,
}

/// One incarnation of a node, and its replicated state on this node.
#[pyclass(frozen, get_all, module = "nacos_core._core")]
pub struct DistroOwner {
    node_id: String,
    incarnation: u64,
    records: usize,
    instances: usize,
    digest: Py<PyBytes>,
    revision: u64,
    changed_ms: u64,
}

/// Differences between the records of another node and of this node.
#[pyclass(frozen, get_all, module = "nacos_core._core")]
pub struct DistroDifferences {
    wanted: Py<PyBytes>,
    wanted_count: usize,
    surplus: usize,
}

/// An ephemeral publication in a service, with its owner and its history.
#[pyclass(frozen, get_all, module = "nacos_core._core")]
pub struct DistroPublisher {
    node_id: String,
    incarnation: u64,
    kind: &'static str,
    publisher: String,
    epoch: u32,
    revision: u64,
    published_ms: Option<u64>,
    last_beat_ms: Option<u64>,
    is_adopted: bool,
    deadlines_ms: Option<(u64, u64)>,
    instances: usize,
    hidden: usize,
}

impl DistroApplied {
    fn new(py: Python<'_>, applied: &Applied) -> PyResult<Self> {
        let ours = new_bytes(py, &applied.ours)?.unbind();
        Ok(Self { applied: applied.applied, older: applied.older, ours })
    }
}

impl DistroOwner {
    fn new(py: Python<'_>, view: &OwnerView) -> Self {
        Self {
            node_id: view.node_id.to_string(),
            incarnation: view.incarnation,
            records: view.records,
            instances: view.instances,
            digest: PyBytes::new(py, &view.digest.to_be_bytes()).unbind(),
            revision: view.revision,
            changed_ms: view.changed_ms,
        }
    }
}

impl DistroDifferences {
    fn new(py: Python<'_>, found: &Differences) -> Self {
        let wanted = PyBytes::new(py, &found.wanted).unbind();
        Self { wanted, wanted_count: found.wanted_count, surplus: found.surplus }
    }
}

impl DistroPublisher {
    fn new(view: &PublisherView) -> Self {
        let (kind, publisher) = match &view.publisher {
            PublisherName::Connection(number) => ("connection", number.to_string()),
            PublisherName::Address(ip, port) => ("address", format!("{ip}:{port}")),
        };
        Self {
            node_id: view.node_id.to_string(),
            incarnation: view.incarnation,
            kind,
            publisher,
            epoch: view.epoch,
            revision: view.revision,
            published_ms: view.published_ms,
            last_beat_ms: view.last_beat_ms,
            is_adopted: view.is_adopted,
            deadlines_ms: view.deadlines_ms,
            instances: view.instances,
            hidden: view.hidden,
        }
    }
}

fn to_py_err(error: DistroError) -> PyErr {
    PyValueError::new_err(error.to_string())
}

#[pymethods]
impl Distro {
    #[pyo3(signature = (node_id, incarnation, *, alone = false, move_grace_ms = 0))]
    fn open(&self, node_id: &str, incarnation: u64, alone: bool, move_grace_ms: u64) -> PyResult<()> {
        let mut hub = self.lock();
        let registry = hub.registry_mut();
        let opened = if alone {
            registry.distro_open_standalone(node_id, incarnation)
        } else {
            registry.distro_open(node_id, incarnation)
        };
        opened.map_err(to_py_err)?;
        registry.distro_set_move_grace(move_grace_ms);
        Ok(())
    }

    fn rekey(&self, digest_key: [u8; 16]) {
        self.lock().registry_mut().distro_rekey(&digest_key);
    }

    fn expect_move(&self, connection: u64, now_ms: u64) {
        self.lock().registry_mut().distro_expect_move(connection, now_ms);
    }

    fn end_moves(&self, now_ms: u64) -> usize {
        self.lock().registry_mut().distro_end_moves(now_ms)
    }

    fn report_state(&self, is_current: bool, now_ms: u64, valid_ms: u64) {
        self.lock().registry_mut().distro_report_state(is_current, now_ms, valid_ms);
    }

    fn set_pause_grace(&self, grace_ms: u64) {
        self.lock().registry_mut().distro_set_pause_grace(grace_ms);
    }

    fn excuse_beats(&self, now_ms: u64) {
        self.lock().registry_mut().distro_excuse_beats(now_ms);
    }

    fn divert_beats(&self, is_cut_off: bool) {
        self.lock().registry_mut().distro_divert_beats(is_cut_off);
    }

    fn has_overdue(&self, now_ms: u64) -> bool {
        self.lock().registry().distro_has_overdue(now_ms)
    }

    fn leave(&self) {
        self.lock().registry_mut().distro_prepare_stop();
    }

    fn has_due_changes(&self) -> bool {
        self.0.has_due_registrations()
    }

    #[getter]
    fn records_bytes(&self) -> usize {
        self.lock().registry().distro_records_bytes()
    }

    fn take_changes<'py>(&self, py: Python<'py>, bytes_max: usize) -> PyResult<Option<Bound<'py, PyBytes>>> {
        let take = |registry: &mut Registry| registry.distro_take_changes(bytes_max);
        let batch = py.detach(|| self.lock().take_from_registry(Registry::distro_has_changes, take));
        batch.map(|batch| new_bytes(py, &batch)).transpose()
    }

    fn apply(&self, py: Python<'_>, batch: &[u8], now_ms: u64) -> PyResult<DistroApplied> {
        let applied = py.detach(|| self.lock().registry_mut().distro_apply(batch, now_ms));
        DistroApplied::new(py, &applied.map_err(to_py_err)?)
    }

    fn load<'py>(
        &self,
        py: Python<'py>,
        after: &[u8],
        bytes_max: usize,
    ) -> PyResult<(Bound<'py, PyBytes>, Bound<'py, PyBytes>)> {
        let loaded = py.detach(|| self.lock().registry().distro_load(after, bytes_max));
        let (batch, next) = loaded.map_err(to_py_err)?;
        Ok((new_bytes(py, &batch)?, PyBytes::new(py, &next)))
    }

    fn forget_removals(&self, now_ms: u64, up_to_revision: u64) -> usize {
        self.lock().registry_mut().distro_forget_removals(now_ms, up_to_revision)
    }

    fn digests<'py>(
        &self,
        py: Python<'py>,
        node_id: &str,
        incarnation: u64,
        parent: i64,
    ) -> PyResult<Bound<'py, PyBytes>> {
        let parent = match parent {
            -1 => None,
            // Other negative values become a number above 63, which the registry rejects.
            _ => Some(usize::try_from(parent).unwrap_or(usize::MAX)),
        };
        let digests = self.lock().registry().distro_digests((node_id, incarnation), parent).map_err(to_py_err)?;
        Ok(PyBytes::new(py, &digests))
    }

    fn versions<'py>(
        &self,
        py: Python<'py>,
        node_id: &str,
        incarnation: u64,
        leaves: Vec<usize>,
    ) -> PyResult<Bound<'py, PyBytes>> {
        let versions = py.detach(|| self.lock().registry_mut().distro_versions((node_id, incarnation), &leaves));
        new_bytes(py, &versions.map_err(to_py_err)?)
    }

    fn differences(
        &self,
        py: Python<'_>,
        node_id: &str,
        incarnation: u64,
        leaves: Vec<usize>,
        theirs: &[u8],
    ) -> PyResult<DistroDifferences> {
        let found =
            py.detach(|| self.lock().registry_mut().distro_differences((node_id, incarnation), &leaves, theirs));
        Ok(DistroDifferences::new(py, &found.map_err(to_py_err)?))
    }

    fn fetch<'py>(
        &self,
        py: Python<'py>,
        node_id: &str,
        incarnation: u64,
        wanted: &[u8],
    ) -> PyResult<Bound<'py, PyBytes>> {
        let batch = py.detach(|| self.lock().registry_mut().distro_records((node_id, incarnation), wanted));
        new_bytes(py, &batch.map_err(to_py_err)?)
    }

    fn drop_surplus(
        &self,
        py: Python<'_>,
        node_id: &str,
        incarnation: u64,
        leaves: Vec<usize>,
        theirs: &[u8],
        now_ms: u64,
    ) -> PyResult<usize> {
        let owner = (node_id, incarnation);
        let dropped = py.detach(|| self.lock().registry_mut().distro_drop_surplus(owner, &leaves, theirs, now_ms));
        dropped.map_err(to_py_err)
    }

    fn owners(&self, py: Python<'_>) -> Vec<DistroOwner> {
        let owners = self.lock().registry().distro_owners();
        owners.iter().map(|view| DistroOwner::new(py, view)).collect()
    }

    fn adopt(&self, py: Python<'_>, node_id: &str, incarnation: u64, now_ms: u64) -> usize {
        py.detach(|| self.lock().registry_mut().distro_adopt((node_id, incarnation), now_ms))
    }

    #[pyo3(signature = (node_id, incarnation, now_ms, *, with_addresses = false))]
    fn drop_owner(&self, py: Python<'_>, node_id: &str, incarnation: u64, now_ms: u64, with_addresses: bool) -> usize {
        py.detach(|| self.lock().registry_mut().distro_drop((node_id, incarnation), with_addresses, now_ms))
    }

    fn drop_replaced(&self, py: Python<'_>, node_id: &str, incarnation: u64, now_ms: u64) -> usize {
        py.detach(|| self.lock().registry_mut().distro_drop_replaced((node_id, incarnation), now_ms))
    }

    fn publishers(&self, namespace: &str, group: &str, service: &str) -> PyResult<Vec<DistroPublisher>> {
        let name = self::service((namespace, group, service))?;
        let publishers = self.lock().registry().distro_publishers(name.key());
        Ok(publishers.iter().map(DistroPublisher::new).collect())
    }
}

#[pymethods]
impl Distro {
    #[pyo3(signature = (node_ids, *, own_id = None))]
    fn set_members(&self, node_ids: Vec<String>, own_id: Option<String>) -> PyResult<()> {
        let mut hub = self.lock();
        let own_id = own_id.unwrap_or_else(|| hub.registry().own_id().to_owned());
        if own_id.is_empty() && !node_ids.is_empty() {
            return Err(PyValueError::new_err("own_id must be given in the first call"));
        }
        hub.registry_mut().set_members(&own_id, node_ids.iter().map(String::as_str));
        Ok(())
    }

    fn set_present(&self, owners: Vec<(String, u64)>) {
        self.lock().registry_mut().distro_set_present(owners);
    }

    fn note_answer(&self, node_id: &str, incarnation: u64, now_ms: u64) {
        self.lock().registry_mut().distro_note_answer((node_id, incarnation), now_ms);
    }

    fn note_goodbye(&self, node_id: &str, incarnation: u64) {
        self.lock().registry_mut().distro_note_goodbye((node_id, incarnation));
    }

    fn set_ended(&self, node_ids: Vec<String>) {
        self.lock().registry_mut().distro_set_ended(node_ids);
    }

    #[pyo3(signature = (names, far_members, *, is_standby, is_cut_off))]
    fn set_sites(&self, names: (String, String), far_members: Vec<(String, u64)>, is_standby: bool, is_cut_off: bool) {
        let sites = Sites { own: names.0, other: names.1, far_members, is_standby, is_cut_off };
        self.lock().registry_mut().set_sites(sites);
    }

    fn responsible(&self, ip: &str, port: u16) -> String {
        let hub = self.lock();
        hub.registry().responsible(ip, port).unwrap_or_else(|| hub.registry().own_id()).to_owned()
    }
}
