//! Fuzzy watches: a connection watches all services or configurations whose group and name match a pattern
//! (protocol/grpc.md sections 4.1 and 5.1).

use super::key::{KeyParts, ResourceKey};
use crate::limits::{FUZZY_MATCHES_COUNT_MAX, FUZZY_PATTERNS_COUNT_MAX, FUZZY_PATTERNS_PER_CONNECTION_MAX};
use std::collections::{BTreeMap, BTreeSet};

const SEPARATOR: &str = ">>";

/// `namespace>>group>>name`. Group and name may begin or end with `*`. A pattern with `*` in another place matches
/// nothing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FuzzyPattern {
    text: Box<str>,
    namespace: Box<str>,
    group: Part,
    name: Part,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Part {
    Any,
    Exact(Box<str>),
    Prefix(Box<str>),
    Suffix(Box<str>),
    Contains(Box<str>),
}

impl Part {
    fn new(text: &str) -> Self {
        match (text.strip_prefix('*'), text.strip_suffix('*')) {
            (Some(""), _) => Self::Any,
            (Some(rest), Some(_)) => Self::Contains(rest.strip_suffix('*').unwrap_or(rest).into()),
            (Some(rest), None) => Self::Suffix(rest.into()),
            (None, Some(rest)) => Self::Prefix(rest.into()),
            (None, None) => Self::Exact(text.into()),
        }
    }

    fn is_match(&self, text: &str) -> bool {
        match self {
            Self::Any => true,
            Self::Exact(whole) => **whole == *text,
            Self::Prefix(part) => text.starts_with(&**part),
            Self::Suffix(part) => text.ends_with(&**part),
            Self::Contains(part) => text.contains(&**part),
        }
    }
}

impl FuzzyPattern {
    /// Parse a pattern. Return `None` if it does not have three parts. An empty namespace means `default_namespace`.
    pub fn read(text: &str, default_namespace: &str) -> Option<Self> {
        let mut parts = text.split(SEPARATOR);
        let (namespace, group, name) = (parts.next()?, parts.next()?, parts.next()?);
        if parts.next().is_some() || group.is_empty() || name.is_empty() {
            return None;
        }
        let namespace = if namespace.is_empty() { default_namespace } else { namespace };
        Some(Self { text: text.into(), namespace: namespace.into(), group: Part::new(group), name: Part::new(name) })
    }

    /// Return the pattern as the client sent it. Pushes must repeat it.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Return namespace, group and name as the client sent them.
    pub fn as_parts(&self) -> KeyParts<'_> {
        let mut parts = self.text.split(SEPARATOR).skip(1);
        (&self.namespace, parts.next().unwrap_or(""), parts.next().unwrap_or(""))
    }

    /// Return the namespace: a pattern matches names of one namespace only.
    pub fn namespace(&self) -> &str {
        &self.namespace
    }

    /// Return the group if the pattern matches only one.
    pub fn only_group(&self) -> Option<&str> {
        match &self.group {
            Part::Exact(group) => Some(group),
            _ => None,
        }
    }

    /// Return whether the pattern can match names in this group.
    pub fn is_met_by_group(&self, namespace: &str, group: &str) -> bool {
        *self.namespace == *namespace && self.group.is_match(group)
    }

    /// Return whether the pattern matches this key.
    pub fn is_match(&self, (namespace, group, name): KeyParts<'_>) -> bool {
        self.name.is_match(name) && self.is_met_by_group(namespace, group)
    }
}

/// The maximum number of watched patterns is reached.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum TooManyPatterns {
    /// For one connection.
    #[error("this client already watches {FUZZY_PATTERNS_PER_CONNECTION_MAX} patterns, the limit per connection")]
    OfConnection,
    /// For all connections together.
    #[error("clients already watch {FUZZY_PATTERNS_COUNT_MAX} different patterns, the limit of a node")]
    OfAll,
}

/// The changes that a watcher needs to get up to date.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Difference {
    /// Sorted keys: those that exist and that the watcher does not have, and those that it has and that no longer
    /// exist.
    pub keys: Vec<ResourceKey>,
    /// The pattern matches more keys than a watcher receives.
    pub is_over_limit: bool,
}

