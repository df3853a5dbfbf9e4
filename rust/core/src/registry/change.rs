//! Metadata changes from the replicated log.
//!
//! The result of a change must depend only on the log and not on the ephemeral instances that this node happens to
//! know. Otherwise the nodes would diverge.

use super::Registry;
use super::digest::Digest;
use super::history::{Kind, Place, Reason};
use super::key::KeyParts;
use super::model::{ClusterName, PublisherRef};
use super::overlay::{Overlay, OverlayField, Pairs, Presence, id_of, write_id};
use super::service_metadata::{ClusterRecord, Selector, ServiceMetadata, ServiceRecord};
use super::services::Service;
use crate::limits::OVERLAYS_COUNT_MAX;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashSet};

/// Service fields that an operator can set.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ServiceFields {
    /// Whether the service is ephemeral. Used only if the service has no metadata yet.
    pub ephemeral: bool,
    /// From 0 to 1.
    pub protect_threshold: f64,
    /// Replaces the current metadata.
    pub metadata: Pairs,
    /// Selects the instances that subscribers receive.
    pub selector: Selector,
}

/// Identifies the instance of an overlay.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct InstanceName {
    pub ip: String,
    pub port: u16,
    /// Not blank.
    pub cluster_name: String,
}

/// A change of the metadata of a service, as commands in the log store it in JSON.
#[derive(Debug, Clone, Deserialize)]
#[serde(tag = "change")]
pub enum MetadataChange {
    /// Create a service without instances. Fails if the service exists.
    #[serde(rename = "service.create")]
    CreateService(ServiceFields),
    /// Update a created or registered service.
    #[serde(rename = "service.update")]
    UpdateService(ServiceFields),
    /// Delete a service with all its metadata. Fails while it has persistent instances.
    #[serde(rename = "service.delete")]
    DeleteService,
    /// Replace the settings of one cluster.
    #[serde(rename = "cluster.update", rename_all = "camelCase")]
    UpdateCluster { cluster_name: String, cluster: ClusterRecord },
    /// Override fields of one instance. `None` keeps the current override; `metadata` replaces all overridden pairs.
    #[serde(rename = "instance.update")]
    UpdateInstance {
        instance: InstanceName,
        /// Whether clients see the instance.
        enabled: Option<bool>,
        /// 0 to 10000.
        weight: Option<f64>,
        /// Takes precedence over the metadata of the publisher.
        metadata: Option<Pairs>,
        /// Overrides to remove: the instance then has the values of its publisher again, including later changes.
        /// Releases that do not know this field use the values above, which equal the publisher's at the time of the
        /// change.
        #[serde(default)]
        unset: Vec<OverlayField>,
    },
    /// Add metadata pairs to the overlays of instances.
    #[serde(rename = "instances.merge")]
    MergeMetadata { instances: Vec<InstanceName>, metadata: Pairs },
    /// Remove keys from the overlays of instances. The metadata of the publishers does not change.
    #[serde(rename = "instances.strip")]
    StripMetadata { instances: Vec<InstanceName>, keys: Vec<String> },
    /// Set the health of a persistent instance.
    #[serde(rename = "instance.health")]
    SetHealth {
        instance: InstanceName,
        healthy: bool,
        /// The user who has set it; `None` for a health check.
        operator: Option<String>,
        /// Why the check has failed. Only the history of instances has it, so older releases may ignore it.
        #[serde(default)]
        cause: String,
    },
    /// Remove the metadata of services and instances that no longer exist.
    #[serde(rename = "expire")]
    Expire(Expiry),
}

impl MetadataChange {
    /// Return the reason and its detail for the history of instances.
    pub fn reason(&self) -> (Reason, String) {
        match self {
            Self::SetHealth { operator: Some(operator), .. } => (Reason::Operator, operator.clone()),
            Self::SetHealth { healthy: true, .. } => (Reason::CheckPassed, String::new()),
            Self::SetHealth { healthy: false, cause, .. } => (Reason::CheckFailed, cause.clone()),
            _ => (Reason::Operator, String::new()),
        }
    }
}

/// Expired metadata, each with the revision at the time of the scan. Metadata that changed since then is kept.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Expiry {
    /// Revision of the service's own metadata.
    pub service: Option<u64>,
    /// Overlays of instances: `ip:port:cluster` and revision.
    pub instances: Vec<(String, u64)>,
}

/// Why a change was refused. The registry is unchanged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MetadataChangeError {
    /// The service exists already.
    #[error("specified service {0} already exists!")]
    Exists(String),
    /// The service has persistent instances.
    #[error("Service {0} is not empty, can't be delete. Please unregister instance first")]
    NotEmpty(String),
    /// Too many instances of one service have an overlay.
    #[error("at most {OVERLAYS_COUNT_MAX} instances of one service can have a metadata overlay")]
    TooMany,
    /// The metadata of one overlay is too long.
    #[error("Param 'metadata' is illegal, the param length should not exceed {0}.")]
    TooLong(usize),
}

