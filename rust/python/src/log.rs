//! The replicated log for Python: one call per batch, borrowed payloads, and blocking work without the GIL.

use std::hash::{BuildHasher, Hasher, RandomState};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use crate::borrow::{as_tuple, entries_of, filled_bytes, payloads_of};
use crate::runs::EntryRun;
use crate::simulated_disk::SimulatedDisk;
use crate::streams::consume;
use nacos_core::limits::{LOG_CACHE_BYTES, LOG_SEGMENT_BYTES};
use nacos_core::log::{
    self, AppendResult, KEY_BYTES, KeyId, Keys, Options, PackedEntries, RealDisk, SharedLog, Slice, SnapshotId,
};
use nacos_core::platform::Descriptor;
use nacos_core::replication;
use pyo3::create_exception;
use pyo3::exceptions::{PyException, PyValueError};
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyList, PySlice};

create_exception!(nacos_core._core, LogError, PyException, "An operation of the log failed.");
create_exception!(nacos_core._core, LogCorrupt, LogError, "The log is damaged: synced bytes have changed.");
create_exception!(nacos_core._core, LogLost, LogCorrupt, "The damage leaves no intact entry and no snapshot.");
create_exception!(nacos_core._core, LogKeyMissing, LogError, "A file is encrypted with a key that was not given.");
create_exception!(nacos_core._core, LogLocked, LogError, "Another process uses the data folder.");
create_exception!(
    nacos_core._core,
    LogFailed,
    LogError,
    "A write or a sync failed. The log accepts no more operations."
);
create_exception!(
    nacos_core._core,
    LogFull,
    LogError,
    "The disk is full. The log continues when there is space again."
);

/// Small, because every simulated node needs this memory.
const SIMULATED_ZERO_AHEAD_BYTES: usize = 4096;

fn to_py_err(error: log::LogError) -> PyErr {
    let text = error.to_string();
    match error {
        log::LogError::Damaged { is_total: true, .. } => LogLost::new_err(text),
        log::LogError::Damaged { .. } => LogCorrupt::new_err(text),
        log::LogError::KeyMissing { .. } => LogKeyMissing::new_err(text),
        log::LogError::Locked { .. } => LogLocked::new_err(text),
        log::LogError::Failed { .. } => LogFailed::new_err(text),
        log::LogError::Full { .. } => LogFull::new_err(text),
        log::LogError::Malformed { .. } => PyValueError::new_err(text),
        _ => LogError::new_err(text),
    }
}

/// Result of `try_append`: the log matches the leader's log up to `last_index`.
#[pyclass(frozen, eq, get_all, module = "nacos_core._core")]
#[derive(Debug, PartialEq, Eq)]
pub struct Appended {
    last_index: u64,
}

#[pymethods]
impl Appended {
    #[classattr]
    fn __match_args__() -> (&'static str,) {
        ("last_index",)
    }

    #[new]
    fn new(last_index: u64) -> Self {
        Self { last_index }
    }

    fn __repr__(&self) -> String {
        format!("Appended(last_index={})", self.last_index)
    }
}

/// Result of `try_append`: the entry at `prev_index` has another term, which starts at `first_index`. Both are None if
/// there is no such entry because the log ends at `last_index`.
#[pyclass(frozen, eq, get_all, module = "nacos_core._core")]
#[derive(Debug, PartialEq, Eq)]
pub struct Conflict {
    term: Option<u64>,
    first_index: Option<u64>,
    last_index: u64,
}

#[pymethods]
impl Conflict {
    #[classattr]
    fn __match_args__() -> (&'static str, &'static str, &'static str) {
        ("term", "first_index", "last_index")
    }

    #[new]
    fn new(term: Option<u64>, first_index: Option<u64>, last_index: u64) -> Self {
        Self { term, first_index, last_index }
    }

    fn __repr__(&self) -> String {
        let text = |number: Option<u64>| number.map_or("None".to_owned(), |number| number.to_string());
        let (term, first_index) = (text(self.term), text(self.first_index));
        format!("Conflict(term={term}, first_index={first_index}, last_index={})", self.last_index)
    }
}

