//! Config search by name, content, tags, application, type or id, with paging and a total count.
//!
//! A search runs in slices, because reading a hundred thousand contents takes longer than a heartbeat may wait.

use super::pattern::{MatchProgress, Pattern};
use super::{ConfigKey, Configs, StoredConfig};
use crate::limits::{SEARCH_KEY_BYTES, SEARCH_PIECE_BYTES, SEARCH_SKIP_COUNT};
use std::collections::{BTreeSet, HashSet};
use std::hint::black_box;
use std::ops::Bound::{Excluded, Included, Unbounded};
use std::sync::Arc;

/// Number of configs that are filtered together.
const BATCH_COUNT: usize = 32;
/// Cache line size of most processors.
const LINE_BYTES: usize = 64;
/// Cache lines to prefetch from the start of each content; enough for a whole small content.
const FETCHED_LINES_COUNT: usize = 16;

/// Criteria of a search. `None` or an empty set matches everything.
#[derive(Debug, Default)]
pub struct Filter {
    /// Pattern of the data id.
    pub data_id: Option<Pattern>,
    /// Pattern of the group.
    pub group: Option<Pattern>,
    /// Pattern of the application.
    pub application: Option<Pattern>,
    /// Pattern of the content.
    pub content: Option<Pattern>,
    /// Matches configs with a tag that matches any of these patterns. Each is compared separately, so there should be
    /// few.
    pub tags: Vec<Pattern>,
    /// Accepted types.
    pub types: BTreeSet<String>,
    /// Accepted ids.
    pub ids: Option<HashSet<u64>>,
}

impl Filter {
    fn is_empty(&self) -> bool {
        let Self { data_id, group, application, content, tags, types, ids } = self;
        let patterns = [data_id, group, application, content];
        patterns.iter().all(|pattern| pattern.is_none()) && tags.is_empty() && types.is_empty() && ids.is_none()
    }

    /// Keep the configs that match all criteria except the content, and prefetch their contents. The batch waits for
    /// memory once, not once per config.
    fn retain_by_attributes(&self, batch: &mut Vec<(&ConfigKey, &Arc<StoredConfig>)>) {
        batch.retain(|(key, config)| self.matches_attributes(key, config));
        if self.content.is_some() {
            // Read one byte of each cache line at the start of a content. The processor prefetches the following lines
            // itself.
            let fetched = |content: &[u8]| {
                content.iter().step_by(LINE_BYTES).take(FETCHED_LINES_COUNT).fold(0, |sum, byte| sum ^ byte)
            };
            black_box(batch.iter().fold(0, |sum, (_, config)| sum ^ config.content.len()));
            black_box(batch.iter().fold(0, |sum, (_, config)| sum ^ fetched(&config.content)));
        }
    }

    fn matches_content(
        &self,
        config: &StoredConfig,
        progress: &mut MatchProgress,
        rest_bytes: &mut usize,
    ) -> Option<bool> {
        self.content.as_ref().map_or(Some(true), |pattern| pattern.resume_match(&config.content, progress, rest_bytes))
    }

    fn matches_attributes(&self, key: &ConfigKey, config: &StoredConfig) -> bool {
        let meets = |pattern: &Option<Pattern>, text: &str| {
            pattern.as_ref().is_none_or(|pattern| pattern.is_match(text.as_bytes()))
        };
        meets(&self.group, key.group())
            && meets(&self.data_id, key.name())
            && self.application.as_ref().is_none_or(|pattern| pattern.is_match(config.app_name.as_bytes()))
            && self.ids.as_ref().is_none_or(|ids| ids.contains(&config.id()))
            && (self.types.is_empty() || self.types.contains(&*config.kind))
            && self.matches_tags(config)
    }

    fn matches_tags(&self, config: &StoredConfig) -> bool {
        let of_config = || config.tags.iter().flat_map(|tags| tags.split(','));
        self.tags.is_empty() || of_config().any(|tag| self.tags.iter().any(|like| like.is_match(tag.trim().as_bytes())))
    }
}

