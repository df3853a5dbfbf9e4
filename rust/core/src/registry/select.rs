//! Selects the instances of a response.

use super::digest::Digester;
use super::protect::ResponseInstance;
use super::publication::Entry;
use super::render::View;
use super::service_metadata::ServiceMetadata;
use foldhash::fast::FixedState;
use hashbrown::HashSet;

/// Return the instances that a client receives, in the given order.
///
/// Overlays of operators are applied first. The filters follow in the order of protocol/semantics.md section 3:
/// clusters, enabled, healthy. The caller applies protection afterwards.
pub(super) fn select<'a>(
    entries: impl Iterator<Item = &'a Entry>,
    service_metadata: Option<&ServiceMetadata>,
    digester: &mut Digester,
    view: &View<'_>,
) -> Vec<ResponseInstance<'a>> {
    let mut id = String::new();
    let chosen = entries
        .filter(|entry| in_clusters(entry.instance.cluster.as_str(), view.clusters))
        .map(|entry| {
            match service_metadata.and_then(|service_metadata| service_metadata.overlaid(&entry.instance, &mut id)) {
                Some(instance) => ResponseInstance::modified(digester.instance(&instance), instance),
                None => ResponseInstance::Original(entry),
            }
        })
        .filter(|shown| shown.instance().enabled)
        .filter(|shown| shown.instance().healthy || !view.healthy_only);
    // Equal instances of several publishers appear once. Equal digests mean equal instances.
    let mut chosen: Vec<_> = chosen.collect();
    let mut seen = HashSet::with_capacity_and_hasher(chosen.len(), FixedState::default());
    chosen.retain(|shown| seen.insert(shown.digest()));
    chosen
}

/// Return whether the comma-separated `filter` contains the cluster. A blank filter matches all clusters.
pub fn in_clusters(cluster: &str, filter: &str) -> bool {
    filter.trim().is_empty() || filter.split(',').any(|name| name.trim() == cluster)
}

#[cfg(test)]
mod tests {
    use super::in_clusters;

    #[test]
    fn cluster_filter_is_comma_separated() {
        for (cluster, filter, passes) in [
            ("c1", "", true),
            ("c1", "  ", true),
            ("c1", "c1", true),
            ("c1", "c0, c1", true),
            ("c1", "c10", false),
            ("c1", "c1x,xc1", false),
            ("c1", ",", false),
        ] {
            assert_eq!(in_clusters(cluster, filter), passes, "{cluster} in {filter}");
        }
    }
}
