//! Step-by-step syncs with `begin_sync` and `complete_sync`, as in a simulation.

use crate::log::{AppendResult, Log, LogError, Options, SharedLog, SimulatedDisk, SnapshotId, Synced, Writer};

fn opened() -> (Log, Writer) {
    Log::open(SimulatedDisk::new(0).attach(), Options::default()).expect("new")
}

#[test]
fn entries_before_complete_sync_are_not_synced() {
    let (mut log, mut writer) = opened();
    log.append(1, &[b"a", b"b"]).expect("appended");
    let ticket = log.set_hard_state(1, "me").expect("set");
    let work = log.begin_sync().expect("there is work");
    assert_eq!(log.synced(), Synced::default());
    log.append(1, &[b"c"]).expect("appended");
    assert!(log.begin_sync().is_none(), "encode_entry group at a time");
    log.complete_sync(writer.perform(&work));
    assert_eq!(log.synced(), Synced { index: 2, ticket });
}

#[test]
fn cut_during_sync_lowers_synced_index() {
    let (mut log, mut writer) = opened();
    log.append(1, &[b"a", b"b", b"c", b"d"]).expect("appended");
    let work = log.begin_sync().expect("there is work");
    log.try_append(2, 1, &[(2, b"C"), (2, b"D"), (2, b"E")]).expect("appended");
    log.complete_sync(writer.perform(&work));
    assert_eq!(log.synced().index, 2, "entries 3 and 4 differ from the written ones");
    let work = log.begin_sync().expect("there is work");
    log.complete_sync(writer.perform(&work));
    assert_eq!(log.synced().index, 5);
    log.try_append(3, 2, &[(3, b"D")]).expect("appended");
    assert_eq!(log.synced().index, 3, "the synced index decreases at once");
}

#[test]
fn try_append_compacted_entries_always_match() {
    let (mut log, _) = opened();
    log.append(4, &[b"a", b"b", b"c"]).expect("appended");
    let work = log.begin_snapshot(SnapshotId { index: 2, term: 4 }).expect("forward");
    let result = work.perform(b"state");
    log.complete_snapshot(&work, b"state", result).expect("saved");
    log.compact(2).expect("covered");
    let result = log.try_append(0, 0, &[(1, b"?"), (1, b"?")]).expect("nothing to do");
    assert_eq!(result, AppendResult::Appended { last_index: 2 });
    let result = log.try_append(1, 0, &[(1, b"?"), (4, b"c"), (4, b"d")]).expect("agrees");
    assert_eq!((result, log.last_index()), (AppendResult::Appended { last_index: 4 }, 4));
    let refused = log.try_append(2, 4, &[(3, b"?")]);
    assert!(matches!(refused, Err(LogError::TermWentBack { .. })), "{refused:?}");
    let refused = log.try_append(2, 5, &[]);
    assert!(matches!(refused, Err(LogError::Committed { .. })), "{refused:?}");
}

#[test]
fn commit_index_is_written_with_next_group_or_own_mark() {
    let disk = SimulatedDisk::new(0);
    let (mut log, mut writer) = Log::open(disk.attach(), Options::default()).expect("new");
    let mut sync = |log: &mut Log| {
        let work = log.begin_sync().expect("there is work");
        log.complete_sync(writer.perform(&work));
    };
    log.append(1, &[b"a", b"b", b"c"]).expect("appended");
    sync(&mut log);
    log.commit(2).expect("exists");
    log.set_hard_state(1, "me").expect("set");
    sync(&mut log);
    log.commit(3).expect("exists");
    assert!(!log.has_work(), "a commit alone causes no write");
    let reopened = |disk: &SimulatedDisk| {
        disk.cut_power();
        Log::open(disk.attach(), Options::default()).expect("undamaged").0.committed()
    };
    let ticket = log.mark_commit().expect("not failed");
    assert!(log.has_work());
    sync(&mut log);
    assert_eq!(log.synced().ticket, ticket);
    assert_eq!(log.mark_commit().expect("not failed"), ticket, "the index is written already");
    assert!(!log.has_work());
    assert_eq!(reopened(&disk), 3);
    assert_eq!(reopened(&disk), 3);
}

