//! Hooks for forks that C code makes without the interpreter's lock. Python's own hooks do not run for them.

use pyo3::prelude::*;

/// Call two functions around each such fork of this process. Only the first call has an effect.
#[pyfunction]
pub fn register_at_unlocked_fork(before: Py<PyAny>, after_in_parent: Py<PyAny>) -> PyResult<()> {
    #[cfg(unix)]
    unix::register(before, after_in_parent)?;
    #[cfg(not(unix))]
    drop((before, after_in_parent));
    Ok(())
}

#[cfg(unix)]
#[expect(unsafe_code, reason = "only the C library learns of a fork in C")]
mod unix {
    use std::sync::OnceLock;
    use std::{io, process};

    use pyo3::prelude::*;

    struct Hooks {
        process_id: u32,
        before: Py<PyAny>,
        after_in_parent: Py<PyAny>,
    }

    static HOOKS: OnceLock<Hooks> = OnceLock::new();

    pub fn register(before: Py<PyAny>, after_in_parent: Py<PyAny>) -> io::Result<()> {
        if HOOKS.set(Hooks { process_id: process::id(), before, after_in_parent }).is_err() {
            return Ok(());
        }
        // SAFETY: Python never unloads an extension, so the handlers stay valid.
        match unsafe { libc::pthread_atfork(Some(prepare), Some(resume), None) } {
            0 => Ok(()),
            number => Err(io::Error::from_raw_os_error(number)),
        }
    }

    extern "C" fn prepare() {
        call(|hooks| &hooks.before);
    }

    extern "C" fn resume() {
        call(|hooks| &hooks.after_in_parent);
    }

    fn call(select: fn(&Hooks) -> &Py<PyAny>) {
        let Some(hooks) = HOOKS.get().filter(|hooks| hooks.process_id == process::id()) else { return };
        // `os.fork` also holds locks of the runtime, so Python code could deadlock here. That rules out `ctypes`.
        // SAFETY: any thread may call this function. It returns null for one that lacks the interpreter's lock.
        if unsafe { pyo3::ffi::PyThreadState_GetDict() }.is_null() {
            Python::try_attach(|py| {
                if let Err(error) = select(hooks).call0(py) {
                    error.write_unraisable(py, None);
                }
            });
        }
    }
}
