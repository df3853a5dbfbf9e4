//! Naming requests of the v1, v2 and v3 APIs that the core answers (protocol/http.md sections 2 and 6.1).

use serde::Deserialize;

use super::forwarded::forward_to_owner;
use super::http::{Call, Outcome, is_from_tool};
use super::input::{IdStyle, InputError, InstanceInput, ServiceName, check_clusters, check_length};
use super::metadata::{self, MetadataInput, parse_metadata};
use super::responses::{self, Head};
use super::scalar;
use super::snowflake::assign_id;
use super::text::Text;
use crate::limits;
use crate::registry::history::{Actor, Reason};
use crate::registry::{Beat, Form, Instance, Publisher, View};
use crate::serve::event::{Api, Event, InstanceRemoved, PersistentInstance, UdpSubscribed};
use crate::serve::rights::{ANY, Action, Kind, Resource};
use crate::serve::{Refusal, State};

const JSON_HINT: &str = "The JSON body is ignored: send the parameters in the query or as a form.";

pub fn list_v1(state: &mut State, call: &Call<'_>) -> Outcome {
    let result = (|| {
        let service = read_service(state, call)?;
        let clusters = call.get("clusters").or_else(|| call.get("clusterName")).unwrap_or("");
        check_clusters(clusters)?;
        let view = View { clusters, healthy_only: call.flag("healthyOnly", false)?, form: Form::Version1 };
        state.write_service_info(service.key(), &view);
        note_udp_subscriber(state, call, &service, clusters);
        Ok(responses::OK_JSON)
    })();
    finish(state, call, Api::V1, result)
}

/// Respond like v1, wrapped in a result object.
pub fn list_v2(state: &mut State, call: &Call<'_>) -> Outcome {
    let result = (|| {
        let service = read_service(state, call)?;
        let clusters = call.get("clusterName").or_else(|| call.get("clusters")).unwrap_or("");
        check_clusters(clusters)?;
        let view = View { clusters, healthy_only: call.flag("healthyOnly", false)?, form: Form::Http };
        state.body.extend_from_slice(b"{\"code\":0,\"message\":\"success\",\"data\":");
        state.write_service_info(service.key(), &view);
        state.body.push(b'}');
        Ok(responses::OK_JSON)
    })();
    finish(state, call, Api::V3, result)
}

pub fn list_v3(state: &mut State, call: &Call<'_>) -> Outcome {
    let result = (|| {
        let service = read_service(state, call)?;
        let clusters = call.get("clusterName").or_else(|| call.get("clusters")).unwrap_or("");
        check_clusters(clusters)?;
        let view = View { clusters, healthy_only: false, form: Form::Http };
        state.body.extend_from_slice(b"{\"code\":0,\"message\":\"success\",\"data\":");
        if !state.stores.registry.write_cached_instances(service.key(), &view, state.now_ms, &mut state.body) {
            state.stores.write().registry.write_instances(service.key(), &view, state.now_ms, &mut state.body);
        }
        state.body.push(b'}');
        Ok(responses::OK_JSON)
    })();
    finish(state, call, Api::V3, result)
}

pub fn register_v1(state: &mut State, call: &Call<'_>) -> Outcome {
    register(state, call, Api::V1)
}

pub fn register_v2(state: &mut State, call: &Call<'_>) -> Outcome {
    register(state, call, Api::V3)
}

pub fn register_v3(state: &mut State, call: &Call<'_>) -> Outcome {
    match call.flag("heartBeat", false) {
        Ok(true) => {}
        Ok(false) => return register(state, call, Api::V3),
        Err(error) => return finish(state, call, Api::V3, Err(error.into())),
    }
    let result = (|| {
        let service = service(state, call, Action::Write)?;
        let (ip, port) = address(call)?;
        state.stores.note_keeper(&call.sender, service.key(), (ip, port), state.now_ms);
        if forward_to_owner(state, call, ip, port) {
            return Ok(None);
        }
        if state.stores.registry.diverts_beat(ip, port, service.key(), state.now_ms) {
            return Ok(Some(divert_beat(state)));
        }
        match state.beat(ip, port, service.key()) {
            Beat::Known { .. } => responses::result(&mut state.body, 0, "success", Some("ok")),
            Beat::Unknown => responses::result(&mut state.body, 21003, "instance not found", None),
        }
        Ok(Some(responses::OK_JSON))
    })();
    finish_or_delegate(state, call, Api::V3, result)
}

