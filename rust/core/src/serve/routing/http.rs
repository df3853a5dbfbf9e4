//! The HTTP router. It answers requests from the stores or delegates them to Python.
//!
//! Paths and responses: protocol/http.md sections 2, 3 and 6.1.

use bytes::Bytes;

use super::input::InputError;
use super::responses::{self, Head};
use super::scalar::read_flag;
use super::{config_http, naming_http, publications};
use crate::configs::ClientContext;
use crate::http1::{Params, Request, names_after_unencoded_value, normal_path};
use crate::registry::history::{Actor, Reason};
use crate::serve::clients::is_app_name;
use crate::serve::event::{Event, HttpRequest};
use crate::serve::rights::access::{Credentials, bearer};
use crate::serve::rights::decisions::Source;
use crate::serve::rights::networks::Networks;
use crate::serve::rights::origins::CONSOLE_HEADER;
use crate::serve::rights::{Action, Denied, Resource, Sender};
use crate::serve::{CallId, ConnectionId, Pairs, Port, State};

/// Parameters of a forwarded request, with the user and the type of the client that have sent it.
pub(super) const OPERATOR_PARAMETER: &str = "forwardedUser";
pub(super) const AGENT_PARAMETER: &str = "forwardedAgent";

/// Maximum number of characters of a parameter name in an error message.
const SHOWN_CHARACTERS_MAX: usize = 40;
const STRAY_NAME: &str = "a parameter name contains a space or a line break. Probably a value was not encoded (curl: \
                          --data-urlencode 'content@FILE' or -F 'content=<FILE'), or the body is not a form and needs \
                          another Content-Type";

/// Result of routing a request.
#[derive(Debug)]
pub enum Outcome {
    /// Respond now with this head and the body in `State::body`.
    Response(Head),
    /// Delegated to Python, which responds later.
    Delegated,
    /// Delegated as a long poll: the client waits for a change.
    LongPolling,
    /// The sender lacks a permission. Python builds the response.
    Denied(Denied),
}

/// Decisions about a request that were made before it is routed.
#[derive(Debug, Clone)]
pub(crate) enum RoutingContext {
    /// A new request that Python must see first.
    Unseen,
    /// None: a new request.
    New,
    /// The sender is known.
    Authenticated(Sender),
    /// The request is authorized, and this node handles it whichever node owns its address.
    Local,
}

/// One request with everything that a route may need.
pub(crate) struct Call<'a> {
    pub connection: ConnectionId,
    pub call: CallId,
    pub remote_ip: &'a str,
    pub request: &'a Request<'a>,
    pub parameters: &'a Params<'a>,
    pub sender: Sender,
    /// This node handles the request whichever node owns its address.
    pub is_local: bool,
}

impl<'a> Call<'a> {
    pub fn get(&self, name: &str) -> Option<&str> {
        self.parameters.get(name).filter(|value| !value.is_empty())
    }

    /// Return whether applications do not use the route.
    pub fn is_for_people(&self) -> bool {
        self.request.path.starts_with("/nacos/v3/admin/") || self.request.path.starts_with("/nacos/v3/console/")
    }

    /// Return the user if this node is the first to get the request, on a route for people. Without a user it is empty.
    pub fn operator(&self) -> Option<String> {
        (self.is_for_people() && !self.is_local).then(|| self.sender.name().unwrap_or_default().to_owned())
    }

    /// Return the sender as the cause of a change of instances. On a route for people it is an operator, if it has a
    /// name or removes something.
    pub fn actor(&self, reason: Reason) -> Actor<'_> {
        let is_forwarded = self.connection == 0;
        let user = if is_forwarded { self.get(OPERATOR_PARAMETER) } else { self.sender.name() };
        if self.is_for_people() && (user.is_some() || reason == Reason::Deregistered) {
            return Actor { detail: user.unwrap_or_default(), ..Actor::new(Reason::Operator) };
        }
        let agent = if is_forwarded { self.get(AGENT_PARAMETER) } else { self.request.header("user-agent") };
        Actor { client_ip: self.remote_ip, agent: agent.unwrap_or_default(), ..Actor::new(reason) }
    }

    /// Return the namespace of a naming request. The names of the configuration API count, too: ignoring them would send
    /// a registration to the default namespace.
    pub fn naming_namespace(&self) -> &str {
        ["namespaceId", "tenant", "namespace"].into_iter().find_map(|name| self.get(name)).unwrap_or("")
    }

    /// Return the group of a naming request, in the same way.
    pub fn naming_group(&self) -> &str {
        self.get("groupName").or_else(|| self.get("group")).unwrap_or("")
    }

    /// # Errors
    /// The sender lacks the permission.
    pub fn check(&self, state: &State, action: Action, resource: Resource<'_>) -> Result<(), Denied> {
        state.stores.decide((&self.sender, self), action, resource, Some(state.now_ms))
    }

    /// Return the client attributes that the rules of gray releases use. A tag in the request takes precedence over the
    /// client's own tag.
    pub fn client_context(&self) -> ClientContext<'_> {
        let tag = self.get("tag").or_else(|| self.request.header("vipserver-tag")).filter(|tag| !tag.is_empty());
        ClientContext { ip: self.client_ip(), tag, labels: None }
    }

    /// Read a boolean parameter. Reject other words: treating them as false would make an instance persistent or hide
    /// it.
    pub fn flag(&self, name: &'static str, default: bool) -> Result<bool, InputError> {
        let wanted = InputError::Value { name, wanted: "true or false" };
        self.get(name).map_or(Ok(default), |text| read_flag(text).ok_or(wanted))
    }

    /// Return the client ip. Proxies put it first in the header (protocol/http.md section 1).
    pub fn client_ip(&self) -> &str {
        client_ip(self.request).unwrap_or(self.remote_ip)
    }
}

