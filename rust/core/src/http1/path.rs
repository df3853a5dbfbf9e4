//! Normalizes paths, so that routes can be found by one spelling.

use std::borrow::Cow;

/// Remove repeated and trailing slashes, and decode escapes of characters that need none (RFC 3986 section 6.2.2.2).
/// Everything else is unchanged: paths with `..`, `;` or encoded slashes match no route.
pub fn normal_path(path: &str) -> Cow<'_, str> {
    let bytes = path.as_bytes();
    let followers = bytes.iter().skip(1).chain([&b' ']);
    // This loop has no branches, so that the compiler can vectorize it. Nearly all paths are normal.
    let needs_change = bytes.iter().zip(followers).fold(false, |found, (&byte, &next)| {
        found | (byte == b'%') | ((byte == b'/') & ((next == b'/') | (next == b' ')))
    });
    if !needs_change || path == "/" {
        return Cow::Borrowed(path);
    }
    let mut normal = String::with_capacity(path.len());
    let mut rest = path;
    while let Some(character) = rest.chars().next() {
        let (character, len) = match rest.as_bytes() {
            [b'%', high, low, ..] => unreserved(*high, *low).map_or((character, 1), |plain| (plain, 3)),
            _ => (character, character.len_utf8()),
        };
        if character != '/' || !normal.ends_with('/') {
            normal.push(character);
        }
        rest = &rest[len..];
    }
    if normal.len() > 1 && normal.ends_with('/') {
        normal.pop();
    }
    Cow::Owned(normal)
}

/// Return the character that an escape stands for if it is unreserved, which means that it needs no escape.
fn unreserved(high: u8, low: u8) -> Option<char> {
    let digit = |byte: u8| char::from(byte).to_digit(16);
    let character = char::from_u32(digit(high)? << 4 | digit(low)?)?;
    (character.is_ascii_alphanumeric() || matches!(character, '-' | '.' | '_' | '~')).then_some(character)
}
