//! The Nacos `Payload` message. Decoding copies nothing, encoding needs one allocation.
//!
//! `Payload { Metadata metadata = 2; Any body = 3 }`, `Metadata { string type = 3; map<string,string> headers = 7;
//! string clientIp = 8 }`, `Any { string type_url = 1; bytes value = 2 }` (protocol/grpc.md section 1.1). The body is
//! JSON text, not an encoded protobuf.

use bytes::{BufMut, Bytes, BytesMut};

use crate::limits::PAYLOAD_HEADERS_COUNT_MAX;

/// The reason why bytes are not a valid `Payload`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum PayloadError {
    /// A length or number exceeds the bytes that contain it.
    #[error("the payload is truncated")]
    Truncated,
    /// A field number or wire type that does not exist in protobuf, or a number with more than 64 bits.
    #[error("the payload is not valid protobuf")]
    Malformed,
    /// A text field that is not UTF-8.
    #[error("a text field of the payload is not valid UTF-8")]
    Utf8,
    /// More than `PAYLOAD_HEADERS_COUNT_MAX` headers.
    #[error("the payload has more than {PAYLOAD_HEADERS_COUNT_MAX} headers")]
    Headers,
}

/// A decoded message that borrows from the encoded bytes.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Payload<'a> {
    /// `metadata.type`: the simple class name that determines the type of the body.
    pub kind: &'a str,
    /// `metadata.clientIp` as the client sent it.
    pub client_ip: &'a str,
    /// `metadata.headers` in the order sent.
    pub headers: Vec<(&'a str, &'a str)>,
    /// `body.value`: JSON text.
    pub body: &'a [u8],
}

impl<'a> Payload<'a> {
    /// Decode a message. Unknown fields are skipped. If a field is repeated, the last one counts, as protobuf
    /// specifies.
    pub fn decode(bytes: &'a [u8]) -> Result<Self, PayloadError> {
        let mut payload = Self::default();
        let mut fields = Fields(bytes);
        while let Some(field) = fields.next()? {
            match field {
                (2, Value::Bytes(metadata)) => payload.read_metadata(metadata)?,
                (3, Value::Bytes(any)) => payload.read_any(any)?,
                _ => {}
            }
        }
        Ok(payload)
    }

    fn read_metadata(&mut self, bytes: &'a [u8]) -> Result<(), PayloadError> {
        let mut fields = Fields(bytes);
        while let Some(field) = fields.next()? {
            match field {
                (3, Value::Bytes(kind)) => self.kind = text(kind)?,
                (7, _) if self.headers.len() == PAYLOAD_HEADERS_COUNT_MAX => return Err(PayloadError::Headers),
                (7, Value::Bytes(entry)) => self.headers.push(map_entry(entry)?),
                (8, Value::Bytes(client_ip)) => self.client_ip = text(client_ip)?,
                _ => {}
            }
        }
        Ok(())
    }

    fn read_any(&mut self, bytes: &'a [u8]) -> Result<(), PayloadError> {
        let mut fields = Fields(bytes);
        while let Some(field) = fields.next()? {
            if let (2, Value::Bytes(value)) = field {
                self.body = value;
            }
        }
        Ok(())
    }

    /// Return a header by name, ignoring case. If it was sent twice, the last value counts, as in a map.
    pub fn header(&self, name: &str) -> Option<&'a str> {
        self.headers.iter().rev().find(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| *value)
    }
}

fn map_entry(bytes: &[u8]) -> Result<(&str, &str), PayloadError> {
    let mut entry = ("", "");
    let mut fields = Fields(bytes);
    while let Some(field) = fields.next()? {
        match field {
            (1, Value::Bytes(key)) => entry.0 = text(key)?,
            (2, Value::Bytes(value)) => entry.1 = text(value)?,
            _ => {}
        }
    }
    Ok(entry)
}

fn text(bytes: &[u8]) -> Result<&str, PayloadError> {
    std::str::from_utf8(bytes).map_err(|_| PayloadError::Utf8)
}

enum Value<'a> {
    Bytes(&'a [u8]),
    /// A number. The fields used here are never numbers.
    Other,
}

/// The fields of one protobuf message.
struct Fields<'a>(&'a [u8]);

