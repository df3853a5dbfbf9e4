//! Writes JSON directly into a buffer.

/// Return a value as JSON text.
pub fn to_text(value: &impl serde::Serialize) -> String {
    serde_json::to_string(value).expect("writing to memory cannot fail")
}

/// Append `text` as a JSON string with quotes (RFC 8259 section 7).
pub fn write_string(out: &mut Vec<u8>, text: &str) {
    write_utf8(out, text.as_bytes());
}

/// Like `write_string`, for bytes that are known to be UTF-8.
pub(super) fn write_utf8(out: &mut Vec<u8>, text: &[u8]) {
    out.push(b'"');
    escape(out, text);
    out.push(b'"');
}

/// Append `text` as the content of a JSON string, without quotes.
pub fn write_escaped(out: &mut Vec<u8>, text: &str) {
    escape(out, text.as_bytes());
}

fn escape(out: &mut Vec<u8>, mut rest: &[u8]) {
    while let Some(at) = find_escape(rest) {
        out.extend_from_slice(&rest[..at]);
        write_escape(out, rest[at]);
        rest = &rest[at + 1..];
    }
    out.extend_from_slice(rest);
}

/// Return the position of the first byte that needs an escape. This tests eight bytes at a time.
fn find_escape(bytes: &[u8]) -> Option<usize> {
    let each = |byte: u8| u64::from_ne_bytes([byte; 8]);
    // Sets the top bit of the lowest byte that is below `limit`. A borrow may also mark higher bytes.
    let below = |word: u64, limit: u8| word.wrapping_sub(each(limit)) & !word & each(0x80);
    let (words, tail) = bytes.as_chunks::<8>();
    for (number, word) in words.iter().enumerate() {
        let word = u64::from_le_bytes(*word);
        let marks = below(word, b' ') | below(word ^ each(b'"'), 1) | below(word ^ each(b'\\'), 1);
        if marks != 0 {
            return Some(number * 8 + marks.trailing_zeros() as usize / 8);
        }
    }
    tail.iter().position(|byte| needs_escape(*byte)).map(|at| words.len() * 8 + at)
}

fn needs_escape(byte: u8) -> bool {
    byte < b' ' || byte == b'"' || byte == b'\\'
}

fn write_escape(out: &mut Vec<u8>, byte: u8) {
    const HEX: &[u8; 16] = b"0123456789abcdef";
    let short = match byte {
        b'"' | b'\\' => byte,
        0x08 => b'b',
        0x0c => b'f',
        b'\n' => b'n',
        b'\r' => b'r',
        b'\t' => b't',
        _ => {
            out.extend_from_slice(b"\\u00");
            out.extend_from_slice(&[HEX[usize::from(byte >> 4)], HEX[usize::from(byte & 15)]]);
            return;
        }
    };
    out.extend_from_slice(&[b'\\', short]);
}

pub fn write_integer(out: &mut Vec<u8>, value: u64) {
    out.extend_from_slice(itoa::Buffer::new().format(value).as_bytes());
}

pub fn write_bool(out: &mut Vec<u8>, value: bool) {
    out.extend_from_slice(if value { b"true" } else { b"false" });
}

/// Append a number with a decimal point (`1.0`), because clients expect weights in this form. Infinities and NaN, which
/// JSON cannot represent, become `0.0`.
pub fn write_float(out: &mut Vec<u8>, value: f64) {
    const EXACT_MAX: f64 = 1e15;
    if (0.0..EXACT_MAX).contains(&value) && value as u64 as f64 == value {
        // Exact: the value is an integer below 2^53.
        write_integer(out, value as u64);
        out.extend_from_slice(b".0");
    } else {
        let value = if value.is_finite() { value } else { 0.0 };
        out.extend_from_slice(format!("{value:?}").as_bytes());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn string(text: &str) -> String {
        let mut out = Vec::new();
        write_string(&mut out, text);
        String::from_utf8(out).unwrap()
    }

    fn float(value: f64) -> String {
        let mut out = Vec::new();
        write_float(&mut out, value);
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn floats_keep_their_decimal_point() {
        for (value, text) in [(1.0, "1.0"), (0.0, "0.0"), (0.5, "0.5"), (10000.0, "10000.0"), (-1.0, "-1.0")] {
            assert_eq!(float(value), text);
        }
        for value in [f64::NAN, f64::INFINITY, f64::NEG_INFINITY] {
            assert_eq!(float(value), "0.0");
        }
    }

    #[test]
    fn every_character_at_every_position_is_written_as_by_serde() {
        for character in '\0'..='\u{17f}' {
            for (before, filler) in (0..20).flat_map(|before| ["a", " ", "#", "]", "é"].map(|filler| (before, filler)))
            {
                let text = format!("{}{character}{}{character}", filler.repeat(before), filler.repeat(19 - before));
                assert_eq!(string(&text), serde_json::to_string(&text).unwrap());
            }
        }
    }

    proptest! {
        #[test]
        fn text_round_trips(text in any::<String>()) {
            prop_assert_eq!(serde_json::from_str::<String>(&string(&text)).unwrap(), text);
        }

        #[test]
        fn finite_float_round_trips_exactly(value in prop::num::f64::NORMAL | prop::num::f64::SUBNORMAL) {
            let text = float(value);
            prop_assert_eq!(text.parse::<f64>().unwrap(), value);
            prop_assert!(serde_json::from_str::<serde_json::Value>(&text).unwrap().is_f64());
        }

        #[test]
        fn integer_weights_end_with_point_zero(value in 0..=10_000u16) {
            prop_assert_eq!(float(value.into()), format!("{value}.0"));
        }
    }
}
