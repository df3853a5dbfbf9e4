//! Faults in answers, for tests of clients. A hub with `HubSettings::shows_traffic` also shows every request and push to
//! Python first.

use memchr::memmem;

use super::connection::Connection;
use crate::registry::KeyParts;
use crate::serve::event::{Event, Push};
use crate::serve::{CallId, ConnectionId, Hub};

const JSON_MD5: &[u8] = b"\"md5\":\"";

/// How to damage the answer to one request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Damage {
    /// Close the connection in the middle of the answer.
    Cut,
    /// Replace the md5 of the config by zeros.
    Md5,
}

/// The requests whose answers are to be damaged.
#[derive(Debug, Default)]
pub(crate) struct Damages {
    wanted: Vec<(ConnectionId, CallId, Damage)>,
    /// The current output ends with the answer of a gRPC call that is to be cut.
    is_cut: bool,
}

impl Damages {
    fn take(&mut self, is_meant: impl Fn(ConnectionId, CallId) -> bool) -> Option<Damage> {
        let position = self.wanted.iter().position(|(connection, call, _)| is_meant(*connection, *call))?;
        Some(self.wanted.swap_remove(position).2)
    }

    /// Return the JSON body of a gRPC answer with a wrong md5, if it is to have one.
    pub fn damaged_body(&mut self, connection: ConnectionId, call: CallId, body: &[u8]) -> Option<Vec<u8>> {
        match self.take(|id, number| (id, number) == (connection, call))? {
            Damage::Cut => {
                self.is_cut = true;
                None
            }
            Damage::Md5 => {
                let mut body = body.to_vec();
                clear_md5(&mut body, JSON_MD5);
                Some(body)
            }
        }
    }

    pub fn forget(&mut self, connection: ConnectionId) {
        self.wanted.retain(|(id, ..)| *id != connection);
    }
}

impl Connection {
    /// Damage the answer that begins at `start` of the output, if it is to be damaged.
    pub fn damage_output(&mut self, start: usize, damages: &mut Damages) {
        let id = self.id;
        let Some(damage) = (if std::mem::take(&mut damages.is_cut) {
            Some(Damage::Cut)
        } else if !self.is_grpc() && self.plain_output().len() > start {
            // An HTTP connection answers one request at a time.
            damages.take(|connection, _| connection == id)
        } else {
            None
        }) else {
            return;
        };
        let output = self.plain_output();
        let answer = output.get_mut(start..).unwrap_or_default();
        let head_len = memmem::find(answer, b"\r\n\r\n").map_or(0, |end| end + 4);
        match damage {
            Damage::Cut => {
                // Keep the head, so that clients wait for the rest of the body.
                let whole = if head_len < answer.len() { head_len } else { 0 };
                let kept = start + whole + (answer.len() - whole) / 2;
                output.truncate(kept);
                self.close_after_output();
            }
            Damage::Md5 => {
                let (head, body) = answer.split_at_mut(head_len);
                if !clear_md5(head, b"Content-MD5: ") {
                    clear_md5(body, JSON_MD5);
                }
            }
        }
    }
}

/// Replace the md5 after `name` by zeros. Return false if there is none.
fn clear_md5(text: &mut [u8], name: &[u8]) -> bool {
    const DIGITS: usize = 32;
    let digits = memmem::find(text, name).and_then(|at| text.get_mut(at + name.len()..at + name.len() + DIGITS));
    digits.map(|digits| digits.fill(b'0')).is_some()
}

impl Hub {
    /// Route a request that Python has seen.
    pub fn route_shown(&mut self, id: ConnectionId, call: CallId, now_ms: u64) {
        self.proceed_from(id, call, None, now_ms);
    }

    /// Damage the answer to a request that Python has seen and that is not routed yet.
    pub fn damage_answer(&mut self, id: ConnectionId, call: CallId, damage: Damage) {
        if self.owner(id).is_some() {
            let wanted = &mut self.state.damages.wanted;
            wanted.retain(|(connection, number, _)| (*connection, *number) != (id, call));
            wanted.push((id, call, damage));
        }
    }

