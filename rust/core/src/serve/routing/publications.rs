//! Turns plain publications into commands of the log, so that Python can check and propose many at once.
//!
//! A publication is plain if it names only a content and perhaps a type, and if its configuration is no template, is
//! not encrypted and has neither a schema nor a gray release. This module refuses nothing: any other request, and any
//! doubtful one, goes to Python's handler.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use serde::Deserialize;

use super::config_http::namespace;
use super::grpc::{self, close_ok, open_ok, read};
use super::http;
use super::input::check_config_key;
use crate::configs::{DEFAULT_KIND, KeyParts};
use crate::http1::Params;
use crate::replication::{PlainPublication, write_publication};
use crate::serve::event::{Event, Exchange, GrpcRequest, HttpRequest, HttpResponse, Prepared};
use crate::serve::rights::decisions::Source;
use crate::serve::rights::{Action, Kind, Resource, Sender};
use crate::serve::{Hub, State};

/// Far below the limits of contents. For larger requests the work of Python hardly counts.
const BODY_BYTES_MAX: usize = 64 * 1024;

/// The field `additionMap` of a publication.
pub type Additions = BTreeMap<String, Option<String>>;

/// Types of contents by their names and file extensions.
pub type ContentTypes = BTreeMap<String, String>;

/// The namespace and the command of a publication.
type Built = (Box<str>, Vec<u8>);

/// The facts about publications that Python declares.
#[derive(Debug)]
pub struct PublicationRules {
    pub types: ContentTypes,
    /// The HTTP paths that publish, each with its response to a success.
    pub responses: BTreeMap<String, Arc<HttpResponse>>,
    /// HTTP headers that carry parameters of a publication, in lower case.
    pub unusual_headers: Vec<String>,
}

/// The fields of a request that names only a content and perhaps a type.
struct Asked<'a> {
    key: KeyParts<'a>,
    content: &'a str,
    kind: Option<&'a str>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct PublishRequest {
    request_id: Option<String>,
    data_id: String,
    group: String,
    tenant: Option<String>,
    tag: Option<String>,
    content: String,
    cas_md5: Option<String>,
    addition_map: Option<Additions>,
}

impl Hub {
    /// Deliver plain publications as `Event::Publication` from now on.
    pub fn prepare_publications(&mut self, rules: PublicationRules) {
        self.state.stores.write().publication_rules = Some(rules);
    }
}

/// Keep the attributes that the program has named, and remove the defaults that its SDK adds.
///
/// The SDKs of Java, Go and Python always send `encryptedDataKey`, and an empty text for each attribute that the
/// program did not name; Java sends the type `text`. That must not remove attributes that an operator has set.
pub fn keep_named(additions: &mut Additions) {
    let has_defaults = additions.contains_key("encryptedDataKey");
    additions.retain(|name, value| match value.as_deref() {
        None => false,
        Some("") => !has_defaults,
        Some(DEFAULT_KIND) => !(has_defaults && name == "type"),
        Some(_) => true,
    });
}

/// Return the event for a gRPC request that the core does not answer.
pub(super) fn delegate_grpc(state: &State, call: &grpc::Call<'_>, request: GrpcRequest) -> Event {
    match prepare_grpc(state, call) {
        Some(((namespace, command), response)) => {
            Event::Publication(Prepared { namespace, command, exchange: Exchange::Grpc(request, response) })
        }
        None => Event::Grpc(request),
    }
}

/// Return the event for an HTTP request that the core does not answer.
pub(super) fn delegate_http(state: &State, call: &http::Call<'_>, request: HttpRequest) -> Event {
    match prepare_http(state, call) {
        Some(((namespace, command), response)) => {
            Event::Publication(Prepared { namespace, command, exchange: Exchange::Http(request, response) })
        }
        None => Event::Http(request),
    }
}

