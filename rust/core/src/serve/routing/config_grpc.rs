//! Config requests over gRPC that the core answers (protocol/grpc.md section 4). Queries for a missing config are
//! delegated to Python, which also checks the names.

use std::collections::BTreeSet;

use serde::Deserialize;

use super::config_http::{namespace, retain_readable};
use super::grpc::{Call, INVALID_PARAMETER, OVER_THRESHOLD, Outcome, close_ok, failure, malformed, open_ok, read};
use super::responses::json_string;
use super::text::Text;
use crate::configs::{ClientContext, Gray, KeyParts, SelectedConfig};
use crate::limits;
use crate::serve::rights::{Action, Kind, Resource};
use crate::serve::{Budget, ConnectionId, State};

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct QueryRequest<'a> {
    #[serde(borrow)]
    request_id: Option<Text<'a>>,
    #[serde(borrow)]
    data_id: Option<Text<'a>>,
    #[serde(borrow)]
    group: Option<Text<'a>>,
    #[serde(borrow)]
    tenant: Option<Text<'a>>,
    #[serde(borrow)]
    tag: Option<Text<'a>>,
    /// The md5 of the content that the client has.
    #[serde(borrow)]
    local_md5: Option<Text<'a>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct ListenRequest<'a> {
    #[serde(borrow)]
    request_id: Option<Text<'a>>,
    listen: bool,
    #[serde(borrow)]
    config_listen_contexts: Vec<ListenContext<'a>>,
}

impl Default for ListenRequest<'_> {
    fn default() -> Self {
        Self { request_id: None, listen: true, config_listen_contexts: Vec::new() }
    }
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct ListenContext<'a> {
    #[serde(borrow)]
    data_id: Option<Text<'a>>,
    #[serde(borrow)]
    group: Option<Text<'a>>,
    #[serde(borrow)]
    tenant: Option<Text<'a>>,
    #[serde(borrow)]
    md5: Option<Text<'a>>,
}

impl ListenContext<'_> {
    fn key(&self) -> KeyParts<'_> {
        let (group, data_id) = (self.group.as_deref().unwrap_or(""), self.data_id.as_deref().unwrap_or(""));
        (namespace(self.tenant.as_deref()), group, data_id)
    }

    /// Return false for texts that are too long for any config. Such a listener could never be notified, and would take
    /// more memory than the budget assumes.
    fn has_possible_size(&self) -> bool {
        let texts = [&self.data_id, &self.group, &self.tenant, &self.md5];
        texts.into_iter().flatten().map(|text| text.len()).sum::<usize>() <= limits::LISTENER_BYTES_MAX
    }

    fn resource(&self) -> Resource<'_> {
        Resource { kind: Kind::Config, key: self.key() }
    }
}

pub(crate) fn query(state: &mut State, call: &Call<'_>) -> Option<Outcome> {
    let Some(request) = read::<QueryRequest<'_>>(call) else {
        return Some(malformed(state));
    };
    let tag = request.tag.as_deref().filter(|tag| !tag.is_empty());
    let (group, data_id) = (request.group.as_deref()?, request.data_id.as_deref()?);
    let key = (namespace(request.tenant.as_deref()), group, data_id);
    if let Err(denied) = call.check(state, Action::Read, Resource { kind: Kind::Config, key }) {
        return Some(Outcome::Denied(denied));
    }
    let client = || ClientContext { tag: tag.or(call.client_context().tag), ..call.client_context() };
    let connection_id = &call.client.connection_id;
    let SelectedConfig { config, gray } =
        state.stores.configs.read_config(key, tag.is_some(), connection_id, client)?;
    let body = &mut state.body;
    let is_modified = request.local_md5.as_deref() != Some(config.md5());
    if is_modified {
        open_ok(body, request.request_id.as_deref(), None);
        body.extend_from_slice(b",\"content\":");
        match std::str::from_utf8(&config.content) {
            Ok(content) => json_string(body, content),
            Err(_) => json_string(body, &String::from_utf8_lossy(&config.content)),
        }
    } else {
        body.extend_from_slice(br#"{"resultCode":500,"errorCode":304,"message":"config not modified""#);
    }
    body.extend_from_slice(b",\"encryptedDataKey\":");
    json_string(body, &config.encrypted_data_key);
    body.extend_from_slice(b",\"contentType\":");
    json_string(body, &config.kind);
    body.extend_from_slice(b",\"md5\":");
    json_string(body, config.md5());
    body.extend_from_slice(b",\"lastModified\":");
    body.extend_from_slice(itoa::Buffer::new().format(config.modified_ms).as_bytes());
    body.extend_from_slice(if gray.is_some_and(Gray::is_beta) { b",\"beta\":true" } else { b",\"beta\":false" });
    // Sent only if a tag selected the version: the Go and Python clients expect a bool (protocol/grpc.md section 4).
    if let Some(tag) = gray.and_then(Gray::tag) {
        body.extend_from_slice(b",\"tag\":");
        json_string(body, tag);
    }
    if is_modified {
        close_ok(body);
    } else {
        body.extend_from_slice(b",\"success\":false}");
    }
    let connection = call.client.connection;
    if call.client.reports_by_reading() && state.stores.configs.listener_tenant(connection, key).is_some() {
        let md5 = config.md5().to_owned();
        state.stores.write_quietly().configs.note_read(connection, key, &md5);
    }
    Some(Outcome::Response("ConfigQueryResponse"))
}

