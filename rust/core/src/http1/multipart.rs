//! Multipart forms (`multipart/form-data`, RFC 7578). `curl -F`, Postman and .NET send them.

use memchr::memmem;

use super::ParamsError;
use crate::limits::PART_HEAD_BYTES_MAX;

/// Name and value of a part. The name is empty if the part has none.
type Part<'a> = (&'a str, &'a [u8]);

/// Return the boundary of a multipart form from its Content-Type, or an empty string if it is missing. Return `None`
/// for all other types.
pub(super) fn boundary(content_type: &str) -> Option<&str> {
    let (kind, parameters) = content_type.split_once(';').unwrap_or((content_type, ""));
    let is_multipart = kind.trim_ascii().eq_ignore_ascii_case("multipart/form-data");
    is_multipart.then(|| parameter(parameters, "boundary").unwrap_or_default())
}

/// Iterates over the parts of a body, in the order sent.
pub(super) struct Parts<'a> {
    /// The bytes before each part. Only before a part at the start of the body, the line end is missing.
    delimiter: memmem::Finder<'static>,
    /// The bytes after the last delimiter that was read; `None` at the end.
    rest: Option<&'a [u8]>,
}

impl<'a> Parts<'a> {
    pub(super) fn new(body: &'a [u8], boundary: &str) -> Result<Self, ParamsError> {
        if boundary.is_empty() {
            return Err(ParamsError::Boundary);
        }
        let line = format!("\r\n--{boundary}");
        let delimiter = memmem::Finder::new(&line).into_owned();
        let first = match body.strip_prefix(&line.as_bytes()[2..]) {
            Some(rest) => rest,
            None => delimiter.find(body).map(|at| &body[at + line.len()..]).ok_or(ParamsError::Multipart)?,
        };
        Ok(Self { delimiter, rest: Some(first) })
    }

    fn read(&mut self, rest: &'a [u8]) -> Option<Part<'a>> {
        // `rest` starts with the line end of the delimiter. So the head ends with an empty line even if the part has no
        // headers.
        let head_len = memmem::find(&rest[..rest.len().min(PART_HEAD_BYTES_MAX)], b"\r\n\r\n")?;
        let value_len = self.delimiter.find(&rest[head_len + 2..])?;
        let value = rest.get(head_len + 4..head_len + 2 + value_len).unwrap_or_default();
        self.rest = Some(&rest[head_len + 2 + value_len + self.delimiter.needle().len()..]);
        let head = std::str::from_utf8(&rest[..head_len]).ok()?;
        let disposition = head.split("\r\n").filter_map(|line| line.split_once(':'));
        let mut disposition = disposition.filter(|(name, _)| name.eq_ignore_ascii_case("content-disposition"));
        let name = disposition.next().and_then(|(_, value)| parameter(value.split_once(';')?.1, "name"));
        Some((name.unwrap_or_default(), value))
    }
}

impl<'a> Iterator for Parts<'a> {
    type Item = Result<Part<'a>, ParamsError>;

    fn next(&mut self) -> Option<Self::Item> {
        let rest = self.rest.take()?;
        if rest.starts_with(b"--") {
            return None;
        }
        Some(self.read(rest).ok_or(ParamsError::Multipart))
    }
}

/// Return the value of a parameter in a header, with or without quotes.
fn parameter<'a>(mut text: &'a str, wanted: &str) -> Option<&'a str> {
    while let Some((name, after)) = text.split_once('=') {
        let (value, rest) = match after.strip_prefix('"') {
            Some(quoted) => quoted.split_once('"')?,
            None => after.split_once(';').unwrap_or((after, "")),
        };
        if name.trim_matches([';', ' ', '\t']).eq_ignore_ascii_case(wanted) {
            return Some(value.trim_ascii());
        }
        text = rest;
    }
    None
}
