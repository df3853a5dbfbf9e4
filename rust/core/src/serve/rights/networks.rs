//! The networks of roles, and the address that counts for them.

use std::net::{IpAddr, SocketAddr};
use std::ops::RangeInclusive;

use crate::http1::Request;

/// Ranges of addresses. Python parses them.
#[derive(Debug, Clone, Default)]
pub struct Networks(pub Vec<RangeInclusive<IpAddr>>);

impl Networks {
    /// Return whether a text is an address in one of the networks.
    pub fn has(&self, address: &str) -> bool {
        !self.0.is_empty()
            && address.parse::<IpAddr>().is_ok_and(|ip| self.0.iter().any(|range| range.contains(&ip.to_canonical())))
    }

    /// Return the address of a client behind these proxies: the last one in `X-Forwarded-For` that is no proxy. The
    /// client may have written all earlier ones itself.
    pub(crate) fn find_client<'a>(&self, remote_ip: &'a str, request: &Request<'a>) -> &'a str {
        if !self.has(remote_ip) {
            return remote_ip;
        }
        let lists = request.headers().filter(|(name, _)| name.eq_ignore_ascii_case("x-forwarded-for"));
        let hops = lists.flat_map(|(_, list)| list.split(|byte| *byte == b','));
        let addresses = hops.map(|hop| without_port(str::from_utf8(hop).unwrap_or_default().trim()));
        addresses.reduce(|before, hop| if self.has(hop) { before } else { hop }).unwrap_or(remote_ip)
    }
}

fn without_port(hop: &str) -> &str {
    match hop.rsplit_once(':') {
        Some((host, _)) if hop.parse::<SocketAddr>().is_ok() => host.trim_matches(['[', ']']),
        _ => hop,
    }
}
