//! Comparing and repairing the records of two nodes, and loading all records.

use super::*;

const A: (&str, u64) = ("a", 1);

fn filled(count: u64) -> Registry {
    let mut a = node("a");
    for number in 0..count {
        let key = ("public", "DEFAULT_GROUP", &*format!("service-{}", number / 10));
        let ip = format!("10.{}.{}.{}", number >> 16, number >> 8 & 255, number & 255);
        let metadata = [("version", "1.0.0"), ("preserved.register.source", "SPRING_CLOUD")].into_iter().collect();
        let given = Instance { metadata, ..instance(&ip, 8080) };
        let publisher =
            if number % 10 == 0 { Publisher::address(&ip, 8080, true) } else { Publisher::Connection(number) };
        a.publish(&publisher, key, vec![given], NOW_MS).unwrap();
    }
    a
}

/// Copy all records in pages of about `bytes_max` bytes. Return the number of pages.
fn load(from: &Registry, to: &mut Registry, bytes_max: usize) -> usize {
    let (mut cursor, mut pages) = (Vec::new(), 0);
    loop {
        let (batch, next) = from.distro_load(&cursor, bytes_max).unwrap();
        assert!(batch.len() < bytes_max + 1_000);
        to.distro_apply(&batch, NOW_MS).unwrap();
        pages += 1;
        if next.is_empty() {
            return pages;
        }
        cursor = next;
    }
}

#[test]
fn starting_node_loads_all_records_in_pages() {
    let a = filled(2_000);
    let mut b = node("b");
    register(&mut b, 1, "10.9.9.9", NOW_MS);
    assert!(load(&a, &mut b, 10_000) > 20);
    assert_eq!(owner_totals(&b, A), owner_totals(&a, A));
    // Load the records of all owners from b. Loading them twice changes nothing.
    let mut c = node("c");
    load(&b, &mut c, 50_000);
    assert_eq!(all_owner_totals(&c), all_owner_totals(&b));
    let (all, _) = b.distro_load(b"", ALL).unwrap();
    let again = c.distro_apply(&all, NOW_MS).unwrap();
    assert_eq!((again.applied, again.older, again.ours.len()), (0, 2_001, 0));
    assert_eq!(node("d").distro_load(b"", 1), Ok((b"NPB\x01\0\0\0\0\0\0\0\0".to_vec(), Vec::new())));
    for cursor in [&b"x"[..], b"12345"] {
        assert_eq!(a.distro_load(cursor, 1), Err(DistroError::Cursor(cursor.len())));
    }
    assert!(a.distro_load(&u32::MAX.to_le_bytes(), 1).unwrap().1.is_empty());
}

#[test]
fn repair_traffic_is_proportional_to_the_difference() {
    let mut a = filled(20_000);
    let mut b = node("b");
    load(&a, &mut b, 1_000_000);
    a.distro_take_changes(ALL);
    assert_eq!(repair(&mut a, A, &mut b, NOW_MS), 64 * 16 + 16 + 8 + 12, "only the digests below the root");
    // Ten changes that b does not receive: new, changed and removed records.
    let service = ("public", "DEFAULT_GROUP", "service-7");
    for number in 71..74 {
        a.drop_publisher(&Publisher::Connection(number), NOW_MS);
    }
    for number in 74..78 {
        a.publish(&Publisher::Connection(number), service, vec![instance("10.8.8.8", 1)], NOW_MS).unwrap();
    }
    for number in 0..3 {
        a.publish(&Publisher::Connection(number + 1_000_000), service, vec![instance("h", 1)], NOW_MS).unwrap();
    }
    assert_ne!(owner_totals(&b, A), owner_totals(&a, A));
    let bytes = repair(&mut a, A, &mut b, NOW_MS);
    assert_eq!(owner_totals(&b, A), owner_totals(&a, A));
    assert_eq!(b.service_digest(service), a.service_digest(service));
    assert!(bytes < 20_000, "{bytes}");
}

#[test]
fn only_missing_or_older_records_are_requested() {
    let (mut a, mut b) = (node("a"), node("b"));
    let leaves: Vec<usize> = (0..4096).collect();
    for number in 0..4 {
        register(&mut a, number, &format!("10.0.0.{number}"), NOW_MS);
    }
    replicate(&mut a, &mut b, NOW_MS);
    let same = a.distro_versions(A, &leaves).unwrap();
    let found = b.distro_differences(A, &leaves, &same).unwrap();
    assert_eq!((found.wanted_count, found.surplus), (0, 0));
    register(&mut a, 0, "10.0.1.0", NOW_MS);
    register(&mut a, 7, "10.0.0.7", NOW_MS);
    a.drop_publisher(&Publisher::Connection(1), NOW_MS);
    let theirs = a.distro_versions(A, &leaves).unwrap();
    let found = b.distro_differences(A, &leaves, &theirs).unwrap();
    assert_eq!((found.wanted_count, found.surplus), (2, 1));
    // Records that are newer here than the compared versions are not requested.
    replicate(&mut a, &mut b, NOW_MS);
    let found = b.distro_differences(A, &leaves, &same).unwrap();
    assert_eq!((found.wanted_count, found.surplus), (1, 1), "one was removed and one was added since");
    let again = a.distro_records(A, &found.wanted).unwrap();
    let expected = Applied { older: 1, ..Applied::default() };
    assert_eq!(
        b.distro_apply(&again, NOW_MS),
        Ok(expected),
        "the owner no longer has the first record and sends the second one again"
    );
    assert_eq!(
        b.distro_drop_surplus(A, &leaves, &same, NOW_MS).unwrap(),
        0,
        "it is newer than the versions from the owner"
    );
    // For an unknown owner, all records are requested.
    let found = node("c").distro_differences(A, &leaves, &theirs).unwrap();
    assert_eq!((found.wanted_count, found.surplus), (4, 0));
    assert_eq!(node("c").distro_digests(A, None).unwrap(), vec![0; 1024]);
}

