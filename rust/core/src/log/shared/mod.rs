//! A log with a writer thread. Callers append, the thread syncs all pending records as one group, and a descriptor
//! reports when that is done.

mod by_hand;
mod scrubbing;

use std::hint::spin_loop;
use std::io::{self, Read};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{self, Receiver};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, OnceLock, TryLockError, Weak};
use std::thread::{self, JoinHandle, Thread};
use std::time::{Duration, Instant};

use crate::limits::{LOG_FULL_RETRY_MS, LOG_LOCK_PAUSES_COUNT, LOG_LOCK_TRIES_COUNT, LOG_WITNESS_SYNC_MS};
use crate::log::disk::Disk;
use crate::log::disk::real::RealDisk;
use crate::log::error::LogError;
use crate::log::files::scrub::Scrub;
use crate::log::files::snapshot_reader::SnapshotReader;
use crate::log::files::witness::Witness;
use crate::log::files::writer::{Work, Writer};
use crate::log::format::keys::Keys;
use crate::log::format::snapshot::SnapshotId;
use crate::log::recovery::Options;
use crate::log::state::log::{Log, Synced};
use crate::log::state::read::{EntryBuffer, ReadResult};
use crate::platform::Descriptor;
use crate::signal::Signal;

/// A log that several threads can use. Only `sync`, `close`, snapshots and reads of entries outside the cache wait for
/// the disk.
#[derive(Debug)]
pub struct SharedLog {
    shared: Arc<Shared>,
    writing: Writing,
    /// It belongs to the writer, if there is one.
    witness: Weak<Witness>,
    /// The pass that `scrub` continues.
    scrub: Mutex<Option<Scrub>>,
    /// Serializes snapshots.
    snapshots: Mutex<()>,
    /// The process that opened the log. Forked processes must not use it.
    process_id: u32,
}

/// How records are written to the disk.
#[derive(Debug)]
enum Writing {
    /// The log is in memory, or is only read.
    Nothing,
    /// A thread of this log; `close` takes the handle.
    InThread(Mutex<Option<JoinHandle<()>>>),
    /// Explicit calls to `begin_sync` and `complete_sync`.
    ByHand(Box<Mutex<ByHand>>),
}

/// The writer, and the group that `begin_sync` has started.
#[derive(Debug)]
struct ByHand {
    writer: Writer,
    in_flight: Option<Work>,
}

#[derive(Debug)]
struct Shared {
    inner: Mutex<Inner>,
    /// The writer thread. It parks while there is nothing to write.
    writer: OnceLock<Thread>,
    /// Wakes the callers of `sync`.
    done: Condvar,
    signal: OnceLock<Signal>,
    /// Total time of the writer thread's writes and syncs.
    writing_ns: AtomicU64,
}

#[derive(Debug)]
struct Inner {
    /// None after `close`.
    log: Option<Log>,
    closing: bool,
}

impl SharedLog {
    /// Create a log without a disk. All operations are durable at once.
    pub fn in_memory() -> Self {
        Self::new(Shared::new(Log::in_memory()), Writing::Nothing, None)
    }

    /// Open the log in a folder for reading only. If entries are lost, it ends before them, and `Log::damage` says why.
    pub fn salvage(disk: Arc<dyn Disk>, keys: Option<Arc<Keys>>) -> Result<Self, LogError> {
        Ok(Self::new(Shared::new(Log::salvage(disk, keys)?), Writing::Nothing, None))
    }

    /// Open or create the log in a folder and start its writer thread. Without `syncs`, a power failure may lose all
    /// data.
    pub fn open(directory: &Path, options: Options, syncs: bool) -> Result<Self, LogError> {
        Self::open_with_keys(directory, options, syncs, None)
    }

    /// Open the log like `open`, and encrypt it if there are keys.
    pub fn open_with_keys(
        directory: &Path,
        options: Options,
        syncs: bool,
        keys: Option<Arc<Keys>>,
    ) -> Result<Self, LogError> {
        let disk = RealDisk::new(directory, syncs);
        let disk = disk.map_err(|error| LogError::io("create", directory.display().to_string(), error))?;
        Self::start_with_keys(Arc::new(disk), options, keys)
    }

    /// Open or create the log on any disk and start its writer thread.
    pub fn start(disk: Arc<dyn Disk>, options: Options) -> Result<Self, LogError> {
        Self::start_with_keys(disk, options, None)
    }

