//! Selects the outdated polls that Python gets to see. A client whose download fails repeats its poll without a pause.

use std::hash::{BuildHasher as _, Hash};

use foldhash::fast::RandomState;
use hashbrown::HashSet;

use crate::limits;

/// Hashes of the outdated keys that were reported in the current second.
#[derive(Debug, Default)]
pub(crate) struct Reported {
    second: u64,
    hashes: HashSet<u64, RandomState>,
}

impl Reported {
    /// Return whether to report a key: once per second, and only up to the limit for all keys.
    pub fn admit(&mut self, key: impl Hash, now_ms: u64) -> bool {
        if std::mem::replace(&mut self.second, now_ms / 1000) != now_ms / 1000 {
            self.hashes.clear();
        }
        self.hashes.len() < limits::OUTDATED_KEYS_PER_SECOND_MAX
            && self.hashes.insert(self.hashes.hasher().hash_one(key))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_is_reported_once_per_second_and_up_to_the_limit() {
        let mut reported = Reported::default();
        assert_eq!([1_000, 1_999, 2_000].map(|now_ms| reported.admit("a", now_ms)), [true, false, true]);
        let admitted = (0..5_000).filter(|number| reported.admit(number, 3_000)).count();
        assert_eq!(admitted, limits::OUTDATED_KEYS_PER_SECOND_MAX);
    }
}
