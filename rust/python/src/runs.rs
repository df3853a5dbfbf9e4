//! Runs of log entries for Python.

use nacos_core::replication::Run;
use pyo3::exceptions::{PyIndexError, PyValueError};
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyList};

/// Consecutive entries of the log: writes of one origin, or other entries. A sequence of the writes.
#[pyclass(frozen, sequence, module = "nacos_core._core")]
#[derive(Debug)]
pub struct EntryRun(pub Run);

#[pymethods]
impl EntryRun {
    fn __len__(&self) -> usize {
        self.0.writes().len()
    }

    fn __getitem__<'py>(&self, py: Python<'py>, at: usize) -> PyResult<(u64, u64, Bound<'py, PyBytes>)> {
        let write = self.0.writes().get(at).ok_or_else(|| PyIndexError::new_err("no such write"))?;
        let (index, command) = self.0.command(at);
        Ok((index, write.stamped_ms, PyBytes::new(py, command)))
    }

    #[getter]
    fn origin(&self) -> Option<(&str, u64, u64)> {
        self.0.origin().map(|origin| (&*origin.node_id, origin.incarnation, origin.oldest_open))
    }

    #[getter]
    fn sequences(&self) -> Vec<u64> {
        self.0.writes().iter().map(|write| write.sequence).collect()
    }

    #[getter]
    fn stamps(&self) -> PyResult<(u64, u64)> {
        let (Some(first), Some(last)) = (self.0.writes().first(), self.0.writes().last()) else {
            return Err(PyValueError::new_err("the run has no writes"));
        };
        Ok((first.stamped_ms, last.stamped_ms))
    }

    #[getter]
    fn last_index(&self) -> u64 {
        self.0.entries().last().map_or(0, |(index, ..)| index)
    }

    #[getter]
    fn payload_bytes(&self) -> usize {
        self.0.entries().map(|(.., payload)| payload.len()).sum()
    }

    fn entries<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyList>> {
        PyList::new(py, self.0.entries().map(|(index, term, payload)| (index, term, PyBytes::new(py, payload))))
    }
}