impl Difference {
    /// Compare the keys that a watcher has with the existing ones. `matches` are the keys that match the pattern, up to
    /// the limit. `is_there` returns whether a key exists.
    pub(crate) fn between(
        pattern: &FuzzyPattern,
        received: &BTreeSet<ResourceKey>,
        matches: &BTreeSet<ResourceKey>,
        is_there: impl Fn(&ResourceKey) -> bool,
    ) -> Self {
        let matching = received.iter().filter(|key| pattern.is_match(key.parts()));
        let (kept, mut keys): (Vec<_>, Vec<_>) = matching.cloned().partition(|key| is_there(key));
        let room = FUZZY_MATCHES_COUNT_MAX.saturating_sub(kept.len());
        keys.extend(matches.difference(received).take(room).cloned());
        keys.sort_unstable();
        Self { keys, is_over_limit: matches.len() >= FUZZY_MATCHES_COUNT_MAX }
    }
}

/// A watched pattern. Clients repeat their requests often, and scanning all names is expensive. Therefore the matches
/// are searched once and then kept up to date.
#[derive(Debug)]
struct WatchedPattern<Position> {
    pattern: FuzzyPattern,
    connections: BTreeSet<u64>,
    /// The matches found so far, up to the number that a watcher can receive.
    matches: BTreeSet<ResourceKey>,
    progress: Progress<Position>,
}

/// Progress of the search for matches.
#[derive(Debug)]
enum Progress<Position> {
    /// Continue at this position; `None`: start at the beginning.
    ScanningFrom(Option<Position>),
    Done,
    /// The search stopped because the limit is reached. There may be more matches.
    LimitReached,
}

/// The result of scanning one part of all names.
#[derive(Debug)]
pub(crate) struct ScannedPart<Position> {
    pub(crate) found: Vec<ResourceKey>,
    /// Where the next part starts; `None` at the end.
    pub(crate) next: Option<Position>,
}

impl<Position> WatchedPattern<Position> {
    fn restart_scan(&mut self) {
        self.matches.clear();
        self.progress = Progress::ScanningFrom(None);
    }

    fn insert(&mut self, key: ResourceKey) {
        if self.matches.len() < FUZZY_MATCHES_COUNT_MAX {
            self.matches.insert(key);
        }
        if self.matches.len() >= FUZZY_MATCHES_COUNT_MAX {
            self.progress = Progress::LimitReached;
        }
    }

    fn remove(&mut self, key: &ResourceKey) {
        if self.matches.remove(key) && matches!(self.progress, Progress::LimitReached) {
            self.restart_scan();
        }
    }
}

/// Patterns and their watchers. `Position` is a position in the list of all names. It must stay valid when names are
/// added or removed.
#[derive(Debug)]
pub(crate) struct Watches<Position> {
    by_text: BTreeMap<Box<str>, WatchedPattern<Position>>,
    by_connection: BTreeMap<u64, BTreeSet<Box<str>>>,
}

impl<Position> Default for Watches<Position> {
    fn default() -> Self {
        Self { by_text: BTreeMap::new(), by_connection: BTreeMap::new() }
    }
}

impl<Position> Watches<Position> {
    pub(crate) fn is_empty(&self) -> bool {
        self.by_text.is_empty()
    }

    /// Add a watch. Does nothing if the connection already watches the pattern.
    pub(crate) fn watch(&mut self, connection: u64, pattern: &FuzzyPattern) -> Result<(), TooManyPatterns> {
        let texts = self.by_connection.get(&connection);
        if texts.is_some_and(|texts| texts.contains(pattern.text())) {
            return Ok(());
        }
        if texts.map_or(0, BTreeSet::len) >= FUZZY_PATTERNS_PER_CONNECTION_MAX {
            return Err(TooManyPatterns::OfConnection);
        }
        if self.by_text.len() >= FUZZY_PATTERNS_COUNT_MAX && !self.by_text.contains_key(pattern.text()) {
            return Err(TooManyPatterns::OfAll);
        }
        let new = || WatchedPattern {
            pattern: pattern.clone(),
            connections: BTreeSet::new(),
            matches: BTreeSet::new(),
            progress: Progress::ScanningFrom(None),
        };
        self.by_text.entry(pattern.text().into()).or_insert_with(new).connections.insert(connection);
        self.by_connection.entry(connection).or_default().insert(pattern.text().into());
        Ok(())
    }

