//! Damage to synced files: a loss is always noticed, and damage that loses nothing does not stop the log.

use std::sync::Arc;
use std::time::Duration;

use proptest::prelude::*;
use proptest::sample::Index;

use super::crash::{history, run};
use super::operations::{Operation, operations};
use crate::log::{Damage, Faults, Keys, LogError, Options, SharedLog, SimulatedDisk, Slice, SnapshotId};

const WITNESS: &str = "witness";
const SYNCED_WITNESS: &str = "witness-synced";
const SNAPSHOT: &str = "snapshot-00000000000000000025-00000000000000000001.data";
const LAST_INDEX: u64 = 38;

fn segment(sequence: u64) -> String {
    format!("segment-{sequence:020}.log")
}

/// A folder with ten entries in each segment, and eight in the fourth. Entry 31 has a new term. The snapshot covers 25.
#[derive(Debug)]
struct Folder {
    disk: SimulatedDisk,
    keys: Option<Arc<Keys>>,
}

impl Folder {
    /// Return a plain and an encrypted folder, as a kill leaves them.
    fn both(compacted: u64) -> [Self; 2] {
        [None, Keys::new(&[[7; 32]]).map(Arc::new)].map(|keys| {
            let folder = Self { disk: SimulatedDisk::new(1), keys };
            folder.fill(compacted);
            folder
        })
    }

    fn fill(&self, compacted: u64) -> SharedLog {
        let log = self.open().expect("a new log");
        for index in 1..=LAST_INDEX {
            if index == 31 {
                log.with(|log| log.set_hard_state(2, "candidate")).expect("open").expect("a vote");
            }
            let payload = format!("<{index:02}>").repeat(250);
            log.with(|log| log.append(1 + index / 31, &[payload.as_bytes()])).expect("open").expect("appended");
            log.sync(Duration::ZERO).expect("synced");
        }
        log.save_snapshot(SnapshotId { index: 25, term: 1 }, 4000, &mut &[1; 4000][..]).expect("saved");
        log.with(|log| log.compact(compacted)).expect("open").expect("compacted");
        log.sync(Duration::ZERO).expect("synced");
        log
    }

    fn open(&self) -> Result<SharedLog, LogError> {
        let options =
            Options { segment_bytes: 10_000, salt: 5, cache_bytes: 0, zero_ahead_bytes: 0, needs_witness: false };
        SharedLog::by_hand_with_keys(self.disk.attach(), options, self.keys.clone())
    }

    fn length(&self, name: &str) -> usize {
        self.disk.files().into_iter().find(|(other, _)| other == name).expect("the file exists").1
    }

    /// Check that the log has all entries after its snapshot, and the vote.
    fn assert_whole(&self, case: &str) -> SharedLog {
        let log = self.open().unwrap_or_else(|error| panic!("{case}: {error}"));
        let (first, last, vote) =
            log.with(|log| (log.snapshot().index + 1, log.last_index(), log.hard_state().vote.clone())).expect("open");
        assert_eq!((last, vote.as_str()), (LAST_INDEX, "candidate"), "{case}");
        for index in first..=last {
            let slice: Slice = log.gather(index, index, 1).expect("readable");
            assert_eq!(slice.get(0).2, format!("<{index:02}>").repeat(250).as_bytes(), "{case}");
        }
        log
    }
}

fn flipped(byte: usize) -> Damage {
    Damage::FlippedBit { byte, bit: 2 }
}

