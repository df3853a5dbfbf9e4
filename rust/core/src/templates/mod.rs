//! Templates: contents that refer to named values, which are quoted for their places (docs/reference/values.md).
//!
//! The references are first covered with letters. A scanner for the format then finds the scalars and comments of an
//! ordinary document. Members run this while they apply the log, so other results need a new cluster version.

mod env;
mod json;
mod markers;
mod properties;
mod scalars;
mod surroundings;
mod toml;
mod xml;
mod yaml;
mod yaml_scan;

use markers::{Marker, Meaning};
use std::borrow::Cow;
use std::ops::Range;
pub use surroundings::Surroundings;

/// Size of a finished content.
pub const FINISHED_BYTES_MAX: usize = 1024 * 1024;

/// Reason why a template cannot be filled in. It quotes no value.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TemplateError {
    #[error("line {0}: {1}")]
    AtLine(usize, &'static str),
    #[error("it would have more than {FINISHED_BYTES_MAX} bytes")]
    TooLarge,
}

/// The name of a value.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Reference {
    /// Empty for the namespace of the template.
    pub namespace: String,
    pub name: String,
}

/// The text for a reference.
#[derive(Debug, Clone, Copy)]
pub struct Value<'a> {
    pub text: &'a str,
    /// A secret is a string even if it looks like a number.
    pub is_secret: bool,
}

/// A reference at one place.
#[derive(Debug)]
pub struct Use<'a> {
    /// Its first byte in the template.
    pub start: usize,
    /// Its position in `Template::references`.
    pub number: usize,
    /// The text of its value, after the modifier.
    pub text: Cow<'a, str>,
    /// Why some readers of the format would get another text, with the remedy; empty if all get this one.
    pub doubt: &'static str,
}