pub fn deregister_v1(state: &mut State, call: &Call<'_>) -> Outcome {
    deregister(state, call, Api::V1)
}

pub fn deregister_v3(state: &mut State, call: &Call<'_>) -> Outcome {
    deregister(state, call, Api::V3)
}

pub fn service_list(state: &mut State, call: &Call<'_>) -> Outcome {
    let result = (|| {
        let page_no = whole_number(call, "pageNo")?;
        let page_size = whole_number(call, "pageSize")?.clamp(0, limits::SERVICE_PAGE_COUNT_MAX as i64) as usize;
        // The service name is a placeholder: only namespace and group are used.
        let scope = ServiceName::new(call.naming_namespace(), call.naming_group(), "any")?;
        call.check(state, Action::Read, Resource { kind: Kind::Naming, key: (scope.namespace, scope.group, ANY) })?;
        let (count, names) = state.stores.registry.list_services(scope.namespace, scope.group, page_no, page_size);
        let body = &mut state.body;
        body.extend_from_slice(b"{\"count\":");
        body.extend_from_slice(itoa::Buffer::new().format(count).as_bytes());
        body.extend_from_slice(b",\"doms\":");
        serde_json::to_writer(&mut *body, &names).expect("writing to memory cannot fail");
        body.push(b'}');
        Ok(responses::OK_JSON)
    })();
    finish(state, call, Api::V1, result)
}

/// A beat has room for the longest metadata of a registration.
const BEAT_CHARACTERS_MAX: usize = limits::METADATA_TEXT_CHARACTERS_MAX + 4096;

/// JSON of the `beat` parameter of 1.x clients.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct BeatInput<'a> {
    #[serde(borrow)]
    ip: Text<'a>,
    #[serde(deserialize_with = "scalar::whole_number")]
    port: i64,
    #[serde(default, deserialize_with = "scalar::number")]
    weight: Option<f64>,
    #[serde(borrow)]
    cluster: Option<Text<'a>>,
    #[serde(borrow, default, deserialize_with = "metadata::read")]
    metadata: Option<MetadataInput<'a>>,
}

/// Handle a heartbeat of a 1.x client. A full beat, which describes the instance, registers it if it is unknown.
pub fn beat(state: &mut State, call: &Call<'_>) -> Outcome {
    let result = (|| {
        let service = service(state, call, Action::Write)?;
        check_length("beat", call.get("beat").unwrap_or(""), BEAT_CHARACTERS_MAX)?;
        let full = match call.get("beat") {
            None | Some("null") => None,
            Some(text) => Some(
                serde_json::from_str::<BeatInput<'_>>(text)
                    .map_err(|_| InputError::Value { name: "beat", wanted: "a JSON object with ip and port" })?,
            ),
        };
        let (ip, port) = match &full {
            None => address(call)?,
            Some(beat) => (beat.ip.trim(), u16::try_from(beat.port).map_err(|_| InputError::Port)?),
        };
        state.stores.note_keeper(&call.sender, service.key(), (ip, port), state.now_ms);
        if forward_to_owner(state, call, ip, port) {
            return Ok(None);
        }
        if state.stores.registry.diverts_beat(ip, port, service.key(), state.now_ms) {
            return Ok(Some(divert_beat(state)));
        }
        let mut known = state.beat(ip, port, service.key());
        if matches!(known, Beat::Unknown) && full.is_some() {
            // Another thread may register the instance until this one has the exclusive lock.
            known = state.stores.write().registry.beat(ip, port, service.key(), state.now_ms);
        }
        let (interval_ms, code) = match (known, full) {
            (Beat::Known { interval_ms }, _) => (interval_ms, 10200),
            (Beat::Unknown, None) => (limits::BEAT_INTERVAL_MS_DEFAULT, 20404),
            (Beat::Unknown, Some(beat)) => (publish_beat(state, &service, beat, call)?, 10200),
        };
        let body = &mut state.body;
        body.extend_from_slice(b"{\"clientBeatInterval\":");
        body.extend_from_slice(itoa::Buffer::new().format(interval_ms).as_bytes());
        body.extend_from_slice(b",\"code\":");
        body.extend_from_slice(itoa::Buffer::new().format(code).as_bytes());
        body.extend_from_slice(b",\"lightBeatEnabled\":");
        body.extend_from_slice(if state.stores.light_beat { b"true}" } else { b"false}" });
        Ok(Some(responses::OK_JSON))
    })();
    finish_or_delegate(state, call, Api::V1, result)
}