/// Attribute that matches are sorted by.
#[derive(Debug, Clone, Copy)]
pub enum Order {
    Name,
    Group,
    Type,
    Modified,
    User,
}

/// The state of one search.
#[derive(Debug)]
pub struct Search {
    /// `None` searches all namespaces.
    namespace: Option<String>,
    filter: Filter,
    /// Number of matches to skip before the page.
    skip_count: usize,
    count: usize,
    /// Last scanned key.
    after: Option<ConfigKey>,
    /// The next config, if its content is partly matched.
    partial: Option<(Arc<StoredConfig>, MatchProgress)>,
    total_count: usize,
    found: Vec<Found>,
    content_bytes: usize,
}

/// A config in the version that matched.
pub type Found = (ConfigKey, Arc<StoredConfig>);

impl Search {
    /// Create a search in one namespace, or in all. It keeps the `count` matches after the first `skip_count`.
    pub fn new(namespace: Option<&str>, filter: Filter, skip_count: usize, count: usize) -> Self {
        let namespace = namespace.map(str::to_owned);
        Self {
            namespace,
            filter,
            skip_count,
            count,
            after: None,
            partial: None,
            total_count: 0,
            found: Vec::new(),
            content_bytes: 0,
        }
    }

    /// Return the number of matches found so far, on all pages.
    pub fn total_count(&self) -> usize {
        self.total_count
    }

    /// Return the total size of the contents in the page.
    pub fn content_bytes(&self) -> usize {
        self.content_bytes
    }

    /// Remove the page from the search and return it.
    pub fn take_found(&mut self) -> Vec<Found> {
        std::mem::take(&mut self.found)
    }

    fn add_found(&mut self, mut found: Vec<Found>) {
        self.content_bytes += found.iter().map(|(_, config)| config.content.len()).sum::<usize>();
        self.found.append(&mut found);
    }

    /// Return the page, in the order of namespace, group and data id unless it was sorted.
    pub fn found(&self) -> &[Found] {
        &self.found
    }

    /// Sort the page. Equal configs keep their order. This may take long.
    pub fn sort(&mut self, order: Order, is_descending: bool) {
        let compare = |(a_key, a): &Found, (b_key, b): &Found| match order {
            Order::Name => a_key.name().cmp(b_key.name()),
            Order::Group => a_key.group().cmp(b_key.group()),
            Order::Type => a.kind.cmp(&b.kind),
            Order::Modified => a.modified_ms.cmp(&b.modified_ms),
            Order::User => a.create_user.cmp(&b.create_user),
        };
        self.found.sort_by(|a, b| if is_descending { compare(b, a) } else { compare(a, b) });
    }
}

impl Configs {
    /// Run the next slice of a search. Return true when the search is complete.
    ///
    /// Configs that change during the search may or may not be found. None is found twice.
    pub fn search(&self, search: &mut Search) -> bool {
        if search.filter.is_empty() { self.take_page(search) } else { self.scan(search) }
    }

    /// Build the page of a search without criteria. The total count is known, and skipped configs need not be filtered.
    fn take_page(&self, search: &mut Search) -> bool {
        if search.after.is_none() {
            search.total_count = search.namespace.as_ref().map_or(self.len(), |namespace| self.count_in(namespace));
        }
        if search.skip_count >= search.total_count || search.count == 0 {
            return true;
        }
        if search.skip_count > SEARCH_SKIP_COUNT {
            let last = self.remaining(search, SEARCH_SKIP_COUNT - 1).next().map(|(key, _)| key.clone());
            search.skip_count -= SEARCH_SKIP_COUNT;
            let is_over = last.is_none();
            search.after = last.or(search.after.take());
            return is_over;
        }
        let rest_count = search.count - search.found.len();
        let piece_count = rest_count.min(SEARCH_PIECE_BYTES / SEARCH_KEY_BYTES);
        let piece = self.remaining(search, search.skip_count).take(piece_count);
        let found: Vec<Found> = piece.map(|(key, config)| (key.clone(), Arc::clone(config))).collect();
        let is_last = found.len() < piece_count || piece_count == rest_count;
        search.skip_count = 0;
        search.after = found.last().map(|(key, _)| key.clone()).or(search.after.take());
        search.add_found(found);
        is_last
    }

