//! The hub over HTTP/1.1: bytes in, bytes and events out.

use proptest::prelude::*;

use super::routing::grpc;
use super::*;
use crate::configs::Config;

pub(super) fn hub(require_tokens: bool) -> Hub {
    hub_without(Vec::new(), require_tokens)
}

fn hub_without(retired: Vec<(String, String)>, require_tokens: bool) -> Hub {
    let abilities = "{}".to_owned();
    let mut hub = Hub::new(HubSettings {
        digest_key: [7; 16],
        abilities,
        require_tokens,
        application_routes: None,
        udp_push: true,
        retired,
        allowed_origins: Vec::new(),
        is_loopback_only: false,
        context_path: Default::default(),
        shows_traffic: false,
    });
    hub.set_ready(true);
    hub
}

pub(super) fn open(hub: &mut Hub) -> ConnectionId {
    hub.open(Owner::Streams, ("10.0.0.9", 40_000), Port::Main, 1_000).expect("room")
}

pub(super) fn text(hub: &mut Hub, id: ConnectionId) -> String {
    String::from_utf8(std::mem::take(hub.output(id).expect("open"))).expect("text")
}

pub(super) fn exchange(hub: &mut Hub, id: ConnectionId, request: &str) -> String {
    hub.feed(id, request.as_bytes(), 2_000);
    text(hub, id)
}

fn get(path: &str) -> String {
    format!("GET {path} HTTP/1.1\r\nHost: h\r\n\r\n")
}

pub(super) fn post(method: &str, path: &str, form: &str) -> String {
    let length = form.len();
    format!(
        "{method} {path} HTTP/1.1\r\nHost: h\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: {length}\r\n\r\n{form}"
    )
}

pub(super) fn status(response: &str) -> &str {
    response.split(' ').nth(1).unwrap_or("")
}

pub(super) fn body(response: &str) -> &str {
    response.split_once("\r\n\r\n").map_or("", |(_, body)| body)
}

pub(super) const INSTANCE: &str = "/nacos/v1/ns/instance";

#[test]
fn retired_route_is_delegated() {
    let mut hub = hub_without(vec![("POST".to_owned(), INSTANCE.to_owned())], false);
    let id = open(&mut hub);
    let form = "serviceName=orders&ip=10.1.1.1&port=80";
    assert_eq!(exchange(&mut hub, id, &post("POST", INSTANCE, form)), "", "Python responds");
    let events = hub.take_events();
    let [Event::Http(request)] = &events[..] else { panic!("{events:?}") };
    assert_eq!((request.method.as_str(), request.path.as_str(), request.authorized), ("POST", INSTANCE, true));
    let id = open(&mut hub);
    assert_eq!(body(&exchange(&mut hub, id, &post("DELETE", INSTANCE, form))), "ok");
    // A request forwarded by another node was accepted there.
    let served = hub.serve_forwarded(post("POST", INSTANCE, form).as_bytes(), "10.0.0.9", 2_000).expect("served");
    assert_eq!(body(&String::from_utf8(served).expect("text")), "ok");
}

#[test]
fn instance_is_listed_until_it_is_deregistered() {
    let mut hub = hub(false);
    let id = open(&mut hub);
    let form = "serviceName=orders&ip=10.1.1.1&port=80&clusterName=c1";
    assert_eq!(body(&exchange(&mut hub, id, &post("POST", INSTANCE, form))), "ok");
    let listed = exchange(&mut hub, id, &get("/nacos/v1/ns/instance/list?serviceName=orders&clusters=c1"));
    assert!(body(&listed).contains("\"ip\":\"10.1.1.1\",\"port\":80"), "{listed}");
    let other = exchange(&mut hub, id, &get("/nacos/v1/ns/instance/list?serviceName=orders&clusters=c2"));
    assert!(body(&other).contains("\"hosts\":[]"), "the cluster filter applies: {other}");
    assert_eq!(body(&exchange(&mut hub, id, &post("DELETE", INSTANCE, form))), "ok");
    let listed = exchange(&mut hub, id, &get("/nacos/v1/ns/instance/list?serviceName=orders"));
    assert!(body(&listed).contains("\"hosts\":[]"), "{listed}");
    assert!(hub.take_events().is_empty(), "nothing was delegated");
}

