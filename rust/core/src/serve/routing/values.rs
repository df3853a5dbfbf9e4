//! Counts the values of JSON without decoding it. Decoding takes time and memory for each value, however short it is.

use memchr::memchr2;

/// Return whether JSON has more than `count_max` commas and opening brackets outside its strings. Invalid JSON is
/// counted correctly up to its first error, where decoders stop.
pub fn has_more_values(json: &[u8], count_max: usize) -> bool {
    if json.len() <= count_max {
        return false;
    }
    let (mut rest, mut count) = (json, 0);
    while let Some((&byte, after)) = rest.split_first() {
        rest = if byte == b'"' { after_string(after) } else { after };
        count += usize::from(matches!(byte, b',' | b'[' | b'{'));
        if count > count_max {
            return true;
        }
    }
    false
}

/// Return the bytes after the quotation mark that ends a string.
fn after_string(mut text: &[u8]) -> &[u8] {
    while let Some(at) = memchr2(b'"', b'\\', text) {
        if text[at] == b'"' {
            return &text[at + 1..];
        }
        text = text.get(at + 2..).unwrap_or_default();
    }
    &[]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_counted_outside_strings_only() {
        for (json, count) in [
            (r#"{"a":[1,2,3]}"#, 4),
            (r#"{"a":"[1,2,3]"}"#, 1),
            (r#"["\",{,",1]"#, 2),
            (r#"["\\",{},1]"#, 4),
            (r#"[[[["cut, off\"#, 4),
        ] {
            assert!(!has_more_values(json.as_bytes(), count), "{json}");
            assert!(has_more_values(json.as_bytes(), count - 1), "{json}");
        }
    }
}
