//! The finished contents of templates (docs/reference/values.md).
//!
//! A stored version holds the template, so the history, searches and exports cannot show the secrets that it refers to.
//! Only current versions have a finished content, and only clients get it. Python fills it in, and passes it with each
//! change.

use super::{Config, ConfigKey, Configs, Entry, KeyParts, StoredConfig};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::Arc;

/// A template with its values filled in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finished {
    /// The version for clients. It has the attributes of the template, but is none itself.
    pub config: Arc<StoredConfig>,
    /// The values in it, each as `namespace/name`.
    pub references: Box<[Box<str>]>,
}

/// The result of filling in a template.
#[derive(Debug)]
pub struct Filling {
    pub content: Bytes,
    /// As in [`Finished`].
    pub references: Box<[Box<str>]>,
}

/// A current version that is a template.
#[derive(Debug, Clone, Copy)]
pub struct FilledTemplate<'a> {
    pub key: &'a ConfigKey,
    /// Name of the gray release; empty for the formal version.
    pub release: &'a str,
    pub finished: &'a Finished,
}

impl Finished {
    pub(super) fn new(template: &StoredConfig, filling: Filling, modified_ms: u64) -> Arc<Self> {
        let Filling { content, references } = filling;
        let config = Config { content, modified_ms, is_template: false, ..Config::clone(template) };
        Arc::new(Self { config: Arc::new(StoredConfig::new(config).with_id(template.id())), references })
    }

    /// Return the finished content for the next version of a config: the same with new attributes, or none.
    pub(super) fn carry_over(before: Option<Arc<Self>>, next: &StoredConfig) -> Option<Arc<Self>> {
        let before = before.filter(|_| next.is_template)?;
        let filling = Filling { content: before.config.content.clone(), references: before.references.clone() };
        Some(Self::new(next, filling, next.modified_ms))
    }
}

/// Return what clients get of a version. They never get a template.
pub(super) fn select_served<'a>(
    version: &'a Arc<StoredConfig>,
    finished: Option<&'a Arc<Finished>>,
) -> Option<&'a Arc<StoredConfig>> {
    if version.is_template { finished.map(|finished| &finished.config) } else { Some(version) }
}

impl Configs {
    /// Set the finished content of the formal version, or of the gray release with a name. Return false, and change
    /// nothing, if that is no template. Call this before the store is unlocked after the publication of a template.
    pub fn finish(&mut self, key: KeyParts<'_>, release: &str, filling: Filling, now_ms: u64) -> bool {
        let Some(id) = self.find(key) else { return false };
        let Some((template, slot)) = self.entries[id].find_template(release) else { return false };
        let finished = Finished::new(template, filling, now_ms);
        finished.config.digest(); // so that no client waits for it
        let is_changed = slot.as_ref().is_none_or(|before| !before.config.has_content_of(&finished.config));
        *slot = Some(finished);
        if is_changed {
            self.note_new_content(id);
        }
        true
    }

    /// Return what clients get of the formal version, or of the gray release with a name.
    pub fn served(&self, key: KeyParts<'_>, release: &str) -> Option<&Arc<StoredConfig>> {
        let entry = &self.entries[self.find(key)?];
        if release.is_empty() {
            return select_served(entry.config.as_ref()?, entry.finished.as_ref());
        }
        let gray = entry.grays().iter().find(|gray| *gray.spec.name == *release)?;
        select_served(&gray.version, gray.finished.as_ref())
    }

    /// Return the templates with a reference that `is_wanted` selects, sorted by key and release.
    pub fn find_users(&self, is_wanted: impl Fn(&str) -> bool) -> Vec<FilledTemplate<'_>> {
        let is_user = |template: &FilledTemplate<'_>| template.finished.references.iter().any(|name| is_wanted(name));
        let mut users: Vec<_> = self.templates().filter(is_user).collect();
        users.sort_unstable_by_key(|template| (template.key.parts(), template.release));
        users
    }

    /// Return the namespace of each value in the current versions of a config.
    pub fn value_namespaces(&self, key: KeyParts<'_>) -> impl Iterator<Item = &str> {
        let templates = self.find(key).into_iter().flat_map(|id| self.entries[id].templates());
        let references = templates.flat_map(|template| &template.finished.references);
        references.filter_map(|reference| Some(reference.split_once('/')?.0))
    }

    /// Return the number of templates that refer to each value.
    pub fn count_users(&self) -> BTreeMap<&str, usize> {
        let mut counts = BTreeMap::new();
        for reference in self.templates().flat_map(|template| &template.finished.references) {
            *counts.entry(&**reference).or_default() += 1;
        }
        counts
    }

    fn templates(&self) -> impl Iterator<Item = FilledTemplate<'_>> {
        self.entries.iter().flat_map(|(_, entry)| entry.templates())
    }
}