#[test]
fn damage_that_loses_nothing_is_named_and_passed() {
    type Case = fn(&Folder) -> (String, Damage);
    let cases: [(&str, Case); 11] = [
        ("covered segment, bit", |_| (segment(1), flipped(3000))),
        ("covered segment, missing", |_| (segment(2), Damage::Missing)),
        ("covered segment, unreadable", |_| (segment(2), Damage::Unreadable)),
        ("covered segment, shortened", |_| (segment(2), Damage::Shortened { length: 2000 })),
        ("covered entries beside others", |_| (segment(3), Damage::Zeroed { start: 0, end: 4096 })),
        ("last covered entry", |_| (segment(3), flipped(5500))),
        ("header", |_| (segment(4), flipped(64))),
        ("vote", |_| (segment(4), flipped(540))),
        ("mark between entries", |folder| (segment(4), flipped(folder.length(&segment(4)) - 1080))),
        ("last mark", |folder| (segment(4), flipped(folder.length(&segment(4)) - 8))),
        ("snapshot of a complete log", |_| (SNAPSHOT.into(), flipped(2000))),
    ];
    for (case, choose) in cases {
        for folder in Folder::both(0) {
            let (name, damage) = choose(&folder);
            folder.disk.damage(&name, damage);
            let log = folder.assert_whole(case);
            assert!(log.with(|log| log.damage().is_some()).expect("open"), "{case}");
            drop(log);
            folder.disk.cut_power();
            folder.assert_whole(case);
        }
    }
}

#[test]
fn loss_is_refused_with_its_reach_and_changes_no_file() {
    let cases = [
        (segment(4), Damage::Zeroed { start: 8192, end: 12_288 }, "entry 37; the log had reached entry 38"),
        (segment(4), Damage::Shortened { length: 3000 }, "entry 32; the log had reached entry 38"),
        (segment(4), Damage::Shortened { length: 0 }, "entry 30; the log had reached entry 38"),
        (segment(4), Damage::Missing, "entry 30; the log had reached entry 38"),
        (segment(4), Damage::Unreadable, "entry 30; the log had reached entry 38"),
        (segment(3), flipped(8500), "entry 27; the log had reached entry 38"),
        (segment(3), Damage::Missing, "entry 25; the log had reached entry 38"),
    ];
    for (name, damage, reach) in cases {
        for folder in Folder::both(20) {
            folder.disk.damage(&name, damage);
            let files = folder.disk.files();
            let error = folder.open().expect_err("entries are lost");
            assert!(error.is_damage() && error.to_string().ends_with(reach), "{damage:?}: {error}");
            assert_eq!(folder.disk.files(), files);
            let salvaged = SharedLog::salvage(folder.disk.attach(), folder.keys.clone()).expect("the rest opens");
            let (last_index, named) = salvaged.with(|log| (log.last_index(), log.damage().is_some())).expect("open");
            assert!(named && reach.starts_with(&format!("entry {last_index};")), "{damage:?}: {last_index}");
        }
    }
}

#[test]
fn missing_witness_is_damage_only_if_there_was_one() {
    for (folder, name) in Folder::both(0).into_iter().zip([WITNESS, SYNCED_WITNESS]) {
        folder.disk.damage(name, Damage::Missing);
        let strict = Options { needs_witness: true, ..Options::default() };
        let open_strictly = || SharedLog::by_hand_with_keys(folder.disk.attach(), strict, folder.keys.clone());
        let error = open_strictly().expect_err("the end is unproven");
        assert!(matches!(&error, LogError::Damaged { path, .. } if path.ends_with(name)), "{error}");
        drop(folder.assert_whole("a folder of an earlier version"));
        open_strictly().expect("it has a witness again");
    }
}

#[test]
fn closed_log_with_threads_has_a_durable_witness() {
    for seed in 0..20 {
        let disk = SimulatedDisk::new(seed);
        let log = SharedLog::start(disk.attach(), Options::default()).expect("opens");
        log.with(|log| log.append(1, &[b"acknowledged"])).expect("open").expect("appended");
        log.close().expect("closed");
        disk.cut_power();
        disk.damage(&segment(1), Damage::Shortened { length: 512 });
        assert!(SharedLog::start(disk.attach(), Options::default()).is_err_and(|error| error.is_damage()));
    }
}