    fn scan(&self, search: &mut Search) -> bool {
        let (mut found, mut after, mut partial) = (Vec::new(), None, search.partial.take());
        let (mut rest_bytes, mut total_count) = (SEARCH_PIECE_BYTES, search.total_count);
        let mut rest = self.remaining(search, 0);
        let mut batch = Vec::with_capacity(BATCH_COUNT);
        let is_done = 'piece: loop {
            batch.extend(rest.by_ref().take(BATCH_COUNT));
            let Some(&(last, _)) = batch.last() else { break true };
            rest_bytes = rest_bytes.saturating_sub(batch.len() * SEARCH_KEY_BYTES);
            search.filter.retain_by_attributes(&mut batch);
            for (key, config) in batch.drain(..) {
                let begun = partial.take().filter(|(of, _)| Arc::ptr_eq(of, config));
                let mut progress = begun.map_or_else(MatchProgress::default, |(_, progress)| progress);
                match search.filter.matches_content(config, &mut progress, &mut rest_bytes) {
                    None => {
                        partial = Some((Arc::clone(config), progress));
                        break 'piece false;
                    }
                    Some(true) => {
                        if total_count >= search.skip_count && total_count - search.skip_count < search.count {
                            found.push((key.clone(), Arc::clone(config)));
                        }
                        total_count += 1;
                    }
                    Some(false) => {}
                }
                after = Some(key);
            }
            after = Some(last);
            if rest_bytes == 0 {
                break false;
            }
        };
        let after = after.cloned();
        drop((rest, batch));
        (search.total_count, search.partial) = (total_count, partial);
        search.add_found(found);
        search.after = after.or(search.after.take());
        is_done
    }

    /// Return the configs that a search has not scanned yet, without the first `skip_count`.
    fn remaining<'a>(
        &'a self,
        search: &'a Search,
        skip_count: usize,
    ) -> impl Iterator<Item = (&'a ConfigKey, &'a Arc<StoredConfig>)> {
        let namespace = search.namespace.as_deref();
        let from = match (&search.after, namespace) {
            (Some(after), _) => Excluded(after.clone()),
            (None, Some(namespace)) => Included(ConfigKey::new((namespace, "", ""))),
            (None, None) => Unbounded,
        };
        // The smallest key after the namespace. Comparing the namespace of each key instead would wait for memory each
        // time.
        let to = namespace.map_or(Unbounded, |name| Excluded(ConfigKey::new((&format!("{name}\0"), "", ""))));
        let rest = self.order.range((from, to)).skip(skip_count);
        rest.filter_map(|(key, id)| Some((key, self.entries[*id].config.as_ref()?)))
    }
}

#[cfg(test)]
mod tests {
    use super::super::Config;
    use super::super::pattern::FIND_BYTES;
    use super::*;
    use bytes::Bytes;

    fn config(content: &str, app_name: &str, tags: &str, kind: &str) -> Config {
        let tags = (!tags.is_empty()).then(|| tags.into());
        let content = Bytes::copy_from_slice(content.as_bytes());
        Config { content, app_name: app_name.into(), tags, kind: kind.into(), ..Config::default() }
    }

    fn filled() -> Configs {
        let mut configs = Configs::new([7; 16]);
        for (key, of) in [
            (("a", "G", "one.yaml"), config("port: 80", "shop", "red,blue", "yaml")),
            (("a", "G", "two.json"), config("{\"port\": 81}", "bank", "red", "json")),
            (("a", "H", "one.yaml"), config("host: x", "shop", "", "yaml")),
            (("b", "G", "one.yaml"), config("port: 80", "shop", "red,blue", "yaml")),
            (("ab", "G", "other"), config("port: 80", "", "", "text")),
        ] {
            configs.put(key, of);
        }
        configs
    }

    fn names(search: &Search) -> Vec<String> {
        search.found().iter().map(|(key, _)| key.to_string()).collect()
    }

