//! Permissions: grants, and whether one of them covers a request (protocol/semantics.md section 6). Python manages the
//! grants; only this module evaluates them.

pub(super) mod access;
pub(super) mod decisions;
mod first_uses;
mod keepers;
pub(super) mod networks;
pub(super) mod origins;
pub(super) mod refusals;
mod standing;
mod withheld;

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::configs::Pattern;
use crate::registry::KeyParts;
use crate::serve::routing::input::DEFAULT_NAMESPACE;
use networks::Networks;

/// Wildcard for any text within a part of a pattern.
pub const ANY: &str = "*";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    Read,
    Write,
    /// Read a config with its secrets hidden. Only endpoints in Python ask for it. Reading includes it.
    View,
    /// Refer to a named secret. No other action includes it.
    Use,
    /// Change a protected namespace without a review. No other action includes it, and it includes none.
    Override,
}

impl Action {
    /// Return the letter used in grants.
    pub fn letter(self) -> &'static str {
        match self {
            Action::Read => "r",
            Action::Write => "w",
            Action::View => "v",
            Action::Use => "u",
            Action::Override => "o",
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Kind {
    Config,
    Naming,
    /// A named value. Only endpoints in Python ask for it.
    Value,
}

impl Kind {
    pub const ALL: [Kind; 3] = [Kind::Config, Kind::Naming, Kind::Value];

    pub fn name(self) -> &'static str {
        match self {
            Kind::Config => "config",
            Kind::Naming => "naming",
            Kind::Value => "value",
        }
    }
}

/// Resource of a request. `*` in group or name means all groups or names: only a pattern that matches every text
/// matches it.
#[derive(Debug, Clone, Copy)]
pub struct Resource<'a> {
    pub kind: Kind,
    /// Namespace, group and name.
    pub key: KeyParts<'a>,
}

impl fmt::Display for Resource<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (namespace, group, name) = self.key;
        write!(out, "{namespace}:{group}:{}/{name}", self.kind.name())
    }
}

/// Reason for rejecting a grant.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum GrantError {
    #[error("action '{0}' is none of r, w and rw, nor v (view with hidden secrets), u (use secrets) or o (override)")]
    Action(String),
    #[error(
        "resource '{0}' is not namespace:group:type/name, with config, naming or value as type and * for any text, as in dev:*:* or *:*"
    )]
    Resource(String),
    #[error("the action o covers whole namespaces, and resource '{0}' is only a part: write it as prod:*:*")]
    Partial(String),
}

/// Permission for an action on all resources that match a pattern.
#[derive(Debug)]
pub struct Grant {
    reads: bool,
    writes: bool,
    /// An action that only this grant allows.
    special: Option<Action>,
    /// `None` means all.
    kind: Option<Kind>,
    /// Patterns of namespace, group and name; `None` means any.
    parts: [Option<Pattern>; 3],
}

impl Grant {
    /// Parse a grant. `action` is r, w, rw, v, u or o. `resource` is `namespace:group:type/name`; `*` is any text.
    ///
    /// # Errors
    /// The error names the invalid argument.
    pub fn read(action: &str, resource: &str) -> Result<Self, GrantError> {
        if !matches!(action, "r" | "w" | "rw" | "v" | "u" | "o") {
            return Err(GrantError::Action(action.to_owned()));
        }
        let refused = || GrantError::Resource(resource.to_owned());
        // A `*` at the end also stands for all missing parts: `*:*` means everything.
        let missing_count =
            if resource.ends_with(ANY) { 2usize.saturating_sub(resource.matches(':').count()) } else { 0 };
        let whole = format!("{resource}{}", ":*".repeat(missing_count));
        let (namespace, rest) = whole.split_once(':').ok_or_else(refused)?;
        // Groups and names may contain colons. The group ends before the first valid `type/name`.
        let ends = rest.match_indices(':').map(|(at, _)| (&rest[..at], &rest[at + 1..]));
        let (group, (kind, name)) =
            ends.filter_map(|(group, rest)| Some((group, read_name(rest)?))).next().ok_or_else(refused)?;
        if group.is_empty() || name.is_empty() {
            return Err(refused());
        }
        if action == "o" && (group, kind, name) != (ANY, None, ANY) {
            return Err(GrantError::Partial(resource.to_owned()));
        }
        let namespace = if namespace.is_empty() { DEFAULT_NAMESPACE } else { namespace };
        let parts = [namespace, group, name].map(Pattern::wildcard);
        let special = [Action::View, Action::Use, Action::Override].into_iter().find(|each| each.letter() == action);
        Ok(Self { reads: action.contains('r'), writes: action.contains('w'), special, kind, parts })
    }