impl Entry {
    fn templates(&self) -> impl Iterator<Item = FilledTemplate<'_>> {
        let releases = self.grays().iter().map(|gray| (&*gray.spec.name, &gray.finished));
        let versions = std::iter::once(("", &self.finished)).chain(releases);
        versions.filter_map(|(release, finished)| {
            Some(FilledTemplate { key: &self.key, release, finished: finished.as_deref()? })
        })
    }

    /// Return a version that is a template, with the place of its finished content.
    fn find_template(&mut self, release: &str) -> Option<(&StoredConfig, &mut Option<Arc<Finished>>)> {
        let (version, slot) = if release.is_empty() {
            (self.config.as_deref()?, &mut self.finished)
        } else {
            let gray = Arc::make_mut(self.grays.as_mut()?).iter_mut().find(|gray| *gray.spec.name == *release)?;
            (&*gray.version, &mut gray.finished)
        };
        version.is_template.then_some((version, slot))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::configs::{ClientContext, GrayPublication, GraySpec, Removal, Rule};

    const KEY: KeyParts<'static> = ("prod", "G", "a.yaml");
    const TEMPLATE: &[u8] = b"password: ${{ p }}";

    fn template() -> Config {
        Config { content: Bytes::from_static(TEMPLATE), is_template: true, ..Config::default() }
    }

    fn filling(content: &'static str) -> Filling {
        Filling { content: content.into(), references: Box::new(["prod/p".into()]) }
    }

    fn filled() -> Configs {
        let mut configs = Configs::new([7; 16]);
        configs.put(KEY, template());
        assert!(configs.finish(KEY, "", filling("password: formal-secret"), 1));
        let spec = GraySpec { name: "beta".into(), priority: 1, rule: Rule::parse("beta", "10.0.0.1").unwrap() };
        configs.publish_gray(GrayPublication { key: KEY, spec, config: template(), cas_md5: "" }).unwrap();
        assert!(configs.finish(KEY, "beta", filling("password: gray-secret"), 2));
        configs
    }

    fn content_for(configs: &Configs, ip: &'static str) -> Option<Bytes> {
        let selected = configs.config_for(KEY, false, || ClientContext { ip, tag: None, labels: None })?;
        Some(selected.config.content.clone())
    }

    fn encoded(configs: &Configs) -> Vec<u8> {
        let mut bytes = Vec::new();
        configs.encode(&mut bytes);
        bytes
    }

    #[test]
    fn clients_get_the_finished_content_and_the_history_the_template() {
        let configs = filled();
        assert_eq!(content_for(&configs, "10.0.0.2").unwrap(), "password: formal-secret");
        assert_eq!(content_for(&configs, "10.0.0.1").unwrap(), "password: gray-secret");
        assert_eq!(configs.get(KEY).unwrap().content, TEMPLATE);
        assert!(configs.history(KEY).iter().all(|event| event.config().content == TEMPLATE));
    }

    #[test]
    fn unfinished_template_is_absent_for_clients() {
        let mut configs = Configs::new([7; 16]);
        configs.put(KEY, template());
        assert_eq!(content_for(&configs, "10.0.0.2"), None);
    }

    #[test]
    fn finished_content_stays_with_a_description_and_moves_with_a_promotion() {
        let mut configs = filled();
        configs.describe(KEY, Some("orders"), None, Removal::default());
        assert_eq!(content_for(&configs, "10.0.0.2").unwrap(), "password: formal-secret");
        configs.promote_gray(KEY, "beta", "", Removal::default()).unwrap();
        assert_eq!(content_for(&configs, "10.0.0.2").unwrap(), "password: gray-secret");
        assert_eq!(configs.served(KEY, "").unwrap().description.as_deref(), Some("orders"));
    }

    #[test]
    fn removed_or_replaced_template_leaves_no_secret_and_no_user() {
        let mut configs = filled();
        assert_eq!(configs.count_users(), BTreeMap::from([("prod/p", 2)]));
        configs.remove_gray(KEY, "beta", Removal::default());
        configs.put(KEY, Config { is_template: false, ..template() });
        assert!(!configs.finish(KEY, "", filling("password: formal-secret"), 3));
        assert_eq!(content_for(&configs, "10.0.0.2").unwrap(), TEMPLATE);
        assert!(!String::from_utf8_lossy(&encoded(&configs)).contains("secret"));
        let mut configs = filled();
        configs.remove(KEY, Removal::default());
        let users = configs.find_users(|name| name == "prod/p");
        assert_eq!(users.iter().map(|user| user.release).collect::<Vec<_>>(), ["beta"]);
    }

    #[test]
    fn snapshot_restores_finished_contents_and_reports_their_changes() {
        let (mut from, mut to) = (filled(), filled());
        from.finish(KEY, "", filling("password: rotated"), 3);
        let bytes = encoded(&from);
        let decoded = crate::configs::DecodedConfigs::decode(bytes.len(), &mut &bytes[..]).unwrap();
        assert_eq!(to.replace(decoded).changed, [ConfigKey::new(KEY)]);
        assert_eq!(content_for(&to, "10.0.0.2").unwrap(), "password: rotated");
        assert_eq!(content_for(&to, "10.0.0.1").unwrap(), "password: gray-secret");
        assert_eq!(encoded(&to), bytes);
    }
}