    fn start_with_keys(disk: Arc<dyn Disk>, options: Options, keys: Option<Arc<Keys>>) -> Result<Self, LogError> {
        let path = disk.path("");
        let (log, writer) = Log::open_with_keys(disk, options, keys)?;
        let shared = Shared::new(log);
        let (writer_shared, witness) = (Arc::clone(&shared), Arc::clone(&writer.witness));
        let spawned = thread::Builder::new().name("log-writer".into()).spawn(move || writer_shared.run(writer));
        let handle = spawned.map_err(|error| LogError::io("start the writer of", path, error))?;
        Ok(Self::new(shared, Writing::InThread(Mutex::new(Some(handle))), Some(witness)))
    }

    fn new(shared: Arc<Shared>, writing: Writing, witness: Option<Arc<Witness>>) -> Self {
        let (scrub, snapshots) = (Mutex::new(None), Mutex::new(()));
        let witness = witness.as_ref().map_or_else(Weak::new, Arc::downgrade);
        Self { shared, writing, witness, scrub, snapshots, process_id: std::process::id() }
    }

    /// Run an operation on the log. Wake the writer if there is something to sync afterwards.
    pub fn with<T>(&self, operation: impl FnOnce(&mut Log) -> T) -> Result<T, LogError> {
        let mut inner = self.shared.lock();
        let log = inner.log.as_mut().ok_or(LogError::Closed)?;
        let before = log.synced();
        let result = operation(log);
        let (has_work, is_synced) = (log.has_work(), log.synced() != before);
        drop(inner);
        if has_work {
            self.shared.wake_writer();
        } else if is_synced {
            self.shared.raise();
        }
        Ok(result)
    }

    /// Return a descriptor that becomes readable when records were synced or the log has failed. `poll` resets it.
    pub fn fileno(&self) -> Result<Descriptor, LogError> {
        if matches!(self.writing, Writing::ByHand(_)) {
            return Err(LogError::NoDescriptor);
        }
        if let Some(signal) = self.shared.signal.get() {
            return Ok(signal.fileno());
        }
        let signal =
            Signal::new().map_err(|error| LogError::io("create", "the descriptor of the log".into(), error))?;
        // Records may have been synced before the descriptor existed, so it starts readable.
        signal.raise();
        Ok(self.shared.signal.get_or_init(|| signal).fileno())
    }

    /// Return the total time that the writer thread has needed for the disk, or `None` without such a thread.
    pub fn writing_time(&self) -> Option<Duration> {
        let total = Duration::from_nanos(self.shared.writing_ns.load(Ordering::Relaxed));
        matches!(self.writing, Writing::InThread(_)).then_some(total)
    }

    /// Return the durable position. Reset the descriptor first, so that no later sync is missed.
    pub fn poll(&self) -> Result<Synced, LogError> {
        if let Some(signal) = self.shared.signal.get() {
            signal.lower();
        }
        self.with(|log| log.check().map(|()| log.synced()))?
    }

