//! Threads and their caller in thousands of orders, which `shuttle` chooses from a fixed seed.
//!
//! The hubs and their locks are the real ones. `shuttle` switches threads before each attempt to take a lock, so a
//! deadlock ends with its limit of steps.

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::time::Duration;

use shuttle::scheduler::RandomScheduler;
use shuttle::{Runner, thread};

use super::threads_tests::{NOW_MS, settings};
use super::{Hubs, Reactor};
use crate::configs::{Config, KeyParts};
use crate::grpc::payload;
use crate::grpc::tests::caller::Caller;
use crate::limits;
use crate::registry::Registry;
use crate::serve::{Budgets, ConnectionId, Event, Hub, HubSettings, Owner, Port};

const SCHEDULES_COUNT: usize = 2_000;
const KEY: KeyParts<'_> = ("public", "G", "a");
const LONG_POLL: &str = "POST /nacos/v1/cs/configs/listener?Listening-Configs=a%02G%02%01";
const LIST: &str = "GET /nacos/v1/ns/instance/list?serviceName=s";

thread_local! {
    /// All threads of `shuttle` run in the thread of their test.
    static IS_SCHEDULED: Cell<bool> = const { Cell::new(false) };
}

/// Take a lock in the order that `shuttle` chooses. Return `None` in all other tests.
pub fn acquire<G>(try_lock: &impl Fn() -> Option<G>) -> Option<G> {
    while IS_SCHEDULED.get() && !std::thread::panicking() {
        thread::yield_now();
        if let Some(guard) = try_lock() {
            return Some(guard);
        }
    }
    None
}

/// Run a test once for each schedule. It gets the hubs of two threads, and the reactor of their caller.
fn explore(test: fn(&Arc<Hubs>, &mut Reactor)) {
    explore_with(settings(), test);
}

fn explore_with(settings: HubSettings, test: fn(&Arc<Hubs>, &mut Reactor)) {
    let mut config = shuttle::Config::new();
    config.stack_size = 1 << 20;
    IS_SCHEDULED.set(true);
    Runner::new(RandomScheduler::new_from_seed(1, SCHEDULES_COUNT), config).run(move || {
        let (hubs, mut reactor) = (Arc::new(Hubs::new(settings.clone(), 2)), Reactor::new().expect("descriptors"));
        hubs.waker.set(Arc::clone(&reactor.waker)).expect("the first waker");
        hubs.lock().set_ready(true);
        test(&hubs, &mut reactor);
    });
    IS_SCHEDULED.set(false);
}

/// Let a thread serve a new connection, one request per round.
fn serve(hubs: &Arc<Hubs>, number: usize, requests: &'static [&str]) -> thread::JoinHandle<ConnectionId> {
    let hubs = Arc::clone(hubs);
    thread::spawn(move || {
        let id = hubs.with_own_hub(number, |hub| hub.open(Owner::Reactor(0), ("10.0.0.9", 1), Port::Main, NOW_MS));
        let id = id.expect("room");
        for line in requests {
            let request = format!("{line} HTTP/1.1\r\nHost: h\r\nLong-Pulling-Timeout: 30000\r\n\r\n");
            hubs.with_own_hub(number, |hub| hub.feed(id, request.as_bytes(), NOW_MS));
        }
        let mut elapsed_ms = 0;
        while let Some(timeout) = hubs.announce_news(elapsed_ms) {
            thread::yield_now();
            elapsed_ms += timeout.as_millis() as i64;
        }
        id
    })
}

/// Wait for the end of `serve`, let the caller take all events, and return all responses.
fn responses(hubs: &Hubs, client: thread::JoinHandle<ConnectionId>) -> String {
    let id = client.join().expect("no panic");
    hubs.take_events();
    String::from_utf8(hubs.lock_for(id).output(id).expect("open").clone()).expect("text")
}

/// Sleep until a thread wakes the caller, then return the events.
fn wait_for_events(hubs: &Hubs, reactor: &Reactor) -> Vec<Event> {
    loop {
        if reactor.poll(Some(Duration::ZERO)).expect("a poll") > 0 {
            return hubs.take_events();
        }
        thread::yield_now();
    }
}

fn publish(hubs: &Hubs) {
    hubs.lock().configs_mut().put(KEY, Config { content: b"new"[..].into(), ..Config::default() });
}

#[test]
fn long_poll_never_misses_a_publication() {
    explore(|hubs, _| {
        let client = serve(hubs, 1, &[LONG_POLL]);
        let is_notified_by_caller = matches!(hubs.take_events()[..], [Event::LongPoll(_)]);
        publish(hubs);
        assert_ne!(responses(hubs, client).ends_with("a%02G%01\n"), is_notified_by_caller);
    });
}

