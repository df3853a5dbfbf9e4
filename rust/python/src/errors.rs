//! Conversion of core errors into Python exceptions. All errors are converted here.

use nacos_core::registry::RegistryError;
use nacos_core::serve::{ApplyError, InputError, Refusal, SnapshotError};
use pyo3::create_exception;
use pyo3::exceptions::{PyException, PyOSError, PyPermissionError, PyValueError};
use pyo3::panic::PanicException;
use pyo3::prelude::*;

create_exception!(nacos_core._core, InvalidInstance, PyValueError, "An instance or a service name is invalid.");
create_exception!(
    nacos_core._core,
    FilteredParameter,
    InvalidInstance,
    "The parameter filter of Nacos finds this error, before any handler runs."
);
create_exception!(
    nacos_core._core,
    KindConflict,
    PyValueError,
    "The service contains instances of the other kind (persistent or ephemeral)."
);

/// Let `except Exception` catch a panic like any other unexpected error: it ends one request, or restarts one task. PyO3
/// derives its class from `BaseException` because state may be broken, but the stores and the log guard themselves. Each
/// extension has its own class, so others are not affected.
pub fn make_panics_ordinary(py: Python<'_>) -> PyResult<()> {
    py.get_type::<PanicException>().setattr("__bases__", (py.get_type::<PyException>(),))
}

pub fn input(error: &InputError) -> PyErr {
    if error.is_filter_error() {
        FilteredParameter::new_err(error.to_string())
    } else {
        InvalidInstance::new_err(error.to_string())
    }
}

pub fn kind(error: &RegistryError) -> PyErr {
    KindConflict::new_err(error.to_string())
}

pub fn apply(error: &ApplyError) -> PyErr {
    match error {
        ApplyError::MetadataChangeError(_) => PyValueError::new_err(error.to_string()),
        ApplyError::Refused(Refusal::Input(error)) => input(error),
        ApplyError::Json(_) | ApplyError::Change(_) => InvalidInstance::new_err(error.to_string()),
        ApplyError::Refused(Refusal::Registry(error)) => kind(error),
        ApplyError::Refused(Refusal::OverBudget(_)) => PyValueError::new_err(error.to_string()),
        ApplyError::Refused(Refusal::Denied(_)) => PyPermissionError::new_err(error.to_string()),
    }
}

pub fn snapshot(error: &SnapshotError) -> PyErr {
    PyValueError::new_err(error.to_string())
}

pub fn io(error: &std::io::Error) -> PyErr {
    PyOSError::new_err((error.raw_os_error(), error.to_string()))
}
