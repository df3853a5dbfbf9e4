//! Authentication state: tokens, users with their roles, and the user of each connection. The hub only checks requests
//! against this state. Python issues the tokens and manages the permissions.

use std::sync::Arc;

use foldhash::fast::RandomState;
use hashbrown::HashMap;

use super::{Action, Denied, Grant, Kind, Resource, Role, Sender, User};
use crate::serve::routing::route_set::RouteSet;
use crate::serve::{CallId, ConnectionId, Hub};

#[derive(Debug)]
struct Token {
    user: Box<str>,
    /// Wall-clock time at which the token expires.
    until_ms: u64,
}

#[derive(Debug, Default)]
pub struct Access {
    required: bool,
    /// The HTTP routes of applications, if applications need no token.
    application_routes: Option<RouteSet>,
    users: HashMap<Box<str>, Arc<User>, RandomState>,
    /// Roles with at least one permission.
    roles: HashMap<Box<str>, Arc<Role>, RandomState>,
    tokens: HashMap<Box<str>, Token, RandomState>,
    /// User of the latest request on each gRPC connection. Pushes are checked against the permissions of this user.
    connection_users: HashMap<ConnectionId, Box<str>, RandomState>,
}

impl Access {
    pub fn new(required: bool, application_routes: Option<RouteSet>) -> Self {
        Self { required, application_routes, ..Self::default() }
    }

    /// Return whether gRPC clients need a token.
    fn is_required_over_grpc(&self) -> bool {
        self.required && self.application_routes.is_none()
    }

    /// Set the roles of a user. `None` means full access. The change applies to the next request.
    pub fn set_user(&mut self, name: &str, roles: Option<&[String]>) {
        let role = |name: &String| self.roles.get(&**name).cloned().unwrap_or_else(|| role(name, Vec::new()));
        let roles = roles.map(|names| names.iter().map(role).collect());
        self.users.insert(name.into(), Arc::new(User { name: name.into(), roles }));
    }

    /// Set the permissions of a role. They apply at once to all users with this role.
    pub fn set_role(&mut self, name: &str, grants: Vec<Grant>) {
        let role = role(name, grants);
        for user in self.users.values_mut() {
            let mut roles = user.roles.iter().flatten();
            if let Some(at) = roles.position(|each| each.name == role.name) {
                Arc::make_mut(user).roles.as_mut().expect("it has roles")[at] = Arc::clone(&role);
            }
        }
        if role.grants.is_empty() {
            self.roles.remove(name);
        } else {
            self.roles.insert(name.into(), role);
        }
    }

    /// Remove a user and its tokens.
    pub fn remove_user(&mut self, user: &str) {
        self.users.remove(user);
        self.end_tokens(Some(user));
    }

    /// Revoke the tokens of a user, and stop pushes to its connections until they send a request with a new token.
    /// `None` revokes the tokens of all users, but does not stop pushes.
    pub fn end_tokens(&mut self, user: Option<&str>) {
        self.tokens.retain(|_, token| user.is_some_and(|user| *token.user != *user));
        self.connection_users.retain(|_, speaker| user.is_none_or(|user| **speaker != *user));
    }

    /// Accept `token` for `user` until `until_ms`. If the token limit is reached, remove the expired tokens first, then
    /// all others.
    pub fn allow(&mut self, token: &str, user: &str, until_ms: u64, now_ms: u64) {
        if self.tokens.len() >= crate::limits::TOKENS_COUNT_MAX {
            self.tokens.retain(|_, token| token.until_ms > now_ms);
            if self.tokens.len() >= crate::limits::TOKENS_COUNT_MAX {
                self.tokens.clear();
            }
        }
        self.tokens.insert(token.into(), Token { user: user.into(), until_ms });
    }