    fn all(configs: &Configs, namespace: Option<&str>, filter: Filter) -> Vec<String> {
        let mut search = Search::new(namespace, filter, 0, 100);
        while !configs.search(&mut search) {}
        assert_eq!(search.total_count(), search.found().len());
        names(&search)
    }

    #[test]
    fn search_returns_only_matches_of_all_criteria() {
        let configs = filled();
        let in_a = |filter| all(&configs, Some("a"), filter);
        let (one, two, other) = ("a@@G@@one.yaml", "a@@G@@two.json", "a@@H@@one.yaml");
        assert_eq!(in_a(Filter::default()), [one, two, other]);
        assert_eq!(in_a(Filter { data_id: Pattern::exact("one.yaml"), ..Filter::default() }), [one, other]);
        assert_eq!(in_a(Filter { data_id: Pattern::exact("one"), ..Filter::default() }), [] as [&str; 0]);
        assert_eq!(in_a(Filter { data_id: Pattern::wildcard("t*n"), ..Filter::default() }), [two]);
        assert_eq!(in_a(Filter { group: Pattern::wildcard("H*"), ..Filter::default() }), [other]);
        assert_eq!(in_a(Filter { application: Pattern::exact("shop"), ..Filter::default() }), [one, other]);
        assert_eq!(in_a(Filter { content: Pattern::contained("port"), ..Filter::default() }), [one, two]);
        assert_eq!(in_a(Filter { content: Pattern::contained("{*81}"), ..Filter::default() }), [two]);
        let tags = |like: &[&str]| like.iter().filter_map(|like| Pattern::wildcard(like)).collect();
        assert_eq!(in_a(Filter { tags: tags(&["blue", "green"]), ..Filter::default() }), [one]);
        assert_eq!(
            in_a(Filter { tags: tags(&["b*"]), ..Filter::default() }),
            [one],
            "patterns match single tags, not the list"
        );
        assert_eq!(in_a(Filter { tags: tags(&["*e*"]), ..Filter::default() }), [one, two]);
        assert_eq!(in_a(Filter { types: ["json".into(), "xml".into()].into(), ..Filter::default() }), [two]);
        let id = configs.get(("a", "H", "one.yaml")).unwrap().id();
        assert_eq!(in_a(Filter { ids: Some([id, 99].into()), ..Filter::default() }), [other]);
        let both = Filter { types: ["yaml".into()].into(), content: Pattern::contained("port"), ..Filter::default() };
        assert_eq!(all(&configs, None, both), [one, "b@@G@@one.yaml"]);
        assert_eq!(all(&configs, None, Filter::default()).len(), 5);
        assert_eq!(all(&configs, Some("none"), Filter::default()), [] as [&str; 0]);
    }

    #[test]
    fn page_is_sorted_and_equal_configs_keep_their_order() {
        let mut configs = filled();
        configs.describe(
            ("a", "G", "two.json"),
            None,
            None,
            super::super::Removal { stamped_ms: 9, ..Default::default() },
        );
        let sorted = |order, is_descending| {
            let mut search = Search::new(Some("a"), Filter::default(), 0, 100);
            assert!(configs.search(&mut search));
            search.sort(order, is_descending);
            names(&search)
        };
        let (one, two, other) = ("a@@G@@one.yaml", "a@@G@@two.json", "a@@H@@one.yaml");
        assert_eq!(sorted(Order::Name, false), [one, other, two]);
        assert_eq!(sorted(Order::Name, true), [two, one, other]);
        assert_eq!(sorted(Order::Group, true), [other, one, two]);
        assert_eq!(sorted(Order::Type, false), [two, one, other]);
        assert_eq!(sorted(Order::Modified, true), [two, one, other]);
        assert_eq!(sorted(Order::User, false), [one, two, other]);
    }

