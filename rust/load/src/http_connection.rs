//! An HTTP/1.1 connection with keep-alive and one request at a time, as 1.x clients use it.

use crate::connection::{Answer, Connection, ConnectionError, SCRATCH_BYTES};
use crate::expect::{Expect, shown};
use crate::http1::{Parsed, parse};
use crate::socket::{ANSWER_TIMEOUT, Socket};
use crate::template::Template;
use std::net::{SocketAddr, TcpStream};
use std::time::Instant;

/// The requests that a connection sends repeatedly.
#[derive(Debug, Clone)]
pub struct Requests {
    /// The request. Its numbers change with each use.
    pub template: Template,
    /// The expected content of the responses.
    pub expect: Expect,
    /// The first serial number and the distance to the next one. Connections use interleaved numbers.
    pub serial: u64,
    pub serial_step: u64,
}

impl Requests {
    /// Create requests whose numbers do not change.
    pub fn once(template: Template, expect: Expect) -> Self {
        Self { template, expect, serial: 0, serial_step: 0 }
    }
}

/// An HTTP connection of the load.
#[derive(Debug)]
pub struct HttpConnection {
    socket: Socket,
    out: Vec<u8>,
    requests: Requests,
    sent_count: u64,
    responses: Responses,
}

/// The receiving side. At most one response is outstanding.
#[derive(Debug, Default)]
struct Responses {
    buffer: Vec<u8>,
    needed_bytes: usize,
    waiting_since_ns: Option<u64>,
    checked_first: bool,
    check_all: bool,
}

impl HttpConnection {
    /// Connect to the server.
    pub fn open(address: SocketAddr, is_encrypted: bool, requests: Requests) -> Result<Self, ConnectionError> {
        let socket = Socket::connect(address, is_encrypted.then_some("http/1.1"))?;
        Ok(Self { socket, out: Vec::new(), requests, sent_count: 0, responses: Responses::default() })
    }

    /// Set the requests to send.
    pub fn prepare(&mut self, requests: Requests) {
        self.requests = requests;
        self.sent_count = 0;
        self.responses.checked_first = false;
    }

    /// Send a single request and return status and body. Only use this on a connection without load.
    pub fn ask(&mut self, request: &[u8]) -> Result<(u16, Vec<u8>), ConnectionError> {
        let mut out = request.to_vec();
        self.socket.write(&mut out)?;
        let mut buffer = Vec::new();
        let mut scratch = vec![0; SCRATCH_BYTES];
        let begin = Instant::now();
        while begin.elapsed() < ANSWER_TIMEOUT {
            self.socket.read(&mut scratch, |bytes| {
                buffer.extend_from_slice(bytes);
                Ok(())
            })?;
            if let Parsed::Whole { status, body } = parse(&buffer)? {
                return Ok((status, buffer[body].to_vec()));
            }
        }
        Err(ConnectionError::Timeout(ANSWER_TIMEOUT.as_secs()))
    }
}

impl Connection for HttpConnection {
    fn socket(&self) -> &TcpStream {
        &self.socket.stream
    }

    fn room(&self) -> usize {
        1 - self.in_flight()
    }

    fn in_flight(&self) -> usize {
        usize::from(self.responses.waiting_since_ns.is_some())
    }

    fn start(&mut self, started_ns: u64) -> Result<(), ConnectionError> {
        let serial = self.requests.serial + self.sent_count * self.requests.serial_step;
        self.requests.template.write(self.sent_count, serial, &mut self.out);
        self.sent_count += 1;
        self.responses.waiting_since_ns = Some(started_ns);
        Ok(())
    }

    fn flush(&mut self) -> Result<(), ConnectionError> {
        self.socket.write(&mut self.out)
    }

    fn receive(&mut self, scratch: &mut [u8], answers: &mut Vec<Answer>) -> Result<(), ConnectionError> {
        let Self { socket, responses, requests, .. } = self;
        socket.read(scratch, |bytes| responses.feed(bytes, &requests.expect, answers))
    }

    fn check_all(&mut self) {
        self.responses.check_all = true;
    }
}

