//! How the generator presents itself to a server that others use too. It comes from the environment, because other users
//! of a machine can read a command line.

use std::env;
use std::sync::LazyLock;

/// The variables of `options::HELP`. An empty text means that one is not set.
#[derive(Debug)]
pub struct Caller {
    pub namespace: String,
    pub token: String,
    pub tls_name: String,
    pub certificate_hex: String,
}

pub static CALLER: LazyLock<Caller> = LazyLock::new(|| {
    let read = |name| env::var(format!("NACOS_LOAD_{name}")).unwrap_or_default();
    Caller {
        namespace: read("NAMESPACE"),
        token: read("TOKEN"),
        tls_name: read("TLS_NAME"),
        certificate_hex: read("CERTIFICATE"),
    }
});

impl Caller {
    /// The operations that keep to `namespace`.
    pub const OPERATIONS: [&str; 5] =
        ["grpc-config-get", "grpc-config-publish", "grpc-register", "grpc-config-push", "grpc-push"];

    /// Return the JSON field with the namespace of a configuration.
    pub fn tenant_field(&self) -> String {
        format!(r#""tenant":{}"#, serde_json::Value::from(self.namespace.as_str()))
    }

    /// Return the JSON field with the namespace of a service.
    pub fn namespace_field(&self) -> String {
        let namespace = if self.namespace.is_empty() { "public" } else { &self.namespace };
        format!(r#""namespace":{}"#, serde_json::Value::from(namespace))
    }
}
