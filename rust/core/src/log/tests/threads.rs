//! The writer thread: group commit, the descriptor, and failures while callers wait.

use std::any::Any;
use std::io;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Condvar, Mutex};
use std::time::Duration;

use crate::limits::LOG_FULL_BYTES_MAX;
use crate::log::{Disk, DiskFile, Faults, LogError, Options, SharedLog, SimulatedDisk, Slice, Synced};
use crate::signal::is_readable_within;

const SOON: Duration = Duration::from_secs(20);

/// A disk whose syncs block while the gate is closed.
#[derive(Clone, Debug)]
struct GatedDisk {
    disk: Arc<dyn Disk>,
    gate: Arc<Gate>,
}

#[derive(Debug, Default)]
struct Gate {
    closed: Mutex<bool>,
    changed: Condvar,
    waiting: AtomicUsize,
    syncs: AtomicUsize,
}

impl Gate {
    fn set_closed(&self, closed: bool) {
        *self.closed.lock().expect("not poisoned") = closed;
        self.changed.notify_all();
    }

    fn pass(&self) {
        self.waiting.fetch_add(1, Ordering::SeqCst);
        let closed = self.closed.lock().expect("not poisoned");
        drop(self.changed.wait_while(closed, |closed| *closed).expect("not poisoned"));
        self.waiting.fetch_sub(1, Ordering::SeqCst);
        self.syncs.fetch_add(1, Ordering::SeqCst);
    }
}

impl Disk for GatedDisk {
    fn lock(&self) -> io::Result<Box<dyn Any + Send + Sync>> {
        self.disk.lock()
    }
    fn list(&self) -> io::Result<Vec<String>> {
        self.disk.list()
    }
    fn open(&self, name: &str, create: bool) -> io::Result<Arc<dyn DiskFile>> {
        Ok(Arc::new(GatedFile { file: self.disk.open(name, create)?, gate: Arc::clone(&self.gate) }))
    }
    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.disk.rename(from, to)
    }
    fn remove(&self, name: &str) -> io::Result<()> {
        self.disk.remove(name)
    }
    fn sync_directory(&self) -> io::Result<()> {
        self.disk.sync_directory()
    }
    fn free_bytes(&self) -> Option<u64> {
        self.disk.free_bytes()
    }
    fn path(&self, name: &str) -> String {
        self.disk.path(name)
    }
}

#[derive(Debug)]
struct GatedFile {
    file: Arc<dyn DiskFile>,
    gate: Arc<Gate>,
}

impl DiskFile for GatedFile {
    fn length(&self) -> io::Result<u64> {
        self.file.length()
    }
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        self.file.read_at(buffer, offset)
    }
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.file.write_at(bytes, offset)
    }
    fn set_length(&self, length: u64) -> io::Result<()> {
        self.file.set_length(length)
    }
    fn sync(&self) -> io::Result<()> {
        self.gate.pass();
        self.file.sync()
    }
}

fn append(log: &SharedLog, payload: &[u8]) -> u64 {
    log.with(|log| log.append(1, &[payload])).expect("open").expect("appended")
}

fn is_readable(log: &SharedLog) -> bool {
    is_readable_within(log.fileno().expect("made"), 0)
}

#[test]
fn closed_log_keeps_no_file_open() {
    let gate = Arc::new(Gate::default());
    let disk = GatedDisk { disk: SimulatedDisk::new(0).attach(), gate: Arc::clone(&gate) };
    let log = SharedLog::start(Arc::new(disk), Options::default()).expect("opens");
    for _ in 0..3 {
        append(&log, &[7; 1000]);
    }
    log.sync(SOON).expect("synced");
    assert!(!log.scrub(1).expect("intact"), "the pass has more to read");
    log.close().expect("closes");
    assert_eq!(Arc::strong_count(&gate), 1, "the disk and each file have the gate");
}

#[test]
fn appends_during_sync_form_one_group() {
    let gate = Arc::new(Gate::default());
    let disk = GatedDisk { disk: SimulatedDisk::new(0).attach(), gate: Arc::clone(&gate) };
    let log = SharedLog::start(Arc::new(disk.clone()), Options::default()).expect("opens");
    let before = gate.syncs.load(Ordering::SeqCst);
    gate.set_closed(true);
    append(&log, b"alone");
    while gate.waiting.load(Ordering::SeqCst) == 0 {
        std::thread::yield_now();
    }
    for number in 0..100u8 {
        append(&log, &[number]);
    }
    assert_eq!(log.poll().expect("fine"), Synced::default());
    assert!(matches!(log.sync(Duration::from_millis(1)), Err(LogError::Timeout { .. })));
    gate.set_closed(false);
    log.sync(SOON).expect("synced");
    assert_eq!(log.poll().expect("fine"), Synced { index: 101, ticket: 101 });
    assert_eq!(gate.syncs.load(Ordering::SeqCst) - before, 2);
}

