//! Long data that Python provides in pieces.

use std::io::{self, Read};

use pyo3::prelude::*;
use pyo3::types::{PyByteArray, PyBytes};

use crate::borrow::BytesView;

/// Bytes that are requested from Python at once.
const PIECE_BYTES: usize = 256 * 1024;

/// Run `work` without the GIL on the length and the bytes of `data`: bytes, a memoryview of them, a bytearray, or an
/// object with `__len__` and `read`. An exception of `read` takes precedence over the result.
pub fn consume<T: Send>(data: &Bound<'_, PyAny>, work: impl FnOnce(usize, &mut dyn Read) -> T + Send) -> PyResult<T> {
    let py = data.py();
    if let Ok(array) = data.cast::<PyByteArray>() {
        let copy = array.to_vec();
        return Ok(py.detach(|| work(copy.len(), &mut &copy[..])));
    }
    if !data.hasattr("read")? {
        let view = BytesView::of(data)?;
        let mut bytes = view.as_slice();
        return Ok(py.detach(|| work(bytes.len(), &mut bytes)));
    }
    let (length, mut source) = (data.len()?, Source { object: data.clone().unbind(), error: None });
    let result = py.detach(|| work(length, &mut source));
    source.error.map_or(Ok(result), Err)
}

struct Source {
    object: Py<PyAny>,
    error: Option<PyErr>,
}

impl Read for Source {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        // A thread that a stopping node has abandoned may outlive the interpreter.
        let read = Python::try_attach(|py| -> PyResult<usize> {
            let piece = self.object.bind(py).call_method1("read", (buffer.len().min(PIECE_BYTES),))?;
            Ok(piece.cast::<PyBytes>()?.as_bytes().read(buffer)?)
        });
        read.ok_or_else(|| io::Error::other("Python has stopped"))?.map_err(|error| {
            self.error = Some(error);
            io::Error::other("the source has failed")
        })
    }
}

/// Return the number of complete msgpack values at the start of `data`, at most `count_max`, and their length together.
#[pyfunction]
pub fn find_whole_values(data: &Bound<'_, PyAny>, count_max: usize) -> PyResult<(usize, usize)> {
    Ok(nacos_core::replication::find_whole_values(BytesView::of(data)?.as_slice(), count_max))
}
