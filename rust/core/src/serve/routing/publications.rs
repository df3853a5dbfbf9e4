//! Turns plain publications over gRPC into commands of the log, so that Python can check and propose many at once.
//!
//! A publication is plain if it names only a content and perhaps a type, and replaces no template and no encrypted
//! version. This module refuses nothing: any other request, and any doubtful one, goes to Python's handler.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde::Deserialize;

use super::config_http::namespace;
use super::grpc::{Call, close_ok, open_ok, read};
use super::input::check_config_key;
use crate::configs::DEFAULT_KIND;
use crate::replication::{PlainPublication, write_publication};
use crate::serve::event::Prepared;
use crate::serve::rights::{Action, Kind, Resource};
use crate::serve::{Hub, State};

/// Far below the limits of contents. For larger requests the work of Python hardly counts.
const BODY_BYTES_MAX: usize = 64 * 1024;

/// The field `additionMap` of a publication.
pub type Additions = BTreeMap<String, Option<String>>;

/// Types of contents by their names and file extensions.
pub type ContentTypes = BTreeMap<String, String>;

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
    pub fn prepare_publications(&mut self, types: ContentTypes) {
        self.state.stores.write().content_types = Some(types);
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

/// Return the command and the response of a plain publication that its sender may make.
pub(super) fn prepare(state: &State, call: &Call<'_>) -> Option<Prepared> {
    let types = state.stores.content_types.as_ref()?;
    if call.payload.kind != "ConfigPublishRequest" || call.payload.body.len() > BODY_BYTES_MAX {
        return None;
    }
    let mut request: PublishRequest = read(call)?;
    let mut additions = request.addition_map.take().unwrap_or_default();
    keep_named(&mut additions);
    let named_kind = additions.remove("type").flatten();
    let key = (namespace(request.tenant.as_deref()), request.group.as_str(), request.data_id.as_str());
    if !additions.is_empty() || !is_ordinary(&request) || check_config_key(key).is_err() {
        return None;
    }
    call.check(Action::Write, Resource { kind: Kind::Config, key }).ok()?;
    let current = state.stores.configs.get(key);
    if current.is_some_and(|current| current.is_template || !current.encrypted_data_key.is_empty()) {
        return None;
    }
    let kind = match (&named_kind, current) {
        (Some(name), _) => types.get(name)?,
        (None, Some(current)) => &*current.kind,
        (None, None) => find_type_of_name(types, &request.data_id),
    };
    let command = write_publication(&PlainPublication {
        key,
        content: request.content.as_bytes(),
        kind,
        names_kind: named_kind.is_some(),
        current: current.map(|current| &**current),
        user: call.sender.name(),
        ip: call.client_ip(),
    });
    let mut response = Vec::new();
    open_ok(&mut response, request.request_id.as_deref(), None);
    close_ok(&mut response);
    Some(Prepared { namespace: key.0.into(), command, response: Bytes::from(response) })
}

/// Return false for a condition or a tag, and for names and contents that might be blank or mistaken for a path.
fn is_ordinary(request: &PublishRequest) -> bool {
    let is_absent = |text: &Option<String>| text.as_deref().is_none_or(str::is_empty);
    let is_name = |name: &str| name.ends_with(char::is_alphanumeric);
    is_absent(&request.tag)
        && is_absent(&request.cas_md5)
        && is_name(&request.group)
        && is_name(&request.data_id)
        && request.content.bytes().any(|byte| byte.is_ascii_graphic())
}

fn find_type_of_name<'a>(types: &'a ContentTypes, data_id: &str) -> &'a str {
    let extension = data_id.rsplit_once('.').map(|(_, extension)| extension.to_ascii_lowercase());
    extension.and_then(|extension| types.get(&extension)).map_or(DEFAULT_KIND, String::as_str)
}
