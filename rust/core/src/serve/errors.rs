//! Errors of naming requests and of commands of the log.

use super::connections::budgets::OverBudget;
use super::rights::Denied;
use super::routing::input::InputError;
use crate::registry::{MetadataChangeError, RegistryError};

/// Reason for rejecting a naming request.
#[derive(Debug, thiserror::Error)]
pub enum Refusal {
    #[error(transparent)]
    Input(#[from] InputError),
    #[error(transparent)]
    Registry(#[from] RegistryError),
    #[error(transparent)]
    Denied(#[from] Denied),
    #[error(transparent)]
    OverBudget(#[from] OverBudget),
}

impl Refusal {
    /// Return the fault of the request in words that quote nothing of it. `None`: permissions and budgets have reports
    /// of their own.
    pub(super) fn name_fault(&self) -> Option<String> {
        Some(match self {
            Self::Denied(_) | Self::OverBudget(_) => return None,
            Self::Input(InputError::Metadata(_)) => "metadata format incorrect".into(),
            Self::Input(InputError::RequestType(_)) => "unsupported request type".into(),
            Self::Input(error) => error.to_string(),
            Self::Registry(_) => "a service cannot have both ephemeral and persistent instances".into(),
        })
    }
}

/// Reason for rejecting an in-process registration or a command of the log.
#[derive(Debug, thiserror::Error)]
pub enum ApplyError {
    #[error("an instance must be a JSON object: {0}")]
    Json(#[from] serde_json::Error),
    #[error(transparent)]
    Refused(#[from] Refusal),
    #[error("a metadata change must be a JSON object of a known type: {0}")]
    Change(serde_json::Error),
    #[error(transparent)]
    MetadataChangeError(#[from] MetadataChangeError),
}

impl From<InputError> for ApplyError {
    fn from(error: InputError) -> Self {
        Refusal::from(error).into()
    }
}

impl From<RegistryError> for ApplyError {
    fn from(error: RegistryError) -> Self {
        Refusal::from(error).into()
    }
}
