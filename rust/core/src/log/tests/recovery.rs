//! Recovery must distinguish torn writes from damage. One test for each case. These logs have no witness, like
//! the end that it did not cover at a power failure.

use std::sync::Arc;

use super::model::read_state;
use crate::log::format::record::SECTOR_BYTES;
use crate::log::{Damage, DiskFile, Faults, Log, LogError, Options, SimulatedDisk};

const SEGMENT: &str = "segment-00000000000000000001.log";

fn options() -> Options {
    Options { zero_ahead_bytes: 0, ..Options::default() }
}

/// Return a log with two synced groups: two entries of "1", then two of "2". The last entry starts at a sector
/// boundary.
fn written() -> (SimulatedDisk, Arc<dyn DiskFile>, Vec<u8>) {
    written_on(SimulatedDisk::new(0))
}

fn written_on(disk: SimulatedDisk) -> (SimulatedDisk, Arc<dyn DiskFile>, Vec<u8>) {
    let (mut log, mut writer) = Log::open(disk.attach(), options()).expect("new");
    for payloads in [[vec![b'1'; 300], vec![b'1'; 300]], [vec![b'2'; 1336], vec![b'2'; 1400]]] {
        log.append(1, &payloads.each_ref().map(Vec::as_slice)).expect("appended");
        let work = log.begin_sync().expect("there is work");
        log.complete_sync(writer.perform(&work));
    }
    disk.damage("witness", Damage::Missing);
    disk.damage("witness-synced", Damage::Missing);
    let file = disk.attach().open(SEGMENT, false).expect("there");
    let mut bytes = vec![0; file.length().expect("known") as usize];
    file.read_at(&mut bytes, 0).expect("readable");
    (disk, file, bytes)
}

fn open(disk: &SimulatedDisk) -> Result<Log, LogError> {
    Log::open(disk.attach(), options()).map(|(log, _)| log)
}

fn damaged_offset(disk: &SimulatedDisk) -> u64 {
    match open(disk) {
        Err(LogError::Damaged { path, offset, .. }) if path.ends_with(SEGMENT) => offset,
        other => panic!("not refused: {other:?}"),
    }
}

#[test]
fn undamaged_log_opens_without_report() {
    let (disk, ..) = written();
    let log = open(&disk).expect("undamaged");
    assert_eq!((log.last_index(), log.recovery_report()), (4, None));
}

#[test]
fn blank_sector_in_last_group_is_a_torn_write() {
    let (disk, file, bytes) = written();
    let second = bytes.iter().position(|byte| *byte == b'2').expect("exists");
    let sector = second.next_multiple_of(SECTOR_BYTES) as u64;
    file.write_at(&[0; SECTOR_BYTES], sector).expect("written");
    let mut log = open(&disk).expect("a torn write is cut");
    assert_eq!(log.last_index(), 2);
    assert!(log.recovery_report().expect("reported").contains(SEGMENT));
    assert_eq!(read_state(&mut log).expect("readable").entries.len(), 2);
    drop(log);
    assert_eq!(open(&disk).expect("repaired").recovery_report(), None);
}

#[test]
fn interrupted_repair_can_be_repeated() {
    for seed in 0..300 {
        let (disk, file, bytes) = written_on(SimulatedDisk::new(seed));
        let third = bytes.iter().position(|byte| *byte == b'2').expect("exists");
        let fourth = third + 1336;
        assert_eq!(fourth % SECTOR_BYTES, 0, "the mark of the repair must fill the missing sector");
        file.write_at(&[0; SECTOR_BYTES], fourth as u64).expect("written");
        file.sync().expect("synced");
        for stop in 5..26 {
            disk.set_faults(Faults { stop_at_operation: Some(stop), ..Faults::default() });
            let result = open(&disk).map(|log| log.last_index());
            disk.cut_power();
            assert!(matches!(result, Ok(3) | Err(LogError::Io { .. })), "{result:?}");
        }
        assert_eq!(open(&disk).expect("repaired").last_index(), 3);
    }
}

#[test]
fn rest_of_torn_group_is_protected_after_repair() {
    let (disk, file, bytes) = written();
    let last = bytes.iter().rposition(|byte| *byte == b'2').expect("exists") - 600;
    file.write_at(&[0; SECTOR_BYTES], (last / SECTOR_BYTES * SECTOR_BYTES) as u64).expect("written");
    assert_eq!(open(&disk).expect("a torn write is cut").last_index(), 3);
    let third = bytes.iter().position(|byte| *byte == b'2').expect("exists");
    disk.flip_bit(SEGMENT, third + 9, 0);
    assert_eq!(damaged_offset(&disk), third as u64 - 24);
}

