//! The hub for Python. Each store has its own class; their methods are in the module of each subject.

use std::collections::HashMap;
use std::sync::Arc;

use nacos_core::reactor::{HubGuard, Hubs};
use nacos_core::serve::{self, ContextPath, DecodedSnapshot, HUBS_COUNT_MAX, HubSettings, ServiceName};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::{PyDict, PyList, PyString};

use crate::errors;
use crate::frozen::Frozen;
use crate::streams::consume;

type ServiceParts<'a> = (&'a str, &'a str, &'a str);

/// Define the Python classes that share the hub, one per subject.
macro_rules! subject {
    ($(#[$doc:meta] $name:ident,)*) => {$(
        #[$doc]
        #[pyclass(frozen, module = "nacos_core._core")]
        #[derive(Debug)]
        pub struct $name(pub(crate) Arc<Hubs>);

        impl $name {
            /// Return the first hub. Its methods for stores and settings apply to all hubs.
            pub(crate) fn lock(&self) -> HubGuard<'_> {
                self.0.lock()
            }
        }
    )*};
}

subject! {
    /// Client connections: bytes, responses and pushes.
    Connections,
    /// The registry of services and instances.
    Naming,
    /// The store of configurations, with their history, gray releases and quotas.
    Configs,
    /// Ephemeral publications that the nodes of a cluster replicate.
    Distro,
    /// The past of instances and subscriptions on this node.
    History,
    /// Users, roles and permissions that the core checks.
    Access,
}

/// The router and all stores of a node, one attribute per subject.
#[pyclass(frozen, get_all, module = "nacos_core._core")]
#[derive(Debug)]
pub struct Hub {
    connections: Py<Connections>,
    naming: Py<Naming>,
    configs: Py<Configs>,
    distro: Py<Distro>,
    history: Py<History>,
    access: Py<Access>,
}

/// Return namespace, group and name of a service, with defaults filled in.
#[pyfunction]
pub fn service_key(namespace: &str, group: &str, name: &str) -> PyResult<(String, String, String)> {
    let name = service((namespace, group, name))?;
    Ok((name.namespace.to_owned(), name.group.to_owned(), name.name.to_owned()))
}

/// Return the error text of Nacos for an invalid config key, and a sentence with the wrong value.
#[pyfunction]
pub fn find_key_error(namespace: &str, group: &str, data_id: &str) -> Option<(String, String)> {
    let (error, detail) = serve::check_config_key((namespace, group, data_id)).err()?;
    Some((error.to_string(), detail))
}

/// Parse metadata: a JSON object or `k=v,k2=v2`. Names with a null value are omitted.
#[pyfunction]
pub fn parse_metadata<'py>(py: Python<'py>, text: &str) -> PyResult<Bound<'py, PyDict>> {
    let parsed = serve::parse_metadata(text).map_err(|error| errors::input(&error))?;
    let pairs = PyDict::new(py);
    for (name, value) in parsed.iter().flatten() {
        if let Some(value) = value {
            pairs.set_item(&**name, &**value)?;
        }
    }
    Ok(pairs)
}

/// Return whether JSON has more than `count_max` commas and opening brackets outside its strings.
#[pyfunction]
pub fn has_more_values(json: &[u8], count_max: usize) -> bool {
    serve::has_more_values(json, count_max)
}

/// Parse a boolean word such as `true`, `no` or `1`. Return None for any other text.
#[pyfunction]
pub fn read_flag(text: &str) -> Option<bool> {
    serve::read_flag(text)
}

impl Hub {
    pub(crate) fn hubs(&self) -> &Arc<Hubs> {
        &self.connections.get().0
    }

    pub(crate) fn lock(&self) -> HubGuard<'_> {
        self.hubs().lock()
    }
}

pub(crate) fn service<'a>((namespace, group, name): ServiceParts<'a>) -> PyResult<ServiceName<'a>> {
    ServiceName::new(namespace, group, name).map_err(|error| errors::input(&error))
}