/// A part of a scalar: text of the template as it is written there, or a value.
#[derive(Debug, Clone, Copy)]
enum Piece<'a> {
    Written(&'a str),
    Value(Value<'a>),
}

/// The syntax of a scalar.
#[derive(Debug)]
enum Place {
    Text,
    Comment,
    Env(env::Place),
    Json(json::Place),
    Properties { is_list: bool },
    Toml(toml::Place),
    Xml(xml::Place),
    Yaml(yaml::Place),
}

/// The scalars and comments that a scanner has found, each in the order of the text.
#[derive(Debug, Default)]
struct Layout {
    scalars: Vec<(Range<usize>, Place)>,
    comments: Vec<Range<usize>>,
}

impl Layout {
    /// Drop the markers in comments, unless they are meant for them. Each of those gets a place among the scalars.
    fn sort_out_comments(&mut self, markers: &mut Vec<Marker>) {
        let mut places = Vec::new();
        markers.retain(|marker| {
            let at = marker.range.start;
            let comment = self.comments.get(self.comments.partition_point(|comment| comment.end <= at));
            if comment.is_none_or(|comment| comment.start > at) {
                return true;
            }
            // The comment after the head of a YAML block lies within that scalar.
            let scalar = self.scalars.get(self.scalars.partition_point(|(scalar, _)| scalar.end <= at));
            let is_kept = marker.is_for_comments() && scalar.is_none_or(|(scalar, _)| scalar.start > at);
            places.extend(is_kept.then(|| (marker.range.clone(), Place::Comment)));
            is_kept
        });
        self.scalars.append(&mut places);
        self.scalars.sort_by_key(|(range, _)| range.start);
    }
}

/// A content with the places of its references.
#[derive(Debug)]
pub struct Template {
    text: String,
    /// The text with letters in the places of the markers.
    covered: Vec<u8>,
    markers: Vec<Marker>,
    slots: Vec<(Range<usize>, Place)>,
    references: Vec<Reference>,
}

const NO_VALUE: &str = "a reference can only stand in a value: not in a key, a tag or an unclosed string";
const UNCLEAR_BREAK: &str = "only some readers of YAML end a line at U+0085, U+2028 or U+2029: remove that character, or \
                             write it as an escape in double quotes";

impl Template {
    /// Find the references of a content of a type.
    ///
    /// # Errors
    /// A reference is malformed, or stands where no value can.
    pub fn parse(text: &str, kind: &str) -> Result<Self, TemplateError> {
        let (mut markers, covered) = markers::find(text);
        let mut layout = match kind {
            "env" => env::scan(&covered),
            "json" => json::scan(&covered),
            "properties" => properties::scan(&covered),
            "toml" => toml::scan(&covered),
            "xml" | "html" => xml::scan(&covered, kind == "html"),
            "yaml" => yaml_scan::scan(&covered),
            _ => Layout { scalars: vec![(0..text.len(), Place::Text)], comments: Vec::new() },
        };
        layout.sort_out_comments(&mut markers);
        let mut template = Self { text: text.to_owned(), covered, markers, slots: Vec::new(), references: Vec::new() };
        // YAML 1.1 ends a line and a comment at these characters, and YAML 1.2 does not.
        if let Some(at) = text.find(['\u{85}', '\u{2028}', '\u{2029}']).filter(|_| kind == "yaml") {
            return Err(template.error_at(at, UNCLEAR_BREAK));
        }
        let mut placed_count = 0;
        for (range, place) in layout.scalars {
            let inside = template.markers_in(&range);
            if inside.start == placed_count && !inside.is_empty() {
                placed_count = inside.end;
                template.check_place(&range, &place)?;
                template.slots.push((range, place));
            }
        }
        if let Some(marker) = template.markers.get(placed_count) {
            return Err(template.error_at(marker.range.start, NO_VALUE));
        }
        template.references = markers::number(&mut template.markers);
        Ok(template)
    }

    /// Return its different references in the order of their appearance.
    pub fn references(&self) -> &[Reference] {
        &self.references
    }

    /// Return the finished content. `values` has one item for each of `references`.
    ///
    /// # Errors
    /// The format cannot carry a text, or the result is too large.
    pub fn fill(&self, values: &[Value<'_>]) -> Result<String, TemplateError> {
        let texts = self.modify(values)?;
        let values_bytes: usize = texts.iter().map(|(text, _)| text.len()).sum();
        let values: &[_] =
            &texts.iter().map(|(text, is_secret)| Value { text, is_secret: *is_secret }).collect::<Vec<_>>();
        let (mut out, mut at) = (String::with_capacity(self.text.len() + values_bytes), 0);
        for (range, place) in &self.slots {
            out.push_str(&self.text[at..range.start]);
            let pieces = self.split(range, values);
            match place {
                Place::Text => out.push_str(&scalars::join(&pieces)),
                Place::Comment => out.push_str(scalars::fit_into_comment(&scalars::join(&pieces))),
                Place::Env(place) => env::write(&mut out, *place, &pieces),
                Place::Json(place) => json::write(&mut out, *place, &pieces),
                Place::Properties { is_list } => properties::write(&mut out, *is_list, &pieces),
                Place::Toml(place) => toml::write(&mut out, *place, &pieces),
                Place::Xml(place) => {
                    xml::write(&mut out, *place, &pieces).map_err(|why| self.error_at(range.start, why))?;
                }
                Place::Yaml(place) => yaml::write(&mut out, place, &pieces, |line| self.split(line, values)),
            }
            at = range.end;
        }
        out.push_str(&self.text[at..]);
        if out.len() > FINISHED_BYTES_MAX { Err(TemplateError::TooLarge) } else { Ok(out) }
    }

    /// Return each use of a value in the order of the text. `values` has one item for each of `references`.
    ///
    /// # Errors
    /// The texts are too large.
    pub fn find_uses<'a>(&self, values: &[Value<'a>]) -> Result<Vec<Use<'a>>, TemplateError> {
        let texts = self.modify(values)?;
        let values: Vec<_> = texts.iter().map(|(text, is_secret)| Value { text, is_secret: *is_secret }).collect();
        let mut uses = Vec::new();
        for (range, place) in &self.slots {
            let of_scalar = match place {
                Place::Env(place) if env::choose_style(*place, &self.split(range, &values)).is_none() => env::NO_QUOTES,
                Place::Yaml(place) if yaml::is_number_for_some(place, &self.split(range, &values)) => yaml::NUMBER,
                _ => "",
            };
            for at in self.markers_in(range) {
                let (marker, text) = (&self.markers[at], &texts[at].0);
                let is_split = matches!(place, Place::Xml(xml::Place::Cdata)) && xml::splits_cdata(text);
                if let Meaning::Reference { number, .. } = marker.meaning {
                    let doubt = if is_split { xml::SPLIT } else { of_scalar };
                    uses.push(Use { start: marker.range.start, number, text: text.clone(), doubt });
                }
            }
        }
        Ok(uses)
    }

    /// Return the text around the reference that begins at a byte, or None if none begins there.
    pub fn surroundings(&self, start: usize, after_bytes_max: usize) -> Option<Surroundings> {
        let marker = &self.markers[self.markers.binary_search_by_key(&start, |marker| marker.range.start).ok()?];
        let (scalar, place) = &self.slots[self.slots.partition_point(|(scalar, _)| scalar.end <= start)];
        Some(surroundings::read(&self.covered, scalar, place, &marker.range, after_bytes_max))
    }

    /// Return the text of each marker after its modifier, and whether that must be a string.
    fn modify<'a>(&self, values: &[Value<'a>]) -> Result<Vec<(Cow<'a, str>, bool)>, TemplateError> {
        if self.markers.iter().map(|marker| marker.value(values).text.len()).sum::<usize>() > FINISHED_BYTES_MAX {
            return Err(TemplateError::TooLarge);
        }
        Ok(self.markers.iter().map(|marker| marker.modify(values)).collect())
    }

    fn markers_in(&self, range: &Range<usize>) -> Range<usize> {
        let count_before = |at: usize| self.markers.partition_point(|marker| marker.range.start < at);
        count_before(range.start)..count_before(range.end)
    }

    /// Return the pieces of a range. `values` has one item for each marker.
    fn split<'a>(&'a self, range: &Range<usize>, values: &[Value<'a>]) -> Vec<Piece<'a>> {
        let (mut pieces, mut at) = (Vec::new(), range.start);
        let inside = self.markers_in(range);
        for (marker, value) in self.markers[inside.clone()].iter().zip(&values[inside]) {
            pieces.extend([Piece::Written(&self.text[at..marker.range.start]), Piece::Value(*value)]);
            at = marker.range.end;
        }
        pieces.push(Piece::Written(&self.text[at..range.end]));
        pieces
    }

    fn check_place(&self, range: &Range<usize>, place: &Place) -> Result<(), TemplateError> {
        let mut at = range.start;
        for marker in &self.markers[self.markers_in(range)] {
            let before = &self.text[at..marker.range.start];
            let is_in_escape = match place {
                Place::Json(json::Place::Bare) | Place::Toml(toml::Place::Bare) if marker.range != *range => {
                    return Err(self.error_at(at, "put quotes around a value that has more than one reference"));
                }
                Place::Json(_) | Place::Properties { .. } | Place::Yaml(yaml::Place::DoubleQuoted) => {
                    scalars::ends_in_escape(before)
                }
                Place::Toml(toml::Place::Basic { .. }) | Place::Env(env::Place::DoubleQuoted) => {
                    scalars::ends_in_escape(before)
                }
                Place::Xml(xml::Place::Text | xml::Place::Attribute(_)) => xml::ends_in_entity(before),
                _ => false,
            };
            if matches!(marker.meaning, Meaning::Malformed) {
                return Err(self.error_at(marker.range.start, markers::SYNTAX));
            }
            if is_in_escape {
                return Err(self.error_at(marker.range.start, "a reference follows an unfinished escape"));
            }
            at = marker.range.end;
        }
        Ok(())
    }

    fn error_at(&self, at: usize, why: &'static str) -> TemplateError {
        TemplateError::AtLine(1 + memchr::memchr_iter(b'\n', &self.text.as_bytes()[..at]).count(), why)
    }
}
