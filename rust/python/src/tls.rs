//! TLS for Python: certificates of the server, connections between members.

use std::sync::{Mutex, MutexGuard};

use nacos_core::tls::{self, Certificates};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::hub::Connections;

#[pymethods]
impl Connections {
    #[pyo3(signature = (chain, key, client_authorities, *, required))]
    fn set_tls(&self, chain: &[u8], key: &[u8], client_authorities: Option<&[u8]>, required: bool) -> PyResult<i64> {
        let certificates = Certificates::load(chain, key, client_authorities).map_err(wrong)?;
        let expires = certificates.expires;
        self.lock().set_tls(certificates, required);
        Ok(expires)
    }

    fn take_tls_failures(&self) -> Vec<(String, String)> {
        let failures = self.0.each().flat_map(|mut hub| hub.take_tls_failures());
        failures.map(|failure| (failure.remote_ip.into(), failure.reason)).collect()
    }
}

/// TLS settings of the members of a cluster, which prove to each other that they know the secret.
#[pyclass(frozen, module = "nacos_core._core")]
#[derive(Debug)]
pub struct MemberTls(tls::MemberTls);

#[pymethods]
impl MemberTls {
    #[new]
    #[pyo3(signature = (seed, old_seed = None))]
    fn new(seed: [u8; 32], old_seed: Option<[u8; 32]>) -> Self {
        Self(tls::MemberTls::with_old(&seed, old_seed.as_ref()))
    }

    #[pyo3(signature = (*, dialling))]
    fn open(&self, dialling: bool) -> TlsSession {
        TlsSession(Mutex::new(self.0.session(dialling)))
    }
}

/// One encrypted connection.
#[pyclass(frozen, module = "nacos_core._core")]
#[derive(Debug)]
pub struct TlsSession(Mutex<tls::Session>);

impl TlsSession {
    fn lock(&self) -> MutexGuard<'_, tls::Session> {
        self.0.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
    }
}

#[pymethods]
impl TlsSession {
    fn receive<'py>(&self, py: Python<'py>, data: &[u8]) -> PyResult<Bound<'py, PyBytes>> {
        let mut plain = Vec::with_capacity(data.len());
        self.lock().receive(data, &mut plain).map_err(|error| wrong(tls::explain_member_error(&error)))?;
        Ok(PyBytes::new(py, &plain))
    }

    fn send<'py>(&self, py: Python<'py>, data: &[u8]) -> Bound<'py, PyBytes> {
        let mut session = self.lock();
        session.send(data);
        PyBytes::new(py, &std::mem::take(session.output()))
    }

    #[getter]
    fn is_handshaking(&self) -> bool {
        self.lock().is_handshaking()
    }
}

#[expect(clippy::needless_pass_by_value, reason = "the signature that map_err wants")]
fn wrong(error: impl ToString) -> PyErr {
    PyValueError::new_err(error.to_string())
}
