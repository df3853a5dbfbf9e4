"""Endpoints that publish, describe and remove configurations (protocol/http.md sections 3, 5 and 6)."""

from functools import partial
from typing import Final

from nacos_core._core import ConfigView, HttpRequest
from nacos_core.common.names import Key, namespace_of
from nacos_core.common.partial_writes import explain_stop, is_error
from nacos_core.domain.config.attributes import ATTRIBUTES
from nacos_core.domain.config.contents import NO_CONTENT_MD5
from nacos_core.domain.config.gray_terms import TAGV2, Terms, parse_tagv2, parse_terms
from nacos_core.errors import CasMismatch, NacosCoreError
from nacos_core.features.config import gray
from nacos_core.features.config.api.bulk_writes import apply_bulk
from nacos_core.features.config.api.parameters import (
    AUTHOR,
    CAS_MD5,
    IDS,
    KEY,
    MESSAGE,
    TAG,
    check_same_namespace,
    read_scope,
)
from nacos_core.features.config.api.permitted import find_by_ids
from nacos_core.features.config.api.requests import admit_publication, build_remove_command
from nacos_core.features.config.change_sets import revision_of
from nacos_core.features.config.commands import RemoveConfig
from nacos_core.features.config.error_redaction import hide_usage
from nacos_core.features.config.service import ConfigCommands
from nacos_core.replication.proposals import Result, Unapplied
from nacos_core.server.authorization import config_reader, may_view
from nacos_core.server.call import Call, Deferred
from nacos_core.server.context import Context
from nacos_core.server.endpoint import ADMIN, CLIENT, CONSOLE, DELETE, POST, PUT, Variant, endpoint
from nacos_core.server.parameters import ALWAYS, Input, Parameters, composed, flag, optional_text, text
from nacos_core.server.response_styles import MissingParameter, RequestError, style_of
from nacos_core.server.responses import NOT_FOUND, VALIDATION, RestResult, rest_result
from nacos_core.server.streaming import each_found

_WRITES_AT_ONCE_COUNT: Final = 64
_BETA_NAMES: Final = ("beta", "betaIps")
ABSENT: Final = "Config not exist, please publish Config first."


def _read_content(call: Call, text: str | None) -> str:
    # Version 1 refuses an empty content later and in other words.
    if text is None or (not text and call.version != 1):
        raise MissingParameter("content")
    return text


def _read_terms(
    call: Call,
    beta_ips: str | None,
    tag: str | None,
    labels: str | None,
    percent: str | None,
    name: str | None,
    priority: str | None,
) -> Terms | None:
    if not (beta_ips or tag or labels or percent or name or priority):
        return None
    own = {"grayLabels": labels, "grayPercent": percent, "grayName": name, "grayPriority": priority}
    return parse_terms(beta_ips, tag, own.get)


def _read_attributes(call: Call, *texts: str | None) -> dict[str, str | None]:
    return dict(zip(ATTRIBUTES, texts, strict=True))


GRAY_TERMS: Final[Terms | None] = composed(
    _read_terms,
    Input(
        "betaIps",
        "IP addresses, separated by commas: publish a beta release for these clients only.",
        header="betaIps",
    ),
    Input("tag", "Publish a gray release for the clients with this tag only."),
    Input("grayLabels", "Label expression: publish a gray release for the clients that match it.", versions=(3,)),
    Input("grayPercent", "Percentage of the clients that get a gray release.", versions=(3,)),
    Input("grayName", "Name of the gray release.", versions=(3,)),
    Input(
        "grayPriority",
        "Priority among gray releases: clients get the matching one with the highest.",
        versions=(3,),
    ),
    default=None,
)
"""Name, priority and rule of a gray release; None without its parameters."""


def _read_tagv2(call: Call, *texts: str | None) -> Terms:
    for input, given in zip(_TAGV2_INPUTS, texts, strict=True):
        if input.required and not given:
            raise MissingParameter(input.name)
    name, expression, version, type, priority = (text or "" for text in texts)
    return parse_tagv2(name, type or TAGV2, version, expression, priority)


