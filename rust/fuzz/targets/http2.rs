//! Frames of HTTP/2, for the server and its router. The same bytes in any pieces give the same events.
#![no_main]

use nacos_core::grpc::{Grpc, GrpcEvent};
use nacos_fuzz::{CLIENT_OPENING, pieces};

fn server_events<'a>(pieces: impl Iterator<Item = &'a [u8]>) -> Vec<GrpcEvent> {
    let (mut server, mut events) = (Grpc::new(), Vec::new());
    server.feed(CLIENT_OPENING);
    pieces.for_each(|piece| server.feed(piece));
    server.poll(&mut events);
    events
}

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    assert_eq!(server_events([input].into_iter()), server_events(pieces(input)));
    let (start, rest) = input.split_at(input.len() / 2);
    nacos_fuzz::serve(&[CLIENT_OPENING, start, rest]);
});
