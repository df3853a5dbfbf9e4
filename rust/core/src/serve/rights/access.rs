//! Authentication state: tokens, users with their roles, and the user of each connection. The hub only checks requests
//! against this state. Python issues the tokens and manages the permissions.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use foldhash::fast::RandomState;
use hashbrown::{HashMap, HashSet};
use parking_lot::Mutex;

use super::first_uses::FirstUses;
use super::keepers::Keepers;
use super::networks::Networks;
use super::refusals::Refusals;
use super::withheld::Withheld;
use super::{Grant, Role, Sender, User};
use crate::limits::INVALID_BYTES_MAX;
use crate::serve::routing::route_set::RouteSet;
use crate::serve::{CallId, ConnectionId, Hub};

/// The token of a login that was not checked. It stands for no user.
pub const PLACEHOLDER_TOKEN: &str = "AUTH_DISABLED";

/// The credentials in a request.
pub trait Credentials {
    fn token(&self) -> Option<&str>;
    /// Return whether it may have others, which only Python can check.
    fn has_others(&self) -> bool;
}

#[derive(Debug)]
struct Token {
    user: Box<str>,
    /// Wall-clock time at which the token expires.
    until_ms: u64,
    login: Arc<str>,
    /// The user as it was stored then, and its copy with the login. So a request needs no copy of its own.
    prepared: Option<(Arc<User>, Arc<User>)>,
}

impl Token {
    fn label(&self, user: &Arc<User>) -> Arc<User> {
        match &self.prepared {
            Some((stored, labelled)) if Arc::ptr_eq(stored, user) => Arc::clone(labelled),
            _ => Arc::new(User { login: Some(Arc::clone(&self.login)), ..User::clone(user) }),
        }
    }
}

/// The logins of a gRPC connection. Python labels each by its password and its key, and decides when it ends.
#[derive(Debug, Default)]
pub(super) struct ConnectionLogin {
    /// That of the latest accepted request. The pushes depend on it.
    pub accepted: Arc<str>,
    /// That of a later request, which was refused.
    pub refused: Option<Box<str>>,
}

#[derive(Debug, Default)]
pub struct Access {
    required: bool,
    /// The HTTP routes of applications, if applications need no token.
    application_routes: Option<RouteSet>,
    /// Whether the requests of applications are checked, although they need no token.
    pub observes: bool,
    /// The namespaces in which they need one all the same.
    pub(super) enforced: HashSet<String, RandomState>,
    /// The proxies that are trusted to report the address of a client.
    pub proxies: Networks,
    /// The routes that the port of the console does not serve.
    pub(crate) hidden_from_console: RouteSet,
    pub(super) refusals: Mutex<Refusals>,
    /// The applications whose input was refused, in any mode.
    pub invalid: Mutex<Refusals<INVALID_BYTES_MAX>>,
    pub first_uses: FirstUses,
    pub(super) keepers: Keepers,
    pub(super) withheld: Mutex<Withheld>,
    users: HashMap<Box<str>, Arc<User>, RandomState>,
    /// Roles with at least one permission.
    roles: HashMap<Box<str>, Arc<Role>, RandomState>,
    tokens: HashMap<Box<str>, Token, RandomState>,
    /// The number of tokens after the last eviction.
    kept_tokens_count: usize,
    /// User of the latest request on each gRPC connection. Pushes are checked against the permissions of this user.
    connection_users: HashMap<ConnectionId, Box<str>, RandomState>,
    /// An entry outlasts the user of its connection, so that a report can say what has ended.
    pub(super) logins: HashMap<ConnectionId, ConnectionLogin, RandomState>,
}

impl Access {
    pub fn new(required: bool, application_routes: Option<RouteSet>) -> Self {
        Self { required, application_routes, ..Self::default() }
    }

    /// Return whether applications need no token, although people do.
    pub(super) fn has_open_routes(&self) -> bool {
        self.application_routes.is_some()
    }

    /// Set the routes that the port of the console does not serve.
    pub fn hide_from_console(&mut self, routes: Vec<(String, String)>) {
        self.hidden_from_console = RouteSet::new(routes);
    }