pub(crate) fn batch_listen(state: &mut State, call: &Call<'_>) -> Outcome {
    const RESPONSE: &str = "ConfigChangeBatchListenResponse";
    let Some(request) = read::<ListenRequest<'_>>(call) else {
        return malformed(state);
    };
    let contexts = request.config_listen_contexts;
    if contexts.len() > limits::LISTEN_KEYS_COUNT_MAX {
        let message =
            format!("{} configs to listen to, at most {} are allowed", contexts.len(), limits::LISTEN_KEYS_COUNT_MAX);
        return failure(state, RESPONSE, INVALID_PARAMETER, &message);
    }
    let contexts = match retain_readable(contexts, |context| call.check(state, Action::Read, context.resource())) {
        Ok(contexts) => contexts,
        Err(denied) => return Outcome::Denied(denied),
    };
    let connection = call.client.connection;
    // The counts must not change before the listeners are added.
    let configs = &state.stores.write_quietly().configs;
    if request.listen && state.budgets.is_within_reach(Budget::Listeners, configs.listener_count() + contexts.len()) {
        let is_new = |context: &&ListenContext<'_>| configs.listener_tenant(connection, context.key()).is_none();
        let added_count = contexts.iter().filter(is_new).count();
        let counts = (configs.listener_count_of(connection), configs.listener_count());
        if let Err(refusal) = state.admit(Budget::Listeners, counts, added_count, &call.client.remote_ip) {
            return failure(state, RESPONSE, OVER_THRESHOLD, &refusal.to_string());
        }
    }
    open_ok(&mut state.body, request.request_id.as_deref(), None);
    state.body.extend_from_slice(b",\"changedConfigs\":[");
    let client = call.client_context();
    for context in &contexts {
        let key = context.key();
        // Repeat the tenant exactly as sent, but never omit it: the Rust client needs a string.
        let tenant = context.tenant.as_deref().unwrap_or("");
        let md5 = context.md5.as_deref().unwrap_or("");
        let changed = if request.listen && context.has_possible_size() {
            state.stores.write_quietly().configs.listen(connection, &client, key, tenant, md5)
        } else {
            state.stores.write().unlisten(call.client, key, state.now_ms);
            state.stores.configs.md5_for(key, || client) != md5
        };
        if changed && !state.stores.configs.is_withheld(key) {
            write_changed(&mut state.body, key, tenant);
        }
    }
    if request.listen && call.client.drops_notifications() {
        write_other_changes(state, connection, &contexts);
    }
    state.body.push(b']');
    close_ok(&mut state.body);
    Outcome::Response(RESPONSE)
}

/// Add the changed configs that a connection listens to, but has not asked for. Its client then loads them too.
fn write_other_changes(state: &mut State, connection: ConnectionId, asked: &[ListenContext<'_>]) {
    let (stores, asked) = (&*state.stores, asked.iter().map(ListenContext::key).collect::<BTreeSet<_>>());
    for (key, tenant) in stores.configs.outdated_keys(connection).filter(|(key, _)| !asked.contains(key)) {
        if !stores.configs.is_withheld(key) && stores.may_read(connection, Resource { kind: Kind::Config, key }) {
            write_changed(&mut state.body, key, tenant);
        }
    }
}

/// Append an item to the open list `changedConfigs`.
fn write_changed(body: &mut Vec<u8>, (_, group, data_id): KeyParts<'_>, tenant: &str) {
    body.extend_from_slice(if body.ends_with(b"[") { b"{\"group\":" } else { b",{\"group\":" });
    json_string(body, group);
    body.extend_from_slice(b",\"dataId\":");
    json_string(body, data_id);
    body.extend_from_slice(b",\"tenant\":");
    json_string(body, tenant);
    body.push(b'}');
}