#[test]
fn light_beat_of_unknown_instance_requests_registration() {
    let mut hub = hub(false);
    let id = open(&mut hub);
    let beat = "/nacos/v1/ns/instance/beat?serviceName=orders&ip=10.1.1.1&port=80";
    assert!(body(&exchange(&mut hub, id, &post("PUT", beat, ""))).contains("\"code\":20404"));
    let full = "serviceName=orders&beat=%7B%22ip%22%3A%2210.1.1.1%22%2C%22port%22%3A80%7D";
    let response = exchange(&mut hub, id, &post("PUT", "/nacos/v1/ns/instance/beat", full));
    assert!(body(&response).contains("\"code\":10200"), "{response}");
    assert!(body(&exchange(&mut hub, id, &post("PUT", beat, ""))).contains("\"code\":10200"));
}

#[test]
fn list_with_udp_port_subscribes_supported_clients() {
    let mut hub = hub(false);
    let id = open(&mut hub);
    let mut list = |headers: &str| {
        let path = "/nacos/v1/ns/instance/list?serviceName=orders&udpPort=4000";
        let request = format!("GET {path} HTTP/1.1\r\nHost: x\r\n{headers}\r\n");
        assert_eq!(status(&exchange(&mut hub, id, &request)), "200");
        hub.take_events()
    };
    let java = "Client-Version: 1.4.8\r\nUser-Agent: Nacos-Java-Client:v1.4.8\r\n";
    let [Event::UdpSubscribed(event)] = &list(java)[..] else { panic!("the Java client supports UDP pushes") };
    assert_eq!((event.service.as_str(), event.port), ("orders", 4000));
    assert_eq!(list("Client-Version: Nacos-Java-Client:v1.0.0\r\n").len(), 1);
    assert!(list("User-Agent: curl/8.0\r\n").is_empty());
}

#[test]
fn persistent_instance_is_delegated_and_applied() {
    let mut hub = hub(false);
    let id = open(&mut hub);
    let form = "serviceName=pers&ip=10.1.1.4&port=7&ephemeral=false";
    assert_eq!(exchange(&mut hub, id, &post("POST", INSTANCE, form)), "");
    let events = hub.take_events();
    let [Event::Persistent(event)] = events.as_slice() else { panic!("{events:?}") };
    let service = ServiceName::new(&event.namespace, &event.group, &event.service).expect("valid");
    hub.apply_persistent(true, &service, &event.instance, (1, 3_000)).expect("applied");
    hub.reply_http(id, event.call, 200, &[], b"ok");
    assert_eq!(body(&text(&mut hub, id)), "ok");
    let listed = exchange(&mut hub, id, &get("/nacos/v1/ns/instance/list?serviceName=pers"));
    assert!(body(&listed).contains("10.1.1.4#7#DEFAULT#DEFAULT_GROUP@@pers"), "{listed}");
    let conflict = exchange(&mut hub, id, &post("POST", INSTANCE, "serviceName=pers&ip=10.1.1.5&port=7"));
    assert_eq!(status(&conflict), "400");
    assert!(body(&conflict).contains("is persistent service, can't register ephemeral instance."), "{conflict}");
}

#[test]
fn missing_config_is_delegated() {
    let mut hub = hub(false);
    let id = open(&mut hub);
    let path = "/nacos/v1/cs/configs?dataId=a.yaml&group=G";
    assert_eq!(exchange(&mut hub, id, &get(path)), "");
    let events = hub.take_events();
    let [Event::Http(request)] = events.as_slice() else { panic!("{events:?}") };
    hub.reply_http(id, request.call, 404, &[("Content-Type", "text/plain")], b"config data not exist\n");
    assert_eq!(status(&text(&mut hub, id)), "404");
    let config = Config { content: "a: 1".into(), kind: "yaml".into(), ..Config::default() };
    hub.configs_mut().put(("public", "G", "a.yaml"), config);
    let response = exchange(&mut hub, id, &get(path));
    assert!(response.contains("Content-MD5: 270f9e65a80226eccd82c99cdd0dd2fb"), "{response}");
    assert_eq!(body(&response), "a: 1");
}