    pub fn set_enforced(&mut self, namespaces: Vec<String>) {
        self.enforced = namespaces.into_iter().collect();
        self.review_withheld();
    }

    pub fn is_enforced(&self, namespace: &str) -> bool {
        self.enforced.contains(namespace)
    }

    fn review_withheld(&mut self) {
        self.withheld.get_mut().is_outdated = true;
    }

    /// Set the roles of a user. `None` means full access. The change applies to the next request.
    pub fn set_user(&mut self, name: &str, roles: Option<&[String]>) {
        let role = |name: &String| self.roles.get(&**name).cloned().unwrap_or_else(|| role(name, Vec::new(), None));
        let roles = roles.map(|names| names.iter().map(role).collect());
        let last_use_ms = self.users.get(name).map(|user| Arc::clone(&user.last_use_ms)).unwrap_or_default();
        self.users.insert(name.into(), Arc::new(User { name: name.into(), roles, last_use_ms, login: None }));
        self.review_withheld();
    }

    /// Set the permissions of a role. They apply at once to all users with this role.
    pub fn set_role(&mut self, name: &str, grants: Vec<Grant>, networks: Option<Networks>) {
        self.review_withheld();
        let role = role(name, grants, networks);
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
        self.first_uses.forget(|each| Some(each) == user);
    }

    /// Return the labels of the logins by which connections get pushes.
    pub fn list_labels(&self) -> Vec<String> {
        let logins = self.connection_users.keys().filter_map(|connection| self.logins.get(connection));
        let labels: HashSet<&str, RandomState> = logins.map(|login| &*login.accepted).collect();
        labels.into_iter().map(str::to_owned).collect()
    }

    /// Revoke the tokens with some labels, and stop pushes to their connections until they show another login.
    pub fn end_logins(&mut self, has_ended: impl Fn(&str) -> bool) {
        self.tokens.retain(|_, token| !has_ended(&token.login));
        self.connection_users.retain(|id, _| self.logins.get(id).is_none_or(|login| !has_ended(&login.accepted)));
    }

    /// Let Python check the tokens of a user again. Pushes continue.
    pub fn forget_tokens(&mut self, user: &str) {
        self.tokens.retain(|_, token| *token.user != *user);
    }

    /// Remove the expired tokens whenever the table has doubled, and all tokens if it stays nearly full. No user is
    /// logged out by that: Python checks a token that is missing here.
    fn evict_tokens(&mut self, count_max: usize, now_ms: u64) {
        if self.tokens.len() < (2 * self.kept_tokens_count).min(count_max) {
            return;
        }
        self.tokens.retain(|_, token| token.until_ms > now_ms);
        // Without some room, each further token would cause a scan.
        if self.tokens.len() >= count_max - count_max / 8 {
            self.tokens.clear();
        }
        self.kept_tokens_count = self.tokens.len();
    }

    /// Accept `token` for `user` until `until_ms`.
    pub fn allow(&mut self, token: &str, user: &str, login: &str, until_ms: u64) {
        let mut known = Token { user: user.into(), until_ms, login: login.into(), prepared: None };
        known.prepared = self.users.get(user).map(|stored| (Arc::clone(stored), known.label(stored)));
        self.tokens.insert(token.into(), known);
    }

    /// Return the sender of an HTTP request. Without method and path, it needs a login on any route.
    pub fn http_sender(&self, route: Option<(&str, &str)>, credentials: &impl Credentials, now_ms: u64) -> Sender {
        let open = self.application_routes.as_ref().zip(route);
        self.identify(open.is_some_and(|(routes, (method, path))| routes.has(method, path)), credentials, now_ms)
    }

    /// Return the sender of a gRPC request.
    pub fn grpc_sender(&self, credentials: &impl Credentials, now_ms: u64) -> Sender {
        self.identify(self.has_open_routes(), credentials, now_ms)
    }