    /// Wait until all records that were appended so far are durable. Without a writer thread, write them in this call.
    pub fn sync(&self, timeout: Duration) -> Result<(), LogError> {
        if matches!(self.writing, Writing::ByHand(_)) {
            return self.sync_by_hand();
        }
        let deadline = Instant::now() + timeout;
        let mut inner = self.shared.lock();
        let ticket = inner.log.as_ref().ok_or(LogError::Closed)?.ticket();
        loop {
            let log = inner.log.as_ref().ok_or(LogError::Closed)?;
            log.check()?;
            if log.synced().ticket >= ticket {
                return Ok(());
            }
            log.check_not_full()?;
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return Err(LogError::Timeout { timeout_ms: timeout.as_millis() as u64 });
            }
            inner = self.shared.done.wait_timeout(inner, left).unwrap_or_else(|poisoned| poisoned.into_inner()).0;
        }
    }

    /// Return entries from `first` to `last` as a `Slice` or as `PackedEntries`. Reading from the disk does not lock the log.
    pub fn gather<G: EntryBuffer>(&self, first: u64, last: u64, max_bytes: usize) -> Result<G, LogError> {
        match self.with(|log| log.gather(first, last, max_bytes))?? {
            ReadResult::Ready(gathered) => Ok(gathered),
            ReadResult::OnDisk(reading) => reading.read(),
        }
    }

    /// Save a snapshot durably. It replaces the previous one. Afterwards the entries that it covers can be compacted.
    /// The snapshot is the next `bytes` of `data`.
    pub fn save_snapshot(&self, snapshot: SnapshotId, bytes: usize, data: &mut dyn Read) -> Result<(), LogError> {
        let _guard = self.snapshots.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
        let work = self.with(|log| log.begin_snapshot(snapshot))??;
        let mut kept = Vec::new();
        if work.disk.is_none() {
            kept.resize(bytes, 0);
            data.read_exact(&mut kept).map_err(|error| LogError::io("encode", "the snapshot".into(), error))?;
        }
        let result = work.perform_from(bytes, data);
        let result = self.with(|log| log.complete_snapshot(&work, &kept, result))?;
        if result.is_err() {
            self.shared.raise();
        }
        result
    }

    /// Open the last snapshot. Return None if there is none.
    pub fn open_snapshot(&self) -> Result<Option<SnapshotReader>, LogError> {
        let _guard = self.snapshots.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
        self.with(|log| log.snapshot_source())?.open()
    }

    /// Sync all pending records, stop the thread and unlock the folder. Later operations return `Closed`. Closing twice
    /// is allowed.
    pub fn close(&self) -> Result<(), LogError> {
        if self.process_id != std::process::id() {
            // A forked process has no writer thread and must not write.
            return Ok(());
        }
        match &self.writing {
            Writing::Nothing => {}
            Writing::InThread(thread) => self.stop_thread(thread),
            // The check in `release_log` returns the error.
            Writing::ByHand(_) => drop(self.sync_by_hand().and_then(|()| self.sync_witness())),
        }
        self.release_log()
    }

    fn stop_thread(&self, thread: &Mutex<Option<JoinHandle<()>>>) {
        self.shared.lock().closing = true;
        self.shared.wake_writer();
        let handle = thread.lock().unwrap_or_else(|poisoned| poisoned.into_inner()).take();
        if let Some(handle) = handle {
            // The thread catches its own panics.
            let _ = handle.join();
        }
    }

    /// Drop the log, its files and its lock. Return the error if the log had failed.
    fn release_log(&self) -> Result<(), LogError> {
        let log = self.shared.lock().log.take();
        self.end_scrub();
        self.shared.done.notify_all();
        self.shared.raise();
        log.map_or(Ok(()), |log| log.check())
    }
}

impl Drop for SharedLog {
    fn drop(&mut self) {
        if self.process_id != std::process::id() {
            if let Writing::InThread(thread) = &self.writing
                && let Ok(mut thread) = thread.try_lock()
            {
                // The thread does not exist in a forked process, so its handle must not be used or dropped.
                std::mem::forget(thread.take());
            }
            return;
        }
        // Errors are ignored here; call `close` to get them. A log without a thread writes nothing, because simulations
        // drop it to simulate a crash.
        let _ = if matches!(self.writing, Writing::ByHand(_)) { self.release_log() } else { self.close() };
    }
}

impl Shared {
    fn new(log: Log) -> Arc<Self> {
        let inner = Mutex::new(Inner { log: Some(log), closing: false });
        Arc::new(Self {
            inner,
            writer: OnceLock::new(),
            done: Condvar::new(),
            signal: OnceLock::new(),
            writing_ns: AtomicU64::new(0),
        })
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(|poisoned| {
            let mut inner = poisoned.into_inner();
            // An operation that panicked may have left the log in an inconsistent state.
            if let Some(log) = inner.log.as_mut() {
                log.fail("an operation on the log panicked".into());
            }
            inner
        })
    }

    fn raise(&self) {
        if let Some(signal) = self.signal.get() {
            signal.raise();
        }
    }

