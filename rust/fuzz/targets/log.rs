//! Recovery of the log, and the packed entries of a leader. Each part of the input is one step, which its first byte
//! selects. Recovery may refuse a log, but it must not panic, and it must not invent an entry.
#![no_main]

use nacos_core::log::{Log, Options, ReadResult, SimulatedDisk, Slice, Writer};

/// A fuzzer cannot guess checksums, so the target computes them.
#[allow(dead_code, reason = "it only writes records")]
#[path = "../../core/src/log/format/record.rs"]
mod record;

const SEGMENT: &str = "segment-00000000000000000001.log";
const SALT: u64 = 7;

type Entry = (u64, u64, Vec<u8>);

fn open(disk: &SimulatedDisk) -> Option<(Log, Writer)> {
    Log::open(disk.attach(), Options { salt: SALT, zero_ahead_bytes: 0, ..Options::default() }).ok()
}

fn sync(log: &mut Log, writer: &mut Writer) {
    while let Some(work) = log.begin_sync() {
        log.complete_sync(writer.perform(&work));
    }
}

fn entries(log: &mut Log) -> Vec<Entry> {
    let indexes = log.first_index()..=log.last_index();
    let read = |index| {
        let slice: Slice = match log.slice(index, index, usize::MAX).expect("the index exists") {
            ReadResult::Ready(slice) => slice,
            ReadResult::OnDisk(pending) => pending.read().expect("recovery has checked the entry"),
        };
        let (index, term, payload) = slice.iter().next().expect("one entry");
        (index, term, payload.to_vec())
    };
    indexes.map(read).collect()
}

/// Append a record with a valid checksum and any content.
fn forge(segment: &mut Vec<u8>, step: &[u8]) {
    use record::Kind;
    let [kind, index, term, payload @ ..] = step else { return };
    let kind = [Kind::Entry, Kind::Hard, Kind::Cut, Kind::Mark][usize::from(kind % 4)];
    let (start, position) = (segment.len(), (segment.len() - record::SECTOR_BYTES) as u64);
    let index = if kind == Kind::Mark { u64::from(*index) * 8 } else { u64::from(*index) };
    record::encode(segment, kind, index, u64::from(*term), payload);
    let first_position = record::word64(segment, 32);
    record::fill_checksums(&mut segment[start..], SALT, first_position + position);
}

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    let disk = SimulatedDisk::new(0);
    let (mut log, mut writer) = open(&disk).expect("a new log");
    let mut written = Vec::new();
    for step in nacos_fuzz::parts(input).take(32) {
        let previous = |byte: u8| u64::from(byte) % (log.last_index() + 1);
        match *step {
            [0, index, ref packed @ ..] => {
                let index = previous(index);
                let _ = log.try_append_packed(index, log.term_at(index).unwrap_or(0), packed);
            }
            [1, term, ref payload @ ..] => drop(log.append(term.into(), &[&payload.repeat(8)])),
            [2, term] => drop(log.set_hard_state(term.into(), "node")),
            [3, index] => drop(log.commit(previous(index))),
            [4] => sync(&mut log, &mut writer),
            _ => continue,
        }
        written.extend(entries(&mut log));
    }
    sync(&mut log, &mut writer);
    drop((log, writer));

    let file = disk.attach().open(SEGMENT, false).expect("the segment");
    let mut segment = vec![0; file.length().expect("its length") as usize];
    file.read_at(&mut segment, 0).expect("its bytes");
    let mut is_forged = false;
    for step in nacos_fuzz::parts(input) {
        if let [5, rest @ ..] = step {
            is_forged = true;
            forge(&mut segment, rest);
        }
    }
    for step in nacos_fuzz::parts(input) {
        let [kind, high, low, ref bytes @ ..] = *step else { continue };
        let at = usize::from(u16::from_be_bytes([high, low])).min(segment.len());
        match kind {
            6 => segment[at..].iter_mut().zip(bytes).for_each(|(old, new)| *old = *new),
            7 => segment
                .iter_mut()
                .skip(at - at % record::SECTOR_BYTES)
                .take(record::SECTOR_BYTES)
                .for_each(|old| *old = 0),
            8 => segment.truncate(at),
            _ => {}
        }
    }
    file.set_length(0).and_then(|()| file.write_at(&segment, 0)).expect("written");

    let Some(recovered) = open(&disk).map(|(mut log, _)| entries(&mut log)) else { return };
    assert!(is_forged || recovered.iter().all(|entry| written.contains(entry)), "an entry was never written");
    let (mut log, _) = open(&disk).expect("a recovered log opens again");
    assert_eq!(entries(&mut log), recovered);
});
