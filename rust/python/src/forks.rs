//! Hooks for forks that C code makes. Python's own hooks do not run for them.

use pyo3::prelude::*;

/// Call two functions around each such fork of this process. Only the first call has an effect.
#[pyfunction]
pub fn register_at_fork_in_c(before: Bound<'_, PyAny>, after_in_parent: Py<PyAny>) -> PyResult<()> {
    #[cfg(unix)]
    unix::register(before, after_in_parent)?;
    #[cfg(not(unix))]
    drop((before, after_in_parent));
    Ok(())
}

#[cfg(unix)]
#[expect(unsafe_code, reason = "only the C library learns of a fork in C")]
mod unix {
    use std::cell::Cell;
    use std::sync::OnceLock;
    use std::{io, process};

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

    pub fn register(before: Bound<'_, PyAny>, after_in_parent: Py<PyAny>) -> PyResult<()> {
        let py = before.py();
        if HOOKS.set(Hooks { process_id: process::id(), before: before.unbind(), after_in_parent }).is_err() {
            return Ok(());
        }
        let named = [("before", wrap_pyfunction!(note_os_fork, py)?)].into_py_dict(py)?;
        py.import("os")?.call_method("register_at_fork", (), Some(&named))?;
        // SAFETY: Python never unloads an extension, so the handlers stay valid.
        match unsafe { libc::pthread_atfork(Some(prepare), Some(resume), None) } {
            0 => Ok(()),
            number => Err(io::Error::from_raw_os_error(number).into()),
        }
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
}