    /// Remove a watch. Return false if it does not exist.
    pub(crate) fn unwatch(&mut self, connection: u64, text: &str) -> bool {
        let Some(texts) = self.by_connection.get_mut(&connection) else { return false };
        if !texts.remove(text) {
            return false;
        }
        if texts.is_empty() {
            self.by_connection.remove(&connection);
        }
        self.remove(connection, text);
        true
    }

    /// Remove all watches of a connection.
    pub(crate) fn drop_connection(&mut self, connection: u64) {
        for text in self.by_connection.remove(&connection).unwrap_or_default() {
            self.remove(connection, &text);
        }
    }

    /// Return the patterns that a connection watches.
    pub(crate) fn watched(&self, connection: u64) -> impl Iterator<Item = KeyParts<'_>> {
        self.by_connection.get(&connection).into_iter().flatten().map(|text| self.by_text[text].pattern.as_parts())
    }

    /// Return whether a connection watches a pattern.
    pub(crate) fn has(&self, connection: u64, text: &str) -> bool {
        self.by_connection.get(&connection).is_some_and(|texts| texts.contains(text))
    }

    /// Return the connections that watch a key, sorted and without duplicates.
    pub(crate) fn watchers(&self, key: KeyParts<'_>) -> BTreeSet<u64> {
        let met = self.by_text.values().filter(|watched| watched.pattern.is_match(key));
        met.flat_map(|watched| watched.connections.iter().copied()).collect()
    }

    /// Return the matches of a watched pattern, up to the limit. If they are not known yet, `scan` searches a bounded
    /// part of all names from the given position. `None` means that the search is not complete: call again.
    pub(crate) fn matches(
        &mut self,
        pattern: &FuzzyPattern,
        scan: impl FnOnce(Option<&Position>) -> ScannedPart<Position>,
    ) -> Option<&BTreeSet<ResourceKey>> {
        let watched = self.by_text.get_mut(pattern.text())?;
        if let Progress::ScanningFrom(at) = &watched.progress {
            let ScannedPart { found, next } = scan(at.as_ref());
            watched.progress = next.map_or(Progress::Done, |at| Progress::ScanningFrom(Some(at)));
            found.into_iter().for_each(|key| watched.insert(key));
        }
        (!matches!(watched.progress, Progress::ScanningFrom(_))).then_some(&watched.matches)
    }

    /// Update the matches after a key appeared or disappeared.
    pub(crate) fn note(&mut self, key: &ResourceKey, is_there: bool) {
        for watched in self.by_text.values_mut().filter(|watched| watched.pattern.is_match(key.parts())) {
            if is_there {
                watched.insert(key.clone());
            } else {
                watched.remove(key);
            }
        }
    }

    /// Discard all matches, because many keys changed at once.
    pub(crate) fn forget_matches(&mut self) {
        self.by_text.values_mut().for_each(WatchedPattern::restart_scan);
    }

    fn remove(&mut self, connection: u64, text: &str) {
        let Some(watched) = self.by_text.get_mut(text) else { return };
        watched.connections.remove(&connection);
        if watched.connections.is_empty() {
            self.by_text.remove(text);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn matches_pattern(pattern: &str, group: &str, name: &str) -> bool {
        FuzzyPattern::read(pattern, "public").is_some_and(|pattern| pattern.is_match(("public", group, name)))
    }

    #[test]
    fn wildcards_match_only_at_the_ends_of_a_part() {
        for (part, text, expected) in [
            ("*", "abc", true),
            ("**", "abc", true),
            ("abc", "abc", true),
            ("abc", "abcd", false),
            ("abc*", "abcd", true),
            ("abc*", "abc", true),
            ("abc*", "xabc", false),
            ("*abc", "xabc", true),
            ("*abc", "abcx", false),
            ("*b*", "abc", true),
            ("*b*", "b", true),
            ("*x*", "abc", false),
            ("a*c", "abc", false),
            ("*a*c*", "abc", false),
        ] {
            assert_eq!(matches_pattern(&format!("public>>g>>{part}"), "g", text), expected, "{part} {text}");
            assert_eq!(matches_pattern(&format!("public>>{part}>>n"), text, "n"), expected, "{part} {text}");
        }
    }

    #[test]
    fn pattern_has_three_parts_and_one_namespace() {
        for text in ["", "public", "public>>g", "public>>g>>n>>more", "public>>>>n", "public>>g>>"] {
            assert_eq!(FuzzyPattern::read(text, "public"), None, "{text}");
        }
        assert!(matches_pattern(">>g>>n", "g", "n"));
        assert!(!matches_pattern("other>>g>>n", "g", "n"));
    }

    #[test]
    fn removed_watches_free_all_entries() {
        let (all, one) = (FuzzyPattern::read("p>>*>>*", "p").unwrap(), FuzzyPattern::read("p>>g>>a", "p").unwrap());
        let mut watches = Watches::<usize>::default();
        for (connection, pattern) in [(1, &all), (2, &all), (2, &one), (2, &one)] {
            watches.watch(connection, pattern).unwrap();
        }
        assert_eq!(watches.watchers(("p", "g", "a")), BTreeSet::from([1, 2]));
        assert!(watches.unwatch(2, "p>>*>>*") && !watches.unwatch(2, "p>>*>>*") && !watches.unwatch(3, "p>>g>>a"));
        assert_eq!(watches.watchers(("p", "g", "b")), BTreeSet::from([1]));
        assert!(watches.has(2, "p>>g>>a") && !watches.has(1, "p>>g>>a"));
        watches.drop_connection(2);
        assert_eq!(watches.watchers(("p", "g", "a")), BTreeSet::from([1]));
        watches.unwatch(1, "p>>*>>*");
        assert!(watches.is_empty() && watches.by_connection.is_empty());
    }

    #[test]
    fn patterns_are_limited_per_connection_and_in_total() {
        let pattern = |number: usize| FuzzyPattern::read(&format!("p>>g>>{number}"), "p").unwrap();
        let mut watches = Watches::<usize>::default();
        let watched = |watches: &mut Watches<usize>, at: usize| {
            watches.watch((at / FUZZY_PATTERNS_PER_CONNECTION_MAX) as u64, &pattern(at))
        };
        for at in 0..FUZZY_PATTERNS_COUNT_MAX {
            assert_eq!(watched(&mut watches, at), Ok(()));
        }
        assert_eq!(watches.watch(0, &pattern(0)), Ok(()), "a repeated watch does not count twice");
        assert_eq!(watches.watch(0, &pattern(FUZZY_PATTERNS_COUNT_MAX - 1)), Err(TooManyPatterns::OfConnection));
        assert_eq!(watched(&mut watches, FUZZY_PATTERNS_COUNT_MAX), Err(TooManyPatterns::OfAll));
        assert_eq!(watches.watch(u64::MAX, &pattern(0)), Ok(()), "a pattern of other connections does not count again");
    }

    #[test]
    fn difference_has_missing_and_removed_keys() {
        let pattern = FuzzyPattern::read("p>>g>>a*", "p").unwrap();
        let key = |name: &str| ResourceKey::new(("p", "g", name));
        let matches = BTreeSet::from([key("a2"), key("a1"), key("a3")]);
        let received = BTreeSet::from([key("a1"), key("a0"), key("b")]);
        let expected = Difference::between(&pattern, &received, &matches, |key| matches.contains(key));
        assert_eq!(expected, Difference { keys: vec![key("a0"), key("a2"), key("a3")], is_over_limit: false });
    }

    #[test]
    fn difference_is_limited() {
        let pattern = FuzzyPattern::read("p>>g>>*", "p").unwrap();
        let keys: Vec<_> =
            (0..FUZZY_MATCHES_COUNT_MAX + 2).map(|at| ResourceKey::new(("p", "g", &format!("{at:04}")))).collect();
        for (count, received, expected, is_over_limit) in [
            (FUZZY_MATCHES_COUNT_MAX - 1, 0, FUZZY_MATCHES_COUNT_MAX - 1, false),
            (FUZZY_MATCHES_COUNT_MAX, 0, FUZZY_MATCHES_COUNT_MAX, true),
            (FUZZY_MATCHES_COUNT_MAX + 2, 0, FUZZY_MATCHES_COUNT_MAX, true),
            (FUZZY_MATCHES_COUNT_MAX + 2, 10, FUZZY_MATCHES_COUNT_MAX - 10, true),
        ] {
            let received = keys.iter().rev().take(received).cloned().collect();
            let mut watches = Watches::<usize>::default();
            watches.watch(1, &pattern).unwrap();
            let part = ScannedPart { found: keys[..count].to_vec(), next: None };
            let matches = watches.matches(&pattern, |_| part).unwrap().clone();
            let difference = Difference::between(&pattern, &received, &matches, |_| true);
            assert_eq!((difference.keys.len(), difference.is_over_limit), (expected, is_over_limit), "{count}");
        }
    }

    fn all(found: Vec<ResourceKey>) -> impl FnOnce(Option<&usize>) -> ScannedPart<usize> {
        |_| ScannedPart { found, next: None }
    }

    fn no_scan_expected(_: Option<&usize>) -> ScannedPart<usize> {
        panic!("the matches are cached")
    }

    #[test]
    fn matches_are_cached_and_updated_while_watched() {
        let pattern = FuzzyPattern::read("p>>g>>*", "p").unwrap();
        let key = |name: &str| ResourceKey::new(("p", "g", name));
        let mut watches = Watches::<usize>::default();
        watches.watch(1, &pattern).unwrap();
        assert_eq!(watches.matches(&pattern, all(vec![key("a")])), Some(&BTreeSet::from([key("a")])));
        watches.note(&key("b"), true);
        watches.note(&key("a"), false);
        watches.note(&ResourceKey::new(("p", "h", "c")), true);
        assert_eq!(watches.matches(&pattern, no_scan_expected), Some(&BTreeSet::from([key("b")])));
        (0..=FUZZY_MATCHES_COUNT_MAX).for_each(|at| watches.note(&key(&at.to_string()), true));
        let expected = watches.matches(&pattern, no_scan_expected).unwrap();
        assert_eq!(expected.len(), FUZZY_MATCHES_COUNT_MAX, "the cache has the same limit");
        watches.note(&key("0"), false);
        assert_eq!(
            watches.matches(&pattern, all(vec![key("c")])),
            Some(&BTreeSet::from([key("c")])),
            "the names are scanned again"
        );
        watches.forget_matches();
        assert_eq!(watches.matches(&pattern, all(vec![])), Some(&BTreeSet::new()));
        watches.unwatch(1, pattern.text());
        assert_eq!(watches.matches(&pattern, no_scan_expected), None);
    }

    #[test]
    fn names_are_scanned_in_parts_during_changes() {
        let pattern = FuzzyPattern::read("p>>g>>*", "p").unwrap();
        let key = |name: &str| ResourceKey::new(("p", "g", name));
        let mut watches = Watches::<usize>::default();
        watches.watch(1, &pattern).unwrap();
        let part = |from: Option<usize>, found: &[&str], next: Option<usize>| {
            let found = found.iter().map(|name| key(name)).collect();
            move |at: Option<&usize>| {
                assert_eq!(at.copied(), from);
                ScannedPart { found, next }
            }
        };
        assert_eq!(watches.matches(&pattern, part(None, &["a", "b"], Some(10))), None);
        watches.note(&key("a"), false);
        watches.note(&key("a0"), true);
        assert_eq!(watches.matches(&pattern, part(Some(10), &[], Some(20))), None);
        let expected = BTreeSet::from([key("a0"), key("b"), key("c")]);
        assert_eq!(watches.matches(&pattern, part(Some(20), &["c"], None)), Some(&expected));
        assert_eq!(watches.matches(&pattern, no_scan_expected), Some(&expected));
    }
}
