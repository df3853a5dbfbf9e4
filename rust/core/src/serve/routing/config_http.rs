//! Config requests of the v1 and v3 client APIs that the core answers (protocol/http.md section 3,
//! protocol/semantics.md section 4.2). Queries for a missing config are delegated to Python, which also checks the
//! names.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use super::http::{Call, Outcome};
use super::input::DEFAULT_NAMESPACE;
use super::responses::{self, Head};
use super::scalar::read_flag;
use crate::configs::{ClientContext, Configs, Gray, KeyParts, SelectedConfig};
use crate::limits;
use crate::serve::event::{Event, ListenKey, LongPoll, OutdatedPoll};
use crate::serve::rights::{Action, Denied, Kind, Resource};
use crate::serve::{Hub, State};

/// Separators in the listener protocol: between the parts of a key, and after each key.
const WORD_END: char = '\u{2}';
const LINE_END: char = '\u{1}';

/// Parameters that select an operation other than reading the content.
const OTHER_OPERATIONS: [&str; 5] = ["show", "search", "export", "exportV2", "beta"];

/// Parameter for a linearizable read. Only the leader of the cluster can confirm that the local data is current.
const LINEARIZABLE: &str = "linearizable";

/// Java's URL encoder does not escape these characters.
const URL_ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'*');

fn is_linearizable(call: &Call<'_>) -> bool {
    call.get(LINEARIZABLE).is_some_and(|text| read_flag(text) != Some(false))
}

/// Answer a conditional query whose `localMd5` is that of the version for this client. Return `None` for all others.
fn not_modified(state: &State, call: &Call<'_>, key: KeyParts<'_>) -> Option<Head> {
    let local_md5 = call.get("localMd5")?;
    let selected = state.stores.configs.config_for(key, call.get("tag").is_some(), || call.client_context())?;
    (selected.config.md5() == local_md5).then_some(responses::NOT_MODIFIED)
}

pub fn get_v1(state: &mut State, call: &Call<'_>) -> Option<Outcome> {
    if OTHER_OPERATIONS.iter().any(|name| call.get(name).is_some()) || is_linearizable(call) {
        return None;
    }
    let tenant = call.get("tenant").or_else(|| call.get("namespaceId"));
    let group = call.get("group").or_else(|| call.get("groupName"))?;
    let key = (namespace(tenant), group, call.get("dataId")?);
    if let Err(denied) = call.check(state, Action::Read, Resource { kind: Kind::Config, key }) {
        return Some(Outcome::Denied(denied));
    }
    not_modified(state, call, key)
        .or_else(|| write_v1(state, key, call.get("tag").is_some(), || call.client_context()))
        .map(Outcome::Response)
}

/// Append the config for a client in the format of the v1 API. Return `None` if there is none (see
/// `Configs::config_for`).
pub fn write_v1<'a>(
    state: &mut State,
    key: KeyParts<'_>,
    by_tag: bool,
    client: impl FnOnce() -> ClientContext<'a>,
) -> Option<Head> {
    let SelectedConfig { config, gray } = state.stores.configs.read_config(key, by_tag, "", client)?;
    state.body.extend_from_slice(&config.content);
    Some(responses::config_head(config, gray, &mut state.date_cache))
}

pub fn get_v3(state: &mut State, call: &Call<'_>) -> Option<Outcome> {
    if is_linearizable(call) {
        return None;
    }
    let group = call.get("groupName").or_else(|| call.get("group"))?;
    let tenant = call.get("namespaceId").or_else(|| call.get("tenant"));
    let key = (namespace(tenant), group, call.get("dataId")?);
    if let Err(denied) = call.check(state, Action::Read, Resource { kind: Kind::Config, key }) {
        return Some(Outcome::Denied(denied));
    }
    not_modified(state, call, key)
        .or_else(|| write_v3(state, key, call.get("tag").is_some(), || call.client_context()))
        .map(Outcome::Response)
}