#[test]
fn scrub_finds_damage_in_every_file_and_a_snapshot_replaces_it() {
    let pass = |log: &SharedLog| (0..100).find_map(|_| log.scrub(3000).map(|end| end.then_some(())).transpose());
    for name in [segment(1), segment(4), SNAPSHOT.to_owned(), WITNESS.to_owned()] {
        for damage in
            [flipped(40), flipped(2000), Damage::Shortened { length: 600 }, Damage::Missing, Damage::Unreadable]
        {
            let folder = Folder { disk: SimulatedDisk::new(1), keys: None };
            let log = folder.fill(0);
            pass(&log).expect("the pass ends").expect("no damage yet");
            folder.disk.damage(&name, damage);
            let error = pass(&log).expect("the pass ends").expect_err("damage");
            assert!(matches!(&error, LogError::Damaged { path, .. } if path.ends_with(&name)), "{damage:?}: {error}");
            log.with(|log| log.end_segment()).expect("open").expect("not failed");
            log.sync(Duration::ZERO).expect("synced");
            log.save_snapshot(SnapshotId { index: LAST_INDEX, term: 2 }, 1, &mut &[1][..]).expect("saved");
            log.with(|log| log.compact(LAST_INDEX)).expect("open").expect("compacted");
            log.sync(Duration::ZERO).expect("synced");
            pass(&log).expect("the pass ends").expect("mended");
            drop(log);
            assert!(folder.assert_whole(&name).with(|log| log.damage().is_none()).expect("open"));
        }
    }
}

#[test]
fn scrub_takes_a_compacted_segment_for_no_damage() {
    let log = Folder { disk: SimulatedDisk::new(1), keys: None }.fill(0);
    assert!(!log.scrub(1).expect("the snapshot"));
    log.with(|log| log.compact(25)).expect("open").expect("compacted");
    log.sync(Duration::ZERO).expect("synced");
    assert!(log.scrub(usize::MAX).expect("no damage"));
}

/// Give the entries that replace others a new term. Recovery relies on Raft's rule that index and term name an entry.
fn with_unique_terms(operations: Vec<Operation>) -> Vec<Operation> {
    let mut steps = (0..7).map(|number| 256 << (3 * number));
    let renumbered = operations.into_iter().filter_map(|operation| match operation {
        Operation::TryAppend { back, sizes, .. } => {
            steps.next().map(|term_step| Operation::TryAppend { back, term_step, sizes })
        }
        other => Some(other),
    });
    renumbered.collect()
}

proptest! {
    #[test]
    fn any_damage_is_refused_or_loses_nothing(
        before in operations(40),
        seed in any::<u64>(),
        stop in 0..600u64,
        power in any::<bool>(),
        damages in prop::collection::vec((any::<Index>(), 0..5u8, any::<Index>(), 1..3000usize), 1..4),
    ) {
        let faults = Faults { stop_at_operation: Some(stop), ..Faults::default() };
        let Some(harness) = run(seed, &with_unique_terms(before), faults) else { return Ok(()) };
        harness.disk.set_faults(Faults::default());
        harness.sync_witness().expect("synced");
        if power { harness.disk.cut_power() } else { harness.disk.kill_process() }
        for (file, kind, place, count) in damages {
            let files = harness.disk.files();
            if files.is_empty() {
                break;
            }
            let (name, length) = file.get(&files);
            let at = place.index(length + 1);
            harness.disk.damage(name, match kind {
                0 => Damage::FlippedBit { byte: at, bit: count as u8 },
                1 => Damage::Zeroed { start: at, end: at + count },
                2 => Damage::Shortened { length: at },
                3 => Damage::Missing,
                _ => Damage::Unreadable,
            });
        }
        match harness.reopen_damaged() {
            Err(error) => prop_assert!(error.is_damage(), "{error}"),
            Ok(mut harness) => {
                prop_assert!(harness.run(&history()[..(seed % 20) as usize]), "the log still works");
                harness.disk.cut_power();
                harness.reopen();
            }
        }
    }
}
