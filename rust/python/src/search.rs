//! Searches for configs and services from Python.

use std::collections::HashSet;
use std::sync::{Mutex, MutexGuard};

use nacos_core::configs::{Filter, Found, Order, Pattern, Search};
use nacos_core::registry;
use nacos_core::serve::{ListFormat, to_json_list};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::borrow::new_bytes;
use crate::configs::ConfigView;
use crate::hub::{Configs, Naming};

/// A config search. Call `Configs.search` until it returns True.
#[pyclass(frozen, module = "nacos_core._core")]
#[derive(Debug)]
pub struct ConfigSearch(Mutex<Search>);

impl ConfigSearch {
    fn lock(&self) -> MutexGuard<'_, Search> {
        self.0.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
    }
}

type FoundConfig = (String, String, String, ConfigView);

fn owned((key, config): &Found) -> FoundConfig {
    let (namespace, group, data_id) = key.parts();
    (namespace.to_owned(), group.to_owned(), data_id.to_owned(), ConfigView::new(key, config))
}

#[pymethods]
impl ConfigSearch {
    #[new]
    #[pyo3(signature = (namespace, *, exact = false, data_id = "", group = "", application = "", content = "",
        tags = vec![], types = vec![], ids = None, skip_count = 0, count = usize::MAX))]
    #[expect(clippy::too_many_arguments, reason = "the criteria of a search")]
    fn new(
        namespace: Option<&str>,
        exact: bool,
        data_id: &str,
        group: &str,
        application: &str,
        content: &str,
        tags: Vec<String>,
        types: Vec<String>,
        ids: Option<HashSet<u64>>,
        skip_count: usize,
        count: usize,
    ) -> Self {
        let name = |text: &str| if exact { Pattern::exact(text) } else { Pattern::wildcard(text) };
        let (data_id, group) = (name(data_id), name(group));
        let (application, content) = (Pattern::exact(application), Pattern::contained(content));
        let (tags, types) = (tags.iter().filter_map(|tag| name(tag)).collect(), types.into_iter().collect());
        let filter = Filter { data_id, group, application, content, tags, types, ids };
        Self(Mutex::new(Search::new(namespace, filter, skip_count, count)))
    }

    #[getter]
    fn total_count(&self) -> usize {
        self.lock().total_count()
    }

    /// Free the results without the GIL, because that can take long.
    fn release(&self, py: Python<'_>) {
        let found = self.lock().take_found();
        py.detach(|| drop(found));
    }

    /// Sort the results without the GIL, because that can take long.
    fn sort(&self, py: Python<'_>, order: &str, is_descending: bool) -> PyResult<()> {
        let order = match order {
            "name" => Order::Name,
            "group" => Order::Group,
            "type" => Order::Type,
            "time" => Order::Modified,
            "user" => Order::User,
            _ => return Err(PyValueError::new_err(format!("order {order:?} must be name, group, type, time or user"))),
        };
        py.detach(|| self.lock().sort(order, is_descending));
        Ok(())
    }

    #[getter]
    fn found_count(&self) -> usize {
        self.lock().found().len()
    }

    #[getter]
    fn content_bytes(&self) -> usize {
        self.lock().content_bytes()
    }

    #[pyo3(signature = (shown, first = 0, count = usize::MAX))]
    fn to_json<'py>(&self, py: Python<'py>, shown: &str, first: usize, count: usize) -> PyResult<Bound<'py, PyBytes>> {
        let format = match shown {
            "whole" => ListFormat::Full,
            "without content" => ListFormat::WithoutContent,
            "basic" => ListFormat::Basic,
            _ => return Err(PyValueError::new_err(format!("shown {shown:?} must be whole, without content or basic"))),
        };
        let list = py.detach(|| to_json_list(part(self.lock().found(), first, count), format));
        new_bytes(py, &list)
    }

    #[pyo3(signature = (first = 0, count = usize::MAX))]
    fn found(&self, first: usize, count: usize) -> Vec<FoundConfig> {
        part(self.lock().found(), first, count).iter().map(owned).collect()
    }
}

fn part(found: &[Found], first: usize, count: usize) -> &[Found] {
    let first = first.min(found.len());
    &found[first..first.saturating_add(count).min(found.len())]
}

/// A service search. Call `Naming.search` until it returns True.
#[pyclass(frozen, module = "nacos_core._core")]
#[derive(Debug)]
pub struct ServiceSearch(Mutex<registry::ServiceSearch>);

impl ServiceSearch {
    fn lock(&self) -> MutexGuard<'_, registry::ServiceSearch> {
        self.0.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
    }
}

#[pymethods]
impl ServiceSearch {
    #[new]
    #[pyo3(signature = (
        namespace, group_part, name_part, *, with_empty, page_no, page_size, only_unhealthy = false,
        trouble_first = false, pinned = Vec::new(), only_pinned = false,
    ))]
    #[allow(clippy::too_many_arguments)]
    fn new(
        namespace: &str,
        group_part: &str,
        name_part: &str,
        with_empty: bool,
        page_no: usize,
        page_size: usize,
        only_unhealthy: bool,
        trouble_first: bool,
        pinned: Vec<(String, String)>,
        only_pinned: bool,
    ) -> Self {
        let parts = (group_part, name_part);
        let search = registry::ServiceSearch::new(namespace, parts, with_empty, page_no, page_size);
        let pinned = pinned.into_iter().map(|(group, name)| registry::ResourceKey::new((namespace, &group, &name)));
        let search = if trouble_first {
            search.in_any_case(parts).trouble_first().pin(pinned.collect(), only_pinned)
        } else {
            search
        };
        Self(Mutex::new(if only_unhealthy { search.only_unhealthy() } else { search }))
    }

    fn to_json<'py>(&self, py: Python<'py>) -> Bound<'py, PyBytes> {
        PyBytes::new(py, &self.lock().to_json())
    }
}

#[pymethods]
impl Configs {
    fn search(&self, search: &ConfigSearch) -> bool {
        let mut search = search.lock();
        self.lock().search_configs(&mut search)
    }
}

#[pymethods]
impl Naming {
    fn search(&self, search: &ServiceSearch) -> bool {
        let mut search = search.lock();
        self.lock().registry().search_services(&mut search)
    }
}
