//! Parsing and validation of instances and service names, including defaults.
//!
//! All naming parameters are checked here, whichever API they come from. Rules and defaults: protocol/semantics.md
//! sections 1 and 4, protocol/grpc.md section 5.

use serde::{Deserialize, Serialize};

use super::metadata::{self, MetadataInput};
use super::scalar;
use super::text::Text;
use crate::limits;
use crate::registry::{Instance, Metadata};

pub const DEFAULT_NAMESPACE: &str = "public";
pub const DEFAULT_GROUP: &str = "DEFAULT_GROUP";
pub const DEFAULT_CLUSTER: &str = "DEFAULT";

/// Reason for rejecting an instance or a service name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InputError {
    #[error("Param '{0}' is required.")]
    Missing(&'static str),
    #[error("Param '{name}' is illegal, the param length should not exceed {max}.")]
    TooLong { name: &'static str, max: usize },
    #[error("Param '{0}' is illegal, illegal characters should not appear in the param.")]
    Characters(&'static str),
    #[error("Param 'port' is illegal, the value should be between 0 and 65535.")]
    Port,
    #[error("instance format invalid: The weights range from 0.0 to 10000.0")]
    Weight,
    #[error(
        "instance format invalid: the heart beat timeout and the delete timeout must not be shorter than the heart beat interval"
    )]
    HeartBeat,
    #[error("metadata format incorrect:{0}")]
    Metadata(String),
    #[error("Param '{name}' is illegal, it should be {wanted}.")]
    Value { name: &'static str, wanted: &'static str },
    #[error("The instance is still registered: {0}.")]
    NotRemovable(&'static str),
    #[error("Unsupported request type {0}")]
    RequestType(String),
}

impl InputError {
    /// Return whether Nacos detects this error in its parameter filter, which runs before all handlers.
    pub fn is_filter_error(&self) -> bool {
        matches!(self, InputError::TooLong { .. } | InputError::Characters(_) | InputError::Port)
    }
}

/// An instance in JSON, as received over gRPC, from commands of the log, and in-process.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct InstanceInput<'a> {
    #[serde(borrow, skip_serializing_if = "Option::is_none")]
    pub instance_id: Option<Text<'a>>,
    #[serde(borrow)]
    pub ip: Option<Text<'a>>,
    #[serde(deserialize_with = "scalar::whole_number")]
    pub port: i64,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "scalar::number")]
    pub weight: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "scalar::flag")]
    pub healthy: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "scalar::flag")]
    pub enabled: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "scalar::flag")]
    pub ephemeral: Option<bool>,
    #[serde(borrow, skip_serializing_if = "Option::is_none")]
    pub cluster_name: Option<Text<'a>>,
    #[serde(borrow, skip_serializing_if = "Option::is_none")]
    pub service_name: Option<Text<'a>>,
    #[serde(borrow, deserialize_with = "metadata::read")]
    pub metadata: Option<MetadataInput<'a>>,
}

/// How to build an instance id if the client sent none. It differs between the APIs of Nacos (protocol/answers).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum IdStyle {
    /// `ip#port#cluster#<service name as the client wrote it into the instance>`
    AsSent,
    /// `ip#port#cluster#group@@service`
    Grouped,
    /// No id (v3 client API).
    Absent,
}

