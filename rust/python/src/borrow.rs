//! Batches of bytes borrowed from Python, with as few interpreter calls as the stable ABI allows.
//!
//! In the stable ABI each check is a function call, and the safe wrappers make nine calls for one (term, payload)
//! tuple. These functions make four. Apart from the checksums, they are the remaining cost of a batch. The pointers are
//! borrowed from a tuple that the caller keeps alive; tuples and bytes are immutable.

use std::ffi::c_char;
use std::ptr::null_mut;
use std::slice;

use pyo3::buffer::PyBuffer;
use pyo3::exceptions::PyTypeError;
use pyo3::ffi;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyList, PyMemoryView, PySequence, PyTuple};

/// Return the items as a tuple, which cannot change while data is borrowed from it.
pub fn as_tuple<'py>(items: &Bound<'py, PyAny>) -> PyResult<Bound<'py, PyTuple>> {
    match items.cast::<PyList>() {
        Ok(list) => Ok(list.to_tuple()),
        Err(_) => items.cast::<PySequence>()?.to_tuple(),
    }
}

/// Return the bytes of each item.
pub fn payloads_of<'a>(owner: &'a Bound<'_, PyTuple>) -> PyResult<Vec<&'a [u8]>> {
    let mut payloads = Vec::with_capacity(owner.len());
    for item in owner.iter_borrowed() {
        // SAFETY: the item is a live object, and `owner` keeps it alive for 'a.
        payloads.push(unsafe { bytes_of(owner.py(), item.as_ptr()) }?);
    }
    Ok(payloads)
}

/// Return term and payload of each item, which must be a tuple of both.
pub fn entries_of<'a>(owner: &'a Bound<'_, PyTuple>) -> PyResult<Vec<(u64, &'a [u8])>> {
    let py = owner.py();
    let mut entries = Vec::with_capacity(owner.len());
    let mut last: (*mut ffi::PyObject, u64) = (null_mut(), 0);
    for item in owner.iter_borrowed() {
        // SAFETY: `PyTuple_GetItem` checks that it is given a tuple, and the index. The result is borrowed from the
        // item, which is immutable, and which `owner` keeps alive for 'a.
        let (term, payload) = unsafe {
            let term = ffi::PyTuple_GetItem(item.as_ptr(), 0);
            (term, ffi::PyTuple_GetItem(item.as_ptr(), 1))
        };
        if term.is_null() || payload.is_null() {
            PyErr::take(py);
            return Err(PyTypeError::new_err("an entry must be a tuple of term and payload"));
        }
        // The entries of a batch usually share one int object, so convert it only once.
        if term != last.0 {
            // SAFETY: as above.
            last = (term, unsafe { Borrowed::from_ptr(py, term) }.extract()?);
        }
        // SAFETY: as above.
        entries.push((last.1, unsafe { bytes_of(py, payload) }?));
    }
    Ok(entries)
}

/// SAFETY: `object` is a Python object that lives for 'a.
unsafe fn bytes_of<'a>(py: Python<'_>, object: *mut ffi::PyObject) -> PyResult<&'a [u8]> {
    let (mut start, mut length): (*mut c_char, ffi::Py_ssize_t) = (null_mut(), 0);
    // SAFETY: it checks that the object is bytes; the two pointers are valid.
    if unsafe { ffi::PyBytes_AsStringAndSize(object, &mut start, &mut length) } != 0 {
        return Err(PyErr::fetch(py));
    }
    // SAFETY: the contents of a bytes object, which never change and live as long as it does.
    Ok(unsafe { slice::from_raw_parts(start.cast::<u8>(), length as usize) })
}

/// A bytes object, or a memoryview of a part of one.
pub struct BytesView(PyBuffer<u8>);

impl BytesView {
    pub fn of(data: &Bound<'_, PyAny>) -> PyResult<Self> {
        let buffer = PyBuffer::get(data)?;
        if !buffer.is_c_contiguous() || !PyMemoryView::from(data)?.getattr("obj")?.is_instance_of::<PyBytes>() {
            return Err(PyTypeError::new_err("the data must be bytes, or a contiguous memoryview of bytes"));
        }
        Ok(Self(buffer))
    }

    pub fn as_slice(&self) -> &[u8] {
        // SAFETY: a contiguous part of a bytes object, which never changes and which the buffer keeps alive.
        unsafe { slice::from_raw_parts(self.0.buf_ptr().cast(), self.0.len_bytes()) }
    }
}

/// Create a bytes object and fill it without the GIL, because copying many megabytes would block all other Python
/// threads.
pub fn new_bytes<'py>(py: Python<'py>, data: &[u8]) -> PyResult<Bound<'py, PyBytes>> {
    filled_bytes(py, data.len(), |contents| {
        contents.copy_from_slice(data);
        Ok(())
    })
}

/// Create a bytes object of `length` and let `fill` write its contents, without the GIL.
pub fn filled_bytes<'py>(
    py: Python<'py>,
    length: usize,
    fill: impl FnOnce(&mut [u8]) -> PyResult<()> + Send,
) -> PyResult<Bound<'py, PyBytes>> {
    // `bytes(length)` gets zeroed pages from the system without writing to them.
    let made = py.get_type::<PyBytes>().call1((length,))?.cast_into::<PyBytes>()?;
    // SAFETY: it has `length` initialised bytes and lives as long as `made`. Only the empty object is shared, so no
    // other code can see a change.
    let contents = unsafe { slice::from_raw_parts_mut(ffi::PyBytes_AsString(made.as_ptr()).cast::<u8>(), length) };
    py.detach(|| fill(contents))?;
    Ok(made)
}
