//! Lenient parsing of strings, numbers and booleans: scripts send `"port":"8080"` and `healthy=yes`, and Nacos accepts
//! them.

use std::borrow::Cow;
use std::fmt;

use serde::de::{Deserialize, Deserializer, Error, Unexpected, Visitor};
use serde_json::Number;

/// A single JSON value of any type.
pub(crate) enum Scalar<'a> {
    Null,
    Flag(bool),
    Number(Number),
    Text(Cow<'a, str>),
}

/// Parse a boolean word. Return `None` for any other text.
pub fn read_flag(text: &str) -> Option<bool> {
    const WORDS: [(&str, bool); 12] = [
        ("true", true),
        ("false", false),
        ("t", true),
        ("f", false),
        ("yes", true),
        ("no", false),
        ("y", true),
        ("n", false),
        ("on", true),
        ("off", false),
        ("1", true),
        ("0", false),
    ];
    let text = text.trim();
    WORDS.iter().find(|(word, _)| text.eq_ignore_ascii_case(word)).map(|(_, flag)| *flag)
}

/// For `deserialize_with`: read an optional number; null and an empty text mean none, as for a parameter.
pub(crate) fn number<'de, D: Deserializer<'de>>(from: D) -> Result<Option<f64>, D::Error> {
    match Scalar::deserialize(from)? {
        Scalar::Null => Ok(None),
        Scalar::Number(number) => Ok(number.as_f64()),
        Scalar::Text(text) if text.is_empty() => Ok(None),
        Scalar::Text(text) => text.trim().parse().map(Some).map_err(|_| refused(Unexpected::Str(&text), "a number")),
        Scalar::Flag(flag) => Err(refused(Unexpected::Bool(flag), "a number")),
    }
}

/// For `deserialize_with`: read an integer.
pub(crate) fn whole_number<'de, D: Deserializer<'de>>(from: D) -> Result<i64, D::Error> {
    let found = number(from)?;
    // The cast limits large values to the largest integer, which is too large for all fields read with this function.
    found.filter(|number| number.fract() == 0.0).map(|number| number as i64).ok_or_else(|| {
        let unexpected = found.map_or(Unexpected::Unit, Unexpected::Float);
        refused(unexpected, "an integer")
    })
}

/// For `deserialize_with`: read an optional boolean; null and an empty text mean none.
pub(crate) fn flag<'de, D: Deserializer<'de>>(from: D) -> Result<Option<bool>, D::Error> {
    match Scalar::deserialize(from)? {
        Scalar::Null => Ok(None),
        Scalar::Flag(flag) => Ok(Some(flag)),
        Scalar::Text(text) if text.is_empty() => Ok(None),
        Scalar::Text(text) => read_flag(&text).map(Some).ok_or_else(|| refused(Unexpected::Str(&text), "a boolean")),
        Scalar::Number(_) => Err(refused(Unexpected::Other("number"), "a boolean")),
    }
}

fn refused<E: Error>(unexpected: Unexpected<'_>, wanted: &str) -> E {
    E::invalid_type(unexpected, &wanted)
}

impl<'de: 'a, 'a> Deserialize<'de> for Scalar<'a> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(AnyScalar)
    }
}

struct AnyScalar;

impl<'de> Visitor<'de> for AnyScalar {
    type Value = Scalar<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string, a number or a boolean")
    }

    fn visit_unit<E>(self) -> Result<Self::Value, E> {
        Ok(Scalar::Null)
    }

    fn visit_bool<E>(self, flag: bool) -> Result<Self::Value, E> {
        Ok(Scalar::Flag(flag))
    }

    fn visit_i64<E>(self, number: i64) -> Result<Self::Value, E> {
        Ok(Scalar::Number(number.into()))
    }

    fn visit_u64<E>(self, number: u64) -> Result<Self::Value, E> {
        Ok(Scalar::Number(number.into()))
    }

    fn visit_f64<E>(self, number: f64) -> Result<Self::Value, E> {
        Ok(Number::from_f64(number).map_or(Scalar::Null, Scalar::Number))
    }

    fn visit_str<E>(self, text: &str) -> Result<Self::Value, E> {
        Ok(Scalar::Text(Cow::Owned(text.to_owned())))
    }

    fn visit_borrowed_str<E>(self, text: &'de str) -> Result<Self::Value, E> {
        Ok(Scalar::Text(Cow::Borrowed(text)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, PartialEq, serde::Deserialize)]
    struct Fields {
        #[serde(deserialize_with = "whole_number")]
        port: i64,
        #[serde(default, deserialize_with = "number")]
        weight: Option<f64>,
        #[serde(default, deserialize_with = "flag")]
        healthy: Option<bool>,
    }

    fn read(json: &str) -> Option<Fields> {
        serde_json::from_str(json).ok()
    }

    #[test]
    fn numbers_and_booleans_are_read_from_strings() {
        let expected = Some(Fields { port: 80, weight: Some(2.5), healthy: Some(true) });
        assert_eq!(read(r#"{"port":80,"weight":2.5,"healthy":true}"#), expected);
        assert_eq!(read(r#"{"port":"80","weight":" 2.5","healthy":"True"}"#), expected);
        let bare = Some(Fields { port: 80, weight: None, healthy: None });
        assert_eq!(read(r#"{"port":80.0,"weight":null,"healthy":null}"#), bare);
    }

    #[test]
    fn invalid_numbers_and_booleans_are_rejected() {
        for port in ["null", "\"\"", "\"http\"", "80.5", "true", "[80]"] {
            assert_eq!(read(&format!(r#"{{"port":{port}}}"#)), None, "{port}");
        }
        for more in [r#""weight":"much""#, r#""weight":true"#, r#""healthy":"maybe""#, r#""healthy":{}"#] {
            assert_eq!(read(&format!(r#"{{"port":80,{more}}}"#)), None, "{more}");
        }
    }

    #[test]
    fn boolean_words_are_case_insensitive() {
        for (words, expected) in [
            (["true", "TRUE", " t ", "Yes", "y", "on", "1"], Some(true)),
            (["false", "False", "f", "no", "N", "off", "0"], Some(false)),
            (["", "tru", "2", "-1", "null", "ja", "truefalse"], None),
        ] {
            assert_eq!(words.map(read_flag), [expected; 7], "{words:?}");
        }
    }
}
