//! Finds the ends of msgpack values, so that Python can decode a long sequence of them in pieces.

use rmp::Marker;

/// Return the number of complete values at the start of `bytes`, at most `count_max`, and their length together.
pub fn find_whole_values(bytes: &[u8], count_max: usize) -> (usize, usize) {
    let (mut count, mut rest) = (0, bytes);
    while count < count_max
        && let Some(after) = skip_value(rest)
    {
        (count, rest) = (count + 1, after);
    }
    (count, bytes.len() - rest.len())
}

/// Return the bytes after the first value, or None if it is incomplete.
fn skip_value(mut bytes: &[u8]) -> Option<&[u8]> {
    let mut values_left = 1usize;
    while values_left > 0 {
        let marker = Marker::from_u8(*bytes.split_off_first()?);
        let mut length = |width: usize| {
            Some(bytes.split_off(..width)?.iter().fold(0usize, |length, byte| length << 8 | usize::from(*byte)))
        };
        let (data_bytes, values_count) = match marker {
            Marker::FixPos(_) | Marker::FixNeg(_) | Marker::Null | Marker::True | Marker::False => (0, 0),
            Marker::Reserved => (0, 0), // the decoder reports it
            Marker::U8 | Marker::I8 => (1, 0),
            Marker::U16 | Marker::I16 | Marker::FixExt1 => (2, 0),
            Marker::U32 | Marker::I32 | Marker::F32 => (4, 0),
            Marker::U64 | Marker::I64 | Marker::F64 => (8, 0),
            Marker::FixExt2 => (3, 0),
            Marker::FixExt4 => (5, 0),
            Marker::FixExt8 => (9, 0),
            Marker::FixExt16 => (17, 0),
            Marker::Ext8 => (length(1)? + 1, 0),
            Marker::Ext16 => (length(2)? + 1, 0),
            Marker::Ext32 => (length(4)?.checked_add(1)?, 0),
            Marker::FixStr(length) => (length.into(), 0),
            Marker::Str8 | Marker::Bin8 => (length(1)?, 0),
            Marker::Str16 | Marker::Bin16 => (length(2)?, 0),
            Marker::Str32 | Marker::Bin32 => (length(4)?, 0),
            Marker::FixArray(count) => (0, count.into()),
            Marker::Array16 => (0, length(2)?),
            Marker::Array32 => (0, length(4)?),
            Marker::FixMap(count) => (0, 2 * usize::from(count)),
            Marker::Map16 => (0, 2 * length(2)?),
            Marker::Map32 => (0, length(4)?.checked_mul(2)?),
        };
        bytes = bytes.get(data_bytes..)?;
        values_left = (values_left - 1).checked_add(values_count)?;
    }
    Some(bytes)
}
