//! Several threads serve real sockets and leave the same stores as one.

use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use super::threads::PAUSE_FOR_CALLER;
use super::{Accepted, Hubs, Reactor};
use crate::serve::{ConnectionId, Event, HubSettings, Port};

const CLIENTS_COUNT: usize = 12;
const REQUESTS_COUNT: usize = 300;
pub(crate) const NOW_MS: u64 = 1_000_000;
/// The reactor panics when it reads this.
pub(super) const PANIC: &[u8] = b"panic";

pub(crate) fn settings() -> HubSettings {
    HubSettings {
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
    }
}

/// Hubs with their reactor, and the address of their port.
pub(crate) fn started(threads_count: usize) -> (Arc<Hubs>, Reactor, SocketAddr) {
    let hubs = Arc::new(Hubs::new(settings(), threads_count));
    hubs.set_time(NOW_MS);
    hubs.lock().set_ready(true);
    let mut reactor = Reactor::new().expect("descriptors");
    hubs.start(&mut reactor).expect("threads");
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("an address");
    reactor.listen(listener, Port::Main).expect("a listener");
    (hubs, reactor, address)
}

/// Run `clients` while this thread does what Python does otherwise.
pub(crate) fn serve(hubs: &Hubs, reactor: &mut Reactor, clients: Vec<thread::JoinHandle<()>>) {
    while clients.iter().any(|client| !client.is_finished()) {
        reactor.turn(&mut hubs.lock(), NOW_MS, Duration::from_millis(1)).expect("a turn");
        assert_eq!(hubs.take_events().len(), 0);
        hubs.flush();
        thread::sleep(Duration::from_micros(100));
    }
    clients.into_iter().for_each(|client| client.join().expect("the client succeeds"));
}

/// Send a request and return the body of its response.
pub(crate) fn exchange(stream: &mut TcpStream, method: &str, path: &str) -> String {
    let headers = "Host: h\r\nUser-Agent: Nacos-Java-Client:v1.4.0\r\nContent-Length: 0";
    stream.write_all(format!("{method} {path} HTTP/1.1\r\n{headers}\r\n\r\n").as_bytes()).expect("sent");
    let (mut received, mut buffer) = (Vec::new(), [0; 4096]);
    loop {
        let count = stream.read(&mut buffer).expect("a response");
        assert!(count > 0, "the connection was closed after {received:?}");
        received.extend_from_slice(&buffer[..count]);
        let text = String::from_utf8_lossy(&received);
        let Some((head, body)) = text.split_once("\r\n\r\n") else { continue };
        assert!(head.starts_with("HTTP/1.1 200"), "{text}");
        let length = head.lines().find_map(|line| line.strip_prefix("Content-Length: ")).expect("a length");
        if body.len() == length.parse::<usize>().expect("a number") {
            return body.to_owned();
        }
    }
}

/// Register, renew, remove and list instances. Each client has its own addresses, but all use the same services.
fn play_client(number: usize, address: SocketAddr) {
    let mut stream = TcpStream::connect(address).expect("a connection");
    let mut random = number as u64 + 1;
    for _ in 0..REQUESTS_COUNT {
        random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        let (kind, service, port) = ((random >> 40) % 8, (random >> 45) % 5, 1 + (random >> 50) % 20);
        let target = format!("serviceName=s{service}&ip=10.0.0.{number}&port={port}");
        match kind {
            0 | 1 => assert_eq!(exchange(&mut stream, "POST", &format!("/nacos/v1/ns/instance?{target}")), "ok"),
            2 => assert_eq!(exchange(&mut stream, "DELETE", &format!("/nacos/v1/ns/instance?{target}")), "ok"),
            3 | 4 => drop(exchange(&mut stream, "PUT", &format!("/nacos/v1/ns/instance/beat?{target}"))),
            _ => {
                let list = exchange(&mut stream, "GET", &format!("/nacos/v1/ns/instance/list?serviceName=s{service}"));
                assert!(list.ends_with("\"valid\":true}"), "{list}");
            }
        }
    }
}