/// Answer the request or push an event for Python. The response body is left in `state.body`.
pub(crate) fn route(
    state: &mut State,
    connection: ConnectionId,
    call: CallId,
    (remote_ip, port, has_tls): (&str, Port, bool),
    request: &Request<'_>,
    context: RoutingContext,
) -> Outcome {
    state.stores.settle();
    #[cfg(test)]
    crate::serve::panics::provoke(state, request.path);
    state.body.clear();
    state.requests.http += u64::from(matches!(context, RoutingContext::New));
    let normal = normal_path(request.path);
    let path = state.fixed.context_path.declared(&normal);
    let mut request = *request;
    request.path = &path;
    if request.method == "HEAD" {
        request.method = "GET";
    }
    let request = &request;
    state.metrics.begin(request.method, request.path);
    if port == Port::Console
        && !is_from_tool(request)
        && state.stores.access.hidden_from_console.has(request.method, request.path)
    {
        let message = "This is the port of the console. Applications use the main port.";
        responses::error_page(&mut state.body, 404, "Not Found", message, request.path, state.now_ms);
        return Outcome::Response(responses::NOT_FOUND_JSON);
    }
    let is_unseen = matches!(context, RoutingContext::Unseen);
    let parameters = match request.params() {
        Ok(parameters) => parameters,
        Err(_) if is_unseen => Params::default(),
        Err(error) => return refuse_parameters(state, &error.to_string()),
    };
    let is_new = matches!(context, RoutingContext::New);
    let (sender, is_local) = match context {
        RoutingContext::Unseen | RoutingContext::New => {
            let route = (port != Port::Console).then_some((request.method, request.path));
            (state.stores.access.http_sender(route, &(request, &parameters), state.now_ms), false)
        }
        RoutingContext::Authenticated(sender) => (sender, false),
        RoutingContext::Local => (Sender::Trusted, true),
    };
    let sender = match (sender, port) {
        (Sender::Application(Some(user)), Port::Console) => Sender::User(user),
        (Sender::Application(None), Port::Console) => return refuse_without_login(state, request),
        (sender, _) => sender,
    };
    let call = Call { connection, call, remote_ip, request, parameters: &parameters, sender, is_local };
    if is_unseen {
        let shown = Event::Http(describe(state, &call, None));
        state.events.push(Event::RequestShown(Box::new(shown)));
        return Outcome::Delegated;
    }
    if state.has_request_limits()
        && !is_check(&call)
        && let Some(reason) = state.limit_request(remote_ip, is_new, call.sender.required_name())
    {
        responses::result(&mut state.body, 503, "over threshold", Some(&reason));
        return Outcome::Response(responses::TOO_MANY_JSON);
    }
    if changes_something(request) {
        if is_foreign(state, &call) {
            return refuse_page(state, request);
        }
        if let Some(name) = parameters.stray_name() {
            let name: String = name.chars().take(SHOWN_CHARACTERS_MAX).collect();
            return refuse_parameters(state, &format!("{STRAY_NAME}: {name:?}"));
        }
    }
    let is_rebound = !has_tls && needs_no_token(&call) && state.fixed.origins.may_be_rebound(request);
    // On other addresses, applications use any host name, and some of them send the headers of a browser.
    if is_rebound && state.fixed.is_loopback_only && !is_check(&call) {
        return refuse_host(state, request);
    }
    let mut denied = None;
    let is_served = !matches!(call.sender, Sender::Unknown)
        && state.stores.ready
        && !state.fixed.retired.has(request.method, request.path);
    if is_served {
        match answer_locally(state, &call) {
            Some(Outcome::Denied(reason)) => denied = Some(reason),
            Some(outcome) => {
                if is_change_by_a_person(&call, &outcome) {
                    let request = Event::Http(describe(state, &call, None));
                    state.events.push(Event::InstanceChanged(Box::new(request)));
                }
                return outcome;
            }
            None => {}
        }
        state.body.clear();
    }
    let mut delegated = describe(state, &call, denied);
    delegated.is_foreign |= is_rebound || (!has_tls && may_be_embedded(state, &call));
    let event = if is_served { publications::delegate_http(state, &call, delegated) } else { Event::Http(delegated) };
    state.events.push(event);
    Outcome::Delegated
}

