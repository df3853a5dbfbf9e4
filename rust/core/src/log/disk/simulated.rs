//! A disk in memory with the worst behaviour of real disks, reproducible from a seed.
//!
//! - Writes go to a page cache. After a power failure, any subset of the unsynced sectors, lengths and names is on the
//!   disk. Sometimes a sector reaches the disk early, in any order.
//! - A failed sync marks its pages clean. They can still be read, but later syncs do not write them, and a power
//!   failure loses them ("fsyncgate", Rebello et al., "Can Applications Recover from fsync Failures?", USENIX ATC
//!   2020).
//! - A killed process leaves the page cache intact.
//! - If the disk is full, a write stores the part that fits and then fails.
//! - [`Damage`] changes synced files without a sign.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::simulated_file::{Content, Rng};
use super::{Disk, DiskFile};

/// Faults to inject, given as the number of the operation (every call counts) or of the sync.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Faults {
    /// This operation and all later ones fail, as if the machine had stopped. If it is a write, half of it is stored.
    pub stop_at_operation: Option<u64>,
    /// The sync of a file with this number fails.
    pub fail_sync: Option<u64>,
    /// Maximum total size of all files.
    pub capacity_bytes: Option<u64>,
}

/// A change of a file that no program has made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Damage {
    FlippedBit {
        byte: usize,
        bit: u8,
    },
    Zeroed {
        start: usize,
        end: usize,
    },
    Shortened {
        length: usize,
    },
    Missing,
    /// Reads fail until the whole file is overwritten.
    Unreadable,
}

/// A simulated disk. Clones share their state.
#[derive(Clone, Debug)]
pub struct SimulatedDisk {
    state: Arc<Mutex<State>>,
}

#[derive(Debug)]
struct State {
    rng: Rng,
    faults: Faults,
    operations: u64,
    syncs: u64,
    /// Increases with each crash, which invalidates all older handles.
    generation: u64,
    locked: bool,
    names: BTreeMap<String, usize>,
    names_on_disk: BTreeMap<String, usize>,
    /// Name changes since the last sync of the directory.
    name_changes: Vec<NameChange>,
    contents: Vec<Content>,
}

#[derive(Clone, Debug)]
enum NameChange {
    Create(String, usize),
    Rename(String, String),
    Remove(String),
}

impl SimulatedDisk {
    /// Create an empty disk. The seed determines all random faults.
    pub fn new(seed: u64) -> Self {
        let state = State {
            rng: Rng(seed),
            faults: Faults::default(),
            operations: 0,
            syncs: 0,
            generation: 0,
            locked: false,
            names: BTreeMap::new(),
            names_on_disk: BTreeMap::new(),
            name_changes: Vec::new(),
            contents: Vec::new(),
        };
        Self { state: Arc::new(Mutex::new(state)) }
    }

    /// Return the disk for a new process. After a power failure or a kill, it refuses all operations, so that leftovers
    /// of the dead process cannot change the disk.
    pub fn attach(&self) -> Arc<dyn Disk> {
        Arc::new(Attached { disk: self.clone(), generation: self.lock_state().generation })
    }

    /// Set the faults to inject and reset the counters.
    pub fn set_faults(&self, faults: Faults) {
        let mut state = self.lock_state();
        state.faults = faults;
        state.operations = 0;
        state.syncs = 0;
    }

    /// Return the number of operations since `set_faults`.
    pub fn operations(&self) -> u64 {
        self.lock_state().operations
    }

    /// Simulate a power failure: each unsynced change is kept or lost at random, and all open files become invalid.
    pub fn cut_power(&self) {
        let mut state = self.lock_state();
        state.restart();
        let State { rng, contents, .. } = &mut *state;
        for content in contents.iter_mut() {
            content.lose_power(rng);
        }
        let mut names = std::mem::take(&mut state.names_on_disk);
        for change in std::mem::take(&mut state.name_changes) {
            if state.rng.one_in(2) {
                change.apply(&mut names);
            }
        }
        state.names = names.clone();
        state.names_on_disk = names;
        state.drop_unnamed_files();
    }

    /// Kill the process that uses the disk. The page cache stays intact.
    pub fn kill_process(&self) {
        self.lock_state().restart();
    }

