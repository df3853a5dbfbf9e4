//! Crash tests: acknowledged entries survive every crash, and truncated entries never reappear.

use proptest::prelude::*;

use super::operations::{Harness, Operation, operations, options};
use crate::log::{Faults, Log, LogError, SimulatedDisk};

/// Run operations on a new log while faults are injected. Return None if the log could not be created.
pub fn run(seed: u64, operations: &[Operation], faults: Faults) -> Option<Harness> {
    let disk = SimulatedDisk::new(seed);
    disk.set_faults(faults);
    match Harness::new(disk.clone()) {
        Ok(mut harness) => {
            harness.run(operations);
            Some(harness)
        }
        Err(LogError::Io { .. }) => {
            disk.cut_power();
            Harness::new(disk).expect("an interrupted creation can be repeated");
            None
        }
        Err(error) => panic!("{error}"),
    }
}

/// Return a history with every kind of write: groups, cuts, new segments, snapshots, compaction and removals.
pub fn history() -> Vec<Operation> {
    let mut operations = Vec::new();
    for round in 0..6u64 {
        operations.extend([
            Operation::Append { term_step: round % 2, sizes: vec![300, 800, 10] },
            Operation::Sync,
            Operation::HardState { term_step: 1, vote: 1 },
            Operation::Append { term_step: 0, sizes: vec![505, 600] },
            Operation::BeginSync,
            Operation::TryAppend { back: 3, term_step: 1, sizes: vec![100, 700] },
            Operation::CompleteSync,
            Operation::Sync,
            Operation::Commit { back: 1 },
            Operation::MarkCommit,
            Operation::Sync,
            Operation::Commit { back: 0 },
            Operation::Snapshot { ahead: if round == 4 { 3 } else { 0 } },
            Operation::Compact { back: 1 },
            Operation::Append { term_step: 0, sizes: vec![900] },
            Operation::Sync,
        ]);
    }
    operations
}

#[test]
fn log_crash_at_any_operation_keeps_acknowledged_entries() {
    let whole = run(1, &history(), Faults::default()).expect("no faults");
    let count = whole.disk.operations();
    assert!(count > 120, "{count}");
    for stop in 0..=count {
        for seed in 0..6 {
            let faults = Faults { stop_at_operation: Some(stop), ..Faults::default() };
            if let Some(harness) = run(seed * 1000 + stop, &history(), faults) {
                harness.disk.cut_power();
                let mut harness = harness.reopen();
                assert!(harness.run(&history()[..5]), "the log still works");
                harness.disk.cut_power();
                harness.reopen();
            }
        }
    }
}

#[test]
fn log_any_failed_sync_keeps_acknowledged_entries() {
    for sync in 1..40 {
        let faults = Faults { fail_sync: Some(sync), ..Faults::default() };
        let Some(harness) = run(sync, &history(), faults) else { continue };
        // After a restart the unsynced pages can still be read, but they are not on the disk. The power failure reveals
        // that.
        harness.disk.kill_process();
        let mut harness = harness.reopen();
        harness.run(&history()[..(sync % 5) as usize]);
        harness.disk.cut_power();
        harness.reopen();
    }
}

/// Run the history on a disk of `capacity` bytes. Once the disk is full, the log continues in memory.
fn run_on_small_disk(capacity: u64) -> Option<Harness> {
    let harness = run(capacity, &history(), Faults { capacity_bytes: Some(capacity), ..Faults::default() })?;
    harness.log.check().expect("a full disk does not fail the log");
    Some(harness)
}

#[test]
fn full_disk_crash_keeps_acknowledged_entries() {
    let mut full_count = 0;
    for capacity in (600..20_000).step_by(151) {
        for is_power_cut in [true, false] {
            let Some(harness) = run_on_small_disk(capacity) else { continue };
            full_count += u32::from(harness.log.full().is_some());
            if is_power_cut {
                harness.disk.cut_power()
            } else {
                harness.disk.kill_process()
            }
            let harness = harness.reopen();
            harness.disk.cut_power();
            harness.reopen();
        }
    }
    assert!(full_count > 100, "{full_count}");
}

