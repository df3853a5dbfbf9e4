//! Plain publications for Python: many in one event, without an object for each.

use std::collections::BTreeSet;

use nacos_core::serve::{self, Additions, ContentTypes, Prepared};
use pyo3::exceptions::PyIndexError;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyList};

use crate::events;
use crate::hub::Connections;

/// Publications that have arrived one after the other.
#[pyclass(frozen, module = "nacos_core._core")]
pub struct Publications(pub Vec<(serve::GrpcRequest, Prepared)>);

impl Publications {
    fn get(&self, number: usize) -> PyResult<&(serve::GrpcRequest, Prepared)> {
        self.0.get(number).ok_or_else(|| PyIndexError::new_err("there is no publication with this number"))
    }
}

#[pymethods]
impl Publications {
    fn __len__(&self) -> usize {
        self.0.len()
    }

    fn commands<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyList>> {
        PyList::new(py, self.0.iter().map(|(_, prepared)| PyBytes::new(py, &prepared.command)))
    }

    fn namespaces(&self) -> BTreeSet<&str> {
        self.0.iter().map(|(_, prepared)| &*prepared.namespace).collect()
    }

    fn contains(&self, part: &[u8]) -> bool {
        let finder = memchr::memmem::Finder::new(part);
        self.0.iter().any(|(_, prepared)| finder.find(&prepared.command).is_some())
    }

    fn has_header(&self, name: &str) -> bool {
        self.0.iter().flat_map(|(request, _)| &request.headers).any(|(sent, _)| sent.eq_ignore_ascii_case(name))
    }

    fn request<'py>(&self, py: Python<'py>, number: usize) -> PyResult<Bound<'py, PyAny>> {
        events::grpc_request(py, self.get(number)?.0.clone())
    }
}

#[pymethods]
impl Connections {
    fn prepare_publications(&self, types: ContentTypes) {
        self.lock().prepare_publications(types);
    }

    fn confirm_publication(&self, publications: &Publications, number: usize) -> PyResult<()> {
        let (request, prepared) = publications.get(number)?;
        let (connection, call, body) = (request.connection, request.call, prepared.response.clone());
        self.0.reply(connection, move |hub| hub.reply_grpc(connection, call, "ConfigPublishResponse", &body));
        Ok(())
    }
}

/// Return the attributes of a publication that the program has named.
#[pyfunction]
pub fn find_named_attributes(mut sent: Additions) -> Additions {
    serve::keep_named(&mut sent);
    sent
}