    fn allows(&self, action: Action, kind: Kind) -> bool {
        let is_allowed = match action {
            Action::Read => self.reads,
            Action::Write => self.writes,
            Action::View => self.reads || (self.special == Some(action) && kind != Kind::Naming),
            Action::Use | Action::Override => self.special == Some(action),
        };
        is_allowed && self.kind.is_none_or(|own| own == kind)
    }

    fn covers(&self, action: Action, resource: &Resource<'_>) -> bool {
        let (namespace, group, name) = resource.key;
        self.allows(action, resource.kind)
            && self
                .parts
                .iter()
                .zip([namespace, group, name])
                .all(|(pattern, text)| pattern.as_ref().is_none_or(|pattern| pattern.is_match(text.as_bytes())))
    }
}

/// Parse `type/name`, or `*` for everything. Return `None` for any other text.
fn read_name(text: &str) -> Option<(Option<Kind>, &str)> {
    match text.split_once('/') {
        None => (text == ANY).then_some((None, ANY)),
        Some((ANY, name)) => Some((None, name)),
        Some((kind, name)) => {
            let kind = Kind::ALL.into_iter().find(|each| each.name() == kind)?;
            Some((Some(kind), name))
        }
    }
}

/// A set of permissions that several users can share.
#[derive(Debug)]
pub struct Role {
    pub name: Box<str>,
    pub grants: Vec<Grant>,
    /// The addresses from which it holds. `None` means all.
    pub networks: Option<Networks>,
}

/// A user with its permissions.
#[derive(Debug, Clone)]
pub struct User {
    pub name: Box<str>,
    /// `None` means full access (administrator).
    pub roles: Option<Vec<Arc<Role>>>,
    /// Wall-clock time of its last request to this node, to the second; 0 if there was none.
    pub last_use_ms: Arc<AtomicU64>,
    /// As the sender of a request: the label of its login (`ConnectionLogin`), if the core has recognized the token.
    pub login: Option<Arc<str>>,
}

impl User {
    /// Return whether it has full access, or a wanted grant in a role whose networks the request `is_within`.
    fn has_grant(&self, is_wanted: impl Fn(&Grant) -> bool, is_within: impl Fn(&Networks) -> bool) -> bool {
        let holds =
            |role: &Arc<Role>| role.grants.iter().any(&is_wanted) && role.networks.as_ref().is_none_or(&is_within);
        self.roles.as_ref().is_none_or(|roles| roles.iter().any(holds))
    }

    fn note_use(&self, now_ms: u64) {
        // Threads that only read the time keep it in their caches.
        if self.last_use_ms.load(Ordering::Relaxed).abs_diff(now_ms) >= 1000 {
            self.last_use_ms.store(now_ms, Ordering::Relaxed);
        }
    }
}

/// The user lacks the permission for a request.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("Code: 403, Message: authorization failed! {0}.")]
pub struct Denied(String);

/// Sender of a request.
#[derive(Debug, Clone)]
pub enum Sender {
    /// Not authenticated, or not yet: has no permissions.
    Unknown,
    /// Authentication is off, or another node has authorized the request.
    Trusted,
    User(Arc<User>),
    /// On a route that needs no login, with the user if the request has a valid one. Only enforced namespaces refuse it.
    Application(Option<Arc<User>>),
}

