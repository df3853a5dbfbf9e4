//! Counts and durations of client requests, by route and status.
//!
//! The core answers most requests within microseconds, so reading the clock for each of them would cost more than
//! counting it. It measures one of `MEASURED_EVERY` requests of a route, and the others count with the duration of the
//! last measured one. Requests that Python answers, and scans in several slices, are all measured.

use std::time::{Duration, Instant};

use foldhash::fast::FixedState;
use hashbrown::HashTable;
use std::hash::BuildHasher as _;

use crate::limits;

/// Upper bounds of the buckets. One more bucket holds longer durations.
pub const BOUNDS: [Duration; 11] = [
    Duration::from_micros(10),
    Duration::from_micros(100),
    Duration::from_millis(1),
    Duration::from_millis(5),
    Duration::from_millis(10),
    Duration::from_millis(50),
    Duration::from_millis(100),
    Duration::from_millis(500),
    Duration::from_secs(1),
    Duration::from_secs(5),
    Duration::from_secs(30),
];
/// A power of two.
const MEASURED_EVERY: u32 = 32;

/// Positions of the routes for requests that match no other.
const UNKNOWN_HTTP: u32 = 0;
const UNKNOWN_GRPC: u32 = 1;

/// Requests of one route with the same status.
#[derive(Debug, Clone)]
pub struct Series {
    /// HTTP status, or error code of a gRPC response (0: success).
    pub status: u16,
    /// Number of requests in each bucket.
    pub buckets: [u64; BOUNDS.len() + 1],
    pub total_ns: u64,
    /// Bucket and duration of the last measured request.
    last: (usize, u64),
}

#[derive(Debug, Clone)]
pub struct Route {
    /// Empty for a gRPC request.
    pub method: Box<str>,
    /// Path with `{parameters}`, or type of a gRPC request. Empty for unknown ones.
    pub name: Box<str>,
    pub series: Vec<Series>,
    begun_count: u32,
}

/// A request whose response is not ready yet.
#[derive(Debug, Clone, Copy)]
pub(super) struct Unanswered {
    route: u32,
    started: Instant,
}

/// A request that took longer than the threshold.
#[derive(Debug, Clone)]
pub struct SlowRequest {
    pub method: Box<str>,
    pub name: Box<str>,
    pub status: u16,
    pub duration: Duration,
    /// Time since the response.
    pub age: Duration,
}

#[derive(Debug)]
pub struct Metrics {
    routes: Vec<Route>,
    index: HashTable<u32>,
    /// Positions of routes with parameters in their path.
    templates: Vec<u32>,
    /// Route of the request that is being handled, and its start if it is measured.
    current: u32,
    started: Option<Instant>,
    slow_after: Duration,
    slow: Vec<(u32, u16, Duration, Instant)>,
}

impl Default for Metrics {
    fn default() -> Self {
        let mut metrics = Self {
            routes: Vec::new(),
            index: HashTable::new(),
            templates: Vec::new(),
            current: UNKNOWN_HTTP,
            started: None,
            slow_after: Duration::MAX,
            slow: Vec::new(),
        };
        metrics.add("UNKNOWN", "");
        metrics.add("", "");
        metrics
    }
}