/// Return whether a request comes from the web console or a command. Their users see a refusal. Any client can claim
/// this, so it must give no permission.
pub(super) fn is_from_tool(request: &Request<'_>) -> bool {
    request.header(CONSOLE_HEADER).is_some()
        || request.header("user-agent").is_some_and(|agent| agent.starts_with("nacos-core/"))
}

/// Return whether a request is a probe or a heartbeat. Refusing those would remove healthy nodes and instances.
fn is_check(call: &Call<'_>) -> bool {
    const PROBES: [&str; 4] = ["/health", "/health/ready", "/health/live", "/nacos/actuator/health"];
    const FOLDERS: [&str; 4] = [
        "/nacos/v1/console/health",
        "/nacos/v2/console/health",
        "/nacos/v3/console/health",
        "/nacos/v3/admin/core/state",
    ];
    match (call.request.method, call.request.path) {
        ("GET", path) => {
            let folder = path.strip_suffix("/readiness").or_else(|| path.strip_suffix("/liveness"));
            PROBES.contains(&path) || folder.is_some_and(|folder| FOLDERS.contains(&folder))
        }
        ("PUT", "/nacos/v1/ns/instance/beat" | "/nacos/v2/ns/instance/beat") => true,
        ("POST", "/nacos/v3/client/ns/instance") => call.flag("heartBeat", false).unwrap_or(false),
        _ => false,
    }
}

/// Return whether the method can change data.
fn changes_something(request: &Request<'_>) -> bool {
    !matches!(request.method, "GET" | "OPTIONS")
}

/// Return whether a web page of another site sent the request.
fn is_foreign(state: &State, call: &Call<'_>) -> bool {
    state.fixed.origins.is_foreign(call.request, needs_no_token(call))
}

fn needs_no_token(call: &Call<'_>) -> bool {
    matches!(call.sender, Sender::Trusted | Sender::Application(_)) && !call.is_local
}

/// See `Origins::may_be_embedded`. A page has no token, but its browser adds basic authentication.
fn may_be_embedded(state: &State, call: &Call<'_>) -> bool {
    let is_added_by_browser = |header| bearer(header).is_none();
    state.fixed.origins.may_be_embedded(call.request)
        && (needs_no_token(call) || call.request.header("authorization").is_some_and(is_added_by_browser))
}

/// Return whether a user has registered or removed an instance through a route that applications do not use.
fn is_change_by_a_person(call: &Call<'_>, outcome: &Outcome) -> bool {
    let is_accepted = match outcome {
        Outcome::Response(head) => head.as_bytes().starts_with(b"HTTP/1.1 200 "),
        Outcome::Delegated => true,
        _ => false,
    };
    is_accepted && changes_something(call.request) && call.is_for_people() && call.sender.name().is_some()
}

fn refuse_parameters(state: &mut State, why: &str) -> Outcome {
    state.body.extend_from_slice(why.as_bytes());
    Outcome::Response(responses::BAD_REQUEST_TEXT)
}

fn refuse_without_login(state: &mut State, request: &Request<'_>) -> Outcome {
    responses::error_page(&mut state.body, 403, "Forbidden", "user not found!", request.path, state.now_ms);
    Outcome::Response(responses::FORBIDDEN_JSON)
}

fn refuse_page(state: &mut State, request: &Request<'_>) -> Outcome {
    let origin = request.header("origin").unwrap_or("unknown origin");
    let message = format!(
        "Web pages of another site ({origin}) must not change data of this server. If you trust this page, allow its \
         origin with --allowed-origins."
    );
    responses::error_page(&mut state.body, 403, "Forbidden", &message, request.path, state.now_ms);
    Outcome::Response(responses::FORBIDDEN_JSON)
}

fn refuse_host(state: &mut State, request: &Request<'_>) -> Outcome {
    let host = request.header("host").unwrap_or_default();
    let message = format!(
        "Web pages must not use this server under the name {host}. If this name is yours, allow it with \
         --allowed-origins http://{host}"
    );
    responses::error_page(&mut state.body, 403, "Forbidden", &message, request.path, state.now_ms);
    Outcome::Response(responses::FORBIDDEN_JSON)
}

