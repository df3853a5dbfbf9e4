//! A config and its md5.

use super::patch::Patch;
use crate::parallel;
use bytes::Bytes;
use std::fmt;
use std::ops::Deref;
use std::sync::OnceLock;

/// A published config. The content is opaque here; the caller checks that it is text.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Config {
    /// Shared, so that responses need no copy. Read that of an event through its [`Chain`](super::Chain).
    pub content: Bytes,
    /// Name of the format (`text`, `yaml`, ...), not a MIME type.
    pub kind: Box<str>,
    /// Opaque; stored and returned unchanged.
    pub encrypted_data_key: Box<str>,
    /// Name of the application that uses the config.
    pub app_name: Box<str>,
    /// Comma-separated list.
    pub tags: Option<Box<str>>,
    pub description: Option<Box<str>>,
    /// Notes on the use of the config.
    pub usage: Option<Box<str>>,
    /// Notes on the effect of a change.
    pub effect: Option<Box<str>>,
    /// Schema of the content.
    pub schema: Option<Box<str>>,
    /// User of the last publication.
    pub create_user: Option<Box<str>>,
    /// Client ip of the last publication.
    pub create_ip: Option<Box<str>>,
    /// Wall-clock time of the creation. Later publications do not change it.
    pub created_ms: u64,
    /// Wall-clock time of the last publication.
    pub modified_ms: u64,
    /// Whether the content refers to named values. Clients then get a [`Finished`](super::Finished) content.
    pub is_template: bool,
}

impl Config {
    /// Return whether any content may replace this one without a check.
    #[must_use]
    pub fn is_plain(&self) -> bool {
        !self.is_template && self.schema.is_none() && self.encrypted_data_key.is_empty()
    }
}

/// An optional text of a config.
#[derive(Debug)]
pub struct Attribute {
    /// Name in Python and in the commands of the log.
    pub name: &'static str,
    /// Bit in [`Publication::omitted`](super::Publication). 0: a publication omits the attribute if it has no value.
    pub(crate) omitted_bit: u32,
    pub get: fn(&Config) -> Option<&str>,
    pub set: fn(&mut Config, Option<Box<str>>),
}

macro_rules! attribute {
    ($field:ident, $name:literal, $omitted_bit:literal) => {
        Attribute {
            name: $name,
            omitted_bit: $omitted_bit,
            get: |config| config.$field.as_deref(),
            set: |config, text| config.$field = text,
        }
    };
}

/// All optional texts, in the order of snapshots. Comparisons, publications, snapshots and Python use this list.
pub static ATTRIBUTES: [Attribute; 5] = [
    attribute!(tags, "tags", 0),
    attribute!(description, "description", 2),
    attribute!(usage, "use", 4),
    attribute!(effect, "effect", 8),
    attribute!(schema, "schema", 0),
];

/// An md5 in lower-case hexadecimal.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Md5([u8; 32]);

impl Md5 {
    /// Compute the md5 of `content`.
    pub fn of(content: &[u8]) -> Self {
        const DIGITS: &[u8; 16] = b"0123456789abcdef";
        let mut hex = [0; 32];
        for (pair, byte) in hex.as_chunks_mut().0.iter_mut().zip(md5::compute(content).0) {
            *pair = [DIGITS[usize::from(byte >> 4)], DIGITS[usize::from(byte & 15)]];
        }
        Self(hex)
    }

    /// Read the result of `as_str`.
    pub(super) fn parse(text: &str) -> Option<Self> {
        text.as_bytes().try_into().ok().map(Self)
    }

    /// Return the text that clients compare.
    pub fn as_str(&self) -> &str {
        std::str::from_utf8(&self.0).expect("hexadecimal digits are ASCII")
    }
}

impl fmt::Debug for Md5 {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// A config in the store, with the md5 of its content.
#[derive(Debug, Clone, Eq)]
pub struct StoredConfig {
    config: Config,
    md5: OnceLock<Md5>,
    id: u64,
    /// Replaces the content of a packed version.
    patch: Option<Box<Patch>>,
}

impl PartialEq for StoredConfig {
    fn eq(&self, other: &Self) -> bool {
        self.id == other.id && self.config == other.config && self.patch == other.patch
    }
}

impl StoredConfig {
    /// Create a version. Its md5 is computed by `hash_all` or at its first use, so a change holds the lock only briefly.
    pub(super) fn new(config: Config) -> Self {
        Self { config, md5: OnceLock::new(), id: 0, patch: None }
    }

    /// Return this whole version with a patch instead of its content, if that saves memory.
    pub(super) fn pack(&self, base: &[u8]) -> Option<Self> {
        const SAVED_BYTES_MIN: usize = 128;
        let bytes_max = self.content.len().checked_sub(SAVED_BYTES_MIN)?;
        let patch = Patch::new(&self.content, base);
        (patch.bytes.len() <= bytes_max).then(|| self.clone().with_patch(patch, self.digest()))
    }

