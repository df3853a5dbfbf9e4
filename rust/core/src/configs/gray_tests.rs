//! Behavior of gray releases through the public API of the store.

use super::*;
use bytes::Bytes;
use proptest::prelude::*;

const KEY: KeyParts<'static> = ("public", "G", "a.yaml");
const OTHER: KeyParts<'static> = ("public", "G", "b.yaml");

fn configs() -> Configs {
    Configs::new([7; 16])
}

fn config(content: &str) -> Config {
    Config { content: Bytes::copy_from_slice(content.as_bytes()), ..Config::default() }
}

fn spec(name: &str, priority: u32, kind: &str, rule: &str) -> GraySpec {
    GraySpec { name: name.into(), priority, rule: Rule::parse(kind, rule).unwrap() }
}

fn release(configs: &mut Configs, content: &str, spec: GraySpec) -> Result<Md5, GrayRefused> {
    configs.publish_gray(GrayPublication { key: KEY, spec, config: config(content), cas_md5: "" })
}

fn at(ip: &str) -> ClientContext<'_> {
    ClientContext { ip, ..ClientContext::default() }
}

/// Return the content for a client, and the name of the release.
fn got(configs: &Configs, by_tag: bool, client: ClientContext<'_>) -> Option<(String, String)> {
    let selected = configs.config_for(KEY, by_tag, || client)?;
    let content = String::from_utf8_lossy(&selected.config.content).into_owned();
    Some((content, selected.gray.map_or(String::new(), |gray| gray.spec.name.to_string())))
}

fn filled() -> Configs {
    let mut configs = configs();
    configs.put(KEY, config("formal"));
    release(&mut configs, "percent", spec("percent", 0, "percent", "50")).unwrap();
    release(&mut configs, "label", spec("label", 1000, "label", "zone in (a, b)")).unwrap();
    release(&mut configs, "tag", spec("tag_t1", u32::MAX - 1, "tag", "t1")).unwrap();
    release(&mut configs, "beta", spec("beta", u32::MAX, "beta", "10.0.0.1, ::1")).unwrap();
    configs
}

fn encoded(configs: &Configs) -> Vec<u8> {
    let mut out = Vec::new();
    configs.encode(&mut out);
    out
}

/// Return an address that a 50 percent rule matches, and one that it does not.
fn halves() -> (String, String) {
    let all = || (0..100).map(|number| format!("10.1.0.{number}"));
    let half = Rule::parse("percent", "50").unwrap();
    let first = all().find(|ip| half.matches(KEY, &at(ip))).unwrap();
    (first, all().find(|ip| !half.matches(KEY, &at(ip))).unwrap())
}

#[test]
fn client_gets_the_matching_release_with_highest_priority() {
    let configs = filled();
    let labels = Arc::new(Labels::new([("app_zone", "b"), ("zone", "x")].into_iter()));
    let (inside, outside) = halves();
    let of_gray = |name: &str, release: &str| Some((name.to_owned(), release.to_owned()));
    let mut client = ClientContext { ip: "10.0.0.1", tag: Some("t1"), labels: Some(&labels) };
    assert_eq!(got(&configs, false, client), of_gray("beta", "beta"));
    client.ip = "0:0:0:0:0:0:0:1";
    assert_eq!(got(&configs, false, client), of_gray("beta", "beta"), "another spelling of the same address");
    client.ip = &inside;
    assert_eq!(got(&configs, false, client), of_gray("tag", "tag_t1"));
    client.tag = Some("t2");
    assert_eq!(got(&configs, false, client), of_gray("label", "label"));
    client.labels = None;
    assert_eq!(got(&configs, false, client), of_gray("percent", "percent"));
    client.ip = &outside;
    assert_eq!(got(&configs, false, client), of_gray("formal", ""));
    assert_eq!(got(&configs, true, client), None, "no release for the requested tag");
    assert_eq!(configs.md5_for(KEY, || client), Md5::of(b"formal").as_str());
    assert_eq!(configs.md5_of(KEY), Md5::of(b"formal").as_str());
}

