//! Query and form parameters, merged.

use super::multipart::Parts;
use crate::limits::PARAMS_COUNT_MAX;
use memchr::{memchr, memchr2};
use std::borrow::Cow;

/// The reason why parameters cannot be parsed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ParamsError {
    /// A percent sign without two hexadecimal digits after it.
    #[error("a parameter contains a percent sign that is not part of a %XX escape")]
    Escape,
    /// The decoded bytes are not UTF-8. The encoding is never guessed.
    #[error("a parameter is not valid UTF-8")]
    Utf8,
    /// There are more than `PARAMS_COUNT_MAX` parameters.
    #[error("more than {PARAMS_COUNT_MAX} parameters")]
    Count,
    /// The Content-Type of a multipart form has no boundary.
    #[error("a multipart/form-data body needs its boundary in Content-Type; let the HTTP library set that header")]
    Boundary,
    /// The last boundary is missing, or a part has no head.
    #[error("the multipart/form-data body is malformed or cut off")]
    Multipart,
}

/// The name of the part with an uploaded file. It contains bytes and is not a parameter.
const UPLOAD: &str = "file";

/// The decoded parameters of a request: first those in the query, then those in the form body. Clients may use either
/// (protocol/http.md section 1). Values without escapes are borrowed.
#[derive(Debug, Clone, Default)]
pub struct Params<'a> {
    pairs: Vec<(Cow<'a, str>, Cow<'a, str>)>,
    other_body: Option<&'a [u8]>,
}

impl<'a> Params<'a> {
    /// Parse query and form body and decode `+` and `%XX`.
    pub fn parse(query: &'a str, form_body: Option<&'a [u8]>) -> Result<Self, ParamsError> {
        let mut params = Self::default();
        params.extend(query.as_bytes())?;
        params.extend(form_body.unwrap_or_default())?;
        Ok(params)
    }

    /// Add the parts of a multipart form.
    pub(super) fn with_parts(mut self, body: &'a [u8], boundary: &str) -> Result<Self, ParamsError> {
        for (number, part) in Parts::new(body, boundary)?.enumerate() {
            let (name, value) = part?;
            if number > PARAMS_COUNT_MAX {
                return Err(ParamsError::Count); // files and parts without a name take time, too
            } else if name == UPLOAD {
                self.other_body.get_or_insert(value);
            } else if self.pairs.len() == PARAMS_COUNT_MAX {
                return Err(ParamsError::Count);
            } else if !name.is_empty() {
                let value = std::str::from_utf8(value).map_err(|_| ParamsError::Utf8)?;
                self.pairs.push((Cow::Borrowed(name), Cow::Borrowed(value)));
            }
        }
        Ok(self)
    }

    pub(super) fn with_other_body(self, body: &'a [u8]) -> Self {
        Self { other_body: Some(body), ..self }
    }

    /// Return the content that is not parameters: the first uploaded file of a form, or a body that is not a form.
    pub fn other_body(&self) -> Option<&'a [u8]> {
        self.other_body
    }

    fn extend(&mut self, text: &'a [u8]) -> Result<(), ParamsError> {
        if self.pairs.is_empty() && !text.is_empty() {
            self.pairs.reserve(8);
        }
        for pair in split_pairs(text) {
            if self.pairs.len() == PARAMS_COUNT_MAX {
                return Err(ParamsError::Count);
            }
            let name_len = memchr(b'=', pair).unwrap_or(pair.len());
            let value = pair.get(name_len + 1..).unwrap_or_default();
            self.pairs.push((decode(&pair[..name_len])?, decode(value)?));
        }
        Ok(())
    }

    /// Return the first value with this name. A name without a value has the empty string.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.pairs.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_ref())
    }

    /// Return all pairs in the order sent, including repeated names.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> + Clone {
        self.pairs.iter().map(|(name, value)| (name.as_ref(), value.as_ref()))
    }

    /// Return the first name that contains a space or a control character. No parameter has such a name. The text is
    /// the rest of a value that was not encoded, or a body that is not a form.
    pub fn stray_name(&self) -> Option<&str> {
        let is_stray = |name: &&str| name.bytes().fold(false, |stray, byte| stray | (byte <= b' ') | (byte == 0x7f));
        self.iter().map(|(name, _)| name).find(is_stray)
    }

    /// Return the number of pairs.
    pub fn len(&self) -> usize {
        self.pairs.len()
    }

    pub fn is_empty(&self) -> bool {
        self.pairs.is_empty()
    }
}

/// Return the encoded pairs of a query or a form, without empty ones.
fn split_pairs(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut rest = text;
    std::iter::from_fn(move || {
        let start = rest.iter().position(|&byte| byte != b'&')?;
        let end = memchr(b'&', &rest[start..]).map_or(rest.len(), |at| start + at);
        let pair = &rest[start..end];
        rest = &rest[end..];
        Some(pair)
    })
}

/// Return the names of the parameters after `name` if the value of `name` was evidently not encoded. These parameters
/// may be parts of the value.
pub fn names_after_unencoded_value(text: &[u8], name: &str) -> Vec<String> {
    let mut pairs = split_pairs(text);
    let value = pairs.find_map(|pair| pair.strip_prefix(name.as_bytes())?.strip_prefix(b"="));
    // Without an early end, the compiler compares many bytes at once.
    if !value.is_some_and(|value| value.iter().fold(false, |found, &byte| found | is_always_escaped(byte))) {
        return Vec::new();
    }
    let names = pairs.map(|pair| &pair[..memchr(b'=', pair).unwrap_or(pair.len())]);
    names.map(|name| decode(name).map_or_else(|_| String::from_utf8_lossy(name).into(), Cow::into_owned)).collect()
}

/// Return whether all form encoders escape this byte. Many of them do not escape characters such as `/`, `,` or `(`.
fn is_always_escaped(byte: u8) -> bool {
    matches!(byte, 0..=b' ' | b'"' | b'#' | b':' | b'<'..=b'?' | b'['..=b'^' | b'`' | b'{'..=b'}' | 0x7f..=0xff)
}

/// Decode a name or a value. The result is borrowed if nothing is escaped.
fn decode(text: &[u8]) -> Result<Cow<'_, str>, ParamsError> {
    let Some(first) = memchr2(b'%', b'+', text) else {
        return std::str::from_utf8(text).map(Cow::Borrowed).map_err(|_| ParamsError::Utf8);
    };
    let mut decoded = Vec::with_capacity(text.len());
    decoded.extend_from_slice(&text[..first]);
    let mut rest = &text[first..];
    while let Some((&byte, after)) = rest.split_first() {
        rest = match byte {
            b'+' => {
                decoded.push(b' ');
                after
            }
            b'%' => {
                let [high, low, ..] = *after else { return Err(ParamsError::Escape) };
                decoded.push(hex(high)? << 4 | hex(low)?);
                &after[2..]
            }
            _ => {
                let (plain, escaped) = rest.split_at(memchr2(b'%', b'+', rest).unwrap_or(rest.len()));
                decoded.extend_from_slice(plain);
                escaped
            }
        };
    }
    String::from_utf8(decoded).map(Cow::Owned).map_err(|_| ParamsError::Utf8)
}

fn hex(digit: u8) -> Result<u8, ParamsError> {
    match digit {
        b'0'..=b'9' => Ok(digit - b'0'),
        b'a'..=b'f' => Ok(digit - b'a' + 10),
        b'A'..=b'F' => Ok(digit - b'A' + 10),
        _ => Err(ParamsError::Escape),
    }
}