/// Append the config for a client in the format of the v3 client API. Return `None` if there is none.
pub fn write_v3<'a>(
    state: &mut State,
    key: KeyParts<'_>,
    by_tag: bool,
    client: impl FnOnce() -> ClientContext<'a>,
) -> Option<Head> {
    let SelectedConfig { config, gray } = state.stores.configs.read_config(key, by_tag, "", client)?;
    let body = &mut state.body;
    body.extend_from_slice(
        b"{\"code\":0,\"message\":\"success\",\"data\":{\"resultCode\":200,\"errorCode\":0,\"message\":null,\"requestId\":null,\"content\":",
    );
    responses::json_string(body, &String::from_utf8_lossy(&config.content));
    body.extend_from_slice(b",\"encryptedDataKey\":");
    responses::json_string(body, &config.encrypted_data_key);
    body.extend_from_slice(b",\"contentType\":");
    responses::json_string(body, &config.kind);
    body.extend_from_slice(b",\"md5\":");
    responses::json_string(body, config.md5());
    body.extend_from_slice(b",\"lastModified\":");
    body.extend_from_slice(itoa::Buffer::new().format(config.modified_ms).as_bytes());
    body.extend_from_slice(b",\"tag\":");
    match gray.and_then(Gray::tag) {
        Some(tag) => responses::json_string(body, tag),
        None => body.extend_from_slice(b"null"),
    }
    let is_beta = gray.is_some_and(Gray::is_beta);
    body.extend_from_slice(if is_beta { b",\"beta\":true" } else { b",\"beta\":false" });
    body.extend_from_slice(b",\"success\":true}}");
    Some(responses::OK_JSON)
}

/// A key of a listener request and the md5 that the client has. It borrows from the request, because most answered
/// polls need no copy.
#[derive(Debug, Clone, Copy, Hash)]
struct Polled<'a> {
    data_id: &'a str,
    group: &'a str,
    /// As the client sent it.
    tenant: Option<&'a str>,
    md5: &'a str,
}

impl<'a> Polled<'a> {
    fn new(key: &'a ListenKey, md5: &'a str) -> Self {
        Self { data_id: &key.data_id, group: &key.group, tenant: key.tenant.as_deref(), md5 }
    }

    fn into_owned(self) -> (ListenKey, String) {
        let Self { data_id, group, tenant, md5 } = self;
        (ListenKey { data_id: data_id.into(), group: group.into(), tenant: tenant.map(str::to_owned) }, md5.into())
    }

    fn key(&self) -> KeyParts<'a> {
        (namespace(self.tenant), self.group, self.data_id)
    }

    /// Return whether the client should get a version other than its own.
    fn is_outdated(&self, configs: &Configs, client: ClientContext<'_>) -> bool {
        let key = self.key();
        configs.md5_for(key, || client) != self.md5 && !configs.is_withheld(key)
    }

    /// Append the key in the format of the listener protocol.
    fn write(&self, body: &mut Vec<u8>) {
        for (position, word) in [self.data_id, self.group].into_iter().chain(self.tenant).enumerate() {
            if position > 0 {
                body.extend_from_slice(b"%02");
            }
            utf8_percent_encode(word, URL_ENCODED).for_each(|part| body.extend_from_slice(part.as_bytes()));
        }
        body.extend_from_slice(b"%01");
    }
}

/// Compare the client's md5 values with the stored configs. Respond if any differs, otherwise start a long poll.
pub fn listen(state: &mut State, call: &Call<'_>) -> Outcome {
    let Some(keys) = parse_keys(call.get("Listening-Configs").unwrap_or("")) else {
        state.body.extend_from_slice(b"caused: invalid probeModify;");
        return Outcome::Response(responses::BAD_REQUEST_CONFIG);
    };
    let check =
        |polled: &Polled<'_>| call.check(state, Action::Read, Resource { kind: Kind::Config, key: polled.key() });
    let keys = match retain_readable(keys, check) {
        Ok(keys) => keys,
        Err(denied) => return Outcome::Denied(denied),
    };
    let client = call.client_context();
    if answer_outdated(state, &keys, client) {
        return Outcome::Response(responses::OK_LISTENER);
    }
    let timeout_ms = call.request.header("long-pulling-timeout").and_then(|text| text.trim().parse::<u64>().ok());
    let hangs = call.request.header("long-pulling-timeout-no-hangup") != Some("true");
    match timeout_ms {
        Some(timeout_ms) if hangs => {
            let hang_ms = timeout_ms.saturating_sub(500).clamp(10_000, limits::LONG_POLL_MS_MAX);
            let asker = state.stores.asker(&call.sender, call);
            let (connection, call) = (call.connection, call.call);
            let (client_ip, tag) = (client.ip.to_owned(), client.tag.map(str::to_owned));
            let keys = keys.into_iter().map(Polled::into_owned).collect();
            state.events.push(Event::LongPoll(LongPoll { connection, call, client_ip, tag, asker, keys, hang_ms }));
            Outcome::LongPolling
        }
        _ => Outcome::Response(responses::OK_CONFIG),
    }
}

