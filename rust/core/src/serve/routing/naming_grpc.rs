//! Naming requests over gRPC (protocol/grpc.md section 5). An ephemeral instance belongs to the connection that
//! registered it.

use serde::Deserialize;

use super::grpc::{
    BAD_PAYLOAD, Call, INVALID_PARAMETER, OVER_THRESHOLD, Outcome, close_ok, error_response, failure, malformed,
    open_ok, read,
};
use super::input::{IdStyle, InputError, InstanceInput, ServiceName, check_clusters};
use super::responses::json_string;
use super::scalar;
use super::snowflake::assign_id;
use super::text::Text;
use crate::limits;
use crate::registry::history::Reason;
use crate::registry::{Instance, Publisher, ResourceKey, View};
use crate::serve::event::{Api, Event, PersistentInstance};
use crate::serve::rights::{ANY, Action, Kind, Resource};
use crate::serve::{Budget, Refusal, State};

const REGISTER: &str = "registerInstance";
const DEREGISTER: &str = "deregisterInstance";
const BATCH_REGISTER: &str = "batchRegisterInstance";
const LIST_TOO_LARGE: u32 = 413;

/// Fields of all naming requests. Each request type uses only some of them.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct NamingRequest<'a> {
    #[serde(borrow)]
    request_id: Option<Text<'a>>,
    #[serde(borrow)]
    namespace: Option<Text<'a>>,
    #[serde(borrow)]
    service_name: Option<Text<'a>>,
    #[serde(borrow)]
    group_name: Option<Text<'a>>,
    #[serde(rename = "type", borrow)]
    kind: Option<Text<'a>>,
    #[serde(borrow)]
    instance: Option<InstanceInput<'a>>,
    #[serde(borrow)]
    instances: Option<Vec<InstanceInput<'a>>>,
    subscribe: bool,
    #[serde(borrow)]
    clusters: Option<Text<'a>>,
    #[serde(borrow)]
    cluster: Option<Text<'a>>,
    healthy_only: bool,
    #[serde(deserialize_with = "scalar::whole_number")]
    page_no: i64,
    #[serde(deserialize_with = "scalar::whole_number")]
    page_size: i64,
}

type Asked<'a> = (&'a Call<'a>, &'a NamingRequest<'a>);

impl<'a> NamingRequest<'a> {
    /// Return the requested service if the sender has the permission.
    fn service(&'a self, state: &State, call: &Call<'_>, action: Action) -> Result<ServiceName<'a>, Refusal> {
        let service = ServiceName::new(
            self.namespace.as_deref().unwrap_or(""),
            self.group_name.as_deref().unwrap_or(""),
            self.service_name.as_deref().unwrap_or(""),
        )?;
        call.check(state, action, Resource { kind: Kind::Naming, key: service.key() })?;
        Ok(service)
    }
}

pub(crate) fn instance(state: &mut State, call: &Call<'_>) -> Outcome {
    const RESPONSE: &str = "InstanceResponse";
    let Some(mut request) = read::<NamingRequest<'_>>(call) else {
        return malformed(state);
    };
    let input = request.instance.take();
    let done = (|| {
        let service = request.service(state, call, Action::Write)?;
        match request.kind.as_deref().unwrap_or("") {
            REGISTER => {
                let mut input = input.ok_or(InputError::Missing("instance"))?;
                assign_id(state, &mut input, &service);
                let style = input.grpc_id_style();
                let instance = state.stores.admission.read(input, &service, true, style)?;
                publish(state, call, &service, vec![instance])?;
                Ok(REGISTER)
            }
            DEREGISTER => {
                // The client may come from a member that has crashed, and may not have registered again.
                if let Some(Ok(it)) = input.map(|it| it.for_removal().into_instance(&service, true, IdStyle::Absent)) {
                    state.stores.write_quietly().registry.note_withdrawal(service.key(), &it);
                }
                withdraw(state, call, &service);
                Ok(DEREGISTER)
            }
            other => Err(InputError::RequestType(other.to_owned()).into()),
        }
    })();
    finish(state, (call, &request), RESPONSE, done)
}

