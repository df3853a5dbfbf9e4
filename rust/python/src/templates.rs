//! Templates for Python.

use nacos_core::templates::{self, Value};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::pybacked::PyBackedStr;
use pyo3::types::PyBytes;

/// A content with the places of its references.
#[pyclass(frozen, module = "nacos_core._core")]
#[derive(Debug)]
pub struct Template(templates::Template);

fn refuse(error: impl ToString) -> PyErr {
    PyValueError::new_err(error.to_string())
}

#[pymethods]
impl Template {
    #[new]
    fn new(content: &[u8], r#type: &str) -> PyResult<Self> {
        let text = std::str::from_utf8(content).map_err(refuse)?;
        templates::Template::parse(text, r#type).map(Self).map_err(refuse)
    }

    #[getter]
    fn references(&self) -> Vec<(&str, &str)> {
        self.0.references().iter().map(|reference| (&*reference.namespace, &*reference.name)).collect()
    }

    fn fill<'py>(&self, values: &Bound<'py, PyAny>) -> PyResult<Bound<'py, PyBytes>> {
        let mut given: Vec<(PyBackedStr, bool)> = Vec::new();
        for reference in self.references() {
            given.push(values.get_item(reference)?.extract()?);
        }
        let texts: Vec<_> = given.iter().map(|(text, is_secret)| Value { text, is_secret: *is_secret }).collect();
        Ok(PyBytes::new(values.py(), self.0.fill(&texts).map_err(refuse)?.as_bytes()))
    }
}
