//! When each client began to use a login. Its earlier refusals then count as mended. The latest use would not do: a
//! program with a login would hide one without, if both have the same name and address.

use std::hash::BuildHasher;

use foldhash::fast::RandomState;
use hashbrown::HashMap;
use parking_lot::RwLock;

use super::refusals::{Subject, shorten};
use crate::limits::FIRST_USES_COUNT_MAX;

type FirstUse = (Subject<String>, u64);

#[derive(Debug, Default)]
pub struct FirstUses {
    /// By the hash of the subject.
    known: RwLock<HashMap<u64, FirstUse, RandomState>>,
    hasher: RandomState,
}

impl FirstUses {
    /// Note a request that has passed. Its need tells a client without a name from others at its address.
    pub fn note(&self, subject: Subject<&str>, now_ms: u64) {
        let [application, address, user, ..] = subject;
        let (subject, count_max) = match application {
            "" => (subject, FIRST_USES_COUNT_MAX / 2),
            _ => ([application, address, user, "", "", "", "", ""], FIRST_USES_COUNT_MAX),
        };
        let hash = self.hasher.hash_one(subject);
        let known = self.known.read();
        if known.len() < count_max && !known.contains_key(&hash) {
            drop(known);
            self.known.write().entry(hash).or_insert_with(|| (subject.map(|text| shorten(text).into()), now_ms));
        }
    }

    /// Let the next login of these users count as the first, because their tokens have ended.
    pub fn forget(&mut self, has_ended: impl Fn(&str) -> bool) {
        self.known.get_mut().retain(|_, ([_, _, user, ..], _)| !has_ended(user));
    }

    pub fn list(&self) -> Vec<FirstUse> {
        self.known.read().values().cloned().collect()
    }
}