    /// Close a connection at once and discard its output.
    pub fn abort(&mut self, id: ConnectionId) {
        self.with(id, |connection, _| connection.abort());
    }

    /// Send a push that Python has seen.
    pub fn send_shown(&mut self, id: ConnectionId, kind: &str, body: &[u8]) {
        self.with(id, |connection, state| connection.push(state, kind, body));
    }

    /// Show a push to Python instead of sending it. Return false if the connection is closed.
    pub(crate) fn show_push(
        &mut self,
        id: ConnectionId,
        request_id: u64,
        kind: &str,
        key: Option<KeyParts<'_>>,
        body: &[u8],
    ) -> bool {
        let is_open = self.owner(id).is_some();
        if is_open {
            self.state.events.push(Event::PushShown(Push {
                connection: id,
                request_id,
                kind: kind.to_owned(),
                key: key.map(|(namespace, group, name)| (namespace.to_owned(), group.to_owned(), name.to_owned())),
                body: body.to_vec(),
            }));
        }
        is_open
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::configs::Config;
    use crate::grpc::payload;
    use crate::grpc::tests::caller::Caller;
    use crate::serve::tests::{INSTANCE, body, exchange, hub, open, post, status, text};

    const FORM: &str = "serviceName=orders&ip=10.1.1.1&port=80";
    const CONFIG: &str = "GET /nacos/v1/cs/configs?dataId=a&group=G HTTP/1.1\r\nHost: h\r\n\r\n";
    const MD5: &str = "c4ca4238a0b923820dcc509a6f75849b";

    fn watched_hub(require_tokens: bool) -> Hub {
        let mut hub = hub(require_tokens);
        hub.state.shows_traffic = true;
        hub.configs_mut().put(("public", "G", "a"), Config { content: "1".into(), ..Config::default() });
        hub
    }

    /// Return connection, call, and the path or type of the only event, which shows a request.
    fn shown(hub: &mut Hub) -> (ConnectionId, CallId, String) {
        let events = hub.take_events();
        let [Event::RequestShown(request)] = events.as_slice() else { panic!("{events:?}") };
        match &**request {
            Event::Http(request) => (request.connection, request.call, request.path.clone()),
            Event::Grpc(request) => (request.connection, request.call, request.kind.clone()),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn pipelined_requests_are_shown_one_after_the_other() {
        let mut hub = watched_hub(false);
        let id = open(&mut hub);
        assert_eq!(exchange(&mut hub, id, &format!("{}{CONFIG}", post("POST", INSTANCE, FORM))), "");
        assert_eq!((hub.registry().counts().instances, hub.requests().http), (0, 0));
        let (_, call, path) = shown(&mut hub);
        assert_eq!(path, INSTANCE);
        hub.route_shown(id, call + 1, 2_000);
        assert_eq!(text(&mut hub, id), "", "wrong call number");
        hub.route_shown(id, call, 2_000);
        assert_eq!(body(&text(&mut hub, id)), "ok");
        let (_, call, path) = shown(&mut hub);
        assert_eq!(path, "/nacos/v1/cs/configs");
        hub.reply_http(id, call, 500, &[], b"a fault");
        assert_eq!(status(&text(&mut hub, id)), "500");
        assert_eq!((hub.registry().counts().instances, hub.take_events().len()), (1, 0));
    }

    #[test]
    fn shown_request_is_still_checked() {
        let mut hub = watched_hub(true);
        let register = post("POST", INSTANCE, FORM);
        for (request, expected) in [
            (register.replace("Host: h", "Host: h\r\nOrigin: http://192.0.2.5"), "403"),
            (register.replace("ip=", "i%z="), "400"),
        ] {
            let id = open(&mut hub);
            assert_eq!(exchange(&mut hub, id, &request), "");
            let (_, call, _) = shown(&mut hub);
            hub.route_shown(id, call, 2_000);
            assert_eq!(status(&text(&mut hub, id)), expected);
        }
        let id = open(&mut hub);
        exchange(&mut hub, id, &register);
        let (_, call, _) = shown(&mut hub);
        hub.route_shown(id, call, 2_000);
        let events = hub.take_events();
        let [Event::Http(request)] = events.as_slice() else { panic!("{events:?}") };
        assert!(!request.authorized, "Python authenticates the sender");
        assert_eq!(hub.registry().counts().instances, 0);
    }

    #[test]
    fn long_poll_starts_after_it_was_shown() {
        let mut hub = watched_hub(false);
        let id = open(&mut hub);
        let listen = post("POST", "/nacos/v1/cs/configs/listener", &format!("Listening-Configs=a%02G%02{MD5}%01"));
        exchange(&mut hub, id, &listen.replace("Host: h", "Host: h\r\nLong-Pulling-Timeout: 30000"));
        let (_, call, _) = shown(&mut hub);
        assert!(!hub.is_long_polling(id));
        hub.route_shown(id, call, 2_000);
        assert!(hub.is_long_polling(id) && matches!(hub.take_events().as_slice(), [Event::LongPoll(_)]));
    }

    #[test]
    fn request_of_a_closed_connection_is_dropped() {
        let mut hub = watched_hub(false);
        let id = open(&mut hub);
        exchange(&mut hub, id, &post("POST", INSTANCE, FORM));
        let (_, call, _) = shown(&mut hub);
        hub.damage_answer(id, call, Damage::Cut);
        hub.closed(id, 2_000);
        hub.route_shown(id, call, 2_000);
        hub.damage_answer(id, call, Damage::Cut);
        assert_eq!((hub.registry().counts().instances, hub.state.damages.wanted.len()), (0, 0));
    }

    #[test]
    fn damaged_http_answer_is_cut_or_has_a_wrong_md5() {
        let mut hub = watched_hub(false);
        for (request, damage) in [
            (CONFIG.to_owned(), Damage::Md5),
            (CONFIG.replace("v1/cs/configs", "v3/client/cs/config").replace("group", "groupName"), Damage::Md5),
            (post("POST", INSTANCE, FORM), Damage::Cut),
        ] {
            let id = open(&mut hub);
            let mut answer = |damage: Option<Damage>| {
                exchange(&mut hub, id, &request);
                let (_, call, _) = shown(&mut hub);
                damage.into_iter().for_each(|damage| hub.damage_answer(id, call, damage));
                hub.route_shown(id, call, 2_000);
                text(&mut hub, id)
            };
            let (right, damaged) = (answer(None), answer(Some(damage)));
            if damage == Damage::Md5 {
                assert!(right.contains(MD5), "{right}");
                assert_eq!(damaged, right.replace(MD5, &"0".repeat(32)));
                assert_eq!(answer(None), right, "only one answer is damaged");
            } else {
                assert_eq!(damaged, right[..right.len() - 1], "half of ok");
            }
            assert_eq!(hub.wants_close(id), damage == Damage::Cut);
        }
    }

    #[test]
    fn aborted_connection_sends_nothing() {
        let mut hub = watched_hub(false);
        let id = open(&mut hub);
        exchange(&mut hub, id, &CONFIG.repeat(2));
        let (_, call, _) = shown(&mut hub);
        hub.route_shown(id, call, 2_000);
        assert!(!hub.output(id).expect("open").is_empty(), "the first answer is not written yet");
        hub.take_dirty_streams();
        hub.abort(id);
        assert!(hub.wants_close(id) && text(&mut hub, id).is_empty());
        assert_eq!(hub.take_dirty_streams(), [id], "the driver closes it");
    }

    /// A gRPC client that is connected to a hub.
    struct Connected {
        id: ConnectionId,
        engine: Caller,
    }

    impl Connected {
        fn new(hub: &mut Hub) -> Self {
            let engine = Caller::new(&payload::encode("ConnectionSetupRequest", b"{}"));
            let mut client = Self { id: open(hub), engine };
            client.exchange(hub);
            assert!(matches!(hub.take_events().as_slice(), [Event::ConnectionReady(_)]), "the setup is not held back");
            client
        }

        fn call(&mut self, hub: &mut Hub, kind: &str, body: &str) -> CallId {
            self.engine.call(&payload::encode(kind, body.as_bytes()));
            self.exchange(hub);
            let (id, call, shown_kind) = shown(hub);
            assert_eq!((id, shown_kind.as_str()), (self.id, kind));
            call
        }

        /// Pass on all bytes, and return the calls of the received messages with their JSON.
        fn exchange(&mut self, hub: &mut Hub) -> Vec<(CallId, String)> {
            hub.feed(self.id, &self.engine.take_output(), 2_000);
            let messages = self.engine.feed(&std::mem::take(hub.output(self.id).expect("open")));
            let messages = messages.into_iter().map(|(call, message)| {
                let payload = payload::Payload::decode(&message).expect("a payload");
                (call, String::from_utf8(payload.body.to_vec()).expect("text"))
            });
            messages.collect()
        }
    }

    const QUERY: &str = r#"{"dataId":"a","group":"G"}"#;

    #[test]
    fn grpc_requests_are_answered_in_any_order() {
        let mut hub = watched_hub(false);
        let mut client = Connected::new(&mut hub);
        let calls = [(); 3].map(|()| client.call(&mut hub, "ConfigQueryRequest", QUERY));
        hub.damage_answer(client.id, calls[1], Damage::Md5);
        hub.reply_grpc(client.id, calls[2], "ErrorResponse", b"{}");
        hub.route_shown(client.id, calls[1], 2_000);
        hub.route_shown(client.id, calls[1], 2_000);
        hub.route_shown(client.id, calls[0], 2_000);
        let answers = client.exchange(&mut hub);
        assert_eq!(answers.iter().map(|(call, _)| *call).collect::<Vec<_>>(), [calls[2], calls[1], calls[0]]);
        assert!(answers[1].1.contains(r#""md5":"00000000000000000000000000000000""#), "{answers:?}");
        assert!(answers[2].1.contains(MD5), "{answers:?}");
    }

    #[test]
    fn cut_grpc_answer_ends_inside_a_frame() {
        let mut hub = watched_hub(false);
        let mut client = Connected::new(&mut hub);
        let call = client.call(&mut hub, "ConfigQueryRequest", QUERY);
        hub.damage_answer(client.id, call, Damage::Cut);
        hub.route_shown(client.id, call, 2_000);
        assert_eq!(client.exchange(&mut hub), []);
        assert!(hub.wants_close(client.id));
        assert!(client.engine.is_inside_frame());
    }

    #[test]
    fn push_is_shown_before_it_is_sent() {
        let mut hub = watched_hub(false);
        let mut client = Connected::new(&mut hub);
        let listen =
            format!(r#"{{"listen":true,"configListenContexts":[{{"dataId":"a","group":"G","md5":"{MD5}"}}]}}"#);
        let call = client.call(&mut hub, "ConfigBatchListenRequest", &listen);
        hub.route_shown(client.id, call, 2_000);
        client.exchange(&mut hub);
        hub.configs_mut().put(("public", "G", "a"), Config { content: "2".into(), ..Config::default() });
        let (key, mut offered) =
            (crate::registry::ResourceKey::new(("public", "G", "a")), crate::serve::Offered::default());
        hub.offer(&[crate::serve::Receiver::listener(client.id, key)], &mut Default::default(), &mut offered, 2_000);
        let sent = offered.pushes;
        assert_eq!(client.exchange(&mut hub), []);
        let events = hub.take_events();
        let [Event::PushShown(push)] = events.as_slice() else { panic!("{events:?}") };
        assert_eq!(sent, [(client.id, push.request_id)]);
        assert_eq!(push.key, Some(("public".into(), "G".into(), "a".into())));
        hub.send_shown(client.id, &push.kind, &push.body);
        let pushed = client.exchange(&mut hub);
        assert!(matches!(pushed.as_slice(), [(_, body)] if body.contains(r#""dataId":"a""#)), "{pushed:?}");
    }
}