/// Durable state: the entries up to `index`, and all operations up to `ticket`.
#[pyclass(frozen, eq, get_all, module = "nacos_core._core")]
#[derive(Debug, PartialEq, Eq)]
pub struct Synced {
    index: u64,
    ticket: u64,
}

#[pymethods]
impl Synced {
    #[classattr]
    fn __match_args__() -> (&'static str, &'static str) {
        ("index", "ticket")
    }

    #[new]
    fn new(index: u64, ticket: u64) -> Self {
        Self { index, ticket }
    }

    fn __repr__(&self) -> String {
        format!("Synced(index={}, ticket={})", self.index, self.ticket)
    }
}

impl From<log::Synced> for Synced {
    fn from(synced: log::Synced) -> Self {
        Self { index: synced.index, ticket: synced.ticket }
    }
}

fn answer(py: Python<'_>, appending: AppendResult) -> PyResult<Bound<'_, PyAny>> {
    let conflict = match appending {
        AppendResult::Appended { last_index } => return Ok(Appended { last_index }.into_pyobject(py)?.into_any()),
        AppendResult::Conflict { term, first_index, last_index } => {
            Conflict { term: Some(term), first_index: Some(first_index), last_index }
        }
        AppendResult::TooShort { last_index } => Conflict { term: None, first_index: None, last_index },
    };
    Ok(conflict.into_pyobject(py)?.into_any())
}

/// Return term and payload of each entry in a blob of `Log.pack`.
#[pyfunction]
pub fn unpack<'py>(py: Python<'py>, packed: &Bound<'py, PyBytes>) -> PyResult<Vec<(u64, Bound<'py, PyBytes>)>> {
    let entries = log::unpack(packed.as_bytes()).map_err(to_py_err)?;
    Ok(entries.into_iter().map(|(term, payload)| (term, PyBytes::new(py, payload))).collect())
}

/// The data keys of a node. The first one encrypts, and all of them decrypt. Python cannot read them back.
#[pyclass(frozen, module = "nacos_core._core")]
#[derive(Debug)]
pub struct DataKeys(Arc<Keys>);

#[pymethods]
impl DataKeys {
    #[new]
    fn new(secrets: Vec<Bound<'_, PyBytes>>) -> PyResult<Self> {
        let secrets: Option<Vec<[u8; KEY_BYTES]>> =
            secrets.iter().map(|each| each.as_bytes().try_into().ok()).collect();
        let keys = secrets.and_then(|secrets| Keys::new(&secrets));
        Ok(Self(Arc::new(keys.ok_or_else(|| PyValueError::new_err("at least one key is needed, each of 32 bytes"))?)))
    }

    #[getter]
    fn ids(&self) -> Vec<String> {
        self.0.ids().map(|id| id.to_string()).collect()
    }

    /// Encrypt one message for the place that `context` names.
    fn seal<'py>(&self, py: Python<'py>, context: &[u8], message: &[u8]) -> PyResult<Bound<'py, PyBytes>> {
        Ok(PyBytes::new(py, &self.0.seal(context, message).map_err(to_py_err)?))
    }

    /// Decrypt the result of `seal`.
    fn open<'py>(&self, py: Python<'py>, context: &[u8], sealed: &[u8]) -> PyResult<Bound<'py, PyBytes>> {
        let message = self.0.open(context, sealed).ok_or_else(|| {
            PyValueError::new_err(match KeyId::of(sealed).filter(|id| self.0.ids().all(|known| known != *id)) {
                Some(id) => format!("the key {id} is missing"),
                None => "encrypted data has been changed or moved".to_owned(),
            })
        })?;
        Ok(PyBytes::new(py, &message))
    }

    /// Return the id of the key that `seal` has used.
    #[staticmethod]
    fn id_of(sealed: &[u8]) -> PyResult<String> {
        KeyId::of(sealed)
            .map(|id| id.to_string())
            .ok_or_else(|| PyValueError::new_err("the encrypted data is too short"))
    }

    fn __repr__(&self) -> String {
        format!("<DataKeys {}>", self.ids().join(" "))
    }
}

