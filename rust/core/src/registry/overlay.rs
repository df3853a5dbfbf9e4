//! Instance metadata that an operator sets. It takes precedence over the metadata of the publisher and stays when the
//! instance registers again. It is removed some time after the instance, and much later if no instance ever appears
//! (protocol/semantics.md section 1, "Metadata overlay").

use super::metadata::{Metadata, NOT_READY_KEY};
use super::model::Instance;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::Write;

/// An instance field that an operator can override.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum OverlayField {
    /// Whether clients see the instance.
    Enabled,
    Weight,
}

/// How long an overlay waits for an instance that is not registered yet.
pub(super) const OVERLAY_WAITING_MS: u64 = 7 * 24 * 60 * 60 * 1000;

/// Metadata of a service, a cluster or an overlay.
pub type Pairs = BTreeMap<String, String>;

/// The overridden fields of one instance. All other fields have the values of the publisher.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
pub(super) struct Overlay {
    pub(super) enabled: Option<bool>,
    /// The bits of the number. Decimal digits in a snapshot might not restore exactly the same number.
    weight_bits: Option<u64>,
    /// Overrides single pairs of the publisher's metadata.
    pub(super) metadata: Pairs,
    /// The revision of the last change.
    pub(super) revision: u64,
    /// Whether this node has seen the instance. This is not replicated.
    #[serde(skip)]
    pub(super) presence: Presence,
}

/// Whether the service or instance of some metadata exists, as far as this node knows.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(super) enum Presence {
    /// Not seen since this node started. It may exist on another node.
    #[default]
    Unseen,
    /// Not seen either, and known to exist on no node since this time.
    AwaitedSince(u64),
    Here,
    GoneSince(u64),
}

impl Presence {
    /// Adjust the time after the wall clock was set forward by `by_ms`, or back if negative.
    pub(super) fn clock_stepped(&mut self, by_ms: i64) {
        if let Self::GoneSince(since_ms) | Self::AwaitedSince(since_ms) = self {
            *since_ms = since_ms.saturating_add_signed(by_ms);
        }
    }

    /// Update the state after a scan at `now_ms`. With `has_full_view`, a service or instance that was never seen
    /// counts as missing.
    pub(super) fn observe(&mut self, is_here: bool, has_full_view: bool, now_ms: u64) {
        *self = match *self {
            _ if is_here => Self::Here,
            Self::Unseen if has_full_view => Self::AwaitedSince(now_ms),
            Self::Here => Self::GoneSince(now_ms),
            unchanged => unchanged,
        };
    }

    /// Count the time for which the service or instance is missing from `now_ms`.
    pub(super) fn wait_anew(&mut self, now_ms: u64) {
        if let Self::GoneSince(since_ms) | Self::AwaitedSince(since_ms) = self {
            *since_ms = now_ms;
        }
    }

    /// Return whether the service or instance has been gone for `gone_ms`, or awaited for `awaited_ms`.
    pub(super) fn is_expired(self, now_ms: u64, gone_ms: u64, awaited_ms: u64) -> bool {
        match self {
            Self::Unseen | Self::Here => false,
            Self::AwaitedSince(since_ms) => now_ms.saturating_sub(since_ms) >= awaited_ms,
            Self::GoneSince(since_ms) => now_ms.saturating_sub(since_ms) >= gone_ms,
        }
    }
}

impl Overlay {
    /// Return the overridden weight.
    pub(super) fn weight(&self) -> Option<f64> {
        self.weight_bits.map(f64::from_bits)
    }

    /// Override the weight with a finite number.
    pub(super) fn set_weight(&mut self, weight: f64) {
        self.weight_bits = Some(weight.to_bits());
    }

    /// Stop overriding a field.
    pub(super) fn unset(&mut self, field: OverlayField) {
        match field {
            OverlayField::Enabled => self.enabled = None,
            OverlayField::Weight => self.weight_bits = None,
        }
    }

