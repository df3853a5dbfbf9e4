//! When each caller last subscribed to a service or listened to a configuration, within a fixed budget.

use super::super::key::ResourceKey;
use super::event::clip;
use crate::limits::SIGHTINGS_BYTES_MAX;
use serde::{Serialize, Serializer};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The best name of a client that outlasts its connection.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Caller {
    /// The first service that it has registered.
    Service(ResourceKey),
    Application(Arc<str>),
    /// Its IP address.
    Address(Arc<str>),
}

impl Caller {
    pub fn application(name: &str) -> Self {
        Self::Application(clip(name).into())
    }

    pub fn address(ip: &str) -> Self {
        Self::Address(clip(ip).into())
    }

    /// Return kind, namespace, group and name. Only a service has a namespace and a group.
    pub(super) fn parts(&self) -> (&'static str, &str, &str, &str) {
        match self {
            Self::Service(key) => ("service", key.namespace(), key.group(), key.name()),
            Self::Application(name) => ("application", "", "", name),
            Self::Address(ip) => ("address", "", "", ip),
        }
    }
}

impl Serialize for Caller {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.parts().serialize(serializer)
    }
}

/// What a caller uses.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    Service(ResourceKey),
    Config(ResourceKey),
}

impl Subject {
    pub(super) fn key(&self) -> &ResourceKey {
        let (Self::Service(key) | Self::Config(key)) = self;
        key
    }
}

pub(super) type Edge = (Subject, Caller);

fn size_bytes((subject, caller): &Edge) -> usize {
    const FIXED_BYTES: usize = 160;
    let (_, namespace, group, name) = caller.parts();
    let texts = [subject.key().namespace(), subject.key().grouped_name(), namespace, group, name];
    FIXED_BYTES + texts.iter().map(|text| text.len()).sum::<usize>()
}

#[derive(Debug, Default)]
pub struct Sightings {
    pub(super) last_seen_ms: BTreeMap<Edge, u64>,
    size_bytes: usize,
    /// Edges that were last seen before this time may be missing.
    pub(super) complete_since_ms: u64,
    pub(super) unsaved: BTreeSet<Edge>,
}

impl Sightings {
    /// Note that a caller uses a subject at this time.
    pub fn note(&mut self, subject: Subject, caller: Caller, now_ms: u64) {
        let edge = (subject, caller);
        self.unsaved.insert(edge.clone());
        self.insert(edge, now_ms);
    }

    pub(super) fn insert(&mut self, edge: Edge, time_ms: u64) {
        let added_bytes = size_bytes(&edge);
        let last_ms = self.last_seen_ms.entry(edge).or_insert_with(|| {
            self.size_bytes += added_bytes;
            time_ms
        });
        *last_ms = time_ms.max(*last_ms);
        if self.size_bytes > SIGHTINGS_BYTES_MAX {
            self.forget_oldest();
        }
    }

    /// Forget a quarter of the edges at once, which needs no index by time.
    fn forget_oldest(&mut self) {
        let mut times: Vec<u64> = self.last_seen_ms.values().copied().collect();
        let quarter = times.len() / 4;
        let (older, &mut limit_ms, _) = times.select_nth_unstable(quarter);
        let mut ties_count = 1 + older.iter().filter(|time_ms| **time_ms == limit_ms).count();
        self.last_seen_ms.retain(|edge, time_ms| {
            let is_tie = *time_ms == limit_ms && ties_count > 0;
            ties_count -= usize::from(is_tie);
            let is_kept = *time_ms >= limit_ms && !is_tie;
            if !is_kept {
                self.size_bytes -= size_bytes(edge);
                self.unsaved.remove(edge);
            }
            is_kept
        });
        self.complete_since_ms = self.complete_since_ms.max(limit_ms + 1);
    }

    /// Return every subject and caller with the time at which they were last seen together.
    pub fn iter(&self) -> impl Iterator<Item = (&Subject, &Caller, u64)> {
        self.last_seen_ms.iter().map(|((subject, caller), time_ms)| (subject, caller, *time_ms))
    }

    pub fn complete_since_ms(&self) -> u64 {
        self.complete_since_ms
    }
}
