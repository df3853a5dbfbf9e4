"""Endpoint of the clusters of a service (protocol/http.md sections 2 and 6.2)."""

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.names import Key
from nacos_core.features.naming.api.parameters import SERVICE, change_service, decode_json, port, service_metadata
from nacos_core.features.naming.api.services import StoredCluster, require_service
from nacos_core.features.naming.changes import Cluster, HealthChecker, Pairs, UpdateCluster
from nacos_core.features.naming.health import find_http_problem
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import ADMIN, PUT, endpoint
from nacos_core.server.parameters import ALWAYS, Input, Parameters, converted, flag, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import VALIDATION


def _read_health_checker(name: str, text: str) -> HealthChecker:
    """Return the checker with the fields of its type. Those that the request omits are None."""
    wanted = """JSON such as {"type":"TCP"}, with TCP, HTTP, MYSQL or NONE"""
    error = RequestError(400, VALIDATION, f"Param 'healthChecker' is illegal, it should be {wanted}: {text}")
    fields: dict[str, object] = decode_json(text, dict[str, object], error)
    kind = fields.get("type")
    if not isinstance(kind, str):
        raise error
    try:
        checker = msgspec.convert({**fields, "type": kind.upper()}, HealthChecker, strict=False)
    except DECODING_ERRORS:
        raise error from None
    match checker.type:
        case "HTTP":
            problem = find_http_problem(checker)
            if problem is not None:
                raise RequestError(400, VALIDATION, f"Param 'healthChecker' is illegal, {problem}")
            return HealthChecker("HTTP", checker.path, checker.headers, checker.expected_response_code)
        case "MYSQL":
            return HealthChecker("MYSQL", user=checker.user, pwd=checker.pwd, cmd=checker.cmd)
        case _:
            return HealthChecker(checker.type)


def _fill_omitted(checker: HealthChecker, stored: StoredCluster | None) -> HealthChecker:
    """Return the checker with the stored value of each omitted field, unless its type changes."""
    fields = {} if stored is None else msgspec.json.decode(stored.health_checker)
    if fields.get("type") != checker.type:
        fields = {"user": "", "pwd": "", "cmd": ""} if checker.type == "MYSQL" else {}
    return msgspec.convert(fields | msgspec.to_builtins(checker), HealthChecker)


class ChangedCluster(Parameters):
    service: Key = SERVICE
    name: str = text("clusterName", "Name of the cluster.", strip=True, required=ALWAYS)
    check_port: int = port("checkPort", "Port for health checks.")
    uses_instance_port: bool = flag("useInstancePort4Check", "Check instances at their own port.", required=ALWAYS)
    health_checker: HealthChecker = converted(
        Input(
            "healthChecker",
            "Health check: a JSON object with `type`, TCP, HTTP, MYSQL or NONE, and the fields of this type.",
            "json",
            required=ALWAYS,
        ),
        _read_health_checker,
        HealthChecker("NONE"),
    )
    metadata: Pairs | None = service_metadata()


@endpoint(
    PUT("/nacos/v1/ns/cluster", audience=ADMIN),
    PUT("/nacos/v3/admin/ns/cluster", "/nacos/v3/console/ns/service/cluster"),
    access="permission",
    response=str,
    has_forecast=True,
)
def update_cluster(call: Call, asked: ChangedCluster) -> Deferred:
    """Set the health check and the metadata of a cluster. Omitted metadata and fields of the check keep their value."""
    stored = require_service(call, asked.service).clusters.get(asked.name)
    stored_metadata = {} if stored is None else stored.metadata
    cluster = Cluster(
        health_checker=_fill_omitted(asked.health_checker, stored),
        healthy_check_port=asked.check_port,
        use_instance_port_for_check=asked.uses_instance_port,
        metadata=stored_metadata if asked.metadata is None else asked.metadata,
    )
    return change_service(call, asked.service, UpdateCluster(asked.name, cluster))
