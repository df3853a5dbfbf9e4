//! Invariants that every step of the simulation must preserve. Without any one of the rules, the simulation must fail.

use super::super::rules::{self, Rule};
use super::simulation::{IDS, KEYS, Step, run_steps, step};
use super::*;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngAlgorithm, TestError, TestRng, TestRunner};
use std::collections::BTreeMap;

/// Epoch, node id, incarnation, revision.
type Version = (u32, Box<str>, u64, u64);

/// The versions of all records of a node, by service and publisher. The owner is part of the key for connections only.
pub(super) type Versions = BTreeMap<(usize, String, Option<(Box<str>, u64)>), Version>;

pub(super) fn versions(registry: &Registry) -> Versions {
    let of_key = |(at, key)| registry.distro_publishers(key).into_iter().map(move |view| (at, view));
    let all = KEYS.into_iter().enumerate().flat_map(of_key);
    let named = all.map(|(at, view)| {
        let is_address = matches!(view.publisher, PublisherName::Address(..));
        let owner = (!is_address).then(|| (view.node_id.clone(), view.incarnation));
        ((at, format!("{:?}", view.publisher), owner), (view.epoch, view.node_id, view.incarnation, view.revision))
    });
    named.collect()
}

/// Return a description of the invariant that a step violated.
pub(super) fn find_violation(
    before: &[Versions; 3],
    after: &[Versions; 3],
    step: &Step,
    incarnations: [u64; 3],
) -> Option<String> {
    let nodes = || before.iter().zip(after);
    for (before, after) in nodes() {
        let mut both = before.iter().filter_map(|(key, version)| Some((key, version, after.get(key)?)));
        if let Some((key, before, after)) = both.find(|(_, before, after)| after < before) {
            return Some(format!("the version of {key:?} decreased from {before:?} to {after:?}"));
        }
    }
    match step {
        Step::Deliver(_, node) => {
            let own = |versions: &Versions| -> Versions {
                let is_own = |owner: &Option<(Box<str>, u64)>| {
                    owner
                        .as_ref()
                        .is_some_and(|(id, incarnation)| (&**id, *incarnation) == (IDS[*node], incarnations[*node]))
                };
                versions
                    .iter()
                    .filter(|((_, _, owner), _)| is_own(owner))
                    .map(|(k, v)| (k.clone(), v.clone()))
                    .collect()
            };
            let (before, after) = (own(&before[*node]), own(&after[*node]));
            (before != after)
                .then(|| format!("other nodes changed the records of {}: {before:?} {after:?}", IDS[*node]))
        }
        Step::Expire(node) => {
            let removed = before[*node].iter().filter(|(key, _)| !after[*node].contains_key(*key));
            let mut others = removed
                .filter(|(_, (_, id, incarnation, _))| (&**id, *incarnation) != (IDS[*node], incarnations[*node]));
            others.next().map(|(key, version)| format!("{} removed {key:?} of another owner: {version:?}", IDS[*node]))
        }
        _ => None,
    }
}

/// Run the simulation `cases` times with a fixed seed. Return the message of the first failure.
fn first_failure(cases: u32) -> Option<String> {
    let config = Config { cases, max_shrink_iters: 0, failure_persistence: None, ..Config::default() };
    let mut runner = TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha));
    match runner.run(&prop::collection::vec(step(), 1..80), run_steps) {
        Ok(()) => None,
        Err(TestError::Fail(reason, _) | TestError::Abort(reason)) => Some(reason.to_string()),
    }
}

#[test]
fn mutants_without_any_one_rule_are_detected() {
    assert_eq!(first_failure(1_000), None);
    for (rule, complaint) in [
        (Rule::NewerVersionWins, "decreased from"),
        (Rule::EpochComparesFirst, "decreased from"),
        (Rule::TakeoverRaisesEpoch, "decreased from"),
        (Rule::OwnRecordsAreProtected, "other nodes changed"),
        (Rule::OnlyOwnerExpires, "of another owner"),
    ] {
        let failure = rules::with_rule_disabled(rule, || first_failure(5_000));
        let failure = failure.unwrap_or_else(|| panic!("the simulation does not need {rule:?}"));
        // A disabled rule may also prevent the nodes from agreeing in the end.
        assert!([complaint, "no agreement"].iter().any(|part| failure.contains(part)), "{rule:?}: {failure}");
    }
}