#[pymethods]
impl Hub {
    #[new]
    #[expect(clippy::too_many_arguments, reason = "Python passes them by name")]
    #[pyo3(signature = (*, digest_key, abilities, require_tokens, application_routes = None, udp_push = true, retired = Vec::new(), allowed_origins = Vec::new(), is_loopback_only = false, context_path = None, shows_traffic = false, threads_count = 1))]
    fn new(
        py: Python<'_>,
        digest_key: &[u8],
        abilities: &Bound<'_, PyDict>,
        require_tokens: bool,
        application_routes: Option<Vec<(String, String)>>,
        udp_push: bool,
        retired: Vec<(String, String)>,
        allowed_origins: Vec<String>,
        is_loopback_only: bool,
        context_path: Option<String>,
        shows_traffic: bool,
        threads_count: usize,
    ) -> PyResult<Self> {
        if !(1..HUBS_COUNT_MAX).contains(&threads_count) {
            let limit = HUBS_COUNT_MAX - 1;
            return Err(PyValueError::new_err(format!("threads_count must be from 1 to {limit}, got {threads_count}")));
        }
        let digest_key = digest_key
            .try_into()
            .map_err(|_| PyValueError::new_err(format!("digest_key must have 16 bytes, got {}", digest_key.len())))?;
        let mut table = std::collections::BTreeMap::new();
        for (name, value) in abilities {
            table.insert(name.extract::<String>()?, value.extract::<bool>()?);
        }
        let pairs: Vec<String> = table.iter().map(|(name, value)| format!("{name:?}:{value}")).collect();
        let abilities = format!("{{{}}}", pairs.join(","));
        let settings = HubSettings {
            digest_key,
            abilities,
            require_tokens,
            application_routes,
            udp_push,
            retired,
            allowed_origins,
            is_loopback_only,
            context_path: context_path.map(ContextPath).unwrap_or_default(),
            shows_traffic,
        };
        let shared = Arc::new(Hubs::new(settings, threads_count));
        Ok(Self {
            connections: Py::new(py, Connections(shared.clone()))?,
            naming: Py::new(py, Naming(shared.clone()))?,
            configs: Py::new(py, Configs(shared.clone()))?,
            distro: Py::new(py, Distro(shared.clone()))?,
            history: Py::new(py, History(shared.clone()))?,
            access: Py::new(py, Access(shared))?,
        })
    }

    fn counts<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyDict>> {
        let (mut http_requests, mut grpc_requests, mut connections, mut tls_connections) = (0, 0, 0, 0);
        for hub in self.hubs().each() {
            http_requests += hub.requests().http;
            grpc_requests += hub.requests().grpc;
            connections += hub.connection_count();
            tls_connections += hub.tls_connection_count();
        }
        let hub = self.lock();
        let counts = hub.registry().counts();
        let dict = PyDict::new(py);
        dict.set_item("services", counts.services)?;
        dict.set_item("instances", counts.instances)?;
        dict.set_item("subscribers", counts.subscribers)?;
        dict.set_item("connection_publishers", counts.connection_publishers)?;
        dict.set_item("ephemeral_publishers", counts.address_publishers_ephemeral)?;
        dict.set_item("persistent_publishers", counts.address_publishers_persistent)?;
        dict.set_item("connections", connections)?;
        dict.set_item("tls_connections", tls_connections)?;
        dict.set_item("configs", hub.configs().len())?;
        dict.set_item("gray_releases", hub.configs().gray_count())?;
        dict.set_item("clients", hub.clients().count())?;
        dict.set_item("config_listeners", hub.configs().listener_count())?;
        dict.set_item("http_requests", http_requests)?;
        dict.set_item("grpc_requests", grpc_requests)?;
        Ok(dict)
    }

    fn freeze(&self, py: Python<'_>) -> Frozen {
        Frozen(py.detach(|| self.lock().freeze()))
    }

    #[pyo3(signature = (data, now_ms, *, group = None))]
    fn restore_snapshot<'py>(
        &self,
        data: &Bound<'py, PyAny>,
        now_ms: u64,
        group: Option<&str>,
    ) -> PyResult<Bound<'py, PyList>> {
        let py = data.py();
        let restored = consume(data, |length, source| {
            let decoded = DecodedSnapshot::read(length, source)?;
            let replaced = self.lock().restore_snapshot(decoded, now_ms)?;
            // Free the old configs after the hub is unlocked.
            drop(replaced.before);
            Ok(replaced.changed)
        })?;
        let mut changed = restored.map_err(|error| errors::snapshot(&error))?;
        changed.retain(|key| group.is_none_or(|group| key.group() == group));
        // Namespaces and groups repeat, so their keys share the strings.
        let mut strings = HashMap::new();
        let mut shared = |text| strings.entry(text).or_insert_with(|| PyString::new(py, text)).clone();
        PyList::new(py, changed.iter().map(|key| (shared(key.namespace()), shared(key.group()), key.name())))
    }

    #[getter]
    fn damage(&self) -> Option<&str> {
        self.hubs().damage()
    }

    #[pyo3(signature = (*, in_change))]
    fn provoke_panic(&self, in_change: bool) {
        let mut hub = self.lock();
        if in_change {
            hub.configs_mut();
        }
        panic!("a test wants it");
    }

    fn set_ready(&self, ready: bool) {
        self.lock().set_ready(ready);
    }
}