/// Answer a request in the core. Return `None` if it must be delegated to Python.
fn answer_locally(state: &mut State, call: &Call<'_>) -> Option<Outcome> {
    let path = call.request.path.strip_prefix("/nacos/")?;
    match (call.request.method, path) {
        ("GET", "v1/ns/instance/list") => Some(naming_http::list_v1(state, call)),
        ("GET", "v1/ns/service/list") => Some(naming_http::service_list(state, call)),
        ("GET", "v2/ns/instance/list") => Some(naming_http::list_v2(state, call)),
        ("GET", "v3/client/ns/instance/list") => Some(naming_http::list_v3(state, call)),
        ("GET", "v1/cs/configs") => config_http::get_v1(state, call),
        ("POST", "v1/cs/configs/listener") => Some(config_http::listen(state, call)),
        ("GET", "v3/client/cs/config") => config_http::get_v3(state, call),
        _ => route_instance_request(state, call),
    }
}

/// Handle registrations, beats and deregistrations of instances over HTTP. Return `None` for any other request.
pub(crate) fn route_instance_request(state: &mut State, call: &Call<'_>) -> Option<Outcome> {
    let path = call.request.path.strip_prefix("/nacos/")?;
    match (call.request.method, path) {
        ("PUT", "v1/ns/instance/beat" | "v2/ns/instance/beat") => Some(naming_http::beat(state, call)),
        ("POST", "v1/ns/instance") => Some(naming_http::register_v1(state, call)),
        ("DELETE", "v1/ns/instance") => Some(naming_http::deregister_v1(state, call)),
        ("POST", "v2/ns/instance") => Some(naming_http::register_v2(state, call)),
        ("DELETE", "v2/ns/instance") => Some(naming_http::deregister_v3(state, call)),
        // The admin routes differ from the client routes only in the required permission.
        ("POST", "v3/client/ns/instance" | "v3/admin/ns/instance") => Some(naming_http::register_v3(state, call)),
        ("DELETE", "v3/client/ns/instance" | "v3/admin/ns/instance" | "v3/console/ns/instance") => {
            Some(naming_http::deregister_v3(state, call))
        }
        _ => None,
    }
}

impl Credentials for (&Request<'_>, &Params<'_>) {
    fn token(&self) -> Option<&str> {
        let (request, parameters) = self;
        let parameter = || parameters.get("accessToken").filter(|token| !token.is_empty());
        request.header("accesstoken").or_else(parameter).or_else(|| request.header("authorization").and_then(bearer))
    }

    fn has_others(&self) -> bool {
        let (request, parameters) = self;
        ["password", "authorization"].into_iter().any(|name| request.header(name).is_some())
            || ["password", "Authorization"].into_iter().any(|name| parameters.get(name).is_some())
    }
}

impl Source for Call<'_> {
    fn address(&self, proxies: &Networks) -> &str {
        proxies.find_client(self.remote_ip, self.request)
    }

    fn application(&self) -> &str {
        let name =
            self.get("app").or_else(|| self.request.header("client-appname")).or_else(|| self.request.header("app"));
        name.filter(|name| is_app_name(name)).unwrap_or_default()
    }
}

/// Return the request for Python.
fn describe(state: &State, call: &Call<'_>, denied: Option<Denied>) -> HttpRequest {
    let request = call.request;
    let mut headers = Pairs::with_room(request.headers().map(|(name, value)| name.len() + value.len()));
    request.headers().for_each(|(name, value)| headers.push_lowercase(name, &String::from_utf8_lossy(value)));
    HttpRequest {
        connection: call.connection,
        call: call.call,
        method: request.method.to_owned(),
        path: request.path.to_owned(),
        has_trailing_slash: request.has_trailing_slash,
        parameters: Pairs::copy(call.parameters.iter()),
        names_after_content: if changes_something(request) { names_after_content(request) } else { Vec::new() },
        headers,
        body: Bytes::copy_from_slice(call.parameters.other_body().unwrap_or_default()),
        is_foreign: is_foreign(state, call),
        is_from_tool: is_from_tool(request),
        client_ip: call.client_ip().to_owned(),
        remote_ip: call.remote_ip.to_owned(),
        authorized: !matches!(call.sender, Sender::Unknown),
        user: call.sender.name().map(str::to_owned),
        denied: denied.map(|denied| denied.to_string()),
        asker: state.stores.asker(&call.sender, call),
    }
}

/// Return the names of parameters that follow an unencoded `content` value, in the query or in the form.
fn names_after_content(request: &Request<'_>) -> Vec<String> {
    let mut names = names_after_unencoded_value(request.query.as_bytes(), "content");
    if request.is_form() {
        names.extend(names_after_unencoded_value(request.body, "content"));
    }
    names
}

fn client_ip<'a>(request: &Request<'a>) -> Option<&'a str> {
    let forwarded = request.header("x-forwarded-for").and_then(|list| list.split(',').next());
    forwarded.or_else(|| request.header("x-real-ip")).map(str::trim).filter(|ip| !ip.is_empty())
}
