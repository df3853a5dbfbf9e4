//! Publications and subscriptions of one client, for administrators.

use super::Registry;
use super::deadlines::NO_SLOT;
use super::key::{KeyParts, ResourceKey};
use super::model::{Instance, Publisher};

/// A published instance and its service.
pub type Published<'a> = (&'a ResourceKey, &'a Instance);
/// A subscribed service and the cluster filter of the subscription.
pub type Subscribed<'a> = (&'a ResourceKey, &'a str);

impl Registry {
    /// Scan up to `scan_count` publishers, starting at `position`. Return them in no particular order, and the next
    /// position, or `None` at the end. The result includes publishers that have withdrawn their last instance recently.
    pub fn publishers_from(&self, position: usize, scan_count: usize) -> (Vec<&Publisher>, Option<usize>) {
        self.publishers.scan(position, scan_count)
    }

    pub fn has_publisher(&self, publisher: &Publisher) -> bool {
        self.publishers.find(publisher.borrowed()).is_some()
    }

    /// Return the sum of `Instance::load`.
    pub fn load(&self) -> usize {
        self.load
    }

    /// Return the same for a publisher: in all services, and in one.
    pub fn loads_of(&self, publisher: &Publisher, key: KeyParts<'_>) -> (usize, usize) {
        let owner = self.publishers.find(publisher.borrowed());
        let link = self.find_publication(publisher.borrowed(), key);
        (
            owner.map_or(0, |owner| self.publishers.get(owner).load as usize),
            link.map_or(0, |link| self.publications.get(link).value.entries.load()),
        )
    }

    /// Return the published instances, the newest publication first.
    pub fn published(&self, publisher: &Publisher) -> impl Iterator<Item = Published<'_>> {
        let owner = self.publishers.find(publisher.borrowed());
        let links = owner.into_iter().flat_map(|owner| self.publications.of_owner(owner));
        links.flat_map(|link| {
            let publication = self.publications.get(link);
            let key = &self.services.get(publication.subject).key;
            publication.value.entries.as_slice().iter().map(move |entry| (key, &entry.instance))
        })
    }

    /// Return the time of the last heartbeat of an address, if this node tracks its heartbeats.
    pub fn last_beat_ms(&self, publisher: &Publisher) -> Option<u64> {
        let owner = self.publishers.find(publisher.borrowed())?;
        let beats = self.publications.of_owner(owner).map(|link| self.publications.get(link).value.beat);
        beats.filter(|slot| *slot != NO_SLOT).map(|slot| self.beats.get(slot).since_ms).max()
    }

    /// Return the id of the node that has a remote connection.
    pub fn owner_node_id(&self, owner: u32) -> Option<&str> {
        self.distro.as_ref().map(|distro| distro.node_id_of(owner))
    }

    /// Return the subscriptions of a connection, the newest first.
    pub fn subscribed(&self, connection: u64) -> impl Iterator<Item = Subscribed<'_>> {
        let of = self.subscribers.of_connection(connection);
        of.map(|(service, clusters)| (&self.services.get(service).key, clusters))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn client_lists_its_publications_and_subscriptions() {
        let mut registry = Registry::new([7; 16]);
        let (client, other) = (Publisher::Connection(1), Publisher::Connection(3));
        registry
            .publish(&other, ("n", "g", "z"), vec![Instance::new("10.0.0.9", 9)], 1)
            .expect("the publication is accepted");
        registry
            .publish(&client, ("n", "g", "a"), vec![Instance::new("10.0.0.1", 1)], 1)
            .expect("the publication is accepted");
        registry
            .publish(&client, ("n", "g", "b"), vec![Instance::new("10.0.0.1", 2)], 1)
            .expect("the publication is accepted");
        registry.subscribe(1, ("n", "g", "c"), "x");
        let published: Vec<_> = registry.published(&client).map(|(key, of)| (key.name().to_owned(), of.port)).collect();
        assert_eq!(published, [("b".to_owned(), 2), ("a".to_owned(), 1)]);
        let subscribed: Vec<_> = registry.subscribed(1).map(|(key, of)| (key.name().to_owned(), of)).collect();
        assert_eq!(subscribed, [("c".to_owned(), "x")]);
        assert!(registry.has_publisher(&client) && !registry.has_publisher(&Publisher::Connection(2)));
        assert_eq!(registry.published(&Publisher::Connection(2)).count() + registry.subscribed(2).count(), 0);
        let (first, next) = registry.publishers_from(0, 1);
        assert_eq!((first, next), (vec![&other], Some(1)));
        assert_eq!(registry.publishers_from(1, 100), (vec![&client], None));
    }
}