    /// Replace the content, which has this md5, by a patch.
    pub(super) fn with_patch(self, patch: Patch, md5: Md5) -> Self {
        let config = Config { content: Bytes::new(), ..self.config };
        Self { config, md5: md5.into(), id: self.id, patch: Some(Box::new(patch)) }
    }

    /// Return this packed version with its content.
    pub(super) fn unpacked(&self, content: Bytes) -> Self {
        Self { config: Config { content, ..self.config.clone() }, md5: self.md5.clone(), id: self.id, patch: None }
    }

    pub(super) fn patch(&self) -> Option<&Patch> {
        self.patch.as_deref()
    }

    pub(super) fn is_packed(&self) -> bool {
        self.patch.is_some()
    }

    /// Return the length of the content, also if it is packed.
    pub fn content_length(&self) -> usize {
        self.patch().map_or(self.content.len(), |patch| patch.length)
    }

    /// Return whether one version can stand for both. Equal patches may have different bases.
    pub(super) fn is_same_as(&self, other: &Self) -> bool {
        std::ptr::eq(self, other) || (!self.is_packed() && self == other)
    }

    /// Compute the md5 of each version now. Several threads share a large amount, as in a replay of the log.
    pub fn hash_all<'a>(versions: impl Iterator<Item = &'a Self> + Clone) {
        const VERSIONS_PER_STEP: usize = 8;
        let hash = |version: &Self| _ = version.computed_md5();
        let threads_count = parallel::threads_count(versions.clone().map(|version| version.content.len()).sum());
        if threads_count == 1 {
            return versions.for_each(hash);
        }
        let versions: Vec<_> = versions.collect();
        parallel::for_each(versions.chunks(VERSIONS_PER_STEP), threads_count, |some| {
            some.iter().copied().for_each(hash)
        });
    }

    /// Set the id.
    pub(super) fn with_id(self, id: u64) -> Self {
        Self { id, ..self }
    }

    /// Make this the next version of `before`: keep its id and creation time, and share its content if it is equal.
    pub(super) fn into_next_version_of(mut self, before: &Self) -> Self {
        self.id = before.id;
        self.config.created_ms = before.config.created_ms;
        if self.has_content_of(before) {
            self.config.content = before.config.content.clone();
        }
        self
    }

    /// Return whether both versions are whole, and have equal contents.
    pub(super) fn has_content_of(&self, other: &Self) -> bool {
        let may_be_equal = self.md5.get().zip(other.md5.get()).is_none_or(|(own, other)| own == other);
        may_be_equal && !self.is_packed() && !other.is_packed() && self.config.content == other.config.content
    }

    /// Return whether clients get the same content from both versions, as long as no value changes.
    pub(super) fn serves_like(&self, other: &Self) -> bool {
        self.is_template == other.is_template && self.has_content_of(other)
    }

    /// Return whether both versions differ at most in user, ip and time of the publication.
    pub(super) fn is_equivalent_to(&self, other: &Self) -> bool {
        self.serves_like(other)
            && self.kind == other.kind
            && self.encrypted_data_key == other.encrypted_data_key
            && self.app_name == other.app_name
            && ATTRIBUTES.iter().all(|attribute| (attribute.get)(self) == (attribute.get)(other))
    }

    /// Return the id of the config: the id of the event that created it. It stays the same until the config is removed.
    pub fn id(&self) -> u64 {
        self.id
    }

    pub(super) fn digest(&self) -> Md5 {
        *self.computed_md5()
    }

    #[cfg(test)]
    pub(super) fn is_hashed(&self) -> bool {
        self.md5.get().is_some()
    }

    fn computed_md5(&self) -> &Md5 {
        self.md5.get_or_init(|| Md5::of(&self.config.content))
    }

    /// Return the md5 of the content, which is computed once.
    pub fn md5(&self) -> &str {
        self.computed_md5().as_str()
    }
}

impl Deref for StoredConfig {
    type Target = Config;
    fn deref(&self) -> &Config {
        &self.config
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn md5_equals_the_recorded_responses() {
        assert_eq!(Md5::of(b"a: 1").as_str(), "270f9e65a80226eccd82c99cdd0dd2fb");
        assert_eq!(Md5::of(b"a: 2").as_str(), "9de2a49d06deb9c0194660123ef188d8");
    }

    #[test]
    fn hash_all_hashes_each_version_of_a_small_or_large_amount() {
        for length in [1, crate::limits::PARALLEL_BYTES_PER_THREAD / 4] {
            let version = |byte| StoredConfig::new(Config { content: vec![byte; length].into(), ..Config::default() });
            let versions: Vec<_> = (0..20).map(version).collect();
            StoredConfig::hash_all(versions.iter());
            assert!(versions.iter().all(StoredConfig::is_hashed));
        }
    }
}
