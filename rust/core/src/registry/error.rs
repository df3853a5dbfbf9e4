//! Errors of the registry.

/// Why a publication was refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RegistryError {
    /// The first registration decides whether a service is ephemeral or persistent, until the service is cleaned.
    /// Clients know this text from Nacos.
    #[error("Current service {service} is {} service, can't register {} instance.{}",
        kind_name(*.existing_is_ephemeral), kind_name(!*.existing_is_ephemeral),
        remedy(*.is_just_created, !*.existing_is_ephemeral))]
    KindConflict {
        /// `group@@name`.
        service: String,
        /// The kind of the service. The refused publication has the other kind.
        existing_is_ephemeral: bool,
        /// Whether the kind comes only from a creation within the last minute.
        is_just_created: bool,
    },
}

fn remedy(is_just_created: bool, ephemeral: bool) -> String {
    if !is_just_created {
        return String::new();
    }
    format!(" It was just created: try again in a minute, or delete it and create it with ephemeral={ephemeral}.")
}

fn kind_name(is_ephemeral: bool) -> &'static str {
    if is_ephemeral { "ephemeral" } else { "persistent" }
}
