//! The share of the calls that the instances with some metadata get, such as those of a new version.
//!
//! A share is a rule of the service, and names no address: pods get new addresses, and an address gets a new version.
//! So each list derives its weights when it is rendered. With three old instances and one new one:
//!
//! | Share | The list |
//! |---|---|
//! | 0 % | the three old ones |
//! | 10 % | all four, with the weights 3, 3, 3 and 1 |
//! | 100 % | the new one; the old ones while it cannot serve |
//!
//! A side that gets no calls is *withheld*: it leaves the list, because many callers ignore a weight of 0.

use super::Registry;
use super::key::{KeyParts, ResourceKey};
use super::metadata::Metadata;
use super::model::Instance;
use super::overlay::Pairs;
use super::protect::ResponseInstance;
use serde::Serialize;
use std::collections::BTreeMap;

/// The Java client treats higher weights as this one.
const WEIGHT_MAX: u128 = 10_000;
/// Weights and percentages count in hundredths, the smallest weight of the protocol.
const STEPS: f64 = 100.0;
/// Dubbo registers an interface with the first key, and an application with the second.
const DUBBO_KEYS: [&str; 2] = ["dubbo", "dubbo.metadata.revision"];
const DUBBO_WEIGHT_DEFAULT: f64 = 100.0;

/// The instances with all pairs of `metadata` get `percent` of the calls, and the others get the rest.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Share {
    /// From 0 to 100.
    pub percent: f64,
    pub metadata: Pairs,
}

pub(super) type Shares = BTreeMap<ResourceKey, Share>;

impl Share {
    /// Return 1 for an instance with the metadata, and 0 for the others.
    fn side_of(&self, instance: &Instance) -> usize {
        usize::from(self.metadata.iter().all(|(key, value)| instance.metadata.get(key) == Some(value)))
    }

    /// Return whether an instance gets no calls, even if no other one can serve.
    pub(super) fn stops(&self, instance: &Instance) -> bool {
        self.percent == 0.0 && self.side_of(instance) == 1
    }

    /// Return the sum of the weights that can serve, for each side.
    fn capacities(&self, listed: &[ResponseInstance<'_>]) -> [u128; 2] {
        let mut sums = [0; 2];
        for instance in listed.iter().map(ResponseInstance::instance).filter(|instance| instance.healthy) {
            sums[self.side_of(instance)] += own_weight(instance);
        }
        sums
    }

    /// Take the side that gets no calls out of a list, and return it.
    pub(super) fn withhold<'a>(&self, listed: &mut Vec<ResponseInstance<'a>>) -> Vec<ResponseInstance<'a>> {
        let side = match self.capacities(listed) {
            _ if self.percent == 0.0 => 1,
            [0, 0] => return Vec::new(),
            [_, 0] => 1,
            [others, _] if others == 0 || self.percent >= 100.0 => 0,
            _ => return Vec::new(),
        };
        listed.extract_if(.., |each| self.side_of(each.instance()) == side).collect()
    }

    /// Give a list with both sides the weights of the share. They are whole numbers, because Go and Dubbo drop fractions.
    pub(super) fn weigh(&self, listed: &mut [ResponseInstance<'_>]) {
        let [others, matching] = self.capacities(listed);
        if others == 0 || matching == 0 {
            return;
        }
        let (whole, part) = ((100.0 * STEPS) as u128, (self.percent * STEPS).round() as u128);
        let factors = [(whole - part) * matching, part * others];
        let sides: Vec<_> = listed.iter().map(|each| self.side_of(each.instance())).collect();
        let exact: Vec<_> =
            listed.iter().zip(&sides).map(|(each, side)| own_weight(each.instance()) * factors[*side]).collect();
        let healthy = listed.iter().zip(&exact).filter(|(each, _)| each.instance().healthy);
        let (common, largest) = healthy.fold((0, 0), |(common, largest), (_, it)| (gcd(common, *it), largest.max(*it)));
        let unit = common.max(largest.div_ceil(WEIGHT_MAX));
        // Each weight carries its rounding error to the next of its side. Otherwise thousands of instances with a
        // small share would all be rounded up to 1, or down to 0.
        let mut carried = [unit / 2; 2];
        for ((each, side), exact) in listed.iter_mut().zip(sides).zip(exact) {
            let sum = exact + carried[side];
            if each.instance().healthy {
                carried[side] = sum % unit;
            }
            *each = ResponseInstance::modified(each.digest(), weighted(each.instance(), (sum / unit).min(WEIGHT_MAX)));
        }
    }
}

fn is_dubbo(metadata: &Metadata) -> bool {
    DUBBO_KEYS.iter().any(|key| metadata.get(key).is_some())
}

/// Return the weight of an instance within its side, in hundredths.
fn own_weight(instance: &Instance) -> u128 {
    let of_dubbo = instance.metadata.get("weight").filter(|_| is_dubbo(&instance.metadata));
    let factor =
        of_dubbo.and_then(|text| text.parse::<u32>().ok()).map_or(1.0, |it| f64::from(it) / DUBBO_WEIGHT_DEFAULT);
    let weight = instance.weight * factor;
    if weight > 0.0 && weight.is_finite() { ((weight * STEPS).round() as u128).clamp(1, u32::MAX.into()) } else { 0 }
}

/// Return an instance with another weight.
///
/// Dubbo reads a weight only from the metadata, and lowers it for ten minutes after the `timestamp` of a provider's
/// start. After a deployment of the old version, the new one would then get nearly all calls. The changed `timestamp`
/// also makes consumers notice the end of the share: they overlook a key that is only removed.
fn weighted(instance: &Instance, weight: u128) -> Instance {
    let mut shown = Instance { weight: weight as f64, ..instance.clone() };
    if is_dubbo(&instance.metadata) {
        let mut text = itoa::Buffer::new();
        shown.metadata =
            instance.metadata.iter().chain([("weight", text.format(weight)), ("timestamp", "0")]).collect();
    }
    shown
}

fn gcd(one: u128, other: u128) -> u128 {
    if other == 0 { one } else { gcd(other, one % other) }
}

impl Registry {
    /// Set the share of a service, which need not exist, or remove it. Its subscribers get a new list.
    pub fn set_share(&mut self, key: KeyParts<'_>, share: Option<Share>) {
        let before = match share.clone() {
            Some(share) => self.shares.insert(ResourceKey::new(key), share),
            None => self.shares.remove(&ResourceKey::new(key)),
        };
        if let Some(service) = self.services.find(key).filter(|_| before != share) {
            self.services.drop_list(service);
            self.services.report_changed(service);
        }
    }

    /// Return whether any service has a share. While none has, requests and pushes search for none.
    pub fn has_any_share(&self) -> bool {
        !self.shares.is_empty()
    }

    pub fn has_share(&self, key: KeyParts<'_>) -> bool {
        let find = || self.services.find(key).map(|id| &self.services.get(id).key);
        self.has_any_share() && find().is_some_and(|key| self.shares.contains_key(key))
    }
}
