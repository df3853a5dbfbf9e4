//! References in TOML.

use super::scalars::{self, end_of_line, end_of_string, join, needs_escape, skip_until};
use super::{Layout, Piece};

#[derive(Debug, Clone, Copy)]
pub(super) enum Place {
    Basic { is_multiline: bool },
    Literal { is_multiline: bool },
    Bare,
}

pub(super) fn scan(text: &[u8]) -> Layout {
    let (mut layout, mut open, mut is_key, mut at) = (Layout::default(), Vec::new(), true, 0);
    while at < text.len() {
        let start = at;
        at += 1;
        let mut place = None;
        match text[start] {
            b'#' => {
                at = end_of_line(text, at);
                layout.comments.push(start..at);
            }
            b'\n' => is_key |= open.is_empty(),
            b'=' => is_key = false,
            b',' => is_key = open.last() != Some(&b'['),
            b'[' if is_key => {} // the header of a table
            bracket @ (b'[' | b'{') => {
                open.push(bracket);
                is_key = bracket == b'{';
            }
            b']' | b'}' if open.pop().is_some() => is_key = false,
            quote @ (b'"' | b'\'') => {
                let is_multiline = text[start..].starts_with(&[quote; 3]);
                let closing = &text[start..start + if is_multiline { 3 } else { 1 }];
                let Some(end) = end_of_string(text, start + closing.len(), closing, quote == b'"') else { break };
                at = if is_multiline { skip_until(text, end, |byte| byte != quote) } else { end };
                place =
                    Some(if quote == b'"' { Place::Basic { is_multiline } } else { Place::Literal { is_multiline } });
            }
            byte if byte.is_ascii_whitespace() => {}
            _ => {
                at = skip_until(text, at, |byte| byte.is_ascii_whitespace() || b"#=,[]{}\"'".contains(&byte));
                place = Some(Place::Bare);
            }
        }
        if let Some(place) = place.filter(|_| !is_key) {
            layout.scalars.push((start..at, super::Place::Toml(place)));
        }
    }
    layout
}

pub(super) fn write(out: &mut String, place: Place, pieces: &[Piece<'_>]) {
    match place {
        Place::Bare => scalars::push_bare(out, pieces),
        Place::Basic { is_multiline } => write_basic(out, is_multiline, pieces),
        Place::Literal { is_multiline } => write_literal(out, is_multiline, pieces),
    }
}

fn write_basic(out: &mut String, is_multiline: bool, pieces: &[Piece<'_>]) {
    for (number, piece) in pieces.iter().enumerate() {
        match *piece {
            Piece::Written(text) => {
                // An empty value must not join the quotes around it into the end of the string.
                let is_closing = number + 1 == pieces.len() && text == "\"\"\"";
                if is_multiline && number > 0 && !is_closing && out.ends_with('"') && text.starts_with('"') {
                    out.push('\\');
                }
                out.push_str(text);
            }
            // A backslash at the end of a line removes the spaces that follow.
            Piece::Value(value) if is_multiline && value.text.starts_with(' ') => {
                scalars::push_units(out, ' ');
                scalars::push_escaped(out, &value.text[1..]);
            }
            Piece::Value(value) => scalars::push_escaped(out, value.text),
        }
    }
}

fn write_literal(out: &mut String, is_multiline: bool, pieces: &[Piece<'_>]) {
    let fits = |text: &str| !text.is_empty() && !text.contains(|each| each == '\'' || needs_escape(each));
    if scalars::values(pieces).all(fits) {
        return out.push_str(&join(pieces));
    }
    let quotes_count = if is_multiline { 3 } else { 1 };
    out.push('"');
    for (number, piece) in pieces.iter().enumerate() {
        match *piece {
            Piece::Written(text) => {
                let text = text.replace("\r\n", "\n");
                let mut inner = &text[..text.len() - if number + 1 == pieces.len() { quotes_count } else { 0 }];
                if number == 0 {
                    inner = inner[quotes_count..].strip_prefix('\n').unwrap_or(&inner[quotes_count..]);
                }
                scalars::push_escaped(out, inner);
            }
            Piece::Value(value) => scalars::push_escaped(out, value.text),
        }
    }
    out.push('"');
}