#[test]
fn listener_without_changes_starts_a_long_poll() {
    let mut hub = hub(false);
    let id = open(&mut hub);
    let listen = |md5: &str| format!("Listening-Configs=a%02G%02{md5}%01");
    let request = |form: &str| {
        post("POST", "/nacos/v1/cs/configs/listener", form)
            .replace("Host: h\r\n", "Host: h\r\nLong-Pulling-Timeout: 30000\r\n")
    };
    assert_eq!(body(&exchange(&mut hub, id, &request(&listen("old")))), "a%02G%01\n");
    assert_eq!(exchange(&mut hub, id, &request(&listen(""))), "");
    let events = hub.take_events();
    let [Event::OutdatedPoll(outdated), Event::LongPoll(poll)] = events.as_slice() else { panic!("{events:?}") };
    assert_eq!(outdated.keys[0].1, "old");
    assert_eq!(poll.hang_ms, 29_500);
    hub.reply_long_poll(id, poll.call, &[poll.keys[0].0.clone()]);
    assert_eq!(body(&text(&mut hub, id)), "a%02G%01\n");
}

#[test]
fn withheld_change_is_hidden_until_release() {
    let mut hub = hub(false);
    let id = open(&mut hub);
    let config = Config { content: "new".into(), ..Config::default() };
    hub.configs_mut().put(("public", "G", "a"), config);
    let request = post("POST", "/nacos/v1/cs/configs/listener", "Listening-Configs=a%02G%02old%01");
    hub.configs_mut().withhold(("public", "G", "a"), 7);
    hub.configs_mut().release(6);
    assert_eq!(body(&exchange(&mut hub, id, &request)), "");
    hub.configs_mut().release(7);
    assert_eq!(body(&exchange(&mut hub, id, &request)), "a%02G%01\n");
}

#[test]
fn half_closed_long_poll_is_closed() {
    let mut hub = hub(false);
    let id = open(&mut hub);
    let listen = post("POST", "/nacos/v1/cs/configs/listener", "Listening-Configs=a%02G%02%01");
    assert_eq!(exchange(&mut hub, id, &listen.replace("Host: h", "Host: h\r\nLong-Pulling-Timeout: 30000")), "");
    assert_eq!(hub.take_events().len(), 1);
    assert!(hub.is_long_polling(id) && !hub.wants_close(id));
    hub.end_of_input(id, 3_000);
    assert!(hub.wants_close(id));
    hub.closed(id, 3_000);
    let events = hub.take_events();
    assert!(matches!(events.as_slice(), [Event::ConnectionClosed(gone)] if *gone == id), "{events:?}");
}

#[test]
fn half_closed_request_still_gets_its_response() {
    let mut hub = hub(false);
    let id = open(&mut hub);
    assert_eq!(exchange(&mut hub, id, &post("POST", "/nacos/v1/cs/configs", "dataId=a&group=G&content=1")), "");
    let events = hub.take_events();
    let [Event::Http(request)] = events.as_slice() else { panic!("{events:?}") };
    hub.end_of_input(id, 3_000);
    assert!(!hub.is_long_polling(id) && !hub.wants_close(id));
    hub.reply_http(id, request.call, 200, &[], b"true");
    assert_eq!(body(&text(&mut hub, id)), "true");
    assert!(hub.wants_close(id));
}

#[test]
fn request_without_valid_token_is_delegated() {
    let mut hub = hub(true);
    let id = open(&mut hub);
    let path = "/nacos/v1/ns/instance/list?serviceName=orders";
    assert_eq!(exchange(&mut hub, id, &get(path).replace("Host: h", "Host: h\r\nUser-Agent: Nacos-Server")), "");
    let events = hub.take_events();
    let [Event::Http(request)] = events.as_slice() else { panic!("{events:?}") };
    assert!(!request.authorized);
    hub.set_user("ann", None);
    hub.proceed(id, request.call, "ann", false, 2_000);
    assert_eq!(status(&text(&mut hub, id)), "200");
    hub.allow_token("good", "ann", 5_000);
    assert_eq!(status(&exchange(&mut hub, id, &get(&format!("{path}&accessToken=good")))), "200");
    let bearer = get(path).replace("Host: h", "Host: h\r\nAuthorization: Bearer good");
    assert_eq!(status(&exchange(&mut hub, id, &bearer)), "200");
    assert_eq!(exchange(&mut hub, id, &get(&format!("{path}&accessToken=bad"))), "");
}

