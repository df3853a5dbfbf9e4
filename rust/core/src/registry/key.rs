//! The key of a service or configuration: namespace, group and name.

use siphasher::sip::SipHasher13;
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

/// Borrowed namespace, group and name, for lookups.
pub type KeyParts<'a> = (&'a str, &'a str, &'a str);

/// Namespace, group and name in one shared allocation: a clone only increments a counter.
///
/// The text is the namespace followed by `group@@name`, so that the grouped name of Nacos is a slice of it.
#[derive(Clone, Eq)]
pub struct ResourceKey {
    text: Arc<str>,
    namespace_end: u32,
    group_end: u32,
}

/// Separates group and name in a grouped name (protocol/semantics.md section 1).
const SEPARATOR: &str = "@@";

impl ResourceKey {
    pub fn new((namespace, group, name): KeyParts<'_>) -> Self {
        let mut text = String::with_capacity(namespace.len() + group.len() + SEPARATOR.len() + name.len());
        text.push_str(namespace);
        text.push_str(group);
        text.push_str(SEPARATOR);
        text.push_str(name);
        let end = |length: usize| u32::try_from(length).expect("a request is shorter than 4 GiB");
        let (namespace_end, group_end) = (end(namespace.len()), end(namespace.len() + group.len()));
        Self { text: text.into(), namespace_end, group_end }
    }

    /// Return the namespace as the caller normalised it.
    pub fn namespace(&self) -> &str {
        &self.text[..self.namespace_end as usize]
    }

    pub fn group(&self) -> &str {
        &self.text[self.namespace_end as usize..self.group_end as usize]
    }

    /// Return the service name or data id.
    pub fn name(&self) -> &str {
        &self.text[self.group_end as usize + SEPARATOR.len()..]
    }

    /// Return `group@@name`.
    pub fn grouped_name(&self) -> &str {
        &self.text[self.namespace_end as usize..]
    }

    /// Return the borrowed parts for lookups.
    pub fn parts(&self) -> KeyParts<'_> {
        (self.namespace(), self.group(), self.name())
    }

    /// Return whether this key has exactly these parts.
    pub fn is(&self, parts: KeyParts<'_>) -> bool {
        let (namespace, group, name) = parts;
        same_text(self.name(), name) && same_text(self.group(), group) && same_text(self.namespace(), namespace)
    }
}

impl PartialEq for ResourceKey {
    /// Clones are equal without a look at their text, which is rarely in the processor cache.
    fn eq(&self, other: &Self) -> bool {
        (self.namespace_end, self.group_end) == (other.namespace_end, other.group_end)
            && (Arc::ptr_eq(&self.text, &other.text) || self.text == other.text)
    }
}

impl Hash for ResourceKey {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.text.hash(state);
        (self.namespace_end, self.group_end).hash(state);
    }
}

impl fmt::Display for ResourceKey {
    /// Write `namespace@@group@@name`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@@{}", self.namespace(), self.grouped_name())
    }
}

impl fmt::Debug for ResourceKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl Ord for ResourceKey {
    /// Compare namespace, then group, then name.
    fn cmp(&self, other: &Self) -> Ordering {
        if (self.namespace_end, self.group_end) == (other.namespace_end, other.group_end) {
            return self.text.cmp(&other.text); // the same order, with one comparison instead of three
        }
        self.parts().cmp(&other.parts())
    }
}

impl PartialOrd for ResourceKey {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// Compare two texts. For empty texts, `==` is as slow as computing a hash: the address of an empty `Box` is not
/// mapped, and a masked load from such an address (`memcmp` of glibc with AVX-512 and length 0) needs a microcode
/// assist.
pub(crate) fn same_text(one: &str, other: &str) -> bool {
    one.len() == other.len() && (one.is_empty() || one == other)
}

/// Hashes names that clients choose. It uses SipHash with a secret key: with a known hash function, a client could fill
/// a table with colliding names.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NameHash(SipHasher13);

impl NameHash {
    pub(crate) fn new(key: &[u8; 16]) -> Self {
        Self(SipHasher13::new_with_key(key))
    }

    pub(crate) fn of(&self, value: impl Hash) -> u64 {
        let mut hasher = self.0;
        value.hash(&mut hasher);
        hasher.finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_preserve_their_parts() {
        let key = ResourceKey::new(("public", "DEFAULT_GROUP", "orders"));
        assert_eq!(key.parts(), ("public", "DEFAULT_GROUP", "orders"));
        assert_eq!(key.grouped_name(), "DEFAULT_GROUP@@orders");
        assert_eq!(key.to_string(), "public@@DEFAULT_GROUP@@orders");
        assert_ne!(ResourceKey::new(("a", "bc", "d")), ResourceKey::new(("ab", "c", "d")));
        assert_ne!(ResourceKey::new(("", "a@@b", "c")), ResourceKey::new(("", "a", "b@@c")));
        assert!(!key.is(("public", "DEFAULT_GROUP", "order")));
    }

    #[test]
    fn keys_sort_by_part_and_not_by_joined_text() {
        let mut keys = [("b", "a", "a"), ("a", "b", "a"), ("a", "a", "b"), ("a", "a", "a")].map(ResourceKey::new);
        keys.sort();
        let names: Vec<_> = keys.iter().map(ToString::to_string).collect();
        assert_eq!(names, ["a@@a@@a", "a@@a@@b", "a@@b@@a", "b@@a@@a"]);
        // "aa" + "c" sorts before "a" + "d" as joined text, but after it by parts.
        assert!(ResourceKey::new(("a", "d", "x")) < ResourceKey::new(("aa", "c", "x")));
    }

    #[test]
    fn same_text_compares_whole_texts() {
        for (one, other, same) in [("", "", true), ("a", "a", true), ("a", "b", false), ("", "a", false)] {
            assert_eq!(same_text(one, other), same);
        }
    }

    #[test]
    fn name_hash_depends_on_the_secret_key() {
        let (one, other) = (NameHash::new(&[1; 16]), NameHash::new(&[2; 16]));
        assert_eq!(one.of(("a", "b", "c")), one.of(("a", "b", "c")));
        assert_ne!(one.of(("a", "b", "c")), other.of(("a", "b", "c")));
        assert_ne!(one.of(("a", "b", "c")), one.of(("ab", "", "c")));
    }
}
