//! References in XML and HTML: in text, in quoted attributes and in CDATA.

use super::scalars::{end_of_string, needs_escape, skip_until};
use super::{Layout, Piece};
use std::fmt::Write;

pub(super) const SPLIT: &str = "an empty text, or one with ], > or a control character, splits the CDATA section, and \
                                Spring Cloud Alibaba reads only its last part: write that element without CDATA";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    Text,
    /// With its quote.
    Attribute(char),
    Cdata,
}

pub(super) fn scan(text: &[u8], is_html: bool) -> Layout {
    let (mut layout, mut at) = (Layout::default(), 0);
    while at < text.len() {
        let (start, rest) = (at, &text[at..]);
        let end_of = |closing: &[u8]| end_of_string(text, start + 2, closing, false).unwrap_or(text.len());
        if rest[0] != b'<' {
            at = skip_until(text, at, |byte| byte == b'<');
            layout.scalars.push((start..at, super::Place::Xml(Place::Text)));
        } else if rest.starts_with(b"<!--") {
            at = end_of(b"-->");
            layout.comments.push(start..at);
        } else if rest.starts_with(b"<![CDATA[") {
            at = end_of(b"]]>");
            layout.scalars.extend((!is_html).then_some((start..at, super::Place::Xml(Place::Cdata))));
        } else if rest.starts_with(b"<?") {
            at = end_of(b"?>");
        } else {
            at = scan_tag(text, start, &mut layout);
            let is_named = |name: &&[u8]| rest.get(1..=name.len()).is_some_and(|it| it.eq_ignore_ascii_case(name));
            // Their text has no entities.
            if let Some(name) = [&b"script"[..], b"style"].into_iter().find(is_named).filter(|_| is_html) {
                let closing = [b"</", name].concat();
                let length = text[at..].windows(closing.len()).position(|it| it.eq_ignore_ascii_case(&closing));
                at = length.map_or(text.len(), |length| at + length);
            }
        }
    }
    layout
}

/// Add the attributes of a tag, and return its end. A declaration has none, and ends where its subset begins.
fn scan_tag(text: &[u8], start: usize, layout: &mut Layout) -> usize {
    let (is_declaration, mut at) = (text[start..].starts_with(b"<!"), start + 1);
    loop {
        let next = skip_until(text, at, |byte| b">\"'".contains(&byte) || (is_declaration && byte == b'['));
        let Some(quote @ (b'"' | b'\'')) = text.get(next).copied() else { return text.len().min(next + 1) };
        let is_namespace = memchr::memmem::find(&text[at..next], b"xmlns").is_some();
        let Some(end) = end_of_string(text, next + 1, &[quote], false) else { return text.len() };
        if !is_declaration && !is_namespace {
            layout.scalars.push((next..end, super::Place::Xml(Place::Attribute(quote.into()))));
        }
        at = end;
    }
}

/// Return whether the next character would belong to an entity.
pub(super) fn ends_in_entity(text: &str) -> bool {
    text.trim_end_matches(|each: char| each.is_alphanumeric() || each == '#').ends_with('&')
}

/// Return whether a text is written between two sections of CDATA.
pub(super) fn splits_cdata(text: &str) -> bool {
    text.is_empty() || text.contains(|it| "]>".contains(it) || needs_escape(it))
}

pub(super) fn write(out: &mut String, place: Place, pieces: &[Piece<'_>]) -> Result<(), &'static str> {
    for piece in pieces {
        match *piece {
            Piece::Written(text) => out.push_str(text),
            Piece::Value(value) if place != Place::Cdata => push_escaped(out, place, value.text)?,
            Piece::Value(value) if splits_cdata(value.text) => {
                out.push_str("]]>");
                push_escaped(out, place, value.text)?;
                out.push_str("<![CDATA[");
            }
            Piece::Value(value) => out.push_str(value.text),
        }
    }
    Ok(())
}

fn push_escaped(out: &mut String, place: Place, text: &str) -> Result<(), &'static str> {
    for (at, character) in text.char_indices() {
        let is_special = place == Place::Attribute(character) || (character == ']' && at + 1 == text.len());
        match character {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '\0'..='\x08' | '\x0b' | '\x0c' | '\x0e'..='\x1f' | '\u{fffe}' | '\u{ffff}' => {
                return Err("the value has a control character that XML cannot carry");
            }
            _ if is_special || needs_escape(character) => {
                write!(out, "&#{};", u32::from(character)).expect("a string takes all text");
            }
            _ => out.push(character),
        }
    }
    Ok(())
}
