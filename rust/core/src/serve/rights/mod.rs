//! Permissions: grants, and whether one of them covers a request (protocol/semantics.md section 6). Python manages the
//! grants; only this module evaluates them.

pub(super) mod access;
pub(super) mod origins;

use std::fmt;
use std::sync::Arc;

use crate::configs::Pattern;
use crate::registry::KeyParts;
use crate::serve::routing::input::DEFAULT_NAMESPACE;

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
}

/// A user with its permissions.
#[derive(Debug, Clone)]
pub struct User {
    pub name: Box<str>,
    /// `None` means full access (administrator).
    pub roles: Option<Vec<Arc<Role>>>,
}

impl User {
    /// Return all grants of the user, or `None` if it has full access.
    fn grants(&self) -> Option<impl Iterator<Item = &Grant>> {
        self.roles.as_ref().map(|roles| roles.iter().flat_map(|role| &role.grants))
    }
}

/// The user lacks the permission for a request.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("Code: 403, Message: authorization failed! User '{user}' needs the right '{action}' on {resource}.")]
pub struct Denied {
    user: String,
    action: &'static str,
    resource: String,
}

/// Sender of a request.
#[derive(Debug, Clone)]
pub enum Sender {
    /// Not authenticated, or not yet: has no permissions.
    Unknown,
    /// Authentication is off, or another node has authorized the request.
    Trusted,
    User(Arc<User>),
}

impl Sender {
    /// # Errors
    /// The sender lacks the permission; the error names it.
    pub fn check(&self, action: Action, resource: Resource<'_>) -> Result<(), Denied> {
        let user = match self {
            Sender::Trusted => return Ok(()),
            Sender::Unknown => "",
            Sender::User(user) => {
                if user.grants().is_none_or(|mut grants| grants.any(|grant| grant.covers(action, &resource))) {
                    return Ok(());
                }
                &user.name
            }
        };
        Err(Denied { user: user.to_owned(), action: action.letter(), resource: resource.to_string() })
    }

    /// Return whether the sender has any permission in a namespace. `only`: for this action on this kind of resources.
    pub fn has_rights_in(&self, namespace: &str, only: Option<(Action, Kind)>) -> bool {
        match self {
            Sender::Unknown => false,
            Sender::Trusted => true,
            Sender::User(user) => user.grants().is_none_or(|mut grants| {
                grants.any(|grant| {
                    only.is_none_or(|(action, kind)| grant.allows(action, kind))
                        && grant.parts[0].as_ref().is_none_or(|part| part.is_match(namespace.as_bytes()))
                })
            }),
        }
    }

    /// Return the user name; `None` if the sender is not a user.
    pub fn name(&self) -> Option<&str> {
        match self {
            Sender::User(user) => Some(&user.name),
            Sender::Unknown | Sender::Trusted => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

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
        let sender = |action: &str| {
            let role = Role { name: "dev".into(), grants: vec![Grant::read(action, "dev:*:*").expect("a grant")] };
            Sender::User(Arc::new(User { name: "ann".into(), roles: Some(vec![Arc::new(role)]) }))
        };
        let resource = Resource { kind: Kind::Config, key: ("dev", "g", "a") };
        for (given, reads, writes) in [("r", true, false), ("w", false, true), ("rw", true, true), ("v", false, false)]
        {
            assert_eq!(sender(given).check(Action::View, resource).is_ok(), given != "w", "{given}");
            assert_eq!(sender(given).check(Action::Read, resource).is_ok(), reads, "{given}");
            assert_eq!(sender(given).check(Action::Write, resource).is_ok(), writes, "{given}");
        }
        let refusal = sender("r").check(Action::Write, resource).unwrap_err().to_string();
        assert!(refusal.ends_with("User 'ann' needs the right 'w' on dev:g:config/a."), "{refusal}");
        assert!(Sender::Unknown.check(Action::Read, resource).is_err());
    }

    #[test]
    fn rights_in_a_namespace_depend_on_action_and_kind() {
        let grants = ["dev:pay:config/a", "test:*:*"].map(|resource| Grant::read("r", resource).expect("a grant"));
        let roles = Some(vec![Arc::new(Role { name: "dev".into(), grants: grants.into() })]);
        let sender = Sender::User(Arc::new(User { name: "ann".into(), roles }));
        for (namespace, only, expected) in [
            ("dev", None, true),
            ("dev", Some((Action::Read, Kind::Config)), true),
            ("dev", Some((Action::Read, Kind::Naming)), false),
            ("dev", Some((Action::Write, Kind::Config)), false),
            ("test", Some((Action::Read, Kind::Naming)), true),
            ("public", None, false),
        ] {
            assert_eq!(sender.has_rights_in(namespace, only), expected, "{namespace} {only:?}");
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
