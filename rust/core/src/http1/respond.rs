//! Writes responses (status line, headers, length and body) directly into the output buffer of the connection.

use super::head::has_control;
use super::{Http1, Refusal};

impl Http1 {
    /// Answer the current request and release it. Content-Length and Connection are added. The body is omitted if HTTP
    /// forbids it (HEAD, 204, 304). Control characters in header values become spaces, so that data from clients cannot
    /// add headers to the response.
    pub fn respond(&mut self, out: &mut Vec<u8>, status: u16, headers: &[(&str, &str)], body: &[u8]) {
        out.reserve(128 + body.len());
        write_status_line(out, status);
        for (name, value) in headers {
            write_header(out, name, value);
        }
        self.write_rest(out, status, &[body]);
    }

    /// Start a response of unknown length. Call [`respond_part`](Self::respond_part) for its data and then
    /// [`respond_end`](Self::respond_end). The response is chunked (RFC 9112 section 7.1). HTTP/1.0 does not support
    /// that, so there the end of the connection marks the end of the response.
    pub fn respond_begin(&mut self, out: &mut Vec<u8>, status: u16, headers: &[(&str, &str)]) {
        write_status_line(out, status);
        for (name, value) in headers {
            write_header(out, name, value);
        }
        self.write_date(out);
        self.wants_close |= self.head.is_http10();
        if self.wants_close {
            out.extend_from_slice(b"Connection: close\r\n");
        }
        out.extend_from_slice(if self.head.is_http10() { b"\r\n" } else { b"Transfer-Encoding: chunked\r\n\r\n" });
    }

    /// Write the next bytes of the body.
    pub fn respond_part(&mut self, out: &mut Vec<u8>, part: &[u8]) {
        // An empty chunk would end the body.
        if self.head.is_head_method() || part.is_empty() {
            return;
        }
        if self.head.is_http10() {
            out.extend_from_slice(part);
            return;
        }
        out.reserve(part.len() + 32);
        out.extend_from_slice(format!("{:x}\r\n", part.len()).as_bytes());
        out.extend_from_slice(part);
        out.extend_from_slice(b"\r\n");
    }

    /// End the response and release the request.
    pub fn respond_end(&mut self, out: &mut Vec<u8>) {
        if !self.head.is_head_method() && !self.head.is_http10() {
            out.extend_from_slice(b"0\r\n\r\n");
        }
        self.release();
    }

    /// Send a prepared response like [`respond`](Self::respond). `head` has the status line and all headers except
    /// Content-Length and Connection, each with CR LF, and no empty line at the end. `body` is given in parts.
    pub fn respond_raw(&mut self, out: &mut Vec<u8>, head: &[u8], body: &[&[u8]]) {
        out.extend_from_slice(head);
        self.write_rest(out, status_of(head), body);
    }

    /// Send an error in plain text and close the connection. Use this for protocol errors, and if the caller has a
    /// timeout (408) or no capacity (503).
    pub fn refuse(&mut self, out: &mut Vec<u8>, refusal: Refusal) {
        self.wants_close = true;
        self.was_refused = true;
        self.respond(out, refusal.status, &[("Content-Type", "text/plain;charset=UTF-8")], refusal.message.as_bytes());
    }

    fn write_date(&self, out: &mut Vec<u8>) {
        if self.date[0] != 0 {
            out.extend_from_slice(&self.date);
        }
    }

    fn write_rest(&mut self, out: &mut Vec<u8>, status: u16, body: &[&[u8]]) {
        self.write_date(out);
        if self.wants_close {
            out.extend_from_slice(b"Connection: close\r\n");
        } else if self.head.is_http10() {
            out.extend_from_slice(b"Connection: keep-alive\r\n");
        }
        // RFC 9110 section 8.6: a 204 has no Content-Length. A 304 could only have that of the 200 response, which is
        // unknown here.
        if matches!(status, 204 | 304) {
            out.extend_from_slice(b"\r\n");
        } else {
            let len: usize = body.iter().map(|piece| piece.len()).sum();
            out.extend_from_slice(b"Content-Length: ");
            out.extend_from_slice(itoa::Buffer::new().format(len).as_bytes());
            out.extend_from_slice(b"\r\n\r\n");
            if !self.head.is_head_method() {
                body.iter().for_each(|piece| out.extend_from_slice(piece));
            }
        }
        self.release();
    }
}

/// Parse the status in a prepared status line such as "HTTP/1.1 200 OK".
fn status_of(head: &[u8]) -> u16 {
    let digits = head.get(9..12).unwrap_or_default();
    digits.iter().fold(0, |status, byte| status * 10 + u16::from(byte.wrapping_sub(b'0') % 10))
}

/// Write a status line such as "HTTP/1.1 200 OK" with CR LF. Also use this to prepare heads for [`Http1::respond_raw`].
pub fn write_status_line(out: &mut Vec<u8>, status: u16) {
    out.extend_from_slice(b"HTTP/1.1 ");
    out.extend_from_slice(itoa::Buffer::new().format(status).as_bytes());
    out.push(b' ');
    out.extend_from_slice(reason(status).as_bytes());
    out.extend_from_slice(b"\r\n");
}

/// Return the reason phrase (RFC 9110 section 15) of a status that this server uses. Clients use only the number.
fn reason(status: u16) -> &'static str {
    match status {
        200 => "OK",
        204 => "No Content",
        304 => "Not Modified",
        400 => "Bad Request",
        401 => "Unauthorized",
        403 => "Forbidden",
        404 => "Not Found",
        405 => "Method Not Allowed",
        408 => "Request Timeout",
        409 => "Conflict",
        410 => "Gone",
        413 => "Content Too Large",
        414 => "URI Too Long",
        415 => "Unsupported Media Type",
        417 => "Expectation Failed",
        429 => "Too Many Requests",
        431 => "Request Header Fields Too Large",
        500 => "Internal Server Error",
        501 => "Not Implemented",
        503 => "Service Unavailable",
        505 => "HTTP Version Not Supported",
        _ => "Unknown",
    }
}

fn write_header(out: &mut Vec<u8>, name: &str, value: &str) {
    out.extend_from_slice(name.as_bytes());
    out.extend_from_slice(b": ");
    if has_control(value.as_bytes()) {
        out.extend(value.bytes().map(|byte| if byte.is_ascii_control() { b' ' } else { byte }));
    } else {
        out.extend_from_slice(value.as_bytes());
    }
    out.extend_from_slice(b"\r\n");
}
