//! A complete request that borrows from the connection's input.

use super::head::Head;
use super::{Params, ParamsError, multipart};

/// A complete request. All fields borrow from the connection that received it.
#[derive(Debug, Clone, Copy)]
pub struct Request<'a> {
    /// The method as sent, by convention in upper case. The router refuses unknown methods.
    pub method: &'a str,
    /// The path before the question mark, not decoded.
    pub path: &'a str,
    /// Whether the path ends with a slash as sent. The router replaces `path` by its normal form.
    pub has_trailing_slash: bool,
    /// The query after the question mark, not decoded. Empty if there is none.
    pub query: &'a str,
    /// The body, without chunk headers.
    pub body: &'a [u8],
    head: Option<&'a Head>,
    bytes: &'a [u8],
}

impl<'a> Request<'a> {
    pub(super) fn new(head: &'a Head, bytes: &'a [u8], body: &'a [u8]) -> Self {
        // The parser has checked that the method is a token and the target is valid UTF-8.
        let method = std::str::from_utf8(head.method.of(bytes)).unwrap_or_default();
        let path = std::str::from_utf8(head.path.of(bytes)).unwrap_or_default();
        let query = std::str::from_utf8(head.query.of(bytes)).unwrap_or_default();
        // "http://host" and "http://host?query" request the root path (RFC 9110 section 4.2.3).
        let path = if path.is_empty() { "/" } else { path };
        Self { method, path, has_trailing_slash: path.ends_with('/'), query, body, head: Some(head), bytes }
    }

    pub(super) fn empty() -> Self {
        Self { method: "", path: "", has_trailing_slash: false, query: "", body: b"", head: None, bytes: b"" }
    }

    /// Return the first header with this name, ignoring case. Return None if there is none or if its value is not
    /// UTF-8.
    pub fn header(&self, name: &str) -> Option<&'a str> {
        let name = name.as_bytes();
        let headers = &self.head?.headers;
        let found = headers.iter().find(|header| header.name.of(self.bytes).eq_ignore_ascii_case(name))?;
        std::str::from_utf8(found.value.of(self.bytes)).ok()
    }

    /// Return all headers in the order received, without spaces around the values.
    pub fn headers(&self) -> impl Iterator<Item = (&'a str, &'a [u8])> + use<'a> {
        let bytes = self.bytes;
        let headers = self.head.map_or(&[][..], |head| head.headers.as_slice());
        headers.iter().map(move |header| {
            let name = std::str::from_utf8(header.name.of(bytes)).unwrap_or_default();
            (name, header.value.of(bytes))
        })
    }

    /// Return whether a browser sent the request for a web page. Browsers mark such requests with `Origin` or
    /// `Sec-Fetch-Site`.
    pub fn is_from_page(&self) -> bool {
        self.head.is_some_and(Head::is_from_page)
    }

    /// Return whether the request looks like that of a browser over plain HTTP, where a GET has neither mark of
    /// `is_from_page`. A page can empty `Accept-Language` but not remove it, and cannot add `Sec-Fetch-Mode`, which
    /// Node.js sends with it. Some HTTP libraries look the same.
    pub fn is_like_plain_browser(&self) -> bool {
        self.head.is_some_and(Head::has_browser_sign) && self.header("sec-fetch-mode").is_none()
    }

    /// Return whether the body is a form: `application/x-www-form-urlencoded`. The charset is ignored, because clients
    /// label UTF-8 forms as GBK (protocol/http.md section 1). A zip archive is never a form, although `curl
    /// --data-binary` labels it as one.
    pub fn is_form(&self) -> bool {
        is_form(self.header("content-type").unwrap_or_default(), self.body)
    }

    /// Return the merged parameters of query and form, as all form-style APIs accept them. Multipart forms are
    /// supported.
    pub fn params(&self) -> Result<Params<'a>, ParamsError> {
        if self.body.is_empty() {
            return Params::parse(self.query, None);
        }
        let content_type = self.header("content-type").unwrap_or_default();
        if is_form(content_type, self.body) {
            return Params::parse(self.query, Some(self.body));
        }
        let params = Params::parse(self.query, None)?;
        match multipart::boundary(content_type) {
            Some(boundary) => params.with_parts(self.body, boundary),
            None => Ok(params.with_other_body(self.body)),
        }
    }
}

fn is_form(content_type: &str, body: &[u8]) -> bool {
    const FORM: &str = "application/x-www-form-urlencoded";
    const ZIP_SIGNATURE: &[u8] = b"PK\x03\x04";
    let kind = content_type.split(';').next().unwrap_or_default().trim_ascii();
    kind.eq_ignore_ascii_case(FORM) && !body.starts_with(ZIP_SIGNATURE)
}
