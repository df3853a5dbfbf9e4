//! Hashes that identify and compare records.

use super::super::digest::{Digest, Digester};
use super::stamp::Stamp;

/// The publisher in the key of a record.
#[derive(Debug, Clone, Copy)]
pub(super) enum PublisherKey<'a> {
    /// The hash of the incarnation of the node that has the connection, and the id of the connection.
    Connection(Digest, u64),
    Address(&'a str, u16),
}

impl Digester {
    /// Hash an incarnation of a node.
    pub(super) fn owner(&mut self, node_id: &str, incarnation: u64) -> Digest {
        self.hash_written(|out| {
            out.extend_from_slice(&incarnation.to_le_bytes());
            out.extend_from_slice(node_id.as_bytes());
        })
    }

    /// Hash the key of a record: its service and its publisher.
    pub(super) fn record_key(&mut self, service: Digest, publisher_key: PublisherKey<'_>) -> Digest {
        self.hash_written(|out| {
            out.extend_from_slice(&service.to_u128().to_le_bytes());
            match publisher_key {
                PublisherKey::Connection(owner, number) => {
                    out.push(0);
                    out.extend_from_slice(&owner.to_u128().to_le_bytes());
                    out.extend_from_slice(&number.to_le_bytes());
                }
                PublisherKey::Address(ip, port) => {
                    out.push(1);
                    out.extend_from_slice(&port.to_le_bytes());
                    out.extend_from_slice(ip.as_bytes());
                }
            }
        })
    }

    /// Hash a whole record: key, version and instances.
    pub(super) fn record(&self, key: Digest, owner: Digest, stamp: &Stamp, published: Digest) -> Digest {
        let mut bytes = [0; 68];
        for (place, digest) in [key, owner, published].into_iter().enumerate() {
            bytes[16 * place..][..16].copy_from_slice(&digest.to_u128().to_le_bytes());
        }
        bytes[48..56].copy_from_slice(&stamp.revision.to_le_bytes());
        bytes[56..64].copy_from_slice(&stamp.published_ms.to_le_bytes());
        bytes[64..].copy_from_slice(&stamp.epoch.to_le_bytes());
        self.bytes(&bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn different_values_have_different_hashes() {
        let mut digester = Digester::new(&[7; 16]);
        let owners = [("a", 1), ("a", 2), ("b", 1)].map(|(node_id, incarnation)| digester.owner(node_id, incarnation));
        let [a, a2, b] = owners;
        let service = digester.service(("public", "g", "s"));
        let publisher_key = [
            PublisherKey::Connection(a, 1),
            PublisherKey::Connection(a, 2),
            PublisherKey::Connection(a2, 1),
            PublisherKey::Connection(b, 1),
            PublisherKey::Address("10.0.0.1", 80),
            PublisherKey::Address("10.0.0.1", 81),
            PublisherKey::Address("10.0.0.2", 80),
        ];
        let mut hashes: Vec<_> =
            publisher_key.into_iter().map(|publisher_key| digester.record_key(service, publisher_key)).collect();
        let stamp = Stamp { revision: 1, published_ms: 1, epoch: 1, ..Stamp::default() };
        let stamps =
            [stamp, Stamp { revision: 2, ..stamp }, Stamp { published_ms: 2, ..stamp }, Stamp { epoch: 2, ..stamp }];
        hashes.extend(stamps.iter().map(|stamp| digester.record(service, a, stamp, service)));
        hashes.extend([b, a2].map(|owner| digester.record(service, owner, &stamp, service)));
        hashes.extend([digester.record(a, a, &stamp, service), digester.record(service, a, &stamp, a)]);
        hashes.extend(owners);
        let different: std::collections::HashSet<_> = hashes.iter().collect();
        assert_eq!(different.len(), hashes.len());
    }
}
