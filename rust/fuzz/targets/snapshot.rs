//! Snapshots of the stores. A node that accepts one must write a snapshot that restores the same state.
#![no_main]

use nacos_core::serve::DecodedSnapshot;

/// Return the snapshot of a node that has restored `data`.
fn restore(data: &[u8]) -> Option<Vec<u8>> {
    let decoded = DecodedSnapshot::decode(data).ok()?;
    let mut hub = nacos_fuzz::hub();
    hub.restore_snapshot(decoded, nacos_fuzz::NOW_MS).ok()?;
    Some(hub.freeze().encode())
}

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    if let Some(written) = restore(input) {
        assert_eq!(restore(&written), Some(written));
    }
});
