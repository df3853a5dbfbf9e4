//! A gRPC connection of a Nacos client: unary calls, and one long stream for pushes and their acknowledgements. The
//! client sends ServerCheck, opens the stream, sends ConnectionSetup on it, and can then send any request.

use crate::connection::{Answer, Connection, ConnectionError, SCRATCH_BYTES};
use crate::expect::{Expect, shown, succeeded, succeeded_quickly};
use crate::http_connection::Requests;
use crate::http2::{Event, Http2};
use crate::payload::{Payload, grpc_message};
use crate::socket::{ANSWER_TIMEOUT, Socket};
use crate::template::Template;
use serde_json::Value;
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

/// Pause after the setup message, until the server has read it. All SDKs wait like this.
pub const SETUP_PAUSE: Duration = Duration::from_millis(100);
/// Length of the prefix of a gRPC message: compression flag and length.
pub const PREFIX_BYTES: usize = 5;

/// A push from the server.
#[derive(Debug)]
pub struct Push {
    /// Class name of the request.
    pub kind: String,
    /// The JSON of the request.
    pub body: Vec<u8>,
}

/// A gRPC connection of the load.
#[derive(Debug)]
pub struct GrpcConnection {
    socket: Socket,
    http2: Http2,
    calls: Calls,
    requests: Option<(Template, u64, u64)>,
    sent_count: u64,
    in_flight_max: usize,
}

/// A call without a response.
#[derive(Debug, Default)]
struct Call {
    started_ns: u64,
    buffer: Vec<u8>,
    /// The result once the message has arrived: the error, or None if the response is correct.
    result: Option<Option<String>>,
}

/// The calls in flight, and the checks for their responses.
#[derive(Debug)]
struct Calls {
    /// The stream of each entry in `calls`; 0 marks a free entry.
    streams: Vec<u32>,
    /// Searches begin here, because responses mostly have the order of their requests.
    last_index: usize,
    calls: Vec<Call>,
    in_flight: usize,
    expect: Expect,
    checked_first: bool,
    check_all: bool,
    /// The stream whose response is returned by `call`, and that response.
    captured_stream: u32,
    captured: Option<Vec<u8>>,
    long_stream: u32,
    long_buffer: Vec<u8>,
    acknowledgements: Vec<Template>,
    keep_pushes: bool,
    pushes: Vec<Push>,
    broken: Option<ConnectionError>,
}

/// Open connections and set up each one like a client of the server.
pub fn open_all(address: SocketAddr, is_encrypted: bool, count: usize) -> Result<Vec<GrpcConnection>, ConnectionError> {
    let mut connections = Vec::with_capacity(count);
    for _ in 0..count {
        let mut connection = GrpcConnection::open(address, is_encrypted)?;
        connection.call("ServerCheckRequest", &Template::new("{}"))?;
        connection.set_up()?;
        connections.push(connection);
    }
    std::thread::sleep(SETUP_PAUSE);
    for connection in &mut connections {
        connection.call("HealthCheckRequest", &Template::new("{}"))?;
    }
    Ok(connections)
}

/// Open a connection to etcd, whose calls store values.
pub fn open_etcd(address: SocketAddr, is_encrypted: bool) -> Result<GrpcConnection, ConnectionError> {
    let mut connection = GrpcConnection::open(address, is_encrypted)?;
    connection.http2.unary_path = "/etcdserverpb.KV/Put";
    Ok(connection)
}

/// Return the first message on the stream for pushes.
pub fn setup_message() -> Template {
    let setup = Template::new(concat!(
        r#"{"clientVersion":"Nacos-Java-Client:v2.4.3","tenant":"","labels":{"source":"sdk","module":"naming","#,
        r#""AppName":"unknown"},"headers":{},"module":"internal"}"#
    ));
    grpc_message("ConnectionSetupRequest", &setup)
}

impl GrpcConnection {
    fn open(address: SocketAddr, is_encrypted: bool) -> Result<Self, ConnectionError> {
        let socket = Socket::connect(address, is_encrypted.then_some("h2"))?;
        let http2 = Http2::new(&address.to_string());
        let mut connection =
            Self { socket, http2, calls: Calls::new(), requests: None, sent_count: 0, in_flight_max: 1 };
        connection.flush()?;
        connection.wait_until(|connection| connection.http2.has_server_settings)?;
        Ok(connection)
    }

    fn set_up(&mut self) -> Result<(), ConnectionError> {
        self.calls.long_stream = self.http2.open_long_stream();
        self.http2.send_long(&setup_message())?;
        self.flush()
    }

    /// Set the requests to send, and how many can be in flight.
    pub fn prepare(&mut self, requests: Requests, in_flight_max: usize) -> Result<(), ConnectionError> {
        let allowed = self.http2.streams_count_max().saturating_sub(1) as usize; // one is the long stream
        if in_flight_max > allowed {
            let message = format!("the server allows {allowed} parallel calls, but --in-flight is {in_flight_max}");
            return Err(ConnectionError::Refused(message));
        }
        self.in_flight_max = in_flight_max;
        self.calls.expect = requests.expect;
        self.calls.checked_first = false;
        self.calls.check_all = false;
        self.requests = Some((requests.template, requests.serial, requests.serial_step));
        self.sent_count = 0;
        Ok(())
    }

