//! The slow hash of passwords. Python chooses its costs and stores its results.

use argon2::{Algorithm, Argon2, Params, Version};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;

/// Return the Argon2id digest with one lane. Other threads run meanwhile.
#[pyfunction]
pub fn argon2id(py: Python<'_>, password: &[u8], salt: &[u8], memory_kib: u32, passes: u32) -> PyResult<[u8; 32]> {
    let mut digest = [0; 32];
    py.detach(|| {
        let costs = Params::new(memory_kib, passes, 1, None)?;
        Argon2::new(Algorithm::Argon2id, Version::V0x13, costs).hash_password_into(password, salt, &mut digest)
    })
    .map_err(|error| PyValueError::new_err(error.to_string()))?;
    Ok(digest)
}
