//! Selects the member of a cluster that handles the heartbeats of an address, by rendezvous hashing (Thaler and
//! Ravishankar 1998).
//!
//! For each address, every member has a number: a hash of its id and the address. The member with the highest number is
//! responsible. All nodes with the same member list select the same member without communication, and when a member
//! leaves, only its addresses move. The hash uses the secret key of the cluster, so that clients cannot choose
//! addresses that all belong to one member.

use super::Registry;
use siphasher::sip::SipHasher13;
use std::hash::Hasher;

/// The candidates, including this node.
#[derive(Debug)]
pub(super) struct Responsible {
    hasher: SipHasher13,
    own_id: Box<str>,
    /// Sorted by id; empty if this node is the only candidate.
    members: Vec<Member>,
}

#[derive(Debug)]
struct Member {
    id: Box<str>,
    is_own: bool,
    /// Has already hashed the id, so that only the address is missing.
    hasher: SipHasher13,
}

impl Responsible {
    pub(super) fn new(key: &[u8; 16]) -> Self {
        Self { hasher: SipHasher13::new_with_key(key), own_id: Box::default(), members: Vec::new() }
    }

    pub(super) fn rekey(&mut self, key: &[u8; 16]) {
        self.hasher = SipHasher13::new_with_key(key);
        for member in &mut self.members {
            *member = Member::new(&member.id, member.is_own, self.hasher);
        }
    }

    fn set_members<'a>(&mut self, own_id: &'a str, ids: impl IntoIterator<Item = &'a str>) {
        let mut ids: Vec<&str> = ids.into_iter().chain([own_id]).collect();
        ids.sort_unstable();
        ids.dedup();
        self.own_id = own_id.into();
        self.members.clear();
        if ids.len() > 1 {
            self.members.extend(ids.into_iter().map(|id| Member::new(id, id == own_id, self.hasher)));
        }
        self.members.shrink_to_fit();
    }

    fn of(&self, ip: &str, port: u16) -> Option<&str> {
        if self.members.is_empty() {
            return None;
        }
        // `max_by_key` returns the last of equal numbers. It is the same member on all nodes because the list is
        // sorted.
        let highest = self.members.iter().max_by_key(|member| member.number(ip, port))?;
        (!highest.is_own).then_some(&*highest.id)
    }
}

impl Member {
    /// Prepare the hasher. It hashes bytes, so that the result is the same on all machines.
    fn new(id: &str, is_own: bool, mut hasher: SipHasher13) -> Self {
        hasher.write(id.as_bytes());
        // UTF-8 text never contains this byte, so it separates the id from the address.
        hasher.write(&[0xff]);
        Self { id: id.into(), is_own, hasher }
    }

    fn number(&self, ip: &str, port: u16) -> u64 {
        let mut hasher = self.hasher;
        hasher.write(ip.as_bytes());
        hasher.write(&[0xff]);
        hasher.write(&port.to_le_bytes());
        hasher.finish()
    }
}

impl Registry {
    /// Set the nodes that share the addresses with HTTP heartbeats. This node is always included; without another node
    /// it handles all addresses. Existing publications stay with their owner.
    pub fn set_members<'a>(&mut self, own_id: &'a str, ids: impl IntoIterator<Item = &'a str>) {
        self.responsible.set_members(own_id, ids);
    }

    /// Return the id of this node from the last call of `set_members`, or an empty text.
    pub fn own_id(&self) -> &str {
        &self.responsible.own_id
    }

    /// Return the other node that handles this address, or `None` if this node does.
    pub fn responsible(&self, ip: &str, port: u16) -> Option<&str> {
        self.responsible.of(ip, port)
    }

    /// Return whether this node handles this address.
    pub fn is_responsible(&self, ip: &str, port: u16) -> bool {
        self.responsible(ip, port).is_none()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ADDRESSES_COUNT: usize = 10_000;

    fn registry(own_id: &str, ids: &[&str]) -> Registry {
        let mut registry = Registry::new([7; 16]);
        registry.set_members(own_id, ids.iter().copied());
        registry
    }

    /// Return the responsible node for each of many addresses, as one node computes it.
    fn shares(own_id: &str, ids: &[&str]) -> Vec<String> {
        let registry = registry(own_id, ids);
        let address =
            |number: usize| (format!("10.0.{}.{}", number >> 6 & 255, number & 63), 8000 + (number % 7) as u16);
        (0..ADDRESSES_COUNT)
            .map(address)
            .map(|(ip, port)| registry.responsible(&ip, port).unwrap_or(own_id).to_owned())
            .collect()
    }

    #[test]
    fn single_node_handles_all_addresses() {
        for ids in [&[][..], &["a"]] {
            let registry = registry("a", ids);
            assert_eq!(registry.responsible("10.0.0.1", 80), None);
            assert!(registry.is_responsible("10.0.0.1", 80));
        }
        let mut registry = registry("a", &["a", "b"]);
        registry.set_members("a", []);
        assert!((0..100).all(|port| registry.is_responsible("10.0.0.1", port)));
    }

    #[test]
    fn nodes_agree_whatever_the_member_order() {
        let shared = shares("a", &["a", "b", "c"]);
        assert_eq!(shares("b", &["c", "b", "a", "b"]), shared);
        assert_eq!(shares("c", &["b", "a"]), shared, "a node is always a member");
    }

    #[test]
    fn addresses_are_spread_evenly() {
        let ids = ["a", "b", "c", "d", "e"];
        let shared = shares("a", &ids);
        for id in ids {
            let count = shared.iter().filter(|one| *one == id).count();
            assert!((1_850..2_150).contains(&count), "{id} handles {count} of 10,000");
        }
    }

    #[test]
    fn only_addresses_of_a_lost_member_move() {
        let (before, after) = (shares("a", &["a", "b", "c", "d"]), shares("a", &["a", "b", "c"]));
        for (before, after) in before.iter().zip(&after) {
            assert!(before == after || before == "d");
        }
        for id in ["a", "b", "c"] {
            let count = before.iter().zip(&after).filter(|(before, after)| *before == "d" && *after == id).count();
            assert!((700..970).contains(&count), "{id} takes {count} of 2,500");
        }
    }

    #[test]
    fn port_and_secret_key_change_the_result() {
        let registry = registry("a", &["a", "b"]);
        let here = (0..200).filter(|port| registry.is_responsible("10.0.0.1", *port)).count();
        assert!((60..140).contains(&here), "{here}");
        let mut other = Registry::new([8; 16]);
        other.set_members("a", ["b"]);
        assert!(
            (0..200).any(|port| other.is_responsible("10.0.0.1", port) != registry.is_responsible("10.0.0.1", port))
        );
    }

    #[test]
    fn result_is_the_same_on_all_machines_and_versions() {
        let registry = registry("a", &["a", "b", "c"]);
        let ids: String = (0..16).map(|port| registry.responsible("10.0.0.1", port).unwrap_or("a")).collect();
        assert_eq!(ids, "acbabbbabcccccca");
    }
}
