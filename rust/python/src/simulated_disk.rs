//! The simulated disk for Python. A simulation creates one per node and crashes it.

use std::sync::Arc;

use nacos_core::log::{self, Damage, Disk, Faults};
use pyo3::exceptions::{PyIndexError, PyValueError};
use pyo3::prelude::*;

/// An in-memory disk with the worst behavior of real disks, reproducible from a seed.
#[pyclass(frozen, module = "nacos_core._core")]
#[derive(Debug)]
pub struct SimulatedDisk {
    disk: log::SimulatedDisk,
}

impl SimulatedDisk {
    pub fn attach(&self) -> Arc<dyn Disk> {
        self.disk.attach()
    }

    fn length_of(&self, name: &str) -> PyResult<usize> {
        let found = self.disk.files().into_iter().find(|(other, _)| other == name);
        found.map(|(_, length)| length).ok_or_else(|| PyValueError::new_err(format!("there is no file {name}")))
    }

    fn damage(&self, name: &str, damage: Damage) -> PyResult<()> {
        self.length_of(name).map(|_| self.disk.damage(name, damage))
    }
}

#[pymethods]
impl SimulatedDisk {
    #[new]
    fn new(seed: u64) -> Self {
        Self { disk: log::SimulatedDisk::new(seed) }
    }

    /// Set the faults to inject. This resets the operation counter.
    #[pyo3(signature = (*, stop_at_operation = None, fail_sync = None, capacity_bytes = None))]
    fn set_faults(&self, stop_at_operation: Option<u64>, fail_sync: Option<u64>, capacity_bytes: Option<u64>) {
        self.disk.set_faults(Faults { stop_at_operation, fail_sync, capacity_bytes });
    }

    /// Number of operations since `set_faults`.
    #[getter]
    fn operations(&self) -> u64 {
        self.disk.operations()
    }

    /// Simulate a power cut: each unsynced sector may or may not survive. Open logs become unusable.
    fn cut_power(&self) {
        self.disk.cut_power();
    }

    /// Simulate a killed process: all written data survives, synced or not. Open logs become unusable.
    fn kill_process(&self) {
        self.disk.kill_process();
    }

    /// Return name and length of each file, sorted by name.
    fn files(&self) -> Vec<(String, usize)> {
        self.disk.files()
    }

    /// Flip one bit of a file, on the disk and in the page cache.
    fn flip_bit(&self, name: &str, byte: usize, bit: u8) -> PyResult<()> {
        let length = self.length_of(name)?;
        if byte >= length || bit >= 8 {
            return Err(PyIndexError::new_err(format!(
                "bit {bit} of byte {byte} is out of range: the file has {length} bytes"
            )));
        }
        self.disk.flip_bit(name, byte, bit);
        Ok(())
    }

    /// Replace the bytes of a file from `start` to `end` by zeros.
    fn zero(&self, name: &str, start: usize, end: usize) -> PyResult<()> {
        self.damage(name, Damage::Zeroed { start, end })
    }

    /// Cut a file after `length` bytes.
    fn shorten(&self, name: &str, length: usize) -> PyResult<()> {
        self.damage(name, Damage::Shortened { length })
    }

    /// Let a file vanish.
    fn lose(&self, name: &str) -> PyResult<()> {
        self.damage(name, Damage::Missing)
    }

    /// Let reads of a file fail.
    fn make_unreadable(&self, name: &str) -> PyResult<()> {
        self.damage(name, Damage::Unreadable)
    }
}