    /// Return whether nothing is overridden.
    pub(super) fn is_empty(&self) -> bool {
        self.enabled.is_none() && self.weight_bits.is_none() && self.metadata.is_empty()
    }

    /// Return the total length of all keys and values.
    pub(super) fn metadata_characters(&self) -> usize {
        self.metadata.iter().map(|(key, value)| key.chars().count() + value.chars().count()).sum()
    }

    /// Return the instance with the overridden fields.
    pub(super) fn overlaid(&self, instance: &Instance) -> Instance {
        let mut shown = instance.clone();
        shown.enabled = self.enabled.unwrap_or(shown.enabled) && !instance.is_drained() && !instance.is_not_ready();
        shown.weight = self.weight().unwrap_or(shown.weight);
        if let Cow::Owned(metadata) = self.overlaid_metadata(instance) {
            shown.metadata = metadata;
        }
        if self.enabled == Some(false) && instance.is_not_ready() {
            // It is offline as planned, so it must raise no alarm.
            shown.metadata = shown.metadata.iter().filter(|(key, _)| *key != NOT_READY_KEY).collect();
        }
        shown
    }

    /// Return the metadata of the instance with the overridden pairs.
    pub(super) fn overlaid_metadata<'a>(&self, instance: &'a Instance) -> Cow<'a, Metadata> {
        if self.metadata.is_empty() {
            return Cow::Borrowed(&instance.metadata);
        }
        let overrides = self.metadata.iter().map(|(key, value)| (key.as_str(), value.as_str()));
        // The last value of a duplicate key wins.
        Cow::Owned(instance.metadata.iter().chain(overrides).collect())
    }
}

/// Replace the content of `out` with `ip:port:cluster`, the key of an instance's overlay.
pub(super) fn write_id(out: &mut String, ip: &str, port: u16, cluster: &str) {
    out.clear();
    // Writing to a String cannot fail.
    let _ = write!(out, "{ip}:{port}:{cluster}");
}

/// Return the overlay key of an instance.
pub(super) fn id_of(instance: &Instance) -> String {
    let mut id = String::new();
    write_id(&mut id, &instance.ip, instance.port, instance.cluster.as_str());
    id
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overlay_overrides_only_its_own_fields() {
        let given =
            Instance { metadata: Metadata::from_iter([("a", "1"), ("b", "1")]), ..Instance::new("10.0.0.1", 80) };
        assert_eq!(Overlay::default().overlaid(&given), given);
        let mut overlay = Overlay { enabled: Some(false), ..Overlay::default() };
        overlay.set_weight(0.1);
        overlay.metadata = [("b", "2"), ("c", "3")].map(|(key, value)| (key.into(), value.into())).into();
        let shown = overlay.overlaid(&given);
        assert_eq!((shown.enabled, shown.weight, shown.healthy), (false, 0.1, true));
        assert_eq!(shown.metadata.iter().collect::<Vec<_>>(), [("a", "1"), ("b", "2"), ("c", "3")]);
    }

    #[test]
    fn unseen_instance_is_missing_only_with_a_full_view() {
        let scan = |presence: &mut Presence, is_here, has_full_view, now_ms, gone_ms| {
            presence.observe(is_here, has_full_view, now_ms);
            presence.is_expired(now_ms, gone_ms, 10 * gone_ms)
        };
        let presence = &mut Presence::default();
        assert!(!scan(presence, false, false, 1_000, 0), "it may exist on another node");
        assert!(!scan(presence, true, false, 2_000, 0));
        assert!(!scan(presence, false, false, 3_000, 60));
        assert!(!scan(presence, false, false, 3_059, 60));
        assert!(scan(presence, false, false, 3_060, 60));
        assert!(!scan(presence, true, false, 3_061, 60), "it came back");
        let never_seen = &mut Presence::default();
        assert!(!scan(never_seen, false, true, 1_000, 60));
        assert!(!scan(never_seen, false, true, 1_599, 60));
        assert!(scan(never_seen, false, true, 1_600, 60));
    }
}
