//! Measures the memory of a server for idle connections or instances.

use crate::connection::ConnectionError;
use crate::driver::{self, Plan};
use crate::expect::Expect;
use crate::grpc_connection::open_all;
use crate::http_connection::Requests;
use crate::ledger::Ledger;
use crate::loads::first_serial;
use crate::options::Options;
use crate::payload::grpc_message;
use crate::requests::{self as make, Place};
use crate::usage::{self, ProcessUsage};
use std::time::Duration;

/// Time for the server to become idle before its memory is measured.
const IDLE_PAUSE: Duration = Duration::from_secs(2);
/// Maximum time to register all instances.
const REGISTER_TIMEOUT: Duration = Duration::from_secs(60);
/// Requests in flight per connection during the registration.
const IN_FLIGHT: usize = 16;

/// The memory of the server without and with the connections or instances.
#[derive(Debug)]
pub struct Held {
    /// Number of connections or instances.
    pub count: u64,
    /// Usage without them.
    pub before: ProcessUsage,
    /// Usage with them.
    pub after: ProcessUsage,
    /// Errors during the registration.
    pub ledger: Ledger,
}

impl Held {
    /// Return the resident memory per connection or instance.
    pub fn bytes_each(&self) -> f64 {
        (self.after.rss_bytes as f64 - self.before.rss_bytes as f64) / self.count as f64
    }
}

/// Run a hold operation. Return None for any other operation.
pub fn run(options: &Options) -> Result<Option<Held>, ConnectionError> {
    match options.operation.as_str() {
        "grpc-hold-connections" => hold_connections(options).map(Some),
        "grpc-hold-instances" => hold_instances(options).map(Some),
        _ => Ok(None),
    }
}

fn usage_of_server(options: &Options) -> Result<ProcessUsage, ConnectionError> {
    let pid = options.pid.ok_or_else(|| ConnectionError::Refused("hold operations need --pid".to_owned()))?;
    Ok(usage::of_process(pid)?)
}

/// Open connections like clients do: set up, with an open stream for pushes, and idle.
fn hold_connections(options: &Options) -> Result<Held, ConnectionError> {
    let before = usage_of_server(options)?;
    let connections = open_all(options.grpc, options.is_encrypted, options.count as usize)?;
    std::thread::sleep(IDLE_PAUSE);
    let after = usage_of_server(options)?;
    Ok(Held { count: connections.len() as u64, before, after, ledger: Ledger::new() })
}

/// Register ephemeral instances with two metadata entries, ten per service, over the given number of connections.
fn hold_instances(options: &Options) -> Result<Held, ConnectionError> {
    let mut connections = open_all(options.grpc, options.is_encrypted, options.connections)?;
    let each = options.count.div_ceil(options.connections as u64);
    let places = options.connections as u64;
    for (index, connection) in connections.iter_mut().enumerate() {
        let place = Place { connection: index as u64, connections: places };
        let template = grpc_message("InstanceRequest", &make::grpc_register(place, "held", each));
        let serial = first_serial() + index as u64;
        connection.prepare(Requests { template, expect: Expect::Success, serial, serial_step: places }, IN_FLIGHT)?;
    }
    std::thread::sleep(IDLE_PAUSE);
    let before = usage_of_server(options)?;
    let plan = Plan { measured: REGISTER_TIMEOUT, quota: Some(each), ..Plan::default() };
    let outcome = driver::run(&mut connections, &plan)?;
    std::thread::sleep(IDLE_PAUSE);
    let after = usage_of_server(options)?;
    let mut ledger = outcome.ledger;
    let missing = (each * places).saturating_sub(ledger.answers_count);
    if missing > 0 {
        ledger.fail(missing, &format!("{missing} instances were not registered"));
    }
    Ok(Held { count: each * places, before, after, ledger })
}
