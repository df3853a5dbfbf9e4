"""Endpoints of naming that the core answers itself (rust/core/src/serve/routing/naming_http.rs)."""

from typing import Final

from nacos_core._core import HttpRequest, InstanceRemoved
from nacos_core.common.names import DEFAULT_GROUP, Key, namespace_of
from nacos_core.common.objections import Objection
from nacos_core.domain.naming.model import DEFAULT_CLUSTER
from nacos_core.features.naming.api.instances import find_registered
from nacos_core.features.naming.api.parameters import (
    CLUSTER,
    GROUP_INPUT,
    IP,
    ONE_CLUSTER,
    PORT,
    REQUIRED_PAGE_NO,
    REQUIRED_PAGE_SIZE,
    SERVICE,
    instance_metadata,
    number,
    whole_number,
)
from nacos_core.features.naming.changes import InstanceName, Pairs
from nacos_core.features.naming.instance_log import NoteRemoval
from nacos_core.server.call import Call
from nacos_core.server.context import Context
from nacos_core.server.endpoint import ADMIN, CLIENT, DELETE, GET, POST, PUT, core_endpoint
from nacos_core.server.parameters import NAMESPACE_ID_INPUT, Input, Parameters, composed, flag, optional_flag, text
from nacos_core.server.steps import Findings


class RegisteredInstance(Parameters):
    service: Key = SERVICE
    ip: str = IP
    port: int = PORT
    cluster: str = CLUSTER
    weight: float | None = number("weight", "Share of requests that the instance gets, from 0 to 10000 (default: 1).")
    healthy: bool = flag("healthy", "Whether the instance is healthy (default: true).", default=True)
    enabled: bool | None = optional_flag(
        "enabled", "Whether clients get the instance (default: true).", also=("enable",)
    )
    metadata: Pairs | None = instance_metadata()
    ephemeral: bool = flag("ephemeral", "Whether the instance lives only while it sends beats.", default=True)


class RegisteredOrBeatingInstance(RegisteredInstance):
    is_beat: bool = flag("heartBeat", "Send a heartbeat for the instance instead of registering it.")


class DeregisteredInstance(Parameters):
    service: Key = SERVICE
    ip: str = IP
    port: int = PORT
    ephemeral: bool = flag("ephemeral", "Kind of the instance (default: that of the registered one).", default=True)


class Beat(Parameters):
    service: Key = SERVICE
    ip: str = text("ip", "IP address of the instance, for a beat without `beat`.")
    port: int = whole_number("port", "Port of the instance, for a beat without `beat`.")
    beat: str = composed(
        lambda call, text: text or "",
        Input("beat", "The instance: a JSON object with `ip`, `port`, `weight`, `cluster` and `metadata`.", "json"),
    )


_HEALTHY_ONLY: Final = flag("healthyOnly", "Only healthy instances.")
_CLUSTERS: Final = text("clusters", "Only instances of these clusters, separated by commas.")


class ListedV1(Parameters):
    service: Key = SERVICE
    clusters: str = _CLUSTERS
    cluster: str = ONE_CLUSTER
    healthy_only: bool = _HEALTHY_ONLY
    udp_port: int = whole_number("udpPort", "Port at which the client wants to be notified of changes by UDP.")


class ListedV2(Parameters):
    service: Key = SERVICE
    cluster: str = ONE_CLUSTER
    clusters: str = _CLUSTERS
    healthy_only: bool = _HEALTHY_ONLY


class Listed(Parameters):
    service: Key = SERVICE
    cluster: str = ONE_CLUSTER
    clusters: str = _CLUSTERS


class ListedNames(Parameters):
    page_no: int = REQUIRED_PAGE_NO
    page_size: int = REQUIRED_PAGE_SIZE
    group: str = composed(lambda call, namespace, group: group or "", NAMESPACE_ID_INPUT, GROUP_INPUT)


