//! Tests the client with the server of this crate and with the server of the `h2` crate, in memory. Input arrives
//! complete or in pieces.

use super::super::tests::raw;
use super::{ClientEvent, GrpcClient};
use crate::grpc::frame::{self, FrameHead, HEAD_BYTES, PREFACE, flag, kind, setting};
use crate::grpc::payload::{self, Payload};
use crate::grpc::{CallId, Grpc, GrpcEvent, Method, Status};
use bytes::Bytes;
use proptest::prelude::*;

/// A client and a server that exchange bytes.
struct Pair {
    client: GrpcClient,
    server: Grpc,
    piece_bytes: usize,
    /// All bytes that the client has received.
    recorded: Vec<u8>,
}

impl Pair {
    fn new() -> Self {
        Self {
            client: GrpcClient::new("127.0.0.1:9848", false),
            server: Grpc::new(),
            piece_bytes: 1 << 20,
            recorded: Vec::new(),
        }
    }

    /// Exchange bytes until neither side has output left. Return the events of the client.
    fn run(&mut self, mut on_event: impl FnMut(&mut Grpc, &GrpcEvent)) -> Vec<ClientEvent> {
        let (mut client_events, mut events) = (Vec::new(), Vec::new());
        loop {
            let sent = self.client.take_output();
            for piece in sent.chunks(self.piece_bytes) {
                self.server.feed(piece);
                self.server.poll(&mut events);
                events.drain(..).for_each(|event| on_event(&mut self.server, &event));
            }
            let response = std::mem::take(self.server.output());
            self.recorded.extend_from_slice(&response);
            for piece in response.chunks(self.piece_bytes) {
                self.client.feed(piece);
                self.client.poll(&mut client_events);
            }
            if sent.is_empty() && response.is_empty() {
                return client_events;
            }
        }
    }
}

/// Answer each message with the same message.
fn echo(server: &mut Grpc, event: &GrpcEvent) {
    match event {
        GrpcEvent::Message { call, method: Method::Request, message } => server.reply(*call, message.clone()),
        GrpcEvent::Message { call, message, .. } => server.send(*call, message.clone()),
        _ => {}
    }
}

fn message(call: CallId, text: &[u8]) -> ClientEvent {
    ClientEvent::Message { call, message: Bytes::copy_from_slice(text) }
}

fn ok(call: CallId) -> ClientEvent {
    ClientEvent::Ended { call, status: Status::OK }
}

fn ended(call: CallId, code: u8, text: &'static str) -> ClientEvent {
    ClientEvent::Ended { call, status: Status::new(code, text) }
}

/// Return a client that has received the server's settings. The test writes all other frames.
fn connected() -> GrpcClient {
    let mut client = GrpcClient::new("a:1", false);
    client.feed(&raw::frame(kind::SETTINGS, 0, 0, &[]));
    client.take_output();
    client
}

fn feed(client: &mut GrpcClient, bytes: &[u8]) -> Vec<ClientEvent> {
    let mut events = Vec::new();
    client.feed(bytes);
    client.poll(&mut events);
    events
}

fn head(call: CallId, flags: u8, headers: &[(&str, &str)]) -> Vec<u8> {
    raw::frame(kind::HEADERS, flags | flag::END_HEADERS, call, &raw::block(headers))
}

const RESPONSE_HEADERS: [(&str, &str); 2] = [(":status", "200"), ("content-type", "application/grpc")];

fn closed(reason: &str) -> ClientEvent {
    ClientEvent::Closed { reason: Some(reason.to_owned()) }
}

#[test]
fn calls_beside_open_stream_are_answered() {
    let mut pair = Pair::new();
    let stream = pair.client.open_stream().unwrap();
    pair.client.send(stream, Bytes::from_static(b"set-up"));
    let first = pair.client.call(Bytes::from_static(b"one")).unwrap();
    let second = pair.client.call(Bytes::new()).unwrap();
    let seen = pair.run(echo);
    assert_eq!(seen, [message(stream, b"set-up"), message(first, b"one"), ok(first), message(second, b""), ok(second)]);
    assert_eq!(pair.client.calls_count(), 1);
}

/// Return the number of DATA payload bytes in the first output of a client. Only these count for flow control.
fn data_bytes(output: &[u8]) -> usize {
    let mut rest = output.strip_prefix(PREFACE).unwrap();
    let mut sum = 0;
    while let Some(head) = FrameHead::read(rest) {
        sum += if head.kind == kind::DATA { head.len } else { 0 };
        rest = &rest[HEAD_BYTES + head.len..];
    }
    sum
}