impl Sender {
    /// Return whether the sender has a permission, by the roles whose networks the request `is_within`.
    fn may(&self, action: Action, resource: Resource<'_>, is_within: impl Fn(&Networks) -> bool) -> bool {
        self.has_grant(|grant| grant.covers(action, &resource), is_within)
    }

    /// Return whether the sender has any permission in a namespace. `only`: for this action on this kind of resources.
    fn has_rights_in(
        &self,
        namespace: &str,
        only: Option<(Action, Kind)>,
        is_within: impl Fn(&Networks) -> bool,
    ) -> bool {
        let is_wanted = |grant: &Grant| {
            only.is_none_or(|(action, kind)| grant.allows(action, kind))
                && grant.parts[0].as_ref().is_none_or(|part| part.is_match(namespace.as_bytes()))
        };
        self.has_grant(is_wanted, is_within)
    }

    fn has_grant(&self, is_wanted: impl Fn(&Grant) -> bool, is_within: impl Fn(&Networks) -> bool) -> bool {
        matches!(self, Sender::Trusted) || self.user().is_some_and(|user| user.has_grant(is_wanted, is_within))
    }

    /// Return the error for a permission that the sender lacks at an address.
    fn deny(&self, action: Action, resource: Resource<'_>, address: &str) -> Denied {
        let (user, right) = (self.name().unwrap_or_default(), format!("the right '{}' on {resource}", action.letter()));
        Denied(if matches!(self, Sender::Application(None)) {
            format!("The data of an enforced namespace needs a valid login with {right}")
        } else if self.may(action, resource, |_| true) {
            format!("User '{user}' has {right} only in networks that do not contain {address}")
        } else {
            format!("User '{user}' needs {right}")
        })
    }

    fn user(&self) -> Option<&Arc<User>> {
        match self {
            Sender::User(user) => Some(user),
            Sender::Application(user) => user.as_ref(),
            Sender::Unknown | Sender::Trusted => None,
        }
    }

    /// Return the user name; `None` if the sender is not a user.
    pub fn name(&self) -> Option<&str> {
        self.user().map(|user| &*user.name)
    }