#[test]
fn client_is_not_evaluated_without_gray_releases() {
    let mut configs = configs();
    configs.put(KEY, config("formal"));
    let selected = configs.config_for(KEY, false, || unreachable!()).unwrap();
    assert!(selected.gray.is_none());
    assert!(configs.config_for(KEY, true, || unreachable!()).is_none());
}

#[test]
fn gray_release_works_without_formal_version() {
    let mut configs = configs();
    release(&mut configs, "1", spec("beta", 9, "beta", "10.0.0.1")).unwrap();
    assert_eq!(got(&configs, false, at("10.0.0.1")).unwrap().0, "1");
    assert_eq!((got(&configs, false, at("10.0.0.2")), configs.len(), configs.gray_count()), (None, 0, 1));
    assert_eq!(configs.promote_gray(KEY, "beta", "", Removal::default()), Ok(Md5::of(b"1")));
    assert_eq!((got(&configs, false, at("10.0.0.2")).unwrap().0, configs.len()), ("1".to_owned(), 1));
}

#[test]
fn gray_release_is_replaced_and_removed_by_name() {
    let mut configs = filled();
    release(&mut configs, "beta 2", spec("beta", u32::MAX, "beta", "10.0.0.2")).unwrap();
    assert_eq!(configs.grays(KEY).len(), 4);
    assert_eq!(got(&configs, false, at("10.0.0.2")).unwrap().0, "beta 2");
    assert_ne!(got(&configs, false, at("10.0.0.1")).unwrap().0, "beta 2");
    assert!(configs.remove_gray(KEY, "beta", Removal::default()));
    assert!(!configs.remove_gray(KEY, "beta", Removal::default()));
    assert!(!configs.remove_gray(OTHER, "beta", Removal::default()));
    for name in ["percent", "label", "tag_t1"] {
        assert!(configs.remove_gray(KEY, name, Removal::default()));
    }
    assert_eq!(got(&configs, false, at("10.0.0.2")).unwrap().0, "formal");
    configs.remove(KEY, Removal::default());
    configs.trim_history(u64::MAX, 0, 0, 100);
    assert_eq!(configs.entries.len(), 0, "all entries are removed");
}

#[test]
fn gray_release_stays_if_formal_version_is_removed() {
    let mut configs = filled();
    configs.remove(KEY, Removal::default());
    configs.trim_history(u64::MAX, 0, 0, 100);
    assert_eq!(got(&configs, false, at("10.0.0.1")).unwrap().0, "beta");
}

#[test]
fn promotion_replaces_only_the_content() {
    let mut configs = configs();
    configs.put(KEY, Config { description: Some("d".into()), kind: "json".into(), ..config("1") });
    let publication = GrayPublication {
        key: KEY,
        spec: spec("beta", 9, "beta", "10.0.0.1"),
        config: Config { kind: "yaml".into(), encrypted_data_key: "k".into(), ..config("2") },
        cas_md5: "",
    };
    configs.publish_gray(publication).unwrap();
    let promote = |configs: &mut Configs, name: &str, md5: &str| {
        let by = Removal { source_user: Some("bob".into()), source_ip: None, stamped_ms: 8 };
        configs.promote_gray(KEY, name, md5, by)
    };
    assert_eq!(promote(&mut configs, "other", ""), Err(GrayRefused::Absent("other".to_owned())));
    assert_eq!(promote(&mut configs, "beta", Md5::of(b"1").as_str()), Err(GrayRefused::Md5Mismatch));
    assert_eq!(got(&configs, false, at("10.0.0.9")).unwrap().0, "1", "a rejected promotion changes nothing");
    assert_eq!(promote(&mut configs, "beta", Md5::of(b"2").as_str()), Ok(Md5::of(b"2")));
    let formal = configs.get(KEY).unwrap();
    assert_eq!((&formal.content[..], &*formal.kind, &*formal.encrypted_data_key), (&b"2"[..], "yaml", "k"));
    assert_eq!((formal.description.as_deref(), formal.create_user.as_deref()), (Some("d"), Some("bob")));
    assert!(configs.grays(KEY).is_empty());
    let events: Vec<_> = configs
        .history(KEY)
        .iter()
        .map(|event| (event.operation(), event.gray.is_some(), event.stamped_ms()))
        .collect();
    assert_eq!(events[2..], [("U", false, 8), ("D", true, 8)]);
}