    /// Lock the log for the writer, spinning first. A caller that appends without a pause takes the lock again before a
    /// sleeping thread wakes up, so the writer spins for the duration of one append.
    fn lock_spinning(&self) -> MutexGuard<'_, Inner> {
        for _ in 0..LOG_LOCK_TRIES_COUNT {
            match self.inner.try_lock() {
                Ok(inner) => return inner,
                Err(TryLockError::Poisoned(_)) => break,
                // Pause between attempts, so that they do not take the cache line away from the thread that holds the
                // lock.
                Err(TryLockError::WouldBlock) => (0..LOG_LOCK_PAUSES_COUNT).for_each(|_| spin_loop()),
            }
        }
        self.lock()
    }

    /// Wake the writer thread if it is parked.
    fn wake_writer(&self) {
        if let Some(writer) = self.writer.get() {
            writer.unpark();
        }
    }

    /// Run the writer thread, and a second one that syncs the witness, until the log is closed.
    fn run(&self, writer: Writer) {
        let (witness, is_due) = (&Arc::clone(&writer.witness), &AtomicBool::new(false));
        let (wake, woken) = mpsc::channel();
        thread::scope(|scope| {
            let second = thread::Builder::new().name("log-witness".into());
            if let Err(error) = second.spawn_scoped(scope, move || self.sync_witness(witness, is_due, &woken)) {
                self.fail(&LogError::io("start the thread for", "the witness".into(), error));
            }
            self.write_until_closed(writer, move || {
                if !is_due.swap(true, Ordering::SeqCst) {
                    let _ = wake.send(());
                }
            });
        });
    }

    /// Sync the witness a short time after it has changed, and at once when the writer has ended.
    fn sync_witness(&self, witness: &Witness, is_due: &AtomicBool, woken: &Receiver<()>) {
        while woken.recv().is_ok() {
            let _ = woken.recv_timeout(Duration::from_millis(LOG_WITNESS_SYNC_MS));
            is_due.store(false, Ordering::SeqCst);
            if let Err(error) = witness.sync() {
                return self.fail(&error);
            }
        }
    }

    fn fail(&self, error: &LogError) {
        if let Some(log) = self.lock().log.as_mut() {
            log.fail(error.to_string());
        }
        self.raise();
        self.done.notify_all();
    }

    /// Write and sync one group after the other until the log is closed. Call `after_group` after each.
    fn write_until_closed(&self, mut writer: Writer, after_group: impl Fn()) {
        // Publish the thread before the first check for work. Otherwise a caller could append without waking it.
        let _ = self.writer.set(thread::current());
        let mut written = None;
        loop {
            let mut inner = self.lock_spinning();
            let has_result =
                written.take().map(|result| inner.log.as_mut().map(|log| log.complete_sync(result))).is_some();
            let work = inner.log.as_mut().and_then(Log::begin_sync);
            let closing = inner.closing;
            drop(inner);
            if has_result {
                self.raise(); // first, because clients wait for it, and each of the two is a system call
                self.done.notify_all();
                after_group();
            }
            match work {
                // `work` is dropped here, before the log evicts its chunks. So the log is the last owner of the buffers
                // and can reuse them.
                Some(work) => {
                    let started = Instant::now();
                    written = self.write(&mut writer, work);
                    self.writing_ns.fetch_add(started.elapsed().as_nanos() as u64, Ordering::Relaxed);
                }
                None if closing => return,
                None => thread::park(),
            }
        }
    }

    /// Write a group and wait for disk space if needed. Return None if the log was closed in the meantime; the group
    /// was never reported as durable.
    fn write(&self, writer: &mut Writer, work: Work) -> Option<Result<(), LogError>> {
        loop {
            let result = perform(writer, &work);
            if !result.as_ref().is_err_and(LogError::is_disk_full) {
                return Some(result);
            }
            if let Some(log) = self.lock().log.as_mut() {
                log.complete_sync(result);
            }
            self.done.notify_all();
            self.raise();
            if !self.wait_for_space(writer, &work) {
                return None;
            }
        }
    }

    /// Wait until the group may fit on the disk. Return false if the log is closed first.
    fn wait_for_space(&self, writer: &Writer, work: &Work) -> bool {
        loop {
            let retry_at = Instant::now() + Duration::from_millis(LOG_FULL_RETRY_MS);
            while let Some(left) = retry_at.checked_duration_since(Instant::now()).filter(|left| !left.is_zero()) {
                if self.lock().closing {
                    return false;
                }
                thread::park_timeout(left);
            }
            if writer.may_have_space(work) {
                return true;
            }
        }
    }
}

fn perform(writer: &mut Writer, work: &Work) -> Result<(), LogError> {
    catch_unwind(AssertUnwindSafe(|| writer.perform(work))).unwrap_or_else(|_| {
        let source = io::Error::other("the writer panicked");
        Err(LogError::io("write to", "the log".into(), source))
    })
}
