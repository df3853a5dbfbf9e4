//! Generates the load with one thread and one poll for all connections. In a closed loop, each response starts the next
//! request. In an open loop, requests are due at a fixed rate and latency counts from the due time. So requests that a
//! slow server delays still count with their full latency.

use crate::alarm::Alarm;
use crate::connection::{Answer, Connection, ConnectionError, SCRATCH_BYTES};
use crate::ledger::Ledger;
use crate::usage::{self, ProcessUsage};
use mio::unix::SourceFd;
use mio::{Events, Interest, Poll, Token};
use std::collections::VecDeque;
use std::io;
use std::os::fd::AsRawFd;
use std::time::{Duration, Instant};

/// Maximum time to wait for outstanding responses after the load has ended.
const DRAIN: Duration = Duration::from_secs(10);
/// Maximum time of one poll, so that the phases change on time.
const POLL: Duration = Duration::from_millis(20);
const ALARM: Token = Token(usize::MAX);

/// The duration and the rate of a load.
#[derive(Debug, Clone, Default)]
pub struct Plan {
    /// Duration of the load before the measurement. Its errors count, its responses do not.
    pub warm_up: Duration,
    /// Duration of the measurement.
    pub measured: Duration,
    /// Total requests per second in an open loop. Without it, the loop is closed.
    pub rate_per_second: Option<f64>,
    /// Number of requests per connection. If set, the durations above are only an upper limit.
    pub quota: Option<u64>,
    /// The process of the server, to measure its processor time and memory.
    pub pid: Option<u32>,
}

/// The result of a load.
#[derive(Debug)]
pub struct Outcome {
    /// Responses and their latencies.
    pub ledger: Ledger,
    /// Actual duration of the measurement.
    pub seconds: f64,
    /// Processor time of this thread during the measurement.
    pub generator_cpu_seconds: f64,
    /// Resource usage of the server before and after the measurement.
    pub server: Option<(ProcessUsage, ProcessUsage)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    WarmUp,
    Measured,
    Draining,
}

/// The state at the start or the end of the measurement.
#[derive(Debug, Clone, Copy, Default)]
struct Mark {
    at_ns: u64,
    generator_cpu_seconds: f64,
    server: Option<ProcessUsage>,
}

/// The schedule of an open loop, and the connections that can take a request.
struct Pacer {
    interval_ns: f64,
    started_count: u64,
    ready: VecDeque<usize>,
    alarm: Alarm,
}

struct Driver<'a, C> {
    connections: &'a mut [C],
    alive: Vec<bool>,
    started: Vec<u64>,
    plan: &'a Plan,
    poll: Poll,
    begin: Instant,
    phase: Phase,
    marks: [Mark; 2],
    pacer: Option<Pacer>,
    ledger: Ledger,
    answers: Vec<Answer>,
    scratch: Vec<u8>,
}

/// Run a load on connections that are ready to use.
pub fn run<C: Connection>(connections: &mut [C], plan: &Plan) -> Result<Outcome, ConnectionError> {
    let mut driver = Driver::new(connections, plan)?;
    driver.drive()?;
    let [first, last] = driver.marks;
    Ok(Outcome {
        ledger: driver.ledger,
        seconds: (last.at_ns - first.at_ns) as f64 / 1e9,
        generator_cpu_seconds: last.generator_cpu_seconds - first.generator_cpu_seconds,
        server: first.server.zip(last.server),
    })
}

impl<'a, C: Connection> Driver<'a, C> {
    fn new(connections: &'a mut [C], plan: &'a Plan) -> Result<Self, ConnectionError> {
        let poll = Poll::new()?;
        for (index, connection) in connections.iter().enumerate() {
            connection.socket().set_nonblocking(true)?;
            let descriptor = connection.socket().as_raw_fd();
            let both = Interest::READABLE | Interest::WRITABLE;
            poll.registry().register(&mut SourceFd(&descriptor), Token(index), both)?;
        }
        let pacer = match plan.rate_per_second {
            Some(rate) => Some(Pacer {
                interval_ns: 1e9 / rate,
                started_count: 0,
                ready: (0..connections.len()).flat_map(|index| vec![index; connections[index].room()]).collect(),
                alarm: Alarm::new(poll.registry(), ALARM)?,
            }),
            None => None,
        };
        Ok(Self {
            alive: vec![true; connections.len()],
            started: vec![0; connections.len()],
            connections,
            plan,
            poll,
            begin: Instant::now(),
            phase: Phase::WarmUp,
            marks: [Mark::default(); 2],
            pacer,
            ledger: Ledger::new(),
            answers: Vec::new(),
            scratch: vec![0; SCRATCH_BYTES],
        })
    }

    fn now_ns(&self) -> u64 {
        self.begin.elapsed().as_nanos() as u64
    }

    fn drive(&mut self) -> Result<(), ConnectionError> {
        let mut events = Events::with_capacity(1024);
        self.change_phase()?;
        if self.pacer.is_none() {
            (0..self.connections.len()).for_each(|index| self.refill(index));
        }
        while !self.change_phase()? {
            self.pace()?;
            if let Err(error) = self.poll.poll(&mut events, Some(POLL)) {
                if error.kind() == io::ErrorKind::Interrupted {
                    continue;
                }
                return Err(error.into());
            }
            for event in &events {
                if event.token() != ALARM && self.alive[event.token().0] {
                    self.serve(event.token().0);
                }
            }
        }
        Ok(())
    }