/// Return the digests of all lists after concurrent requests.
fn final_digests(threads_count: usize) -> Vec<Option<u128>> {
    let (hubs, mut reactor, address) = started(threads_count);
    let clients = (0..CLIENTS_COUNT).map(|number| thread::spawn(move || play_client(number, address)));
    serve(&hubs, &mut reactor, clients.collect());
    let requests: u64 = hubs.each().map(|hub| hub.requests().http).sum();
    assert_eq!(requests, (CLIENTS_COUNT * REQUESTS_COUNT) as u64);
    hubs.stop();
    let hub = hubs.lock();
    (0..5).map(|service| hub.registry().service_digest(("public", "DEFAULT_GROUP", &format!("s{service}")))).collect()
}

#[test]
fn new_connection_does_not_get_the_events_of_a_closed_one() {
    let (hubs, mut reactor) = (Hubs::new(settings(), 1), Reactor::new().expect("descriptors"));
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let connect = || {
        let client = TcpStream::connect(listener.local_addr().expect("an address")).expect("a connection");
        let (stream, remote) = listener.accept().expect("a connection");
        stream.set_nonblocking(true).expect("a socket");
        (client, Accepted { stream: mio::net::TcpStream::from_std(stream), remote, port: Port::Main })
    };
    let hub = &mut hubs.lock();
    let (client, first) = connect();
    reactor.add(hub, first, NOW_MS);
    drop(client);
    while !reactor.poller.lock().events.iter().any(mio::event::Event::is_read_closed) {
        reactor.poll(None).expect("events");
    }
    reactor.remove(hub, reactor.sockets[0].id, NOW_MS);
    let (_client, second) = connect();
    reactor.handle_events(hub, vec![second], NOW_MS);
    assert!(!reactor.sockets[0].may_have_ended, "its long poll would be dropped without a response");
}

#[test]
fn one_and_four_threads_leave_the_same_lists() {
    let digests = final_digests(1);
    assert!(digests.iter().all(Option::is_some));
    assert_eq!(final_digests(4), digests);
}

#[test]
fn connections_are_spread_over_all_threads() {
    let (hubs, mut reactor, address) = started(3);
    let client = thread::spawn(move || {
        let mut streams: Vec<_> = (0..9).map(|_| TcpStream::connect(address).expect("a connection")).collect();
        for stream in &mut streams {
            exchange(stream, "GET", "/nacos/v1/ns/instance/list?serviceName=a");
        }
        streams
    });
    while !client.is_finished() {
        reactor.turn(&mut hubs.lock(), NOW_MS, Duration::from_millis(1)).expect("a turn");
    }
    let streams = client.join().expect("the client succeeds");
    let counts = || hubs.each().map(|hub| hub.connection_count()).collect::<Vec<_>>();
    assert_eq!(counts(), [0, 3, 3, 3]);
    hubs.stop();
    assert_eq!(counts(), [0, 0, 0, 0]);
    drop(streams);
}

/// Start the hubs, and connect four clients.
fn with_clients(threads_count: usize) -> (Arc<Hubs>, Reactor, [TcpStream; 4]) {
    let (hubs, mut reactor, address) = started(threads_count);
    let streams = [(); 4].map(|()| TcpStream::connect(address).expect("a connection"));
    while hubs.each().map(|hub| hub.connection_count()).sum::<usize>() < streams.len() {
        reactor.turn(&mut hubs.lock(), NOW_MS, Duration::from_millis(1)).expect("a turn");
    }
    (hubs, reactor, streams)
}

fn is_woken(reactor: &Reactor) -> bool {
    reactor.poll(Some(Duration::from_secs(20))).expect("a poll") > 0
}

fn is_closed_without_response(stream: &mut TcpStream) -> bool {
    stream.set_read_timeout(Some(Duration::from_secs(20))).expect("a timeout");
    stream.read(&mut [0]).map_or_else(|error| error.kind() == std::io::ErrorKind::ConnectionReset, |count| count == 0)
}