impl InstanceInput<'_> {
    /// Validate the instance and fill in defaults.
    pub fn into_instance(
        self,
        service: &ServiceName<'_>,
        ephemeral: bool,
        style: IdStyle,
    ) -> Result<Instance, InputError> {
        let ip = self.ip.as_deref().map(str::trim).filter(|ip| !ip.is_empty()).ok_or(InputError::Missing("ip"))?;
        check_ip(ip)?;
        let port = u16::try_from(self.port).map_err(|_| InputError::Port)?;
        let weight = self.weight.unwrap_or(1.0);
        if !(0.0..=10000.0).contains(&weight) {
            return Err(InputError::Weight);
        }
        let cluster =
            self.cluster_name.as_deref().map(str::trim).filter(|name| !name.is_empty()).unwrap_or(DEFAULT_CLUSTER);
        check_cluster(cluster)?;
        let metadata = self.collect_metadata();
        check_metadata(&metadata)?;
        let instance_id = match (self.instance_id.as_deref().filter(|id| !id.is_empty()), style) {
            (Some(id), IdStyle::AsSent | IdStyle::Grouped) => {
                check_length("instanceId", id, limits::INSTANCE_ID_CHARACTERS_MAX)?;
                Some(id.into())
            }
            (None, IdStyle::AsSent) => {
                let name = self.service_name.as_deref().filter(|name| !name.is_empty()).unwrap_or(service.name);
                check_length("serviceName", name, limits::SERVICE_NAME_CHARACTERS_MAX + limits::GROUP_CHARACTERS_MAX)?;
                Some([ip, itoa::Buffer::new().format(port), cluster, name].join("#").into())
            }
            (None, IdStyle::Grouped) => {
                let ServiceName { group, name, .. } = *service;
                Some([ip, "#", itoa::Buffer::new().format(port), "#", cluster, "#", group, "@@", name].concat().into())
            }
            (_, IdStyle::Absent) => None,
        };
        Ok(Instance {
            ip: ip.into(),
            port,
            weight,
            healthy: self.healthy.unwrap_or(true),
            enabled: self.enabled.unwrap_or(true),
            ephemeral,
            cluster: cluster.into(),
            metadata,
            instance_id,
        })
    }
}

impl InstanceInput<'_> {
    /// Leave out what a removal does not need, so that it is not refused for that.
    pub(crate) fn for_removal(self) -> Self {
        Self { weight: None, metadata: None, ..self }
    }

    fn collect_metadata(&self) -> Metadata {
        let pairs = self.metadata.iter().flatten();
        pairs.filter_map(|(name, value)| value.as_deref().map(|value| (&**name, value))).collect()
    }

    /// Return the style of ids over gRPC: as in Nacos, only an instance without a service name gets the grouped one.
    pub fn grpc_id_style(&self) -> IdStyle {
        if self.service_name.as_deref().is_none_or(str::is_empty) { IdStyle::Grouped } else { IdStyle::AsSent }
    }

    /// Build the instance id of the HTTP v1 API.
    pub fn grouped_id(&self, service: &ServiceName<'_>) -> String {
        let cluster = self.cluster_name.as_deref().filter(|name| !name.is_empty()).unwrap_or(DEFAULT_CLUSTER);
        let ip = self.ip.as_deref().unwrap_or("");
        format!("{ip}#{}#{cluster}#{}@@{}", self.port, service.group, service.name)
    }
}

/// Namespace, group and name of a service, with defaults filled in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ServiceName<'a> {
    pub namespace: &'a str,
    pub group: &'a str,
    pub name: &'a str,
}

impl<'a> ServiceName<'a> {
    /// Parse and check a service name. A group in `name` (`group@@name`) takes precedence over `group`. Blank namespace
    /// and group mean the defaults.
    pub fn new(namespace: &'a str, group: &'a str, name: &'a str) -> Result<Self, InputError> {
        let namespace = or_default(namespace, DEFAULT_NAMESPACE);
        let name = name.trim();
        // For short names this is much faster than `split_once`.
        let (group, name) = match name.as_bytes().windows(2).position(|pair| pair == b"@@") {
            Some(at) => (&name[..at], &name[at + 2..]),
            None => (or_default(group, DEFAULT_GROUP), name),
        };
        if name.is_empty() {
            return Err(InputError::Missing("serviceName"));
        }
        if group.is_empty() {
            return Err(InputError::Missing("groupName"));
        }
        check_namespace(namespace)?;
        check_name_characters("groupName", group, limits::GROUP_CHARACTERS_MAX, is_key_character)?;
        check_length("serviceName", name, limits::SERVICE_NAME_CHARACTERS_MAX)?;
        let is_plain = name.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'@');
        if !is_plain && (name.starts_with('@') || name.contains("@@") || name.chars().any(is_forbidden_in_service)) {
            return Err(InputError::Characters("serviceName"));
        }
        Ok(Self { namespace, group, name })
    }

    pub fn key(&self) -> (&'a str, &'a str, &'a str) {
        (self.namespace, self.group, self.name)
    }
}

