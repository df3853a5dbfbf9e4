//! Changes the key of the digests. A cluster keeps its key when its secret changes, so a member may have started with
//! another one.

use super::super::Registry;
use super::super::digest::Digester;
use super::tree::Tree;

impl Registry {
    /// Compute everything that members compare with another key. Records keep their versions.
    pub fn distro_rekey(&mut self, key: &[u8; 16]) {
        self.digester = Digester::new(key);
        self.responsible.rekey(key);
        self.rekey_owners_and_removals();
        for service in self.services.iter().map(|(id, _)| id).collect::<Vec<_>>() {
            let entry = self.services.get_mut(service);
            entry.key_digest = self.digester.service(entry.key.parts());
            for link in self.publications.of_subject(service).collect::<Vec<_>>() {
                self.rekey_publication(link);
            }
            self.renew_list_digest(service);
        }
    }

    /// Leave the trees empty: `rekey_publication` fills them.
    fn rekey_owners_and_removals(&mut self) {
        let (Some(distro), digester) = (self.distro.as_deref_mut(), &mut self.digester) else { return };
        for slot in distro.owners.slots().collect::<Vec<_>>() {
            let owner = distro.owners.get_mut(slot);
            owner.hash = digester.owner(&owner.name.node_id, owner.name.incarnation);
            owner.tree = Tree::default();
        }
        let new_keys = distro.removals.rekey(|removal| removal.key(digester));
        for key in distro.changes.removal_keys_mut() {
            *key = new_keys.get(&*key).copied().unwrap_or(*key);
        }
    }

    fn rekey_publication(&mut self, link: u32) {
        let (publisher, service) = (self.publications.get(link).owner, self.publications.get(link).subject);
        let publication = self.publications.value_mut(link);
        publication.entries.rekey(&mut self.digester);
        let (count, sum) = (publication.entries.as_slice().len(), publication.entries.sum());
        let record = self.digester.publication(self.services.get(service).key_digest, count, sum);
        self.publishers.replace_digest(publisher, std::mem::replace(&mut publication.record, record), record);
        if let Some(owner) = self.distro.as_ref().and_then(|distro| distro.stamp(link)).map(|stamp| stamp.owner)
            && let Some((key, record)) = self.compared_digest(link)
            && let Some(distro) = &mut self.distro
        {
            distro.owners.get_mut(owner).tree.add(key, record);
        }
    }
}
