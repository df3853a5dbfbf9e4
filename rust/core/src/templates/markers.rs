//! The syntax of references.

use super::{Reference, Value};
use std::collections::HashMap;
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
    /// `number` is the position among the different references. `is_bare`: a secret may be read as a number.
    Reference {
        reference: Reference,
        number: usize,
        is_bare: bool,
    },
    Opening,
    Malformed,
}

impl Marker {
    pub fn value<'a>(&self, values: &[Value<'a>]) -> Value<'a> {
        match self.meaning {
            Meaning::Reference { number, is_bare, .. } => {
                Value { text: values[number].text, is_secret: values[number].is_secret && !is_bare }
            }
            Meaning::Opening | Meaning::Malformed => Value { text: OPENING, is_secret: false },
        }
    }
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
    let (full_name, is_bare) = match inner.split_once('|') {
        Some((name, modifier)) => (name, (modifier.trim_matches(' ') == "bare").then_some(true)?),
        None if inner.trim_matches(' ') == "'${{'" => return Some(Meaning::Opening),
        None => (inner, false),
    };
    let full_name = full_name.trim_matches(' ');
    let (namespace, name) = full_name.split_once('/').unwrap_or(("", full_name));
    let is_word = |text: &str| text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_.-".contains(&byte));
    let is_valid = is_word(namespace) && is_word(name) && !name.is_empty() && !name.starts_with(['.', '-']);
    let reference = Reference { namespace: namespace.to_owned(), name: name.to_owned() };
    (is_valid && !full_name.starts_with('/')).then_some(Meaning::Reference { reference, number: 0, is_bare })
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
