//! Rules for scalars that several formats share.

use super::Piece;
use std::fmt::Write;

/// Return the pieces without any escapes.
pub(super) fn join(pieces: &[Piece<'_>]) -> String {
    let text = |piece: &Piece<'_>| match *piece {
        Piece::Written(text) => text.to_owned(),
        Piece::Value(value) => value.text.to_owned(),
    };
    pieces.iter().map(text).collect()
}

/// Return the texts of the values among the pieces.
pub(super) fn values<'a>(pieces: &[Piece<'a>]) -> impl Iterator<Item = &'a str> {
    pieces.iter().filter_map(|piece| if let Piece::Value(value) = piece { Some(value.text) } else { None })
}

/// Return whether the pieces may stand unquoted as a number or a switch: every reader prints it as the same text.
pub(super) fn is_literal(pieces: &[Piece<'_>]) -> bool {
    if pieces.iter().any(|piece| matches!(piece, Piece::Value(value) if value.is_secret)) {
        return false;
    }
    let text = join(pieces);
    let are_digits =
        |part: &str, count_max| (1..=count_max).contains(&part.len()) && part.bytes().all(|byte| byte.is_ascii_digit());
    let is_whole = |part: &str, count_max| are_digits(part, count_max) && (part == "0" || !part.starts_with('0'));
    let number = text.strip_prefix('-').unwrap_or(&text);
    match number.split_once('.') {
        None => matches!(&*text, "true" | "false") || (is_whole(number, 15) && text != "-0"),
        // Java prints larger and smaller numbers with an exponent.
        Some((whole, part)) => {
            is_whole(whole, 7)
                && are_digits(part, 8)
                && (part == "0" || !part.ends_with('0'))
                && !number.starts_with("0.000")
        }
    }
}

/// Return whether some reader takes a character for a line break, drops it or refuses it.
pub(super) fn needs_escape(character: char) -> bool {
    character.is_control() || matches!(character, '\u{2028}' | '\u{2029}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}')
}

/// Append a character as `\uXXXX`.
pub(super) fn push_units(out: &mut String, character: char) {
    for unit in character.encode_utf16(&mut [0; 2]) {
        write!(out, "\\u{unit:04X}").expect("a string takes all text");
    }
}

/// Append a text with the escapes that double quotes have in JSON, TOML and YAML alike.
pub(super) fn push_escaped(out: &mut String, text: &str) {
    for character in text.chars() {
        match character {
            '"' | '\\' => out.extend(['\\', character]),
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            '\t' => out.push_str("\\t"),
            _ if needs_escape(character) => push_units(out, character),
            _ => out.push(character),
        }
    }
}

/// Append a whole text in double quotes.
pub(super) fn push_quoted(out: &mut String, text: &str) {
    out.push('"');
    push_escaped(out, text);
    out.push('"');
}

/// Append a scalar that has no quotes in JSON or TOML.
pub(super) fn push_bare(out: &mut String, pieces: &[Piece<'_>]) {
    if is_literal(pieces) { out.push_str(&join(pieces)) } else { push_quoted(out, &join(pieces)) }
}

/// Return whether the next character would belong to an escape with a backslash.
pub(super) fn ends_in_escape(text: &str) -> bool {
    let (bytes, mut at) = (text.as_bytes(), 0);
    while at < bytes.len() {
        at += match (bytes[at], bytes.get(at + 1)) {
            (b'\\', Some(b'u')) => 6,
            (b'\\', Some(b'U')) => 10,
            (b'\\', Some(b'x')) => 4,
            (b'\\', _) => 2,
            _ => 1,
        };
    }
    at > bytes.len()
}

/// Return the position of the first byte from `at` on that `is_end` selects, or the length.
pub(super) fn skip_until(text: &[u8], at: usize, is_end: impl Fn(u8) -> bool) -> usize {
    (at..text.len()).find(|at| is_end(text[*at])).unwrap_or(text.len())
}

pub(super) fn end_of_line(text: &[u8], at: usize) -> usize {
    skip_until(text, at, |byte| matches!(byte, b'\n' | b'\r'))
}

/// Return the position after the first `closing` from `at` on that no backslash escapes.
pub(super) fn end_of_string(text: &[u8], mut at: usize, closing: &[u8], has_escapes: bool) -> Option<usize> {
    while at < text.len() {
        if text[at..].starts_with(closing) {
            return Some(at + closing.len());
        }
        at += if has_escapes && text[at] == b'\\' { 2 } else { 1 };
    }
    None
}

/// Return the text, or a substitute if it could end a comment of any format, alone or with its neighbors.
pub(super) fn fit_into_comment(text: &str) -> &str {
    const DELIMITERS: [char; 5] = ['-', '/', '*', '>', ' '];
    let is_plain = text.bytes().all(|byte| (b' '..=b'~').contains(&byte) && byte != b'\\');
    let has_end = text.contains("--") || text.contains("*/");
    let may_join = text.is_empty() || text.starts_with(DELIMITERS) || text.ends_with(DELIMITERS);
    if is_plain && !has_end && !may_join { text } else { "(omitted)" }
}