    fn identify(&self, is_open: bool, credentials: &impl Credentials, now_ms: u64) -> Sender {
        if !self.required {
            return Sender::Trusted;
        }
        if is_open && !self.observes && self.enforced.is_empty() {
            return Sender::Application(None);
        }
        let text = credentials.token().filter(|text| !text.is_empty());
        match text.and_then(|text| self.tokens.get(text)).filter(|token| token.until_ms > now_ms) {
            Some(token) => self.admit(&token.user, Some(token), is_open, now_ms),
            None if is_open && text.map_or_else(|| !credentials.has_others(), |text| text == PLACEHOLDER_TOKEN) => {
                Sender::Application(None)
            }
            None => Sender::Unknown,
        }
    }

    /// Return the sender of a request of an authenticated user, and note that use.
    fn admit(&self, name: &str, token: Option<&Token>, is_open: bool, now_ms: u64) -> Sender {
        let user = self.users.get(name).inspect(|user| user.note_use(now_ms));
        let user = user.map(|user| token.map_or_else(|| Arc::clone(user), |token| token.label(user)));
        if is_open { Sender::Application(user) } else { user.map_or(Sender::Unknown, Sender::User) }
    }

    /// Return a sender with the permissions that it has now.
    pub(super) fn renew(&self, sender: &Sender) -> Sender {
        match sender {
            Sender::User(user) => self.user(&user.name),
            Sender::Application(Some(user)) => Sender::Application(self.users.get(&user.name).cloned()),
            other => other.clone(),
        }
    }

    /// Note a use of a user, unless a later one is known.
    pub fn note_use(&self, name: &str, time_ms: u64) {
        if let Some(user) = self.users.get(name) {
            user.last_use_ms.fetch_max(time_ms, Ordering::Relaxed);
        }
    }

    /// Return the last use of each user that has one. An open connection is a use.
    pub fn last_uses(&self, now_ms: u64) -> impl Iterator<Item = (&str, u64)> {
        self.connection_users.values().for_each(|name| self.note_use(name, now_ms));
        let uses = self.users.values().map(|user| (&*user.name, user.last_use_ms.load(Ordering::Relaxed)));
        uses.filter(|(_, time_ms)| *time_ms > 0)
    }

    /// Return the sender for an authenticated user name; `Unknown` if there is no such user.
    pub fn user(&self, name: &str) -> Sender {
        self.users.get(name).map_or(Sender::Unknown, |user| Sender::User(Arc::clone(user)))
    }

    /// Return whether the previous request on a connection had another user or another login.
    pub fn is_new_connection_user(&self, connection: ConnectionId, sender: &Sender) -> bool {
        sender.user().is_some_and(|user| self.differs(connection, &user.name, user.login.as_deref()))
    }

    fn differs(&self, connection: ConnectionId, user: &str, login: Option<&str>) -> bool {
        let is_other = |login: &str| {
            self.logins.get(&connection).is_none_or(|known| *known.accepted != *login || known.refused.is_some())
        };
        self.connection_users.get(&connection).is_none_or(|known| **known != *user) || login.is_some_and(is_other)
    }

    /// Remember the user of the latest request on a connection.
    pub fn set_connection_user(&mut self, connection: ConnectionId, sender: &Sender) {
        // A user must never get pushes by the label of another one.
        if let Some(user) = sender.user().filter(|it| it.login.is_some() || !self.logins.contains_key(&connection)) {
            self.accept(connection, &user.name, user.login.clone());
        }
    }

    fn accept(&mut self, connection: ConnectionId, user: &str, login: Option<Arc<str>>) {
        self.connection_users.insert(connection, user.into());
        self.logins.extend(login.map(|accepted| (connection, ConnectionLogin { accepted, refused: None })));
        self.review_withheld();
    }

    /// Forget the user of a closed connection.
    pub fn forget_connection_user(&mut self, connection: ConnectionId) {
        self.connection_users.remove(&connection);
        self.logins.remove(&connection);
        self.review_withheld();
    }

    /// Return the connections of a user in ascending order.
    pub fn connections_of(&self, user: &str) -> Vec<ConnectionId> {
        let own = self.connection_users.iter().filter(|(_, speaker)| ***speaker == *user);
        let mut connections: Vec<_> = own.map(|(connection, _)| *connection).collect();
        connections.sort_unstable();
        connections
    }

