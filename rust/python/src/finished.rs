//! The finished contents of templates for Python.

use std::collections::{BTreeMap, HashSet};

use bytes::Bytes;
use nacos_core::configs::{Filling, KeyParts};
use nacos_core::registry::ResourceKey;
use pyo3::prelude::*;
use pyo3::pybacked::PyBackedBytes;

use crate::configs::ConfigView;
use crate::hub::Configs;

/// A finished content, and its references as `namespace/name`.
#[derive(Debug, FromPyObject)]
pub struct GivenFilling(PyBackedBytes, Vec<String>);

impl GivenFilling {
    /// Give it to a template. Return false if there is none.
    pub fn store(
        self,
        configs: &mut nacos_core::configs::Configs,
        key: KeyParts<'_>,
        release: &str,
        now_ms: u64,
    ) -> bool {
        let references = self.1.into_iter().map(Into::into).collect();
        configs.finish(key, release, Filling { content: Bytes::copy_from_slice(&self.0), references }, now_ms)
    }
}

#[pymethods]
impl Configs {
    #[pyo3(signature = (namespace, group, data_id, release, filling, *, now_ms))]
    fn finish(
        &self,
        namespace: &str,
        group: &str,
        data_id: &str,
        release: &str,
        filling: GivenFilling,
        now_ms: u64,
    ) -> bool {
        filling.store(self.lock().configs_mut(), (namespace, group, data_id), release, now_ms)
    }

    #[pyo3(signature = (namespace, group, data_id, release = ""))]
    fn served(&self, namespace: &str, group: &str, data_id: &str, release: &str) -> Option<ConfigView> {
        let key = ResourceKey::new((namespace, group, data_id));
        self.lock().configs().served(key.parts(), release).map(|config| ConfigView::new(&key, config))
    }

    #[expect(clippy::needless_pass_by_value, reason = "PyO3 converts the set")]
    fn find_users(&self, references: HashSet<String>) -> Vec<(String, String, String, String)> {
        let hub = self.lock();
        let users = hub.configs().find_users(|reference| references.contains(reference));
        let named = users.into_iter().map(|user| (user.key.parts(), user.release));
        named
            .map(|((namespace, group, name), release)| (namespace.into(), group.into(), name.into(), release.into()))
            .collect()
    }

    fn count_users(&self) -> BTreeMap<String, usize> {
        let hub = self.lock();
        hub.configs().count_users().into_iter().map(|(reference, count)| (reference.to_owned(), count)).collect()
    }
}
