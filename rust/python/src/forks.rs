//! Hooks for forks that C code makes. Python's own hooks do not run for them.

use std::cell::Cell;
use std::process;
use std::sync::OnceLock;

use nacos_core::platform;
use pyo3::prelude::*;
use pyo3::types::IntoPyDict as _;

struct Hooks {
    process_id: u32,
    before: Py<PyAny>,
    after_in_parent: Py<PyAny>,
}

static HOOKS: OnceLock<Hooks> = OnceLock::new();

thread_local! {
    /// During `os.fork`, the runtime holds locks on which Python code could deadlock. That also rules out `ctypes`.
    static IS_IN_OS_FORK: Cell<bool> = const { Cell::new(false) };
}

/// Call two functions around each such fork of this process. Only the first call has an effect.
#[pyfunction]
pub fn register_at_fork_in_c(py: Python<'_>, before: Py<PyAny>, after_in_parent: Py<PyAny>) -> PyResult<()> {
    if HOOKS.set(Hooks { process_id: process::id(), before, after_in_parent }).is_ok() {
        let named = [("before", wrap_pyfunction!(note_os_fork, py)?)].into_py_dict(py)?;
        py.import("os")?.call_method("register_at_fork", (), Some(&named))?;
        platform::register_at_fork(prepare, resume)?;
    }
    Ok(())
}

#[pyfunction]
fn note_os_fork() {
    IS_IN_OS_FORK.set(true);
}

extern "C" fn prepare() {
    if !IS_IN_OS_FORK.get() {
        call(|hooks| &hooks.before);
    }
}

extern "C" fn resume() {
    if !IS_IN_OS_FORK.replace(false) {
        call(|hooks| &hooks.after_in_parent);
    }
}

fn call(select: fn(&Hooks) -> &Py<PyAny>) {
    let Some(hooks) = HOOKS.get().filter(|hooks| hooks.process_id == process::id()) else { return };
    Python::try_attach(|py| {
        if let Err(error) = select(hooks).call0(py) {
            error.write_unraisable(py, None);
        }
    });
}
