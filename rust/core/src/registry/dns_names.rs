//! Finds services by DNS name: `<service>.<group>`, case-insensitive (RFC 4343). Both parts may contain dots.

use super::Registry;
use super::key::ResourceKey;

/// The result of a lookup.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct DnsNameMatches {
    /// The published services with this name: longest service name first, then in key order.
    pub services: Vec<ResourceKey>,
    /// The name is a parent domain of at least one service.
    pub is_parent_domain: bool,
}

impl Registry {
    /// Find the services with this DNS name in a namespace. The time is proportional to the number of services in the
    /// groups that match the end of the name.
    pub fn find_by_dns_name(&self, namespace: &str, name: &str) -> DnsNameMatches {
        let mut found = DnsNameMatches::default();
        for (group, services) in self.services.groups_of(namespace) {
            if group.eq_ignore_ascii_case(name) || before_label(group, name).is_some() {
                found.is_parent_domain = true;
            }
            let Some(wanted) = before_label(name, group) else { continue };
            for key in services {
                if key.name().eq_ignore_ascii_case(wanted) {
                    found.services.push(key.clone());
                } else if before_label(key.name(), wanted).is_some() {
                    found.is_parent_domain = true;
                }
            }
        }
        let order = |key: &ResourceKey| {
            let (namespace, group, name) = key.parts();
            (usize::MAX - name.len(), namespace.to_owned(), group.to_owned(), name.to_owned())
        };
        found.services.sort_by_cached_key(order);
        found
    }
}

/// Return the part of `name` before `.` and `end`. `None` if `name` does not end with them or nothing is left.
fn before_label<'a>(name: &'a str, end: &str) -> Option<&'a str> {
    let dot = name.len().checked_sub(end.len() + 1).filter(|dot| *dot > 0)?;
    let (before, after) = (name.get(..dot)?, name.get(dot + 1..)?);
    (name.as_bytes()[dot] == b'.' && after.eq_ignore_ascii_case(end)).then_some(before)
}