impl Metrics {
    /// Add the routes to count separately: method and path, or an empty method and the type of a gRPC request.
    pub fn add_routes<'a>(&mut self, routes: impl IntoIterator<Item = (&'a str, &'a str)>) {
        for (method, name) in routes {
            if self.find(method, name).is_none() {
                self.add(method, name);
            }
        }
    }

    pub fn routes(&self) -> &[Route] {
        &self.routes
    }

    /// Add the counts of another thread.
    pub fn add_counts(&mut self, other: &Self) {
        for route in &other.routes {
            let known = self.routes.iter().position(|each| each.name == route.name && each.method == route.method);
            let position = known.unwrap_or_else(|| self.add(&route.method, &route.name) as usize);
            for theirs in &route.series {
                let ours = series(&mut self.routes[position].series, theirs.status);
                ours.buckets.iter_mut().zip(theirs.buckets).for_each(|(count, more)| *count += more);
                ours.total_ns = ours.total_ns.wrapping_add(theirs.total_ns);
            }
        }
    }

    /// Keep requests that take longer than this for `take_slow`.
    pub fn set_slow_after(&mut self, duration: Duration) {
        self.slow_after = duration;
    }

    /// Return the slow requests since the last call, `limits::SLOW_REQUESTS_COUNT_MAX` at most.
    pub fn take_slow(&mut self) -> Vec<SlowRequest> {
        let slow = std::mem::take(&mut self.slow);
        slow.into_iter()
            .map(|(route, status, duration, answered)| {
                let Route { method, name, .. } = self.routes[route as usize].clone();
                SlowRequest { method, name, status, duration, age: answered.elapsed() }
            })
            .collect()
    }

    /// Begin to handle a request.
    pub(super) fn begin(&mut self, method: &str, name: &str) {
        let last = &self.routes[self.current as usize];
        if *last.name != *name || *last.method != *method {
            let unknown = if method.is_empty() { UNKNOWN_GRPC } else { UNKNOWN_HTTP };
            self.current = self.find(method, name).or_else(|| self.find_template(method, name)).unwrap_or(unknown);
        }
        let route = &mut self.routes[self.current as usize];
        self.started = route.begun_count.is_multiple_of(MEASURED_EVERY).then(Instant::now);
        route.begun_count = route.begun_count.wrapping_add(1);
    }

    /// Note that the current request will be answered later.
    pub(super) fn postpone(&self) -> Unanswered {
        Unanswered { route: self.current, started: self.started.unwrap_or_else(Instant::now) }
    }

    /// Count a request that has its response: the current one, or one that was postponed.
    pub(super) fn finish(&mut self, postponed: Option<Unanswered>, status: u16) {
        let (position, started) = match postponed {
            Some(unanswered) => (unanswered.route, Some(unanswered.started)),
            None => (self.current, self.started.take()),
        };
        let series = series(&mut self.routes[position as usize].series, status);
        if let Some(started) = started {
            let duration = started.elapsed();
            let bucket = BOUNDS.iter().position(|bound| duration <= *bound).unwrap_or(BOUNDS.len());
            series.last = (bucket, u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX));
            if duration >= self.slow_after && self.slow.len() < limits::SLOW_REQUESTS_COUNT_MAX {
                self.slow.push((position, status, duration, Instant::now()));
            }
        }
        let (bucket, duration_ns) = series.last;
        series.buckets[bucket] += 1;
        series.total_ns = series.total_ns.wrapping_add(duration_ns);
    }

    /// Count a request that the protocol engine has refused.
    pub(super) fn refuse(&mut self, status: u16) {
        self.current = UNKNOWN_HTTP;
        self.finish(None, status);
    }

    fn add(&mut self, method: &str, name: &str) -> u32 {
        let position = u32::try_from(self.routes.len()).expect("some hundred routes");
        self.routes.push(Route { method: method.into(), name: name.into(), series: Vec::new(), begun_count: 0 });
        if name.contains('{') {
            self.templates.push(position);
        } else {
            let routes = &self.routes;
            self.index.insert_unique(hash(method, name), position, |each| {
                let route = &routes[*each as usize];
                hash(&route.method, &route.name)
            });
        }
        position
    }

    fn find(&self, method: &str, name: &str) -> Option<u32> {
        let is_wanted = |each: &u32| {
            let route = &self.routes[*each as usize];
            *route.name == *name && *route.method == *method
        };
        self.index.find(hash(method, name), is_wanted).copied()
    }

    fn find_template(&self, method: &str, path: &str) -> Option<u32> {
        let is_match = |template: &str| {
            let mut parts = path.split('/');
            let fits = template.split('/').all(|wanted| {
                parts.next().is_some_and(|part| part == wanted || (wanted.starts_with('{') && !part.is_empty()))
            });
            fits && parts.next().is_none()
        };
        let is_wanted = |each: &&u32| {
            let route = &self.routes[**each as usize];
            *route.method == *method && is_match(&route.name)
        };
        self.templates.iter().find(is_wanted).copied()
    }
}

/// Return the series of a status. A route has few of them, and the most frequent is usually the first.
fn series(all: &mut Vec<Series>, status: u16) -> &mut Series {
    let position = all.iter().position(|each| each.status == status).unwrap_or_else(|| {
        all.push(Series { status, buckets: [0; BOUNDS.len() + 1], total_ns: 0, last: (0, 0) });
        all.len() - 1
    });
    &mut all[position]
}

fn hash(method: &str, name: &str) -> u64 {
    FixedState::with_seed(method.len() as u64).hash_one(name)
}

/// Return the status of a serialized HTTP response.
pub(super) fn http_status(head: &[u8]) -> u16 {
    number(head.get("HTTP/1.1 ".len()..).unwrap_or_default())
}

/// Return the error code of a gRPC response, or 0 for a success.
pub(super) fn grpc_status(body: &[u8]) -> u16 {
    const RESULT: &[u8] = b"{\"resultCode\":";
    const SUCCESS: &[u8] = b"{\"resultCode\":200";
    const ERROR: &[u8] = b",\"errorCode\":";
    if body.starts_with(SUCCESS) {
        return 0;
    }
    let code = body.get(RESULT.len() + 3..).and_then(|rest| rest.strip_prefix(ERROR));
    code.map_or(0, number)
}