_TAGV2_INPUTS: Final = (
    Input("grayName", "Name of the gray release.", required=ALWAYS),
    Input("grayRuleExp", "Labels of the clients, as in `zone=a,b`.", also=("grayMatchRuleExp",), required=ALWAYS),
    Input("grayVersion", "1.0.0: one label; 1.1.0: several, joined by `&&` and `||`.", required=ALWAYS),
    Input("grayType", "Type of the rule: tagv2."),
    Input("grayPriority", "Clients get the matching release with the highest priority (default: 0)."),
)


class PublishedConfig(Parameters):
    key: Key = KEY
    content: str = composed(
        _read_content, Input("content", "Content of the configuration.", required=ALWAYS, is_document=True)
    )
    gray_terms: Terms | None = GRAY_TERMS
    type: str = text("type", "Type: text, json, xml, yaml, html, properties or toml.")
    cas_md5: str = CAS_MD5
    revision: str = text("revision", "With `casMd5`: publish only if the attributes have not changed either.")
    create_only: bool = flag("createOnly", "Fail with code 410 if the configuration exists.")
    encrypted_data_key: str = text("encryptedDataKey", "Key with which a client has encrypted the content.")
    attributes: dict[str, str | None] = composed(
        _read_attributes,
        *(Input(each.name, each.meaning, v1=each.v1_name) for each in ATTRIBUTES.values()),
        default={},
    )
    author: str | None = AUTHOR
    message: str = MESSAGE


@endpoint(
    POST("/nacos/v1/cs/configs", audience=CLIENT),
    POST("/nacos/v2/cs/config", audience=ADMIN),
    POST("/nacos/v3/admin/cs/config", "/nacos/v3/console/cs/config"),
    access="permission",
    response=bool,
    statuses=(409, 500),
    has_forecast=True,
)
def publish_config(call: Call, asked: PublishedConfig) -> Deferred:
    """Publish a configuration. The response is sent once it is durable and visible."""
    parameters = call.request.parameters
    if not parameters.keys().isdisjoint(gray.PARAMETERS):
        if call.version != 3:
            gray.refuse_own_rules(parameters.get)
        gray.refuse_unused(asked.gray_terms, parameters.get)
    return _publish(call, asked)


def refuse_publication(context: Context, request: HttpRequest, error: NacosCoreError) -> None:
    """Answer a plain publication that has failed in the log."""
    route = next(each for each in publish_config.routes if each.path == request.path)
    get = request.parameters.get
    namespace = namespace_of(get("tenant") or get("namespaceId"))
    call = Call(context, request, route.version, style_of(route.path))
    call.fail(hide_usage(config_reader(context, request), namespace, error))


class PublishedTagv2(PublishedConfig):
    gray_terms: Terms | None = composed(_read_tagv2, *_TAGV2_INPUTS)


@endpoint(
    POST("/nacos/v3/admin/cs/config/gray", "/nacos/v3/console/cs/config/gray"),
    access="permission",
    response=bool,
    statuses=(500,),
    has_forecast=True,
)
def publish_gray_release(call: Call, asked: PublishedTagv2) -> Deferred:
    """Publish a gray release for the gRPC clients whose labels match a rule of the type `tagv2`."""
    return _publish(call, asked)


def _publish(call: Call, asked: PublishedConfig) -> Deferred:
    terms = asked.gray_terms
    publication = call.context.own(ConfigCommands).build_publish(
        *asked.key,
        asked.content,
        asked.type,
        asked.attributes,
        cas_md5=asked.cas_md5,
        create_only=asked.create_only,
        encrypted_data_key=asked.encrypted_data_key,
        source_user=asked.author,
        source_ip=call.request.client_ip,
        message=asked.message,
    )
    command = admit_publication(call.context, call.request, publication, terms)
    if asked.revision:
        if terms is not None or asked.cas_md5 in ("", NO_CONTENT_MD5):
            raise RequestError(400, VALIDATION, "Parameter 'revision' needs 'casMd5', and no gray release.")
        if revision_of(call.context.hub.configs.get(*asked.key)) != asked.revision:
            raise CasMismatch
    return call.propose(
        command, explain=partial(hide_usage, config_reader(call.context, call.request), command.namespace)
    )