#[test]
fn gray_publication_checks_md5_and_limit() {
    let mut configs = filled();
    let mut publish = |cas_md5: &str, name: &str| {
        let spec = spec(name, 5, "tag", "t9");
        configs.publish_gray(GrayPublication { key: KEY, spec, config: config("new"), cas_md5 })
    };
    assert_eq!(publish(Md5::of(b"formal").as_str(), "beta"), Err(GrayRefused::Md5Mismatch));
    assert_eq!(publish(Md5::of(b"beta").as_str(), "beta"), Ok(Md5::of(b"new")));
    for number in 4..crate::limits::GRAYS_PER_CONFIG_COUNT_MAX {
        assert!(publish("ignored", &format!("n{number}")).is_ok());
    }
    assert_eq!(publish("", "one more"), Err(GrayRefused::TooMany));
    assert!(publish("", "n4").is_ok(), "an existing release can be replaced");
}

#[test]
fn gray_event_is_recorded_but_not_rolled_back() {
    let mut configs = filled();
    release(&mut configs, "beta", spec("beta", u32::MAX, "beta", "10.0.0.1, ::1")).unwrap();
    assert_eq!(configs.history(KEY).len(), 5, "an identical publication is not recorded");
    release(&mut configs, "beta", spec("beta", u32::MAX, "beta", "10.0.0.2")).unwrap();
    let last = configs.history(KEY).back().unwrap();
    assert_eq!((last.operation(), &*last.gray.as_ref().unwrap().name), ("U", "beta"));
    assert_eq!(last.gray.as_ref().unwrap().rule.text(), "10.0.0.2");
    let id = last.id;
    assert_eq!(configs.roll_back(KEY, id, Removal::default()), Err(RollbackRefused::Gray(id)));
}

#[test]
fn listener_is_outdated_only_if_its_version_changed() {
    let mut configs = configs();
    configs.put(KEY, config("formal"));
    let md5 = Md5::of(b"formal");
    for (connection, ip) in [(1, "10.0.0.1"), (2, "10.0.0.2"), (3, "10.0.0.3")] {
        assert!(!configs.listen(connection, &at(ip), KEY, "", md5.as_str()));
    }
    let outdated = |configs: &Configs| {
        let mut connections: Vec<_> = configs.outdated_listeners(KEY).map(|(connection, _)| connection).collect();
        connections.sort_unstable();
        connections
    };
    release(&mut configs, "beta", spec("beta", 9, "beta", "10.0.0.1,10.0.0.2")).unwrap();
    assert_eq!(outdated(&configs), [1, 2]);
    assert!(!configs.listen(1, &at("10.0.0.1"), KEY, "", Md5::of(b"beta").as_str()));
    configs.notified(2, KEY);
    configs.put(KEY, config("formal 2"));
    assert_eq!(outdated(&configs), [2, 3], "the second was notified, so its version is unknown");
    configs.promote_gray(KEY, "beta", "", Removal::default()).unwrap();
    assert_eq!(outdated(&configs), [2, 3]);
    assert!(!configs.listen(2, &at("10.0.0.2"), KEY, "", Md5::of(b"beta").as_str()));
    assert_eq!(outdated(&configs), [3]);
}

#[test]
fn delivery_shows_the_version_and_the_release_of_each_listener() {
    let mut configs = configs();
    configs.put(KEY, config("formal"));
    release(&mut configs, "beta", spec("beta", 9, "beta", "10.0.0.1")).unwrap();
    let (formal, beta) = (Md5::of(b"formal"), Md5::of(b"beta"));
    for ip in 1..=2 {
        configs.listen(ip, &at(&format!("10.0.0.{ip}")), KEY, "", formal.as_str());
    }
    let planned = Rule::parse("beta", "10.0.0.2").unwrap();
    let found: Vec<_> = configs.deliveries(KEY, Some(&planned)).collect();
    let of =
        |current_md5, gray_name, is_selected| Delivery { md5: formal.as_str(), current_md5, gray_name, is_selected };
    assert_eq!(found, [(2, of(formal.as_str(), None, true)), (1, of(beta.as_str(), Some("beta"), false))]);
}