    /// Return the user name if the route needs a login. Only then does the request limit of users apply.
    pub fn required_name(&self) -> Option<&str> {
        self.name().filter(|_| matches!(self, Sender::User(_)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn user_with(grants: Vec<Grant>) -> Sender {
        let roles = Some(vec![Arc::new(Role { name: "dev".into(), grants, networks: None })]);
        Sender::User(Arc::new(User { name: "ann".into(), roles, last_use_ms: Arc::default(), login: None }))
    }

    fn covers(pattern: &str, kind: Kind, key: KeyParts<'_>) -> bool {
        Grant::read("r", pattern).expect("a pattern").covers(Action::Read, &Resource { kind, key })
    }

    #[test]
    fn grant_covers_a_resource_if_all_parts_match() {
        for (pattern, config, service) in [
            ("dev:*:*", true, true),
            ("*:*:*", true, true),
            ("dev:pay:config/*", true, false),
            ("dev:pay:naming/*", false, true),
            ("dev:pay:*/orders", true, true),
            ("de*:p*y:config/ord*", true, false),
            ("dev:pay:config/order", false, false),
            ("dev:pa:*", false, false),
            ("test:*:*", false, false),
            (":*:*", false, false),
        ] {
            let key = ("dev", "pay", "orders");
            assert_eq!(covers(pattern, Kind::Config, key), config, "{pattern}");
            assert_eq!(covers(pattern, Kind::Naming, key), service, "{pattern}");
        }
        assert!(covers(":*:*", Kind::Config, ("public", "g", "a")), "a blank namespace means the default");
    }

    #[test]
    fn grant_with_colons_in_group_or_name_is_parsed() {
        let dubbo = ("dev", "pay", "providers:com.example.Api:1.0:");
        assert!(covers("dev:pay:naming/providers:com.example.Api:1.0:", Kind::Naming, dubbo));
        assert!(covers("dev:pay:naming/providers:*", Kind::Naming, dubbo));
        let other = ("dev", "pay:secret", "a");
        assert!(!covers("dev:pay:*", Kind::Config, other), "another group with the same prefix");
        assert!(covers("dev:pay:secret:*", Kind::Config, other));
        assert!(covers("dev:pay:secret:config/a", Kind::Config, other));
    }

    #[test]
    fn trailing_star_stands_for_missing_parts() {
        let key = ("dev", "pay", "orders");
        for (pattern, expected) in [
            ("*", true),
            ("*:*", true),
            ("dev:*", true),
            ("de*", true),
            ("dev:pa*", true),
            ("test:*", false),
            ("dev:x*", false),
        ] {
            assert_eq!(covers(pattern, Kind::Config, key), expected, "{pattern}");
            assert_eq!(covers(pattern, Kind::Naming, key), expected, "{pattern}");
        }
    }

    #[test]
    fn invalid_grant_is_rejected_with_the_reason() {
        for resource in ["", "dev", "dev:g", "dev::*", "dev:g:", "dev:g:config", "dev:g:config/", "console/users"] {
            assert_eq!(Grant::read("r", resource).unwrap_err(), GrantError::Resource(resource.to_owned()));
        }
        for action in ["", "R", "x", "wr", "rwx"] {
            assert_eq!(Grant::read(action, "dev:*:*").unwrap_err(), GrantError::Action(action.to_owned()));
        }
    }

    #[test]
    fn action_without_its_permission_is_denied() {
        let sender = |action: &str| user_with(vec![Grant::read(action, "dev:*:*").expect("a grant")]);
        let resource = Resource { kind: Kind::Config, key: ("dev", "g", "a") };
        for (given, reads, writes) in [("r", true, false), ("w", false, true), ("rw", true, true), ("v", false, false)]
        {
            assert_eq!(sender(given).may(Action::View, resource, |_| true), given != "w", "{given}");
            assert_eq!(sender(given).may(Action::Read, resource, |_| true), reads, "{given}");
            assert_eq!(sender(given).may(Action::Write, resource, |_| true), writes, "{given}");
        }
        let refusal = sender("r").deny(Action::Write, resource, "").to_string();
        assert!(refusal.ends_with("User 'ann' needs the right 'w' on dev:g:config/a."), "{refusal}");
        assert!(!Sender::Unknown.may(Action::Read, resource, |_| true));
    }

    #[test]
    fn rights_in_a_namespace_depend_on_action_and_kind() {
        let grants = ["dev:pay:config/a", "test:*:*"].map(|resource| Grant::read("r", resource).expect("a grant"));
        let sender = user_with(grants.into());
        for (namespace, only, expected) in [
            ("dev", None, true),
            ("dev", Some((Action::Read, Kind::Config)), true),
            ("dev", Some((Action::Read, Kind::Naming)), false),
            ("dev", Some((Action::Write, Kind::Config)), false),
            ("test", Some((Action::Read, Kind::Naming)), true),
            ("public", None, false),
        ] {
            assert_eq!(sender.has_rights_in(namespace, only, |_| true), expected, "{namespace} {only:?}");
        }
    }

    proptest! {
        /// Lists, searches and fuzzy watches request a pattern. A user who may read the pattern must be allowed to read
        /// every match.
        #[test]
        fn permission_for_a_pattern_covers_every_match(
            grant in "[ab*]{1,4}:[ab*]{1,4}:(config/[ab*]{1,4}|[*])",
            group in "[ab*]{1,4}",
            name in "[ab*]{1,4}",
            fill in "[ab]{0,3}",
        ) {
            if covers(&grant, Kind::Config, ("a", &group, &name)) {
                let (group, name) = (group.replace('*', &fill), name.replace('*', &fill));
                prop_assert!(covers(&grant, Kind::Config, ("a", &group, &name)));
            }
        }
    }
}