#[test]
fn damage_before_torn_group_is_refused() {
    let (disk, file, bytes) = written();
    let second = bytes.iter().position(|byte| *byte == b'2').expect("exists");
    file.write_at(&[0; SECTOR_BYTES], second.next_multiple_of(SECTOR_BYTES) as u64).expect("written");
    let first = bytes.iter().position(|byte| *byte == b'1').expect("exists");
    disk.flip_bit(SEGMENT, first + 9, 0);
    assert_eq!(damaged_offset(&disk), first as u64 - 24);
}

#[test]
fn flipped_bit_in_last_group_is_damage() {
    let (disk, _, bytes) = written();
    let second = bytes.iter().position(|byte| *byte == b'2').expect("exists");
    disk.flip_bit(SEGMENT, second + 700, 3);
    assert_eq!(damaged_offset(&disk), second as u64 - 24);
}

#[test]
fn blank_sector_in_earlier_group_is_damage() {
    let (disk, file, bytes) = written();
    let first = bytes.iter().position(|byte| *byte == b'1').expect("exists");
    file.write_at(&[0; 300], first as u64).expect("written");
    assert_eq!(damaged_offset(&disk), first as u64 - 24);
}

#[test]
fn flipped_bit_in_group_with_zero_payload_is_damage() {
    let (disk, ..) = written();
    let (mut log, mut writer) = Log::open(disk.attach(), options()).expect("undamaged");
    log.append(1, &[&[0; 2000], b"and some text"]).expect("appended");
    let work = log.begin_sync().expect("exists is work");
    log.complete_sync(writer.perform(&work));
    drop((log, writer));
    let (_, length) = disk.files()[0].clone();
    disk.flip_bit(SEGMENT, length - 24 - 10, 0);
    damaged_offset(&disk);
}

#[test]
fn bytes_after_last_mark_are_cut() {
    for garbage in [&b"not a record at all"[..], &[1; 3000], &[0, 0, 0, 0, 0, 0, 0, 0, 1]] {
        let (disk, file, bytes) = written();
        file.write_at(garbage, bytes.len() as u64).expect("written");
        let log = open(&disk).expect("a torn tail is cut");
        assert_eq!(log.last_index(), 4);
        assert!(log.recovery_report().expect("reported").contains(&format!("offset {}", bytes.len())));
        drop(log);
        assert_eq!(disk.files()[0], (SEGMENT.to_owned(), bytes.len()));
    }
}

#[test]
fn zeros_after_last_mark_are_ignored() {
    let (disk, file, bytes) = written();
    file.write_at(&[0; 3000], bytes.len() as u64).expect("written");
    assert_eq!(open(&disk).expect("undamaged").recovery_report(), None);
}

#[test]
fn blank_header_before_records_is_damage() {
    let (disk, file, _) = written();
    file.write_at(&[0; SECTOR_BYTES], 0).expect("written");
    assert_eq!(damaged_offset(&disk), 0);
}

#[test]
fn second_log_on_same_disk_is_locked_out() {
    let (disk, ..) = written();
    let log = open(&disk).expect("not locked");
    assert!(matches!(open(&disk), Err(LogError::Locked { .. })));
    drop(log);
    open(&disk).expect("unlocked again");
}

#[test]
fn old_marks_without_commit_index_are_accepted() {
    use crate::log::format::record::{Kind, Place, decode, encode, fill_checksums};

    let (disk, file, bytes) = written();
    // Write the same log in the old format, in which marks had no payload.
    let (mut old, mut at, mut group) = (bytes[..SECTOR_BYTES].to_vec(), SECTOR_BYTES, 0u64);
    while at < bytes.len() {
        let position = (at - SECTOR_BYTES) as u64;
        let Ok((record, size)) = decode(&bytes[at..], Place { salt: 0, position }) else { break };
        let start = old.len();
        let is_mark = record.kind == Kind::Mark;
        let (index, payload) = if is_mark { (group, &[][..]) } else { (record.index, record.payload) };
        encode(&mut old, record.kind, index, record.term, payload);
        fill_checksums(&mut old[start..], 0, (start - SECTOR_BYTES) as u64);
        if is_mark {
            group = (old.len() - SECTOR_BYTES) as u64;
        }
        at += size;
    }
    file.set_length(0).expect("cut");
    file.write_at(&old, 0).expect("written");
    let log = open(&disk).expect("undamaged");
    assert_eq!((log.last_index(), log.committed(), log.recovery_report()), (4, 0, None));
    drop(log);
    // The mark proves that the group before it was synced, so damage in it is not a torn write.
    let first = old.iter().position(|byte| *byte == b'1').expect("there");
    disk.flip_bit(SEGMENT, first, 0);
    damaged_offset(&disk);
}