#[test]
fn listener_uses_the_tag_of_its_last_request() {
    let mut configs = filled();
    let (_, outside) = halves();
    let mut client = at(&outside);
    assert!(!configs.listen(1, &client, KEY, "", Md5::of(b"formal").as_str()));
    client.tag = Some("t1");
    assert!(configs.listen(1, &client, KEY, "", Md5::of(b"formal").as_str()));
    assert!(!configs.listen(1, &client, KEY, "", Md5::of(b"tag").as_str()));
    configs.remove_gray(KEY, "tag_t1", Removal::default());
    assert_eq!(configs.outdated_listeners(KEY).count(), 1);
}

#[test]
fn snapshot_restores_gray_releases_and_their_history() {
    let mut configs = filled();
    configs.put(OTHER, config("other"));
    configs.remove(KEY, Removal::default());
    configs.remove_gray(KEY, "tag_t1", Removal::default());
    let bytes = encoded(&configs);
    assert_eq!(bytes.len(), configs.freeze().measure().0.bytes);
    let mut to = self::configs();
    to.put(KEY, config("stale"));
    to.restore(&bytes).unwrap();
    assert_eq!(encoded(&to), bytes);
    assert_eq!((to.grays(KEY), to.history(KEY)), (configs.grays(KEY), configs.history(KEY)));
    assert_eq!((configs.gray_count(), to.gray_count()), (3, 3));
    assert!(to.grays(OTHER).is_empty());
    for length in 0..bytes.len() {
        to.restore(&bytes[..length]).unwrap_err();
    }
    assert_eq!(encoded(&to), bytes);
}

#[test]
fn restoration_returns_changed_gray_releases() {
    let before = filled();
    let mut after = filled();
    let restored = |to: &mut Configs, from: &Configs| {
        let bytes = encoded(from);
        to.replace(DecodedConfigs::decode(bytes.len(), &mut &bytes[..]).unwrap()).changed.len()
    };
    assert_eq!(restored(&mut after, &before), 0);
    after.remove_gray(KEY, "label", Removal::default());
    assert_eq!(restored(&mut after, &before), 1);
}

fn rules() -> impl Strategy<Value = (String, String)> {
    let addresses = prop::collection::vec(0u8..6, 1..4).prop_map(|ends| {
        let texts: Vec<_> = ends.iter().map(|end| format!("10.0.0.{end}")).collect();
        ("beta".to_owned(), texts.join(","))
    });
    let tag = "t[0-3]".prop_map(|tag| ("tag".to_owned(), tag));
    let label = "(!?z|z(=|!=)[ab]|z (not)?in \\([ab](,[ab])?\\))".prop_map(|text| ("label".to_owned(), text));
    let percent = (0u16..=100).prop_map(|percent| ("percent".to_owned(), percent.to_string()));
    prop_oneof![addresses, tag, label, percent]
}