fn shared(keys: Option<&Bound<'_, DataKeys>>) -> Option<Arc<Keys>> {
    keys.map(|keys| Arc::clone(&keys.get().0))
}

fn existing_folder(directory: &Path) -> PyResult<RealDisk> {
    let disk = std::fs::read_dir(directory).and_then(|_| RealDisk::new(directory, false));
    disk.map_err(|error| LogError::new_err(format!("cannot open {}: {error}", directory.display())))
}

/// The data of a snapshot on the disk. It stays readable after a newer snapshot has replaced it.
#[pyclass(frozen, module = "nacos_core._core")]
#[derive(Debug)]
pub struct SnapshotFile(log::SnapshotReader);

#[pymethods]
impl SnapshotFile {
    fn __len__(&self) -> usize {
        self.0.bytes
    }

    fn __getitem__<'py>(&self, range: &Bound<'py, PySlice>) -> PyResult<Bound<'py, PyBytes>> {
        let found = range.indices(self.0.bytes as isize)?;
        if found.step != 1 {
            return Err(PyValueError::new_err("a part of a snapshot has no step"));
        }
        filled_bytes(range.py(), found.slicelength, |data| {
            self.0.read_at(data, found.start as usize).map_err(to_py_err)
        })
    }
}

/// The replicated log of one node.
#[pyclass(frozen, module = "nacos_core._core")]
#[derive(Debug)]
pub struct Log {
    log: SharedLog,
}

impl Log {
    fn with<T>(&self, operation: impl FnOnce(&mut log::Log) -> T) -> PyResult<T> {
        self.log.with(operation).map_err(to_py_err)
    }

    fn attempt<T>(&self, operation: impl FnOnce(&mut log::Log) -> Result<T, log::LogError>) -> PyResult<T> {
        self.with(operation)?.map_err(to_py_err)
    }
}

#[pymethods]
impl Log {
    /// Open or create the log in a folder: lock the folder and recover the existing data.
    #[staticmethod]
    #[pyo3(signature = (directory, *, segment_bytes = None, unsafe_no_sync = false, keys = None, needs_witness = false))]
    fn open(
        py: Python<'_>,
        directory: PathBuf,
        segment_bytes: Option<u64>,
        unsafe_no_sync: bool,
        keys: Option<&Bound<'_, DataKeys>>,
        needs_witness: bool,
    ) -> PyResult<Self> {
        // The salt makes the checksums of this log differ from those of any other log. Clients do not know it.
        let salt = RandomState::new().build_hasher().finish();
        let segment_bytes = segment_bytes.unwrap_or(LOG_SEGMENT_BYTES);
        let options = Options { segment_bytes, salt, needs_witness, ..Options::default() };
        let keys = shared(keys);
        let log =
            py.detach(|| SharedLog::open_with_keys(&directory, options, !unsafe_no_sync, keys)).map_err(to_py_err)?;
        Ok(Self { log })
    }

    /// Open the log in a folder for reading only. If entries are lost, it ends before them, and `damage` says why.
    #[staticmethod]
    #[pyo3(signature = (directory, *, keys = None))]
    fn salvage(py: Python<'_>, directory: PathBuf, keys: Option<&Bound<'_, DataKeys>>) -> PyResult<Self> {
        let (disk, keys) = (Arc::new(existing_folder(&directory)?), shared(keys));
        Ok(Self { log: py.detach(|| SharedLog::salvage(disk, keys)).map_err(to_py_err)? })
    }