#[test]
fn panic_without_a_change_is_reported_and_others_are_served() {
    let request = &b"GET /panic/read HTTP/1.1\r\nHost: h\r\n\r\n"[..];
    for (threads_count, sent, expected) in [
        (1, request, "a request of 127.0.0.1 panicked: a test wants it"),
        (2, request, "a request of 127.0.0.1 panicked: a test wants it"),
        (2, PANIC, "a thread that serves clients panicked: a test wants it"),
    ] {
        let (hubs, mut reactor, mut streams) = with_clients(threads_count);
        streams[0].write_all(sent).expect("sent");
        let mut events = Vec::new();
        while events.is_empty() {
            reactor.turn(&mut hubs.lock(), NOW_MS, Duration::from_millis(1)).expect("a turn");
            events = hubs.take_events();
        }
        assert!(matches!(&events[..], [Event::InternalError(reason)] if reason == expected), "{events:?}");
        assert!(sent == PANIC || is_closed_without_response(&mut streams[0]));
        let client = thread::spawn(move || {
            for stream in &mut streams[1..] {
                exchange(stream, "GET", "/nacos/v1/ns/instance/list?serviceName=a");
            }
        });
        serve(&hubs, &mut reactor, vec![client]);
        assert_eq!(hubs.damage(), None);
        hubs.stop();
    }
}

#[test]
fn panic_in_a_change_of_a_thread_stops_all_threads() {
    let (hubs, reactor, mut streams) = with_clients(2);
    streams[0].write_all(b"GET /panic/change HTTP/1.1\r\nHost: h\r\n\r\n").expect("sent");
    assert!(streams.iter_mut().all(is_closed_without_response));
    assert!(is_woken(&reactor));
    assert_eq!(hubs.damage(), Some("a request of 127.0.0.1 panicked: a test wants it"));
    assert!(catch_unwind(AssertUnwindSafe(|| hubs.lock().freeze())).is_err());
    hubs.stop();
}

#[test]
fn panic_of_the_caller_stops_the_threads_only_in_a_change() {
    let (hubs, _reactor, mut streams) = with_clients(2);
    let call = |is_change: bool| {
        let mut hub = hubs.lock();
        if is_change {
            hub.configs_mut();
        }
        panic!("a test wants it");
    };
    hubs.lock().configs_mut(); // a complete change
    assert!(catch_unwind(AssertUnwindSafe(|| call(false))).is_err());
    exchange(&mut streams[0], "GET", "/nacos/v1/ns/instance/list?serviceName=a");
    assert!(catch_unwind(AssertUnwindSafe(|| call(true))).is_err());
    assert!(streams.iter_mut().all(is_closed_without_response));
    assert_eq!(hubs.damage(), Some("a call to the core panicked"));
    hubs.stop();
}

/// Start two threads, and connect a client to the first one.
fn connected() -> (Arc<Hubs>, Reactor, TcpStream) {
    let (hubs, mut reactor, address) = started(2);
    let stream = TcpStream::connect(address).expect("a connection");
    while hubs.connection_count() == 0 {
        reactor.turn(&mut hubs.lock(), NOW_MS, Duration::from_millis(1)).expect("a turn");
    }
    (hubs, reactor, stream)
}

#[test]
fn every_change_wakes_the_caller_but_not_too_often() {
    let (hubs, reactor, mut stream) = connected();
    let started = Instant::now();
    for port in 1..=100 {
        exchange(&mut stream, "POST", &format!("/nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port={port}"));
        assert!(is_woken(&reactor), "change {port} did not wake the caller");
    }
    assert!(started.elapsed() >= Duration::from_millis(190));
    hubs.stop();
}

/// Wait for the next request that the caller must answer.
fn delegated(hubs: &Hubs, reactor: &Reactor) -> (ConnectionId, u32) {
    loop {
        if let [Event::Http(request)] = &hubs.take_events()[..] {
            return (request.connection, request.call);
        }
        assert!(is_woken(reactor));
    }
}

const DELEGATED: &str = "GET /delegated HTTP/1.1\r\nHost: h\r\n\r\n";