    /// Return the names and lengths of all files.
    pub fn files(&self) -> Vec<(String, usize)> {
        let state = self.lock_state();
        state.names.iter().map(|(name, id)| (name.clone(), state.contents[*id].cached.len())).collect()
    }

    /// Damage a file, in the page cache and on the disk.
    pub fn damage(&self, name: &str, damage: Damage) {
        let mut state = self.lock_state();
        let Some(id) = state.names.get(name).copied() else { return };
        let content = &mut state.contents[id];
        match damage {
            Damage::FlippedBit { byte, bit } => content.change(|bytes| {
                bytes.iter_mut().skip(byte).take(1).for_each(|byte| *byte ^= 1 << (bit % 8));
            }),
            Damage::Zeroed { start, end } => {
                content.change(|bytes| bytes.iter_mut().take(end).skip(start).for_each(|byte| *byte = 0));
            }
            Damage::Shortened { length } => content.change(|bytes| bytes.truncate(length)),
            Damage::Unreadable => content.is_unreadable = true,
            Damage::Missing => {
                state.change_name(NameChange::Remove(name.to_owned()));
                state.names_on_disk.remove(name);
            }
        }
    }

    /// Flip one bit of a file.
    pub fn flip_bit(&self, name: &str, byte: usize, bit: u8) {
        self.damage(name, Damage::FlippedBit { byte, bit });
    }

    fn lock_state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn restart(&mut self) {
        self.generation += 1;
        self.locked = false;
        self.faults = Faults::default();
    }

    /// Count an operation. Fail if the machine has stopped.
    fn count_operation(&mut self) -> io::Result<()> {
        let stopped = self.faults.stop_at_operation.is_some_and(|at| self.operations >= at);
        self.operations += 1;
        if stopped { Err(io::Error::other("the machine has stopped")) } else { Ok(()) }
    }

    fn change_name(&mut self, change: NameChange) {
        change.apply(&mut self.names);
        self.name_changes.push(change);
    }

    /// Drop the contents of files that have no name and are not open. All names must be synced.
    fn drop_unnamed_files(&mut self) {
        let named: BTreeSet<usize> = self.names.values().copied().collect();
        for (id, content) in self.contents.iter_mut().enumerate() {
            if !named.contains(&id) && content.is_closed() {
                *content = Content::default();
            }
        }
    }

    /// Return the free space, or None if it is unlimited.
    fn free_bytes(&self) -> Option<u64> {
        let used = || self.names.values().map(|id| self.contents[*id].cached.len() as u64).sum();
        self.faults.capacity_bytes.map(|capacity| capacity.saturating_sub(used()))
    }

    /// Return how many of `length` bytes at `offset` can be written: half of them if the machine stops during this
    /// write, and only the part that fits if the disk is full.
    fn writable(&mut self, id: usize, offset: u64, length: usize) -> (usize, io::Result<()>) {
        if let Err(error) = self.count_operation() {
            let stops_now = self.faults.stop_at_operation.is_some_and(|at| at + 1 == self.operations);
            return (if stops_now { length / 2 } else { 0 }, Err(error));
        }
        let Some(free) = self.free_bytes() else { return (length, Ok(())) };
        let cached = self.contents[id].cached.len() as u64;
        let fits = (cached + free).saturating_sub(offset).min(length as u64) as usize;
        match fits == length {
            true => (length, Ok(())),
            false => (fits, Err(io::ErrorKind::StorageFull.into())),
        }
    }
}

impl NameChange {
    fn apply(&self, names: &mut BTreeMap<String, usize>) {
        match self {
            NameChange::Create(name, id) => {
                names.insert(name.clone(), *id);
            }
            NameChange::Rename(from, to) => {
                if let Some(id) = names.remove(from) {
                    names.insert(to.clone(), id);
                }
            }
            NameChange::Remove(name) => {
                names.remove(name);
            }
        }
    }
}

/// The disk as one process sees it.
#[derive(Clone, Debug)]
struct Attached {
    disk: SimulatedDisk,
    generation: u64,
}

impl Attached {
    fn state(&self) -> io::Result<MutexGuard<'_, State>> {
        let state = self.disk.lock_state();
        match state.generation == self.generation {
            true => Ok(state),
            false => Err(io::Error::other("the process that used the disk has ended")),
        }
    }

    /// Count an operation and return the state.
    fn count_operation(&self) -> io::Result<MutexGuard<'_, State>> {
        let mut state = self.state()?;
        state.count_operation()?;
        Ok(state)
    }
}