#[test]
fn denied_request_is_delegated_with_the_reason() {
    let mut hub = hub(true);
    hub.configs_mut().put(("dev", "g", "a"), Config::default());
    hub.access_mut().set_role("reader", vec![Grant::read("r", "dev:*:*").expect("a grant")], None);
    hub.set_user("ann", Some(&["reader".into()]));
    hub.allow_token("token", "ann", 5_000);
    let answered = [
        "v1/ns/instance/list?serviceName=orders&namespaceId=dev",
        "v2/ns/instance/list?serviceName=orders&namespaceId=dev",
        "v3/client/ns/instance/list?serviceName=orders&namespaceId=dev",
        "v1/ns/service/list?pageNo=1&pageSize=9&namespaceId=dev",
        "v1/cs/configs?dataId=a&group=g&tenant=dev",
        "v3/client/cs/config?dataId=a&groupName=g&namespaceId=dev",
    ];
    for path in answered {
        let id = open(&mut hub);
        let path = format!("/nacos/{path}&accessToken=token");
        assert_eq!(status(&exchange(&mut hub, id, &get(&path))), "200", "{path}");
        assert_eq!(exchange(&mut hub, id, &get(&path.replace("=dev", "=prod"))), "", "{path}");
        assert_missing(&mut hub, "'r' on prod:");
    }
    for (method, path) in
        [("POST", "v1/ns/instance"), ("DELETE", "v3/client/ns/instance"), ("PUT", "v1/ns/instance/beat")]
    {
        let id = open(&mut hub);
        let form = "serviceName=orders&ip=10.1.1.1&port=80&namespaceId=dev&accessToken=token";
        assert_eq!(exchange(&mut hub, id, &post(method, &format!("/nacos/{path}"), form)), "");
        assert_missing(&mut hub, "'w' on dev:DEFAULT_GROUP:naming/orders");
    }
    assert_eq!(hub.registry().counts().instances, 0);
}

fn assert_missing(hub: &mut Hub, right: &str) {
    let events = hub.take_events();
    let [Event::Http(request)] = events.as_slice() else { panic!("{events:?}") };
    assert_eq!((request.authorized, request.user.as_deref()), (true, Some("ann")));
    assert!(request.denied.as_deref().is_some_and(|denied| denied.contains(right)), "{request:?}");
}

/// Return the error response to a request before the connection setup.
fn error_before_set_up(kind: &str) -> String {
    let mut hub = hub(false);
    let client = Client {
        connection: open(&mut hub),
        connection_id: "1_10.0.0.9_40000".into(),
        is_set_up: false,
        remote_ip: "10.0.0.9".into(),
        remote_port: 40_000,
        declared_ip: Box::default(),
        version: Box::default(),
        app: Box::default(),
        labels: Default::default(),
        last_active_ms: Default::default(),
        first_service: std::sync::OnceLock::new(),
        dubbo_application: std::sync::OnceLock::new(),
        has_asked: false.into(),
        request_app: std::sync::OnceLock::new(),
    };
    let message = crate::grpc::payload::encode(kind, b"{}");
    let outcome = grpc::route(&mut hub.state, &client, 1, &message, Some(Sender::Trusted));
    assert!(matches!(outcome, grpc::Outcome::Response("ErrorResponse")));
    String::from_utf8(hub.state.body.clone()).expect("JSON")
}

#[test]
fn health_check_before_setup_fails_with_code_500() {
    assert!(error_before_set_up("ConfigQueryRequest").contains("\"errorCode\":301"));
    assert!(error_before_set_up("HealthCheckRequest").contains("\"errorCode\":500"));
}

