//! The rules that make all copies of a record agree. A test disables one rule at a time and checks that the simulation
//! then fails. Outside of tests the rules cannot be disabled.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Rule {
    /// A received version is applied only if it is newer than the local one.
    NewerVersionWins,
    /// The epoch is compared first.
    EpochComparesFirst,
    /// A node that takes over an address increases its epoch.
    TakeoverRaisesEpoch,
    /// Other nodes cannot change the records of this incarnation.
    OwnRecordsAreProtected,
    /// Only the owner of an address removes it for missing heartbeats.
    OnlyOwnerExpires,
}

/// Return whether a rule is enforced. Outside of tests this is a constant.
#[cfg(not(test))]
pub(super) const fn is_enforced(_rule: Rule) -> bool {
    true
}

#[cfg(test)]
pub(super) use disabled::{is_enforced, with_rule_disabled};

#[cfg(test)]
mod disabled {
    use super::Rule;
    use std::cell::Cell;

    thread_local! {
        static DISABLED: Cell<Option<Rule>> = const { Cell::new(None) };
    }

    pub(in super::super) fn is_enforced(rule: Rule) -> bool {
        DISABLED.get() != Some(rule)
    }

    /// Call `run` with one rule disabled. `run` must not panic.
    pub(in super::super) fn with_rule_disabled<T>(rule: Rule, run: impl FnOnce() -> T) -> T {
        DISABLED.set(Some(rule));
        let result = run();
        DISABLED.set(None);
        result
    }
}