#[test]
fn messages_larger_than_windows_arrive_complete() {
    let mut pair = Pair::new();
    let large: Vec<u8> = (0..3_000_000u32).map(|n| n as u8).collect();
    let stream = pair.client.open_stream().unwrap();
    pair.client.send(stream, Bytes::from(large.clone()));
    let calls: Vec<_> = (0..3).map(|_| pair.client.call(Bytes::from(large.clone())).unwrap()).collect();
    let at_once = pair.client.take_output();
    assert_eq!(data_bytes(&at_once), 65_535, "only the initial window is used");
    pair.server.feed(&at_once);
    let seen = pair.run(echo);
    let whole = seen.iter().filter(|event| matches!(event, ClientEvent::Message { message, .. } if *message == large));
    assert_eq!(whole.count(), 4);
    for call in calls {
        assert!(seen.contains(&ok(call)));
    }
}

#[test]
fn payload_with_headers_is_decoded_by_server() {
    let encoded = payload::encode_request("ConfigQueryRequest", [("accessToken", "abc"), ("app", "x")], b"{}");
    let read = Payload::decode(&encoded).unwrap();
    assert_eq!((read.kind, read.body), ("ConfigQueryRequest", &b"{}"[..]));
    assert_eq!(read.headers, [("accessToken", "abc"), ("app", "x")]);
}

#[test]
fn server_status_is_reported_with_its_text() {
    let mut pair = Pair::new();
    let call = pair.client.call(Bytes::from_static(b"x")).unwrap();
    let stream = pair.client.open_stream().unwrap();
    pair.client.send(stream, Bytes::from_static(b"x"));
    let seen = pair.run(|server, event| {
        if let GrpcEvent::Message { call, .. } = event {
            server.finish(*call, Status::new(Status::UNAVAILABLE, "go elsewhere: 100 % Grüße"));
        }
    });
    let text = "go elsewhere: 100 % Grüße";
    assert_eq!(seen, [ended(call, 14, text), ended(stream, 14, text)]);
    assert_eq!((pair.client.calls_count(), pair.server.calls_count()), (0, 0));
}

#[test]
fn go_away_finishes_accepted_calls_and_refuses_new_ones() {
    let mut pair = Pair::new();
    let call = pair.client.call(Bytes::from_static(b"x")).unwrap();
    let mut server_events = Vec::new();
    assert_eq!(pair.run(|_, event| server_events.push(event.clone())), []);
    pair.server.go_away();
    assert_eq!(pair.run(echo), [ClientEvent::GoingAway { reason: String::new() }]);
    assert_eq!(pair.client.call(Bytes::new()), None);
    assert_eq!(pair.client.open_stream(), None);
    echo(&mut pair.server, &server_events[0]);
    assert_eq!(pair.run(echo), [message(call, b"x"), ok(call)]);
}

#[test]
fn go_away_ends_calls_after_last_stream_id() {
    let mut client = connected();
    for _ in 0..3 {
        client.call(Bytes::new());
    }
    let payload = [&3u32.to_be_bytes()[..], &11u32.to_be_bytes(), b"too many pings"].concat();
    let seen = feed(&mut client, &raw::frame(kind::GOAWAY, 0, 0, &payload));
    let reason = "too many pings".to_owned();
    assert_eq!(seen, [ended(5, 14, "the server is going away"), ClientEvent::GoingAway { reason }]);
    assert_eq!(client.calls_count(), 2);
}

#[test]
fn calls_above_server_limit_wait() {
    let mut client = GrpcClient::new("a:1", false);
    client.feed(&raw::setting(setting::MAX_CONCURRENT_STREAMS, 2));
    client.take_output();
    let calls: Vec<_> = (0..4).map(|_| client.call(Bytes::new()).unwrap()).collect();
    let opened = |client: &mut GrpcClient| frames(client).iter().filter(|frame| frame.0 == kind::HEADERS).count();
    assert_eq!(opened(&mut client), 2);
    client.cancel(calls[2]);
    let trailers = [&RESPONSE_HEADERS[..], &[("grpc-status", "0")]].concat();
    assert_eq!(feed(&mut client, &head(1, flag::END_STREAM, &trailers)), [ok(1)]);
    assert_eq!(opened(&mut client), 1);
    assert_eq!(client.calls_count(), 2);
    // The server cannot answer a call that was not opened yet.
    let call = client.call(Bytes::new()).unwrap();
    assert!(matches!(feed(&mut client, &head(call, 0, &RESPONSE_HEADERS))[..], [ClientEvent::Closed { .. }]));
}

