//! References in Java's properties. Values are written in ASCII, so the encoding of the reader does not matter.

use super::scalars::{end_of_line, push_units, skip_until};
use super::{Layout, Piece, Place};

fn is_blank(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t' | b'\x0c')
}

/// Return the position of the first byte that `is_end` selects, outside of escapes and continued lines.
fn skip_escaped(text: &[u8], mut at: usize, is_end: impl Fn(u8) -> bool) -> usize {
    while at < text.len() && !is_end(text[at]) {
        at = match text[at..] {
            [b'\\', b'\r', b'\n', ..] => skip_until(text, at + 3, |byte| !is_blank(byte)),
            [b'\\', b'\r' | b'\n', ..] => skip_until(text, at + 2, |byte| !is_blank(byte)),
            [b'\\', _, ..] => at + 2,
            _ => at + 1,
        };
    }
    at
}

pub(super) fn scan(text: &[u8]) -> Layout {
    let (mut layout, mut at) = (Layout::default(), 0);
    let is_break = |byte| matches!(byte, b'\n' | b'\r');
    loop {
        let start = skip_until(text, at, |byte| !is_blank(byte) && !is_break(byte));
        match text.get(start) {
            None => return layout,
            Some(b'#' | b'!') => {
                at = end_of_line(text, start);
                layout.comments.push(start..at);
            }
            Some(_) => {
                let key_end =
                    skip_escaped(text, start, |byte| is_blank(byte) || is_break(byte) || b"=:".contains(&byte));
                at = skip_escaped(text, key_end, is_break);
                // Spring makes several keys of such a list.
                let is_list = text[start..key_end].ends_with(b"[]");
                layout.scalars.push((key_end..at, Place::Properties { is_list }));
            }
        }
    }
}

/// Append a value, whose pieces begin with the separator.
pub(super) fn write(out: &mut String, is_list: bool, pieces: &[Piece<'_>]) {
    for piece in pieces {
        let text = match piece {
            Piece::Written(text) => {
                out.push_str(text);
                continue;
            }
            Piece::Value(value) => value.text,
        };
        let is_line_start = out.bytes().rev().take(256).find(|byte| !is_blank(*byte)).is_none_or(|byte| byte < b' ');
        for (at, character) in text.char_indices() {
            match character {
                '\\' => out.push_str("\\\\"),
                '\n' => out.push_str("\\n"),
                ' ' | '=' | ':' if at == 0 => out.extend(['\\', character]),
                '#' | '!' if at == 0 && is_line_start => out.extend(['\\', character]),
                ',' if is_list => out.push_str("\\,"),
                ' '..='~' => out.push(character),
                _ => push_units(out, character),
            }
        }
    }
}