impl Registry {
    /// Apply a metadata change from the log.
    ///
    /// # Errors
    /// The reason why the change is not valid at this position of the log. It is the same on every node.
    pub fn change_metadata(
        &mut self,
        key: KeyParts<'_>,
        change: MetadataChange,
        now_ms: u64,
    ) -> Result<(), MetadataChangeError> {
        self.metadata_revision += 1;
        match change {
            MetadataChange::CreateService(fields) => self.create_service(key, fields, now_ms),
            MetadataChange::UpdateService(fields) => {
                self.update_service_metadata(key, |service_metadata, revision| {
                    set_fields(service_metadata, fields, revision)
                });
                Ok(())
            }
            MetadataChange::DeleteService => self.delete_service(key),
            MetadataChange::UpdateCluster { cluster_name, cluster } => {
                self.update_service_metadata(key, |service_metadata, revision| {
                    // `ephemeral` is used only for created services, and this one is not created.
                    let record = service_metadata.service.get_or_insert_with(|| ServiceRecord::new(false));
                    record.clusters.insert(cluster_name, cluster);
                    record.revision = revision;
                });
                Ok(())
            }
            MetadataChange::UpdateInstance { instance, enabled, weight, metadata, unset } => {
                self.overlay(key, &[instance], |overlay| {
                    overlay.enabled = enabled.or(overlay.enabled);
                    weight.into_iter().for_each(|weight| overlay.set_weight(weight));
                    metadata.iter().for_each(|pairs| overlay.metadata.clone_from(pairs));
                    unset.iter().for_each(|field| overlay.unset(*field));
                })
            }
            MetadataChange::MergeMetadata { instances, metadata } => {
                self.overlay(key, &instances, |overlay| overlay.metadata.extend(metadata.clone()))
            }
            MetadataChange::StripMetadata { instances, keys } => self.overlay(key, &instances, |overlay| {
                overlay.metadata.retain(|name, _| !keys.contains(name));
            }),
            MetadataChange::SetHealth { instance, healthy, .. } => {
                let publisher = PublisherRef::Address(&instance.ip, instance.port, false);
                if let Some(link) = self.find_publication(publisher, key) {
                    self.set_healthy(link, healthy, now_ms);
                }
                Ok(())
            }
            MetadataChange::Expire(expiry) => {
                self.drop_expired(key, &expiry);
                Ok(())
            }
        }
    }

    fn create_service(
        &mut self,
        key: KeyParts<'_>,
        fields: ServiceFields,
        now_ms: u64,
    ) -> Result<(), MetadataChangeError> {
        let service = self.services.find(key).map(|service| self.services.get(service));
        let is_created = |of: &Service| of.service_metadata.as_ref().is_some_and(|of| of.is_created());
        if service.is_some_and(|of| of.persistent_count > 0 || is_created(of)) {
            return Err(MetadataChangeError::Exists(grouped_name(key)));
        }
        let ephemeral = fields.ephemeral;
        self.update_service_metadata(key, |service_metadata, revision| {
            // Metadata from before the creation does not belong to the new service.
            service_metadata.service = None;
            set_fields(service_metadata, fields, revision);
            service_metadata.service.iter_mut().for_each(|record| record.created = true);
        });
        let service = self.find_or_create_service(key);
        self.services.add_to_group(service, ephemeral);
        self.services.get_mut(service).created_ms = now_ms;
        Ok(())
    }

    fn delete_service(&mut self, key: KeyParts<'_>) -> Result<(), MetadataChangeError> {
        let Some(service) = self.services.find(key) else { return Ok(()) };
        if self.services.get(service).persistent_count > 0 {
            return Err(MetadataChangeError::NotEmpty(grouped_name(key)));
        }
        self.update_service_metadata(key, |service_metadata, _| *service_metadata = ServiceMetadata::default());
        if let Some(service) = self.services.find(key).filter(|service| !self.publications.subject_has_links(*service))
        {
            self.services.remove_from_groups(&[service]);
            self.remove_if_unused(service);
        }
        Ok(())
    }