fn frames(client: &mut GrpcClient) -> Vec<(u8, u32)> {
    let output = client.take_output();
    let mut rest = output.as_slice();
    let mut found = Vec::new();
    while let Some(head) = frame::FrameHead::read(rest) {
        found.push((head.kind, head.stream));
        rest = &rest[frame::HEAD_BYTES + head.len..];
    }
    found
}

#[test]
fn cancelled_call_is_reset_and_late_response_ignored() {
    let mut client = connected();
    let call = client.call(Bytes::new()).unwrap();
    client.take_output();
    client.cancel(call);
    assert_eq!(frames(&mut client), [(kind::RST_STREAM, call)]);
    assert_eq!(feed(&mut client, &head(call, 0, &RESPONSE_HEADERS)), []);
    assert_eq!(feed(&mut client, &raw::frame(kind::DATA, 0, call, b"\0\0\0\0\x01x")), []);
}

#[test]
fn pings_are_answered() {
    let mut client = connected();
    client.feed(&raw::frame(kind::PING, 0, 0, b"12345678"));
    assert_eq!(client.take_output(), raw::frame(kind::PING, flag::ACK, 0, b"12345678"));
    client.feed(&raw::frame(kind::PING, flag::ACK, 0, b"12345678"));
    assert_eq!(client.take_output(), b"");
}

#[test]
fn response_without_grpc_is_described() {
    let cases: [(&[(&str, &str)], &str); 4] = [
        (&[(":status", "404")], "the server responded with HTTP status 404"),
        (&[(":status", "200"), ("content-type", "text/html")], "the response is not gRPC"),
        (&[("content-type", "application/grpc")], "the response has no HTTP status"),
        (&[(":status", "503"), ("grpc-status", "0")], "the server responded with HTTP status 503"),
    ];
    for (headers, text) in cases {
        let mut client = connected();
        let call = client.call(Bytes::new()).unwrap();
        assert_eq!(feed(&mut client, &head(call, flag::END_STREAM, headers)), [ended(call, 14, text)]);
    }
    for greeting in [&b"HTTP/1.1 400 Bad Request\r\n\r\n"[..], b"SSH-2.0-OpenSSH_9.6"] {
        let reason = "the server does not speak HTTP/2";
        assert_eq!(feed(&mut GrpcClient::new("a:1", false), greeting), [closed(reason)]);
    }
}

#[test]
fn invalid_response_ends_only_its_call() {
    let truncated = [head(1, 0, &RESPONSE_HEADERS), raw::frame(kind::DATA, 0, 1, b"\0\0\0\0\x05ha")].concat();
    let done = head(1, flag::END_STREAM, &[("grpc-status", "0")]);
    let cases: [(Vec<u8>, u8, &str); 6] = [
        ([truncated.as_slice(), &done].concat(), 13, "the response ended inside a message"),
        (head(1, flag::END_STREAM, &RESPONSE_HEADERS), 13, "the response ended without a status"),
        (
            [head(1, 0, &RESPONSE_HEADERS), raw::frame(kind::DATA, flag::END_STREAM, 1, b"")].concat(),
            13,
            "the response ended without a status",
        ),
        (raw::frame(kind::DATA, 0, 1, b"x"), 13, "a message arrived before the response headers"),
        (raw::number(kind::RST_STREAM, 1, 7), 14, "the server refused the call"),
        (raw::number(kind::RST_STREAM, 1, 2), 13, "the server reset the call with HTTP/2 error code 2"),
    ];
    for (bytes, code, text) in cases {
        let mut client = connected();
        let (call, other) = (client.call(Bytes::new()).unwrap(), client.call(Bytes::new()).unwrap());
        assert_eq!(feed(&mut client, &bytes), [ended(call, code, text)]);
        let answer = [&RESPONSE_HEADERS[..], &[("grpc-status", "0")]].concat();
        assert_eq!(feed(&mut client, &head(other, flag::END_STREAM, &answer)), [ok(other)]);
    }
}

