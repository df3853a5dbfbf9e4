//! The metadata of an instance and its reserved keys.

use crate::limits::{BEAT_INTERVAL_MS_DEFAULT, BEAT_TIMEOUT_MS_DEFAULT, DELETE_TIMEOUT_MS_DEFAULT};
use foldhash::fast::FixedState;
use std::cell::RefCell;
use std::fmt;
use std::hash::BuildHasher;
use std::sync::Arc;

/// Milliseconds between two heartbeats.
pub const BEAT_INTERVAL_KEY: &str = "preserved.heart.beat.interval";
/// Milliseconds without a heartbeat after which an instance is unhealthy.
pub const BEAT_TIMEOUT_KEY: &str = "preserved.heart.beat.timeout";
/// Milliseconds without a heartbeat after which an instance is removed.
pub const DELETE_TIMEOUT_KEY: &str = "preserved.ip.delete.timeout";
/// Name of the generator of the instance id.
pub const ID_GENERATOR_KEY: &str = "preserved.instance.id.generator";
/// `true` keeps an instance that sends no heartbeats. In the metadata of a service it applies to all its instances.
pub const CLIENT_BEAT_KEY: &str = "enableClientBeat";
/// Marks a disabled instance as drained. The other keys of a drain begin with this one.
pub const DRAINED_KEY: &str = "preserved.drained";
/// The user who drained an instance, if one is known.
pub const DRAINED_BY_KEY: &str = "preserved.drained.by";
/// Marks an instance that its client has disabled, because the process runs but cannot serve.
pub const NOT_READY_KEY: &str = "preserved.not.ready";

/// Number of recent metadata that a thread offers for sharing, and their maximum size.
const RECENT_COUNT: usize = 64;
const RECENT_BYTES_MAX: usize = 1024;

thread_local! {
    /// By the hash of their encoding. A collision only costs a copy.
    static RECENT: RefCell<[Metadata; RECENT_COUNT]> = RefCell::new(std::array::from_fn(|_| Metadata::default()));
}

/// Text pairs, sorted by key and without duplicate keys: metadata with equal pairs is equal, whatever order the client
/// sent.
///
/// All pairs are in one allocation, each text after its length. A map per instance would double the memory of an
/// instance. A lookup reads from the start, which is as fast as a search for the few pairs of an instance.
///
/// Most instances of a service, and often of a whole site, have equal metadata. They share the allocation.
#[derive(Clone, Eq, Default)]
pub struct Metadata(Arc<[u8]>);

impl PartialEq for Metadata {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0) || self.0 == other.0
    }
}

impl Metadata {
    fn shared(encoded: &[u8]) -> Self {
        if encoded.len() > RECENT_BYTES_MAX {
            return Self(encoded.into());
        }
        RECENT.with_borrow_mut(|recent| {
            let known = &mut recent[FixedState::default().hash_one(encoded) as usize % RECENT_COUNT];
            if *known.0 != *encoded {
                *known = Self(encoded.into());
            }
            known.clone()
        })
    }

    pub fn stored_bytes(&self) -> usize {
        self.0.len()
    }

    /// Return the pairs in key order.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.iter_bytes().map(|(key, value)| (as_text(key), as_text(value)))
    }

    /// Like `iter`, without the cost of checking UTF-8.
    pub fn iter_bytes(&self) -> impl Iterator<Item = (&[u8], &[u8])> {
        let mut rest = &*self.0;
        std::iter::from_fn(move || {
            if rest.is_empty() {
                return None;
            }
            Some((take_text(&mut rest), take_text(&mut rest)))
        })
    }

    pub fn get(&self, key: &str) -> Option<&str> {
        self.iter_bytes().find(|(of, _)| *of == key.as_bytes()).map(|(_, value)| as_text(value))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Return the canonical encoding: it is the same for equal metadata only.
    pub(super) fn canonical(&self) -> &[u8] {
        &self.0
    }

    /// Return the milliseconds between heartbeats that the client requested, or the default.
    pub fn beat_interval_ms(&self) -> u64 {
        self.own_beat_interval_ms().unwrap_or(BEAT_INTERVAL_MS_DEFAULT)
    }

    /// Return the milliseconds between heartbeats that the client requested, if any.
    pub fn own_beat_interval_ms(&self) -> Option<u64> {
        self.number(BEAT_INTERVAL_KEY)
    }

    /// Return the milliseconds without a heartbeat after which the instance is unhealthy.
    pub fn beat_timeout_ms(&self) -> u64 {
        self.number(BEAT_TIMEOUT_KEY).unwrap_or(BEAT_TIMEOUT_MS_DEFAULT)
    }

    /// Return the milliseconds without a heartbeat after which the instance is removed.
    pub fn delete_timeout_ms(&self) -> u64 {
        self.number(DELETE_TIMEOUT_KEY).unwrap_or(DELETE_TIMEOUT_MS_DEFAULT)
    }

    /// Return whether the instance stays registered without heartbeats.
    pub fn skips_beat_check(&self) -> bool {
        self.get(CLIENT_BEAT_KEY).is_some_and(is_true)
    }

    /// Return a value that consists of decimal digits only. Nacos ignores all other values, too.
    fn number(&self, key: &str) -> Option<u64> {
        let value = self.get(key)?;
        let digits = !value.is_empty() && value.bytes().all(|byte| byte.is_ascii_digit());
        // Clients read these values as signed 64-bit numbers.
        if digits { value.parse::<i64>().ok().map(i64::unsigned_abs) } else { None }
    }
}

