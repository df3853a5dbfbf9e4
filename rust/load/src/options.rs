//! The command line.

use crate::caller::{CALLER, Caller};
use std::net::{SocketAddr, ToSocketAddrs};
use std::time::Duration;

/// The text that `--help` prints.
pub const HELP: &str = "\
nacos-load: a load generator for any server that speaks the Nacos wire protocols

usage: nacos-load OPERATION --http HOST:PORT [options]

HTTP:  http-list http-register http-beat http-config-get http-config-publish http-config-listen
       http-connect: a new connection for each request
gRPC:  grpc-query grpc-register grpc-beat grpc-subscribe grpc-config-get grpc-config-publish grpc-config-listen
etcd:  etcd-put: the writes of grpc-config-publish, to the client port of etcd, which --http names
push:  grpc-push grpc-config-push http-config-push
       time from a change until each subscriber is notified; over HTTP by a long poll
       grpc-push-arrival: like grpc-push, but until the push is in the subscriber's socket. The generator reads
                          afterwards, so it leaves the processors to the server
       grpc-push-across: each of --count services changes once per second (or --rate changes per second in total),
                         and subscribers wait on another node (--watch)
fleet: --count instances in batches over gRPC, and --beats addresses with heartbeats over HTTP, until stdin ends
hold:  grpc-hold-connections grpc-hold-instances
       memory of --count idle connections or ephemeral instances (needs --pid)
site:  thousands of clients on a server or a cluster; `nacos-load site --help` lists its own options

  --http HOST:PORT         the server; also as http://HOST:PORT
                           https://HOST:PORT uses TLS on all ports and accepts any certificate
  --grpc HOST:PORT         its gRPC port (default: the HTTP port + 1000)
  --pid N                  process id of the server, to measure its processor time and memory
  --connections N          number of connections (64)
  --in-flight N            requests in flight per gRPC connection (1)
  --instances N            instances per service for http-list and grpc-query (1)
  --seconds S              duration of the measurement (3)
  --warm-up-seconds S      duration of the load before the measurement (0.5)
  --pause-seconds S        pause before each change of a gRPC push operation (0.05)
  --rate R                 open loop with R requests per second in total (default: closed loop)
  --count N                number of connections, instances or services, depending on the operation (2000)
  --watch HOST:PORT        the gRPC port where grpc-push-across subscribes
  --beats N                addresses of a fleet with heartbeats over HTTP (0)
  --name N                 number that distinguishes the services of several fleets (0)

These variables are for a server that others use too:
  NACOS_LOAD_NAMESPACE     for grpc-config-get, grpc-config-publish, grpc-register, grpc-config-push and grpc-push
  NACOS_LOAD_TOKEN         access token of gRPC requests
  NACOS_LOAD_CERTIFICATE   accept only this certificate: its DER in lower-case hex
  NACOS_LOAD_TLS_NAME      the name of the server in the handshake

Prints one line of JSON. The exit code is 0 only if there were no errors.";

/// The parsed command line. `HELP` describes the options.
#[derive(Debug, Clone, PartialEq)]
pub struct Options {
    pub operation: String,
    pub http: SocketAddr,
    pub grpc: SocketAddr,
    /// Whether connections use TLS.
    pub is_encrypted: bool,
    /// Process id of the server.
    pub pid: Option<u32>,
    pub connections: usize,
    /// Requests in flight per gRPC connection.
    pub in_flight: usize,
    /// Instances per queried service.
    pub instances: u64,
    /// Duration of the measurement.
    pub measured: Duration,
    /// Duration of the load before the measurement.
    pub warm_up: Duration,
    /// Pause before each change of a push operation.
    pub pause: Duration,
    /// Requests per second in an open loop.
    pub rate_per_second: Option<f64>,
    /// Number of connections, instances or services, depending on the operation.
    pub count: u64,
    /// The gRPC address where `grpc-push-across` subscribes.
    pub watch: SocketAddr,
    /// Addresses of a fleet with heartbeats over HTTP.
    pub beats: u64,
    /// Distinguishes the services of several fleets.
    pub name: u64,
}

/// The reason why the command line is invalid.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum OptionsError {
    /// `--help`.
    #[error("{HELP}")]
    Help,
    /// There is no operation, or more than one.
    #[error("give one operation; --help lists them")]
    Operation,
    /// The server is missing.
    #[error("--http HOST:PORT is missing")]
    Server,
    /// The option does not exist.
    #[error("unknown option {0}")]
    Unknown(String),
    /// The value of an option is missing or invalid.
    #[error("invalid value for {option}: `{value}`")]
    Value { option: String, value: String },
    /// Several options do not fit together.
    #[error("{0}")]
    Conflict(String),
}

