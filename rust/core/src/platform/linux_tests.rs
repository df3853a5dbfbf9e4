//! Tests of the reactor that need Linux.

use std::net::{TcpListener, TcpStream};
use std::time::Duration;

use crate::reactor::threads_tests::{NOW_MS, started};
use crate::signal::is_readable_within;

/// Other systems queue only 128 connections.
#[test]
fn burst_of_connections_is_accepted_without_further_events() {
    let (hubs, mut reactor, _) = started(2);
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    rustix::net::listen(&listener, 1024).expect("a longer queue");
    let address = listener.local_addr().expect("an address");
    reactor.listen(listener, crate::serve::Port::Main).expect("a listener");
    let streams: Vec<_> = (0..200).map(|_| TcpStream::connect(address).expect("a connection")).collect();
    while hubs.connection_count() < streams.len() {
        assert!(is_readable_within(reactor.fd().expect("a descriptor"), 20), "connections are left");
        while reactor.turn(&mut hubs.lock(), NOW_MS, Duration::from_millis(1)).expect("a turn") {}
    }
    hubs.stop();
}
