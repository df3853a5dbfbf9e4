//! Memory use of the stores, counted by the allocator. There is only one test, so that no other test allocates at the
//! same time.

use nacos_core::configs::Configs;
use nacos_core::registry::{Instance, Metadata, Publisher, Registry, View};
use std::alloc::{GlobalAlloc, Layout, System};
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

struct Counting;

static LIVE_BYTES: AtomicUsize = AtomicUsize::new(0);
static PEAK_BYTES: AtomicUsize = AtomicUsize::new(0);

/// Return the memory that a typical allocator uses for a block: 8 bytes of overhead, rounded up to 16, at least 32.
fn allocated_bytes(size: usize) -> usize {
    (size + 8).next_multiple_of(16).max(32)
}

fn add(size: usize) {
    let live = LIVE_BYTES.fetch_add(allocated_bytes(size), Relaxed) + allocated_bytes(size);
    PEAK_BYTES.fetch_max(live, Relaxed);
}

// SAFETY: all calls are forwarded to the system allocator unchanged.
#[expect(unsafe_code, reason = "an allocator that counts")]
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        add(layout.size());
        // SAFETY: the caller guarantees the conditions of `alloc`.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        LIVE_BYTES.fetch_sub(allocated_bytes(layout.size()), Relaxed);
        // SAFETY: the caller guarantees the conditions of `dealloc`.
        unsafe { System.dealloc(pointer, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: Counting = Counting;

const INSTANCES: usize = 100_000;
const SERVICES: usize = INSTANCES / 10;
/// Maximum memory that the test harness allocates or frees on its own thread during a measurement.
const HARNESS_BYTES_MAX: usize = 16 * 1024;
const NOW_MS: u64 = 1_795_435_036_797;

fn live_bytes() -> usize {
    LIVE_BYTES.load(Relaxed)
}

fn address(number: usize) -> String {
    format!("10.{}.{}.{}", number >> 16, number >> 8 & 255, number & 255)
}

fn instance(ip: &str, service: &str) -> Instance {
    let metadata = Metadata::from_iter([("version", "1.0.0"), ("preserved.register.source", "SPRING_CLOUD")]);
    let instance_id = Some(format!("{ip}#8080#DEFAULT#DEFAULT_GROUP@@{service}").into());
    Instance { metadata, instance_id, ..Instance::new(ip, 8080) }
}

/// Register all instances. Return the bytes per instance, without and with the rendered lists of all services.
fn bytes_per_instance(publisher: impl Fn(usize, &str) -> Publisher) -> (usize, usize) {
    let before = live_bytes();
    let mut registry = Registry::new([7; 16]);
    let service = |number: usize| format!("com.example.service-{number:05}");
    for number in 0..INSTANCES {
        let ip = address(number);
        let service = service(number % SERVICES);
        let given = vec![instance(&ip, &service)];
        registry.publish(&publisher(number, &ip), ("public", "DEFAULT_GROUP", &service), given, NOW_MS).unwrap();
    }
    registry.take_changed();
    let registered = (live_bytes() - before) / INSTANCES;
    let mut out = Vec::new();
    for number in 0..SERVICES {
        out.clear();
        registry.write_service_info(("public", "DEFAULT_GROUP", &service(number)), &View::default(), NOW_MS, &mut out);
    }
    drop(out);
    let rendered = (live_bytes() - before) / INSTANCES;
    assert_eq!(registry.counts().instances, INSTANCES);
    for number in 0..INSTANCES {
        registry.drop_publisher(&publisher(number, &address(number)), NOW_MS);
    }
    registry.take_changed();
    assert_eq!(registry.clean_empty_services(NOW_MS, 0), SERVICES);
    let left = (live_bytes() - before) / INSTANCES;
    assert!(left < 16, "{left} bytes per instance remain after its removal");
    drop(registry);
    let leaked = live_bytes().abs_diff(before);
    assert!(leaked < HARNESS_BYTES_MAX, "{leaked} bytes were not freed");
    (registered, rendered)
}

/// Return the bytes per instance on replicating nodes: on the owner, and on another node.
fn replicated_bytes_per_instance() -> (usize, usize) {
    let before = live_bytes();
    let [mut owner, mut other] = ["a", "b"].map(|id| {
        let mut registry = Registry::new([7; 16]);
        registry.distro_open(id, 1).unwrap();
        registry
    });
    for number in 0..INSTANCES {
        let (ip, service) = (address(number), format!("com.example.service-{:05}", number % SERVICES));
        let given = vec![instance(&ip, &service)];
        let publisher = Publisher::Connection(number as u64);
        owner.publish(&publisher, ("public", "DEFAULT_GROUP", &service), given, NOW_MS).unwrap();
    }
    owner.take_changed();
    let mut batches = Vec::new();
    while let Some(batch) = owner.distro_take_changes(1 << 20) {
        batches.push(batch);
    }
    let batches_bytes: usize = batches.iter().map(|batch| allocated_bytes(batch.capacity())).sum();
    let held = (live_bytes() - before - batches_bytes) / INSTANCES;
    batches.iter().for_each(|batch| assert!(other.distro_apply(batch, NOW_MS).unwrap().applied > 0));
    drop(batches);
    other.take_changed();
    (held, (live_bytes() - before) / INSTANCES - held)
}

/// Return the peak memory during `action`, minus the memory before it.
fn peak_bytes(action: impl FnOnce()) -> usize {
    let before = live_bytes();
    PEAK_BYTES.store(before, Relaxed);
    action();
    PEAK_BYTES.load(Relaxed) - before
}

#[test]
fn instances_are_small_and_false_counts_allocate_little() {
    let by_connection = bytes_per_instance(|number, _| Publisher::Connection(number as u64));
    let by_address = bytes_per_instance(|_, ip| Publisher::address(ip, 8080, true));
    for (name, (registered, rendered)) in [("connections", by_connection), ("addresses", by_address)] {
        println!("by {name}: {registered} bytes per instance, {rendered} with rendered lists");
        assert!(registered < 1_024 && rendered < 1_024, "by {name}: {registered}, {rendered}");
    }
    let (at_owner, elsewhere) = replicated_bytes_per_instance();
    println!("replicated: {at_owner} bytes per instance at its owner, {elsewhere} elsewhere");
    assert!(at_owner < 640 && elsewhere < 640, "replicated: {at_owner}, {elsewhere}");
    for claimed in [u32::MAX, 1 << 20] {
        let false_count = [&claimed.to_le_bytes()[..], &[0; 4096]].concat();
        let peak = peak_bytes(|| {
            Registry::new([7; 16]).restore_persistent(&[b"NPI\x01", &false_count[..]].concat(), NOW_MS).unwrap_err();
            let mut node = Registry::new([7; 16]);
            node.distro_open("a", 1).unwrap();
            node.distro_apply(&[b"NPB\x01", &false_count[..]].concat(), NOW_MS).unwrap_err();
            node.distro_apply(&[b"NPB\x01", &[0; 4], &false_count[..]].concat(), NOW_MS).unwrap_err();
            node.distro_records(("a", 1), &[b"NPW\x01", &false_count[..]].concat()).unwrap_err();
            node.distro_differences(("a", 1), &[0], &[&b"NPV\x01"[..], &[0; 8], &false_count].concat()).unwrap_err();
            Configs::new([7; 16]).restore(&[&b"NCF\x03"[..], &[0; 16], &false_count].concat()).unwrap_err();
        });
        assert!(peak < 64 * false_count.len(), "{claimed} claimed in {} bytes: {peak} bytes taken", false_count.len());
    }
}