#[test]
fn invalid_frame_closes_connection_with_reason() {
    let cases: [(Vec<u8>, &str); 6] = [
        (raw::frame(kind::PUSH_PROMISE, 0, 1, b""), "the server must not send PUSH_PROMISE"),
        (raw::frame(kind::DATA, 0, 9, b""), "received a frame for a call that was never opened"),
        (raw::number(kind::WINDOW_UPDATE, 0, 0), "the increment of a window update is 0"),
        (raw::number(kind::WINDOW_UPDATE, 0, 0x7fff_ffff), "the connection's window is too large"),
        (raw::frame(kind::HEADERS, flag::END_HEADERS, 1, &[0xff]), "the response headers cannot be decoded"),
        (raw::frame(kind::CONTINUATION, 0, 1, b""), "received CONTINUATION without HEADERS"),
    ];
    for (bytes, reason) in cases {
        let mut client = connected();
        client.call(Bytes::new());
        assert_eq!(feed(&mut client, &bytes), [closed(reason)]);
        assert!(client.is_closed());
        assert_eq!(feed(&mut client, &bytes), []);
    }
}

#[test]
fn connection_end_is_reported_once() {
    let mut client = connected();
    client.feed(b"\0");
    client.closed_by_peer();
    client.closed_by_peer();
    assert_eq!(feed(&mut client, b"x"), [closed("the connection ended inside a frame")]);
    let mut silent = GrpcClient::new("a:1", false);
    silent.closed_by_peer();
    assert_eq!(feed(&mut silent, b""), [closed("the server closed the connection without sending anything")]);
}

#[test]
fn authority_longer_than_127_bytes_is_encoded() {
    let mut pair = Pair::new();
    pair.client = GrpcClient::new(&format!("{}:9848", "a".repeat(250)), false);
    let call = pair.client.call(Bytes::from_static(b"x")).unwrap();
    assert_eq!(pair.run(echo), [message(call, b"x"), ok(call)]);
}

/// Run a conversation with a stream, messages of several sizes and refused calls. Return the bytes from the server and
/// the events of the client.
fn conversation(piece_bytes: usize) -> (Vec<u8>, Vec<ClientEvent>) {
    let mut pair = Pair::new();
    pair.piece_bytes = piece_bytes;
    let seen = start_calls(&mut pair.client);
    assert_eq!(seen, 8);
    let events = pair.run(|server, event| match event {
        GrpcEvent::Message { call: 5, .. } => server.finish(5, Status::new(3, "no")),
        _ => echo(server, event),
    });
    (pair.recorded, events)
}

fn start_calls(client: &mut GrpcClient) -> usize {
    let stream = client.open_stream().unwrap();
    client.send(stream, Bytes::from_static(b"set-up"));
    (0..7).filter_map(|n| client.call(Bytes::from(vec![n; 1 << (n * 2)]))).count() + 1
}

#[test]
fn response_byte_by_byte_gives_same_events() {
    let (recorded, whole) = conversation(1 << 20);
    assert_eq!(whole.len(), 1 + 7 * 2 - 1);
    let mut client = GrpcClient::new("a:1", false);
    start_calls(&mut client);
    let mut seen = Vec::new();
    for byte in &recorded {
        client.feed(std::slice::from_ref(byte));
        client.poll(&mut seen);
    }
    assert_eq!(seen, whole);
    assert_eq!(conversation(7).1, whole);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn response_in_random_pieces_gives_same_events(cuts in prop::collection::vec(any::<prop::sample::Index>(), 0..60)) {
        let (recorded, whole) = conversation(1 << 20);
        let mut at: Vec<usize> = cuts.iter().map(|cut| cut.index(recorded.len() + 1)).collect();
        at.extend([0, recorded.len()]);
        at.sort_unstable();
        let mut client = GrpcClient::new("a:1", false);
        start_calls(&mut client);
        let mut seen = Vec::new();
        for pair in at.windows(2) {
            client.feed(&recorded[pair[0]..pair[1]]);
            client.poll(&mut seen);
        }
        prop_assert_eq!(seen, whole);
    }

    #[test]
    fn damaged_response_never_panics(
        changes in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 1..40),
        piece_bytes in 1usize..2000,
    ) {
        let (mut damaged, _) = conversation(1 << 20);
        let len = damaged.len().min(3000);
        for (at, byte) in changes {
            damaged[at.index(len)] = byte;
        }
        let mut client = GrpcClient::new("a:1", false);
        start_calls(&mut client);
        for piece in damaged.chunks(piece_bytes) {
            client.feed(piece);
            prop_assert!(client.input.len() < frame::HEAD_BYTES + frame::PAYLOAD_BYTES_MAX);
        }
    }

    #[test]
    fn random_frames_never_panic(
        frames in prop::collection::vec(
            (0u8..11, any::<u8>(), 0u32..20, prop::collection::vec(any::<u8>(), 0..40)), 0..60),
    ) {
        let mut client = connected();
        start_calls(&mut client);
        for (kind, flags, call, payload) in frames {
            client.feed(&raw::frame(kind, flags, call, &payload));
            client.call(Bytes::from_static(b"x"));
        }
        prop_assert_eq!(client.open_count as usize, client.calls.values().filter(|call| call.is_open).count());
    }

    #[test]
    fn random_bytes_never_panic(bytes in prop::collection::vec(any::<u8>(), 0..300)) {
        feed(&mut GrpcClient::new("a:1", false), &bytes);
        feed(&mut connected(), &bytes);
    }
}