/// Refuse a heartbeat with an error after which clients try their next server.
fn divert_beat(state: &mut State) -> Head {
    responses::result(&mut state.body, 503, "This member is cut off from the others, please try another one.", None);
    responses::UNAVAILABLE_JSON
}

fn publish_beat(
    state: &mut State,
    service: &ServiceName<'_>,
    beat: BeatInput<'_>,
    call: &Call<'_>,
) -> Result<u64, Refusal> {
    let mut input = InstanceInput {
        ip: Some(beat.ip),
        port: beat.port,
        weight: beat.weight,
        cluster_name: beat.cluster,
        metadata: beat.metadata,
        ..InstanceInput::default()
    };
    assign_id(state, &mut input, service);
    let instance = state.stores.admission.read(input, service, true, IdStyle::Grouped)?;
    let publisher = Publisher::address(&instance.ip, instance.port, true);
    let (ip, port) = (instance.ip.clone(), instance.port);
    state.admit_instances((&publisher, service.key()), instance.load(), call.remote_ip)?;
    state.publish(call.actor(Reason::Registered), &publisher, service.key(), vec![instance])?;
    match state.stores.write().registry.beat(&ip, port, service.key(), state.now_ms) {
        Beat::Known { interval_ms } => Ok(interval_ms),
        Beat::Unknown => Ok(limits::BEAT_INTERVAL_MS_DEFAULT),
    }
}

fn register(state: &mut State, call: &Call<'_>, api: Api) -> Outcome {
    let result = (|| {
        let service = service(state, call, Action::Write)?;
        let mut input = instance_input(call)?;
        let ephemeral = call.flag("ephemeral", state.stores.ephemeral_default)?;
        assign_id(state, &mut input, &service);
        if !ephemeral {
            return delegate_persistent(state, call, api, &service, input, true);
        }
        let style = if api == Api::V3 { IdStyle::Absent } else { IdStyle::Grouped };
        let instance = state.stores.admission.read(input, &service, true, style)?;
        state.stores.note_keeper(&call.sender, service.key(), (&instance.ip, instance.port), state.now_ms);
        if forward_to_owner(state, call, &instance.ip, instance.port) {
            return Ok(None);
        }
        let publisher = Publisher::address(&instance.ip, instance.port, true);
        state.admit_instances((&publisher, service.key()), instance.load(), call.remote_ip)?;
        state.publish(call.actor(Reason::Registered), &publisher, service.key(), vec![instance])?;
        Ok(Some(()))
    })();
    acknowledge(state, call, api, result)
}

fn deregister(state: &mut State, call: &Call<'_>, api: Api) -> Outcome {
    let result = (|| {
        let service = service(state, call, Action::Write)?;
        let (ip, port) = address(call)?;
        let is_persistent = state.stores.registry.has_persistent(service.key(), ip, port);
        if !call.flag("ephemeral", state.stores.ephemeral_default && !is_persistent)? {
            if !is_persistent {
                check_no_other_instance(state, call, api, &service, (ip, port))?;
            }
            let input = InstanceInput { ip: Some(ip.into()), port: i64::from(port), ..InstanceInput::default() };
            return delegate_persistent(state, call, api, &service, input, false);
        }
        if remove_lost(state, call, &service, (ip, port)) {
            return Ok(Some(()));
        }
        let publisher = Publisher::address(ip, port, true);
        if let Some(operator) = call.operator() {
            let found = state.stores.registry.instances(service.key()).find(|(own, _)| **own == publisher);
            state.events.extend(found.map(|(_, instance)| report_removal(&service, instance, operator)));
        }
        if forward_to_owner(state, call, ip, port) {
            return Ok(None);
        }
        let (key, now_ms) = (service.key(), state.now_ms);
        if !call.is_for_people()
            && state.stores.write_quietly().registry.leave_to_other_workers(&publisher, key, now_ms)
        {
            return Ok(Some(()));
        }
        if !state.withdraw(call.actor(Reason::Deregistered), &publisher, key) {
            check_no_other_instance(state, call, api, &service, (ip, port))?;
        }
        Ok(Some(()))
    })();
    acknowledge(state, call, api, result)
}