/// Check a comma-separated list of cluster names; empty means all.
pub fn check_clusters(clusters: &str) -> Result<(), InputError> {
    check_length("clusters", clusters, limits::CLUSTERS_CHARACTERS_MAX)?;
    clusters.split(',').filter(|name| !name.is_empty()).try_for_each(check_cluster)
}

pub fn check_namespace(namespace: &str) -> Result<(), InputError> {
    check_name_characters("namespaceId/tenant", namespace, limits::NAMESPACE_CHARACTERS_MAX, is_namespace_character)
}

/// Check the key of a config like the parameter filter of Nacos, which accepts an empty group and data id.
///
/// An error contains the text of Nacos and a sentence with the wrong value.
pub fn check_config_key((namespace, group, data_id): (&str, &str, &str)) -> Result<(), (InputError, String)> {
    check_namespace(namespace)
        .map_err(|error| explain(error, namespace, is_namespace_character, "letters A-Z and a-z, digits, - and _"))?;
    for (parameter, name, max) in
        [("dataId", data_id, limits::DATA_ID_CHARACTERS_MAX), ("group", group, limits::GROUP_CHARACTERS_MAX)]
    {
        if !name.is_empty() {
            check_name_characters(parameter, name, max, is_key_character)
                .map_err(|error| explain(error, name, is_key_character, "letters, digits and - _ . :"))?;
        }
    }
    Ok(())
}

fn explain(error: InputError, name: &str, is_allowed: fn(char) -> bool, allowed: &str) -> (InputError, String) {
    let detail = match name.chars().find(|c| !is_allowed(*c)) {
        _ if matches!(error, InputError::TooLong { .. }) => format!("It has {} characters.", name.chars().count()),
        Some(wrong) => {
            format!("'{}' contains '{}'; allowed are {allowed}", name.escape_debug(), wrong.escape_debug())
        }
        None => format!("It is empty; allowed are {allowed}"),
    };
    (error, detail)
}

pub(crate) fn check_cluster(cluster: &str) -> Result<(), InputError> {
    // The underscore is allowed because 1.x clients use it.
    check_name_characters("cluster", cluster, limits::CLUSTER_CHARACTERS_MAX, |c| {
        c.is_ascii_alphanumeric() || matches!(c, '_' | '-')
    })
}

pub(crate) fn check_ip(ip: &str) -> Result<(), InputError> {
    // Host names are allowed too, as in Nacos.
    check_name_characters("ip", ip, limits::IP_CHARACTERS_MAX, |c| {
        c.is_ascii_alphanumeric() || matches!(c, '.' | ':' | '-' | '_' | '%' | '[' | ']')
    })
}

pub(crate) fn check_metadata_length(metadata: &Metadata, max: usize) -> Result<(), InputError> {
    let characters = metadata.iter().map(|(name, value)| name.chars().count() + value.chars().count());
    if metadata.stored_bytes() > max && characters.sum::<usize>() > max {
        return Err(InputError::TooLong { name: "metadata", max });
    }
    Ok(())
}

pub(crate) fn check_metadata(metadata: &Metadata) -> Result<(), InputError> {
    check_metadata_length(metadata, limits::METADATA_CHARACTERS_MAX)?;
    let interval_ms = metadata.beat_interval_ms();
    if metadata.beat_timeout_ms() < interval_ms || metadata.delete_timeout_ms() < interval_ms {
        return Err(InputError::HeartBeat);
    }
    Ok(())
}

pub(crate) fn check_length(name: &'static str, value: &str, max: usize) -> Result<(), InputError> {
    if value.len() > max && value.chars().count() > max {
        return Err(InputError::TooLong { name, max });
    }
    Ok(())
}

/// Check a name that may only have certain characters.
fn check_name_characters(
    name: &'static str,
    value: &str,
    max: usize,
    is_allowed: impl Fn(char) -> bool,
) -> Result<(), InputError> {
    check_length(name, value, max)?;
    if value.is_empty() || !value.chars().all(is_allowed) {
        return Err(InputError::Characters(name));
    }
    Ok(())
}