proptest! {
    /// The same releases, published in any order and with or without a snapshot, give every client the same version:
    /// the first matching release by priority and name, or the formal version.
    #[test]
    fn selected_version_does_not_depend_on_publication_order(
        releases in prop::collection::btree_map("[a-e]", (0u32..3, rules()), 0..6),
        order in any::<prop::sample::Index>(),
        has_formal in any::<bool>(),
        end in 0u8..6, tag in prop::option::of("t[0-3]"), zone in prop::option::of("[ab]"),
    ) {
        let spec_of = |name: &str, (priority, (kind, rule)): &(u32, (String, String))| spec(name, *priority, kind, rule);
        let mut names: Vec<&String> = releases.keys().collect();
        let mut stores = [configs(), configs()];
        for store in &mut stores {
            if has_formal {
                store.put(KEY, config("formal"));
            }
            for name in &names {
                release(store, name, spec_of(name, &releases[*name])).unwrap();
            }
            let turn = order.index(names.len().max(1));
            names.rotate_left(turn);
        }
        let mut restored = configs();
        restored.restore(&encoded(&stores[1])).unwrap();
        let ip = format!("10.0.0.{end}");
        let labels = Arc::new(Labels::new(zone.iter().map(|zone| ("z", zone.as_str()))));
        let client = ClientContext { ip: &ip, tag: tag.as_deref(), labels: Some(&labels) };
        let mut taking: Vec<_> =
            releases.iter().filter(|(name, given)| spec_of(name, given).rule.matches(KEY, &client)).collect();
        taking.sort_by_key(|(name, (priority, _))| (std::cmp::Reverse(*priority), *name));
        let formal = has_formal.then(|| ("formal".to_owned(), String::new()));
        let expected = taking.first().map(|(name, _)| ((*name).clone(), (*name).clone())).or(formal);
        for store in stores.iter().chain([&restored]) {
            prop_assert_eq!(got(store, false, client), expected.clone());
            let md5 = expected.as_ref().map_or(String::new(), |(content, _)| Md5::of(content.as_bytes()).as_str().to_owned());
            prop_assert_eq!(store.md5_for(KEY, || client), md5);
        }
    }

    #[test]
    fn higher_percentage_keeps_all_matching_clients(
        ip in "[0-9a-f.:]{1,15}", from in 0u16..=100, by in 0u16..=100, name in "[a-z]{1,8}"
    ) {
        let key = ("public", "G", name.as_str());
        let matches = |percent: u16| Rule::parse("percent", &percent.to_string()).unwrap().matches(key, &at(&ip));
        prop_assert!(!matches(0) && matches(100));
        prop_assert!(!matches(from) || matches((from + by).min(100)));
        prop_assert_eq!(matches(from), matches(from));
    }

    #[test]
    fn random_rule_text_is_parsed_or_rejected(kind in "(beta|tag|label|percent|x)", text in "[ab!=,() 0-9.:in]{0,20}|.{0,20}") {
        if let Ok(rule) = Rule::parse(&kind, &text) {
            prop_assert_eq!((rule.kind(), rule.text()), (kind.as_str(), text.trim()));
            prop_assert_eq!(Rule::parse(&kind, rule.text()), Ok(rule));
        }
    }
}

#[test]
fn previous_event_belongs_to_the_same_version() {
    let mut configs = filled();
    configs.put(KEY, config("second"));
    release(&mut configs, "beta 2", spec("beta", u32::MAX, "beta", "10.0.0.1")).unwrap();
    let before = |id| configs.event_before(KEY, id).map(|event| event.id);
    assert_eq!([before(1), before(6)], [Some(6), Some(1)], "1 is also the id of the config");
    assert_eq!([before(7), before(5)], [Some(5), None]);
}

#[test]
fn readers_are_noted_only_for_watched_releases() {
    let mut configs = filled();
    let read = |configs: &Configs, ip, id| assert!(configs.read_config(KEY, false, id, || at(ip)).is_some());
    read(&configs, "10.0.0.1", "too early");
    assert_eq!(configs.take_readers("beta", &[KEY]), [vec![]]);
    for (ip, id) in [("10.0.0.1", "c1"), ("10.0.0.1", "c1"), ("::1", ""), ("10.0.0.2", "another version")] {
        read(&configs, ip, id);
    }
    let readers = vec![("10.0.0.1".to_owned(), "c1".to_owned()), ("::1".to_owned(), String::new())];
    assert_eq!(configs.take_readers("beta", &[OTHER, KEY]), [vec![], readers]);
    assert!(configs.take_readers("beta", &[]).is_empty());
    read(&configs, "10.0.0.1", "too late");
    assert_eq!(configs.take_readers("beta", &[KEY]), [vec![]]);
}