    /// Open or create a log on a simulated disk. Only `begin_sync` and `complete_sync` write data.
    #[staticmethod]
    #[pyo3(signature = (disk, *, segment_bytes = None, cache_bytes = None, salt, keys = None, needs_witness = false))]
    fn open_simulated(
        disk: &Bound<'_, SimulatedDisk>,
        segment_bytes: Option<u64>,
        cache_bytes: Option<usize>,
        salt: u64,
        keys: Option<&Bound<'_, DataKeys>>,
        needs_witness: bool,
    ) -> PyResult<Self> {
        let options = Options {
            segment_bytes: segment_bytes.unwrap_or(LOG_SEGMENT_BYTES),
            cache_bytes: cache_bytes.unwrap_or(LOG_CACHE_BYTES),
            salt,
            zero_ahead_bytes: SIMULATED_ZERO_AHEAD_BYTES,
            needs_witness,
        };
        let log = SharedLog::by_hand_with_keys(disk.get().attach(), options, shared(keys)).map_err(to_py_err)?;
        Ok(Self { log })
    }

    /// Return name and key id of each segment and snapshot in a folder. The id is None for plain text.
    #[staticmethod]
    fn stored_keys(py: Python<'_>, directory: PathBuf) -> PyResult<Vec<(String, Option<String>)>> {
        if !directory.is_dir() {
            return Ok(Vec::new());
        }
        let disk = existing_folder(&directory)?;
        let found = py.detach(|| log::stored_keys(&disk)).map_err(to_py_err)?;
        Ok(found.into_iter().map(|(name, id)| (name, id.map(|id| id.to_string()))).collect())
    }

    /// Replace the keys of an encrypted log. The next sync begins a segment with the first one.
    fn change_keys(&self, keys: &Bound<'_, DataKeys>) -> PyResult<()> {
        self.attempt(|log| log.change_keys(Arc::clone(&keys.get().0)))
    }

    /// Begin a new segment with the next sync.
    fn end_segment(&self) -> PyResult<()> {
        self.attempt(|log| log.end_segment())
    }

    /// Read the next `max_bytes` of the files again. Return whether a pass over all of them has ended.
    fn scrub(&self, py: Python<'_>, max_bytes: usize) -> PyResult<bool> {
        py.detach(|| self.log.scrub(max_bytes)).map_err(to_py_err)
    }

    /// Make the witness of a simulated log durable.
    fn sync_witness(&self) -> PyResult<()> {
        self.log.sync_witness().map_err(to_py_err)
    }

    /// Start a sync of all waiting operations. Return False if there are none, or if a sync is in progress.
    fn begin_sync(&self) -> PyResult<bool> {
        self.log.begin_sync().map_err(to_py_err)
    }

    /// Write and sync the operations taken by `begin_sync`. Raise LogFailed if that fails.
    fn complete_sync(&self) -> PyResult<()> {
        self.log.complete_sync().map_err(to_py_err)
    }

    /// Return the reason why writing is not possible while the disk is full, else None.
    #[getter]
    fn full(&self) -> PyResult<Option<String>> {
        self.with(|log| log.full().map(str::to_owned))
    }

    /// Return whether operations wait to be written and no sync is in progress.
    #[getter]
    fn has_work(&self) -> PyResult<bool> {
        self.log.has_work().map_err(to_py_err)
    }

    /// Create a log without storage. All operations count as durable at once.
    #[staticmethod]
    fn in_memory() -> Self {
        Self { log: SharedLog::in_memory() }
    }

    #[getter]
    fn recovery_report(&self) -> PyResult<Option<String>> {
        self.with(|log| log.recovery_report().map(str::to_owned))
    }

    #[getter]
    fn damage(&self) -> PyResult<Option<String>> {
        self.with(|log| log.damage().map(str::to_owned))
    }

    #[getter]
    fn first_index(&self) -> PyResult<u64> {
        self.with(|log| log.first_index())
    }

    #[getter]
    fn last_index(&self) -> PyResult<u64> {
        self.with(|log| log.last_index())
    }

    #[getter]
    fn last_term(&self) -> PyResult<u64> {
        self.with(|log| log.last_term())
    }

    #[getter]
    fn writing_seconds(&self) -> Option<f64> {
        self.log.writing_time().map(|total| total.as_secs_f64())
    }

