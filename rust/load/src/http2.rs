//! The client side of HTTP/2 (RFC 9113), without I/O and limited to the needs of gRPC calls. It is cheap: a call needs
//! two small frame headers and a copy of its message. Response headers are not decoded, because the message shows
//! whether a call succeeded.

use crate::template::Template;

/// Length of a frame header.
const FRAME_HEAD_BYTES: usize = 9;
/// Maximum payload of a received frame. This is the default of HTTP/2.
const FRAME_BYTES_MAX: usize = 16 * 1024;
/// The receive window of each stream and of the connection.
const WINDOW_BYTES: u32 = (1 << 31) - 1;
/// Number of received bytes after which the connection's window is renewed.
const WINDOW_RENEWAL_BYTES: u32 = 1 << 28;
/// Default windows and header table size of a server (RFC 9113 section 6.5.2).
const DEFAULT_WINDOW_BYTES: i64 = 65_535;
const DEFAULT_HEADER_TABLE_BYTES: u32 = 4096;

const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const GOAWAY: u8 = 7;
const WINDOW_UPDATE: u8 = 8;

const END_STREAM: u8 = 1;
const ACK: u8 = 1;
const END_HEADERS: u8 = 4;
const PADDED: u8 = 8;

/// The reason why a connection must be closed.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum Http2Error {
    /// A frame exceeds the maximum payload.
    #[error("the server sent a frame of {0} bytes, the limit is {FRAME_BYTES_MAX}")]
    FrameTooLong(usize),
    /// The payload of a frame does not match its type.
    #[error("the server sent an invalid frame of type {0}")]
    InvalidFrame(u8),
    /// The server has ended the connection.
    #[error("the server sent GOAWAY with error code {0}")]
    GoAway(u32),
    /// A request does not fit into one frame.
    #[error("a request message of {0} bytes does not fit into one frame")]
    MessageTooLong(usize),
}

/// An event of a call.
#[derive(Debug, PartialEq, Eq)]
pub enum Event<'a> {
    /// A part of a response body.
    Data { stream: u32, bytes: &'a [u8], end: bool },
    /// The headers or the trailers of a response.
    Head { stream: u32, end: bool },
    /// The server has reset the call.
    Reset { stream: u32, code: u32 },
}

/// The settings of the server that this client must follow.
#[derive(Debug, Clone, Copy)]
struct Peer {
    header_table_bytes: u32,
    streams_count_max: u32,
    window_bytes: i64,
    frame_bytes_max: usize,
}

/// An HTTP/2 connection.
#[derive(Debug)]
pub struct Http2 {
    authority: String,
    partial: Vec<u8>,
    /// Bytes for the server. The caller removes the bytes that it has written.
    pub out: Vec<u8>,
    peer: Peer,
    /// Whether the settings of the server have arrived. Earlier requests could exceed its limits.
    pub has_server_settings: bool,
    /// Whether calls announce that the client accepts compressed messages. Set it before the first call.
    pub accepts_gzip: bool,
    /// The method of all calls with a single message. Set it before the first call.
    pub unary_path: &'static str,
    unary_head: Vec<u8>,
    next_stream: u32,
    long_stream: u32,
    long_stream_window: i64,
    send_window: i64,
    received_bytes: u32,
}

impl Http2 {
    /// Create a connection to `authority` (host:port). Its preface is in `out`.
    pub fn new(authority: &str) -> Self {
        let mut out = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec();
        frame_head(12, SETTINGS, 0, 0, &mut out);
        for (setting, value) in [(2u16, 0), (4, WINDOW_BYTES)] {
            out.extend_from_slice(&setting.to_be_bytes());
            out.extend_from_slice(&value.to_be_bytes());
        }
        frame_head(4, WINDOW_UPDATE, 0, 0, &mut out);
        out.extend_from_slice(&(WINDOW_BYTES - DEFAULT_WINDOW_BYTES as u32).to_be_bytes());
        Self {
            authority: authority.to_owned(),
            partial: Vec::new(),
            out,
            peer: Peer {
                header_table_bytes: DEFAULT_HEADER_TABLE_BYTES,
                streams_count_max: u32::MAX,
                window_bytes: DEFAULT_WINDOW_BYTES,
                frame_bytes_max: FRAME_BYTES_MAX,
            },
            has_server_settings: false,
            accepts_gzip: false,
            unary_path: "/Request/request",
            unary_head: Vec::new(),
            next_stream: 1,
            long_stream: 0,
            long_stream_window: 0,
            send_window: DEFAULT_WINDOW_BYTES,
            received_bytes: 0,
        }
    }