/// Parse a flag.
pub(super) fn is_true(value: &str) -> bool {
    value.eq_ignore_ascii_case("true")
}

/// Append a text after its length. The length has seven bits per byte, lowest first; the last byte is below 128.
fn put_text(out: &mut Vec<u8>, text: &str) {
    let mut length = text.len();
    while length >= 0x80 {
        // Truncation is intended: these are the low seven bits.
        out.push(length as u8 | 0x80);
        length >>= 7;
    }
    out.push(length as u8);
    out.extend_from_slice(text.as_bytes());
}

/// Remove and return the first text, as `put_text` wrote it.
fn take_text<'a>(rest: &mut &'a [u8]) -> &'a [u8] {
    let (mut length, mut shift) = (0, 0);
    while let Some((byte, after)) = rest.split_first() {
        length |= usize::from(byte & 0x7f) << shift;
        shift += 7;
        *rest = after;
        if byte & 0x80 == 0 {
            break;
        }
    }
    let (text, after) = rest.split_at(length);
    *rest = after;
    text
}

fn as_text(bytes: &[u8]) -> &str {
    std::str::from_utf8(bytes).expect("encoded from valid UTF-8")
}

impl<K: AsRef<str>, V: AsRef<str>> FromIterator<(K, V)> for Metadata {
    /// The last value of a duplicate key wins.
    fn from_iter<I: IntoIterator<Item = (K, V)>>(pairs: I) -> Self {
        let mut pairs: Vec<(K, V)> = pairs.into_iter().collect();
        if !pairs.is_sorted_by(|a, b| a.0.as_ref() < b.0.as_ref()) {
            // The sort is stable. After `reverse`, the last of equal keys comes first and `dedup_by` keeps it.
            pairs.reverse();
            pairs.sort_by(|a, b| a.0.as_ref().cmp(b.0.as_ref()));
            pairs.dedup_by(|later, first| later.0.as_ref() == first.0.as_ref());
        }
        let texts = pairs.iter().flat_map(|(key, value)| [key.as_ref(), value.as_ref()]);
        let mut encoded = Vec::with_capacity(texts.clone().map(|text| 1 + text.len()).sum());
        for text in texts {
            put_text(&mut encoded, text);
        }
        if encoded.is_empty() { Self::default() } else { Self::shared(&encoded) }
    }
}

impl fmt::Debug for Metadata {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_metadata_shares_its_memory_unless_it_is_large() {
        for (value_bytes, is_shared) in [(10, true), (RECENT_BYTES_MAX, false)] {
            let [one, other] = [(); 2].map(|()| Metadata::from_iter([("a", "x".repeat(value_bytes))]));
            assert_eq!((one == other, Arc::ptr_eq(&one.0, &other.0)), (true, is_shared));
        }
    }

    #[test]
    fn metadata_with_the_same_place_among_the_recent_ones_stays_apart() {
        let all: Vec<_> = (0..3 * RECENT_COUNT).map(|at| Metadata::from_iter([("a", at.to_string())])).collect();
        for (at, metadata) in all.iter().enumerate() {
            assert_eq!(metadata.get("a"), Some(&*at.to_string()));
        }
    }

    #[test]
    fn order_is_ignored_and_last_duplicate_wins() {
        let one = Metadata::from_iter([("b", "2"), ("a", "old"), ("a", "1"), ("", "")]);
        let other = Metadata::from_iter([("a", "1"), ("", ""), ("b", "2")]);
        assert_eq!(one, other);
        assert_eq!(one.iter().collect::<Vec<_>>(), [("", ""), ("a", "1"), ("b", "2")]);
        assert_eq!((one.get("a"), one.get("b"), one.get(""), one.get("c")), (Some("1"), Some("2"), Some(""), None));
        assert!(Metadata::default().is_empty() && Metadata::default().get("").is_none());
    }

    #[test]
    fn pairs_with_equal_joined_text_differ() {
        assert_ne!(Metadata::from_iter([("ab", "c")]), Metadata::from_iter([("a", "bc")]));
    }

    #[test]
    fn texts_of_any_length_are_preserved() {
        let value = |length| "v".repeat(length);
        let lengths = [0, 1, 127, 128, 129, 16_383, 16_384, 3_000_000];
        let metadata = Metadata::from_iter(lengths.map(|length| (format!("{length:08}"), value(length))));
        let found: Vec<_> = metadata.iter().map(|(_, value)| value.len()).collect();
        assert_eq!(found, lengths);
        assert_eq!(metadata.get("00000128"), Some(&*value(128)));
    }

    #[test]
    fn invalid_reserved_numbers_are_ignored() {
        let metadata = |key, value| Metadata::from_iter([(key, value)]);
        assert_eq!(metadata(BEAT_INTERVAL_KEY, "700").beat_interval_ms(), 700);
        assert_eq!(metadata(BEAT_TIMEOUT_KEY, "900").beat_timeout_ms(), 900);
        assert_eq!(metadata(DELETE_TIMEOUT_KEY, "0").delete_timeout_ms(), 0);
        for bad in ["", "+5", "-5", "5s", "1.0", "99999999999999999999"] {
            assert_eq!(metadata(BEAT_INTERVAL_KEY, bad).beat_interval_ms(), 5_000, "{bad}");
        }
        assert!(metadata(CLIENT_BEAT_KEY, "True").skips_beat_check());
        assert!(!metadata(CLIENT_BEAT_KEY, "yes").skips_beat_check());
    }
}