/// Remove an instance that was registered over a connection to a lost member. Return true if that was the only
/// registration of the address. The route of version 1 counts, because scripts of operators use it, unless the sender
/// may be a worker with a registration of its own.
fn remove_lost(state: &mut State, call: &Call<'_>, service: &ServiceName<'_>, address: (&str, u16)) -> bool {
    let (key, now_ms) = (service.key(), state.now_ms);
    if !state.stores.registry.has_lost_owners() || call.request.path.starts_with("/nacos/v3/client/") {
        return false;
    }
    if !call.is_for_people() && state.stores.registry.has_beating(key, address) {
        return false;
    }
    let Some(instance) = state.stores.registry.find_lost(key, address) else { return false };
    state.events.extend(call.operator().map(|operator| report_removal(service, instance, operator)));
    let actor = Actor { detail: call.sender.name().unwrap_or_default(), ..call.actor(Reason::Operator) };
    let registry = &mut state.stores.write().registry;
    registry.recorded(actor, now_ms, |registry| registry.remove_lost(key, address, now_ms));
    registry.instances(key).all(|(_, instance)| (&*instance.ip, instance.port) != address)
}

/// Return the event that notifies Python that an operator removes an instance.
fn report_removal(service: &ServiceName<'_>, instance: &Instance, operator: String) -> Event {
    Event::InstanceRemoved(InstanceRemoved {
        service: (service.namespace.to_owned(), service.group.to_owned(), service.name.to_owned()),
        instance: (instance.ip.to_string(), instance.port, instance.cluster.as_str().to_owned()),
        operator,
    })
}

/// Validate a persistent instance and delegate it to Python, because it must go through the log.
fn delegate_persistent(
    state: &mut State,
    call: &Call<'_>,
    api: Api,
    service: &ServiceName<'_>,
    mut input: InstanceInput<'_>,
    register: bool,
) -> Result<Option<()>, Refusal> {
    if input.instance_id.is_none() {
        input.instance_id = Some(input.grouped_id(service).into());
    }
    let instance = serde_json::to_vec(&input).expect("writing to memory cannot fail");
    state.stores.admission.read(input, service, false, IdStyle::AsSent)?;
    if register {
        state.stores.registry.check_kind(service.key(), false, state.now_ms)?;
    }
    state.events.push(Event::Persistent(PersistentInstance {
        connection: call.connection,
        call: call.call,
        api,
        register,
        namespace: service.namespace.to_owned(),
        group: service.group.to_owned(),
        service: service.name.to_owned(),
        instance,
        operator: call.operator(),
    }));
    Ok(None)
}

/// Refuse an operator's removal that found nothing, although the address is registered in another way. Applications
/// get `ok` as in Nacos: they remove only their own instance, and a successor may have taken the address.
fn check_no_other_instance(
    state: &State,
    call: &Call<'_>,
    api: Api,
    service: &ServiceName<'_>,
    (ip, port): (&str, u16),
) -> Result<(), InputError> {
    if api == Api::V1 || call.request.path.starts_with("/nacos/v3/client/") {
        return Ok(());
    }
    let mut instances = state.stores.registry.instances(service.key());
    let Some((publisher, _)) = instances.find(|(_, instance)| (&*instance.ip, instance.port) == (ip, port)) else {
        return Ok(());
    };
    Err(InputError::NotRemovable(match publisher {
        Publisher::Address { ephemeral: true, .. } => "it is ephemeral, so send ephemeral=true",
        Publisher::Address { ephemeral: false, .. } => "it is persistent, so send ephemeral=false",
        _ => "it belongs to the gRPC connection of its application, so stop that, or disable the instance",
    }))
}

/// Return the service whose list the sender wants, if it has the permission.
fn read_service<'a>(state: &State, call: &'a Call<'_>) -> Result<ServiceName<'a>, Refusal> {
    let service = service(state, call, Action::Read)?;
    state.stores.registry.note_read(service.key(), state.now_ms);
    Ok(service)
}

/// Return the requested service if the sender has the permission.
fn service<'a>(state: &State, call: &'a Call<'_>, action: Action) -> Result<ServiceName<'a>, Refusal> {
    let name = call.get("serviceName").ok_or(InputError::Missing("serviceName"))?;
    let service = ServiceName::new(call.naming_namespace(), call.naming_group(), name)?;
    call.check(state, action, Resource { kind: Kind::Naming, key: service.key() })?;
    Ok(service)
}

