//! Measures the cost of replicating 100,000 instances: `cargo run --release --example distro_speed`. Times are
//! wall-clock times.

use nacos_core::registry::{Instance, Metadata, Publisher, Registry};
use std::time::Instant;

const NOW_MS: u64 = 1_795_435_036_797;
const MANY: usize = 100_000;
const PAGE_BYTES: usize = 256 * 1024;
const A: (&str, u64) = ("a", 1);

fn main() {
    let mut a = node("a");
    let started = Instant::now();
    for number in 0..MANY {
        publish(&mut a, number, 0);
    }
    print_time("100,000 registrations, recorded for replication", started, "");
    let started = Instant::now();
    let mut b = node("b");
    let (mut bytes, mut batches) = (0, 0);
    while let Some(batch) = a.distro_take_changes(PAGE_BYTES) {
        (bytes, batches) = (bytes + batch.len(), batches + 1);
        b.distro_apply(&batch, NOW_MS).expect("a valid batch");
    }
    print_time("sent to another node and applied", started, &format!("{bytes} bytes in {batches} batches"));
    let started = Instant::now();
    let mut c = node("c");
    let mut cursor = Vec::new();
    loop {
        let (batch, next) = b.distro_load(&cursor, PAGE_BYTES).expect("a valid cursor");
        c.distro_apply(&batch, NOW_MS).expect("a valid batch");
        if next.is_empty() {
            break;
        }
        cursor = next;
    }
    print_time("loaded by a third node", started, "");
    for number in 0..10 {
        publish(&mut a, number * 7919 % MANY, 1);
    }
    let started = Instant::now();
    let bytes = repair(&mut a, &mut b);
    print_time("10 differences found and repaired", started, &format!("{bytes} bytes"));
    assert_eq!(a.distro_owners()[0].digest, b.distro_owners()[1].digest, "the digests are equal again");
    let started = Instant::now();
    let dropped = c.distro_drop(A, false, NOW_MS);
    print_time("instances of a dead node dropped", started, &format!("{dropped} records"));
}

fn print_time(name: &str, started: Instant, details: &str) {
    println!("{name:48} {:>8.1} ms   {details}", started.elapsed().as_secs_f64() * 1e3);
}

fn node(id: &str) -> Registry {
    let mut registry = Registry::new([7; 16]);
    registry.distro_open(id, 1).expect("the registry is empty");
    registry
}

/// Publish an instance. Nine of ten belong to connections, the others to addresses.
fn publish(registry: &mut Registry, number: usize, port: u16) {
    let ip = format!("10.{}.{}.{}", number >> 16 & 255, number >> 8 & 255, number & 255);
    let service = format!("com.example.service-{:05}", number / 10);
    let metadata = Metadata::from_iter([("version", "1.0.0"), ("preserved.register.source", "SPRING_CLOUD")]);
    let instance = Instance { metadata, ..Instance::new(&ip, port) };
    let publisher = match number % 10 {
        0 => Publisher::address(&ip, 8080, true),
        _ => Publisher::Connection(number as u64),
    };
    registry.publish(&publisher, ("public", "DEFAULT_GROUP", &service), vec![instance], NOW_MS).expect("one kind");
}

/// Find the instances of this owner that differ in `other`, and repair them. Return the number of bytes sent.
fn repair(owner: &mut Registry, other: &mut Registry) -> usize {
    let mut bytes = 0;
    let mut different = |owner: &Registry, other: &Registry, parent: Option<usize>| -> Vec<usize> {
        let digests = [owner, other].map(|registry| registry.distro_digests(A, parent).expect("a valid tree node"));
        bytes += digests[0].len();
        let pairs = digests[0].chunks(16).zip(digests[1].chunks(16)).enumerate();
        pairs.filter(|(_, (one, two))| one != two).map(|(at, _)| parent.map_or(at, |parent| parent * 64 + at)).collect()
    };
    let nodes = different(owner, other, None);
    let leaves: Vec<usize> = nodes.into_iter().flat_map(|node| different(owner, other, Some(node))).collect();
    let versions = owner.distro_versions(A, &leaves).expect("valid leaves");
    let found = other.distro_differences(A, &leaves, &versions).expect("valid versions");
    let records = owner.distro_records(A, &found.wanted).expect("valid keys");
    other.distro_apply(&records, NOW_MS).expect("a valid batch");
    bytes + versions.len() + found.wanted.len() + records.len()
}