#[test]
fn http_on_the_grpc_port_gets_400() {
    let mut hub = hub(false);
    let id = hub.open(Owner::Streams, ("10.0.0.9", 40_000), Port::Grpc, 1_000).expect("room");
    let response = exchange(&mut hub, id, &get("/"));
    assert_eq!(status(&response), "400");
    assert_eq!(body(&response).len(), 86, "equals Content-Length");
    assert!(hub.wants_close(id));
}

#[test]
fn response_to_another_call_is_dropped() {
    let mut hub = hub(false);
    let id = open(&mut hub);
    exchange(&mut hub, id, &get("/nacos/elsewhere"));
    hub.reply_http(id, 99, 200, &[], b"wrong");
    assert_eq!(text(&mut hub, id), "");
    hub.reply_http(id, 1, 200, &[], b"right");
    assert_eq!(body(&text(&mut hub, id)), "right");
}

#[test]
fn response_in_parts_is_framed_by_http_version() {
    let mut hub = hub(false);
    for (request, head, whole) in [
        (
            get("/nacos/elsewhere"),
            "Transfer-Encoding: chunked\r\n\r\n",
            "3\r\nabc\r\n11\r\n01234567890123456\r\n0\r\n\r\n",
        ),
        (get("/nacos/elsewhere").replace("GET", "HEAD"), "Transfer-Encoding: chunked\r\n\r\n", ""),
        (get("/nacos/elsewhere").replace("1.1", "1.0"), "Connection: close\r\n\r\n", "abc01234567890123456"),
    ] {
        let id = open(&mut hub);
        exchange(&mut hub, id, &request);
        assert!(!hub.begin_http(id, 9, 200, &[]), "wrong call number");
        assert!(hub.begin_http(id, 1, 200, &[("A", "b")]));
        for part in ["abc", "", "01234567890123456"] {
            hub.continue_http(id, 1, Some(part.as_bytes()));
        }
        assert_eq!(hub.continue_http(id, 1, None), hub.output(id).map(|output| output.len()));
        assert_eq!(hub.continue_http(id, 1, None), None, "the response is complete");
        let response = text(&mut hub, id);
        assert!(response.starts_with("HTTP/1.1 200 OK\r\nA: b\r\n"));
        assert_eq!(response.split_once(head).map(|(_, body)| body), Some(whole));
        assert_eq!(hub.wants_close(id), request.contains("1.0"));
    }
}