    /// Return the sender whose permissions decide on the pushes to a connection.
    pub(super) fn connection_sender(&self, connection: ConnectionId) -> Sender {
        if !self.required {
            return Sender::Trusted;
        }
        self.connection_users.get(&connection).map_or(Sender::Unknown, |name| self.user(name))
    }
}

impl Hub {
    pub fn access(&self) -> &Access {
        &self.state.stores.access
    }

    pub fn access_mut(&mut self) -> &mut Access {
        &mut self.state.stores.write().access
    }

    /// Set the roles of a user. `None` means full access. The change applies to the next request.
    pub fn set_user(&mut self, name: &str, roles: Option<&[String]>) {
        self.state.stores.write().access.set_user(name, roles);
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
        self.allow_login(token, user, "", until_ms);
    }

    /// Accept a token, whose connections then have the label `login`.
    pub fn allow_login(&mut self, token: &str, user: &str, login: &str, until_ms: u64) {
        let stores = self.state.stores.write();
        stores.access.evict_tokens(self.state.budgets.tokens_count, self.state.now_ms);
        stores.access.allow(token, user, login, until_ms);
    }

    /// Remember the login of a gRPC request that Python has accepted for `user`, or else refused.
    pub fn note_login(&mut self, connection: ConnectionId, user: Option<&str>, login: &str) {
        if user.is_some_and(|user| !self.state.stores.access.differs(connection, user, Some(login))) {
            return;
        }
        let stores = self.state.stores.write();
        if stores.clients.get(connection).is_some() {
            match user {
                Some(user) => stores.access.accept(connection, user, Some(login.into())),
                None => stores.access.logins.entry(connection).or_default().refused = Some(login.into()),
            }
        }
    }

    /// Resume a delegated request of an unknown sender after Python has authenticated `user`. If its route `is_open`,
    /// an empty name lets it go on without a user.
    pub fn proceed(&mut self, id: ConnectionId, call: CallId, user: &str, is_open: bool, now_ms: u64) {
        let sender = self.state.stores.access.admit(user, None, is_open, now_ms);
        self.proceed_from(id, call, Some(sender), now_ms);
    }

    /// Route a delegated request. `None`: its sender is not authenticated yet.
    pub(crate) fn proceed_from(&mut self, id: ConnectionId, call: CallId, sender: Option<Sender>, now_ms: u64) {
        self.state.now_ms = now_ms;
        self.with(id, |connection, state| connection.proceed(state, call, sender));
    }
}

fn role(name: &str, grants: Vec<Grant>, networks: Option<Networks>) -> Arc<Role> {
    Arc::new(Role { name: name.into(), grants, networks })
}