#[test]
fn listener_never_sees_a_change_before_its_release() {
    explore(|hubs, _| {
        hubs.lock().configs_mut().withhold_new_changes();
        let client = serve(hubs, 1, &[LONG_POLL]);
        publish(hubs);
        hubs.lock().configs_mut().withhold(KEY, 7);
        hubs.lock().configs_mut().withhold_new_changes();
        assert_eq!(responses(hubs, client), "");
        hubs.lock().configs_mut().release(7);
        assert!(responses(hubs, serve(hubs, 2, &[LONG_POLL])).ends_with("a%02G%01\n"));
    });
}

#[test]
fn caller_is_woken_for_every_change() {
    explore(|hubs, reactor| {
        serve(hubs, 1, &["POST /nacos/v1/ns/instance?serviceName=a&ip=10.0.0.1&port=1"]);
        serve(hubs, 2, &["POST /nacos/v1/ns/instance?serviceName=b&ip=10.0.0.2&port=1"]);
        let exists = |name| hubs.lock().registry().service_digest(("public", "DEFAULT_GROUP", name)).is_some();
        while !(exists("a") && exists("b")) {
            wait_for_events(hubs, reactor);
        }
    });
}

#[test]
fn caller_is_woken_for_every_request_of_a_pipeline() {
    explore(|hubs, reactor| {
        serve(hubs, 1, &["GET /1", "GET /2", "GET /3"]);
        let mut paths = Vec::new();
        while paths.len() < 3 {
            for event in wait_for_events(hubs, reactor) {
                let Event::Http(request) = event else { panic!("{event:?}") };
                hubs.lock_for(request.connection).reply_http(request.connection, request.call, 404, &[], b"");
                paths.push(request.path);
            }
        }
        assert_eq!(paths, ["/1", "/2", "/3"]);
    });
}

