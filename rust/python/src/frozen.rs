//! Frozen copies of the stores, which a worker thread encodes as snapshots.

use nacos_core::serve;
use pyo3::prelude::*;
use pyo3::types::{IntoPyDict, PyBytes, PyDict};

use crate::borrow::new_bytes;

/// State produced by the log at the time of `Hub.freeze`.
#[pyclass(frozen, module = "nacos_core._core")]
#[derive(Debug)]
pub struct Frozen(pub serve::Frozen);

#[pymethods]
impl Frozen {
    /// Return a digest of each store, by name. This can take long and runs without the GIL.
    fn digests<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyDict>> {
        let digests = py.detach(|| self.0.digests());
        digests.map(|(name, digest)| (name, PyBytes::new(py, &digest.to_le_bytes()))).into_py_dict(py)
    }

    /// Encode the state for `Hub.restore_snapshot`. This can take long and runs without the GIL.
    fn encode<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyBytes>> {
        let data = py.detach(|| self.0.encode());
        new_bytes(py, &data)
    }
}
