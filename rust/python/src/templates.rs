//! Templates for Python.

use nacos_core::templates::{self, TemplateError, Value};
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
        let finished = self.with_values(values, |texts| self.0.fill(texts))?;
        Ok(PyBytes::new(values.py(), finished.as_bytes()))
    }

    fn find_uses(&self, values: &Bound<'_, PyAny>) -> PyResult<Vec<(usize, usize, String, &'static str)>> {
        self.with_values(values, |texts| {
            let uses = self.0.find_uses(texts)?.into_iter();
            Ok(uses.map(|each| (each.start, each.number, each.text.into_owned(), each.doubt)).collect())
        })
    }

    fn surroundings(&self, start: usize, after_bytes_max: usize) -> PyResult<(String, String, &'static str)> {
        let found = self.0.surroundings(start, after_bytes_max).ok_or_else(|| refuse("no reference begins there"))?;
        Ok((found.before, found.after, found.kind))
    }
}

impl Template {
    /// Call `work` with the texts of the references, which `values` maps to them.
    fn with_values<T>(
        &self,
        values: &Bound<'_, PyAny>,
        work: impl FnOnce(&[Value<'_>]) -> Result<T, TemplateError>,
    ) -> PyResult<T> {
        let mut given: Vec<(PyBackedStr, bool)> = Vec::new();
        for reference in self.references() {
            given.push(values.get_item(reference)?.extract()?);
        }
        let texts: Vec<_> = given.iter().map(|(text, is_secret)| Value { text, is_secret: *is_secret }).collect();
        work(&texts).map_err(refuse)
    }
}