#[test]
fn last_index_of_term_finds_entries_and_base() {
    let (mut log, _) = opened();
    log.append(2, &[b"a", b"b"]).expect("appended");
    log.append(4, &[b"c"]).expect("appended");
    log.append(5, &[b"d", b"e"]).expect("appended");
    let known = |log: &Log| (0..7).map(|term| log.last_index_of_term(term)).collect::<Vec<_>>();
    assert_eq!(known(&log), [Some(0), None, Some(2), None, Some(3), Some(5), None]);
    let work = log.begin_snapshot(SnapshotId { index: 3, term: 4 }).expect("forward");
    let result = work.perform(b"state");
    log.complete_snapshot(&work, b"state", result).expect("saved");
    log.compact(3).expect("covered");
    assert_eq!(known(&log), [None, None, None, None, Some(3), Some(5), None]);
    log.try_append(3, 4, &[(6, b"D")]).expect("appended");
    assert_eq!(known(&log), [None, None, None, None, Some(3), None, Some(4)]);
}

#[test]
fn indexes_starting_with_finds_entries_by_first_byte() {
    let disk = SimulatedDisk::new(0);
    let (mut log, mut writer) = Log::open(disk.attach(), Options::default()).expect("new");
    log.append(1, &[b"m1", b"", b"\0", b"x", b"m"]).expect("appended");
    log.try_append(4, 1, &[(2, b"y"), (2, b"m6")]).expect("appended");
    let work = log.begin_sync().expect("there is work");
    log.complete_sync(writer.perform(&work));
    drop(log);
    let (mut log, _) = Log::open(disk.attach(), Options::default()).expect("undamaged");
    assert_eq!(log.indexes_starting_with(b'm', 1, 6), [1, 6]);
    assert_eq!(log.indexes_starting_with(b'm', 0, u64::MAX - 1), [1, 6]);
    assert_eq!(log.indexes_starting_with(b'm', 2, 5), [] as [u64; 0]);
    assert_eq!(log.indexes_starting_with(0, 1, 6), [3], "an empty payload has no first byte");
    let work = log.begin_snapshot(SnapshotId { index: 1, term: 1 }).expect("forward");
    let result = work.perform(b"state");
    log.complete_snapshot(&work, b"state", result).expect("saved");
    log.compact(1).expect("covered");
    assert_eq!(log.indexes_starting_with(b'm', 1, 6), [6]);
}

#[test]
fn log_by_hand_after_process_kill_fails() {
    let disk = SimulatedDisk::new(0);
    let log = SharedLog::by_hand(disk.attach(), Options::default()).expect("new");
    let append = |payload: &[u8]| log.with(|log| log.append(1, &[payload])).expect("open").expect("appended");
    append(b"a");
    assert!(log.begin_sync().expect("in order"));
    append(b"b");
    assert!(!log.begin_sync().expect("in order"), "encode_entry group at a time");
    log.complete_sync().expect("synced");
    assert_eq!(log.poll().expect("in order").index, 1);
    assert!(log.begin_sync().expect("in order"));
    disk.kill_process();
    let operations = disk.operations();
    assert!(matches!(log.complete_sync(), Err(LogError::Failed { .. })));
    assert!(matches!(log.begin_sync(), Err(LogError::Failed { .. })));
    assert!(!log.has_work().expect("open"), "a failed log has no work");
    assert_eq!(disk.operations(), operations);
    let (recovered, _) = Log::open(disk.attach(), Options::default()).expect("undamaged");
    assert_eq!(recovered.last_index(), 1);
}

#[test]
fn removed_open_file_stays_readable() {
    let disk = SimulatedDisk::new(0).attach();
    let file = disk.open("a", true).expect("created");
    file.write_at(b"text", 0).expect("written");
    disk.sync_directory().expect("synced");
    disk.remove("a").expect("removed");
    disk.sync_directory().expect("synced");
    let mut found = [0; 4];
    file.read_at(&mut found, 0).expect("open");
    assert_eq!(&found, b"text");
    assert!(disk.open("a", false).is_err());
}