impl<'a> Fields<'a> {
    fn next(&mut self) -> Result<Option<(u32, Value<'a>)>, PayloadError> {
        if self.0.is_empty() {
            return Ok(None);
        }
        let key = self.varint()?;
        let number = u32::try_from(key >> 3).ok().filter(|number| (1..1 << 29).contains(number));
        let number = number.ok_or(PayloadError::Malformed)?;
        let value = match key & 7 {
            0 => {
                self.varint()?;
                Value::Other
            }
            1 => {
                self.take(8)?;
                Value::Other
            }
            2 => {
                let len = self.varint()?;
                Value::Bytes(self.take(usize::try_from(len).map_err(|_| PayloadError::Truncated)?)?)
            }
            5 => {
                self.take(4)?;
                Value::Other
            }
            // Groups (3 and 4) were deprecated long before this protocol existed.
            _ => return Err(PayloadError::Malformed),
        };
        Ok(Some((number, value)))
    }

    fn varint(&mut self) -> Result<u64, PayloadError> {
        let mut value = 0u64;
        for shift in (0..70).step_by(7) {
            let (&byte, rest) = self.0.split_first().ok_or(PayloadError::Truncated)?;
            self.0 = rest;
            if shift == 63 && byte > 1 {
                return Err(PayloadError::Malformed);
            }
            value |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok(value);
            }
        }
        Err(PayloadError::Malformed)
    }

    fn take(&mut self, len: usize) -> Result<&'a [u8], PayloadError> {
        let (taken, rest) = self.0.split_at_checked(len).ok_or(PayloadError::Truncated)?;
        self.0 = rest;
        Ok(taken)
    }
}

/// Encode a message that has only a type and a body, like the responses of Nacos.
pub fn encode(kind: &str, body: &[u8]) -> Bytes {
    encode_parts(kind, &[body])
}

/// Encode a message whose body is given in parts. This needs one allocation.
pub fn encode_parts(kind: &str, body: &[&[u8]]) -> Bytes {
    let shape = Shape::of(kind, body);
    let mut out = BytesMut::with_capacity(shape.len());
    shape.write(kind, body, &mut out);
    out.freeze()
}

/// Encode a request with headers.
#[cfg(test)]
pub(crate) fn encode_request<'a>(
    kind: &str,
    headers: impl IntoIterator<Item = (&'a str, &'a str)>,
    body: &[u8],
) -> Bytes {
    let mut metadata = Vec::with_capacity(field_len(kind.len()));
    put_field(&mut metadata, 3, kind.as_bytes());
    for (name, value) in headers {
        let mut entry = Vec::with_capacity(field_len(name.len()) + field_len(value.len()));
        put_field(&mut entry, 1, name.as_bytes());
        put_field(&mut entry, 2, value.as_bytes());
        put_field(&mut metadata, 7, &entry);
    }
    let any_len = field_len(body.len());
    let mut out = BytesMut::with_capacity(field_len(metadata.len()) + field_len(any_len));
    put_field(&mut out, 2, &metadata);
    put_key(&mut out, 3, any_len);
    put_field(&mut out, 2, body);
    out.freeze()
}

/// The lengths of the nested fields, computed before a message is written.
#[derive(Debug, Clone, Copy)]
pub(super) struct Shape {
    body_len: usize,
    any_len: usize,
    metadata_len: usize,
}

impl Shape {
    pub(super) fn of(kind: &str, body: &[&[u8]]) -> Self {
        let body_len = body.iter().map(|piece| piece.len()).sum();
        Self { body_len, any_len: field_len(body_len), metadata_len: field_len(kind.len()) }
    }

    pub(super) fn len(&self) -> usize {
        field_len(self.metadata_len) + field_len(self.any_len)
    }

    pub(super) fn write(&self, kind: &str, body: &[&[u8]], out: &mut impl BufMut) {
        put_key(out, 2, self.metadata_len);
        put_key(out, 3, kind.len());
        out.put_slice(kind.as_bytes());
        put_key(out, 3, self.any_len);
        put_key(out, 2, self.body_len);
        body.iter().for_each(|piece| out.put_slice(piece));
    }
}

/// Return the length of a length-delimited field: a one-byte key, the length and the content.
fn field_len(len: usize) -> usize {
    1 + varint_len(len) + len
}

fn varint_len(value: usize) -> usize {
    (usize::BITS - (value | 1).leading_zeros()).div_ceil(7) as usize
}

#[cfg(test)]
fn put_field(out: &mut impl BufMut, number: u8, content: &[u8]) {
    put_key(out, number, content.len());
    out.put_slice(content);
}

fn put_key(out: &mut impl BufMut, number: u8, len: usize) {
    out.put_u8(number << 3 | 2);
    let mut rest = len;
    while rest >= 0x80 {
        out.put_u8(rest as u8 | 0x80);
        rest >>= 7;
    }
    out.put_u8(rest as u8);
}
