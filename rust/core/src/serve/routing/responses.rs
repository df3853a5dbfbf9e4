//! Fixed parts of responses: heads of HTTP responses and small JSON bodies, as recorded in protocol/answers.

use std::fmt::Write as _;
use std::time::{Duration, UNIX_EPOCH};

use crate::configs::{Gray, StoredConfig};
use crate::http1::DateLine;
pub use crate::registry::json::write_string as json_string;

/// Status line and headers of an HTTP response, without Content-Length and the blank line.
#[derive(Debug, Clone)]
pub enum Head {
    Fixed(&'static str),
    Built(Vec<u8>),
}

impl Head {
    pub fn as_bytes(&self) -> &[u8] {
        match self {
            Head::Fixed(text) => text.as_bytes(),
            Head::Built(bytes) => bytes,
        }
    }
}

macro_rules! head {
    ($status:literal, $cache:literal, $content_type:literal) => {
        concat!(
            "HTTP/1.1 ",
            $status,
            "\r\n",
            $cache,
            "X-Content-Type-Options: nosniff\r\nContent-Type: ",
            $content_type,
            "\r\n"
        )
    };
    ($status:literal, $content_type:literal) => {
        head!(
            $status,
            "Cache-Control: no-cache, no-store, max-age=0, must-revalidate\r\nPragma: no-cache\r\nExpires: 0\r\n",
            $content_type
        )
    };
}

pub const OK_JSON: Head = Head::Fixed(head!("200 OK", "application/json"));
pub const OK_TEXT: Head = Head::Fixed(head!("200 OK", "text/plain;charset=UTF-8"));
/// Config APIs label plain texts as JSON too (protocol/answers, "cs listen").
pub const OK_CONFIG: Head = Head::Fixed(head!("200 OK", "application/json;charset=UTF-8"));
pub const OK_LISTENER: Head = Head::Fixed(head!(
    "200 OK",
    "Cache-Control: no-cache,no-store\r\nPragma: no-cache\r\nExpires: Thu, 01 Jan 1970 00:00:00 GMT\r\n",
    "application/json;charset=UTF-8"
));
pub const NOT_MODIFIED: Head = Head::Fixed("HTTP/1.1 304 Not Modified\r\nCache-Control: no-cache,no-store\r\n");
pub const BAD_REQUEST_TEXT: Head = Head::Fixed(head!("400 Bad Request", "text/plain;charset=UTF-8"));
pub const BAD_REQUEST_JSON: Head = Head::Fixed(head!("400 Bad Request", "application/json"));
pub const BAD_REQUEST_CONFIG: Head = Head::Fixed(head!("400 Bad Request", "application/json;charset=UTF-8"));
/// Response of Nacos' parameter filter. It has other cache headers than the responses of handlers.
pub const BAD_REQUEST_FILTER: Head = Head::Fixed(head!(
    "400 Bad Request",
    "Cache-Control: no-cache,no-store\r\nPragma: no-cache\r\nExpires: Thu, 01 Jan 1970 00:00:00 GMT\r\n",
    "text/plain;charset=UTF-8"
));
pub const UNAVAILABLE_JSON: Head = Head::Fixed(head!("503 Service Unavailable", "application/json"));
pub const TOO_MANY_JSON: Head = Head::Fixed(head!("429 Too Many Requests", "Retry-After: 1\r\n", "application/json"));
pub const FORBIDDEN_JSON: Head = Head::Fixed(head!("403 Forbidden", "application/json"));
pub const NOT_FOUND_JSON: Head = Head::Fixed(head!("404 Not Found", "application/json"));
pub const SERVER_ERROR_JSON: Head = Head::Fixed(head!("500 Internal Server Error", "application/json"));

/// Cache of the last formatted HTTP date. Configs modified in the same second share it, because formatting a date costs
/// as much as the rest of the head.
#[derive(Debug, Default)]
pub struct HttpDateCache {
    second: u64,
    text: String,
}

impl HttpDateCache {
    fn of(&mut self, time_ms: u64) -> &str {
        let second = time_ms / 1000;
        if self.second != second || self.text.is_empty() {
            self.second = second;
            self.text = httpdate::fmt_http_date(UNIX_EPOCH + Duration::from_secs(second));
        }
        &self.text
    }
}

/// The `Date` header line, formatted once per second.
#[derive(Debug)]
pub struct DateHeader {
    second: u64,
    line: DateLine,
}

impl Default for DateHeader {
    fn default() -> Self {
        Self { second: u64::MAX, line: [0; 37] }
    }
}

impl DateHeader {
    pub fn date(&mut self, now_ms: u64) -> &DateLine {
        let second = now_ms / 1000;
        if self.second != second {
            let date = httpdate::fmt_http_date(UNIX_EPOCH + Duration::from_secs(second));
            self.line.copy_from_slice(format!("Date: {date}\r\n").as_bytes());
            self.second = second;
        }
        &self.line
    }
}

/// Build the head of a 1.x config response (protocol/http.md section 3).
pub fn config_head(config: &StoredConfig, gray: Option<&Gray>, date: &mut HttpDateCache) -> Head {
    let mut head = Vec::with_capacity(360);
    head.extend_from_slice(b"HTTP/1.1 200 OK\r\nConfig-Type: ");
    push_header_value(&mut head, &config.kind);
    head.extend_from_slice(b"\r\nContent-MD5: ");
    head.extend_from_slice(config.md5().as_bytes());
    head.extend_from_slice(
        b"\r\nPragma: no-cache\r\nExpires: Thu, 01 Jan 1970 00:00:00 GMT\r\nCache-Control: no-cache,no-store\r\n\
          X-Content-Type-Options: nosniff\r\nLast-Modified: ",
    );
    head.extend_from_slice(date.of(config.modified_ms).as_bytes());
    head.extend_from_slice(b"\r\nEncrypted-Data-Key: ");
    push_header_value(&mut head, &config.encrypted_data_key);
    if gray.is_some_and(Gray::is_beta) {
        head.extend_from_slice(b"\r\nisBeta: true");
    } else if let Some(tag) = gray.and_then(Gray::tag) {
        head.extend_from_slice(b"\r\ntag: ");
        push_header_value(&mut head, tag);
    }
    head.extend_from_slice(b"\r\nContent-Type: text/plain;charset=UTF-8\r\n");
    Head::Built(head)
}

/// Append a header value, cut at the first control character. Headers must not contain control characters (RFC 9110
/// section 5.5).
fn push_header_value(head: &mut Vec<u8>, value: &str) {
    head.extend(value.bytes().take_while(|byte| !byte.is_ascii_control()));
}

/// Append the error page of Nacos' web framework (JSON).
pub fn error_page(body: &mut Vec<u8>, status: u16, error: &str, message: &str, path: &str, now_ms: u64) {
    body.extend_from_slice(b"{\"timestamp\":\"");
    body.extend_from_slice(timestamp(now_ms).as_bytes());
    body.extend_from_slice(b"\",\"status\":");
    body.extend_from_slice(itoa::Buffer::new().format(status).as_bytes());
    body.extend_from_slice(b",\"error\":");
    json_string(body, error);
    body.extend_from_slice(b",\"message\":");
    json_string(body, message);
    body.extend_from_slice(b",\"path\":");
    json_string(body, path);
    body.push(b'}');
}

/// Append the result object of the v3 APIs.
pub fn result(body: &mut Vec<u8>, code: u32, message: &str, data: Option<&str>) {
    body.extend_from_slice(b"{\"code\":");
    body.extend_from_slice(itoa::Buffer::new().format(code).as_bytes());
    body.extend_from_slice(b",\"message\":");
    json_string(body, message);
    body.extend_from_slice(b",\"data\":");
    match data {
        Some(data) => json_string(body, data),
        None => body.extend_from_slice(b"null"),
    }
    body.push(b'}');
}

/// Format a time as `2026-11-23T11:57:17.762+00:00`. The parts come from the HTTP date, so that the library does the
/// calendar arithmetic.
fn timestamp(now_ms: u64) -> String {
    let date = httpdate::HttpDate::from(UNIX_EPOCH + Duration::from_millis(now_ms)).to_string();
    // "Mon, 23 Nov 2026 11:57:17 GMT"
    let part = |from: usize, to: usize| date.get(from..to).unwrap_or("");
    const MONTHS: [&str; 12] = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
    let month = MONTHS.iter().position(|name| *name == part(8, 11)).unwrap_or(0) + 1;
    let mut text = String::with_capacity(29);
    let _ = write!(text, "{}-{month:02}-{}T{}.{:03}+00:00", part(12, 16), part(5, 7), part(17, 25), now_ms % 1000);
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timestamp_has_milliseconds_and_zone() {
        assert_eq!(timestamp(1_795_435_037_762), "2026-11-23T11:57:17.762+00:00");
        assert_eq!(timestamp(0), "1970-01-01T00:00:00.000+00:00");
    }

    #[test]
    fn cached_date_is_updated_for_another_second() {
        let mut date = HttpDateCache::default();
        assert_eq!(date.of(999), "Thu, 01 Jan 1970 00:00:00 GMT");
        assert_eq!(date.of(1_795_435_039_626), "Mon, 23 Nov 2026 11:57:19 GMT");
        assert_eq!(date.of(1_795_435_039_001), "Mon, 23 Nov 2026 11:57:19 GMT");
        assert_eq!(date.of(1_795_435_040_000), "Mon, 23 Nov 2026 11:57:20 GMT");
    }

    #[test]
    fn header_value_cannot_inject_a_header() {
        let mut configs = crate::configs::Configs::new([7; 16]);
        let encrypted_data_key = "key\r\nSet-Cookie: a=b".into();
        configs.put(("n", "g", "d"), crate::configs::Config { encrypted_data_key, ..Default::default() });
        let head = config_head(configs.get(("n", "g", "d")).unwrap(), None, &mut HttpDateCache::default());
        assert!(!String::from_utf8_lossy(head.as_bytes()).contains("Set-Cookie"));
    }
}
