//! Config quotas for Python.

use nacos_core::configs::{OverQuota, Quota, QuotaDefaults};
use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::hub::Configs;

/// Return the error code for the outcome of a command.
pub fn kind_of(over: &OverQuota) -> &'static str {
    match over {
        OverQuota::Cluster { .. } => "quota.cluster",
        OverQuota::Namespace { .. } => "quota.namespace",
        OverQuota::Group { .. } => "quota.group",
        OverQuota::Size { .. } => "quota.size",
    }
}

/// Namespace, group (empty for a quota of the whole namespace), count and bytes.
type QuotaParts = (String, String, usize, usize);

/// Namespace, group, data id and content.
type Wanted<'py> = (String, String, String, Bound<'py, PyBytes>);

#[pymethods]
impl Configs {
    #[pyo3(signature = (quotas, *, enforced, cluster_count, namespace_count, content_bytes))]
    fn set_quotas(
        &self,
        quotas: Vec<QuotaParts>,
        enforced: bool,
        cluster_count: usize,
        namespace_count: usize,
        content_bytes: usize,
    ) {
        let mut hub = self.lock();
        let configs = hub.configs_mut();
        configs.set_quota_defaults(QuotaDefaults { enforced, cluster_count, namespace_count, content_bytes });
        configs.set_quotas(quotas.iter().map(|(namespace, group, count, content_bytes)| {
            let group = (!group.is_empty()).then_some(&**group);
            (&**namespace, group, Quota { count: *count, content_bytes: *content_bytes })
        }));
    }

    #[pyo3(signature = (namespace, group = None))]
    fn quota(&self, namespace: &str, group: Option<&str>) -> (usize, usize, usize) {
        let hub = self.lock();
        let Quota { count, content_bytes } = hub.configs().quota(namespace, group);
        (hub.configs().usage(namespace, group), count, content_bytes)
    }

    /// Check whether all these configs may be published together. Return error code and message if not.
    fn check_quotas(&self, wanted: Vec<Wanted<'_>>) -> Option<[String; 2]> {
        let wanted: Vec<_> = wanted
            .iter()
            .map(|(namespace, group, data_id, content)| ((&**namespace, &**group, &**data_id), content.as_bytes()))
            .collect();
        let over = self.lock().configs().check_batch_quota(&wanted).err()?;
        Some([kind_of(&over).to_owned(), over.to_string()])
    }
}
