//! Parts that the fuzz targets share.

use nacos_core::serve::{Hub, HubSettings, Owner, Port};

pub const NOW_MS: u64 = 1_000_000;
/// The first bytes of an HTTP/2 client: the preface and empty settings.
pub const CLIENT_OPENING: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";

/// Return a hub that is ready and needs no tokens.
pub fn hub() -> Hub {
    let mut hub = Hub::new(HubSettings {
        digest_key: [7; 16],
        abilities: "{}".to_owned(),
        require_tokens: false,
        application_routes: None,
        udp_push: true,
        retired: Vec::new(),
        allowed_origins: Vec::new(),
        is_loopback_only: false,
        context_path: Default::default(),
        shows_traffic: false,
    });
    hub.set_ready(true);
    hub
}

/// Send the pieces to a new hub over one connection, and close that.
pub fn serve(pieces: &[&[u8]]) {
    let mut hub = hub();
    let id = hub.open(Owner::Streams, ("10.0.0.9", 40_000), Port::Main, NOW_MS).expect("room");
    for piece in pieces {
        hub.feed(id, piece, NOW_MS);
        hub.output(id).expect("open").clear();
        hub.output_taken(id);
    }
    hub.end_of_input(id, NOW_MS);
    hub.closed(id, NOW_MS);
    assert_eq!(hub.output_bytes(), 0, "a closed connection holds no output");
}

/// Cut the input into small pieces. Their size depends on its length, so the fuzzer varies it.
pub fn pieces(input: &[u8]) -> impl Iterator<Item = &[u8]> {
    input.chunks(1 + input.len() % 17)
}

/// Return the parts of the input, each of which follows its length in one byte.
pub fn parts(mut input: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let (length, rest) = input.split_first()?;
        let part;
        (part, input) = rest.split_at(rest.len().min(usize::from(*length)));
        Some(part)
    })
}