    /// Return how many calls can be open at the same time.
    pub fn streams_count_max(&self) -> u32 {
        self.peer.streams_count_max
    }

    /// Return whether flow control allows a message of this length now.
    pub fn may_send(&self, length: usize) -> bool {
        let length = length as i64;
        length <= self.send_window && length <= self.peer.window_bytes
    }

    /// Start a call with a single message and return its stream.
    pub fn unary(&mut self, message: &Template, number: u64, serial: u64) -> Result<u32, Http2Error> {
        self.check_length(message.len())?;
        let stream = self.take_stream();
        if self.unary_head.is_empty() {
            let head = first_head(self.unary_path, &self.authority, self.peer.header_table_bytes, self.accepts_gzip);
            frame_head(head.len(), HEADERS, END_HEADERS, stream, &mut self.out);
            self.out.extend_from_slice(&head);
            self.unary_head =
                later_head(self.unary_path, &self.authority, self.peer.header_table_bytes, self.accepts_gzip);
        } else {
            frame_head(self.unary_head.len(), HEADERS, END_HEADERS, stream, &mut self.out);
            self.out.extend_from_slice(&self.unary_head);
        }
        frame_head(message.len(), DATA, END_STREAM, stream, &mut self.out);
        message.write(number, serial, &mut self.out);
        self.send_window -= message.len() as i64;
        Ok(stream)
    }

    /// Open the stream for pushes and acknowledgements. A unary call must be sent before it, to fill the header table.
    pub fn open_long_stream(&mut self) -> u32 {
        let stream = self.take_stream();
        let head = later_head(LONG_STREAM_PATH, &self.authority, self.peer.header_table_bytes, self.accepts_gzip);
        frame_head(head.len(), HEADERS, END_HEADERS, stream, &mut self.out);
        self.out.extend_from_slice(&head);
        self.long_stream = stream;
        self.long_stream_window = self.peer.window_bytes;
        stream
    }

    /// Send a message on the long stream. Return false if flow control does not allow it now.
    pub fn send_long(&mut self, message: &Template) -> Result<bool, Http2Error> {
        self.check_length(message.len())?;
        let length = message.len() as i64;
        if length > self.send_window.min(self.long_stream_window) {
            return Ok(false);
        }
        frame_head(message.len(), DATA, 0, self.long_stream, &mut self.out);
        message.write(0, 0, &mut self.out);
        self.send_window -= length;
        self.long_stream_window -= length;
        Ok(true)
    }

