//! Gray releases for Python.

use bytes::Bytes;
use nacos_core::configs::{ClientContext, Config, Gray, GrayPublication, GrayRefused, GraySpec, Md5, Removal, Rule};
use nacos_core::registry::ResourceKey;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;

use crate::configs::ConfigView;
use crate::finished::GivenFilling;
use crate::hub::Configs;
use crate::quotas;

/// One version of a gray release.
#[pyclass(frozen, module = "nacos_core._core")]
#[derive(Debug)]
pub struct GrayView {
    key: ResourceKey,
    gray: Gray,
}

impl GrayView {
    fn new(key: &ResourceKey, gray: &Gray) -> Self {
        Self { key: key.clone(), gray: gray.clone() }
    }
}

#[pymethods]
impl GrayView {
    #[getter]
    fn name(&self) -> &str {
        &self.gray.spec.name
    }

    #[getter]
    fn priority(&self) -> u32 {
        self.gray.spec.priority
    }

    #[getter]
    fn kind(&self) -> &'static str {
        self.gray.spec.rule.kind()
    }

    #[getter]
    fn rule(&self) -> &str {
        self.gray.spec.rule.text()
    }

    #[getter]
    fn config(&self) -> ConfigView {
        ConfigView::new(&self.key, &self.gray.version)
    }
}

/// Name, priority, kind and rule of a gray release, for the history.
pub type SpecParts = (String, u32, &'static str, String);

pub fn spec_parts(spec: &GraySpec) -> SpecParts {
    (spec.name.to_string(), spec.priority, spec.rule.kind(), spec.rule.text().to_owned())
}

fn rule(kind: &str, text: &str) -> PyResult<Rule> {
    Rule::parse(kind, text).map_err(|error| PyValueError::new_err(error.to_string()))
}

/// Raise `ValueError` if the rule is invalid.
#[pyfunction]
pub fn check_gray_rule(kind: &str, rule: &str) -> PyResult<()> {
    self::rule(kind, rule).map(|_| ())
}

/// Return the error code for the outcome of a command.
fn kind_of(refused: &GrayRefused) -> &'static str {
    match refused {
        GrayRefused::Md5Mismatch => "cas",
        GrayRefused::TooMany => "grays",
        GrayRefused::Absent(_) => "absent",
        GrayRefused::OverQuota(over) => quotas::kind_of(over),
    }
}

/// Outcome of a command: an md5, or error code and message.
#[derive(IntoPyObject)]
pub enum Outcome {
    Md5(String),
    Refused(Vec<String>),
}

fn outcome(result: Result<Md5, GrayRefused>) -> Outcome {
    match result {
        Ok(md5) => Outcome::Md5(md5.as_str().to_owned()),
        Err(refused) => Outcome::Refused(vec![kind_of(&refused).to_owned(), refused.to_string()]),
    }
}