impl Responses {
    fn feed(&mut self, bytes: &[u8], expect: &Expect, answers: &mut Vec<Answer>) -> Result<(), ConnectionError> {
        if self.buffer.is_empty() && self.take(bytes, expect, answers)? {
            return Ok(());
        }
        self.buffer.extend_from_slice(bytes);
        if self.buffer.len() >= self.needed_bytes {
            let buffer = std::mem::take(&mut self.buffer);
            let is_complete = self.take(&buffer, expect, answers)?;
            self.buffer = buffer;
            if is_complete {
                self.buffer.clear();
            }
        }
        Ok(())
    }

    /// Handle the outstanding response if it is complete. Return whether it was.
    fn take(&mut self, bytes: &[u8], expect: &Expect, answers: &mut Vec<Answer>) -> Result<bool, ConnectionError> {
        match parse(bytes)? {
            Parsed::Partial { needed_bytes } => {
                self.needed_bytes = needed_bytes;
                Ok(false)
            }
            Parsed::Whole { status, body } => {
                let (Some(started_ns), true) = (self.waiting_since_ns.take(), body.end == bytes.len()) else {
                    return Err(ConnectionError::Unexpected(shown(bytes)));
                };
                let body = &bytes[body];
                let failure = if status != 200 {
                    Some(format!("HTTP status {status}: {}", shown(body)))
                } else if self.check_all || !self.checked_first {
                    expect.check(body).err()
                } else {
                    None
                };
                self.checked_first = true;
                answers.push(Answer { started_ns, failure });
                Ok(true)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ANSWER: &[u8] = b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello";

    fn waiting() -> Responses {
        Responses { waiting_since_ns: Some(7), ..Responses::default() }
    }

    fn feed(responses: &mut Responses, pieces: &[&[u8]]) -> Result<Vec<Answer>, ConnectionError> {
        let mut answers = Vec::new();
        for piece in pieces {
            responses.feed(piece, &Expect::Text("hello".into()), &mut answers)?;
        }
        Ok(answers)
    }

    #[test]
    fn response_in_pieces_gives_one_answer() {
        for cut in 0..=ANSWER.len() {
            let (start, end) = ANSWER.split_at(cut);
            let pieces: Vec<&[u8]> = [start, end].into_iter().filter(|piece| !piece.is_empty()).collect();
            let answers = feed(&mut waiting(), &pieces).expect("valid");
            assert_eq!(answers, [Answer { started_ns: 7, failure: None }], "cut at {cut}");
        }
        let bytes: Vec<&[u8]> = ANSWER.chunks(1).collect();
        let mut responses = waiting();
        assert_eq!(feed(&mut responses, &bytes).expect("valid").len(), 1);
        assert!(responses.buffer.is_empty());
    }

    #[test]
    fn first_and_last_responses_are_checked() {
        let other = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nno";
        let mut responses = waiting();
        assert!(feed(&mut responses, &[other]).expect("valid")[0].failure.is_some());
        responses.waiting_since_ns = Some(8);
        assert!(feed(&mut responses, &[other]).expect("valid")[0].failure.is_none());
        responses.waiting_since_ns = Some(9);
        responses.check_all = true;
        assert!(feed(&mut responses, &[other]).expect("valid")[0].failure.is_some());
    }

    #[test]
    fn error_status_is_a_failure() {
        let mut responses = Responses { checked_first: true, ..waiting() };
        let answers = feed(&mut responses, &[b"HTTP/1.1 503 Busy\r\nContent-Length: 0\r\n\r\n"]).expect("valid");
        assert_eq!(answers[0].failure.as_deref(), Some("HTTP status 503: 0 bytes ``"));
    }

    #[test]
    fn unexpected_data_is_an_error() {
        assert!(matches!(feed(&mut Responses::default(), &[ANSWER]), Err(ConnectionError::Unexpected(_))));
        assert!(matches!(feed(&mut waiting(), &[&[ANSWER, b"x"].concat()]), Err(ConnectionError::Unexpected(_))));
    }
}
