//! The syntax of references.

use super::{Reference, Value};
use std::borrow::Cow;
use std::collections::HashMap;
use std::fmt::Write;
use std::ops::Range;

pub(super) const SYNTAX: &str =
    "write a reference as ${{ name }} or ${{ namespace/name }}, and those three characters alone as ${{ '${{' }}";

const OPENING: &str = "${{";
/// Room for a namespace, a name, the modifier and spaces.
const MARKER_BYTES_MAX: usize = 256;

#[derive(Debug)]
pub(super) struct Marker {
    pub range: Range<usize>,
    pub meaning: Meaning,
}

#[derive(Debug)]
pub(super) enum Meaning {
    /// `number` is the position among the different references.
    Reference {
        reference: Reference,
        number: usize,
        modifier: Option<Modifier>,
    },
    Opening,
    Malformed,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Modifier {
    /// A secret may be read as a number or a switch.
    Bare,
    /// The text is a part of a URL.
    Url,
    /// It is filled in even in a comment.
    Comment,
}

impl Marker {
    pub fn is_for_comments(&self) -> bool {
        matches!(self.meaning, Meaning::Reference { modifier: Some(Modifier::Comment), .. })
    }

    /// Return what it stands for, before any modifier.
    pub fn value<'a>(&self, values: &[Value<'a>]) -> Value<'a> {
        match self.meaning {
            Meaning::Reference { number, .. } => values[number],
            Meaning::Opening | Meaning::Malformed => Value { text: OPENING, is_secret: false },
        }
    }

    /// Return its text, and whether that must be a string.
    pub fn modify<'a>(&self, values: &[Value<'a>]) -> (Cow<'a, str>, bool) {
        let Value { text, is_secret } = self.value(values);
        match self.meaning {
            Meaning::Reference { modifier: Some(Modifier::Bare), .. } => (text.into(), false),
            Meaning::Reference { modifier: Some(Modifier::Url), .. } => (encode_for_url(text).into(), is_secret),
            _ => (text.into(), is_secret),
        }
    }
}

/// Percent-encode all but the unreserved characters of RFC 3986.
fn encode_for_url(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) {
            out.push(byte.into());
        } else {
            write!(out, "%{byte:02X}").expect("a string takes all text");
        }
    }
    out
}

/// Return the markers of a text, and the text with letters in their places.
pub(super) fn find(text: &str) -> (Vec<Marker>, Vec<u8>) {
    let (mut markers, mut covered, mut at) = (Vec::new(), text.as_bytes().to_vec(), 0);
    while let Some(found) = text[at..].find(OPENING) {
        let start = at + found;
        let inner = start + OPENING.len();
        let window = &text.as_bytes()[inner..text.len().min(inner + MARKER_BYTES_MAX)];
        let read = memchr::memmem::find(window, b"}}").and_then(|length| {
            let meaning = read_meaning(&text[inner..inner + length])?;
            Some((meaning, inner + length + 2))
        });
        let (meaning, end) = read.unwrap_or((Meaning::Malformed, inner));
        covered[start..end].fill(b'x');
        markers.push(Marker { range: start..end, meaning });
        at = end;
    }
    (markers, covered)
}

fn read_meaning(inner: &str) -> Option<Meaning> {
    let (full_name, modifier) = match inner.split_once('|') {
        Some((name, word)) if word.trim_matches(' ') == "bare" => (name, Some(Modifier::Bare)),
        Some((name, word)) if word.trim_matches(' ') == "url" => (name, Some(Modifier::Url)),
        Some((name, word)) if word.trim_matches(' ') == "comment" => (name, Some(Modifier::Comment)),
        Some(_) => return None,
        None if inner.trim_matches(' ') == "'${{'" => return Some(Meaning::Opening),
        None => (inner, None),
    };
    let full_name = full_name.trim_matches(' ');
    let (namespace, name) = full_name.split_once('/').unwrap_or(("", full_name));
    let is_word = |text: &str| text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_.-".contains(&byte));
    let is_valid = is_word(namespace) && is_word(name) && !name.is_empty() && !name.starts_with(['.', '-']);
    let reference = Reference { namespace: namespace.to_owned(), name: name.to_owned() };
    (is_valid && !full_name.starts_with('/')).then_some(Meaning::Reference { reference, number: 0, modifier })
}

/// Number the references of the markers, and return the different ones.
pub(super) fn number(markers: &mut [Marker]) -> Vec<Reference> {
    let (mut references, mut numbers) = (Vec::new(), HashMap::new());
    for marker in markers {
        if let Meaning::Reference { reference, number, .. } = &mut marker.meaning {
            *number = *numbers.entry(reference.clone()).or_insert_with(|| {
                references.push(reference.clone());
                references.len() - 1
            });
        }
    }
    references
}