def _refuse_gray_removal(call: Call) -> None:
    get = call.request.parameters.get
    beta = next((name for name in _BETA_NAMES if get(name, "").lower() not in ("", "false")), None)
    if name := beta or gray.find_parameter(get):
        text = f"Parameter '{name}' names a gray release, but this request would remove the formal version"
        raise RequestError(400, VALIDATION, f"{text}: use DELETE /nacos/v3/admin/cs/config/gray with 'grayName'.")


class RemovedConfig(Parameters):
    key: Key = KEY
    tag: str = TAG
    author: str | None = AUTHOR
    message: str = MESSAGE


@endpoint(
    DELETE("/nacos/v1/cs/configs", audience=CLIENT),
    DELETE("/nacos/v2/cs/config", audience=ADMIN),
    DELETE("/nacos/v3/admin/cs/config", "/nacos/v3/console/cs/config"),
    access="permission",
    response=bool,
    has_forecast=True,
)
def remove_config(call: Call, asked: RemovedConfig) -> Deferred:
    """Remove a configuration with its gray releases. This also succeeds if it does not exist."""
    _refuse_gray_removal(call)
    return call.propose(
        build_remove_command(call.context, call.request, asked.key, asked.tag, asked.author, asked.message)
    )


class RemovedConfigs(Parameters):
    ids: set[int] = IDS
    namespace: str | None = composed(
        lambda call, text: read_scope(text),
        Input("namespaceId", "Remove only configurations of this namespace (default: of all).", v1="tenant"),
    )
    author: str | None = AUTHOR
    message: str = MESSAGE


@endpoint(
    DELETE("/nacos/v1/cs/configs", audience=CONSOLE, variant=Variant.BY_IDS),
    DELETE("/nacos/v3/admin/cs/config/batch", "/nacos/v3/console/cs/config/batchDelete"),
    access="permission",
    response=bool,
    has_forecast=True,
)
async def remove_configs_by_ids(call: Call, asked: RemovedConfigs) -> RestResult[bool] | Unapplied:
    """Remove configurations by their ids. Ids of other namespaces than the named one are ignored, like unknown ids."""
    check_same_namespace(call, asked.namespace)
    _refuse_gray_removal(call)
    background = call.context.background
    search = await find_by_ids(call, "w", asked.namespace, asked.ids)
    names: list[tuple[str]] = []

    def build(found: tuple[str, str, str, ConfigView]) -> RemoveConfig:
        key = found[:3]
        names.append(("/".join(key) if may_view(call.context, call.request, key) else f"id {found[3].id}",))
        return RemoveConfig(*key, source_user=asked.author, source_ip=call.request.client_ip, message=asked.message)

    commands = map(build, each_found(search))
    results = await apply_bulk(call, "removal", asked.author, commands, _WRITES_AT_ONCE_COUNT, is_error)
    if isinstance(results, Unapplied):
        return results
    for result in results:
        if isinstance(result, NacosCoreError):
            raise explain_stop(result, names, results)
    await background.run_in_thread(search.release)
    return rest_result(True)


class DescribedConfig(Parameters):
    key: Key = KEY
    description: str | None = optional_text(Input("desc", "Description."))
    tags: str | None = optional_text(Input("configTags", "Tags, separated by commas."))
    author: str | None = AUTHOR
    message: str = MESSAGE


@endpoint(
    PUT("/nacos/v3/admin/cs/config/metadata", "/nacos/v3/console/cs/config/metadata"),
    access="permission",
    response=bool,
    statuses=(404,),
    has_forecast=True,
)
def describe_config(call: Call, asked: DescribedConfig) -> Deferred:
    """Change the description and the tags of a configuration. Omitted ones stay, an empty text removes one.

    Content and MD5 stay the same, so listeners are not notified.
    """
    command = call.context.own(ConfigCommands).build_describe(
        *asked.key,
        asked.description,
        asked.tags,
        source_user=asked.author,
        source_ip=call.request.client_ip,
        message=asked.message,
    )

    def show(is_changed: Result) -> bool:
        if not is_changed:
            raise RequestError(404, NOT_FOUND, ABSENT)
        return True

    return call.propose(command, show)