    /// Process bytes from the server. Report the events of calls, and write responses to all other frames to `out`.
    pub fn feed(&mut self, bytes: &[u8], on_event: &mut impl FnMut(Event<'_>)) -> Result<(), Http2Error> {
        if self.partial.is_empty() {
            let used = self.frames(bytes, on_event)?;
            self.partial.extend_from_slice(&bytes[used..]);
            return Ok(());
        }
        let mut buffered = std::mem::take(&mut self.partial);
        buffered.extend_from_slice(bytes);
        let used = self.frames(&buffered, on_event)?;
        buffered.drain(..used);
        self.partial = buffered;
        Ok(())
    }

    fn frames(&mut self, bytes: &[u8], on_event: &mut impl FnMut(Event<'_>)) -> Result<usize, Http2Error> {
        let mut at = 0;
        while let Some(head) = bytes.get(at..at + FRAME_HEAD_BYTES) {
            let length = u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize;
            if length > FRAME_BYTES_MAX {
                return Err(Http2Error::FrameTooLong(length));
            }
            let Some(content) = bytes.get(at + FRAME_HEAD_BYTES..at + FRAME_HEAD_BYTES + length) else { break };
            let stream = u32_of(&head[5..]) & 0x7fff_ffff;
            self.frame(head[3], head[4], stream, content, on_event)?;
            at += FRAME_HEAD_BYTES + length;
        }
        Ok(at)
    }

    fn frame(
        &mut self,
        kind: u8,
        flags: u8,
        stream: u32,
        content: &[u8],
        on_event: &mut impl FnMut(Event<'_>),
    ) -> Result<(), Http2Error> {
        let end = flags & END_STREAM != 0;
        match kind {
            DATA => {
                self.count_received(content.len() as u32);
                let bytes = if flags & PADDED != 0 { unpadded(content)? } else { content };
                on_event(Event::Data { stream, bytes, end });
            }
            HEADERS => on_event(Event::Head { stream, end }),
            RST_STREAM if content.len() == 4 => on_event(Event::Reset { stream, code: u32_of(content) }),
            SETTINGS if flags & ACK == 0 => self.settings(content)?,
            PING if content.len() == 8 && flags & ACK != 0 => {}
            PING if content.len() == 8 => {
                frame_head(8, PING, ACK, 0, &mut self.out);
                self.out.extend_from_slice(content);
            }
            GOAWAY if content.len() >= 8 => return Err(Http2Error::GoAway(u32_of(&content[4..]))),
            WINDOW_UPDATE if content.len() == 4 => self.window_update(stream, u32_of(content)),
            RST_STREAM | PING | GOAWAY | WINDOW_UPDATE => return Err(Http2Error::InvalidFrame(kind)),
            _ => {} // CONTINUATION belongs to headers, which are not decoded; other types are ignored
        }
        Ok(())
    }

    fn settings(&mut self, content: &[u8]) -> Result<(), Http2Error> {
        if !content.len().is_multiple_of(6) {
            return Err(Http2Error::InvalidFrame(SETTINGS));
        }
        for entry in content.as_chunks::<6>().0 {
            let value = u32_of(&entry[2..]);
            match u16::from_be_bytes([entry[0], entry[1]]) {
                1 => self.peer.header_table_bytes = value,
                3 => self.peer.streams_count_max = value,
                4 => {
                    self.long_stream_window += i64::from(value) - self.peer.window_bytes;
                    self.peer.window_bytes = i64::from(value);
                }
                5 => self.peer.frame_bytes_max = value as usize,
                _ => {}
            }
        }
        self.has_server_settings = true;
        frame_head(0, SETTINGS, ACK, 0, &mut self.out);
        Ok(())
    }

    fn window_update(&mut self, stream: u32, bytes: u32) {
        if stream == 0 {
            self.send_window += i64::from(bytes);
        } else if stream == self.long_stream {
            self.long_stream_window += i64::from(bytes);
        }
    }

    fn count_received(&mut self, bytes: u32) {
        self.received_bytes += bytes;
        if self.received_bytes > WINDOW_RENEWAL_BYTES {
            frame_head(4, WINDOW_UPDATE, 0, 0, &mut self.out);
            self.out.extend_from_slice(&self.received_bytes.to_be_bytes());
            self.received_bytes = 0;
        }
    }

    fn check_length(&self, length: usize) -> Result<(), Http2Error> {
        if length > self.peer.frame_bytes_max { Err(Http2Error::MessageTooLong(length)) } else { Ok(()) }
    }

    fn take_stream(&mut self) -> u32 {
        let stream = self.next_stream;
        self.next_stream += 2;
        stream
    }
}

fn frame_head(length: usize, kind: u8, flags: u8, stream: u32, out: &mut Vec<u8>) {
    let length = (length as u32).to_be_bytes();
    let stream = stream.to_be_bytes();
    out.extend_from_slice(&[length[1], length[2], length[3], kind, flags, stream[0], stream[1], stream[2], stream[3]]);
}

fn u32_of(bytes: &[u8]) -> u32 {
    bytes.iter().take(4).fold(0, |value, &byte| value << 8 | u32::from(byte))
}

/// Return the payload of a padded frame without its padding (RFC 9113 section 6.1).
fn unpadded(content: &[u8]) -> Result<&[u8], Http2Error> {
    let (&padding, rest) = content.split_first().ok_or(Http2Error::InvalidFrame(DATA))?;
    let length = rest.len().checked_sub(usize::from(padding)).ok_or(Http2Error::InvalidFrame(DATA))?;
    Ok(&rest[..length])
}

const LONG_STREAM_PATH: &str = "/BiRequestStream/requestBiStream";
const USER_AGENT: &str = "nacos-load";
const ACCEPT_ENCODING: &str = "grpc-accept-encoding";
const CONTENT_TYPE: &str = "application/grpc";
/// `:method POST` and `:scheme http` in the static table (RFC 7541 appendix A).
const METHOD_AND_SCHEME: [u8; 2] = [0x83, 0x86];
/// Indexes of the header names in the static table.
const AUTHORITY_NAME: u8 = 1;
const PATH_NAME: u8 = 4;
const CONTENT_TYPE_NAME: u8 = 31;
const USER_AGENT_NAME: u8 = 58;

/// Return the first request headers of a connection. Like other gRPC clients, it puts the fields into the header table,
/// so that later headers need only a few bytes. If the server's table is smaller than the default, the client disables
/// the table and sends plain literals.
fn first_head(path: &str, authority: &str, table_bytes: u32, accepts_gzip: bool) -> Vec<u8> {
    if table_bytes < DEFAULT_HEADER_TABLE_BYTES {
        let mut head = vec![0x20]; // dynamic table size update to 0 (RFC 7541 section 4.2)
        head.extend_from_slice(&later_head(path, authority, table_bytes, accepts_gzip));
        return head;
    }
    let mut head = METHOD_AND_SCHEME.to_vec();
    for (name, value) in [(PATH_NAME, path), (AUTHORITY_NAME, authority), (CONTENT_TYPE_NAME, CONTENT_TYPE)] {
        head.push(0x40 | name);
        string(value, &mut head);
    }
    head.push(0x40);
    string("te", &mut head);
    string("trailers", &mut head);
    head.push(0x40 | USER_AGENT_NAME);
    string(USER_AGENT, &mut head);
    if accepts_gzip {
        head.push(0x40);
        string(ACCEPT_ENCODING, &mut head);
        string("gzip", &mut head);
    }
    head
}

/// Return the headers of a later request.
fn later_head(path: &str, authority: &str, table_bytes: u32, accepts_gzip: bool) -> Vec<u8> {
    let mut head = METHOD_AND_SCHEME.to_vec();
    if table_bytes >= DEFAULT_HEADER_TABLE_BYTES {
        // The newest entry is 62: grpc-accept-encoding if it is sent, user-agent, te, content-type, authority, path.
        let path_index = 66 + u8::from(accepts_gzip);
        if path == LONG_STREAM_PATH {
            head.push(PATH_NAME);
            string(path, &mut head);
        } else {
            head.push(0x80 | path_index);
        }
        head.extend((62..path_index).rev().map(|index| 0x80 | index));
        return head;
    }
    for (name, value) in [(PATH_NAME, path), (AUTHORITY_NAME, authority)] {
        head.push(name);
        string(value, &mut head);
    }
    for (name, value) in [(CONTENT_TYPE_NAME, CONTENT_TYPE), (USER_AGENT_NAME, USER_AGENT)] {
        head.extend_from_slice(&[0x0f, name - 15]); // an integer with a 4-bit prefix, above 14
        string(value, &mut head);
    }
    head.push(0);
    string("te", &mut head);
    string("trailers", &mut head);
    if accepts_gzip {
        head.push(0);
        string(ACCEPT_ENCODING, &mut head);
        string("gzip", &mut head);
    }
    head
}

/// Write a string literal without Huffman coding. All strings here are shorter than 127 bytes.
fn string(text: &str, out: &mut Vec<u8>) {
    debug_assert!(text.len() < 127);
    out.push(text.len() as u8);
    out.extend_from_slice(text.as_bytes());
}

#[cfg(test)]
#[path = "http2_tests.rs"]
mod tests;