    /// Send one request and return the JSON of its response. An error response is returned as an error.
    pub fn call(&mut self, kind: &str, json: &Template) -> Result<Value, ConnectionError> {
        let stream = self.http2.unary(&grpc_message(kind, json), 0, 0)?;
        self.calls.begin(stream, 0);
        self.calls.captured_stream = stream;
        self.flush()?;
        self.wait_until(|connection| connection.calls.captured.is_some() && connection.calls.in_flight == 0)?;
        let body = self.calls.captured.take().unwrap_or_default();
        if !succeeded(&body) {
            return Err(ConnectionError::Refused(format!("{kind} was refused: {}", shown(&body))));
        }
        serde_json::from_slice(&body).map_err(|error| ConnectionError::Refused(format!("{kind}: {error}")))
    }

    /// Store pushes for [`GrpcConnection::take_pushes`]. All pushes are acknowledged in any case.
    pub fn keep_pushes(&mut self) {
        self.calls.keep_pushes = true;
    }

    /// Return the pushes since the last call.
    pub fn take_pushes(&mut self) -> Vec<Push> {
        std::mem::take(&mut self.calls.pushes)
    }

    fn wait_until(&mut self, done: impl Fn(&Self) -> bool) -> Result<(), ConnectionError> {
        self.socket.stream.set_nonblocking(false)?;
        let mut scratch = vec![0; SCRATCH_BYTES];
        let begin = Instant::now();
        while !done(self) {
            if begin.elapsed() > ANSWER_TIMEOUT {
                return Err(ConnectionError::Timeout(ANSWER_TIMEOUT.as_secs()));
            }
            self.receive(&mut scratch, &mut Vec::new())?;
        }
        Ok(())
    }
}

impl Connection for GrpcConnection {
    fn socket(&self) -> &TcpStream {
        &self.socket.stream
    }

    fn room(&self) -> usize {
        match &self.requests {
            Some((template, ..)) if self.http2.may_send(template.len()) => self.in_flight_max - self.calls.in_flight,
            _ => 0,
        }
    }

    fn in_flight(&self) -> usize {
        self.calls.in_flight
    }

    fn start(&mut self, started_ns: u64) -> Result<(), ConnectionError> {
        if let Some((template, serial, serial_step)) = &self.requests {
            let stream = self.http2.unary(template, self.sent_count, serial + self.sent_count * serial_step)?;
            self.calls.begin(stream, started_ns);
            self.sent_count += 1;
        }
        Ok(())
    }

    fn flush(&mut self) -> Result<(), ConnectionError> {
        self.socket.write(&mut self.http2.out)
    }

    fn receive(&mut self, scratch: &mut [u8], answers: &mut Vec<Answer>) -> Result<(), ConnectionError> {
        let Self { socket, http2, calls, .. } = self;
        socket.read(scratch, |bytes| {
            http2.feed(bytes, &mut |event| calls.on_event(&event, answers))?;
            calls.broken.take().map_or(Ok(()), Err)
        })?;
        while let Some(acknowledgement) = self.calls.acknowledgements.last() {
            if !self.http2.send_long(acknowledgement)? {
                break;
            }
            self.calls.acknowledgements.pop();
        }
        self.flush()
    }

    fn check_all(&mut self) {
        self.calls.check_all = true;
    }
}

impl Calls {
    fn new() -> Self {
        Self {
            streams: Vec::new(),
            last_index: 0,
            calls: Vec::new(),
            in_flight: 0,
            expect: Expect::Success,
            checked_first: false,
            check_all: false,
            captured_stream: 0,
            captured: None,
            long_stream: 0,
            long_buffer: Vec::new(),
            acknowledgements: Vec::new(),
            keep_pushes: false,
            pushes: Vec::new(),
            broken: None,
        }
    }

    fn begin(&mut self, stream: u32, started_ns: u64) {
        let index = self.index(0).unwrap_or_else(|| {
            self.streams.push(0);
            self.calls.push(Call::default());
            self.calls.len() - 1
        });
        self.streams[index] = stream;
        self.calls[index].started_ns = started_ns;
        self.in_flight += 1;
    }

    /// Return the index of a stream's call. There are only a few calls, so a linear search is cheaper than hashing.
    fn index(&mut self, stream: u32) -> Option<usize> {
        let mut indices = (self.last_index..self.streams.len()).chain(0..self.last_index);
        self.last_index = indices.find(|index| self.streams[*index] == stream)?;
        Some(self.last_index)
    }