    #[getter]
    fn synced_index(&self) -> PyResult<u64> {
        self.with(|log| log.synced().index)
    }

    #[getter]
    fn committed_index(&self) -> PyResult<u64> {
        self.with(|log| log.committed())
    }

    #[getter]
    fn ticket(&self) -> PyResult<u64> {
        self.with(|log| log.ticket())
    }

    #[getter]
    fn term(&self) -> PyResult<u64> {
        self.with(|log| log.hard_state().term)
    }

    #[getter]
    fn vote(&self) -> PyResult<String> {
        self.with(|log| log.hard_state().vote.clone())
    }

    #[getter]
    fn snapshot_index(&self) -> PyResult<u64> {
        self.with(|log| log.snapshot().index)
    }

    #[getter]
    fn snapshot_term(&self) -> PyResult<u64> {
        self.with(|log| log.snapshot().term)
    }

    /// Set term and vote, and return a ticket. They are durable when `poll()` returns this ticket or a later one.
    fn set_hard_state(&self, term: u64, vote: &str) -> PyResult<u64> {
        self.attempt(|log| log.set_hard_state(term, vote))
    }

    /// Append entries of one term as the leader. Return the new last index.
    fn append(&self, term: u64, payloads: &Bound<'_, PyAny>) -> PyResult<u64> {
        let owner = as_tuple(payloads)?;
        let payloads = payloads_of(&owner)?;
        self.attempt(|log| log.append(term, &payloads))
    }

