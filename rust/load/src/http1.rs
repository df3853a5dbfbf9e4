//! Parses HTTP/1.1 responses with a Content-Length, which is all that a client with keep-alive needs here.

use memchr::{memchr, memmem};
use std::ops::Range;

/// Longest response head that is accepted.
const HEAD_BYTES_MAX: usize = 16 * 1024;

/// The result of [`parse`].
#[derive(Debug, PartialEq, Eq)]
pub enum Parsed {
    /// The response is incomplete. It needs at least `needed_bytes` bytes.
    Partial { needed_bytes: usize },
    /// A complete response. `body` is its range in the buffer, and the response ends with it.
    Whole { status: u16, body: Range<usize> },
}

/// The reason why the bytes are not a supported response.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum ResponseError {
    /// The first line is not a status line.
    #[error("not an HTTP/1.1 status line")]
    StatusLine,
    /// There is no Content-Length, and the status allows a body.
    #[error("the response has no Content-Length (chunked responses are not supported)")]
    Length,
    /// The end of the head is missing.
    #[error("the response head is longer than {HEAD_BYTES_MAX} bytes")]
    Head,
}

/// Parse one response at the start of `bytes`.
pub fn parse(bytes: &[u8]) -> Result<Parsed, ResponseError> {
    let Some(head_end) = memmem::find(bytes, b"\r\n\r\n") else {
        if bytes.len() > HEAD_BYTES_MAX {
            return Err(ResponseError::Head);
        }
        return Ok(Parsed::Partial { needed_bytes: bytes.len() + 1 });
    };
    let head = &bytes[..head_end + 2];
    let status = status(head)?;
    let length = match content_length(head) {
        Some(length) => length,
        None if status == 204 || status == 304 => 0,
        None => return Err(ResponseError::Length),
    };
    let body = head_end + 4..head_end + 4 + length;
    if bytes.len() < body.end {
        return Ok(Parsed::Partial { needed_bytes: body.end });
    }
    Ok(Parsed::Whole { status, body })
}

fn status(head: &[u8]) -> Result<u16, ResponseError> {
    let digits = head.strip_prefix(b"HTTP/1.1 ").and_then(|rest| rest.get(..3)).ok_or(ResponseError::StatusLine)?;
    std::str::from_utf8(digits).ok().and_then(|text| text.parse().ok()).ok_or(ResponseError::StatusLine)
}

/// Return the Content-Length of a head. All lines must end with CRLF.
fn content_length(head: &[u8]) -> Option<usize> {
    const NAME: &[u8] = b"content-length:";
    let mut rest = head;
    while let Some(end) = memchr(b'\n', rest) {
        let line = &rest[..end];
        if line.len() > NAME.len() && line[..NAME.len()].eq_ignore_ascii_case(NAME) {
            return std::str::from_utf8(&line[NAME.len()..]).ok()?.trim().parse().ok();
        }
        rest = &rest[end + 1..];
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    const ANSWER: &[u8] = b"HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\ncOntent-lenGth:  5 \r\n\r\nhello";

    #[test]
    fn complete_response_is_parsed() {
        let Ok(Parsed::Whole { status, body }) = parse(ANSWER) else { panic!("whole") };
        assert_eq!((status, &ANSWER[body]), (200, b"hello".as_slice()));
    }

    #[test]
    fn incomplete_response_reports_needed_bytes() {
        for length in 0..ANSWER.len() {
            match parse(&ANSWER[..length]) {
                Ok(Parsed::Partial { needed_bytes }) => assert!(needed_bytes > length && needed_bytes <= ANSWER.len()),
                other => panic!("{length} bytes gave {other:?}"),
            }
        }
    }

    #[test]
    fn bytes_of_next_response_are_not_used() {
        let two = [ANSWER, ANSWER].concat();
        let Ok(Parsed::Whole { body, .. }) = parse(&two) else { panic!("whole") };
        assert_eq!(body.end, ANSWER.len());
    }

    #[test]
    fn error_and_empty_statuses_are_parsed() {
        let answer = b"HTTP/1.1 404 Not Found\r\ncontent-length: 0\r\n\r\n";
        assert_eq!(parse(answer), Ok(Parsed::Whole { status: 404, body: answer.len()..answer.len() }));
        let answer = b"HTTP/1.1 204 No Content\r\n\r\n";
        assert_eq!(parse(answer), Ok(Parsed::Whole { status: 204, body: answer.len()..answer.len() }));
    }

    #[test]
    fn unsupported_responses_are_refused() {
        assert_eq!(parse(b"HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n"), Err(ResponseError::StatusLine));
        assert_eq!(parse(b"HTTP/1.1 2x0 OK\r\nContent-Length: 0\r\n\r\n"), Err(ResponseError::StatusLine));
        assert_eq!(parse(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"), Err(ResponseError::Length));
        assert_eq!(parse(&vec![b'a'; HEAD_BYTES_MAX + 1]), Err(ResponseError::Head));
    }
}