#[test]
fn dropped_surplus_is_not_restored_by_a_late_message() {
    let (mut a, mut b) = (node("a"), node("b"));
    let leaves: Vec<usize> = (0..4096).collect();
    register(&mut a, 1, "10.0.0.1", NOW_MS);
    register_address(&mut a, "10.0.0.2", NOW_MS);
    let registration = changes(&mut a);
    b.distro_apply(&registration, NOW_MS).unwrap();
    a.drop_publisher(&Publisher::Connection(1), NOW_MS);
    a.withdraw(&Publisher::address("10.0.0.2", 80, true), KEY, NOW_MS);
    a.distro_take_changes(ALL);
    let theirs = a.distro_versions(A, &leaves).unwrap();
    assert_eq!(
        b.distro_drop_surplus(A, &leaves[..1], &theirs, NOW_MS).unwrap(),
        0,
        "only the given leaves are compared"
    );
    assert_eq!(b.distro_drop_surplus(A, &leaves, &theirs, NOW_MS).unwrap(), 2);
    assert!(listed_ips(&mut b).is_empty());
    assert_eq!(b.distro_apply(&registration, NOW_MS).unwrap().applied, 0);
    register(&mut a, 1, "10.0.0.1", NOW_MS);
    assert_eq!(replicate(&mut a, &mut b, NOW_MS).applied, 1);
    // A node never drops its own records.
    assert_eq!(a.distro_drop_surplus(A, &leaves, &theirs, NOW_MS).unwrap(), 0);
    assert_eq!(listed_ips(&mut a), ["10.0.0.1"]);
}

#[test]
fn digest_repair_informs_the_previous_owner_of_a_takeover() {
    let (mut a, mut b) = (node("a"), node("b"));
    register_address(&mut a, "10.0.0.1", NOW_MS);
    register_address(&mut a, "10.0.0.2", NOW_MS);
    replicate(&mut a, &mut b, NOW_MS);
    b.beat("10.0.0.1", 80, KEY, NOW_MS);
    b.withdraw(&Publisher::address("10.0.0.2", 80, true), KEY, NOW_MS);
    assert!(b.distro_take_changes(ALL).is_some(), "the changes are lost");
    assert_ne!(owner_totals(&b, A), owner_totals(&a, A));
    repair(&mut a, A, &mut b, NOW_MS);
    assert_eq!(all_owner_totals(&a), all_owner_totals(&b));
    assert_eq!(owner_totals(&a, ("b", 1)).0, 1);
    assert_eq!(listed_ips(&mut a), ["10.0.0.1"]);
}

#[test]
fn unknown_tree_nodes_are_rejected() {
    let mut a = node("a");
    assert_eq!(a.distro_digests(A, Some(64)), Err(DistroError::NoSuchPlace(64)));
    assert_eq!(a.distro_digests(A, Some(63)).unwrap().len(), 1024);
    assert_eq!(a.distro_versions(A, &[4096]), Err(DistroError::NoSuchPlace(4096)));
    let none = a.distro_versions(A, &[]).unwrap();
    assert_eq!(a.distro_differences(A, &[4096], &none), Err(DistroError::NoSuchPlace(4096)));
    assert_eq!(a.distro_drop_surplus(A, &[4096], &none, NOW_MS), Err(DistroError::NoSuchPlace(4096)));
}

#[test]
fn address_taken_over_by_another_node_is_not_surplus() {
    // b communicates with a only, and a knows the changes of c.
    let (mut a, mut b, mut c) = (node("a"), node("b"), node("c"));
    for ip in ["10.0.0.1", "10.0.0.2"] {
        register_address(&mut a, ip, NOW_MS);
    }
    let all = changes(&mut a);
    b.distro_apply(&all, NOW_MS).unwrap();
    c.distro_apply(&all, NOW_MS).unwrap();
    c.beat("10.0.0.1", 80, KEY, NOW_MS);
    c.withdraw(&Publisher::address("10.0.0.2", 80, true), KEY, NOW_MS);
    replicate(&mut c, &mut a, NOW_MS);
    let leaves: Vec<usize> = (0..4096).collect();
    let theirs = a.distro_versions(A, &leaves).unwrap();
    let found = b.distro_differences(A, &leaves, &theirs).unwrap();
    assert_eq!((found.wanted_count, found.surplus), (0, 2));
    let records = a.distro_records(A, &found.wanted).unwrap();
    assert_eq!(b.distro_apply(&records, NOW_MS).unwrap().applied, 2);
    assert_eq!(b.distro_drop_surplus(A, &leaves, &theirs, NOW_MS).unwrap(), 0);
    assert_eq!(listed_ips(&mut b), ["10.0.0.1"]);
    assert_eq!(all_owner_totals(&a), all_owner_totals(&b));
}
