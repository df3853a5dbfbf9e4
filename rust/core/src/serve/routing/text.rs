//! Strings in request JSON.

use std::borrow::{Borrow, Cow};
use std::ops::Deref;

use serde::Serialize;
use serde::de::{Deserialize, Deserializer, Error, Unexpected};

use super::scalar::Scalar;

/// A string that borrows from the request unless it contains escapes.
///
/// serde only borrows for a `Cow` that is the type of a whole field; inside an `Option` or a map it would copy. Numbers
/// and booleans are accepted as strings, as in Nacos, because metadata often contains them.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(transparent)]
pub struct Text<'a>(Cow<'a, str>);

impl<'de: 'a, 'a> Deserialize<'de> for Text<'a> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        match Scalar::deserialize(from)? {
            Scalar::Text(text) => Ok(Self(text)),
            Scalar::Number(number) => Ok(number.to_string().into()),
            Scalar::Flag(flag) => Ok(flag.to_string().into()),
            Scalar::Null => Err(D::Error::invalid_type(Unexpected::Unit, &"a string")),
        }
    }
}

impl Text<'_> {
    pub fn into_owned(self) -> String {
        self.0.into_owned()
    }
}

impl Deref for Text<'_> {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

/// Allows lookups by `&str` in maps with `Text` keys.
impl Borrow<str> for Text<'_> {
    fn borrow(&self) -> &str {
        self
    }
}

impl<'a> From<&'a str> for Text<'a> {
    fn from(text: &'a str) -> Self {
        Self(Cow::Borrowed(text))
    }
}

impl From<String> for Text<'_> {
    fn from(text: String) -> Self {
        Self(Cow::Owned(text))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn string_without_escapes_is_borrowed() {
        let texts: Vec<Option<Text<'_>>> = serde_json::from_str(r#"["plain", "a\nb", null]"#).unwrap();
        let is_borrowed: Vec<_> = texts.iter().flatten().map(|text| matches!(text.0, Cow::Borrowed(_))).collect();
        assert_eq!(is_borrowed, [true, false]);
        assert_eq!(texts[1].as_deref(), Some("a\nb"));
    }

    #[test]
    fn numbers_and_booleans_are_accepted_as_strings() {
        let pairs: BTreeMap<Text<'_>, Option<Text<'_>>> =
            serde_json::from_str(r#"{"a":5,"b":2.50,"c":true,"d":null,"e":"x","f":-1}"#).unwrap();
        let found: Vec<_> = pairs.values().map(|value| value.as_deref()).collect();
        assert_eq!(found, [Some("5"), Some("2.5"), Some("true"), None, Some("x"), Some("-1")]);
        assert!(pairs.keys().all(|key| matches!(key.0, Cow::Borrowed(_))));
        assert!(serde_json::from_str::<Text<'_>>("null").is_err());
        assert!(serde_json::from_str::<Text<'_>>("[1]").is_err());
    }
}
