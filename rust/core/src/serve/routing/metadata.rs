//! The one parser of metadata: as a parameter, in a heartbeat and over gRPC.

use std::collections::BTreeMap;
use std::fmt;

use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{Deserialize, Deserializer, Error, IntoDeserializer, MapAccess, SeqAccess, Visitor};
use serde_json::Value;

use super::input::{InputError, check_length};
use super::text::Text;
use crate::limits::METADATA_TEXT_CHARACTERS_MAX;

/// Metadata as sent by clients. A null value means no value.
pub type MetadataInput<'a> = BTreeMap<Text<'a>, Option<Text<'a>>>;

/// Parse the text of metadata: a JSON object, or `k=v,k2=v2`.
pub fn parse_metadata(text: &str) -> Result<Option<MetadataInput<'_>>, InputError> {
    let text = text.trim();
    if matches!(text, "" | "null") {
        return Ok(None);
    }
    check_length("metadata", text, METADATA_TEXT_CHARACTERS_MAX)?;
    let invalid = || InputError::Metadata(text.to_owned());
    if text.starts_with('{') {
        let mut json = serde_json::Deserializer::from_str(text);
        return read(&mut json).and_then(|found| json.end().map(|()| found)).map_err(|_| invalid());
    }
    let pairs = text.split(',').filter(|pair| !pair.is_empty()).map(|pair| pair.split_once('=').ok_or_else(invalid));
    pairs.map(|pair| pair.map(|(name, value)| (name.into(), Some(value.into())))).collect::<Result<_, _>>().map(Some)
}

/// For `deserialize_with`: read an object, null, or a string with the text of metadata.
pub(super) fn read<'de: 'a, 'a, D: Deserializer<'de>>(from: D) -> Result<Option<MetadataInput<'a>>, D::Error> {
    from.deserialize_any(AnyMetadata)
}

struct AnyMetadata;

impl<'de> Visitor<'de> for AnyMetadata {
    type Value = Option<MetadataInput<'de>>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a map")
    }

    fn visit_unit<E>(self) -> Result<Self::Value, E> {
        Ok(None)
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Self::Value, E> {
        let own = |text: Text<'_>| Text::from(text.into_owned());
        let parsed = parse_metadata(text).map_err(E::custom)?;
        Ok(parsed.map(|pairs| pairs.into_iter().map(|(name, value)| (own(name), value.map(own))).collect()))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Self::Value, A::Error> {
        let mut metadata = MetadataInput::new();
        while let Some((name, value)) = entries.next_entry::<Text<'de>, Option<AsText<'de>>>()? {
            metadata.insert(name, value.map(|value| value.0));
        }
        Ok(Some(metadata))
    }
}

/// A string, or the JSON of any other value.
struct AsText<'a>(Text<'a>);

impl<'de> Deserialize<'de> for AsText<'de> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(AnyValue).map(Self)
    }
}

struct AnyValue;

fn write_json<'de, D: Deserializer<'de>>(from: D) -> Result<Text<'de>, D::Error> {
    Ok(Value::deserialize(from)?.to_string().into())
}

impl<'de> Visitor<'de> for AnyValue {
    type Value = Text<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    fn visit_borrowed_str<E>(self, text: &'de str) -> Result<Self::Value, E> {
        Ok(text.into())
    }

    fn visit_str<E>(self, text: &str) -> Result<Self::Value, E> {
        Ok(text.to_owned().into())
    }

    fn visit_bool<E: Error>(self, flag: bool) -> Result<Self::Value, E> {
        write_json(flag.into_deserializer())
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<Self::Value, E> {
        write_json(number.into_deserializer())
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<Self::Value, E> {
        write_json(number.into_deserializer())
    }

    fn visit_f64<E: Error>(self, number: f64) -> Result<Self::Value, E> {
        write_json(number.into_deserializer())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, items: A) -> Result<Self::Value, A::Error> {
        write_json(SeqAccessDeserializer::new(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, entries: A) -> Result<Self::Value, A::Error> {
        write_json(MapAccessDeserializer::new(entries))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metadata_is_parsed_from_json_or_pairs() {
        let json = parse_metadata(r#"{"a":"1","l":["/a"],"n":2,"z":null}"#).expect("json").expect("some");
        let values: Vec<_> = json.values().map(Option::as_deref).collect();
        assert_eq!(values, [Some("1"), Some(r#"["/a"]"#), Some("2"), None]);
        let pairs = parse_metadata("a=1,b=2").expect("pairs").expect("some");
        assert_eq!(pairs["b"].as_deref(), Some("2"));
        for text in ["{bad", "{} {}", "a"] {
            assert_eq!(parse_metadata(text).unwrap_err(), InputError::Metadata(text.into()));
        }
    }
}