pub(crate) fn batch_instance(state: &mut State, call: &Call<'_>) -> Outcome {
    const RESPONSE: &str = "BatchInstanceResponse";
    let Some(mut request) = read::<NamingRequest<'_>>(call) else {
        return malformed(state);
    };
    let inputs = request.instances.take().unwrap_or_default();
    let done = (|| {
        let service = request.service(state, call, Action::Write)?;
        let kind = request.kind.as_deref().unwrap_or("");
        if kind != BATCH_REGISTER {
            return Err(InputError::RequestType(kind.to_owned()).into());
        }
        if inputs.len() > limits::BATCH_INSTANCES_COUNT_MAX {
            return Err(InputError::TooLong { name: "instances", max: limits::BATCH_INSTANCES_COUNT_MAX }.into());
        }
        let mut instances = Vec::with_capacity(inputs.len());
        for mut input in inputs {
            assign_id(state, &mut input, &service);
            let style = input.grpc_id_style();
            instances.push(state.stores.admission.read(input, &service, true, style)?);
        }
        if instances.is_empty() {
            // Clients send an empty batch after they removed its last instance. Then this connection publishes nothing
            // in the service any more.
            withdraw(state, call, &service);
        } else {
            publish(state, call, &service, instances)?;
        }
        Ok(BATCH_REGISTER)
    })();
    finish(state, (call, &request), RESPONSE, done)
}

/// Replace the instances that the sender has in a service.
fn publish(
    state: &mut State,
    call: &Call<'_>,
    service: &ServiceName<'_>,
    instances: Vec<Instance>,
) -> Result<(), Refusal> {
    let publisher = Publisher::Connection(call.client.connection);
    let load = instances.iter().map(Instance::load).sum();
    state.admit_instances((&publisher, service.key()), load, &call.client.remote_ip)?;
    call.client.note_application(service.key(), &instances);
    state.publish(call.client.actor(Reason::Registered), &publisher, service.key(), instances)?;
    call.client.first_service.get_or_init(|| ResourceKey::new(service.key()));
    Ok(())
}

fn withdraw(state: &mut State, call: &Call<'_>, service: &ServiceName<'_>) {
    let publisher = Publisher::Connection(call.client.connection);
    state.withdraw(call.client.actor(Reason::Deregistered), &publisher, service.key());
}

/// Validate a persistent instance and delegate it to Python, because it must go through the log.
pub(crate) fn persistent_instance(state: &mut State, call: &Call<'_>) -> Outcome {
    const RESPONSE: &str = "InstanceResponse";
    let Some(mut request) = read::<NamingRequest<'_>>(call) else {
        return malformed(state);
    };
    let input = request.instance.take();
    let checked = (|| {
        let service = request.service(state, call, Action::Write)?;
        let register = match request.kind.as_deref().unwrap_or("") {
            REGISTER => true,
            DEREGISTER => false,
            other => return Err(InputError::RequestType(other.to_owned()).into()),
        };
        let mut input = input.ok_or(InputError::Missing("instance"))?;
        if register {
            assign_id(state, &mut input, &service);
            if input.grpc_id_style() == IdStyle::Grouped && input.instance_id.as_deref().is_none_or(str::is_empty) {
                input.instance_id = Some(input.grouped_id(&service).into());
            }
        } else {
            input = input.for_removal();
        }
        let instance = serde_json::to_vec(&input).expect("writing to memory cannot fail");
        state.stores.admission.read(input, &service, false, IdStyle::AsSent)?;
        if register {
            state.stores.registry.check_kind(service.key(), false, state.now_ms)?;
        }
        Ok(PersistentInstance {
            connection: call.client.connection,
            call: call.call,
            api: Api::Grpc,
            register,
            namespace: service.namespace.to_owned(),
            group: service.group.to_owned(),
            service: service.name.to_owned(),
            instance,
            operator: None,
        })
    })();
    match checked {
        Ok(event) => {
            state.events.push(Event::Persistent(event));
            Outcome::Delegated
        }
        Err(refusal) => refuse(state, (call, &request), RESPONSE, refusal),
    }
}

