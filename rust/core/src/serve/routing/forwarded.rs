//! Forwarding of requests for instance addresses that another node owns. They are forwarded as HTTP requests with all
//! parameters in a form, and the complete response is returned.

use memchr::memmem;
use percent_encoding::{NON_ALPHANUMERIC, percent_encode};

use super::http::{self, AGENT_PARAMETER, Call, OPERATOR_PARAMETER, Outcome};
use crate::http1::{Http1, Refusal, Step};
use crate::limits;
use crate::serve::event::{Event, ForwardRequired};
use crate::serve::rights::Sender;
use crate::serve::{CallId, ConnectionId, Hub, State};

/// Parameters with credentials. The receiving node has checked them, so they are not forwarded.
const CREDENTIALS: [&str; 4] = ["accessToken", "Authorization", "username", "password"];
const LENGTH_LINE: &[u8] = b"\r\nContent-Length: ";

/// Reason for rejecting a forwarded request or its response.
#[derive(Debug, thiserror::Error)]
pub enum ForwardError {
    #[error("forwarded request is malformed: {0}")]
    Refused(#[from] Refusal),
    #[error("a forwarded request must be one complete HTTP request of at most {} bytes", limits::FORWARDED_BYTES_MAX)]
    Length,
    #[error("only HTTP registrations, beats and deregistrations of ephemeral instances can be forwarded")]
    Kind,
    #[error("the response to a forwarded request is not a valid HTTP response of a node")]
    Response,
}

/// Push a `ForwardRequired` event and return true if another node owns the address. Return false if this node must
/// handle the request.
pub(crate) fn forward_to_owner(state: &mut State, call: &Call<'_>, ip: &str, port: u16) -> bool {
    // Spaces around an ip are not a part of the address, whichever API the request used.
    let Some(node_id) = state.stores.registry.responsible(ip.trim(), port) else { return false };
    if call.is_local {
        return false;
    }
    let Some(request) = encode(call) else { return false };
    state.events.push(Event::ForwardRequired(ForwardRequired {
        connection: call.connection,
        call: call.call,
        node_id: node_id.to_owned(),
        request,
        remote_ip: call.remote_ip.to_owned(),
    }));
    true
}

/// Serialize the request for the owner. Return `None` if it is too long to forward.
fn encode(call: &Call<'_>) -> Option<Vec<u8>> {
    let mut form = String::new();
    // The owner gets the namespace and group that were authorized. Version 0.1 knows only these names for them.
    let scope = [
        ("namespaceId", call.naming_namespace()),
        ("groupName", call.naming_group()),
        (OPERATOR_PARAMETER, call.operator().and(call.sender.name()).unwrap_or_default()),
        (AGENT_PARAMETER, call.request.header("user-agent").unwrap_or_default()),
    ];
    let is_passed_on = |name: &str| !CREDENTIALS.contains(&name) && scope.iter().all(|(own, _)| *own != name);
    let others = call.parameters.iter().filter(|(name, _)| is_passed_on(name));
    for (name, value) in scope.into_iter().filter(|(_, value)| !value.is_empty()).chain(others) {
        if !form.is_empty() {
            form.push('&');
        }
        form.extend(percent_encode(name.as_bytes(), NON_ALPHANUMERIC));
        form.push('=');
        form.extend(percent_encode(value.as_bytes(), NON_ALPHANUMERIC));
        if form.len() > limits::FORWARDED_BYTES_MAX {
            return None;
        }
    }
    let (method, path, length) = (call.request.method, call.request.path, form.len());
    let request = format!(
        "{method} {path} HTTP/1.1\r\nHost: node\r\nContent-Type: application/x-www-form-urlencoded\r\n\
         Content-Length: {length}\r\n\r\n{form}"
    );
    (request.len() <= limits::FORWARDED_BYTES_MAX).then(|| request.into_bytes())
}

impl Hub {
    /// Handle a request that another node has authorized and forwarded, whichever node owns its address. Return the
    /// complete HTTP response for `reply_raw`.
    ///
    /// # Errors
    /// The request is not one that nodes forward. Nothing has changed then.
    pub fn serve_forwarded(&mut self, request: &[u8], remote_ip: &str, now_ms: u64) -> Result<Vec<u8>, ForwardError> {
        if request.len() > limits::FORWARDED_BYTES_MAX {
            return Err(ForwardError::Length);
        }
        let (mut engine, mut response) = (Http1::new(), Vec::new());
        engine.feed(request);
        match engine.poll(&mut response) {
            Step::Ready if engine.is_last() => {}
            Step::Ready | Step::NeedMore => return Err(ForwardError::Length),
            Step::Refused(refusal) => return Err(refusal.into()),
        }
        let state = &mut self.state;
        state.now_ms = now_ms;
        state.body.clear();
        let head = {
            let request = engine.request();
            let parameters = request.params().map_err(|_| ForwardError::Kind)?;
            // No connection has the id 0, so nothing can respond to this call later.
            let (connection, call, sender, is_local) = (0, 0, Sender::Trusted, true);
            let call =
                Call { connection, call, remote_ip, request: &request, parameters: &parameters, sender, is_local };
            let events_count = state.events.len();
            let outcome = http::route_instance_request(state, &call).ok_or(ForwardError::Kind)?;
            let Outcome::Response(head) = outcome else {
                state.events.truncate(events_count);
                return Err(ForwardError::Kind);
            };
            head
        };
        engine.respond_raw(&mut response, head.as_bytes(), &[&state.body]);
        Ok(response)
    }

