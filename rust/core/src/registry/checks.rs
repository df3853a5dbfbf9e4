//! The persistent instances whose health this node checks (protocol/semantics.md section 3, "Health checks").

use super::Registry;
use super::history::Place;
use super::model::Publisher;
use super::service_metadata::{ClusterRecord, HealthChecker};
use serde::Serialize;

/// A persistent instance and the health check that its cluster defines.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct CheckedInstance<'a> {
    namespace_id: &'a str,
    group_name: &'a str,
    service_name: &'a str,
    ip: &'a str,
    port: u16,
    cluster_name: &'a str,
    healthy: bool,
    /// Whether a check has made it unhealthy; `None` if the history no longer tells.
    has_failed_check: Option<bool>,
    /// The port of the instance, or the port that its cluster defines.
    check_port: u16,
    health_checker: HealthChecker,
}

impl CheckedInstance<'_> {
    /// Encode the instances as a JSON array.
    pub fn list_to_json(list: &[Self]) -> Vec<u8> {
        serde_json::to_vec(list).expect("writing to memory cannot fail")
    }
}

impl Registry {
    /// Scan up to `scan_count` publishers, starting at position `from`. Return the instances that this node checks, those
    /// that may still have the result of a former check, and the next position, or `None` at the end.
    ///
    /// A node that is cut off checks none: its own network may be the cause
    /// of a failure. Neither does a standby site, whose results could contradict those of the primary.
    pub fn checked_instances(&self, from: usize, scan_count: usize) -> (Vec<CheckedInstance<'_>>, Option<usize>) {
        if self.is_behind() || self.sites.is_standby {
            return (Vec::new(), None);
        }
        let (persistent, next) = self.publishers.scan_persistent(from, scan_count);
        let mut found = Vec::new();
        for owner in persistent {
            let Publisher::Address { ip, port, .. } = &self.publishers.get(owner).publisher else { continue };
            if self.is_responsible(ip, *port) {
                self.add_checked(owner, &mut found);
            }
        }
        (found, next)
    }

    fn add_checked<'a>(&'a self, owner: u32, found: &mut Vec<CheckedInstance<'a>>) {
        for link in self.publications.of_owner(owner) {
            let publication = self.publications.get(link);
            let service = self.services.get(publication.subject);
            let service_record =
                service.service_metadata.as_ref().and_then(|service_metadata| service_metadata.service.as_ref());
            for entry in publication.value.entries.as_slice() {
                let instance = &entry.instance;
                let cluster = instance.cluster.as_str();
                let record = service_record
                    .and_then(|service_record| service_record.clusters.get(cluster))
                    .cloned()
                    .unwrap_or_default();
                let ClusterRecord { health_checker, healthy_check_port, use_instance_port_for_check, .. } = record;
                let track = || self.history.events.track(&service.key, &Place::of(instance));
                let has_failed_check =
                    if instance.healthy { Some(false) } else { track().and_then(|it| it.has_failed_check) };
                if health_checker == HealthChecker::None && has_failed_check == Some(false) {
                    continue;
                }
                found.push(CheckedInstance {
                    namespace_id: service.key.namespace(),
                    group_name: service.key.group(),
                    service_name: service.key.name(),
                    ip: &instance.ip,
                    port: instance.port,
                    cluster_name: cluster,
                    healthy: instance.healthy,
                    has_failed_check,
                    check_port: if use_instance_port_for_check { instance.port } else { healthy_check_port },
                    health_checker,
                });
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Instance, MetadataChange, Publisher, Registry};

    const KEY: (&str, &str, &str) = ("public", "g", "a");

    fn registry(count: u16) -> Registry {
        let mut registry = Registry::new([7; 16]);
        for port in 0..count {
            let publisher = Publisher::address("10.0.0.1", port, false);
            registry
                .publish(&publisher, KEY, vec![Instance::new("10.0.0.1", port)], 1)
                .expect("the publication is accepted");
        }
        registry
    }

    fn set_cluster(registry: &mut Registry, checker: &str) {
        let change = format!(
            r#"{{"change":"cluster.update","clusterName":"DEFAULT","cluster":{{"healthChecker":{checker},
                "healthyCheckPort":81,"useInstancePortForCheck":false}}}}"#
        );
        let change: MetadataChange = serde_json::from_str(&change).expect("valid change");
        registry.change_metadata(KEY, change, 2).expect("the publication is accepted");
    }

    fn ports(registry: &Registry, scan_count: usize) -> Vec<u16> {
        let (mut ports, mut from) = (Vec::new(), Some(0));
        while let Some(position) = from {
            let (found, next) = registry.checked_instances(position, scan_count);
            assert!(found.len() <= scan_count);
            ports.extend(found.iter().map(|instance| instance.port));
            from = next;
        }
        ports
    }

    #[test]
    fn scan_returns_each_persistent_instance_once() {
        let mut registry = registry(10);
        let ephemeral = Publisher::address("10.0.0.2", 80, true);
        let other = ("public", "g", "b");
        registry
            .publish(&ephemeral, other, vec![Instance::new("10.0.0.2", 80)], 1)
            .expect("the publication is accepted");
        for scan_count in [1, 3, 100] {
            assert_eq!(ports(&registry, scan_count), (0..10).collect::<Vec<_>>());
        }
    }

    #[test]
    fn members_divide_the_instances() {
        let registries = ["x", "y"].map(|id| {
            let mut registry = registry(100);
            registry.set_members(id, ["x", "y"]);
            registry
        });
        let [one, other] = registries.each_ref().map(|registry| ports(registry, 100));
        assert!(!one.is_empty() && !other.is_empty());
        let mut both = [one, other].concat();
        both.sort_unstable();
        assert_eq!(both, (0..100).collect::<Vec<_>>());
    }

    #[test]
    fn cluster_settings_define_the_health_check() {
        let mut registry = registry(1);
        let (found, _) = registry.checked_instances(0, 10);
        assert_eq!((found[0].port, found[0].check_port), (0, 0));
        assert_eq!(serde_json::to_value(&found[0]).expect("valid JSON")["healthChecker"]["type"], "TCP");
        set_cluster(&mut registry, r#"{"type":"HTTP","path":"/x"}"#);
        let (found, _) = registry.checked_instances(0, 10);
        assert_eq!(found[0].check_port, 81);
        assert_eq!(serde_json::to_value(&found[0]).expect("valid JSON")["healthChecker"]["path"], "/x");
        set_cluster(&mut registry, r#"{"type":"NONE"}"#);
        assert!(ports(&registry, 10).is_empty());
    }
}