#[pymethods]
impl Configs {
    #[pyo3(signature = (namespace, group, data_id, name, priority, kind, rule, content, r#type, *, now_ms, cas_md5 = "",
        encrypted_data_key = "", application = None, source_user = None, source_ip = None, filling = None))]
    #[expect(clippy::too_many_arguments, reason = "the release, and user, ip and time of the change")]
    fn publish_gray(
        &self,
        namespace: &str,
        group: &str,
        data_id: &str,
        name: &str,
        priority: u32,
        kind: &str,
        rule: &str,
        content: &[u8],
        r#type: &str,
        now_ms: u64,
        cas_md5: &str,
        encrypted_data_key: &str,
        application: Option<&str>,
        source_user: Option<&str>,
        source_ip: Option<&str>,
        filling: Option<GivenFilling>,
    ) -> PyResult<Outcome> {
        let config = Config {
            content: Bytes::copy_from_slice(content),
            kind: r#type.into(),
            encrypted_data_key: encrypted_data_key.into(),
            app_name: application.unwrap_or_default().into(),
            create_user: source_user.map(Into::into),
            create_ip: source_ip.map(Into::into),
            created_ms: now_ms,
            modified_ms: now_ms,
            is_template: filling.is_some(),
            ..Config::default()
        };
        let spec = GraySpec { name: name.into(), priority, rule: self::rule(kind, rule)? };
        let (key, mut hub) = ((namespace, group, data_id), self.lock());
        let published = hub.configs_mut().publish_gray(GrayPublication { key, spec, config, cas_md5 });
        if let Some(filling) = filling.filter(|_| published.is_ok()) {
            filling.store(hub.configs_mut(), key, name, now_ms);
        }
        drop(hub);
        Ok(outcome(published))
    }

    fn move_gray(&self, key: (String, String, String), name: &str, kind: &str, rule: &str) -> PyResult<bool> {
        let rule = self::rule(kind, rule)?;
        Ok(self.lock().configs_mut().move_gray((&key.0, &key.1, &key.2), name, rule))
    }

    #[pyo3(signature = (namespace, group, data_id, name, *, now_ms, source_user = None, source_ip = None))]
    #[expect(clippy::too_many_arguments, reason = "the release, and user, ip and time of the change")]
    fn remove_gray(
        &self,
        namespace: &str,
        group: &str,
        data_id: &str,
        name: &str,
        now_ms: u64,
        source_user: Option<String>,
        source_ip: Option<String>,
    ) -> bool {
        let (source_user, source_ip) = (source_user.map(Into::into), source_ip.map(Into::into));
        let by = Removal { source_user, source_ip, stamped_ms: now_ms };
        self.lock().configs_mut().remove_gray((namespace, group, data_id), name, by)
    }

    #[pyo3(signature = (namespace, group, data_id, name, *, now_ms, cas_md5 = "", source_user = None, source_ip = None))]
    #[expect(clippy::too_many_arguments, reason = "the release, and user, ip and time of the change")]
    fn promote_gray(
        &self,
        namespace: &str,
        group: &str,
        data_id: &str,
        name: &str,
        now_ms: u64,
        cas_md5: &str,
        source_user: Option<String>,
        source_ip: Option<String>,
    ) -> Outcome {
        let (source_user, source_ip) = (source_user.map(Into::into), source_ip.map(Into::into));
        let by = Removal { source_user, source_ip, stamped_ms: now_ms };
        outcome(self.lock().configs_mut().promote_gray((namespace, group, data_id), name, cas_md5, by))
    }

    fn grays(&self, namespace: &str, group: &str, data_id: &str) -> Vec<GrayView> {
        let key = ResourceKey::new((namespace, group, data_id));
        self.lock().configs().grays(key.parts()).iter().map(|gray| GrayView::new(&key, gray)).collect()
    }

    fn gray_count(&self) -> usize {
        self.lock().configs().gray_count()
    }

    fn gray_keys(&self) -> Vec<(String, String, String)> {
        let hub = self.lock();
        hub.configs()
            .gray_keys()
            .map(|(namespace, group, name)| (namespace.into(), group.into(), name.into()))
            .collect()
    }

    #[expect(clippy::needless_pass_by_value, reason = "PyO3 converts the list")]
    fn take_readers(&self, name: &str, keys: Vec<(String, String, String)>) -> Vec<Vec<(String, String)>> {
        let keys: Vec<_> = keys.iter().map(|(namespace, group, name)| (&**namespace, &**group, &**name)).collect();
        self.lock().configs_mut().take_readers(name, &keys)
    }

    #[pyo3(signature = (namespace, group, data_id, *, client_ip, tag = None, by_tag = false))]
    fn get_for_client(
        &self,
        namespace: &str,
        group: &str,
        data_id: &str,
        client_ip: &str,
        tag: Option<&str>,
        by_tag: bool,
    ) -> Option<(ConfigView, Option<GrayView>)> {
        let client = || ClientContext { ip: client_ip, tag, labels: None };
        let hub = self.lock();
        let key = ResourceKey::new((namespace, group, data_id));
        let selected = hub.configs().read_config(key.parts(), by_tag, "", client)?;
        Some((ConfigView::new(&key, selected.config), selected.gray.map(|gray| GrayView::new(&key, gray))))
    }

    #[pyo3(signature = (namespace, group, data_id, *, client_ip, tag = None))]
    fn md5_for_client(
        &self,
        namespace: &str,
        group: &str,
        data_id: &str,
        client_ip: &str,
        tag: Option<&str>,
    ) -> String {
        let client = || ClientContext { ip: client_ip, tag, labels: None };
        self.lock().configs().md5_for((namespace, group, data_id), client).to_owned()
    }
}