pub(crate) fn subscribe_service(state: &mut State, call: &Call<'_>) -> Outcome {
    const RESPONSE: &str = "SubscribeServiceResponse";
    let Some(request) = read::<NamingRequest<'_>>(call) else {
        return malformed(state);
    };
    let clusters = request.clusters.as_deref().unwrap_or("");
    let service =
        match request.service(state, call, Action::Read).and_then(|service| Ok((service, check_clusters(clusters)?))) {
            Ok((service, ())) => service,
            Err(refusal) => return refuse(state, (call, &request), RESPONSE, refusal),
        };
    let connection = call.client.connection;
    let subscription = if request.subscribe {
        let registry = &state.stores.write_quietly().registry; // the counts must not change before the subscription
        let counts @ (_, total_count) = registry.subscription_counts(connection);
        if state.budgets.is_within_reach(Budget::Subscriptions, total_count + 1)
            && registry.subscription(connection, service.key()).is_none()
            && let Err(refusal) = state.admit(Budget::Subscriptions, counts, 1, &call.client.remote_ip)
        {
            return refuse(state, (call, &request), RESPONSE, refusal.into());
        }
        state.stores.write_quietly().registry.subscribe(connection, service.key(), clusters)
    } else {
        state.stores.write().unsubscribe(call.client, service.key(), state.now_ms);
        None
    };
    open_ok(&mut state.body, request.request_id.as_deref(), Some("success"));
    state.body.extend_from_slice(b",\"serviceInfo\":");
    let view =
        View { clusters, healthy_only: false, form: call.client.list_form(&state.stores.registry, service.key()) };
    let is_written = close_with_list(state, &service, &view);
    // The subscription stands even if the list is too large, so the client gets the first list that fits.
    if let Some(subscription) = subscription {
        state.plan_first_push(subscription);
    }
    if !is_written {
        if request.subscribe {
            return refuse_list(state, RESPONSE, &service);
        }
        // Clients ignore the list when they unsubscribe, but some need the field. This filter matches no cluster.
        state.write_service_info(service.key(), &View { clusters: ",", ..view });
        close_ok(&mut state.body);
    }
    Outcome::Response(RESPONSE)
}

pub(crate) fn service_query(state: &mut State, call: &Call<'_>) -> Outcome {
    const RESPONSE: &str = "QueryServiceResponse";
    let Some(request) = read::<NamingRequest<'_>>(call) else {
        return malformed(state);
    };
    let clusters = request.cluster.as_deref().unwrap_or("");
    let service =
        match request.service(state, call, Action::Read).and_then(|service| Ok((service, check_clusters(clusters)?))) {
            Ok((service, ())) => service,
            Err(refusal) => return refuse(state, (call, &request), RESPONSE, refusal),
        };
    open_ok(&mut state.body, request.request_id.as_deref(), None);
    state.body.extend_from_slice(b",\"serviceInfo\":");
    if state.stores.registry.subscription(call.client.connection, service.key()).is_none() && !call.client.is_command()
    {
        state.stores.registry.note_read(service.key(), state.now_ms);
    }
    let form = call.client.list_form(&state.stores.registry, service.key());
    let view = View { clusters, healthy_only: request.healthy_only, form };
    if !close_with_list(state, &service, &view) {
        return refuse_list(state, RESPONSE, &service);
    }
    Outcome::Response(RESPONSE)
}

/// End a response with a list. Return false, and add nothing, if clients would not accept its size.
fn close_with_list(state: &mut State, service: &ServiceName<'_>, view: &View<'_>) -> bool {
    if state.stores.registry.is_known_too_large(service.key(), view) {
        return false;
    }
    let start = state.body.len();
    state.write_service_info(service.key(), view);
    close_ok(&mut state.body);
    let fits = state.stores.registry.fits_message(state.body.len());
    if !fits {
        state.body.truncate(start);
    }
    fits
}