    /// Return the sender of an HTTP request. `token` reads the token from the request.
    pub fn http_sender<'a>(
        &self,
        (method, path): (&str, &str),
        token: impl FnOnce() -> Option<&'a str>,
        now_ms: u64,
    ) -> Sender {
        if !self.required || self.application_routes.as_ref().is_some_and(|routes| routes.has(method, path)) {
            return Sender::Trusted;
        }
        self.owner_of(token(), now_ms)
    }

    /// Return the sender of a gRPC request. `token` reads the token from the request.
    pub fn grpc_sender<'a>(&self, token: impl FnOnce() -> Option<&'a str>, now_ms: u64) -> Sender {
        if self.is_required_over_grpc() { self.owner_of(token(), now_ms) } else { Sender::Trusted }
    }

    fn owner_of(&self, token: Option<&str>, now_ms: u64) -> Sender {
        let token = token.and_then(|token| self.tokens.get(token)).filter(|token| token.until_ms > now_ms);
        token.map_or(Sender::Unknown, |token| self.user(&token.user))
    }

    /// Return the sender for an authenticated user name; `Unknown` if there is no such user.
    pub fn user(&self, name: &str) -> Sender {
        self.users.get(name).map_or(Sender::Unknown, |user| Sender::User(Arc::clone(user)))
    }

    /// Return whether another user has sent the previous request on a connection.
    pub fn is_new_connection_user(&self, connection: ConnectionId, sender: &Sender) -> bool {
        sender.name().is_some_and(|name| self.connection_users.get(&connection).is_none_or(|known| **known != *name))
    }

    /// Remember the user of the latest request on a connection.
    pub fn set_connection_user(&mut self, connection: ConnectionId, sender: &Sender) {
        if let Some(name) = sender.name() {
            self.connection_users.insert(connection, name.into());
        }
    }

    /// Forget the user of a closed connection.
    pub fn forget_connection_user(&mut self, connection: ConnectionId) {
        self.connection_users.remove(&connection);
    }

    /// Return the connections of a user in ascending order.
    pub fn connections_of(&self, user: &str) -> Vec<ConnectionId> {
        let own = self.connection_users.iter().filter(|(_, speaker)| ***speaker == *user);
        let mut connections: Vec<_> = own.map(|(connection, _)| *connection).collect();
        connections.sort_unstable();
        connections
    }

    /// Return whether a connection may be notified about a resource. Permissions may have changed since it subscribed.
    pub fn may_notify(&self, connection: ConnectionId, resource: Resource<'_>) -> bool {
        !self.is_required_over_grpc()
            || self
                .connection_users
                .get(&connection)
                .is_some_and(|user| self.check(user, Action::Read, resource).is_ok())
    }

    /// # Errors
    /// The user lacks the permission; the error names it.
    pub fn check(&self, user: &str, action: Action, resource: Resource<'_>) -> Result<(), Denied> {
        self.user(user).check(action, resource)
    }
}

impl Hub {
    /// Set the roles of a user. `None` means full access. The change applies to the next request.
    pub fn set_user(&mut self, name: &str, roles: Option<&[String]>) {
        self.state.stores.write().access.set_user(name, roles);
    }

    /// Set the permissions of a role. They apply at once to all users with this role.
    pub fn set_role(&mut self, name: &str, grants: Vec<Grant>) {
        self.state.stores.write().access.set_role(name, grants);
    }

    /// Return the connections of a user to all hubs, in ascending order.
    pub fn connections_of(&self, user: &str) -> Vec<ConnectionId> {
        self.state.stores.access.connections_of(user)
    }

    /// Remove a user, close its connections to this hub and drop their publications.
    pub fn remove_user(&mut self, user: &str) {
        self.state.stores.access.connections_of(user).into_iter().for_each(|connection| self.close(connection));
        self.state.stores.write().access.remove_user(user);
    }

    /// Revoke the tokens of a user, and stop pushes to its connections until they send a request with a new token.
    /// `None` revokes the tokens of all users, but does not stop pushes.
    pub fn end_tokens(&mut self, user: Option<&str>) {
        self.state.stores.write().access.end_tokens(user);
    }

    pub fn allow_token(&mut self, token: &str, user: &str, until_ms: u64) {
        self.state.stores.write().access.allow(token, user, until_ms, self.state.now_ms);
    }

    /// Check whether a user may perform an action on a resource.
    ///
    /// # Errors
    /// The user lacks the permission; the error names it.
    pub fn check_right(&self, user: &str, action: Action, resource: Resource<'_>) -> Result<(), Denied> {
        self.state.stores.access.check(user, action, resource)
    }

    /// Return whether a user has any permission in a namespace. `only`: for this action on this kind of resources.
    pub fn has_rights_in(&self, user: &str, namespace: &str, only: Option<(Action, Kind)>) -> bool {
        self.state.stores.access.user(user).has_rights_in(namespace, only)
    }

    /// Resume a delegated request of an unknown sender after Python has authenticated `user`.
    pub fn proceed(&mut self, id: ConnectionId, call: CallId, user: &str, now_ms: u64) {
        let sender = self.state.stores.access.user(user);
        self.proceed_from(id, call, Some(sender), now_ms);
    }