#[test]
fn full_disk_after_space_is_freed_resumes_writing() {
    for capacity in (600..20_000).step_by(151) {
        let Some(mut harness) = run_on_small_disk(capacity) else { continue };
        harness.disk.set_faults(Faults::default());
        assert!(harness.run(&[Operation::Sync, Operation::Sync]));
        assert_eq!((harness.log.full(), harness.log.synced().index), (None, harness.log.last_index()));
        assert!(harness.run(&history()[..16]));
        harness.disk.cut_power();
        harness.reopen();
    }
}

#[test]
fn failed_sync_on_full_disk_is_not_retried() {
    // After a failed sync the state of the pages is unknown, whatever the reason was.
    let error = std::io::Error::from_raw_os_error(28);
    assert!(!LogError::io("sync", "a segment".into(), error).is_disk_full());
    let error = std::io::Error::from_raw_os_error(28);
    assert!(LogError::io("write to", "a segment".into(), error).is_disk_full());
}

proptest! {
    #[test]
    fn power_failure_at_random_keeps_acknowledged_entries(
        before in operations(40),
        between in operations(10),
        seed in any::<u64>(),
        stop in 0..400u64,
        stops_while_opening in prop::collection::vec(0..40u64, 0..3),
    ) {
        let faults = Faults { stop_at_operation: Some(stop), ..Faults::default() };
        if let Some(mut harness) = run(seed, &before, faults) {
            harness.disk.cut_power();
            for stop in stops_while_opening {
                harness.disk.set_faults(Faults { stop_at_operation: Some(stop), ..Faults::default() });
                match Log::open(harness.disk.attach(), options()) {
                    Ok((mut log, _)) => {
                        harness.disk.set_faults(Faults::default());
                        harness.model.check_recovered(&mut log);
                    }
                    Err(error) => prop_assert!(matches!(error, LogError::Io { .. }), "{error}"),
                }
                harness.disk.cut_power();
            }
            let mut harness = harness.reopen();
            harness.run(&between);
            harness.disk.cut_power();
            harness.reopen();
        }
    }

    #[test]
    fn full_disk_with_changing_space_keeps_acknowledged_entries(
        rounds in prop::collection::vec((operations(12), 0..4000u64), 1..6),
        seed in any::<u64>(),
        power in any::<bool>(),
    ) {
        let disk = SimulatedDisk::new(seed);
        let mut harness = Harness::new(disk.clone()).expect("there is space");
        for (operations, free) in rounds {
            let used: usize = disk.files().iter().map(|(_, length)| length).sum();
            disk.set_faults(Faults { capacity_bytes: Some(used as u64 + free), ..Faults::default() });
            prop_assert!(harness.run(&operations));
        }
        if power { disk.cut_power() } else { disk.kill_process() }
        let mut harness = harness.reopen();
        prop_assert!(harness.run(&history()[..5]));
        harness.disk.cut_power();
        harness.reopen();
    }

    #[test]
    fn killed_process_keeps_all_written_entries(
        before in operations(30),
        seed in any::<u64>(),
        stop in 0..300u64,
    ) {
        let faults = Faults { stop_at_operation: Some(stop), ..Faults::default() };
        if let Some(harness) = run(seed, &before, faults) {
            harness.disk.kill_process();
            let harness = harness.reopen();
            harness.disk.cut_power();
            harness.reopen();
        }
    }

    #[test]
    fn failed_sync_restart_makes_recovered_entries_durable(
        before in operations(30),
        between in operations(6),
        seed in any::<u64>(),
        sync in 1..30u64,
    ) {
        let faults = Faults { fail_sync: Some(sync), ..Faults::default() };
        if let Some(harness) = run(seed, &before, faults) {
            harness.disk.kill_process();
            let mut harness = harness.reopen();
            harness.run(&between);
            harness.disk.cut_power();
            harness.reopen();
        }
    }
}
