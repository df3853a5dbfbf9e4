//! Limits for unanswered input of all connections, which is buffered before the sender is authenticated, and for output
//! that clients do not read.

use crate::serve::tests::{hub, open, status, text};
use crate::serve::*;

const LARGE: &str = "POST /nacos/v1/cs/configs HTTP/1.1\r\nHost: h\r\nContent-Length: 9000000\r\n\r\n";
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";
/// A header block: method POST, scheme http, an authority, a path and a content type.
const CALL: &[u8] = b"\x83\x86\x01\x01a\x04\x10/Request/request\x00\x0ccontent-type\x10application/grpc";

fn small_hub() -> Hub {
    let mut hub = hub(true);
    hub.input_bytes_max = 4 * limits::INPUT_SMALL_BYTES;
    hub
}

fn frame(kind: u8, flags: u8, payload: &[u8]) -> Vec<u8> {
    let mut frame = (payload.len() as u32).to_be_bytes()[1..].to_vec();
    frame.extend([kind, flags, 0, 0, 0, 1]);
    frame.extend(payload);
    frame
}

/// Send up to `bytes_count` bytes of a large request, or until it is rejected.
fn send(hub: &mut Hub, id: ConnectionId, bytes_count: usize) -> String {
    hub.feed(id, LARGE.as_bytes(), 2_000);
    for _ in 0..bytes_count / 1024 {
        hub.feed(id, &[b'x'; 1024], 2_000);
        if hub.wants_close(id) {
            break;
        }
    }
    text(hub, id)
}

#[test]
fn large_request_over_the_input_limit_gets_503() {
    let mut hub = small_hub();
    let first = open(&mut hub);
    assert_eq!(send(&mut hub, first, 3 * limits::INPUT_SMALL_BYTES), "");
    let second = open(&mut hub);
    assert_eq!(status(&send(&mut hub, second, 2 * limits::INPUT_SMALL_BYTES)), "503");
    assert!(hub.wants_close(second) && !hub.wants_close(first));
    assert!(hub.totals.input_bytes() <= hub.input_bytes_max, "input of a rejected request is freed at once");
    hub.closed(second, 2_000);
    let third = open(&mut hub);
    assert_eq!(send(&mut hub, third, limits::INPUT_SMALL_BYTES / 2), "", "a small request is accepted");
    hub.closed(first, 2_000);
    let fourth = open(&mut hub);
    assert_eq!(send(&mut hub, fourth, 3 * limits::INPUT_SMALL_BYTES), "", "closing a connection frees its input");
    hub.closed(third, 2_000);
    hub.closed(fourth, 2_000);
    assert_eq!(hub.totals.input_bytes(), 0);
}

#[test]
fn small_request_over_the_input_limit_is_accepted() {
    let mut hub = small_hub();
    for _ in 0..8 {
        let id = open(&mut hub);
        assert_eq!(send(&mut hub, id, limits::INPUT_SMALL_BYTES / 2 + 8 * 1024), "");
    }
    assert!(hub.totals.input_bytes() > hub.input_bytes_max);
    let id = open(&mut hub);
    hub.feed(id, b"GET /nacos/v1/console/health/liveness HTTP/1.1\r\nHost: h\r\n\r\n", 2_000);
    assert!(matches!(hub.take_events().as_slice(), [Event::Http(_)]));
}

#[test]
fn answered_input_does_not_count() {
    let mut hub = small_hub();
    let id = open(&mut hub);
    for _ in 0..10 {
        let body = "x".repeat(limits::INPUT_SMALL_BYTES);
        let head = format!("POST /x HTTP/1.1\r\nHost: h\r\nContent-Length: {}\r\n\r\n", body.len());
        hub.feed(id, format!("{head}{body}").as_bytes(), 2_000);
        let events = hub.take_events();
        let [Event::Http(request)] = events.as_slice() else { panic!("{events:?}") };
        assert!(hub.totals.input_bytes() > body.len());
        hub.reply_http(id, request.call, 404, &[], b"");
        assert_eq!((status(&text(&mut hub, id)), hub.totals.input_bytes()), ("404", 0));
    }
}

#[test]
fn partial_grpc_messages_count_as_input() {
    let mut hub = small_hub();
    let half = |hub: &mut Hub| {
        let id = open(hub);
        hub.feed(id, PREFACE, 2_000);
        hub.feed(id, &frame(1, 4, CALL), 2_000);
        hub.feed(id, &frame(0, 0, b"\0\0\x90\0\0"), 2_000);
        for _ in 0..2 * limits::INPUT_SMALL_BYTES / 8192 {
            hub.feed(id, &frame(0, 0, &[b'x'; 8192]), 2_000);
        }
        id
    };
    let (first, second) = (half(&mut hub), half(&mut hub));
    assert!(!hub.wants_close(first) && hub.wants_close(second));
    hub.closed(first, 2_000);
    hub.closed(second, 2_000);
    assert_eq!(hub.totals.input_bytes(), 0);
}

#[test]
fn connection_that_reads_no_output_is_dropped() {
    let mut hub = hub(false);
    let exchange = |hub: &mut Hub, now_ms| {
        let id = open(hub);
        hub.feed(id, b"GET /nacos/v1/ns/instance/list?serviceName=a HTTP/1.1\r\nHost: h\r\n\r\n", now_ms);
        assert!(!hub.output(id).expect("open").is_empty());
        id
    };
    let (stalled, closing, slow, late) =
        (exchange(&mut hub, 1_000), exchange(&mut hub, 1_000), exchange(&mut hub, 1_000), exchange(&mut hub, 5_000));
    let idle = open(&mut hub);
    hub.close(closing);
    hub.output(slow).expect("open").drain(..10);
    hub.some_output_taken(slow, 5_000);
    hub.take_dirty_streams();
    assert_eq!(hub.drop_stalled_connections(10_999, 10_000), 0);
    assert_eq!(hub.drop_stalled_connections(11_000, 10_000), 2);
    for id in [stalled, closing] {
        assert!(hub.wants_close(id) && hub.output(id).expect("open").is_empty());
    }
    assert!([slow, late, idle].iter().all(|id| !hub.wants_close(*id)));
    assert_eq!(hub.take_dirty_streams(), [stalled, closing], "the driver is notified to close them");
    text(&mut hub, late);
    hub.output_taken(late);
    hub.feed(late, b"GET /nacos/v1/ns/instance/list?serviceName=a HTTP/1.1\r\nHost: h\r\n\r\n", 20_000);
    assert_eq!(hub.drop_stalled_connections(20_000, 10_000), 1, "the slow connection, which has stopped reading");
    assert!(!hub.wants_close(late), "a new response restarts the timeout");
}
