//! Requests over HTTP/1.1: the same bytes in any pieces give the same requests, and the router survives them.
#![no_main]

use nacos_core::http1::{Http1, Step};

/// Return a description of all requests and of the refusal.
fn read<'a>(pieces: impl Iterator<Item = &'a [u8]>) -> Vec<String> {
    let (mut engine, mut output, mut seen) = (Http1::new(), Vec::new(), Vec::new());
    for piece in pieces {
        engine.feed(piece);
        loop {
            match engine.poll(&mut output) {
                Step::NeedMore => break,
                Step::Refused(_) => {
                    seen.push("refused".to_owned());
                    return seen;
                }
                Step::Ready => {
                    let request = engine.request();
                    let line = (request.method, request.path, request.query);
                    let headers: Vec<_> = request.headers().collect();
                    seen.push(format!("{:?}", (line, headers, request.body, request.params())));
                    engine.respond(&mut output, 200, &[], b"");
                }
            }
        }
    }
    seen
}

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    assert_eq!(read([input].into_iter()), read(nacos_fuzz::pieces(input)));
    nacos_fuzz::serve(&[input]);
});