fn address<'a>(call: &'a Call<'_>) -> Result<(&'a str, u16), InputError> {
    let ip = call.get("ip").map(str::trim).ok_or(InputError::Missing("ip"))?;
    Ok((ip, u16::try_from(port(call)?).map_err(|_| InputError::Port)?))
}

fn port(call: &Call<'_>) -> Result<i64, InputError> {
    call.get("port").ok_or(InputError::Missing("port"))?.trim().parse().map_err(|_| InputError::Port)
}

fn whole_number(call: &Call<'_>, name: &'static str) -> Result<i64, InputError> {
    let wanted = InputError::Value { name, wanted: "a whole number" };
    call.get(name).ok_or(InputError::Missing(name))?.trim().parse().map_err(|_| wanted)
}

fn instance_input<'a>(call: &'a Call<'_>) -> Result<InstanceInput<'a>, InputError> {
    let ip = call.get("ip").ok_or(InputError::Missing("ip"))?;
    let port = port(call)?;
    let weight = match call.get("weight") {
        None => None,
        Some(text) => {
            Some(text.trim().parse::<f64>().map_err(|_| InputError::Value { name: "weight", wanted: "a number" })?)
        }
    };
    let enabled = call.flag("enable", true)?;
    Ok(InstanceInput {
        ip: Some(ip.into()),
        port,
        weight,
        healthy: Some(call.flag("healthy", true)?),
        enabled: Some(call.flag("enabled", enabled)?),
        cluster_name: call.get("clusterName").or_else(|| call.get("cluster")).map(Text::from),
        metadata: parse_metadata(call.get("metadata").unwrap_or(""))?,
        ..InstanceInput::default()
    })
}

/// Push an event if a list request subscribes to UDP pushes. The clients that support it are listed in
/// protocol/semantics.md section 3.
fn note_udp_subscriber(state: &mut State, call: &Call<'_>, service: &ServiceName<'_>, clusters: &str) {
    let Some(port) = call.get("udpPort").and_then(|port| port.parse::<u16>().ok()).filter(|port| *port > 0) else {
        return;
    };
    if !state.fixed.udp_push {
        return;
    }
    // The Java client sends its type in User-Agent and only the version in Client-Version. Other clients send the type
    // in Client-Version.
    let mut agents = ["user-agent", "client-version"].into_iter().filter_map(|name| call.request.header(name));
    let Some(agent) = agents.find(|agent| supports_udp_push(agent)) else { return };
    state.events.push(Event::UdpSubscribed(UdpSubscribed {
        // Use the socket's address, so that a client cannot direct pushes to another host.
        ip: call.remote_ip.to_owned(),
        port,
        agent: agent.to_owned(),
        asker: state.stores.asker(&call.sender, call),
        namespace: service.namespace.to_owned(),
        group: service.group.to_owned(),
        service: service.name.to_owned(),
        clusters: clusters.to_owned(),
    }));
}

fn supports_udp_push(agent: &str) -> bool {
    const KINDS: [(&str, [u32; 3]); 5] = [
        ("Nacos-Java-Client", [0, 1, 0]),
        ("Nacos-Go-Client", [0, 1, 0]),
        ("Nacos-C-Client", [1, 0, 12]),
        ("Nacos-CSharp-Client", [0, 9, 0]),
        ("Nacos-DNS", [0, 4, 3]),
    ];
    KINDS.iter().any(|(kind, oldest)| {
        let Some(version) = agent.strip_prefix(kind) else { return false };
        let mut numbers = version.trim_start_matches([':', 'v', '-']).split(['.', '-']).map(str::parse::<u32>);
        let mut next = || numbers.next().and_then(Result::ok).unwrap_or(0);
        [next(), next(), next()] >= *oldest
    })
}

/// Respond with `ok` in the format of the API, or with an error. `Ok(None)` means that the request was delegated.
fn acknowledge(state: &mut State, call: &Call<'_>, api: Api, result: Result<Option<()>, Refusal>) -> Outcome {
    let result = result.map(|done| {
        done.map(|()| {
            if api == Api::V3 {
                responses::result(&mut state.body, 0, "success", Some("ok"));
                return responses::OK_JSON;
            }
            state.body.extend_from_slice(b"ok");
            responses::OK_TEXT
        })
    });
    finish_or_delegate(state, call, api, result)
}