/// Tests the client with the server of the `h2` crate, an independent implementation.
mod h2_server {
    use super::*;
    use std::future::Future;
    use std::io;
    use std::pin::{Pin, pin};
    use std::sync::{Arc, Mutex};
    use std::task::{Context, Poll, Waker};
    use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

    #[derive(Clone, Default)]
    struct Memory(Arc<Mutex<(Vec<u8>, Vec<u8>)>>);

    impl AsyncRead for Memory {
        fn poll_read(self: Pin<&mut Self>, _: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
            let waiting = &mut self.0.lock().unwrap().0;
            if waiting.is_empty() {
                return Poll::Pending;
            }
            let len = waiting.len().min(buffer.remaining());
            buffer.put_slice(&waiting[..len]);
            waiting.drain(..len);
            Poll::Ready(Ok(()))
        }
    }

    impl AsyncWrite for Memory {
        fn poll_write(self: Pin<&mut Self>, _: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
            self.0.lock().unwrap().1.extend_from_slice(bytes);
            Poll::Ready(Ok(bytes.len()))
        }

        fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
            Poll::Ready(Ok(()))
        }

        fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
            Poll::Ready(Ok(()))
        }
    }

    #[test]
    fn h2_server_and_client_understand_each_other() {
        let memory = Memory::default();
        let mut client = GrpcClient::new("127.0.0.1:9848", false);
        let mut context = Context::from_waker(Waker::noop());
        let mut handshake = pin!(h2::server::handshake(memory.clone()));
        memory.0.lock().unwrap().0.extend(client.take_output());
        let Poll::Ready(Ok(mut server)) = handshake.as_mut().poll(&mut context) else { panic!("no handshake") };
        let calls = [client.call(Bytes::from_static(b"one")), client.call(Bytes::from_static(b"two"))];
        let mut seen = Vec::new();
        for _ in 0..8 {
            memory.0.lock().unwrap().0.extend(client.take_output());
            if let Poll::Ready(Some(Ok((request, mut respond)))) = server.poll_accept(&mut context) {
                assert_eq!(request.uri(), "http://127.0.0.1:9848/Request/request");
                assert_eq!((request.headers()["te"].as_bytes(), request.method().as_str()), (&b"trailers"[..], "POST"));
                let answer = http::Response::builder().header("content-type", "application/grpc+proto");
                let mut body = respond.send_response(answer.body(()).unwrap(), false).unwrap();
                body.send_data(Bytes::from_static(b"\0\0\0\0\x04echo"), false).unwrap();
                let mut trailers = http::HeaderMap::new();
                trailers.insert("grpc-status", "5".parse().unwrap());
                trailers.insert("grpc-message", "not%20here".parse().unwrap());
                body.send_trailers(trailers).unwrap();
            }
            let _ = server.poll_closed(&mut context);
            client.feed(&std::mem::take(&mut memory.0.lock().unwrap().1));
            client.poll(&mut seen);
        }
        let expected = calls.iter().flat_map(|call| {
            let call = call.unwrap();
            [message(call, b"echo"), ended(call, 5, "not here")]
        });
        assert_eq!(seen, expected.collect::<Vec<_>>());
    }
}