    /// Route a delegated request. `None`: its sender is not authenticated yet.
    pub(crate) fn proceed_from(&mut self, id: ConnectionId, call: CallId, sender: Option<Sender>, now_ms: u64) {
        self.state.now_ms = now_ms;
        self.with(id, |connection, state| connection.proceed(state, call, sender));
    }
}

fn role(name: &str, grants: Vec<Grant>) -> Arc<Role> {
    Arc::new(Role { name: name.into(), grants })
}

/// Return the token of an `Authorization` header. The scheme is case-insensitive (RFC 9110 section 11.1).
pub fn bearer(authorization: &str) -> Option<&str> {
    let (scheme, token) = authorization.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::serve::rights::Kind;

    const CONFIG: Resource<'_> = Resource { kind: Kind::Config, key: ("dev", "g", "a") };

    fn reads(pattern: &str) -> Vec<Grant> {
        vec![Grant::read("r", pattern).expect("a grant")]
    }

    #[test]
    fn token_is_accepted_until_it_expires() {
        let mut access = Access::new(true, None);
        access.set_user("ann", None);
        access.allow("good", "ann", 100, 0);
        let name = |token, now_ms| access.grpc_sender(|| token, now_ms).name().map(str::to_owned);
        assert_eq!(name(Some("good"), 99).as_deref(), Some("ann"));
        assert_eq!(name(Some("good"), 100), None);
        assert_eq!(name(Some("other"), 0), None);
        assert_eq!(name(None, 0), None);
        assert!(matches!(Access::new(false, None).grpc_sender(|| None, 0), Sender::Trusted));
    }

    #[test]
    fn application_routes_and_grpc_need_no_token_if_given() {
        let routes = RouteSet::new(vec![("GET".to_owned(), "/client".to_owned())]);
        let access = Access::new(true, Some(routes));
        let sender = |method, path| access.http_sender((method, path), || None, 0);
        assert!(matches!(sender("GET", "/client"), Sender::Trusted));
        assert!(matches!(sender("POST", "/client"), Sender::Unknown));
        assert!(matches!(sender("GET", "/admin"), Sender::Unknown));
        assert!(matches!(access.grpc_sender(|| None, 0), Sender::Trusted));
        assert!(access.may_notify(7, CONFIG));
    }

    #[test]
    fn permission_changes_apply_to_tokens_and_listeners() {
        let mut access = Access::new(true, None);
        access.allow("token", "ann", 100, 0);
        assert!(matches!(access.grpc_sender(|| Some("token"), 0), Sender::Unknown), "unknown user");
        access.set_user("ann", Some(&["others".into(), "dev".into()]));
        access.set_role("dev", reads("dev:*:*"));
        let sender = access.grpc_sender(|| Some("token"), 0);
        assert!(sender.check(Action::Read, CONFIG).is_ok());
        access.set_connection_user(7, &sender);
        assert!(access.may_notify(7, CONFIG) && !access.may_notify(8, CONFIG));
        access.set_role("dev", reads("test:*:*"));
        assert!(access.grpc_sender(|| Some("token"), 0).check(Action::Read, CONFIG).is_err());
        assert!(!access.may_notify(7, CONFIG));
        access.set_role("dev", reads("dev:*:*"));
        access.set_user("ann", Some(&["dev".into()]));
        assert!(access.may_notify(7, CONFIG));
        access.set_role("dev", Vec::new());
        assert!(!access.may_notify(7, CONFIG));
        access.set_user("ann", None);
        assert!(access.may_notify(7, CONFIG));
        access.end_tokens(Some("ann"));
        assert!(matches!(access.grpc_sender(|| Some("token"), 0), Sender::Unknown));
        assert!(!access.may_notify(7, CONFIG));
        access.set_connection_user(7, &access.user("ann"));
        access.end_tokens(None);
        assert!(access.may_notify(7, CONFIG), "pushes continue after revoking all tokens");
        access.remove_user("ann");
        access.set_user("ann", None);
        assert!(!access.may_notify(7, CONFIG), "a new user with the same name");
    }

    #[test]
    fn bearer_scheme_is_case_insensitive() {
        assert_eq!(bearer("bEARER abc"), Some("abc"));
        assert_eq!(bearer("Basic abc"), None);
        assert_eq!(bearer("abc"), None);
    }
}