/// Return the number at the beginning of a text.
fn number(text: &[u8]) -> u16 {
    let digits = text.iter().take_while(|byte| byte.is_ascii_digit()).take(4);
    digits.fold(0, |number, digit| number * 10 + u16::from(digit - b'0'))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::serve::tests::{exchange, hub, open, post, status};

    const LIST: &str = "/nacos/v1/ns/instance/list";

    fn counts(metrics: &Metrics) -> Vec<(&str, &str, u16, u64)> {
        let rows = metrics.routes().iter().flat_map(|route| {
            let count = |series: &Series| (&*route.method, &*route.name, series.status, series.buckets.iter().sum());
            route.series.iter().map(count)
        });
        rows.collect()
    }

    #[test]
    fn requests_are_counted_by_route_and_status() {
        let mut hub = hub(false);
        hub.metrics_mut().add_routes([("GET", LIST), ("GET", "/nacos/{name}/x"), ("POST", LIST)]);
        let id = open(&mut hub);
        for _ in 0..100 {
            exchange(&mut hub, id, &format!("GET {LIST}?serviceName=orders HTTP/1.1\r\nHost: h\r\n\r\n"));
        }
        let refused = exchange(&mut hub, id, &format!("GET {LIST}?serviceName=a%20b HTTP/1.1\r\nHost: h\r\n\r\n"));
        let code = status(&refused).parse().expect("a number");
        assert_ne!(code, 200);
        assert_eq!(counts(hub.metrics()), [("GET", LIST, 200, 100), ("GET", LIST, code, 1)]);
        let series = &hub.metrics().routes()[2].series[0];
        assert!(series.total_ns > 0, "the first request is measured");
    }

    #[test]
    fn delegated_request_counts_with_its_duration_when_it_is_answered() {
        let mut hub = hub(false);
        hub.metrics_mut().add_routes([("GET", "/nacos/{name}/x")]);
        hub.metrics_mut().set_slow_after(Duration::from_millis(2));
        let id = open(&mut hub);
        exchange(&mut hub, id, "GET /nacos/some/x HTTP/1.1\r\nHost: h\r\n\r\n");
        assert_eq!(counts(hub.metrics()), []);
        std::thread::sleep(Duration::from_millis(3));
        hub.reply_http(id, 1, 404, &[], b"");
        assert_eq!(counts(hub.metrics()), [("GET", "/nacos/{name}/x", 404, 1)]);
        let slow = hub.metrics_mut().take_slow();
        assert_eq!((slow.len(), &*slow[0].name, slow[0].status), (1, "/nacos/{name}/x", 404));
        assert!(slow[0].duration >= Duration::from_millis(3));
        assert!(hub.metrics_mut().take_slow().is_empty());
    }

    #[test]
    fn unknown_paths_and_refused_requests_share_one_route() {
        let mut hub = hub(false);
        let id = open(&mut hub);
        for (call, path) in [(1, "/a"), (2, "/b")] {
            exchange(&mut hub, id, &post("PUT", path, ""));
            hub.reply_http(id, call, 404, &[], b"");
        }
        exchange(&mut hub, id, "no request\r\n\r\n");
        assert_eq!(counts(hub.metrics()), [("UNKNOWN", "", 404, 2), ("UNKNOWN", "", 400, 1)]);
    }

    #[test]
    fn status_of_a_grpc_response_is_its_error_code() {
        assert_eq!(grpc_status(b"{\"resultCode\":200,\"errorCode\":0,\"success\":true}"), 0);
        assert_eq!(grpc_status(b"{\"resultCode\":500,\"errorCode\":403,\"message\":\"\"}"), 403);
        assert_eq!(grpc_status(b""), 0);
    }

    /// Run with `cargo test --release -- --ignored --nocapture counting_costs`.
    #[test]
    #[ignore = "a measurement"]
    fn counting_costs_some_nanoseconds() {
        const ROUNDS: u32 = 10_000_000;
        let mut metrics = Metrics::default();
        let others = (0..300).map(|number| format!("/nacos/v3/{number}")).collect::<Vec<_>>();
        metrics.add_routes(others.iter().map(|path| ("GET", &**path)).chain([("GET", LIST), ("PUT", LIST)]));
        for methods in [["GET", "GET"], ["GET", "PUT"]] {
            let started = Instant::now();
            for _ in 0..ROUNDS / 2 {
                for method in methods {
                    metrics.begin(std::hint::black_box(method), std::hint::black_box(LIST));
                    metrics.finish(None, http_status(std::hint::black_box(b"HTTP/1.1 200 OK")));
                }
            }
            println!("{methods:?}: {:?} per request", started.elapsed() / ROUNDS);
        }
    }
}