    /// Change the phase if it is time. Return true when the load has ended.
    fn change_phase(&mut self) -> Result<bool, ConnectionError> {
        let now_ns = self.now_ns();
        let end_of_warm_up = self.plan.warm_up.as_nanos() as u64;
        let end = end_of_warm_up + self.plan.measured.as_nanos() as u64;
        let dead = !self.alive.contains(&true);
        if self.phase == Phase::WarmUp && now_ns >= end_of_warm_up {
            self.marks[0] = self.mark()?;
            self.phase = Phase::Measured;
        }
        if self.phase == Phase::Measured && (now_ns >= end || dead || self.quota_done()) {
            self.marks[1] = self.mark()?;
            self.phase = Phase::Draining;
            self.connections.iter_mut().for_each(Connection::check_all);
        }
        if self.phase != Phase::Draining {
            return Ok(dead);
        }
        let in_flight: usize = self.living().map(Connection::in_flight).sum();
        let late = now_ns >= end + DRAIN.as_nanos() as u64;
        if in_flight > 0 && late {
            self.ledger.fail(in_flight as u64, &format!("no response {} s after the end", DRAIN.as_secs()));
        }
        Ok(in_flight == 0 || late)
    }

    fn living(&self) -> impl Iterator<Item = &C> {
        self.connections.iter().zip(&self.alive).filter(|(_, alive)| **alive).map(|(connection, _)| connection)
    }

    fn quota_done(&self) -> bool {
        let Some(quota) = self.plan.quota else { return false };
        let done = |index: usize| self.started[index] >= quota && self.connections[index].in_flight() == 0;
        (0..self.connections.len()).all(|index| !self.alive[index] || done(index))
    }

    fn mark(&self) -> Result<Mark, ConnectionError> {
        Ok(Mark {
            at_ns: self.now_ns(),
            generator_cpu_seconds: usage::thread_cpu_seconds(),
            server: self.plan.pid.map(usage::of_process).transpose()?,
        })
    }

    /// Handle the responses on a connection. In a closed loop, start the next requests.
    fn serve(&mut self, index: usize) {
        let result = self.connections[index].receive(&mut self.scratch, &mut self.answers);
        let now_ns = self.now_ns();
        let measured = self.phase == Phase::Measured;
        let answered = self.answers.len();
        for answer in self.answers.drain(..) {
            self.ledger.record(&answer, now_ns, measured);
        }
        if let Err(error) = result {
            return self.close_failed(index, &error);
        }
        match &mut self.pacer {
            Some(pacer) => {
                pacer.ready.extend(std::iter::repeat_n(index, answered));
                self.flush(index);
            }
            None => self.refill(index),
        }
    }

    fn refill(&mut self, index: usize) {
        if self.phase != Phase::Draining {
            let quota = self.plan.quota.unwrap_or(u64::MAX);
            let now_ns = self.now_ns();
            while self.started[index] < quota && self.connections[index].room() > 0 {
                if !self.start(index, now_ns) {
                    return;
                }
            }
        }
        self.flush(index);
    }

    fn start(&mut self, index: usize, started_ns: u64) -> bool {
        self.started[index] += 1;
        let result = self.connections[index].start(started_ns);
        result.map_err(|error| self.close_failed(index, &error)).is_ok()
    }

    fn flush(&mut self, index: usize) {
        if let Err(error) = self.connections[index].flush() {
            self.close_failed(index, &error);
        }
    }

    /// Close a connection after an error. Its outstanding requests count as failed.
    fn close_failed(&mut self, index: usize, error: &ConnectionError) {
        self.alive[index] = false;
        self.ledger.fail(self.connections[index].in_flight().max(1) as u64, &error.to_string());
        if let Err(error) = self.connections[index].socket().shutdown(std::net::Shutdown::Both) {
            self.ledger.note(&error.to_string());
        }
    }

    /// Start the open-loop requests that are due, and set the alarm for the next one.
    fn pace(&mut self) -> Result<(), ConnectionError> {
        if self.phase == Phase::Draining {
            return Ok(());
        }
        while let Some(pacer) = &mut self.pacer {
            let due_ns = (pacer.started_count as f64 * pacer.interval_ns) as u64;
            let now_ns = self.begin.elapsed().as_nanos() as u64;
            if due_ns > now_ns {
                pacer.alarm.set(due_ns - now_ns)?;
                break;
            }
            let Some(index) = pacer.ready.pop_front() else { break };
            if !self.alive[index] || self.plan.quota.is_some_and(|quota| self.started[index] >= quota) {
                continue;
            }
            if self.connections[index].room() == 0 {
                pacer.ready.push_back(index); // blocked by flow control; the window update wakes the poll
                break;
            }
            pacer.started_count += 1;
            if self.start(index, due_ns) {
                self.flush(index);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
#[path = "driver_tests.rs"]
mod tests;