fn is_namespace_character(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '_' | '-')
}

/// As in Nacos before 2.3, letters of any script count if they fit into one `char` of Java.
fn is_key_character(c: char) -> bool {
    (c.is_alphanumeric() && c.len_utf16() == 1) || matches!(c, '_' | '-' | ':' | '.')
}

fn is_forbidden_in_service(c: char) -> bool {
    c.is_whitespace() || c.is_control()
}

fn or_default<'a>(value: &'a str, default: &'a str) -> &'a str {
    let value = value.trim();
    if value.is_empty() { default } else { value }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn service() -> ServiceName<'static> {
        ServiceName::new("", "", "orders").expect("a good name")
    }

    fn read(json: &str) -> Result<Instance, InputError> {
        serde_json::from_str::<InstanceInput<'_>>(json).expect("json").into_instance(&service(), true, IdStyle::AsSent)
    }

    #[test]
    fn instance_defaults_are_filled_in() {
        let instance = read(r#"{"ip":"10.0.0.1","port":80}"#).expect("valid");
        assert_eq!((instance.weight, instance.healthy, instance.enabled), (1.0, true, true));
        assert_eq!(instance.instance_id.as_deref(), Some("10.0.0.1#80#DEFAULT#orders"));
        assert_eq!((service().namespace, service().group), ("public", "DEFAULT_GROUP"));
    }

    #[test]
    fn invalid_instance_is_rejected_with_the_reason() {
        assert_eq!(read(r#"{"port":80}"#).unwrap_err(), InputError::Missing("ip"));
        assert_eq!(read(r#"{"ip":"1.1.1.1","port":70000}"#).unwrap_err(), InputError::Port);
        assert_eq!(read(r#"{"ip":"1.1.1.1","port":-1}"#).unwrap_err(), InputError::Port);
        assert_eq!(read(r#"{"ip":"1.1.1.1","port":1,"weight":10001}"#).unwrap_err(), InputError::Weight);
        assert_eq!(read(r#"{"ip":"1.1 1","port":1}"#).unwrap_err(), InputError::Characters("ip"));
        assert_eq!(
            read(r#"{"ip":"1.1.1.1","port":1,"clusterName":"a,b"}"#).unwrap_err(),
            InputError::Characters("cluster")
        );
        assert_eq!(
            read(r#"{"ip":"1.1.1.1","port":1,"metadata":{"preserved.heart.beat.timeout":"10"}}"#).unwrap_err(),
            InputError::HeartBeat
        );
    }

    #[test]
    fn group_in_the_name_takes_precedence() {
        let name = ServiceName::new("", "other", "mine@@orders").expect("valid");
        assert_eq!((name.group, name.name), ("mine", "orders"));
        assert_eq!(ServiceName::new("", "", "@@orders").unwrap_err(), InputError::Missing("groupName"));
        assert_eq!(ServiceName::new("", "", "a b").unwrap_err(), InputError::Characters("serviceName"));
        assert_eq!(ServiceName::new("a/b", "", "x").unwrap_err(), InputError::Characters("namespaceId/tenant"));
        assert!(ServiceName::new("", "", "providers:com.example.Api:1.0:").is_ok(), "Dubbo names contain colons");
    }

    #[test]
    fn names_and_metadata_are_checked_by_characters() {
        for (name, is_valid) in [("é", true), ("a@b", true), ("g@@@a", false), ("g@@a@@b", false), ("服务", true)] {
            assert_eq!(ServiceName::new("", "", name).is_ok(), is_valid, "{name}");
        }
        assert_eq!(ServiceName::new("", "😀", "a").unwrap_err(), InputError::Characters("groupName"));
        let check = |count| check_metadata(&Metadata::from_iter([("", "é".repeat(count))]));
        assert!(check(limits::METADATA_CHARACTERS_MAX).is_ok() && check(limits::METADATA_CHARACTERS_MAX + 1).is_err());
    }
}
