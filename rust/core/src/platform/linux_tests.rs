//! Tests of the reactor that need Linux.

use std::net::{TcpListener, TcpStream};
use std::thread;
use std::time::{Duration, Instant};

use crate::reactor::threads_tests::{NOW_MS, exchange, serve, started};
use crate::signal::is_readable_within;

/// Other systems queue only 128 connections.
#[test]
fn burst_of_connections_is_accepted_without_further_events() {
    let (hubs, mut reactor, _) = started(2);
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    rustix::net::listen(&listener, 1024).expect("a longer queue");
    let address = listener.local_addr().expect("an address");
    reactor.listen(listener, false).expect("a listener");
    let streams: Vec<_> = (0..200).map(|_| TcpStream::connect(address).expect("a connection")).collect();
    while hubs.connection_count() < streams.len() {
        assert!(is_readable_within(reactor.fd().expect("a descriptor"), 20), "connections are left");
        while reactor.turn(&mut hubs.lock(), NOW_MS, Duration::from_millis(1)).expect("a turn") {}
    }
    hubs.stop();
}

#[test]
fn busy_thread_waits_for_a_free_processor() {
    let is_batch_thread = |task: std::fs::DirEntry| {
        let read = |name| std::fs::read_to_string(task.path().join(name)).unwrap_or_default();
        // The policy is field 41 of proc_pid_stat(5); the name is field 2.
        let policy = read("stat").rsplit(") ").next().and_then(|rest| rest.split(' ').nth(41 - 3)?.parse().ok());
        read("comm").starts_with("clients") && policy == Some(libc::SCHED_BATCH)
    };
    let (hubs, mut reactor, address) = started(2);
    let client = thread::spawn(move || {
        let (mut stream, began) = (TcpStream::connect(address).expect("a connection"), Instant::now());
        while !std::fs::read_dir("/proc/self/task").expect("threads").flatten().any(is_batch_thread) {
            assert!(began.elapsed() < Duration::from_secs(30), "no thread has changed its policy");
            for _ in 0..100 {
                exchange(&mut stream, "GET", "/nacos/v1/ns/instance/list?serviceName=s");
            }
        }
    });
    serve(&hubs, &mut reactor, vec![client]);
    hubs.stop();
}
