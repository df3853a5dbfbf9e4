//! Errors of the registry.

/// Why a publication was refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RegistryError {
    /// The first registration decides whether a service is ephemeral or persistent, until the service is cleaned.
    /// Clients know this text from Nacos.
    #[error("Current service {service} is {} service, can't register {} instance.",
        kind_name(*.existing_is_ephemeral), kind_name(!*.existing_is_ephemeral))]
    KindConflict {
        /// `group@@name`.
        service: String,
        /// The kind of the service. The refused publication has the other kind.
        existing_is_ephemeral: bool,
    },
}

fn kind_name(is_ephemeral: bool) -> &'static str {
    if is_ephemeral { "ephemeral" } else { "persistent" }
}