#[test]
fn caller_writes_a_lone_response_while_the_thread_sleeps() {
    let (hubs, reactor, mut stream) = connected();
    let (sender, writers) = std::sync::mpsc::channel();
    // Directly after its round, the thread may still hold its sockets.
    let has_written = (0..1_000).any(|_| {
        stream.write_all(DELEGATED.as_bytes()).expect("sent");
        let ((id, call), sender) = (delegated(&hubs, &reactor), sender.clone());
        thread::sleep(Duration::from_millis(1));
        hubs.reply(id, move |hub| {
            hub.reply_http(id, call, 200, &[], b"");
            sender.send(thread::current().id()).expect("a receiver");
        });
        hubs.flush();
        assert!(stream.read(&mut [0; 4096]).expect("a response") > 0);
        writers.recv().expect("a writer") == thread::current().id()
    });
    assert!(has_written);
    hubs.stop();
}

#[test]
fn change_that_waited_behind_a_lone_response_is_made_and_announced() {
    let (hubs, reactor, mut stream) = connected();
    for port in 1..=50 {
        let change = format!("POST /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port={port} HTTP/1.1\r\nHost: h");
        stream.write_all(format!("{DELEGATED}{change}\r\n\r\n").as_bytes()).expect("sent");
        let (id, call) = delegated(&hubs, &reactor);
        thread::sleep(Duration::from_millis(3));
        reactor.poll(Some(Duration::ZERO)).expect("a poll");
        hubs.reply(id, move |hub| hub.reply_http(id, call, 200, &[], b""));
        hubs.flush();
        assert!(is_woken(&reactor), "change {port} did not wake the caller");
        let (mut received, mut buffer) = (Vec::new(), [0; 4096]);
        while !received.ends_with(b"ok") {
            let count = stream.read(&mut buffer).expect("a response");
            assert!(count > 0);
            received.extend_from_slice(&buffer[..count]);
        }
    }
    hubs.stop();
}

#[test]
fn threads_pause_for_a_starving_caller_but_not_forever() {
    let (hubs, _reactor, mut stream) = connected();
    let waits = Arc::clone(hubs.lock().lock_waits());
    let starve = || waits.acquire(|| None, || thread::sleep(Duration::from_millis(2)));
    starve();
    for _ in 0..2 {
        // The round of the first request may have begun already.
        exchange(&mut stream, "GET", "/nacos/v1/ns/instance/list?serviceName=s");
    }
    assert!(!waits.is_main_starving() && waits.total() >= PAUSE_FOR_CALLER);
    hubs.stop();
    starve();
    hubs.flush();
    assert!(!waits.is_main_starving());
}

#[test]
fn caller_has_a_subscription_before_its_client_has_the_response() {
    let (hubs, _reactor, mut stream) = connected();
    for _ in 0..5_000 {
        exchange(&mut stream, "GET", "/nacos/v1/ns/instance/list?serviceName=s&clientIP=127.0.0.1&udpPort=4000");
        assert_eq!(hubs.take_events().len(), 1);
    }
    hubs.stop();
}

#[test]
fn last_write_of_a_turn_reports_input_that_it_unblocks() {
    let (hubs, mut reactor, address) = started(1);
    let mut stream = TcpStream::connect(address).expect("a connection");
    let hub = &mut *hubs.lock();
    let mut send = || stream.write_all(b"GET /delegated HTTP/1.1\r\nHost: h\r\n\r\n").expect("sent");
    // One by one: if both were read together, the second would keep the socket paused after the response.
    send();
    while !hub.has_events() {
        reactor.turn(hub, NOW_MS, Duration::ZERO).expect("a turn");
    }
    send();
    while !reactor.sockets[0].is_paused {
        reactor.turn(hub, NOW_MS, Duration::ZERO).expect("a turn");
    }
    assert!(!reactor.resume(hub, NOW_MS, false));
    hub.reply_http(reactor.sockets[0].id, 1, 200, &[], b"");
    assert!(reactor.resume(hub, NOW_MS, false));
}
