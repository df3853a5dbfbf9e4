//! Header blocks in valid frames. Later blocks use the table that earlier ones have filled.
#![no_main]

use nacos_core::grpc::Grpc;
use nacos_fuzz::CLIENT_OPENING;

const HEADERS: u8 = 1;
const END_HEADERS: u8 = 4;

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    let mut server = Grpc::new();
    server.feed(CLIENT_OPENING);
    for (stream, block) in (1_u32..).step_by(2).zip(nacos_fuzz::parts(input)) {
        let frame = [&[0, 0, block.len() as u8, HEADERS, END_HEADERS][..], &stream.to_be_bytes(), block].concat();
        server.feed(&frame);
        server.trace_parent(stream);
    }
});