/// Like `finish`. `Ok(None)` means that the request was delegated.
fn finish_or_delegate(state: &mut State, call: &Call<'_>, api: Api, result: Result<Option<Head>, Refusal>) -> Outcome {
    match result.transpose() {
        Some(result) => finish(state, call, api, result),
        None => Outcome::Delegated,
    }
}

fn finish(state: &mut State, call: &Call<'_>, api: Api, result: Result<Head, Refusal>) -> Outcome {
    result.map(Outcome::Response).unwrap_or_else(|refusal| {
        state.body.clear();
        refuse(state, call, api, refusal)
    })
}

fn refuse(state: &mut State, call: &Call<'_>, api: Api, refusal: Refusal) -> Outcome {
    let now_ms = state.now_ms;
    if let Some(reason) = refusal.name_fault().filter(|_| !call.is_for_people() && !is_from_tool(call.request)) {
        state.stores.note_invalid((&call.sender, call), &reason, call.get("serviceName").unwrap_or_default(), now_ms);
    }
    let has_json = call.request.body.trim_ascii_start().starts_with(b"{");
    let body = &mut state.body;
    Outcome::Response(match (refusal, api) {
        (Refusal::Input(error @ InputError::Missing(_)), Api::V1) if has_json => {
            body.extend_from_slice(format!("{error} {JSON_HINT}").as_bytes());
            responses::BAD_REQUEST_TEXT
        }
        (Refusal::Denied(denied), _) => return Outcome::Denied(denied),
        (Refusal::OverBudget(error), _) => {
            responses::result(body, 503, "over threshold", Some(&error.to_string()));
            responses::UNAVAILABLE_JSON
        }
        (Refusal::Input(error), _) if error.is_filter_error() && !call.request.path.starts_with("/nacos/v3/") => {
            body.extend_from_slice(format!("{error}\r\n").as_bytes());
            responses::BAD_REQUEST_FILTER
        }
        (Refusal::Input(error @ InputError::Metadata(_)), Api::V1 | Api::Grpc) => {
            let message = format!("Server failed, caused: ErrCode:400, ErrMsg:{error};caused: {error};");
            responses::error_page(body, 500, "Internal Server Error", &message, call.request.path, now_ms);
            responses::SERVER_ERROR_JSON
        }
        (Refusal::Input(error), Api::V1 | Api::Grpc) => {
            body.extend_from_slice(error.to_string().as_bytes());
            responses::BAD_REQUEST_TEXT
        }
        (Refusal::Registry(error), Api::V1 | Api::Grpc) => {
            body.extend_from_slice(format!("errCode: 400, errMsg: {error} ").as_bytes());
            responses::BAD_REQUEST_TEXT
        }
        (Refusal::Input(InputError::Missing(name)), Api::V3) => {
            let data = format!("Required parameter '{name}' type String is not present");
            let data = if has_json { format!("{data}. {JSON_HINT}") } else { data };
            responses::result(body, 10000, "parameter missing", Some(&data));
            responses::BAD_REQUEST_JSON
        }
        (Refusal::Input(error), Api::V3) => {
            let code = match error {
                InputError::Weight => 21001,
                InputError::Metadata(_) => 21002,
                _ => 20002,
            };
            responses::result(body, code, "parameter validate error", Some(&error.to_string()));
            responses::BAD_REQUEST_JSON
        }
        (Refusal::Registry(error), Api::V3) => {
            responses::result(body, 21004, "instance error", Some(&format!("errCode: 400, errMsg: {error} ")));
            responses::BAD_REQUEST_JSON
        }
    })
}

#[cfg(test)]
mod tests {
    use super::supports_udp_push;

    #[test]
    fn only_supported_clients_get_udp_push() {
        assert!(supports_udp_push("Nacos-Java-Client:v1.4.7"));
        assert!(supports_udp_push("Nacos-Go-Client:v1.0.1"));
        assert!(supports_udp_push("Nacos-CSharp-Client:v0.9.0"));
        assert!(!supports_udp_push("Nacos-CSharp-Client:v0.8.0"));
        assert!(!supports_udp_push("curl/8.0"));
    }
}
