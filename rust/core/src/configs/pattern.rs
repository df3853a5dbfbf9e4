//! Text patterns with wildcards. A match runs in slices, because one content can be as long as ten thousand others, and
//! a pattern can make each byte expensive.

use memchr::memmem::Finder;

/// Cost of searching for one part of a pattern, in addition to the bytes that are read. It takes about as long as
/// reading this many bytes.
pub(super) const FIND_BYTES: usize = 64;

/// A pattern: texts with wildcards between them.
#[derive(Debug)]
pub struct Pattern {
    /// Texts between the wildcards. The first is the prefix of a matching text, the last is its suffix.
    parts: Vec<Finder<'static>>,
    /// Length of the shortest matching text.
    bytes_min: usize,
}

/// Progress of matching one text.
#[derive(Debug, Clone, Copy, Default)]
pub struct MatchProgress {
    /// Number of parts found between prefix and suffix.
    found_count: usize,
    /// Position after the prefix where the search continues.
    at: usize,
}

impl Pattern {
    /// Match exactly this text. Return `None`, which matches any text, if it is empty.
    pub fn exact(text: &str) -> Option<Self> {
        (!text.is_empty()).then(|| Self::new([text]))
    }

    /// Match with `*` as a wildcard for any text, including none. Return `None`, which matches any text, if the pattern
    /// is empty or has only wildcards.
    pub fn wildcard(text: &str) -> Option<Self> {
        let says_something = text.bytes().any(|byte| byte != b'*');
        let last = text.split('*').count() - 1;
        let parts = text.split('*').enumerate().filter(|(at, part)| *at == 0 || *at == last || !part.is_empty());
        says_something.then(|| Self::new(parts.map(|(_, part)| part)))
    }

    /// Like `wildcard`, but a pattern without `*` may match anywhere in the text.
    pub fn contained(text: &str) -> Option<Self> {
        if text.contains('*') { Self::wildcard(text) } else { Self::wildcard(&format!("*{text}*")) }
    }

    fn new<'a>(parts: impl IntoIterator<Item = &'a str>) -> Self {
        let parts: Vec<_> = parts.into_iter().map(|part| Finder::new(part.as_bytes()).into_owned()).collect();
        let bytes_min = parts.iter().map(|part| part.needle().len()).sum();
        Self { parts, bytes_min }
    }

    /// Return whether the whole text matches.
    pub fn is_match(&self, text: &[u8]) -> bool {
        let mut progress = MatchProgress::default();
        loop {
            let mut rest_bytes = usize::MAX;
            if let Some(is_met) = self.resume_match(text, &mut progress, &mut rest_bytes) {
                return is_met;
            }
        }
    }

    /// Continue matching the same text, and subtract the cost from `rest_bytes`. Return whether the text matches, or
    /// `None` if `rest_bytes` is used up before that is known.
    pub(super) fn resume_match(
        &self,
        text: &[u8],
        progress: &mut MatchProgress,
        rest_bytes: &mut usize,
    ) -> Option<bool> {
        if text.len() < self.bytes_min {
            return Some(false);
        }
        let (first, rest) = self.parts.split_first().expect("a pattern has a part");
        let Some(text) = after_prefix(text, first.needle()) else { return Some(false) };
        let Some((last, middle)) = rest.split_last() else { return Some(text.is_empty()) };
        let Some(text) = before_suffix(text, last.needle()) else { return Some(false) };
        while let Some(part) = middle.get(progress.found_count) {
            if *rest_bytes == 0 {
                return None;
            }
            let (unread, part_bytes) = (&text[progress.at..], part.needle().len());
            // Search only a piece in which the part can start at `rest_bytes` positions, including the bytes that a
            // match at the last position needs.
            let piece_bytes = (*rest_bytes).max(part_bytes).saturating_add(part_bytes - 1).min(unread.len());
            let read_bytes = match part.find(&unread[..piece_bytes]) {
                Some(at) => {
                    progress.found_count += 1;
                    at + part_bytes
                }
                None if piece_bytes == unread.len() => {
                    *rest_bytes = rest_bytes.saturating_sub(FIND_BYTES + piece_bytes);
                    return Some(false);
                }
                None => piece_bytes - (part_bytes - 1),
            };
            progress.at += read_bytes;
            *rest_bytes = rest_bytes.saturating_sub(FIND_BYTES + read_bytes);
        }
        Some(true)
    }
}

/// Strip a prefix. Comparing with an empty text is slow, see `same_text`.
fn after_prefix<'a>(text: &'a [u8], begins: &[u8]) -> Option<&'a [u8]> {
    if begins.is_empty() { Some(text) } else { text.strip_prefix(begins) }
}

/// Strip a suffix.
fn before_suffix<'a>(text: &'a [u8], ends: &[u8]) -> Option<&'a [u8]> {
    if ends.is_empty() { Some(text) } else { text.strip_suffix(ends) }
}

#[cfg(test)]
impl MatchProgress {
    pub(super) fn at_bytes(&self) -> usize {
        self.at
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// Simple reference implementation of `Pattern::wildcard`.
    fn matches_pattern(pattern: &[u8], text: &[u8]) -> bool {
        match pattern.split_first() {
            None => text.is_empty(),
            Some((b'*', rest)) => (0..=text.len()).any(|at| matches_pattern(rest, &text[at..])),
            Some((byte, rest)) => {
                text.split_first().is_some_and(|(first, text)| first == byte && matches_pattern(rest, text))
            }
        }
    }

    proptest! {
        #[test]
        fn wildcard_matches_any_text(pattern in "[ab*]{0,6}", text in "[ab]{0,8}") {
            let expected = pattern.is_empty() || matches_pattern(pattern.as_bytes(), text.as_bytes());
            let is_met = |pattern: Option<Pattern>| pattern.is_none_or(|pattern| pattern.is_match(text.as_bytes()));
            prop_assert_eq!(is_met(Pattern::wildcard(&pattern)), expected);
            let contains_expected = if pattern.contains('*') { expected } else { text.contains(&pattern) };
            prop_assert_eq!(is_met(Pattern::contained(&pattern)), contains_expected);
            prop_assert_eq!(is_met(Pattern::exact(&pattern)), pattern.is_empty() || pattern == text);
        }

        #[test]
        fn interrupted_match_gives_the_same_result(
            pattern in "[ab*]{1,8}", text in "[ab]{0,40}", step_bytes in 1usize..80,
        ) {
            let Some(pattern) = Pattern::wildcard(&pattern) else { return Ok(()) };
            let mut progress = MatchProgress::default();
            let mut next_step = || {
                let mut rest_bytes = step_bytes;
                pattern.resume_match(text.as_bytes(), &mut progress, &mut rest_bytes)
            };
            let is_met = (0..100).find_map(|_| next_step());
            prop_assert_eq!(is_met, Some(pattern.is_match(text.as_bytes())));
        }
    }
}