fn refuse_list(state: &mut State, response: &'static str, service: &ServiceName<'_>) -> Outcome {
    let message = format!(
        "the instance list of {}@@{} is larger than gRPC clients accept (--list-max-bytes of the server): shorten the \
         metadata of its instances, or split the service",
        service.group, service.name
    );
    failure(state, response, LIST_TOO_LARGE, &message)
}

pub(crate) fn service_list(state: &mut State, call: &Call<'_>) -> Outcome {
    const RESPONSE: &str = "ServiceListResponse";
    let Some(request) = read::<NamingRequest<'_>>(call) else {
        return malformed(state);
    };
    let namespace = request.namespace.as_deref().unwrap_or("");
    // The service name is a placeholder: only namespace and group are used.
    let scope = match ServiceName::new(namespace, request.group_name.as_deref().unwrap_or(""), "any") {
        Ok(scope) => scope,
        Err(error) => return refuse(state, (call, &request), RESPONSE, error.into()),
    };
    if let Err(denied) =
        call.check(state, Action::Read, Resource { kind: Kind::Naming, key: (scope.namespace, scope.group, ANY) })
    {
        return Outcome::Denied(denied);
    }
    let page_size = request.page_size.clamp(0, limits::SERVICE_PAGE_COUNT_MAX as i64) as usize;
    let (count, names) = state.stores.registry.list_services(scope.namespace, scope.group, request.page_no, page_size);
    open_ok(&mut state.body, request.request_id.as_deref(), None);
    let body = &mut state.body;
    body.extend_from_slice(b",\"count\":");
    body.extend_from_slice(itoa::Buffer::new().format(count).as_bytes());
    body.extend_from_slice(b",\"serviceNames\":");
    serde_json::to_writer(&mut *body, &names).expect("writing to memory cannot fail");
    close_ok(body);
    Outcome::Response(RESPONSE)
}

fn finish(
    state: &mut State,
    (call, request): Asked<'_>,
    response: &'static str,
    done: Result<&'static str, Refusal>,
) -> Outcome {
    match done {
        Ok(kind) => {
            open_ok(&mut state.body, request.request_id.as_deref(), None);
            state.body.extend_from_slice(b",\"type\":");
            json_string(&mut state.body, kind);
            close_ok(&mut state.body);
            Outcome::Response(response)
        }
        Err(refusal) => refuse(state, (call, request), response, refusal),
    }
}

/// Respond with an error in the formats of protocol/answers: parameter errors in the response type of the request,
/// others as `ErrorResponse`.
fn refuse(state: &mut State, (call, request): Asked<'_>, response: &'static str, refusal: Refusal) -> Outcome {
    if let Some(reason) = refusal.name_fault().filter(|_| !call.client.is_command()) {
        let name = request.service_name.as_deref().unwrap_or_default();
        state.stores.note_invalid((&call.sender, call), &reason, name, state.now_ms);
    }
    match refusal {
        Refusal::Denied(denied) => Outcome::Denied(denied),
        Refusal::OverBudget(error) => failure(state, response, OVER_THRESHOLD, &error.to_string()),
        Refusal::Input(error @ InputError::RequestType(_)) => {
            error_response(state, INVALID_PARAMETER, INVALID_PARAMETER, &error.to_string())
        }
        Refusal::Input(error @ InputError::Metadata(_)) => failure(state, response, BAD_PAYLOAD, &error.to_string()),
        Refusal::Input(error) => failure(state, response, INVALID_PARAMETER, &format!("Param check invalid:{error}")),
        Refusal::Registry(error) => {
            let message = format!("errCode: 400, errMsg: {error} ");
            error_response(state, INVALID_PARAMETER, INVALID_PARAMETER, &message)
        }
    }
}
