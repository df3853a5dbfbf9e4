"""Endpoints of gray releases: the beta of Nacos (protocol/http.md sections 3 and 6), and our own for all kinds."""

from typing import Final

from nacos_core._core import GrayView
from nacos_core.common.names import Key
from nacos_core.domain.config.gray_terms import BETA, parse_name, rule_text
from nacos_core.features.config.api.parameters import AUTHOR, CAS_MD5, KEY, MESSAGE, ConfigChange, OneConfig
from nacos_core.features.config.api.permitted import propose_stored
from nacos_core.features.config.api.search import describe
from nacos_core.features.config.gray_commands import PromoteGray, RemoveGray
from nacos_core.features.config.releases import find_release
from nacos_core.server.authorization import check
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import CONSOLE, DELETE, GET, POST, Variant, endpoint
from nacos_core.server.forecasts import Outdated, is_forecast
from nacos_core.server.parameters import ALWAYS, Input, Parameters, converted
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import NOT_FOUND, RestResult, rest_result

_BETA_ABSENT: Final = "Config is not in beta."
_NAME: Final = converted(
    Input("grayName", "Name of the gray release.", required=ALWAYS),
    lambda key, name: parse_name({key: name}.get),
    "",
)


@endpoint(
    GET("/nacos/v3/admin/cs/config/beta"),
    access="permission",
    response=dict[str, object],
    statuses=(404,),
)
def get_beta(call: Call, asked: OneConfig) -> dict[str, object]:
    """Return the beta release of a configuration."""
    found = find_release(call.context.hub.configs, asked.key, BETA)
    if found is None:
        raise RequestError(404, NOT_FOUND, _BETA_ABSENT)
    return _describe(call, asked.key, found)


@endpoint(
    GET("/nacos/v1/cs/configs", audience=CONSOLE, variant=Variant.BETA),
    GET("/nacos/v3/console/cs/config/beta"),
    access="permission",
)
def get_beta_or_null(call: Call, asked: OneConfig) -> RestResult[dict[str, object] | None]:
    """Return the beta release of a configuration, or null if there is none.

    The editor of the Nacos console asks this first, and stays empty after any other response.
    """
    found = find_release(call.context.hub.configs, asked.key, BETA)
    if found is None:
        return RestResult(200, "query beta ok", None)
    described = _describe(call, asked.key, found)
    if call.version == 1:
        described["betaIps"] = found.rule
    return RestResult(200, "query beta ok", described)


@endpoint(
    DELETE("/nacos/v1/cs/configs", audience=CONSOLE, variant=Variant.BETA),
    DELETE("/nacos/v3/admin/cs/config/beta", "/nacos/v3/console/cs/config/beta"),
    access="permission",
    response=bool,
    has_forecast=True,
)
def remove_beta(call: Call, asked: ConfigChange) -> Deferred:
    """End the beta release of a configuration. This also succeeds if there is none."""
    command = RemoveGray(
        *asked.key, name=BETA, source_user=asked.author, source_ip=call.request.client_ip, message=asked.message
    )
    return call.propose(command, lambda _: rest_result(True, "stop beta ok"))


@endpoint(
    GET("/nacos/v3/admin/cs/config/gray/list", "/nacos/v3/console/cs/config/gray/list"),
    access="permission",
    response=list[dict[str, object]],
)
def list_gray_releases(call: Call, asked: OneConfig) -> list[dict[str, object]]:
    """Return all gray releases of a configuration without their contents, those with the highest priority first."""
    listed = [_describe(call, asked.key, each) for each in call.context.hub.configs.grays(*asked.key)]
    for each in listed:
        del each["content"], each["encryptedDataKey"]
    return listed


class OneGrayRelease(Parameters):
    key: Key = KEY
    name: str = _NAME


@endpoint(
    GET("/nacos/v3/admin/cs/config/gray", "/nacos/v3/console/cs/config/gray"),
    access="permission",
    response=dict[str, object],
    statuses=(404,),
)
def get_gray_release(call: Call, asked: OneGrayRelease) -> dict[str, object]:
    """Return a gray release with its content."""
    found = find_release(call.context.hub.configs, asked.key, asked.name)
    if found is None:
        raise RequestError(404, NOT_FOUND, f"Config gray version not found: there is no gray release '{asked.name}'.")
    return _describe(call, asked.key, found)


class RemovedGrayRelease(Parameters):
    key: Key = KEY
    author: str | None = AUTHOR
    message: str = MESSAGE
    name: str = _NAME
    cas_md5: str = CAS_MD5


@endpoint(
    DELETE("/nacos/v3/admin/cs/config/gray", "/nacos/v3/console/cs/config/gray"),
    access="permission",
    response=bool,
    has_forecast=True,
)
def remove_gray_release(call: Call, asked: RemovedGrayRelease) -> Deferred:
    """End a gray release. Its clients get the formal version. This also succeeds if the release does not exist."""
    if asked.cas_md5:
        check(call.context, call.request, "r", "config", asked.key)  # the result confirms a guess of the content
        found = find_release(call.context.hub.configs, asked.key, asked.name)
        if found is None or found.config.md5 != asked.cas_md5:
            raise Outdated(f"the gray release {asked.name} has changed since it was read")
    return call.propose(
        RemoveGray(
            *asked.key,
            name=asked.name,
            source_user=asked.author,
            source_ip=call.request.client_ip,
            message=asked.message,
        )
    )


class PromotedGrayRelease(Parameters):
    key: Key = KEY
    name: str = _NAME
    cas_md5: str = CAS_MD5
    author: str | None = AUTHOR
    message: str = MESSAGE


@endpoint(
    POST("/nacos/v3/admin/cs/config/gray/promote", "/nacos/v3/console/cs/config/gray/promote"),
    access="permission",
    response=dict[str, str],
    statuses=(404, 500),
    has_forecast=True,
)
def promote_gray_release(call: Call, asked: PromotedGrayRelease) -> Deferred:
    """Publish a gray release to all clients, and return its MD5."""
    context, request = call.context, call.request
    if asked.cas_md5 or is_forecast(request):
        check(context, request, "r", "config", asked.key)  # the result confirms or refutes a guess of the content
    command = PromoteGray(
        *asked.key,
        name=asked.name,
        cas_md5=asked.cas_md5,
        source_user=asked.author,
        source_ip=request.client_ip,
        message=asked.message,
    )
    return propose_stored(call, command)


def _describe(call: Call, key: Key, found: GrayView) -> dict[str, object]:
    rule = rule_text((found.name, found.priority, found.kind, found.rule))
    return describe(call.version, key, found.config) | {"grayName": found.name, "grayRule": rule}
