use super::*;
use crate::expect::Expect;
use crate::http_connection::{HttpConnection, Requests};
use crate::template::Template;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::time::Instant;

const REQUEST: &str = "GET /a HTTP/1.1\r\nHost: h\r\n\r\n";
const GOOD: &[u8] = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";

/// Start a server that runs `handle` in a new thread for each connection.
fn server(handle: impl Fn(TcpStream) + Send + Copy + 'static) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("bound");
    std::thread::spawn(move || {
        for socket in listener.incoming().flatten() {
            std::thread::spawn(move || handle(socket));
        }
    });
    address
}

/// Answer all requests with `answer` until the client disconnects.
fn answer_all(mut socket: TcpStream, answer: &[u8]) {
    let mut request = [0; REQUEST.len()];
    while socket.read_exact(&mut request).is_ok() {
        if socket.write_all(answer).is_err() {
            return;
        }
    }
}

fn connections(address: SocketAddr, count: usize) -> Vec<HttpConnection> {
    let requests =
        Requests { template: Template::new(REQUEST), expect: Expect::Text("ok".into()), serial: 0, serial_step: 0 };
    (0..count).map(|_| HttpConnection::open(address, false, requests.clone()).expect("a listening server")).collect()
}

/// Much longer than a busy machine needs.
const PATIENCE: Duration = Duration::from_secs(120);

/// Plan a number of requests for each connection, so that the result does not depend on the speed of the machine.
fn counted(quota: u64) -> Plan {
    Plan { measured: PATIENCE, quota: Some(quota), ..Plan::default() }
}

#[test]
fn closed_loop_runs_without_errors() {
    let address = server(|socket| answer_all(socket, GOOD));
    let plan = Plan { pid: Some(std::process::id()), ..counted(25) };
    let started = Instant::now();
    let outcome = run(&mut connections(address, 4), &plan).expect("a load");
    let elapsed = started.elapsed();
    assert_eq!((outcome.ledger.answers_count, outcome.ledger.errors_count), (100, 0));
    assert!(outcome.ledger.samples.is_empty());
    assert!(elapsed < PATIENCE, "the quota must end the load");
    assert!(outcome.seconds > 0.0 && outcome.seconds <= elapsed.as_secs_f64());
    assert!(outcome.generator_cpu_seconds > 0.0);
    assert!(outcome.server.is_some_and(|(before, after)| after.cpu_seconds >= before.cpu_seconds));
}

#[test]
fn load_lasts_for_its_warm_up_and_measures_only_the_rest() {
    let address = server(|socket| answer_all(socket, GOOD));
    let plan = Plan { warm_up: Duration::from_millis(50), measured: Duration::from_millis(100), ..Plan::default() };
    let started = Instant::now();
    let outcome = run(&mut connections(address, 4), &plan).expect("a load");
    let elapsed = started.elapsed();
    assert!(elapsed >= plan.warm_up + plan.measured);
    assert!(outcome.seconds <= (elapsed - plan.warm_up).as_secs_f64());
    assert_eq!(outcome.ledger.errors_count, 0);
}

#[test]
fn open_loop_keeps_its_rate() {
    let address = server(|socket| answer_all(socket, GOOD));
    let plan = Plan { rate_per_second: Some(500.0), ..counted(50) };
    let mut connections = connections(address, 4);
    let mut driver = Driver::new(&mut connections, &plan).expect("a poll");
    driver.drive().expect("a load");
    assert_eq!((driver.ledger.answers_count, driver.ledger.errors_count), (200, 0));
    assert!(driver.begin.elapsed() >= 199 * Duration::from_millis(2), "a request started before it was due");
    assert_eq!(driver.pacer.map(|pacer| (pacer.interval_ns, pacer.started_count)), Some((2e6, 200)));
}

#[test]
fn open_loop_latency_includes_delayed_start() {
    let address = server(|mut socket| {
        let mut request = [0; REQUEST.len()];
        let mut first = true;
        while socket.read_exact(&mut request).is_ok() {
            if std::mem::take(&mut first) {
                std::thread::sleep(Duration::from_millis(150));
            }
            if socket.write_all(GOOD).is_err() {
                return;
            }
        }
    });
    let plan = Plan { rate_per_second: Some(200.0), ..counted(60) };
    let outcome = run(&mut connections(address, 1), &plan).expect("a load");
    // About 30 requests were due during the pause, but only one was sent.
    assert!(outcome.ledger.latency_us(0.7) > 20_000.0, "{}", outcome.ledger.latency_us(0.7));
}

#[test]
fn error_responses_are_counted() {
    let address = server(|socket| answer_all(socket, b"HTTP/1.1 500 Oh\r\nContent-Length: 0\r\n\r\n"));
    let outcome = run(&mut connections(address, 2), &counted(5)).expect("a load");
    assert_eq!((outcome.ledger.answers_count, outcome.ledger.errors_count), (0, 10));
    assert_eq!(outcome.ledger.samples, ["HTTP status 500: 0 bytes ``"]);
}

#[test]
fn server_disconnect_ends_load_with_errors() {
    let address = server(|mut socket| {
        let mut request = [0; REQUEST.len()];
        let _ = socket.read_exact(&mut request);
    });
    let outcome = run(&mut connections(address, 3), &counted(5)).expect("a load");
    assert_eq!(outcome.ledger.errors_count, 3);
    assert!(outcome.ledger.samples[0].contains("closed"), "{:?}", outcome.ledger.samples);
}
