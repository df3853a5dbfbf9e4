//! References in JSON. Comments are accepted, because some readers have them.

use super::scalars::{end_of_line, end_of_string, push_bare, push_escaped, skip_until};
use super::{Layout, Piece};

#[derive(Debug, Clone, Copy)]
pub(super) enum Place {
    String,
    Bare,
}

pub(super) fn scan(text: &[u8]) -> Layout {
    let (mut layout, mut open, mut is_key, mut at) = (Layout::default(), Vec::new(), false, 0);
    while at < text.len() {
        let start = at;
        at += 1;
        match (text[start], text.get(at)) {
            (bracket @ (b'{' | b'['), _) => {
                open.push(bracket);
                is_key = bracket == b'{';
            }
            (b'}' | b']', _) => _ = open.pop(),
            (b',', _) => is_key = open.last() == Some(&b'{'),
            (b':', _) => is_key = false,
            (b'/', Some(second @ (b'/' | b'*'))) => {
                let end = (*second == b'*').then(|| end_of_string(text, at + 1, b"*/", false).unwrap_or(text.len()));
                at = end.unwrap_or_else(|| end_of_line(text, at));
                layout.comments.push(start..at);
            }
            (quote @ (b'"' | b'\''), _) => {
                let Some(end) = end_of_string(text, at, &[quote], true) else { break };
                at = end;
                if quote == b'"' && !is_key {
                    layout.scalars.push((start..at, super::Place::Json(Place::String)));
                }
            }
            (byte, _) if byte.is_ascii_whitespace() => {}
            _ => {
                at = skip_until(text, at, |byte| byte.is_ascii_whitespace() || b"{}[],:\"/".contains(&byte));
                if !is_key {
                    layout.scalars.push((start..at, super::Place::Json(Place::Bare)));
                }
            }
        }
    }
    layout
}

pub(super) fn write(out: &mut String, place: Place, pieces: &[Piece<'_>]) {
    if let Place::Bare = place {
        return push_bare(out, pieces);
    }
    for piece in pieces {
        match piece {
            Piece::Written(text) => out.push_str(text),
            Piece::Value(value) => push_escaped(out, value.text),
        }
    }
}
