//! Checks the content of responses. The status is checked for every response, the content only for the first and the
//! last ones of a connection.

use memchr::memmem;
use serde_json::Value;
use std::sync::LazyLock;

/// The expected content of responses.
#[derive(Debug, Clone)]
pub enum Expect {
    /// The body equals this text.
    Text(String),
    /// The body contains this text.
    Mention(String),
    /// The response to a heartbeat of a registered instance.
    KnownBeat,
    /// A service in JSON with this number of hosts. In gRPC responses it is inside `serviceInfo`.
    Hosts(usize),
    /// Any successful gRPC response.
    Success,
    /// Any gRPC message, of a server that reports errors by a status without a message.
    AnyMessage,
    /// A configuration with this content, over gRPC.
    Content(String),
    /// The response of a configuration listener that reports no change.
    NoChange,
}

impl Expect {
    /// Check an HTTP body or the JSON of a gRPC response. The error describes the difference.
    pub fn check(&self, body: &[u8]) -> Result<(), String> {
        let good = match self {
            Expect::Text(text) => body == text.as_bytes(),
            Expect::Mention(text) => memmem::find(body, text.as_bytes()).is_some(),
            Expect::KnownBeat => json(body)?["code"] == 10200,
            Expect::Hosts(count) => hosts(&json(body)?) == Some(*count),
            Expect::Success | Expect::AnyMessage => true,
            Expect::Content(content) => json(body)?["content"] == content.as_str(),
            Expect::NoChange => json(body)?["changedConfigs"].as_array().is_none_or(Vec::is_empty),
        };
        if good { Ok(()) } else { Err(format!("expected {}, got {}", self.description(), shown(body))) }
    }

    fn description(&self) -> String {
        match self {
            Expect::Text(text) if text.len() > 40 => format!("a text of {} bytes", text.len()),
            Expect::Content(content) => format!("a config of {} bytes", content.len()),
            other => format!("{other:?}"),
        }
    }
}

fn hosts(json: &Value) -> Option<usize> {
    let service = json.get("serviceInfo").unwrap_or(json);
    Some(service["hosts"].as_array()?.len())
}

fn json(body: &[u8]) -> Result<Value, String> {
    serde_json::from_slice(body).map_err(|error| format!("{error} in {}", shown(body)))
}

/// Format the start of a body for an error message.
pub fn shown(body: &[u8]) -> String {
    const SHOWN_BYTES_MAX: usize = 160;
    let start = &body[..body.len().min(SHOWN_BYTES_MAX)];
    format!("{} bytes `{}`", body.len(), String::from_utf8_lossy(start).escape_debug())
}

/// Return whether the JSON of a gRPC response reports success. Servers write the code without spaces, so a text search
/// is nearly always enough. Otherwise the JSON is parsed.
pub fn succeeded(body: &[u8]) -> bool {
    succeeded_quickly(body) || serde_json::from_slice::<Value>(body).is_ok_and(|json| json["resultCode"] == 200)
}

/// Return whether a message certainly reports success, without decoding it.
pub fn succeeded_quickly(message: &[u8]) -> bool {
    static SUCCESS: LazyLock<memmem::Finder<'_>> = LazyLock::new(|| memmem::Finder::new(b"\"resultCode\":200"));
    SUCCESS.find(message).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_expectations_compare_body() {
        assert_eq!(Expect::Text("ok".into()).check(b"ok"), Ok(()));
        assert!(Expect::Text("ok".into()).check(b"ok ").is_err());
        assert_eq!(Expect::Mention("key".into()).check(b"a key b"), Ok(()));
        let error = Expect::Mention("key".into()).check(b"\x01no").expect_err("not mentioned");
        assert_eq!(error, "expected Mention(\"key\"), got 3 bytes `\\u{1}no`");
    }

    #[test]
    fn json_expectations_check_fields() {
        assert_eq!(Expect::KnownBeat.check(br#"{"code":10200}"#), Ok(()));
        assert!(Expect::KnownBeat.check(br#"{"code":20404}"#).is_err());
        assert_eq!(Expect::Hosts(1).check(br#"{"hosts":[{}]}"#), Ok(()));
        assert_eq!(Expect::Hosts(2).check(br#"{"serviceInfo":{"hosts":[{},{}]}}"#), Ok(()));
        assert!(Expect::Hosts(1).check(br#"{"hosts":[]}"#).is_err());
        assert!(Expect::Hosts(1).check(b"{}").is_err());
        assert!(Expect::Hosts(1).check(b"<html>").is_err());
        assert_eq!(Expect::Content("a\nb".into()).check(br#"{"content":"a\nb"}"#), Ok(()));
        assert!(Expect::Content("a".into()).check(br#"{"content":"b"}"#).is_err());
        assert_eq!(Expect::NoChange.check(br#"{"changedConfigs":[]}"#), Ok(()));
        assert!(Expect::NoChange.check(br#"{"changedConfigs":[{"dataId":"a"}]}"#).is_err());
    }

    #[test]
    fn success_is_detected_with_any_spacing() {
        assert!(succeeded(br#"{"a":1,"resultCode":200}"#));
        assert!(succeeded(br#"{ "resultCode" : 200 }"#));
        assert!(!succeeded(br#"{"resultCode":500}"#));
        assert!(!succeeded(b"resultCode 200"));
    }
}