#[test]
fn next_request_waits_for_the_last_part() {
    let mut hub = hub(false);
    let id = open(&mut hub);
    exchange(&mut hub, id, &[get("/nacos/elsewhere"), get("/nacos/v1/ns/service/list?pageNo=1&pageSize=10")].concat());
    hub.begin_http(id, 1, 200, &[]);
    hub.continue_http(id, 1, Some(b"part"));
    assert!(text(&mut hub, id).ends_with("4\r\npart\r\n"));
    hub.continue_http(id, 1, None);
    let rest = text(&mut hub, id);
    assert_eq!(body(&rest[rest.find("HTTP").expect("an answer")..]), r#"{"count":0,"doms":[]}"#);
    hub.closed(id, 2_000);
    assert_eq!(hub.continue_http(id, 1, None), None);
}

proptest! {
    #[test]
    fn split_input_gives_the_same_responses(cuts in prop::collection::vec(1_usize..40, 1..60)) {
        let requests = [
            post("POST", INSTANCE, "serviceName=orders&ip=10.1.1.1&port=80&metadata=a%3D1"),
            get("/nacos/v1/ns/instance/list?serviceName=orders"),
            post("POST", INSTANCE, "serviceName=orders&ip=10.1.1.1&port=x"),
            get("/nacos/v1/ns/service/list?pageNo=1&pageSize=10"),
        ]
        .concat();
        let mut whole = hub(false);
        let id = open(&mut whole);
        let expected = exchange(&mut whole, id, &requests);
        let mut pieces = hub(false);
        let id = open(&mut pieces);
        let mut rest = requests.as_bytes();
        for cut in cuts.iter().cycle() {
            if rest.is_empty() {
                break;
            }
            let (piece, left) = rest.split_at((*cut).min(rest.len()));
            pieces.feed(id, piece, 2_000);
            rest = left;
        }
        prop_assert_eq!(text(&mut pieces, id), expected);
    }

    #[test]
    fn random_bytes_never_panic(bytes in prop::collection::vec(any::<u8>(), 0..2000), grpc in any::<bool>()) {
        let mut hub = hub(false);
        let id = hub.open(Owner::Streams, ("10.0.0.9", 1), if grpc { Port::Grpc } else { Port::Main }, 0).expect("room");
        let preface: &[u8] = if grpc { b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" } else { b"" };
        hub.feed(id, preface, 1);
        for piece in bytes.chunks(97) {
            hub.feed(id, piece, 1);
        }
        hub.end_of_input(id, 2);
        hub.closed(id, 2);
        prop_assert_eq!(hub.connection_count(), 0);
    }
}

#[test]
fn head_response_equals_get_without_the_body() {
    let mut hub = hub(false);
    let id = open(&mut hub);
    let list = "/nacos/v1/ns/instance/list?serviceName=orders";
    let got = exchange(&mut hub, id, &get(list));
    let headed = exchange(&mut hub, id, &get(list).replace("GET", "HEAD"));
    assert_eq!(headed, got.replace(body(&got), ""));
    assert!(headed.contains(&format!("Content-Length: {}", body(&got).len())));
}

#[test]
fn path_is_normalized_before_routing_and_permissions() {
    let list = "//nacos/v1/ns//instance/li%73t/?serviceName=orders";
    let mut open_hub = hub(false);
    let id = open(&mut open_hub);
    assert_eq!(status(&exchange(&mut open_hub, id, &get(list))), "200");
    let mut guarded = hub(true);
    guarded.set_user("ann", Some(&[]));
    guarded.allow_token("token", "ann", 5_000);
    let id = open(&mut guarded);
    assert_eq!(exchange(&mut guarded, id, &get(&format!("{list}&accessToken=token"))), "");
    let events = guarded.take_events();
    let [Event::Http(request)] = &events[..] else { panic!("{events:?}") };
    assert_eq!(request.path, "/nacos/v1/ns/instance/list");
    assert!(request.denied.as_ref().is_some_and(|denied| denied.contains("naming/orders")), "{request:?}");
}

#[test]
fn change_from_another_site_gets_403() {
    let mut hub = hub(false);
    let id = open(&mut hub);
    let register = post("POST", INSTANCE, "serviceName=orders&ip=10.1.1.1&port=80");
    for header in ["Origin: http://192.0.2.5", "Sec-Fetch-Site: cross-site"] {
        let response = exchange(&mut hub, id, &register.replace("Host: h", &format!("Host: h\r\n{header}")));
        assert_eq!(status(&response), "403", "{response}");
        assert!(response.contains("--allowed-origins"), "{response}");
    }
    assert_eq!((hub.registry().counts().instances, hub.take_events().len()), (0, 0));
    let own = register.replace("Host: h", "Host: h\r\nOrigin: http://h");
    assert_eq!(body(&exchange(&mut hub, id, &own)), "ok");
}

#[test]
fn change_with_invalid_parameter_name_gets_400() {
    let mut hub = hub(false);
    let id = open(&mut hub);
    let form = "serviceName=orders&ip=10.1.1.1&port=80&metadata=x&y\n z=1";
    let response = exchange(&mut hub, id, &post("POST", INSTANCE, form));
    assert_eq!(status(&response), "400");
    assert!(body(&response).contains("not encoded") && body(&response).contains("y\\n z"), "{response}");
    assert_eq!(status(&exchange(&mut hub, id, &get("/nacos/v1/ns/instance/list?serviceName=orders&a%20b=1"))), "200");
}

#[test]
fn inactivity_starts_with_the_response() {
    let mut hub = hub(false);
    let id = open(&mut hub);
    assert_eq!(exchange(&mut hub, id, &get("/nacos/unknown")), "");
    assert_eq!(hub.close_quiet_connections(100_000, 90_000), 0, "it waits for its response");
    hub.reply_http(id, 1, 200, &[], b"");
    assert_eq!(hub.close_quiet_connections(189_999, 90_000), 0);
    assert_eq!(hub.close_quiet_connections(190_000, 90_000), 1);
}
