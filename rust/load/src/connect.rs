//! Measures new connections per second. Each one sends one HTTP request, and the server closes it.

use crate::connection::{Connection, ConnectionError, SCRATCH_BYTES};
use crate::driver::Outcome;
use crate::expect::Expect;
use crate::http_connection::{HttpConnection, Requests};
use crate::ledger::Ledger;
use crate::options::Options;
use crate::template::Template;
use crate::usage;
use mio::unix::SourceFd;
use mio::{Events, Interest, Poll, Token};
use std::os::fd::AsRawFd;
use std::time::{Duration, Instant};

/// Run `http-connect`. Return None for any other operation.
pub fn run(options: &Options) -> Result<Option<Outcome>, ConnectionError> {
    if options.operation != "http-connect" {
        return Ok(None);
    }
    connect_for(options, options.warm_up)?;
    let server_usage = || options.pid.map(usage::of_process).transpose();
    let (before, cpu_seconds, begin) = (server_usage()?, usage::thread_cpu_seconds(), Instant::now());
    let ledger = connect_for(options, options.measured)?;
    Ok(Some(Outcome {
        ledger,
        seconds: begin.elapsed().as_secs_f64(),
        generator_cpu_seconds: usage::thread_cpu_seconds() - cpu_seconds,
        server: before.zip(server_usage()?),
    }))
}

fn connect_for(options: &Options, duration: Duration) -> Result<Ledger, ConnectionError> {
    let request = format!(
        "GET /nacos/v1/ns/instance/list?serviceName=none HTTP/1.1\r\nHost: {}\r\nConnection: close\r\n\r\n",
        options.http
    );
    let requests = Requests::once(Template::new(&request), Expect::Hosts(0));
    let (mut poll, begin) = (Poll::new()?, Instant::now());
    let now_ns = || begin.elapsed().as_nanos() as u64;
    let open = |poll: &Poll, index: usize| -> Result<HttpConnection, ConnectionError> {
        let started_ns = now_ns();
        let mut connection = HttpConnection::open(options.http, options.is_encrypted, requests.clone())?;
        connection.socket().set_nonblocking(true)?;
        poll.registry().register(&mut SourceFd(&connection.socket().as_raw_fd()), Token(index), Interest::READABLE)?;
        connection.start(started_ns)?;
        connection.flush()?;
        Ok(connection)
    };
    let mut connections = (0..options.connections).map(|index| open(&poll, index)).collect::<Result<Vec<_>, _>>()?;
    let (mut ledger, mut answers) = (Ledger::new(), Vec::new());
    let (mut events, mut scratch) = (Events::with_capacity(1024), vec![0; SCRATCH_BYTES]);
    while let Some(left) = duration.checked_sub(begin.elapsed()) {
        poll.poll(&mut events, Some(left))?;
        for Token(index) in events.iter().map(mio::event::Event::token) {
            connections[index].receive(&mut scratch, &mut answers)?;
            if let Some(answer) = answers.pop() {
                ledger.record(&answer, now_ns(), true);
                connections[index] = open(&poll, index)?;
            }
        }
    }
    Ok(ledger)
}