impl Disk for Attached {
    fn lock(&self) -> io::Result<Box<dyn Any + Send + Sync>> {
        let mut state = self.count_operation()?;
        if state.locked {
            return Err(io::Error::new(io::ErrorKind::WouldBlock, "another user of the simulated disk"));
        }
        state.locked = true;
        Ok(Box::new(Lock(self.clone())))
    }

    fn list(&self) -> io::Result<Vec<String>> {
        let state = self.count_operation()?;
        Ok(state.names.keys().cloned().collect())
    }

    fn open(&self, name: &str, create: bool) -> io::Result<Arc<dyn DiskFile>> {
        let mut state = self.count_operation()?;
        let id = match state.names.get(name) {
            Some(id) => *id,
            None if create && state.free_bytes() == Some(0) => return Err(io::ErrorKind::StorageFull.into()),
            None if create => {
                let id = state.contents.len();
                state.contents.push(Content::default());
                state.change_name(NameChange::Create(name.to_owned(), id));
                id
            }
            None => return Err(io::ErrorKind::NotFound.into()),
        };
        let handle = Arc::clone(&state.contents[id].handle);
        Ok(Arc::new(SimulatedFile { process: self.clone(), id, _handle: handle }))
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let mut state = self.count_operation()?;
        if !state.names.contains_key(from) {
            return Err(io::ErrorKind::NotFound.into());
        }
        state.change_name(NameChange::Rename(from.to_owned(), to.to_owned()));
        Ok(())
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        let mut state = self.count_operation()?;
        if !state.names.contains_key(name) {
            return Err(io::ErrorKind::NotFound.into());
        }
        state.change_name(NameChange::Remove(name.to_owned()));
        Ok(())
    }

    fn sync_directory(&self) -> io::Result<()> {
        let mut state = self.count_operation()?;
        if !state.name_changes.is_empty() {
            state.names_on_disk = state.names.clone();
            let changes = std::mem::take(&mut state.name_changes);
            if changes.iter().any(|change| !matches!(change, NameChange::Create(..))) {
                state.drop_unnamed_files();
            }
        }
        Ok(())
    }

    fn free_bytes(&self) -> Option<u64> {
        self.disk.lock_state().free_bytes()
    }

    fn path(&self, name: &str) -> String {
        format!("simulated/{name}")
    }
}

#[derive(Debug)]
struct Lock(Attached);

impl Drop for Lock {
    fn drop(&mut self) {
        if let Ok(mut state) = self.0.state() {
            state.locked = false;
        }
    }
}

#[derive(Debug)]
struct SimulatedFile {
    process: Attached,
    id: usize,
    /// Marks the file as open.
    _handle: Arc<()>,
}

impl DiskFile for SimulatedFile {
    fn length(&self) -> io::Result<u64> {
        let state = self.process.count_operation()?;
        Ok(state.contents[self.id].cached.len() as u64)
    }

    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        let state = self.process.count_operation()?;
        if state.contents[self.id].is_unreadable {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "the disk failed to read"));
        }
        let start = offset as usize;
        let bytes = state.contents[self.id].cached.get(start..start + buffer.len());
        buffer.copy_from_slice(bytes.ok_or(io::ErrorKind::UnexpectedEof)?);
        Ok(())
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let mut state = self.process.state()?;
        let (count, result) = state.writable(self.id, offset, bytes.len());
        let State { rng, contents, .. } = &mut *state;
        contents[self.id].write(&bytes[..count], offset as usize);
        contents[self.id].write_back_some(rng);
        result
    }

    fn set_length(&self, length: u64) -> io::Result<()> {
        let mut state = self.process.count_operation()?;
        state.contents[self.id].resize(length as usize);
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        let mut state = self.process.count_operation()?;
        state.syncs += 1;
        let fails = state.faults.fail_sync == Some(state.syncs);
        let State { rng, contents, .. } = &mut *state;
        let content = &mut contents[self.id];
        if !fails {
            content.sync();
            return Ok(());
        }
        content.fail_to_sync(rng);
        Err(io::Error::other("the disk failed to write"))
    }
}