def _foresee_registration(call: Call, asked: RegisteredInstance) -> Findings:
    cluster, address = asked.cluster or DEFAULT_CLUSTER, f"{asked.ip}:{asked.port}"
    text = f"{address} is registered in the cluster {cluster} already, so it would be replaced or listed twice"
    names = {"address": address, "cluster": cluster, "kind": "instance"}
    objection = Objection("replaces-content", text, "change that instance", "/".join(asked.service), arguments=names)
    is_known = any(each.cluster == cluster for each in find_registered(call, asked.service, asked.ip, asked.port))
    return Findings([objection] if is_known else [])


_REGISTER: Final = "Register an instance."
_DEREGISTER: Final = "Deregister an instance, also if it is not registered."
_BEAT: Final = "Keep an ephemeral instance alive. A beat that describes an unknown instance registers it."
_LIST: Final = "Return the instances of a service as clients see them."

register_v1 = core_endpoint(
    _REGISTER, POST("/nacos/v1/ns/instance", audience=CLIENT), parameters=RegisteredInstance, statuses=(500,)
)
register_v2 = core_endpoint(
    _REGISTER, POST("/nacos/v2/ns/instance", audience=ADMIN), parameters=RegisteredInstance, response=str
)
register = core_endpoint(
    "Register an instance, or with `heartBeat` keep it alive.",
    POST("/nacos/v3/client/ns/instance", "/nacos/v3/admin/ns/instance"),
    parameters=RegisteredOrBeatingInstance,
    foresee=_foresee_registration,
)
deregister = core_endpoint(
    _DEREGISTER,
    DELETE("/nacos/v1/ns/instance", audience=CLIENT),
    DELETE("/nacos/v2/ns/instance", audience=ADMIN),
    DELETE("/nacos/v3/client/ns/instance", "/nacos/v3/admin/ns/instance", "/nacos/v3/console/ns/instance"),
    parameters=DeregisteredInstance,
    response=str,
)
beat = core_endpoint(
    _BEAT,
    PUT("/nacos/v1/ns/instance/beat", audience=CLIENT),
    PUT("/nacos/v2/ns/instance/beat", audience=ADMIN),
    parameters=Beat,
    content="bare",
)
list_v1 = core_endpoint(_LIST, GET("/nacos/v1/ns/instance/list", audience=CLIENT), parameters=ListedV1)
list_v2 = core_endpoint(_LIST, GET("/nacos/v2/ns/instance/list", audience=ADMIN), parameters=ListedV2)
list_v3 = core_endpoint(_LIST, GET("/nacos/v3/client/ns/instance/list"), parameters=Listed)
list_names = core_endpoint(
    "Return a page of the names of the services of one group.",
    GET("/nacos/v1/ns/service/list", audience=CLIENT),
    parameters=ListedNames,
)


_OF_REGISTRATION: Final = ("enabled", "enable", "healthy", "weight")


def note_instance(context: Context, request: HttpRequest) -> None:
    """Record that a user registered or removed an instance through a route for people."""
    get = request.parameters.get
    if get("heartBeat") == "true":
        return
    group, separator, name = get("serviceName", "").partition("@@")
    if not separator:
        group, name = get("groupName") or get("group") or DEFAULT_GROUP, group
    action = "instance.register" if request.method == "POST" else "instance.deregister"
    namespace = namespace_of(get("namespaceId") or get("tenant") or get("namespace"))
    values = [f"{each}={get(each)}" for each in _OF_REGISTRATION if request.method == "POST" and get(each)]
    detail = " ".join([f"{get('ip')}:{get('port')}", *values])
    context.note(request, action, f"{namespace}:{group}:naming/{name}", detail)


def note_removal(context: Context, event: InstanceRemoved) -> None:
    """Add the removal of an ephemeral instance to the list of changes. The removal itself must not need a leader."""
    command = NoteRemoval(event.operator or None, "", event.service, InstanceName(*event.instance))
    context.writes.propose_as("node", command, lambda result: None)