#[test]
fn descriptor_stays_readable_until_poll() {
    let log = SharedLog::start(SimulatedDisk::new(0).attach(), Options::default()).expect("opens");
    assert!(is_readable(&log), "earlier syncs count as well");
    log.poll().expect("fine");
    assert!(!is_readable(&log));
    append(&log, b"a");
    log.sync(SOON).expect("synced");
    while !is_readable(&log) {
        std::thread::yield_now();
    }
    assert_eq!(log.poll().expect("fine").index, 1);
    assert!(!is_readable(&log));
}

#[test]
fn failed_sync_wakes_waiters_and_stops_log() {
    let disk = SimulatedDisk::new(0);
    let log = SharedLog::start(disk.attach(), Options::default()).expect("opens");
    log.fileno().expect("made");
    log.poll().expect("fine");
    disk.set_faults(Faults { fail_sync: Some(1), ..Faults::default() });
    append(&log, b"a");
    assert!(matches!(log.sync(SOON), Err(LogError::Failed { .. })));
    while !is_readable(&log) {
        std::thread::yield_now();
    }
    assert!(matches!(log.poll(), Err(LogError::Failed { .. })));
    let appended = log.with(|log| log.append(1, &[b"b"])).expect("open");
    assert!(matches!(appended, Err(LogError::Failed { .. })));
    assert!(matches!(log.close(), Err(LogError::Failed { .. })));
}

#[test]
fn sync_after_empty_append_returns_at_once() {
    let log = SharedLog::start(SimulatedDisk::new(0).attach(), Options::default()).expect("opens");
    assert_eq!(log.with(|log| log.append(1, &[])).expect("open").expect("appended"), 0);
    log.sync(SOON).expect("nothing to sync");
}

#[test]
fn close_syncs_pending_entries() {
    let disk = SimulatedDisk::new(0);
    let log = SharedLog::start(disk.attach(), Options::default()).expect("opens");
    append(&log, b"a");
    log.close().expect("closed");
    log.close().expect("closed twice");
    assert!(matches!(log.poll(), Err(LogError::Closed)));
    disk.cut_power();
    let log = SharedLog::start(disk.attach(), Options::default()).expect("opens again");
    let slice: Slice = log.gather(1, 1, 10).expect("exists");
    assert_eq!(slice.iter().next(), Some((1, 1, &b"a"[..])));
}

#[test]
fn group_on_full_disk_is_written_after_space_is_freed() {
    let disk = SimulatedDisk::new(0);
    let log = SharedLog::start(disk.attach(), Options::default()).expect("opens");
    disk.set_faults(Faults { capacity_bytes: Some(1000), ..Faults::default() });
    append(&log, &[1; 600]);
    assert!(matches!(log.sync(SOON), Err(LogError::Full { .. })));
    assert_eq!(log.poll().expect("a full disk does not fail the log").index, 0);
    append(&log, b"more");
    disk.set_faults(Faults::default());
    while log.with(|log| log.full().is_some()).expect("open") {
        std::thread::yield_now();
    }
    log.sync(SOON).expect("synced");
    assert_eq!(log.poll().expect("fine").index, 2);
}

#[test]
fn log_with_full_disk_closes() {
    let disk = SimulatedDisk::new(0);
    let log = SharedLog::start(disk.attach(), Options::default()).expect("opens");
    disk.set_faults(Faults { capacity_bytes: Some(1000), ..Faults::default() });
    append(&log, &[1; 600]);
    assert!(matches!(log.sync(SOON), Err(LogError::Full { .. })));
    log.close().expect("the group was never reported as durable");
    disk.set_faults(Faults::default());
    let log = SharedLog::start(disk.attach(), Options::default()).expect("opens again");
    assert_eq!(log.with(|log| log.last_index()).expect("open"), 0);
}

#[test]
fn follower_with_full_disk_limits_pending_entries() {
    let disk = SimulatedDisk::new(0);
    let log = SharedLog::by_hand(disk.attach(), Options::default()).expect("opens");
    disk.set_faults(Faults { capacity_bytes: Some(1000), ..Faults::default() });
    let entry = vec![1; 1024 * 1024];
    let send = |index| log.with(|log| log.try_append(index, u64::from(index > 0), &[(1, &entry)])).expect("open");
    send(0).expect("no entries are pending");
    assert!(matches!(log.sync(SOON), Err(LogError::Full { .. })));
    let refused = (1..64).find(|index| send(*index).is_err()).expect("memory is bounded");
    assert_eq!(refused, LOG_FULL_BYTES_MAX / entry.len() as u64);
    assert!(matches!(send(refused), Err(LogError::Full { .. })));
    disk.set_faults(Faults::default());
    log.sync(SOON).expect("there is space");
    send(refused).expect("accepted");
}