/// Return the token of an `Authorization` header. The scheme is case-insensitive (RFC 9110 section 11.1).
pub fn bearer(authorization: &str) -> Option<&str> {
    let (scheme, token) = authorization.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reactor::threads_tests::settings;
    use crate::serve::HubSettings;
    use crate::serve::rights::{Action, Kind, Resource};
    use crate::serve::stores::Stores;

    impl Credentials for Option<&str> {
        fn token(&self) -> Option<&str> {
            *self
        }

        fn has_others(&self) -> bool {
            false
        }
    }

    fn may_read(sender: &Sender) -> bool {
        sender.may(Action::Read, CONFIG, |_| true)
    }

    const CONFIG: Resource<'_> = Resource { kind: Kind::Config, key: ("dev", "g", "a") };

    fn reads(pattern: &str) -> Vec<Grant> {
        vec![Grant::read("r", pattern).expect("a grant")]
    }

    #[test]
    fn token_is_accepted_until_it_expires() {
        let mut access = Access::new(true, None);
        access.set_user("ann", None);
        access.allow("good", "ann", "", 100);
        let name = |token, now_ms| access.grpc_sender(&token, now_ms).name().map(str::to_owned);
        assert_eq!(name(Some("good"), 99).as_deref(), Some("ann"));
        assert_eq!(name(Some("good"), 100), None);
        assert_eq!(name(Some("other"), 0), None);
        assert_eq!(name(None, 0), None);
        assert!(matches!(Access::new(false, None).grpc_sender(&None, 0), Sender::Trusted));
    }

    /// Return the least and the greatest number of tokens, once one login per millisecond has gone on for a while.
    fn count_tokens(count_max: usize, valid_ms: u64) -> (usize, usize) {
        let (mut access, mut counts) = (Access::new(true, None), (usize::MAX, 0));
        for now_ms in 0..5000 {
            access.evict_tokens(count_max, now_ms);
            access.allow(&now_ms.to_string(), "ann", "", now_ms + valid_ms);
            if now_ms > 1000 {
                counts = (counts.0.min(access.tokens.len()), counts.1.max(access.tokens.len()));
            }
        }
        counts
    }

    #[test]
    fn expired_tokens_go_long_before_the_limit() {
        assert_eq!(count_tokens(100_000, 100), (100, 198));
    }

    #[test]
    fn valid_tokens_go_only_near_the_limit() {
        assert_eq!(count_tokens(160, 100), (100, 160));
        assert_eq!(count_tokens(160, 1000), (1, 160));
    }

    #[test]
    fn application_routes_and_grpc_need_no_token_if_given() {
        let routes = RouteSet::new(vec![("GET".to_owned(), "/client".to_owned())]);
        let access = Access::new(true, Some(routes));
        let sender = |method, path| access.http_sender(Some((method, path)), &None, 0);
        assert!(matches!(sender("GET", "/client"), Sender::Application(None)));
        assert!(matches!(sender("POST", "/client"), Sender::Unknown));
        assert!(matches!(sender("GET", "/admin"), Sender::Unknown));
        assert!(matches!(access.grpc_sender(&None, 0), Sender::Application(None)));
        let settings = HubSettings { require_tokens: true, application_routes: Some(Vec::new()), ..settings() };
        assert!(Stores::new(&settings).may_notify(7, CONFIG));
    }

    #[test]
    fn permission_changes_apply_to_tokens_and_listeners() {
        let mut access = Access::new(true, None);
        access.allow("token", "ann", "", 100);
        assert!(matches!(access.grpc_sender(&Some("token"), 0), Sender::Unknown), "unknown user");
        access.set_user("ann", Some(&["others".into(), "dev".into()]));
        access.set_role("dev", reads("dev:*:*"), None);
        let sender = access.grpc_sender(&Some("token"), 0);
        assert!(may_read(&sender));
        access.set_connection_user(7, &sender);
        assert!(may_read(&access.connection_sender(7)) && !may_read(&access.connection_sender(8)));
        access.set_role("dev", reads("test:*:*"), None);
        assert!(!may_read(&access.grpc_sender(&Some("token"), 0)));
        assert!(!may_read(&access.connection_sender(7)));
        access.set_role("dev", reads("dev:*:*"), None);
        access.set_user("ann", Some(&["dev".into()]));
        assert!(may_read(&access.connection_sender(7)));
        access.set_role("dev", Vec::new(), None);
        assert!(!may_read(&access.connection_sender(7)));
        access.set_user("ann", None);
        assert!(may_read(&access.connection_sender(7)));
        access.end_tokens(Some("ann"));
        assert!(matches!(access.grpc_sender(&Some("token"), 0), Sender::Unknown));
        assert!(!may_read(&access.connection_sender(7)));
        access.set_connection_user(7, &sender);
        access.end_tokens(None);
        assert!(may_read(&access.connection_sender(7)), "pushes continue after revoking all tokens");
        access.remove_user("ann");
        access.set_user("ann", None);
        assert!(!may_read(&access.connection_sender(7)), "a new user with the same name");
    }

    #[test]
    fn bearer_scheme_is_case_insensitive() {
        assert_eq!(bearer("bEARER abc"), Some("abc"));
        assert_eq!(bearer("Basic abc"), None);
        assert_eq!(bearer("abc"), None);
    }
}