    /// Append (term, payload) entries from the leader if the log matches the leader's log at `prev_index`.
    fn try_append<'py>(
        &self,
        py: Python<'py>,
        prev_index: u64,
        prev_term: u64,
        entries: &Bound<'py, PyAny>,
    ) -> PyResult<Bound<'py, PyAny>> {
        let owner = as_tuple(entries)?;
        let entries = entries_of(&owner)?;
        answer(py, self.attempt(|log| log.try_append(prev_index, prev_term, &entries))?)
    }

    /// Like `try_append`, with entries packed by `pack` of another log.
    fn try_append_packed<'py>(
        &self,
        py: Python<'py>,
        prev_index: u64,
        prev_term: u64,
        packed: &Bound<'py, PyBytes>,
    ) -> PyResult<Bound<'py, PyAny>> {
        let bytes = packed.as_bytes();
        let appending = py.detach(|| self.log.with(|log| log.try_append_packed(prev_index, prev_term, bytes)));
        answer(py, appending.map_err(to_py_err)?.map_err(to_py_err)?)
    }

    /// Mark the entries up to `index` as committed. They can never be replaced from then on.
    fn commit(&self, index: u64) -> PyResult<()> {
        self.attempt(|log| log.commit(index))
    }

    /// Write the commit index even if there is nothing else to write. Return the ticket of this operation.
    fn mark_commit(&self) -> PyResult<u64> {
        self.attempt(|log| log.mark_commit())
    }

    /// Return the entries from `first` to `last` as (index, term, payload): as many as fit into `max_bytes`, but at
    /// least one.
    fn slice<'py>(&self, py: Python<'py>, first: u64, last: u64, max_bytes: usize) -> PyResult<Bound<'py, PyList>> {
        let slice: Slice = py.detach(|| self.log.gather(first, last, max_bytes)).map_err(to_py_err)?;
        PyList::new(py, slice.iter().map(|(index, term, payload)| (index, term, PyBytes::new(py, payload))))
    }

    /// Return the same entries as `slice`, divided into runs.
    fn runs(&self, py: Python<'_>, first: u64, last: u64, max_bytes: usize) -> PyResult<Vec<EntryRun>> {
        let runs = py.detach(|| self.log.gather(first, last, max_bytes).map(replication::split)).map_err(to_py_err)?;
        Ok(runs.into_iter().map(EntryRun).collect())
    }

    /// Pack entries from `first` on into one blob: as many as fit into `max_bytes`, but at least one. Return the last
    /// packed index and the blob.
    fn pack<'py>(
        &self,
        py: Python<'py>,
        first: u64,
        last: u64,
        max_bytes: usize,
    ) -> PyResult<(u64, Bound<'py, PyBytes>)> {
        let packed: PackedEntries = py.detach(|| self.log.gather(first, last, max_bytes)).map_err(to_py_err)?;
        Ok((packed.last_index().unwrap_or(first.saturating_sub(1)), PyBytes::new(py, packed.bytes())))
    }

    /// Return the indexes from `first` to `last` of entries whose payload starts with `byte`.
    fn indexes_starting_with(&self, byte: u8, first: u64, last: u64) -> PyResult<Vec<u64>> {
        self.with(|log| log.indexes_starting_with(byte, first, last))
    }

    /// Return the lowest index to compact to, so that the remaining entries up to `last` take at most `size_bytes`.
    fn index_leaving(&self, last: u64, size_bytes: u64) -> PyResult<u64> {
        self.with(|log| log.index_leaving(last, size_bytes))
    }

    /// Return the last index of exactly this term, including the last compacted entry.
    fn last_index_of_term(&self, term: u64) -> PyResult<Option<u64>> {
        self.with(|log| log.last_index_of_term(term))
    }

    /// Return the term of an entry, including the last compacted entry and the last entry of the snapshot. Return None
    /// for any other index.
    fn term_at(&self, index: u64) -> PyResult<Option<u64>> {
        self.with(|log| log.term_at(index))
    }

    /// Return a file descriptor that becomes readable when a sync completes or fails, until `poll()` is called.
    fn fileno(&self) -> PyResult<Descriptor> {
        self.log.fileno().map_err(to_py_err)
    }

    /// Return the durable state, and make the descriptor unreadable again. Raise LogFailed after a failed sync.
    fn poll(&self) -> PyResult<Synced> {
        self.log.poll().map(Synced::from).map_err(to_py_err)
    }

    /// Wait until all earlier operations are durable.
    #[pyo3(signature = (timeout_ms = 60_000))]
    fn sync(&self, py: Python<'_>, timeout_ms: u64) -> PyResult<()> {
        py.detach(|| self.log.sync(Duration::from_millis(timeout_ms))).map_err(to_py_err)
    }

    /// Save a snapshot durably, replacing the previous one. This blocks, so call it from a worker thread.
    fn save_snapshot(&self, index: u64, term: u64, data: &Bound<'_, PyAny>) -> PyResult<()> {
        let id = SnapshotId { index, term };
        consume(data, |length, source| self.log.save_snapshot(id, length, source))?.map_err(to_py_err)
    }

    /// Open the last snapshot like `load_snapshot`, but leave its data on the disk.
    fn open_snapshot(&self, py: Python<'_>) -> PyResult<Option<(u64, u64, SnapshotFile)>> {
        let Some(reader) = py.detach(|| self.log.open_snapshot()).map_err(to_py_err)? else { return Ok(None) };
        py.detach(|| reader.verify()).map_err(to_py_err)?;
        Ok(Some((reader.id.index, reader.id.term, SnapshotFile(reader))))
    }

    /// Return index, term and data of the last snapshot after checking all bytes, or None if there is none.
    fn load_snapshot<'py>(&self, py: Python<'py>) -> PyResult<Option<(u64, u64, Bound<'py, PyBytes>)>> {
        let Some((index, term, file)) = self.open_snapshot(py)? else { return Ok(None) };
        Ok(Some((index, term, file.__getitem__(&PySlice::full(py))?)))
    }

    /// Remove the entries up to `index`, which the last snapshot must cover.
    fn compact(&self, index: u64) -> PyResult<()> {
        self.attempt(|log| log.compact(index))
    }

    /// Sync the remaining operations, stop the writer and unlock the folder. Closing twice is allowed.
    fn close(&self, py: Python<'_>) -> PyResult<()> {
        py.detach(|| self.log.close()).map_err(to_py_err)
    }
}