fn prepare_grpc(state: &State, call: &grpc::Call<'_>) -> Option<(Built, Bytes)> {
    let rules = state.stores.publication_rules.as_ref()?;
    if call.payload.kind != "ConfigPublishRequest" || call.payload.body.len() > BODY_BYTES_MAX {
        return None;
    }
    let request: PublishRequest = read(call)?;
    let mut additions = request.addition_map.unwrap_or_default();
    keep_named(&mut additions);
    let named_kind = additions.remove("type").flatten();
    let is_absent = |text: &Option<String>| text.as_deref().is_none_or(str::is_empty);
    if !(additions.is_empty() && is_absent(&request.tag) && is_absent(&request.cas_md5)) {
        return None;
    }
    let asked = Asked {
        key: (namespace(request.tenant.as_deref()), &request.group, &request.data_id),
        content: &request.content,
        kind: named_kind.as_deref(),
    };
    let built = build(state, &rules.types, &asked, (&call.sender, call), call.client_ip())?;
    let mut response = Vec::new();
    open_ok(&mut response, request.request_id.as_deref(), None);
    close_ok(&mut response);
    Some((built, Bytes::from(response)))
}

fn prepare_http(state: &State, call: &http::Call<'_>) -> Option<(Built, Arc<HttpResponse>)> {
    let (rules, request) = (state.stores.publication_rules.as_ref()?, call.request);
    let response = rules.responses.get(request.path)?;
    if request.method != "POST"
        || request.query.len() + request.body.len() > BODY_BYTES_MAX
        || rules.unusual_headers.iter().any(|name| request.header(name).is_some())
    {
        return None;
    }
    let built = build(state, &rules.types, &read_parameters(call.parameters)?, (&call.sender, call), call.client_ip())?;
    Some((built, Arc::clone(response)))
}

/// Return `None` if there is any other parameter, or if one is repeated, also under its name in another API version.
fn read_parameters<'a>(parameters: &'a Params<'_>) -> Option<Asked<'a>> {
    let [mut tenant, mut group, mut data_id, mut content, mut kind] = [None; 5];
    for (name, value) in parameters.iter() {
        let field = match name {
            // The handler limits the length of a namespace before it trims the name.
            "tenant" | "namespaceId" if value.trim() == value => &mut tenant,
            "group" | "groupName" => &mut group,
            "dataId" => &mut data_id,
            "content" => &mut content,
            "type" => &mut kind,
            "encryptedDataKey" if value.is_empty() => continue,
            "accessToken" => continue,
            _ => return None,
        };
        if field.replace(value).is_some() {
            return None;
        }
    }
    let kind = kind.filter(|kind| !kind.is_empty());
    Some(Asked { key: (namespace(tenant), group?, data_id?), content: content?, kind })
}

/// Build the command of a publication, if it is plain and its sender may make it.
fn build(
    state: &State,
    types: &ContentTypes,
    asked: &Asked<'_>,
    (sender, source): (&Sender, &impl Source),
    ip: &str,
) -> Option<Built> {
    let (key, configs) = (asked.key, &state.stores.configs);
    if !is_ordinary(asked) || check_config_key(key).is_err() {
        return None;
    }
    state
        .stores
        .decide((sender, source), Action::Write, Resource { kind: Kind::Config, key }, Some(state.now_ms))
        .ok()?;
    let current = configs.get(key);
    if current.is_some_and(|it| !it.is_plain()) || (configs.gray_count() > 0 && !configs.grays(key).is_empty()) {
        return None;
    }
    let kind = match (asked.kind, current) {
        (Some(name), _) => types.get(name)?,
        (None, Some(current)) => &*current.kind,
        (None, None) => find_type_of_name(types, key.2),
    };
    let command = write_publication(&PlainPublication {
        key,
        content: asked.content.as_bytes(),
        kind,
        names_kind: asked.kind.is_some(),
        current: current.map(|current| &**current),
        user: sender.name(),
        ip,
    });
    Some((key.0.into(), command))
}

/// Return false for names and contents that might be blank or mistaken for a path.
fn is_ordinary(asked: &Asked<'_>) -> bool {
    // Other names need a later version of the cluster, which Python checks.
    let is_name = |name: &str| name.is_ascii() && name.ends_with(char::is_alphanumeric);
    is_name(asked.key.1) && is_name(asked.key.2) && asked.content.bytes().any(|byte| byte.is_ascii_graphic())
}

fn find_type_of_name<'a>(types: &'a ContentTypes, data_id: &str) -> &'a str {
    let extension = data_id.rsplit_once('.').map(|(_, extension)| extension.to_ascii_lowercase());
    extension.and_then(|extension| types.get(&extension)).map_or(DEFAULT_KIND, String::as_str)
}