    #[test]
    fn search_counts_all_matches_on_each_page() {
        let configs = filled();
        for filter in [Filter::default, || Filter { data_id: Pattern::wildcard("*o*"), ..Filter::default() }] {
            let mut page = Search::new(Some("a"), filter(), 1, 1);
            assert!(configs.search(&mut page));
            assert_eq!((page.total_count(), names(&page)), (3, vec!["a@@G@@two.json".to_owned()]));
            for (skip_count, count) in [(3, 1), (usize::MAX, usize::MAX), (0, 0)] {
                let mut remaining = Search::new(Some("a"), filter(), skip_count, count);
                assert!(configs.search(&mut remaining));
                assert_eq!((remaining.total_count(), remaining.found().len()), (3, 0));
            }
        }
    }

    #[test]
    fn search_in_slices_finds_each_config_once() {
        let mut configs = Configs::new([7; 16]);
        let count = 2 * SEARCH_PIECE_BYTES / SEARCH_KEY_BYTES + 7;
        for number in 0..count {
            configs.put(("a", "G", &format!("{number:06}")), config("x", "", "", "text"));
        }
        configs.put(("b", "G", "0"), config("x", "", "", "text"));
        for filter in [Filter::default(), Filter { content: Pattern::contained("x"), ..Filter::default() }] {
            let mut search = Search::new(Some("a"), filter, 3, usize::MAX);
            let mut pieces_count = 1;
            while !configs.search(&mut search) {
                // Configs before the current position are not found.
                configs.put(("a", "G", "/"), config("x", "", "", "text"));
                pieces_count += 1;
            }
            configs.remove(("a", "G", "/"), super::super::Removal::default());
            assert_eq!(pieces_count, 3);
            assert_eq!((search.total_count(), search.found().len()), (count, count - 3));
            assert!(search.found().windows(2).all(|pair| pair[0].0 < pair[1].0));
            assert_eq!(search.found()[0].0.name(), "000003");
        }
    }

    #[test]
    fn search_slice_is_limited_within_one_content() {
        let mut configs = Configs::new([7; 16]);
        configs.put(("a", "G", "0"), config("ab", "", "", "text"));
        configs.put(("a", "G", "1"), config(&"a".repeat(10 * SEARCH_PIECE_BYTES), "", "", "text"));
        configs.put(("a", "G", "2"), config("b", "", "", "text"));
        let hostile = format!("*{}", "a*".repeat(5 * SEARCH_PIECE_BYTES / FIND_BYTES));
        for (pattern, at_least_count, names_found) in
            [("*a*b*", 10, vec!["0"]), ("*ab*", 10, vec!["0"]), ("b", 10, vec!["0", "2"]), (&hostile, 5, vec!["1"])]
        {
            let filter = Filter { content: Pattern::contained(pattern), ..Filter::default() };
            let mut search = Search::new(Some("a"), filter, 0, 100);
            let mut pieces_count = 1;
            while !configs.search(&mut search) {
                let seen_bytes = search.partial.as_ref().map(|(_, progress)| progress.at_bytes());
                assert!(
                    seen_bytes.is_none_or(|bytes| bytes <= pieces_count * SEARCH_PIECE_BYTES + 2),
                    "{seen_bytes:?}"
                );
                pieces_count += 1;
            }
            assert!((at_least_count..=at_least_count + 3).contains(&pieces_count), "{pieces_count} for {pattern:.20}");
            let found: Vec<_> = search.found().iter().map(|(key, _)| key.name()).collect();
            assert_eq!(found, names_found);
        }
    }

    #[test]
    fn search_restarts_a_content_that_was_replaced() {
        let mut configs = Configs::new([7; 16]);
        let long = |end: &str| config(&format!("a{}{end}", "x".repeat(3 * SEARCH_PIECE_BYTES)), "", "", "text");
        for (before, now, found_count) in [("b", "c", 0), ("c", "b", 1)] {
            configs.put(("a", "G", "1"), long(before));
            let filter = Filter { content: Pattern::contained("*a*b*"), ..Filter::default() };
            let mut search = Search::new(Some("a"), filter, 0, 100);
            assert!(!configs.search(&mut search) && !configs.search(&mut search));
            configs.put(("a", "G", "1"), long(now));
            while !configs.search(&mut search) {}
            assert_eq!(search.total_count(), found_count);
        }
    }
}
