//! Frozen copies of the stores, which a worker thread encodes as snapshots.

use std::sync::Mutex;

use bytes::Bytes;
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

    /// Return the length of `encode`, and its bytes in short pieces. This runs without the GIL.
    fn pieces(&self, py: Python<'_>) -> (usize, Pieces) {
        let (length, pieces) = py.detach(|| self.0.pieces());
        (length, Pieces(Mutex::new(Box::new(pieces))))
    }

    /// Return the encoded bytes and the number of items of each store, by name. This runs without the GIL.
    fn measure<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyDict>> {
        py.detach(|| self.0.measure()).map(|(name, size)| (name, (size.bytes, size.items_count))).into_py_dict(py)
    }
}

/// An iterator over the pieces of an encoded state.
#[pyclass(frozen, module = "nacos_core._core")]
pub struct Pieces(Mutex<Box<dyn Iterator<Item = Bytes> + Send>>);

#[pymethods]
impl Pieces {
    fn __iter__(this: Py<Self>) -> Py<Self> {
        this
    }

    fn __next__<'py>(&self, py: Python<'py>) -> Option<Bound<'py, PyBytes>> {
        py.detach(|| self.0.lock().expect("no encoding has panicked").next()).map(|piece| PyBytes::new(py, &piece))
    }
}