#[test]
fn queries_and_beats_never_restore_a_removed_instance() {
    explore(|hubs, _| {
        let register = &["POST /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port=1"];
        assert!(responses(hubs, serve(hubs, 1, register)).ends_with("ok"));
        let reader = serve(hubs, 1, &[LIST, "PUT /nacos/v1/ns/instance/beat?serviceName=s&ip=10.0.0.1&port=1", LIST]);
        let writer = serve(hubs, 2, &["DELETE /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port=1", LIST]);
        assert!(responses(hubs, writer).contains(r#""hosts":[]"#));
        assert_eq!(responses(hubs, reader).matches("HTTP/1.1 200").count(), 3);
        assert!(responses(hubs, serve(hubs, 1, &[LIST])).contains(r#""hosts":[]"#));
    });
}

#[test]
fn response_in_the_mailbox_is_sent_before_a_later_close() {
    explore(|hubs, reactor| {
        let client = serve(hubs, 1, &["GET /1", "GET /2"]);
        let [Event::Http(request)] = &wait_for_events(hubs, reactor)[..] else { panic!("one request at a time") };
        let (id, call) = (request.connection, request.call);
        hubs.reply(id, move |hub| hub.reply_http(id, call, 200, &[], b"first"));
        hubs.lock_for(id).close(id);
        assert!(responses(hubs, client).ends_with("first"));
    });
}

#[test]
fn caller_does_not_wait_for_a_thread_that_reads() {
    explore(|hubs, _| {
        let id = serve(hubs, 1, &["GET /1"]).join().expect("no panic");
        let [Event::Http(request)] = &hubs.take_events()[..] else { panic!("one request") };
        let call = request.call;
        hubs.with_own_hub(1, |busy| {
            busy.begin();
            hubs.reply(id, move |hub| hub.reply_http(id, call, 200, &[], b"first"));
            assert!(hubs.push_config_change(KEY, 0).pushes.is_empty());
            assert!(hubs.lock().take_from_registry(Registry::has_changed, Registry::take_changed).is_empty());
        });
        assert!(hubs.with_own_hub(1, |hub| hub.output(id).expect("open").ends_with(b"first")));
    });
}

#[test]
fn caller_is_woken_for_a_change_that_follows_its_response() {
    explore(|hubs, reactor| {
        let requests = &["GET /1", "POST /nacos/v1/ns/instance?serviceName=a&ip=10.0.0.1&port=1"];
        let id = serve(hubs, 1, requests).join().expect("no panic");
        let [Event::Http(request)] = &wait_for_events(hubs, reactor)[..] else { panic!("one request") };
        let call = request.call;
        hubs.reply(id, move |hub| hub.reply_http(id, call, 200, &[], b""));
        serve(hubs, 1, &[]);
        drop(hubs.lock_for(id)); // the caller or the thread delivers the response
        wait_for_events(hubs, reactor);
        assert!(hubs.lock().registry().has_changed());
    });
}

#[test]
fn beat_after_a_change_lets_others_read_again() {
    explore(|hubs, _| {
        let id = serve(hubs, 1, &[]).join().expect("no panic");
        let instance = "serviceName=s&ip=10.0.0.1&port=1 HTTP/1.1\r\nHost: h\r\n\r\n";
        hubs.with_own_hub(1, |busy| {
            busy.feed(id, format!("POST /nacos/v1/ns/instance?{instance}").as_bytes(), NOW_MS);
            busy.feed(id, format!("PUT /nacos/v1/ns/instance/beat?{instance}").as_bytes(), NOW_MS);
            assert!(hubs.lock().registry().has_changed());
        });
    });
}

#[test]
fn full_beat_never_replaces_a_registration() {
    explore(|hubs, _| {
        const BEAT: &str = "PUT /nacos/v1/ns/instance/beat?serviceName=s&beat=%7B%22ip%22:%2210.0.0.1%22,%22port%22:1,%22weight%22:2%7D";
        let beat = serve(hubs, 1, &[BEAT]);
        let registration = serve(hubs, 2, &["POST /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port=1&weight=7"]);
        assert!(responses(hubs, beat).contains(r#""code":10200"#) && responses(hubs, registration).ends_with("ok"));
        assert!(responses(hubs, serve(hubs, 1, &[LIST])).contains(r#""weight":7"#));
    });
}

#[test]
fn threads_together_keep_the_budget() {
    explore(|hubs, _| {
        let budgets = Budgets { instances_count: 1, ..Budgets::default() };
        hubs.each().for_each(|mut hub| hub.set_budgets(budgets));
        let clients = [
            serve(
                hubs,
                1,
                &[
                    "POST /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port=1",
                    "POST /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port=2",
                ],
            ),
            serve(
                hubs,
                2,
                &[
                    "POST /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.2&port=1",
                    "POST /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.2&port=2",
                ],
            ),
        ];
        let _ = clients.map(|client| responses(hubs, client));
        assert_eq!(hubs.lock().registry().counts().instances, limits::BUDGET_RESERVE_FACTOR);
    });
}

#[test]
fn revoked_token_never_allows_pushes_again() {
    explore_with(HubSettings { require_tokens: true, ..settings() }, |hubs, _| {
        hubs.lock().set_user("ann", None);
        hubs.lock().allow_token("token", "ann", u64::MAX);
        let mut client = Caller::new(&payload::encode("ConnectionSetupRequest", b"{}"));
        let setup = client.take_output();
        client.call(&payload::encode_request("ServiceListRequest", [("accessToken", "token")], b"{}"));
        let (request, own) = (client.take_output(), Arc::clone(hubs));
        let thread = thread::spawn(move || {
            let id = own.with_own_hub(1, |hub| hub.open(Owner::Reactor(0), ("10.0.0.9", 1), Port::Grpc, NOW_MS));
            for bytes in [setup, request] {
                own.with_own_hub(1, |hub| hub.feed(id.expect("room"), &bytes, NOW_MS));
            }
        });
        while hubs.lock().clients().count() == 0 {}
        hubs.lock().end_tokens(Some("ann"));
        thread.join().expect("no panic");
        assert_eq!(hubs.each().map(|hub| hub.requests().grpc).sum::<u64>(), 1);
        assert!(hubs.lock().connections_of("ann").is_empty());
    });
}

#[test]
fn thread_that_waits_for_the_lock_never_gets_damaged_stores() {
    explore(|hubs, _| {
        let id = serve(hubs, 1, &[]).join().expect("no panic");
        let own = Arc::clone(hubs);
        let client = thread::spawn(move || {
            let request = b"POST /nacos/v1/ns/instance?serviceName=s&ip=10.0.0.1&port=1 HTTP/1.1\r\nHost: h\r\n\r\n";
            let work = |hub: &mut Hub| {
                hub.feed(id, request, NOW_MS);
                hub.configs().len()
            };
            catch_unwind(AssertUnwindSafe(|| own.with_own_hub(1, work)))
        });
        let _ = catch_unwind(AssertUnwindSafe(|| {
            let mut hub = hubs.lock();
            hub.configs_mut().put(KEY, Config::default());
            resume_unwind(Box::new("a panic without a message on the terminal"));
        }));
        assert!(!matches!(client.join().expect("it is caught"), Ok(1)), "it has seen the interrupted change");
    });
}
