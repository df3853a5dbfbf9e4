//! Plain publications for Python: many in one event, without an object for each.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use nacos_core::serve::{self, Additions, ContentTypes, Exchange, HttpResponse, Prepared, PublicationRules};
use pyo3::exceptions::PyIndexError;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyList};

use crate::connections::borrowed;
use crate::events;
use crate::hub::Connections;

/// Status, headers and body.
type Reply = (u16, Vec<(String, String)>, Vec<u8>);

/// Publications that have arrived one after the other.
#[pyclass(frozen, module = "nacos_core._core")]
pub struct Publications(pub Vec<Prepared>);

impl Publications {
    fn get(&self, number: usize) -> PyResult<&Prepared> {
        self.0.get(number).ok_or_else(|| PyIndexError::new_err("there is no publication with this number"))
    }
}

#[pymethods]
impl Publications {
    fn __len__(&self) -> usize {
        self.0.len()
    }

    fn commands<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyList>> {
        PyList::new(py, self.0.iter().map(|prepared| PyBytes::new(py, &prepared.command)))
    }

    fn namespaces(&self) -> BTreeSet<&str> {
        self.0.iter().map(|prepared| &*prepared.namespace).collect()
    }

    fn contains(&self, part: &[u8]) -> bool {
        let finder = memchr::memmem::Finder::new(part);
        self.0.iter().any(|prepared| finder.find(&prepared.command).is_some())
    }

    fn has_header(&self, name: &str) -> bool {
        self.0
            .iter()
            .flat_map(|prepared| prepared.exchange.headers().iter())
            .any(|(sent, _)| sent.eq_ignore_ascii_case(name))
    }

    fn request<'py>(&self, py: Python<'py>, number: usize) -> PyResult<Bound<'py, PyAny>> {
        match &self.get(number)?.exchange {
            Exchange::Http(request, _) => events::http_request(py, request.clone()),
            Exchange::Grpc(request, _) => events::grpc_request(py, request.clone()),
        }
    }
}

#[pymethods]
impl Connections {
    #[pyo3(signature = (types, replies = BTreeMap::new(), unusual_headers = Vec::new()))]
    fn prepare_publications(
        &self,
        types: ContentTypes,
        replies: BTreeMap<String, Reply>,
        unusual_headers: Vec<String>,
    ) {
        let share = |(path, (status, headers, body))| (path, Arc::new(HttpResponse { status, headers, body }));
        let responses = replies.into_iter().map(share).collect();
        self.lock().prepare_publications(PublicationRules { types, responses, unusual_headers });
    }

    fn confirm_publication(&self, publications: &Publications, number: usize) -> PyResult<()> {
        match &publications.get(number)?.exchange {
            Exchange::Http(request, response) => {
                let (connection, call, response) = (request.connection, request.call, Arc::clone(response));
                self.0.reply(connection, move |hub| {
                    hub.reply_http(connection, call, response.status, &borrowed(&response.headers), &response.body);
                });
            }
            Exchange::Grpc(request, body) => {
                let (connection, call, body) = (request.connection, request.call, body.clone());
                self.0.reply(connection, move |hub| hub.reply_grpc(connection, call, "ConfigPublishResponse", &body));
            }
        }
        Ok(())
    }
}

/// Return the attributes of a publication that the program has named.
#[pyfunction]
pub fn find_named_attributes(mut sent: Additions) -> Additions {
    serve::keep_named(&mut sent);
    sent
}