    /// Handle a request on this node although another node owns its address, for example if that node is unreachable.
    pub fn handle_locally(&mut self, id: ConnectionId, call: CallId, now_ms: u64) {
        self.state.now_ms = now_ms;
        self.with(id, |connection, state| connection.handle_locally(state, call));
    }

    /// Send the response that `serve_forwarded` returned on another node to the client.
    ///
    /// # Errors
    /// The response is malformed. The client is still waiting.
    pub fn reply_raw(&mut self, id: ConnectionId, call: CallId, response: &[u8]) -> Result<(), ForwardError> {
        let (head, body) = split(response).ok_or(ForwardError::Response)?;
        self.with(id, |connection, state| connection.reply_raw(state, call, head, body));
        Ok(())
    }
}

/// Split a response of a node into head and body. Content-Length is the last line of the head. It is removed because
/// the client's connection adds its own framing headers.
fn split(response: &[u8]) -> Option<(&[u8], &[u8])> {
    let end = memmem::find(response, b"\r\n\r\n")?;
    let body = &response[end + 4..];
    let head = &response[..end];
    let length_at = memmem::rfind(head, LENGTH_LINE)?;
    let (head, length) = (&response[..length_at + 2], &head[length_at + LENGTH_LINE.len()..]);
    let is_whole = length == itoa::Buffer::new().format(body.len()).as_bytes();
    (is_whole && is_head(std::str::from_utf8(head).ok()?)).then_some((head, body))
}

/// Return whether `head` is a status line with headers that do not affect framing.
fn is_head(head: &str) -> bool {
    let Some(lines) = head.strip_suffix("\r\n") else { return false };
    let mut lines = lines.split("\r\n");
    let is_status = |line: &str| {
        let code = line.strip_prefix("HTTP/1.1 ").and_then(|rest| rest.split_once(' ')).map(|(code, _)| code);
        let code = code.filter(|code| code.len() == 3).and_then(|code| code.parse::<u16>().ok());
        code.is_some_and(|code| (200..600).contains(&code) && !matches!(code, 204 | 304))
    };
    let is_header = |line: &str| {
        line.split_once(": ").is_some_and(|(name, _)| {
            let framing = ["content-length", "transfer-encoding", "connection"];
            let is_name = !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
            is_name && !framing.iter().any(|other| name.eq_ignore_ascii_case(other))
        })
    };
    let has_control = |line: &str| line.bytes().any(|byte| byte.is_ascii_control());
    lines.next().is_some_and(|line| is_status(line) && !has_control(line))
        && lines.all(|line| is_header(line) && !has_control(line))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::registry::KeyParts;
    use crate::serve::tests::{INSTANCE, body, exchange, hub, open, post, status, text};
    use proptest::prelude::*;

    const BEAT: &str = "/nacos/v1/ns/instance/beat";
    const V3: &str = "/nacos/v3/client/ns/instance";
    const ADMIN: &str = "/nacos/v3/admin/ns/instance";
    const SERVICE: KeyParts<'_> = ("public", "DEFAULT_GROUP", "orders");

    /// The hubs of the nodes a and b, and an address (as parameters) that b owns.
    fn pair() -> (Hub, Hub, String) {
        let [a, b] = ["a", "b"].map(|id| {
            let mut hub = hub(false);
            hub.registry_mut().set_members(id, ["a", "b"]);
            hub
        });
        let port = (1..).find(|port| !a.registry().is_responsible("10.1.1.1", *port)).expect("half of them");
        assert!(b.registry().is_responsible("10.1.1.1", port));
        (a, b, format!("serviceName=orders&ip=10.1.1.1&port={port}"))
    }

    fn take_forward_event(hub: &mut Hub) -> ForwardRequired {
        match hub.take_events().pop() {
            Some(Event::ForwardRequired(event)) => event,
            other => panic!("{other:?}"),
        }
    }

    /// Send a request to a, let b serve it, and check that the client gets the same response as from b.
    fn through(a: &mut Hub, b: &mut Hub, request: &str) -> String {
        let id = open(a);
        assert_eq!(exchange(a, id, request), "", "waits for the owner: {request}");
        let event = take_forward_event(a);
        assert_eq!((event.connection, event.node_id.as_str(), event.remote_ip.as_str()), (id, "b", "10.0.0.9"));
        let response = b.serve_forwarded(&event.request, &event.remote_ip, 2_000).expect("served");
        assert!(b.take_events().is_empty());
        a.reply_raw(id, event.call, &response).expect("an answer");
        let response = text(a, id);
        let there = open(b);
        assert_eq!(exchange(b, there, request), response);
        response
    }

    fn count(hub: &Hub) -> usize {
        hub.registry().counts().instances
    }

    #[test]
    fn instance_requests_are_served_by_the_owner() {
        let (mut a, mut b, address) = pair();
        let light = post("PUT", &format!("{BEAT}?{address}"), "");
        assert!(body(&through(&mut a, &mut b, &light)).contains("20404"));
        assert!(
            body(&through(&mut a, &mut b, &post("POST", V3, &format!("{address}&heartBeat=true")))).contains("21003")
        );
        for (path, ok) in [(INSTANCE, "ok"), (V3, r#"{"code":0,"message":"success","data":"ok"}"#), (ADMIN, "success")]
        {
            assert!(body(&through(&mut a, &mut b, &post("POST", path, &address))).contains(ok));
            assert_eq!((count(&a), count(&b)), (0, 1), "{path}");
            assert!(body(&through(&mut a, &mut b, &light)).contains("10200"));
            assert!(body(&through(&mut a, &mut b, &post("DELETE", path, &address))).contains(ok));
            assert_eq!(count(&b), 0, "{path}");
        }
        let (_, port) = address.rsplit_once('=').expect("the port");
        let full = format!("serviceName=orders&beat=%7B%22ip%22%3A%2210.1.1.1%22%2C%22port%22%3A{port}%7D");
        assert!(body(&through(&mut a, &mut b, &post("PUT", BEAT, &full))).contains("10200"));
        assert_eq!((count(&a), count(&b)), (0, 1));
        let wrong = full.replace("%7D", "%2C%22weight%22%3A-1%7D").replace("orders", "others");
        assert_eq!(status(&through(&mut a, &mut b, &post("PUT", BEAT, &wrong))), "400");
    }

    #[test]
    fn invalid_persistent_and_own_requests_are_not_forwarded() {
        let (mut a, _, address) = pair();
        let id = open(&mut a);
        for (method, path, more) in [
            ("POST", INSTANCE, "&weight=x"),
            ("POST", V3, "&clusterName=a%2Cb"),
            ("POST", V3, "&metadata=%7Bbad"),
            ("PUT", BEAT, "&beat=%7B"),
            ("DELETE", INSTANCE, "&namespaceId=a%2Fb"),
        ] {
            assert_eq!(
                status(&exchange(&mut a, id, &post(method, path, &format!("{address}{more}")))),
                "400",
                "{path} {more}"
            );
        }
        assert!(a.take_events().is_empty());
        assert_eq!(exchange(&mut a, id, &post("POST", INSTANCE, &format!("{address}&ephemeral=false"))), "");
        assert!(matches!(a.take_events().as_slice(), [Event::Persistent(_)]));
        let id = open(&mut a);
        let port = (1..).find(|port| a.registry().is_responsible("10.1.1.1", *port)).expect("half of them");
        let ours = format!("serviceName=orders&ip=10.1.1.1&port={port}");
        assert_eq!(body(&exchange(&mut a, id, &post("POST", INSTANCE, &ours))), "ok");
    }

    #[test]
    fn pending_forward_can_be_handled_locally() {
        let (mut a, _, address) = pair();
        let id = open(&mut a);
        let register = post("POST", INSTANCE, &address);
        assert_eq!(exchange(&mut a, id, &format!("{register}{}", post("PUT", BEAT, &address))), "");
        let event = take_forward_event(&mut a);
        a.handle_locally(id, event.call + 1, 2_000);
        assert_eq!(text(&mut a, id), "", "wrong call number");
        a.handle_locally(id, event.call, 2_000);
        assert_eq!(body(&text(&mut a, id)), "ok");
        assert_eq!(count(&a), 1);
        let event = take_forward_event(&mut a);
        a.handle_locally(id, event.call, 2_000);
        assert!(body(&text(&mut a, id)).contains("10200"));
        a.handle_locally(id, event.call, 2_000);
        assert!(a.take_events().is_empty() && text(&mut a, id).is_empty(), "already answered");
    }

    #[test]
    fn forwarding_normalizes_address_and_parameters() {
        let (mut a, mut b, address) = pair();
        let spaced = address.replace("10.1.1.1", "+10.1.1.1+");
        assert_eq!(body(&through(&mut a, &mut b, &post("POST", INSTANCE, &spaced))), "ok");
        let (query, form) = (format!("{INSTANCE}?ip=10.1.1.1"), address.replace("10.1.1.1", "10.9.9.9"));
        assert_eq!(body(&through(&mut a, &mut b, &post("DELETE", &query, &form))), "ok");
        assert_eq!(count(&b), 0, "the query takes precedence over the form");
        let more = format!("{address}&metadata=%7B%22k%26%3D%22%3A%22v+%2B%C3%A9%22%7D&groupName=g");
        through(&mut a, &mut b, &post("POST", INSTANCE, &more));
        let listed = |hub: &mut Hub| {
            let id = open(hub);
            exchange(hub, id, "GET /nacos/v1/ns/instance/list?serviceName=g%40%40orders HTTP/1.1\r\nHost: h\r\n\r\n")
        };
        assert!(listed(&mut b).contains(r#""k&=":"v +é""#), "{}", listed(&mut b));
    }

    #[test]
    fn forwarded_request_contains_no_credentials() {
        let (mut a, mut b, address) = (hub(true), hub(true), pair().2);
        a.registry_mut().set_members("a", ["b"]);
        a.set_user("ann", None);
        a.allow_token("good", "ann", 5_000);
        let id = open(&mut a);
        assert_eq!(exchange(&mut a, id, &post("POST", INSTANCE, &address)), "");
        let events = a.take_events();
        let [Event::Http(request)] = events.as_slice() else { panic!("{events:?}") };
        a.proceed(id, request.call, "ann", false, 2_000);
        assert_eq!(take_forward_event(&mut a).node_id, "b");
        let id = open(&mut a);
        let secrets = "accessToken=good&Authorization=Bearer+good&username=nacos&password=secret";
        assert_eq!(exchange(&mut a, id, &post("POST", INSTANCE, &format!("{secrets}&{address}"))), "");
        let event = take_forward_event(&mut a);
        let sent = String::from_utf8(event.request.clone()).expect("text");
        assert!(["good", "nacos&", "secret"].iter().all(|text| !sent.contains(text)), "{sent}");
        assert_eq!(body(&text_of(b.serve_forwarded(&event.request, "10.0.0.9", 2_000))), "ok");
        assert_eq!(count(&b), 1);
    }

    #[test]
    fn oversized_request_is_handled_locally() {
        let (mut a, _, address) = pair();
        let id = open(&mut a);
        for (pad, is_local) in [(30_000, false), (limits::FORWARDED_BYTES_MAX, true)] {
            let response = exchange(&mut a, id, &post("POST", INSTANCE, &format!("{address}&pad={}", "x".repeat(pad))));
            assert_eq!(body(&response) == "ok", is_local);
            a.take_events().iter().for_each(|_| a.handle_locally(id, 1, 2_000));
            text(&mut a, id);
        }
    }

    fn text_of(response: Result<Vec<u8>, ForwardError>) -> String {
        String::from_utf8(response.expect("served")).expect("text")
    }

    #[test]
    fn only_complete_instance_requests_are_served() {
        let mut hub = hub(false);
        let address = "serviceName=orders&ip=10.1.1.1&port=80";
        let good = post("POST", INSTANCE, address);
        let list = good.replace("POST /nacos/v1/ns/instance", "GET /nacos/v1/ns/instance/list");
        let config = post("POST", "/nacos/v1/cs/configs", "dataId=a&group=b&content=c");
        for bad in [
            String::new(),
            "nonsense\r\n\r\n".to_owned(),
            good[..good.len() - 1].to_owned(),
            format!("{good}\r\n"),
            format!("{good}{good}"),
            format!("{good}&{}", "x".repeat(limits::FORWARDED_BYTES_MAX)),
            list,
            config,
            good.replace("/v1/", "/v4/"),
            good.replace("ip=", "i%zz="),
            post("PUT", INSTANCE, address),
            post("POST", INSTANCE, &format!("{address}&ephemeral=false")),
            post("DELETE", V3, &format!("{address}&ephemeral=false")),
        ] {
            assert!(hub.serve_forwarded(bad.as_bytes(), "10.0.0.9", 2_000).is_err(), "{bad}");
        }
        assert!(hub.take_events().is_empty());
        assert_eq!((count(&hub), hub.registry().service_digest(SERVICE)), (0, None));
        hub.registry_mut().set_members("a", ["b", "c", "d", "e", "f", "g", "h"]);
        assert_eq!(body(&text_of(hub.serve_forwarded(good.as_bytes(), "10.0.0.9", 2_000))), "ok");
        assert_eq!((count(&hub), hub.take_events().len()), (1, 0), "served although another node owns it");
        let wrong = post("POST", INSTANCE, &format!("{address}&weight=x"));
        assert_eq!(status(&text_of(hub.serve_forwarded(wrong.as_bytes(), "10.0.0.9", 2_000))), "400");
    }

    #[test]
    fn malformed_response_of_a_node_is_rejected() {
        let (mut a, mut b, address) = pair();
        let id = open(&mut a);
        assert_eq!(exchange(&mut a, id, &post("POST", INSTANCE, &address)), "");
        let event = take_forward_event(&mut a);
        let good = text_of(b.serve_forwarded(&event.request, "10.0.0.9", 2_000));
        for bad in [
            String::new(),
            good.replace("HTTP/1.1 200", "HTTP/1.1 2000"),
            good.replace("HTTP/1.1 200", "HTTP/1.1 204"),
            good.replace("HTTP/1.1 ", "ICY "),
            good.replace("Length: 2", "Length: 3"),
            good.replace("Length: 2", "Length: +2"),
            format!("{good}more"),
            good[..good.len() - 1].to_owned(),
            good.replace("Pragma: ", "Transfer-Encoding: "),
            good.replace("Pragma: ", "connection: "),
            good.replace("Pragma: ", "Pragma : "),
            good.replace("Pragma: ", "Pragma: \n"),
            good.replace("Content-Length", "Content-Longth"),
        ] {
            assert_ne!(bad, good);
            assert!(a.reply_raw(id, event.call, bad.as_bytes()).is_err(), "{bad}");
        }
        assert_eq!(text(&mut a, id), "", "the client is still waiting");
        a.reply_raw(id, event.call + 1, good.as_bytes()).expect("a response to no call");
        assert_eq!(text(&mut a, id), "");
        a.reply_raw(id, event.call, good.as_bytes()).expect("an answer");
        let response = text(&mut a, id);
        let (date, rest) = response.split_once("Date: ").expect("a date").1.split_once("\r\n").expect("a line");
        assert_eq!(date.len(), "Sun, 06 Nov 1994 08:49:37 GMT".len());
        assert_eq!(good.rsplit_once("\r\n\r\n").expect("a body").1, rest.rsplit_once("\r\n\r\n").expect("a body").1);
        assert_eq!(response.replace(&format!("Date: {date}\r\n"), ""), good);
    }

    #[test]
    fn forwarded_response_honors_connection_close() {
        let (mut a, mut b, address) = pair();
        let id = open(&mut a);
        let request = post("POST", INSTANCE, &address).replace("Host: h", "Host: h\r\nConnection: close");
        assert_eq!(exchange(&mut a, id, &request), "");
        let event = take_forward_event(&mut a);
        let response = b.serve_forwarded(&event.request, "10.0.0.9", 2_000).expect("served");
        a.reply_raw(id, event.call, &response).expect("an answer");
        assert!(text(&mut a, id).contains("\r\nConnection: close\r\n") && a.wants_close(id));
    }

    proptest! {
        #[test]
        fn random_forwarded_bytes_change_nothing(bytes in prop::collection::vec(any::<u8>(), 0..300), cut in 0_usize..200) {
            let good = post("POST", INSTANCE, "serviceName=orders&ip=10.1.1.1&port=80");
            let mut hub = hub(false);
            let mut request = good.as_bytes()[..cut.min(good.len() - 1)].to_vec();
            request.extend(bytes);
            let is_served = hub.serve_forwarded(&request, "10.0.0.9", 2_000).is_ok();
            prop_assert!(is_served || count(&hub) == 0);
            prop_assert!(hub.reply_raw(1, 1, &request).is_err());
        }
    }
}