impl Options {
    /// Parse the arguments after the program name.
    pub fn parse(arguments: impl IntoIterator<Item = String>) -> Result<Self, OptionsError> {
        let mut arguments = arguments.into_iter();
        let mut operation = None;
        let mut http = None;
        let mut grpc = None;
        let mut options = Self::defaults();
        while let Some(argument) = arguments.next() {
            if argument == "--help" || argument == "-h" {
                return Err(OptionsError::Help);
            }
            if !argument.starts_with('-') {
                if operation.replace(argument).is_some() {
                    return Err(OptionsError::Operation);
                }
                continue;
            }
            let value = OptionValue { value: arguments.next().unwrap_or_default(), option: argument };
            match value.option.as_str() {
                "--http" => {
                    (http, options.is_encrypted) = (Some(value.address()?), value.value.starts_with("https://"))
                }
                "--grpc" => grpc = Some(value.address()?),
                "--pid" => options.pid = Some(value.number(1.0)? as u32),
                "--connections" => options.connections = value.number(1.0)? as usize,
                "--in-flight" => options.in_flight = value.number(1.0)? as usize,
                "--instances" => options.instances = value.number(1.0)? as u64,
                "--seconds" => options.measured = Duration::from_secs_f64(value.number(0.001)?),
                "--warm-up-seconds" => options.warm_up = Duration::from_secs_f64(value.number(0.0)?),
                "--pause-seconds" => options.pause = Duration::from_secs_f64(value.number(0.0)?),
                "--rate" => options.rate_per_second = Some(value.number(0.001)?),
                "--count" => options.count = value.number(1.0)? as u64,
                "--watch" => options.watch = value.address()?,
                "--beats" => options.beats = value.number(0.0)? as u64,
                "--name" => options.name = value.number(0.0)? as u64,
                _ => return Err(OptionsError::Unknown(value.option)),
            }
        }
        options.operation = operation.ok_or(OptionsError::Operation)?;
        if !CALLER.namespace.is_empty() && !Caller::OPERATIONS.contains(&options.operation.as_str()) {
            return Err(OptionsError::Conflict(format!("{} runs only in the namespace public", options.operation)));
        }
        options.http = http.ok_or(OptionsError::Server)?;
        let default_grpc = SocketAddr::new(options.http.ip(), options.http.port().wrapping_add(1000));
        options.grpc = grpc.unwrap_or(default_grpc);
        Ok(options)
    }

    fn defaults() -> Self {
        let nowhere = SocketAddr::from(([127, 0, 0, 1], 0));
        Self {
            operation: String::new(),
            http: nowhere,
            grpc: nowhere,
            is_encrypted: false,
            pid: None,
            connections: 64,
            in_flight: 1,
            instances: 1,
            measured: Duration::from_secs(3),
            warm_up: Duration::from_millis(500),
            pause: crate::push::PAUSE,
            rate_per_second: None,
            count: 2000,
            watch: nowhere,
            beats: 0,
            name: 0,
        }
    }
}

/// An option and its value.
pub struct OptionValue {
    pub option: String,
    pub value: String,
}

impl OptionValue {
    pub fn bad(&self) -> OptionsError {
        OptionsError::Value { option: self.option.clone(), value: self.value.clone() }
    }

    pub fn address(&self) -> Result<SocketAddr, OptionsError> {
        let text = self.value.trim_start_matches("http://").trim_start_matches("https://").trim_end_matches('/');
        let mut addresses = text.to_socket_addrs().map_err(|_| self.bad())?;
        addresses.next().ok_or_else(|| self.bad())
    }

    pub fn number(&self, smallest: f64) -> Result<f64, OptionsError> {
        match self.value.parse::<f64>() {
            Ok(number) if (smallest..=1e9).contains(&number) => Ok(number),
            _ => Err(self.bad()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Result<Options, OptionsError> {
        Options::parse(line.split_whitespace().map(str::to_owned))
    }

    #[test]
    fn defaults_match_help() {
        let options = parsed("http-list --http http://127.0.0.1:8848/").expect("good");
        assert_eq!(options.operation, "http-list");
        assert_eq!(options.grpc, SocketAddr::from(([127, 0, 0, 1], 9848)));
        assert_eq!((options.connections, options.in_flight, options.instances), (64, 1, 1));
        assert_eq!((options.measured.as_millis(), options.warm_up.as_millis()), (3000, 500));
        assert_eq!((options.rate_per_second, options.pid, options.count), (None, None, 2000));
    }

    #[test]
    fn https_selects_tls() {
        let is_encrypted = |address| parsed(&format!("http-list --http {address}")).expect("good").is_encrypted;
        assert_eq!(
            ["https://127.0.0.1:1", "http://127.0.0.1:1", "127.0.0.1:1"].map(is_encrypted),
            [true, false, false]
        );
    }

    #[test]
    fn options_are_parsed_in_any_order() {
        let line =
            "--rate 2000.5 --pid 12 --http 127.0.0.1:1 --grpc 127.0.0.1:2 grpc-query --in-flight 32 --seconds 0.5";
        let options = parsed(line).expect("good");
        assert_eq!((options.rate_per_second, options.pid, options.in_flight), (Some(2000.5), Some(12), 32));
        assert_eq!((options.grpc.port(), options.measured.as_millis()), (2, 500));
    }

    #[test]
    fn invalid_options_are_reported() {
        assert_eq!(parsed("--http 127.0.0.1:1"), Err(OptionsError::Operation));
        assert_eq!(parsed("a b --http 127.0.0.1:1"), Err(OptionsError::Operation));
        assert_eq!(parsed("http-list"), Err(OptionsError::Server));
        assert_eq!(parsed("a --speed 1"), Err(OptionsError::Unknown("--speed".into())));
        assert_eq!(parsed("a --help"), Err(OptionsError::Help));
        for line in ["a --seconds", "a --in-flight 0", "a --rate fast", "a --http nowhere"] {
            assert!(matches!(parsed(line), Err(OptionsError::Value { .. })), "{line}");
        }
    }
}
