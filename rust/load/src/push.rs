//! Measures push latency: one connection changes a service or a configuration, and all other connections wait for the
//! push.
//!
//! The next change is made only after all subscribers have received the previous one, because servers merge changes
//! that follow each other closely.

use crate::caller::CALLER;
use crate::connection::{Answer, Connection, ConnectionError, SCRATCH_BYTES};
use crate::grpc_connection::{GrpcConnection, Push, open_all};
use crate::ledger::Ledger;
use crate::loads::first_serial;
use crate::options::Options;
use crate::requests::{WATCHED_CONFIG, WATCHED_SERVICE, grpc_watched_publish};
use crate::template::Template;
use mio::unix::SourceFd;
use mio::{Events, Interest, Poll, Token};
use serde_json::Value;
use std::os::fd::AsRawFd;
use std::time::{Duration, Instant};

/// Maximum time until a push arrives. Later pushes count as errors.
pub const PUSH_TIMEOUT: Duration = Duration::from_secs(10);
/// Pause before each change, so that the pushes for the subscription itself have arrived.
pub const PAUSE: Duration = Duration::from_millis(50);
/// Minimum number of rounds, regardless of their duration.
pub const ROUNDS_COUNT_MIN: u64 = 3;
const ARRIVAL: &str = "grpc-push-arrival";
/// Interval at which `ARRIVAL` checks the sockets. Waiting for them would wake the generator for each push.
const ARRIVAL_INTERVAL: Duration = Duration::from_millis(1);