/// Append the outdated keys to the body, and report them, so that the console can show clients that stay behind. Return
/// false if there are none.
fn answer_outdated(state: &mut State, keys: &[Polled<'_>], client: ClientContext<'_>) -> bool {
    let mut reported = Vec::new();
    for polled in keys.iter().filter(|polled| polled.is_outdated(&state.stores.configs, client)) {
        polled.write(&mut state.body);
        if state.outdated_polls.admit((client.ip, client.tag, polled), state.now_ms) {
            reported.push(polled.into_owned());
        }
    }
    if !reported.is_empty() {
        let (client_ip, tag) = (client.ip.to_owned(), client.tag.map(str::to_owned));
        state.events.push(Event::OutdatedPoll(OutdatedPoll { client_ip, tag, keys: reported }));
    }
    end_keys(&mut state.body)
}

impl Hub {
    /// Return the keys of a long poll that have changed since it began.
    pub fn changes_since(&self, poll: &LongPoll) -> Vec<ListenKey> {
        let client = ClientContext { ip: &poll.client_ip, tag: poll.tag.as_deref(), labels: None };
        let changed = poll.keys.iter().filter(|(key, md5)| Polled::new(key, md5).is_outdated(self.configs(), client));
        changed.map(|(key, _)| key.clone()).collect()
    }
}

/// Keep the keys that may be read. Clients listen to all their configs in one request, so one forbidden config must not
/// disable the others.
///
/// # Errors
/// None of the keys may be read.
pub fn retain_readable<T>(mut keys: Vec<T>, check: impl Fn(&T) -> Result<(), Denied>) -> Result<Vec<T>, Denied> {
    let mut denied = None;
    keys.retain(|key| check(key).map_err(|reason| denied = Some(reason)).is_ok());
    match denied {
        Some(denied) if keys.is_empty() => Err(denied),
        _ => Ok(keys),
    }
}

/// Append the keys in the format of the listener protocol.
pub fn write_keys(body: &mut Vec<u8>, keys: &[ListenKey]) {
    keys.iter().for_each(|key| Polled::new(key, "").write(body));
    end_keys(body);
}

/// Append the line end that follows the last key. Return false if there is no key.
fn end_keys(body: &mut Vec<u8>) -> bool {
    let has_keys = !body.is_empty();
    if has_keys {
        body.push(b'\n');
    }
    has_keys
}

fn parse_keys(text: &str) -> Option<Vec<Polled<'_>>> {
    let lines = text.strip_suffix(LINE_END)?;
    let mut keys = Vec::new();
    for line in lines.split(LINE_END) {
        let mut words = line.split(WORD_END);
        let (data_id, group, md5) = (words.next()?, words.next()?, words.next()?);
        let tenant = words.next();
        if data_id.is_empty() || group.is_empty() || words.next().is_some() {
            return None;
        }
        if keys.len() == limits::LISTEN_KEYS_COUNT_MAX {
            return None;
        }
        keys.push(Polled { data_id, group, tenant, md5 });
    }
    Some(keys)
}

/// A blank tenant is the default namespace (protocol/semantics.md section 1).
pub fn namespace(tenant: Option<&str>) -> &str {
    match tenant.map(str::trim) {
        None | Some("") => DEFAULT_NAMESPACE,
        Some(tenant) => tenant,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listener_keys_keep_the_tenant_as_sent() {
        let keys = parse_keys("a.yaml\u{2}G\u{2}md5\u{1}b\u{2}G\u{2}\u{2}t n\u{1}").expect("two keys");
        assert_eq!(keys[0].tenant, None);
        assert_eq!(keys[1].tenant, Some("t n"));
        let mut body = Vec::new();
        write_keys(&mut body, &keys.iter().map(|polled| polled.into_owned().0).collect::<Vec<_>>());
        assert_eq!(body, b"a.yaml%02G%01b%02G%02t%20n%01\n");
    }

    #[test]
    fn malformed_listener_keys_are_rejected() {
        for text in ["", "a", "a\u{2}b\u{1}", "a\u{2}b\u{2}c", "\u{2}b\u{2}c\u{1}", "a\u{2}b\u{2}c\u{2}d\u{2}e\u{1}"] {
            assert!(parse_keys(text).is_none(), "{text:?}");
        }
    }
}
