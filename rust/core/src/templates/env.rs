//! References in `.env` files. Their readers agree on little, so a value gets the quotes in which it needs no escape.

use super::scalars::{self, end_of_line, end_of_string, join, needs_escape, skip_until};
use super::{Layout, Piece};

pub(super) const NO_QUOTES: &str = "no quotes of .env carry it for all readers: avoid ${, \\\\, a final \\ and control \
                                    characters, and ' together with \", \\, $ or `";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    Bare,
    SingleQuoted,
    DoubleQuoted,
}

impl Place {
    pub fn quote(self) -> &'static str {
        match self {
            Self::Bare => "",
            Self::SingleQuoted => "'",
            Self::DoubleQuoted => "\"",
        }
    }

    /// Return whether every reader takes a text literally in this style.
    fn carries(self, text: &str) -> bool {
        let is_special = |each: char| each.is_whitespace() || "#$\\'\"`&;|<>()".contains(each);
        match self {
            _ if text.contains(|each| needs_escape(each) && !matches!(each, '\n' | '\t')) => false,
            Self::Bare => !text.is_empty() && !text.contains(is_special),
            // python-dotenv reads two escapes and variables even here.
            Self::SingleQuoted => !["'", "\\\\", "${"].iter().any(|each| text.contains(each)) && !text.ends_with('\\'),
            Self::DoubleQuoted => !text.contains(['"', '\\', '$', '`']),
        }
    }

    /// Return whether a text of the template means the same in another style.
    fn converts(self, text: &str, other: Self) -> bool {
        let keeps_variables = (self == Self::SingleQuoted) == (other == Self::SingleQuoted);
        self == other
            || !(text.contains('\\') || text.contains(other.quote()) || (text.contains('$') && !keeps_variables))
    }
}

fn is_blank(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t')
}

pub(super) fn scan(text: &[u8]) -> Layout {
    let (mut layout, mut at) = (Layout::default(), 0);
    while at < text.len() {
        // This also finds the comment after a value.
        let separator = skip_until(text, at, |byte| b"=:#\r\n".contains(&byte));
        at = match text.get(separator) {
            Some(b'=' | b':') => scan_value(text, separator + 1, &mut layout),
            Some(b'#') => {
                let end = end_of_line(text, separator);
                layout.comments.push(separator..end);
                end
            }
            _ => separator + 1,
        };
    }
    layout
}

/// Add the value after a separator, and return the start of its comment or the end of its last line.
fn scan_value(text: &[u8], at: usize, layout: &mut Layout) -> usize {
    let start = skip_until(text, at, |byte| !is_blank(byte));
    let is_end = |at: &usize| matches!(text[*at], b'\r' | b'\n') || (text[*at] == b'#' && is_blank(text[at - 1]));
    let end_of_rest = |first: usize| (first..text.len()).find(is_end).unwrap_or(text.len());
    let Some(quote @ (b'"' | b'\'' | b'`')) = text.get(start).copied() else {
        let end = end_of_rest(start);
        layout.scalars.push((start..start + text[start..end].trim_ascii_end().len(), super::Place::Env(Place::Bare)));
        return end;
    };
    let Some(closed) = end_of_string(text, start + 1, &[quote], true) else { return text.len() };
    let end = end_of_rest(closed);
    // Readers disagree on backticks, and on a text after the closing quote.
    if quote != b'`' && text[closed..end].trim_ascii().is_empty() {
        let place = if quote == b'"' { Place::DoubleQuoted } else { Place::SingleQuoted };
        layout.scalars.push((start..closed, super::Place::Env(place)));
    }
    end
}

/// Return the pieces without the quotes around them.
fn unquote<'a>(place: Place, pieces: &[Piece<'a>]) -> Vec<Piece<'a>> {
    let (mut inner, length) = (pieces.to_vec(), place.quote().len());
    if let [Piece::Written(first), .., Piece::Written(last)] = &mut inner[..] {
        (*first, *last) = (&first[length..], &last[..last.len() - length]);
    }
    inner
}

/// Return the style in which all readers get the texts of the values, if there is one.
pub(super) fn choose_style(place: Place, pieces: &[Piece<'_>]) -> Option<Place> {
    let inner = unquote(place, pieces);
    [place, Place::SingleQuoted, Place::DoubleQuoted].into_iter().find(|style| {
        inner.iter().all(|piece| match piece {
            Piece::Written(text) => place.converts(text, *style),
            Piece::Value(value) => style.carries(value.text),
        })
    })
}

/// Append a value. If no style carries it, it gets the escapes that most readers know, and so adds no key.
pub(super) fn write(out: &mut String, place: Place, pieces: &[Piece<'_>]) {
    let inner = unquote(place, pieces);
    if let Some(style) = choose_style(place, pieces) {
        return out.extend([style.quote(), &join(&inner), style.quote()]);
    }
    out.push('"');
    for piece in inner {
        match piece {
            Piece::Written(text) if place == Place::DoubleQuoted => out.push_str(text),
            Piece::Written(text) | Piece::Value(super::Value { text, .. }) => scalars::push_escaped(out, text),
        }
    }
    out.push('"');
}
