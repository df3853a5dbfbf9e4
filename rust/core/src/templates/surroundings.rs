//! The text around a reference, as an application reads it. It shows whether the reference stands in a URL, a
//! connection string or another syntax that the format of the content knows nothing of.

use super::{Place, env, json, toml, xml, yaml};
use std::ops::Range;

/// Source that is read before a reference.
const BEFORE_BYTES_MAX: usize = 500;

/// The rest of the scalar or comment in which a reference stands. Other references are letters.
#[derive(Debug)]
pub struct Surroundings {
    pub before: String,
    pub after: String,
    /// `comment`; `item` for a scalar of a list, such as one argument of a command; or else `value`.
    pub kind: &'static str,
}

pub(super) fn read(
    covered: &[u8],
    scalar: &Range<usize>,
    place: &Place,
    marker: &Range<usize>,
    after_bytes_max: usize,
) -> Surroundings {
    let (first, last) = (marker.start.saturating_sub(BEFORE_BYTES_MAX), marker.end.saturating_add(after_bytes_max));
    let inner = match place {
        Place::Comment => 0..covered.len(),
        _ => without_delimiters(covered, scalar, place),
    };
    let decode = |range: Range<usize>| decode(&String::from_utf8_lossy(&covered[range]), place);
    let before = decode(inner.start.clamp(first, marker.start)..marker.start);
    let after = decode(marker.end..inner.end.clamp(marker.end, last));
    let lead = covered[scalar.start.saturating_sub(BEFORE_BYTES_MAX)..scalar.start].trim_ascii_end();
    let kind = match place {
        Place::Comment => "comment",
        Place::Json(_) | Place::Toml(_) | Place::Yaml(_) if matches!(lead.last(), Some(b'-' | b'[' | b',')) => "item",
        _ => "value",
    };
    Surroundings { before, after, kind }
}

fn without_delimiters(covered: &[u8], scalar: &Range<usize>, place: &Place) -> Range<usize> {
    let (opening, closing) =
        match place {
            Place::Env(place) => (place.quote().len(), place.quote().len()),
            Place::Json(json::Place::String)
            | Place::Xml(xml::Place::Attribute(_))
            | Place::Yaml(yaml::Place::SingleQuoted | yaml::Place::DoubleQuoted) => (1, 1),
            Place::Toml(toml::Place::Basic { is_multiline } | toml::Place::Literal { is_multiline }) => {
                if *is_multiline { (3, 3) } else { (1, 1) }
            }
            Place::Xml(xml::Place::Cdata) => ("<![CDATA[".len(), "]]>".len()),
            Place::Yaml(yaml::Place::Block(block)) => {
                (block.lines.first().map_or(0, |it| it.1.start - scalar.start), 0)
            }
            Place::Properties { .. } => {
                let head = &covered[scalar.start..scalar.end.min(scalar.start + BEFORE_BYTES_MAX)];
                let rest = head.trim_ascii_start();
                let value = rest.strip_prefix(b"=").or_else(|| rest.strip_prefix(b":")).unwrap_or(rest);
                (head.len() - value.trim_ascii_start().len(), 0)
            }
            _ => (0, 0),
        };
    scalar.start + opening..scalar.end - closing
}

/// Replace the escapes of the characters that can be delimiters, and join continued lines.
fn decode(source: &str, place: &Place) -> String {
    let source = source.replace("\r\n", "\n");
    match place {
        Place::Env(env::Place::DoubleQuoted)
        | Place::Json(_)
        | Place::Properties { .. }
        | Place::Toml(toml::Place::Basic { .. }) => unescape(&source),
        Place::Xml(xml::Place::Text | xml::Place::Attribute(_)) => {
            let entities = [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&apos;", "'"), ("&amp;", "&")];
            entities.iter().fold(source, |text, (entity, character)| text.replace(entity, character))
        }
        Place::Yaml(yaml::Place::Block(block)) if !block.is_folded => {
            source.replace(block.new_line.trim_start_matches('\r'), "\n")
        }
        Place::Yaml(yaml::Place::DoubleQuoted) => unescape(&fold(&source)),
        Place::Yaml(yaml::Place::SingleQuoted) => fold(&source).replace("''", "'"),
        Place::Yaml(_) => fold(&source),
        _ => source,
    }
}

/// Replace each line break of YAML, with the indentation after it, by a space.
fn fold(source: &str) -> String {
    let mut lines = source.split('\n');
    let first = lines.next().unwrap_or_default().to_owned();
    lines.fold(first, |text, line| text + " " + line.trim_start())
}

fn unescape(source: &str) -> String {
    let (mut text, mut rest) = (String::new(), source);
    while let Some((plain, escape)) = rest.split_once('\\') {
        text.push_str(plain);
        let mut characters = escape.chars();
        let letter = characters.next();
        rest = characters.as_str();
        let code = rest.get(..4).and_then(|digits| u32::from_str_radix(digits, 16).ok());
        match (letter, code) {
            (Some('u'), Some(code)) => {
                text.push(char::from_u32(code).unwrap_or(char::REPLACEMENT_CHARACTER));
                rest = &rest[4..];
            }
            (Some('\n'), _) => rest = rest.trim_start_matches([' ', '\t']),
            (Some('n' | 'r'), _) => text.push('\n'),
            (Some('t'), _) => text.push('\t'),
            _ => text.extend(letter),
        }
    }
    text + rest
}