    fn on_event(&mut self, event: &Event<'_>, answers: &mut Vec<Answer>) {
        let (stream, end) = match *event {
            Event::Data { stream, end, .. } | Event::Head { stream, end } => (stream, end),
            Event::Reset { stream, .. } => (stream, true),
        };
        if stream == self.long_stream && stream != 0 {
            return self.on_long_event(event, end);
        }
        let Some(index) = self.index(stream).filter(|_| stream != 0) else {
            self.broken = Some(ConnectionError::Unexpected(format!("{event:?}")));
            return;
        };
        match event {
            Event::Data { bytes, .. } => self.on_data(index, bytes),
            Event::Reset { code, .. } => {
                self.calls[index].result = Some(Some(format!("the call was reset with error code {code}")));
            }
            Event::Head { .. } => {}
        }
        if end {
            self.end(index, answers);
        }
    }

    fn on_data(&mut self, index: usize, bytes: &[u8]) {
        if self.calls[index].buffer.is_empty() && message_length(bytes) == Some(bytes.len()) {
            self.calls[index].result = Some(self.check_response(index, &bytes[PREFIX_BYTES..]));
            return;
        }
        let mut buffer = std::mem::take(&mut self.calls[index].buffer);
        buffer.extend_from_slice(bytes);
        if message_length(&buffer) == Some(buffer.len()) {
            self.calls[index].result = Some(self.check_response(index, &buffer[PREFIX_BYTES..]));
            buffer.clear();
        }
        self.calls[index].buffer = buffer;
    }

    /// Return the error in a response, if any.
    fn check_response(&mut self, index: usize, message: &[u8]) -> Option<String> {
        if matches!(self.expect, Expect::AnyMessage) {
            return None;
        }
        let captured = self.streams[index] == self.captured_stream;
        let check = self.check_all || !self.checked_first;
        if !captured && !check && succeeded_quickly(message) {
            return None;
        }
        let payload = match Payload::decode(message) {
            Ok(payload) => payload,
            Err(error) => return Some(error.to_string()),
        };
        if captured {
            self.captured = Some(payload.body.to_vec());
            return None;
        }
        if !succeeded(payload.body) || payload.kind == "ErrorResponse" {
            return Some(format!("{}: {}", payload.kind, shown(payload.body)));
        }
        self.checked_first = true;
        if check { self.expect.check(payload.body).err() } else { None }
    }

    fn end(&mut self, index: usize, answers: &mut Vec<Answer>) {
        let call = &mut self.calls[index];
        call.buffer.clear();
        let failure =
            call.result.take().unwrap_or_else(|| Some("the call ended without a complete message".to_owned()));
        answers.push(Answer { started_ns: call.started_ns, failure });
        if self.streams[index] == self.captured_stream {
            self.captured_stream = 0;
            self.captured.get_or_insert_default();
        }
        self.streams[index] = 0;
        self.in_flight -= 1;
    }

    fn on_long_event(&mut self, event: &Event<'_>, end: bool) {
        if end {
            self.broken = Some(ConnectionError::Refused("the server ended the push stream".to_owned()));
        }
        let Event::Data { bytes, .. } = event else { return };
        let mut buffer = std::mem::take(&mut self.long_buffer);
        buffer.extend_from_slice(bytes);
        let mut rest = buffer.as_slice();
        while let Some((message, after)) = message_length(rest).and_then(|length| rest.split_at_checked(length)) {
            rest = after;
            if let Err(error) = self.on_push(&message[PREFIX_BYTES..]) {
                self.broken = Some(error);
            }
        }
        let used = buffer.len() - rest.len();
        buffer.drain(..used);
        self.long_buffer = buffer;
    }

    fn on_push(&mut self, message: &[u8]) -> Result<(), ConnectionError> {
        let payload = Payload::decode(message)?;
        match payload.kind.strip_suffix("Request") {
            Some("SetupAck") => return Ok(()),
            Some("ConnectReset") | None => {
                return Err(ConnectionError::Unexpected(format!("{} {}", payload.kind, shown(payload.body))));
            }
            Some(name) => {
                let json: Value = serde_json::from_slice(payload.body)
                    .map_err(|error| ConnectionError::Refused(format!("a push without valid JSON: {error}")))?;
                let acknowledgement = Template::new(&format!(
                    r#"{{"resultCode":200,"errorCode":0,"success":true,"requestId":{}}}"#,
                    json["requestId"]
                ));
                self.acknowledgements.push(grpc_message(&format!("{name}Response"), &acknowledgement));
            }
        }
        if self.keep_pushes {
            self.pushes.push(Push { kind: payload.kind.to_owned(), body: payload.body.to_vec() });
        }
        Ok(())
    }
}

/// Return the length of the gRPC message at the start of `bytes` with its prefix, or None if the prefix is incomplete.
pub fn message_length(bytes: &[u8]) -> Option<usize> {
    let prefix = bytes.get(..PREFIX_BYTES)?;
    Some(PREFIX_BYTES + u32::from_be_bytes([prefix[1], prefix[2], prefix[3], prefix[4]]) as usize)
}

#[cfg(test)]
#[path = "grpc_connection_tests.rs"]
mod tests;
