//! A log that is synced by explicit calls instead of a thread. Simulations use it, because their syncs take simulated
//! time.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::{ByHand, Shared, SharedLog, Writing};
use crate::log::disk::Disk;
use crate::log::error::LogError;
use crate::log::format::keys::Keys;
use crate::log::recovery::Options;
use crate::log::state::log::Log;

impl SharedLog {
    /// Open or create the log on any disk. Only `begin_sync` with `complete_sync`, `sync`, `close` and snapshots write
    /// to the disk. Dropping the log writes nothing, like a crash.
    pub fn by_hand(disk: Arc<dyn Disk>, options: Options) -> Result<Self, LogError> {
        Self::by_hand_with_keys(disk, options, None)
    }

    /// Open the log like `by_hand`, and encrypt it if there are keys.
    pub fn by_hand_with_keys(disk: Arc<dyn Disk>, options: Options, keys: Option<Arc<Keys>>) -> Result<Self, LogError> {
        let (log, writer) = Log::open_with_keys(disk, options, keys)?;
        let witness = Arc::clone(&writer.witness);
        let writing = Writing::ByHand(Box::new(Mutex::new(ByHand { writer, in_flight: None })));
        Ok(Self::new(Shared::new(log), writing, Some(witness)))
    }

    /// Start a group with all pending records. Return false if there are none or if a group is already in flight.
    pub fn begin_sync(&self) -> Result<bool, LogError> {
        let mut by_hand = self.writer_by_hand()?;
        if by_hand.in_flight.is_none() {
            by_hand.in_flight = self.with(|log| log.check().map(|()| log.begin_sync()))??;
            return Ok(by_hand.in_flight.is_some());
        }
        Ok(false)
    }

    /// Write and sync the group in flight, if there is one. If the disk is full, the group stays in flight for the next
    /// call.
    pub fn complete_sync(&self) -> Result<(), LogError> {
        let ByHand { writer, in_flight } = &mut *self.writer_by_hand()?;
        let Some(work) = in_flight.take() else { return Ok(()) };
        let result = writer.perform(&work);
        if result.as_ref().is_err_and(LogError::is_disk_full) {
            *in_flight = Some(work);
        }
        self.with(|log| {
            log.complete_sync(result);
            log.check()
        })?
    }

    /// Make the witness durable, as a log with a thread does shortly after each group.
    pub fn sync_witness(&self) -> Result<(), LogError> {
        self.writer_by_hand()?.writer.witness.sync()
    }

    /// Return whether `begin_sync` would start a group.
    pub fn has_work(&self) -> Result<bool, LogError> {
        self.with(|log| log.has_work())
    }

    /// Write and sync all pending records.
    pub(super) fn sync_by_hand(&self) -> Result<(), LogError> {
        self.with(|log| log.check())??;
        self.complete_sync()?;
        while self.begin_sync()? {
            self.complete_sync()?;
        }
        self.with(|log| log.check_not_full())?
    }

    fn writer_by_hand(&self) -> Result<MutexGuard<'_, ByHand>, LogError> {
        match &self.writing {
            Writing::ByHand(by_hand) => Ok(by_hand.lock().unwrap_or_else(PoisonError::into_inner)),
            Writing::Nothing | Writing::InThread(_) => Err(LogError::NotByHand),
        }
    }
}
