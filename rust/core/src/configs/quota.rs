//! Quotas for the number and the size of configs (schemas.md, protocol/semantics.md section 4, "Size"). Only formal
//! versions count, not gray releases. A count quota never rejects an update of an existing config.

use super::{ConfigKey, Configs, KeyParts};
use std::collections::BTreeMap;

/// Defaults for namespaces and groups without their own quota. Nothing is enforced until they are set.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct QuotaDefaults {
    /// Whether quotas are enforced.
    pub enforced: bool,
    /// Maximum number of configs in all namespaces together.
    pub cluster_count: usize,
    /// Maximum number of configs in one namespace.
    pub namespace_count: usize,
    /// Maximum size of a content in bytes.
    pub content_bytes: usize,
}

/// Quota of a namespace or of a group. In an explicit quota, 0 means that the value of the next wider scope applies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Quota {
    pub count: usize,
    pub content_bytes: usize,
}

impl Quota {
    /// Replace unset values (0) by those of the next wider scope.
    fn or_inherit(self, outer: Self) -> Self {
        let or = |own: usize, outer| if own == 0 { outer } else { own };
        Self { count: or(self.count, outer.count), content_bytes: or(self.content_bytes, outer.content_bytes) }
    }
}

/// The quota that a rejected config exceeds. Nothing has changed then.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum OverQuota {
    #[error("the cluster has {count} configurations, and its quota is {limit}")]
    Cluster { count: usize, limit: usize },
    #[error("namespace '{namespace}' has {count} configurations, and its quota is {limit}")]
    Namespace { namespace: String, count: usize, limit: usize },
    #[error("group '{group}' of namespace '{namespace}' has {count} configurations, and its quota is {limit}")]
    Group { namespace: String, group: String, count: usize, limit: usize },
    #[error(
        "the content has {bytes} bytes, and a configuration of group '{group}' of namespace '{namespace}' may have {limit}"
    )]
    Size { namespace: String, group: String, bytes: usize, limit: usize },
}

/// Number of configs per namespace and group. Empty ones are omitted.
#[derive(Debug, Default)]
pub(super) struct Counts(BTreeMap<Box<str>, Count>);

#[derive(Debug, Default)]
struct Count {
    all: usize,
    groups: BTreeMap<Box<str>, usize>,
}

impl Counts {
    pub fn add(&mut self, key: &ConfigKey) {
        let count = entry(&mut self.0, key.namespace());
        count.all += 1;
        *entry(&mut count.groups, key.group()) += 1;
    }

    pub fn take(&mut self, key: &ConfigKey) {
        let Some(count) = self.0.get_mut(key.namespace()) else { return };
        count.all -= 1;
        if let Some(in_group) = count.groups.get_mut(key.group()) {
            *in_group -= 1;
            if *in_group == 0 {
                count.groups.remove(key.group());
            }
        }
        if count.all == 0 {
            self.0.remove(key.namespace());
        }
    }

    pub fn clear(&mut self) {
        self.0.clear();
    }

    /// Return the number of configs in a namespace, or in one of its groups.
    pub fn of(&self, namespace: &str, group: Option<&str>) -> usize {
        let Some(count) = self.0.get(namespace) else { return 0 };
        group.map_or(count.all, |group| count.groups.get(group).copied().unwrap_or_default())
    }

    #[cfg(test)]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// Like `BTreeMap::entry`, but without allocating the key each time.
fn entry<'a, Value: Default>(map: &'a mut BTreeMap<Box<str>, Value>, key: &str) -> &'a mut Value {
    if !map.contains_key(key) {
        map.insert(key.into(), Value::default());
    }
    map.get_mut(key).expect("inserted above")
}

/// The configured quotas.
#[derive(Debug, Default)]
pub(super) struct Quotas {
    defaults: QuotaDefaults,
    /// Explicit quotas of namespaces and their groups.
    own: BTreeMap<Box<str>, OwnQuota>,
}

#[derive(Debug, Default)]
struct OwnQuota {
    whole: Quota,
    groups: BTreeMap<Box<str>, Quota>,
}