/// A service or configuration that is changed and watched.
trait Watch {
    /// Subscribe a connection, or renew its subscription before a round.
    fn subscribe(&mut self, connection: &mut GrpcConnection, round: u64) -> Result<(), ConnectionError>;
    /// Return the request that makes the change of this round.
    fn change(&self, round: u64) -> (&'static str, Template);
    /// Return whether a push reports the change of this round.
    fn reports_change(&self, push: &Push, round: u64) -> bool;
}

/// Run a push operation. Return None for any other operation.
pub fn run(options: &Options) -> Result<Option<Ledger>, ConnectionError> {
    match options.operation.as_str() {
        "grpc-push" | ARRIVAL => {
            rounds(options, &mut WatchService { first_port: 10_000 + first_serial() % 50_000 }).map(Some)
        }
        "grpc-config-push" => {
            rounds(options, &mut WatchConfig { serial: first_serial(), md5: String::new(), round: u64::MAX }).map(Some)
        }
        _ => Ok(None),
    }
}

/// Watches a service. Each round registers the instance with a new port, because every server treats that as a change.
struct WatchService {
    first_port: u64,
}

impl WatchService {
    fn port(&self, round: u64) -> u64 {
        self.first_port + round
    }
}

impl Watch for WatchService {
    fn subscribe(&mut self, connection: &mut GrpcConnection, round: u64) -> Result<(), ConnectionError> {
        if round > 0 {
            return Ok(());
        }
        let json = [
            &format!(r#"{{"headers":{{}},{},"serviceName":""#, CALLER.namespace_field()),
            WATCHED_SERVICE,
            r#"","groupName":"DEFAULT_GROUP","subscribe":true,"clusters":"","module":"naming"}"#,
        ];
        connection.call("SubscribeServiceRequest", &Template::new(&json.concat()))?;
        Ok(())
    }

    fn change(&self, round: u64) -> (&'static str, Template) {
        let json = [
            &format!(r#"{{"headers":{{}},{},"serviceName":""#, CALLER.namespace_field()),
            WATCHED_SERVICE,
            r#"","groupName":"DEFAULT_GROUP","type":"registerInstance","instance":{"ip":"10.3.0.1","port":"#,
            &self.port(round).to_string(),
            r#","weight":1.0,"healthy":true,"enabled":true,"ephemeral":true,"clusterName":"DEFAULT","serviceName":""#,
            WATCHED_SERVICE,
            r#"","metadata":{"version":"2.4.1","zone":"zone-a"}},"module":"naming"}"#,
        ];
        ("InstanceRequest", Template::new(&json.concat()))
    }

    fn reports_change(&self, push: &Push, round: u64) -> bool {
        let json: Value = serde_json::from_slice(&push.body).unwrap_or_default();
        let hosts = json["serviceInfo"]["hosts"].as_array();
        push.kind == "NotifySubscriberRequest"
            && hosts.is_some_and(|hosts| hosts.iter().any(|host| host["port"] == self.port(round)))
    }
}

struct WatchConfig {
    serial: u64,
    md5: String,
    round: u64,
}

impl Watch for WatchConfig {
    fn subscribe(&mut self, connection: &mut GrpcConnection, round: u64) -> Result<(), ConnectionError> {
        let key = format!(r#""dataId":"{WATCHED_CONFIG}","group":"DEFAULT_GROUP",{}"#, CALLER.tenant_field());
        if self.round != round {
            let query = Template::new(&format!(r#"{{"headers":{{}},{key},"module":"config"}}"#));
            // In the first round the configuration may not exist yet. Then its md5 is empty.
            self.md5 = match connection.call("ConfigQueryRequest", &query) {
                Ok(answer) => answer["md5"].as_str().unwrap_or_default().to_owned(),
                Err(ConnectionError::Refused(_)) if round == 0 => String::new(),
                Err(error) => return Err(error),
            };
            self.round = round;
        }
        let md5 = &self.md5;
        let listen = format!(
            r#"{{"headers":{{}},"listen":true,"configListenContexts":[{{{key},"md5":"{md5}"}}],"module":"config"}}"#
        );
        connection.call("ConfigBatchListenRequest", &Template::new(&listen))?;
        Ok(())
    }

    fn change(&self, round: u64) -> (&'static str, Template) {
        let mut json = Vec::new();
        grpc_watched_publish().write(0, self.serial + round, &mut json);
        ("ConfigPublishRequest", Template::new(&String::from_utf8_lossy(&json)))
    }

    fn reports_change(&self, push: &Push, _round: u64) -> bool {
        let json: Value = serde_json::from_slice(&push.body).unwrap_or_default();
        push.kind == "ConfigChangeNotifyRequest" && json["dataId"] == WATCHED_CONFIG
    }
}

fn rounds(options: &Options, watch: &mut dyn Watch) -> Result<Ledger, ConnectionError> {
    let mut connections = open_all(options.grpc, options.is_encrypted, options.connections + 1)?;
    let mut publisher = connections.pop().ok_or(ConnectionError::Closed)?;
    connections.iter_mut().for_each(GrpcConnection::keep_pushes);
    let mut ledger = Ledger::new();
    let begin = Instant::now();
    let mut round = 0;
    while round < ROUNDS_COUNT_MIN || begin.elapsed() < options.warm_up + options.measured {
        for connection in &mut connections {
            watch.subscribe(connection, round)?;
        }
        std::thread::sleep(options.pause);
        one_round(options, &mut connections, &mut publisher, watch, round, &mut ledger)?;
        if ledger.errors_count > 0 {
            break;
        }
        round += 1;
    }
    Ok(ledger)
}

fn one_round(
    options: &Options,
    connections: &mut [GrpcConnection],
    publisher: &mut GrpcConnection,
    watch: &dyn Watch,
    round: u64,
    ledger: &mut Ledger,
) -> Result<(), ConnectionError> {
    let mut poll = Poll::new()?;
    let mut scratch = vec![0; SCRATCH_BYTES];
    for (index, connection) in connections.iter_mut().enumerate() {
        connection.socket().set_nonblocking(true)?;
        connection.receive(&mut scratch, &mut Vec::new())?;
        connection.take_pushes();
        let descriptor = connection.socket().as_raw_fd();
        poll.registry().register(&mut SourceFd(&descriptor), Token(index), Interest::READABLE)?;
    }
    let (kind, change) = watch.change(round);
    let begin = Instant::now();
    let now_ns = || begin.elapsed().as_nanos() as u64;
    publisher.call(kind, &change)?;

    let mut waiting = vec![true; connections.len()];
    let mut events = Events::with_capacity(connections.len());
    // For each socket with unread input, the time of its last input.
    let mut arrivals_ns = vec![None; connections.len()];
    let reads_later = options.operation == ARRIVAL;
    while waiting.contains(&true) && begin.elapsed() < PUSH_TIMEOUT {
        poll.poll(&mut events, Some(Duration::from_millis(100)))?;
        let polled_ns = now_ns();
        events.iter().for_each(|event| arrivals_ns[event.token().0] = Some(polled_ns));
        if reads_later && waiting.iter().zip(&arrivals_ns).any(|(waits, arrival)| *waits && arrival.is_none()) {
            std::thread::sleep(ARRIVAL_INTERVAL);
            continue;
        }
        for (index, connection) in connections.iter_mut().enumerate() {
            let Some(arrival_ns) = arrivals_ns[index].take() else { continue };
            connection.receive(&mut scratch, &mut Vec::new())?;
            let (read_ns, pushes) = (now_ns(), connection.take_pushes());
            if pushes.iter().any(|push| watch.reports_change(push, round)) && std::mem::take(&mut waiting[index]) {
                // With several pushes, the arrival may be that of an earlier one.
                let at_ns = if reads_later && pushes.len() == 1 { arrival_ns } else { read_ns };
                ledger.record(&Answer { started_ns: 0, failure: None }, at_ns, true);
            }
        }
    }
    count_missing(ledger, &waiting);
    Ok(())
}

/// Count the subscribers that still wait as errors.
pub fn count_missing(ledger: &mut Ledger, waiting: &[bool]) {
    let missing = waiting.iter().filter(|waiting| **waiting).count() as u64;
    if missing > 0 {
        let seconds = PUSH_TIMEOUT.as_secs();
        ledger
            .fail(missing, &format!("{missing} of {} subscribers received no push within {seconds} s", waiting.len()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn push(kind: &str, body: &str) -> Push {
        Push { kind: kind.to_owned(), body: body.as_bytes().to_vec() }
    }

    #[test]
    fn service_push_is_matched_by_port() {
        let watch = WatchService { first_port: 10_000 };
        let json = r#"{"serviceInfo":{"hosts":[{"port":10000},{"port":10002}]}}"#;
        assert!(watch.reports_change(&push("NotifySubscriberRequest", json), 2));
        assert!(!watch.reports_change(&push("NotifySubscriberRequest", json), 1));
        assert!(!watch.reports_change(&push("OtherRequest", json), 2));
        assert!(!watch.reports_change(&push("NotifySubscriberRequest", "no json"), 0));
    }

    #[test]
    fn config_push_is_matched_by_data_id() {
        let watch = WatchConfig { serial: 0, md5: String::new(), round: 0 };
        let json = format!(r#"{{"dataId":"{WATCHED_CONFIG}"}}"#);
        assert!(watch.reports_change(&push("ConfigChangeNotifyRequest", &json), 0));
        assert!(!watch.reports_change(&push("ConfigChangeNotifyRequest", r#"{"dataId":"other"}"#), 0));
    }

    #[test]
    fn subscribers_without_push_are_errors() {
        let mut ledger = Ledger::new();
        count_missing(&mut ledger, &[false, false]);
        assert_eq!(ledger.errors_count, 0);
        count_missing(&mut ledger, &[true, false, true]);
        assert_eq!(ledger.errors_count, 2);
        assert_eq!(ledger.samples, ["2 of 3 subscribers received no push within 10 s"]);
    }

    #[test]
    fn change_requests_are_valid_json() {
        for (_, template) in [
            WatchService { first_port: 10_000 }.change(1),
            WatchConfig { serial: 5, md5: String::new(), round: 0 }.change(1),
        ] {
            let mut json = Vec::new();
            template.write(0, 0, &mut json);
            let value: Value = serde_json::from_slice(&json).expect("JSON");
            assert!(value["instance"]["port"] == 10_001 || value["content"] == crate::requests::content(6));
        }
    }
}