    fn overlay(
        &mut self,
        key: KeyParts<'_>,
        instances: &[InstanceName],
        update: impl Fn(&mut Overlay),
    ) -> Result<(), MetadataChangeError> {
        let service = self.services.find(key).map(|service| self.services.get(service));
        let before =
            service.and_then(|of| of.service_metadata.as_ref()).map(|service_metadata| &service_metadata.overlays);
        if before.map_or(0, BTreeMap::len) + instances.len() > OVERLAYS_COUNT_MAX {
            return Err(MetadataChangeError::TooMany);
        }
        let (mut updated_overlays, mut switched) = (BTreeMap::new(), Vec::new());
        for name in instances {
            let mut id = String::new();
            write_id(&mut id, &name.ip, name.port, &name.cluster_name);
            let mut overlay = before.and_then(|overlays| overlays.get(&id)).cloned().unwrap_or_default();
            let was_disabled = overlay.enabled == Some(false);
            update(&mut overlay);
            if was_disabled != (overlay.enabled == Some(false)) {
                let place =
                    Place { port: name.port, ip: name.ip[..].into(), cluster: ClusterName::new(&name.cluster_name) };
                switched.push((place, if was_disabled { Kind::Enabled } else { Kind::Disabled }));
            }
            overlay.revision = self.metadata_revision;
            // If the instance is gone, the change is meant for its next registration.
            overlay.presence = Presence::Unseen;
            if overlay.metadata_characters() > self.overlay_characters_max {
                return Err(MetadataChangeError::TooLong(self.overlay_characters_max));
            }
            updated_overlays.insert(id, overlay);
        }
        switched.into_iter().for_each(|(place, kind)| self.note_change(key, place, kind));
        self.update_service_metadata(key, |service_metadata, _| {
            service_metadata.overlays.extend(updated_overlays);
            service_metadata.overlays.retain(|_, overlay| !overlay.is_empty());
        });
        Ok(())
    }

    /// Remove expired metadata that did not change since the scan. Persistent instances that are registered again keep
    /// their metadata; they are the same on every node.
    fn drop_expired(&mut self, key: KeyParts<'_>, expiry: &Expiry) {
        let Some(service) = self.services.find(key) else { return };
        let kept = self.persistent_ids(service);
        self.update_service_metadata(key, |service_metadata, _| {
            let is_expired = |record: &mut ServiceRecord| !record.created && Some(record.revision) == expiry.service;
            if kept.is_empty() {
                service_metadata.service.take_if(is_expired);
            }
            for (id, revision) in expiry.instances.iter().filter(|(id, _)| !kept.contains(id)) {
                if service_metadata.overlays.get(id).is_some_and(|overlay| overlay.revision == *revision) {
                    service_metadata.overlays.remove(id);
                }
            }
        });
    }

    fn persistent_ids(&self, service: u32) -> HashSet<String> {
        let links = self.publications.of_subject(service).map(|link| self.publications.get(link));
        let persistent = links.filter(|link| !self.publishers.get(link.owner).publisher.is_ephemeral());
        persistent.flat_map(|link| link.value.entries.as_slice()).map(|entry| id_of(&entry.instance)).collect()
    }

    /// Change the metadata of a service and update the digest of its instance list.
    fn update_service_metadata(&mut self, key: KeyParts<'_>, change: impl FnOnce(&mut ServiceMetadata, u64)) {
        let service = self.find_or_create_service(key);
        self.remember_presence(service);
        let mut service_metadata = self.services.get_mut(service).service_metadata.take().unwrap_or_default();
        change(&mut service_metadata, self.metadata_revision);
        self.replace_service_metadata(service, *service_metadata);
    }

    /// Replace the metadata of a service.
    pub(super) fn replace_service_metadata(&mut self, service: u32, service_metadata: ServiceMetadata) {
        self.remember_presence(service);
        let key = self.services.get(service).key.clone();
        if service_metadata.is_empty() {
            self.services.get_mut(service).service_metadata = None;
            self.services_with_metadata.remove(&key);
        } else {
            self.services.get_mut(service).service_metadata = Some(Box::new(service_metadata));
            self.services_with_metadata.insert(key, service);
        }
        self.renew_list_digest(service);
        // The metadata may contain new heartbeat timeouts.
        for link in self.publications.of_subject(service).collect::<Vec<_>>() {
            self.reschedule_beat(link);
        }
        self.remove_if_unused(service);
    }

    /// Compute the digest of a service's instance list from scratch. If it differs, the list counts as changed.
    pub(super) fn renew_list_digest(&mut self, service: u32) {
        let links: Vec<_> = self.publications.of_subject(service).collect();
        let of_instances: Digest = links.into_iter().map(|link| self.shown_digest(link)).sum();
        let entry = self.services.get(service);
        let of_metadata = entry.service_metadata.as_ref().map(|of| of.digest(&self.digester)).unwrap_or_default();
        self.services.replace_digest(service, entry.digest, of_metadata + of_instances);
    }
}

fn set_fields(service_metadata: &mut ServiceMetadata, fields: ServiceFields, revision: u64) {
    let record = service_metadata.service.get_or_insert_with(|| ServiceRecord::new(fields.ephemeral));
    record.set_protect_threshold(fields.protect_threshold);
    record.metadata = fields.metadata;
    record.selector = fields.selector;
    record.revision = revision;
}

fn grouped_name(key: KeyParts<'_>) -> String {
    format!("{}@@{}", key.1, key.2)
}
