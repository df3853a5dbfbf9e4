//! The reactor for Python.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use nacos_core::platform::Descriptor;
use nacos_core::reactor;
use nacos_core::serve::Port;
use pyo3::prelude::*;
use pyo3::types::PyList;

use crate::hub::Hub;
use crate::{errors, events};

/// The event loop that owns the sockets of one hub.
#[pyclass(frozen, module = "nacos_core._core")]
#[derive(Debug)]
pub struct Reactor {
    hub: Py<Hub>,
    inner: Mutex<reactor::Reactor>,
    more: AtomicBool,
    has_changed: AtomicBool,
}

impl Reactor {
    fn lock(&self) -> MutexGuard<'_, reactor::Reactor> {
        self.inner.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
    }
}

impl Drop for Reactor {
    fn drop(&mut self) {
        self.hub.get().hubs().stop();
    }
}

#[pymethods]
impl Reactor {
    #[new]
    fn new(hub: Py<Hub>) -> PyResult<Self> {
        let mut inner = reactor::Reactor::new().map_err(|error| errors::io(&error))?;
        hub.get().hubs().start(&mut inner).map_err(|error| errors::io(&error))?;
        Ok(Self { hub, inner: Mutex::new(inner), more: false.into(), has_changed: false.into() })
    }

    /// Accept connections from a listening socket. The descriptor is duplicated, so the caller still owns its socket.
    #[pyo3(signature = (fd, *, grpc, console = false))]
    fn listen(&self, fd: Descriptor, grpc: bool, console: bool) -> PyResult<()> {
        let port = match (grpc, console) {
            (_, true) => Port::Console,
            (true, _) => Port::Grpc,
            _ => Port::Main,
        };
        reactor::duplicate_listener(fd)
            .and_then(|socket| self.lock().listen(socket, port))
            .map_err(|error| errors::io(&error))
    }

    fn fileno(&self) -> PyResult<Descriptor> {
        self.lock().fd().map_err(|error| errors::io(&error))
    }

    fn turn<'py>(&self, py: Python<'py>, now_ms: u64, budget_us: u64) -> PyResult<Bound<'py, PyList>> {
        let hub = self.hub.get();
        self.more.store(true, Ordering::Relaxed); // a panic leaves events that the system does not report again
        let (more, events) = py
            .detach(|| {
                let hubs = hub.hubs();
                hubs.set_time(now_ms);
                let (mut reactor, mut first) = (self.lock(), hubs.lock());
                let more = reactor.turn(&mut first, now_ms, Duration::from_micros(budget_us))?;
                self.has_changed.store(first.end() | hubs.take_wake_up(), Ordering::Relaxed);
                drop((first, reactor));
                Ok((more, hubs.take_events()))
            })
            .map_err(|error: std::io::Error| errors::io(&error))?;
        self.more.store(more, Ordering::Relaxed);
        events::to_list(py, events)
    }

    fn flush(&self, py: Python<'_>, now_ms: u64) -> PyResult<()> {
        let hubs = self.hub.get().hubs();
        let flushed = py.detach(|| {
            hubs.flush();
            self.lock().flush(&mut hubs.lock(), now_ms)
        });
        flushed.map_err(|error| errors::io(&error))
    }

    fn wake(&self) -> PyResult<()> {
        self.lock().wake().map_err(|error| errors::io(&error))
    }

    #[getter]
    fn more(&self) -> bool {
        self.more.load(Ordering::Relaxed)
    }

    #[getter]
    fn has_changed(&self) -> bool {
        self.has_changed.load(Ordering::Relaxed)
    }

    #[getter]
    fn connection_count(&self) -> usize {
        self.lock().connection_count() + self.hub.get().hubs().connection_count()
    }

    fn stop_listening(&self) {
        self.lock().stop_listening();
    }

    fn close(&self, now_ms: u64) {
        let hubs = self.hub.get().hubs();
        self.lock().stop_listening();
        hubs.stop();
        if hubs.damage().is_some() { self.lock().abandon() } else { self.lock().close(&mut hubs.lock(), now_ms) }
    }
}
