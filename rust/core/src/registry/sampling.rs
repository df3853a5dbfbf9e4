//! Selects a few instances of a service at random by weight, as many as fit into a DNS response.

use super::key::KeyParts;
use super::render::View;
use super::sites::Distance;
use super::{Instance, Registry};
use std::net::IpAddr;

/// A selected instance.
#[derive(Debug, Clone, PartialEq)]
pub struct SampledInstance {
    /// An address or host name, as registered.
    pub ip: String,
    pub port: u16,
    /// Above 0.
    pub weight: f64,
}

impl Registry {
    /// Select up to `count` healthy instances with a positive weight. An instance is more likely to come first if its
    /// weight is higher: weighted sampling by Efraimidis and Spirakis (2006). The same seed gives the same result.
    ///
    /// `version`: 4 or 6 selects only instances with such an IP address.
    pub fn sample_instances(
        &mut self,
        key: KeyParts<'_>,
        version: Option<u8>,
        count: usize,
        seed: u64,
    ) -> Vec<SampledInstance> {
        let Some(id) = self.services.find(key) else { return Vec::new() };
        let (shown, _) = self.visible_instances(id, &View::default());
        let mut state = seed;
        let callable = shown.iter().map(|each| each.instance()).filter(|instance| {
            let is_callable = instance.healthy && instance.weight > 0.0 && instance.weight.is_finite();
            is_callable && (version.is_none() || version_of(instance) == version)
        });
        let mut selected: Vec<_> = callable.map(|each| (fraction(&mut state).ln() / each.weight, each)).collect();
        if selected.len() > count {
            selected.select_nth_unstable_by(count, |one, other| other.0.total_cmp(&one.0));
            selected.truncate(count);
        }
        selected.sort_unstable_by(|one, other| other.0.total_cmp(&one.0));
        let selected = selected.into_iter();
        selected
            .map(|(_, each)| SampledInstance { ip: each.ip.to_string(), port: each.port, weight: each.weight })
            .collect()
    }

    /// Return whether a healthy instance of the service has this address, in any site: resolvers keep names for a while.
    pub fn has_address(&mut self, key: KeyParts<'_>, address: IpAddr) -> bool {
        let Some(id) = self.services.find(key) else { return false };
        let (shown, _) = self.visible_within(id, &View::default(), Distance::Unreachable);
        let mut healthy = shown.iter().map(|each| each.instance()).filter(|instance| instance.healthy);
        healthy.any(|instance| address_of(instance) == Some(address))
    }
}

/// Return `None` for host names and for addresses with a zone, which are valid on a single host only (RFC 4007).
fn address_of(instance: &Instance) -> Option<IpAddr> {
    instance.ip.trim_matches(['[', ']']).parse().ok()
}

fn version_of(instance: &Instance) -> Option<u8> {
    address_of(instance).map(|address| if address.is_ipv4() { 4 } else { 6 })
}

/// Return the next random number above 0 and up to 1 (SplitMix64).
fn fraction(state: &mut u64) -> f64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mut mixed = *state;
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^= mixed >> 31;
    ((mixed >> 11) + 1) as f64 / (1_u64 << 53) as f64
}