impl Quotas {
    fn of(&self, namespace: &str, group: Option<&str>) -> Quota {
        let QuotaDefaults { namespace_count, content_bytes, .. } = self.defaults;
        let outer = Quota { count: namespace_count, content_bytes };
        let Some(own) = self.own.get(namespace) else { return outer };
        let whole = own.whole.or_inherit(outer);
        group.and_then(|group| own.groups.get(group)).map_or(whole, |own| own.or_inherit(whole))
    }
}

impl Configs {
    /// Set the default quotas. Existing configs stay, even above a quota.
    pub fn set_quota_defaults(&mut self, defaults: QuotaDefaults) {
        self.quotas.defaults = defaults;
    }

    /// Replace all explicit quotas of namespaces (no group) and groups.
    pub fn set_quotas<'a>(&mut self, quotas: impl IntoIterator<Item = (&'a str, Option<&'a str>, Quota)>) {
        self.quotas.own.clear();
        for (namespace, group, quota) in quotas {
            let own = entry(&mut self.quotas.own, namespace);
            *group.map_or(&mut own.whole, |group| entry(&mut own.groups, group)) = quota;
        }
    }

    /// Return the effective quota of a namespace or group, whether quotas are enforced or not.
    pub fn quota(&self, namespace: &str, group: Option<&str>) -> Quota {
        self.quotas.of(namespace, group)
    }

    /// Return the number of configs in a namespace or group.
    pub fn usage(&self, namespace: &str, group: Option<&str>) -> usize {
        self.counts.of(namespace, group)
    }

    /// Check whether one more config may be created with this key.
    ///
    /// # Errors
    /// The widest quota that is used up.
    pub(super) fn check_count_quota(&self, key: KeyParts<'_>) -> Result<(), OverQuota> {
        self.check_count_quota_with(key, &[])
    }

    /// Check whether all these configs (keys with contents) may be published together.
    ///
    /// # Errors
    /// The quota that the first rejected config exceeds.
    pub fn check_batch_quota(&self, wanted: &[(KeyParts<'_>, &[u8])]) -> Result<(), OverQuota> {
        let mut coming = Vec::new();
        for &(key, content) in wanted {
            if self.get(key).is_none() {
                self.check_count_quota_with(key, &coming)?;
                coming.push(key);
            }
            self.check_size_quota(key, content)?;
        }
        Ok(())
    }

    /// Like `check_count_quota`, but also count the new configs `coming` that will be created first.
    fn check_count_quota_with(
        &self,
        (namespace, group, _): KeyParts<'_>,
        coming: &[KeyParts<'_>],
    ) -> Result<(), OverQuota> {
        let QuotaDefaults { enforced, cluster_count: limit, .. } = self.quotas.defaults;
        if !enforced {
            return Ok(());
        }
        let count = self.len() + coming.len();
        if count >= limit {
            return Err(OverQuota::Cluster { count, limit });
        }
        let in_namespace = || coming.iter().filter(|(other, ..)| *other == namespace);
        let (limit, count) = (self.quota(namespace, None).count, self.usage(namespace, None) + in_namespace().count());
        if count >= limit {
            return Err(OverQuota::Namespace { namespace: namespace.to_owned(), count, limit });
        }
        let in_group = in_namespace().filter(|(_, other, _)| *other == group).count();
        let (limit, count) = (self.quota(namespace, Some(group)).count, self.usage(namespace, Some(group)) + in_group);
        if count >= limit {
            let (namespace, group) = (namespace.to_owned(), group.to_owned());
            return Err(OverQuota::Group { namespace, group, count, limit });
        }
        Ok(())
    }

    /// Check the size of a content.
    ///
    /// # Errors
    /// The content exceeds the quota.
    pub(super) fn check_size_quota(
        &self,
        (namespace, group, _): KeyParts<'_>,
        content: &[u8],
    ) -> Result<(), OverQuota> {
        let limit = self.quota(namespace, Some(group)).content_bytes;
        if !self.quotas.defaults.enforced || content.len() <= limit {
            return Ok(());
        }
        let (namespace, group) = (namespace.to_owned(), group.to_owned());
        Err(OverQuota::Size { namespace, group, bytes: content.len(), limit })
    }
}
