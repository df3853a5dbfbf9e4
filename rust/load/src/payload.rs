//! The message in every Nacos gRPC call: `Payload { metadata = 2 { type = 3 }, body = 3 { value = 2 } }`.

use crate::caller::CALLER;
use crate::template::Template;

/// The reason why bytes are not a valid `Payload`.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum PayloadError {
    /// A length or a number exceeds the message.
    #[error("a protobuf message is truncated")]
    Truncated,
    /// A wire type that does not exist in protobuf 3.
    #[error("protobuf wire type {0} is unknown")]
    WireType(u8),
    /// The type name is not UTF-8.
    #[error("the message type is not UTF-8")]
    TypeName,
}

/// A decoded message that borrows from the encoded bytes.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Payload<'a> {
    /// Class name of the request or response, for example `ServerCheckResponse`.
    pub kind: &'a str,
    /// The JSON of the request or response.
    pub body: &'a [u8],
}

impl<'a> Payload<'a> {
    /// Decode a message. Fields that this client does not need are skipped.
    pub fn decode(bytes: &'a [u8]) -> Result<Self, PayloadError> {
        let mut payload = Payload::default();
        let mut outer = Fields { bytes };
        while let Some((number, value)) = outer.next()? {
            let mut inner = Fields { bytes: value };
            match number {
                2 => {
                    while let Some((number, value)) = inner.next()? {
                        if number == 3 {
                            payload.kind = std::str::from_utf8(value).map_err(|_| PayloadError::TypeName)?;
                        }
                    }
                }
                3 => {
                    while let Some((number, value)) = inner.next()? {
                        if number == 2 {
                            payload.body = value;
                        }
                    }
                }
                _ => {}
            }
        }
        Ok(payload)
    }
}

/// Iterates over the fields of a protobuf message. Numbers are returned as empty values.
struct Fields<'a> {
    bytes: &'a [u8],
}

impl<'a> Fields<'a> {
    fn next(&mut self) -> Result<Option<(u64, &'a [u8])>, PayloadError> {
        if self.bytes.is_empty() {
            return Ok(None);
        }
        let tag = self.number()?;
        let value = match (tag & 7) as u8 {
            0 => {
                self.number()?;
                &[]
            }
            1 => self.take(8)?,
            2 => {
                let length = self.number()?;
                self.take(usize::try_from(length).map_err(|_| PayloadError::Truncated)?)?
            }
            5 => self.take(4)?,
            other => return Err(PayloadError::WireType(other)),
        };
        Ok(Some((tag >> 3, value)))
    }

    fn number(&mut self) -> Result<u64, PayloadError> {
        let mut value = 0u64;
        for shift in (0..64).step_by(7) {
            let (&byte, rest) = self.bytes.split_first().ok_or(PayloadError::Truncated)?;
            self.bytes = rest;
            value |= u64::from(byte & 0x7f) << shift;
            if byte & 0x80 == 0 {
                return Ok(value);
            }
        }
        Err(PayloadError::Truncated)
    }

    fn take(&mut self, length: usize) -> Result<&'a [u8], PayloadError> {
        let (value, rest) = self.bytes.split_at_checked(length).ok_or(PayloadError::Truncated)?;
        self.bytes = rest;
        Ok(value)
    }
}

/// Encode a request with this JSON, including the five-byte gRPC prefix.
pub fn grpc_message(kind: &str, json: &Template) -> Template {
    let mut metadata = Vec::new();
    field(3, kind.as_bytes(), &mut metadata);
    if !CALLER.token.is_empty() {
        let mut header = Vec::new();
        field(1, b"accessToken", &mut header);
        field(2, CALLER.token.as_bytes(), &mut header);
        field(7, &header, &mut metadata);
    }
    field(8, b"127.0.0.1", &mut metadata);
    let mut any_head = Vec::new();
    tag(2, json.len(), &mut any_head);

    let mut head = Vec::new();
    field(2, &metadata, &mut head);
    tag(3, any_head.len() + json.len(), &mut head);
    head.extend_from_slice(&any_head);

    let length = (head.len() + json.len()) as u32;
    let mut prefix = vec![0];
    prefix.extend_from_slice(&length.to_be_bytes());
    prefix.extend_from_slice(&head);
    json.after(&prefix)
}

/// Encode etcd's `PutRequest { key = 1, value = 2 }`, including the five-byte gRPC prefix.
pub fn etcd_put_message(key: &Template, value: &Template) -> Template {
    let (mut key_head, mut value_head) = (Vec::new(), Vec::new());
    tag(1, key.len(), &mut key_head);
    tag(2, value.len(), &mut value_head);
    let message = key.after(&key_head).then(&value.after(&value_head));
    let mut prefix = vec![0];
    prefix.extend_from_slice(&(message.len() as u32).to_be_bytes());
    message.after(&prefix)
}

fn field(number: u64, value: &[u8], out: &mut Vec<u8>) {
    tag(number, value.len(), out);
    out.extend_from_slice(value);
}

/// Write the start of a length-delimited field.
fn tag(number: u64, length: usize, out: &mut Vec<u8>) {
    varint(number << 3 | 2, out);
    varint(length as u64, out);
}

fn varint(mut value: u64, out: &mut Vec<u8>) {
    while value >= 0x80 {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::template::Cycle;
    use proptest::prelude::*;

    fn message(kind: &str, json: &Template) -> Vec<u8> {
        let mut out = Vec::new();
        grpc_message(kind, json).write(3, 0, &mut out);
        out
    }

    #[test]
    fn request_round_trips() {
        let json =
            Template::new(&format!("{{\"pad\":\"{}\",\"n\":", "x".repeat(300))).cycle(4, Cycle::new(0, 9)).text("}");
        let bytes = message("ConfigQueryRequest", &json);
        assert_eq!(bytes[0], 0);
        assert_eq!(u32::from_be_bytes([bytes[1], bytes[2], bytes[3], bytes[4]]) as usize, bytes.len() - 5);
        let payload = Payload::decode(&bytes[5..]).expect("valid");
        assert_eq!(payload.kind, "ConfigQueryRequest");
        assert!(payload.body.ends_with(b"\"n\":0003}"));
    }

    #[test]
    fn encoding_equals_protobuf() {
        let bytes = message("A", &Template::new("{}"));
        let expected = [b"\0\0\0\0\x16\x12\x0e\x1a\x01A\x42\x09127.0.0.1\x1a\x04\x12\x02{}".as_slice()].concat();
        assert_eq!(bytes, expected);
    }

    #[test]
    fn unknown_fields_are_skipped_and_truncation_is_an_error() {
        let mut bytes = vec![0x48, 0x96, 0x01, 0x0d, 1, 2, 3, 4]; // 9: varint 150, 1: fixed32
        bytes.extend_from_slice(&message("B", &Template::new("{}"))[5..]);
        assert_eq!(Payload::decode(&bytes), Ok(Payload { kind: "B", body: b"{}" }));
        bytes.pop();
        assert_eq!(Payload::decode(&bytes), Err(PayloadError::Truncated));
        assert_eq!(Payload::decode(&[0x0b]), Err(PayloadError::WireType(3)));
    }

    proptest! {
        #[test]
        fn random_bytes_never_panic(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            let _ = Payload::decode(&bytes);
        }
    }
}
