"""Endpoints of quotas: the number and the size of configurations (docs/reference/schemas.md)."""

from typing import Final

from nacos_core import limits
from nacos_core.domain.config.rules import check_key
from nacos_core.features.config.api.parameters import (
    NAMESPACE_INPUT,
    OPTIONAL_GROUP_INPUT,
    check_same_namespace,
    read_namespace,
)
from nacos_core.features.config.quota_commands import SetConfigQuota
from nacos_core.features.config.quotas import Quotas
from nacos_core.server import responses
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import ADMIN, GET, POST, endpoint
from nacos_core.server.numbers import integer
from nacos_core.server.parameters import Parameters, composed
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import RestResult, rest_result


def _read_place(call: Call, namespace: str | None, group: str | None) -> tuple[str | None, str]:
    """Return namespace and group. Without a namespace it is the cluster; a group alone is one of the default one."""
    group = (group or "").strip()
    if not group and not (namespace or "").strip():
        check_same_namespace(call, None)
        return None, ""
    namespace = read_namespace(call, namespace)
    check_key(namespace, group, "")
    return namespace, group


_PLACE: Final = composed(_read_place, NAMESPACE_INPUT, OPTIONAL_GROUP_INPUT)


class QuotaPlace(Parameters):
    place: tuple[str | None, str] = _PLACE


@endpoint(
    GET("/nacos/v1/cs/capacity", audience=ADMIN),
    GET("/nacos/v3/admin/cs/capacity"),
    access="reader",
    response=dict[str, object],
)
def get_quota(call: Call, asked: QuotaPlace) -> RestResult[dict[str, object]]:
    """Return quota and usage of a group, of a namespace, or of the cluster if neither is given."""
    namespace, group = asked.place
    defaults, configs = call.context.state[Quotas].defaults, call.context.hub.configs
    if namespace is None:
        usage, count_max, bytes_max = configs.count(), defaults.cluster_count_max, defaults.content_bytes_max
    else:
        usage, count_max, bytes_max = configs.quota(namespace, group or None)
    return rest_result(
        {
            NAMESPACE_INPUT.name_in(call.version): namespace,
            OPTIONAL_GROUP_INPUT.name_in(call.version): group or None,
            "quota": count_max,
            "usage": usage,
            "maxSize": bytes_max,
            "maxAggrCount": 0,
            "maxAggrSize": 0,
            "enforced": defaults.is_enforced,
        }
    )


def _limit(name: str, meaning: str) -> int | None:
    return integer(name, meaning, default=None, maximum=limits.QUOTA_COUNT_MAX)


class ChangedQuota(Parameters):
    place: tuple[str | None, str] = _PLACE
    count_max: int | None = _limit("quota", "Number of configurations; 0 restores the default.")
    bytes_max: int | None = _limit("maxSize", "Bytes of a content; 0 restores the default.")
    parts_max: int | None = _limit("maxAggrCount", "Ignored: there are no aggregated configurations.")
    part_bytes_max: int | None = _limit("maxAggrSize", "Ignored: there are no aggregated configurations.")


@endpoint(
    POST("/nacos/v1/cs/capacity", audience=ADMIN),
    POST("/nacos/v3/admin/cs/capacity"),
    access="administrator",
    response=bool,
    has_forecast=True,
)
def set_quota(call: Call, asked: ChangedQuota) -> Deferred:
    """Set the quota of a namespace or a group."""
    namespace, group = asked.place
    if namespace is None:
        names = [input.name_in(call.version) for input in (NAMESPACE_INPUT, OPTIONAL_GROUP_INPUT)]
        text = f"At least one of the parameters '{names[0]}' and '{names[1]}' is wanted"
        raise RequestError(400, responses.PARAMETER_MISSING, f"{text}; the quota of the cluster is a setting")
    if asked.count_max is None and asked.bytes_max is None:
        text = "Of quota, maxSize, maxAggrCount, maxAggrSize, 'quota' or 'maxSize' is wanted"
        raise RequestError(400, responses.PARAMETER_MISSING, f"{text}: there are no aggregated configurations")
    command = SetConfigQuota(namespace, group, asked.count_max, asked.bytes_max)
    return call.propose(command, lambda _: rest_result(True))
