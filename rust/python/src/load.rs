//! The load generator, for `nacos-core bench`.

use pyo3::prelude::*;

/// Run a command line of `nacos-load` in this process, and return its exit code.
#[pyfunction]
pub fn generate_load(py: Python<'_>, arguments: Vec<String>) -> u8 {
    py.detach(|| nacos_load::run_command(arguments))
}
