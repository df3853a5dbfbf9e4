"""Endpoints that search configurations and show all attributes of one (protocol/http.md sections 3, 5 and 6)."""

from typing import Final

import msgspec

from nacos_core import _core, limits
from nacos_core._core import ConfigView
from nacos_core.common.names import Key
from nacos_core.domain.config.attributes import ATTRIBUTES
from nacos_core.domain.config.rules import check_key
from nacos_core.features.config.api.changes import ABSENT
from nacos_core.features.config.api.parameters import NAMESPACE_INPUT, OneConfig, read_namespace
from nacos_core.server.authorization import ANY, check
from nacos_core.server.call import Call
from nacos_core.server.endpoint import CONSOLE, GET, POST, Variant, endpoint
from nacos_core.server.numbers import PAGE_SIZE_DEFAULT, positive
from nacos_core.server.parameters import Input, Parameters, composed
from nacos_core.server.response_styles import MissingParameter, RequestError
from nacos_core.server.responses import NOT_FOUND, TEXT, VALIDATION, Page, Reply, RestResult, page, rest_result

CONFIG_SEARCH_TAGS_COUNT_MAX: Final = 20
"""Tags in one search. Each is compared with the tags of every configuration."""
CONFIG_PAGE_BYTES_MAX: Final = 32 * 1024 * 1024
"""Total size of the contents on one page of a search. If it is exceeded, clients have to request a smaller page."""
CONFIG_PAGE_INLINE_BYTES: Final = 256 * 1024
"""Larger pages are encoded in a worker thread."""


_MODES: Final = ("accurate", "blur")
_CATALOG: Final = dict.fromkeys(
    (
        *("createTime", "modifyTime", "createUser", "createIp"),
        *("desc", "use", "effect", "type", "schema", "configTags"),
        *(each.name for each in ATTRIBUTES.values() if each.event_name),
    )
)
"""Names in the catalog: first those of Nacos, in its order."""
_GROUP_INPUT: Final = Input("groupName", "Group, or a pattern.", v1="group", v2="group", required=(1, 2))


class Filter(msgspec.Struct, frozen=True):
    """The configurations that a search looks for."""

    namespace: str
    data_id: str
    group: str
    is_exact: bool
    application: str
    content: str
    tags: list[str]
    types: list[str]


def _read_filter(
    call: Call,
    data_id: str | None,
    group: str | None,
    mode: str | None,
    namespace: str | None,
    tags: str | None,
    application: str | None,
    content: str | None,
    types: str | None,
) -> Filter:
    if call.version != 3:
        for name, text in (("dataId", data_id), ("group", group)):
            if text is None:
                raise MissingParameter(name)
    mode = "blur" if mode is None else mode
    if mode not in _MODES:
        raise RequestError(400, VALIDATION, f"unknown search mode {mode!r}: use accurate or blur")
    namespace, data_id, group = read_namespace(call, namespace), data_id or "", group or ""
    wanted_tags = _split(tags)
    if len(wanted_tags) > CONFIG_SEARCH_TAGS_COUNT_MAX:
        text = f"{len(wanted_tags)} tags are given, at most {CONFIG_SEARCH_TAGS_COUNT_MAX} are allowed"
        raise RequestError(400, VALIDATION, text)
    is_exact = mode == "accurate"
    check_key(namespace, group if is_exact else "", data_id if is_exact else "")
    check(call.context, call.request, "r", "config", (namespace, group or ANY, data_id or ANY))
    return Filter(
        namespace,
        data_id,
        group,
        is_exact=is_exact,
        application=application or "",
        content=content or "",
        tags=wanted_tags,
        types=_split(types),
    )


def _split(text: str | None) -> list[str]:
    return [word for part in (text or "").split(",") if (word := part.strip())]


class SearchConfigs(Parameters):
    page_no: int = positive("pageNo", "Page number, from 1.", default=1, required=(1, 2))
    page_size: int = positive("pageSize", "Items per page (default: 100).", default=PAGE_SIZE_DEFAULT, required=(1, 2))
    filter: Filter = composed(
        _read_filter,
        Input("dataId", "Data id, or a pattern.", required=(1, 2)),
        _GROUP_INPUT,
        Input("search", "accurate: data id, group and tags are names; blur (default): they are patterns with `*`."),
        NAMESPACE_INPUT,
        Input("configTags", "Tags, separated by commas.", also=("config_tags",)),
        Input("appName", "Name of the application."),
        Input("configDetail", "Text that the content contains. POST keeps it out of the URL.", also=("config_detail",)),
        Input("types", "Types, separated by commas.", also=("type",)),
    )


@endpoint(
    GET("/nacos/v1/cs/configs", audience=CONSOLE, variant=Variant.SEARCH),
    GET("/nacos/v2/cs/config/searchDetail", audience=CONSOLE),
    GET("/nacos/v3/admin/cs/config/list", "/nacos/v3/console/cs/config/list"),
    GET("/nacos/v3/console/cs/config/searchDetail"),
    POST("/nacos/v3/admin/cs/config/list"),
    access="permission",
    response=Page,
)
async def search_configs(call: Call, asked: SearchConfigs) -> Page:
    """Return a page of the configurations of a namespace that match all given filters."""
    wanted, size = asked.filter, min(asked.page_size, limits.CONFIG_PAGE_SIZE_MAX)
    search = _core.ConfigSearch(
        wanted.namespace,
        exact=wanted.is_exact,
        data_id=wanted.data_id,
        group=wanted.group,
        application=wanted.application,
        content=wanted.content,
        tags=wanted.tags,
        types=wanted.types,
        skip_count=(asked.page_no - 1) * size,
        count=size,
    )
    await call.context.background.run_in_slices(lambda: call.context.hub.configs.search(search))
    return page(msgspec.Raw(await _write(call, search)), search.total_count, asked.page_no, size)


async def _write(call: Call, found: _core.ConfigSearch) -> bytes:
    if call.version == 3:
        return found.to_json("basic")
    if found.content_bytes > CONFIG_PAGE_BYTES_MAX:
        text = (
            f"the contents of this page take {found.content_bytes} bytes, over {CONFIG_PAGE_BYTES_MAX}: "
            "ask for a smaller pageSize"
        )
        raise RequestError(400, VALIDATION, text)
    if found.content_bytes > CONFIG_PAGE_INLINE_BYTES:
        return await call.context.background.run_in_thread(found.to_json, "whole")
    return found.to_json("whole")


@endpoint(
    GET("/nacos/v1/cs/configs", audience=CONSOLE, variant=Variant.SHOW_ALL),
    GET("/nacos/v3/admin/cs/config"),
    access="permission",
    response=dict[str, object],
    statuses=(404,),
)
def get_config(call: Call, asked: OneConfig) -> dict[str, object] | Reply:
    """Return a configuration with all its attributes. For a missing one, version 1 has an empty body."""
    if call.version == 1 and not call.context.hub.configs.md5(*asked.key):
        return Reply(200, TEXT, b"")
    return describe(call.version, asked.key, _require(call, asked.key))


@endpoint(GET("/nacos/v3/console/cs/config"), access="permission")
def get_config_or_null(call: Call, asked: OneConfig) -> dict[str, object] | None:
    """Return a configuration with all its attributes, or null if it does not exist.

    The console of Nacos asks this before it creates a configuration, and reports any other response as an error.
    """
    config = call.context.hub.configs.get(*asked.key)
    return None if config is None else describe(call.version, asked.key, config)


@endpoint(GET("/nacos/v1/cs/configs/catalog", audience=CONSOLE), access="permission", statuses=(404,))
def get_attributes(call: Call, asked: OneConfig) -> RestResult[dict[str, object]]:
    """Return the attributes of a configuration without its content."""
    described = describe(call.version, asked.key, _require(call, asked.key))
    return rest_result({name: described[name] for name in _CATALOG})


def _require(call: Call, key: Key) -> ConfigView:
    config = call.context.hub.configs.get(*key)
    if config is None:
        raise RequestError(404, NOT_FOUND, ABSENT)
    return config


def describe(version: int, key: Key, config: ConfigView) -> dict[str, object]:
    """Return all attributes of a configuration under the names of an API version."""
    namespace, group, data_id = key
    described: dict[str, object] = {
        "id": str(config.id),
        "dataId": data_id,
        "content": config.content.decode(),
        "md5": config.md5,
        "encryptedDataKey": config.encrypted_data_key,
        "appName": config.application,  # stays here when all attributes are added below
        "type": config.type,
        "createTime": config.created_ms,
        "modifyTime": config.last_modified_ms,
        "createUser": config.source_user,
        "createIp": config.source_ip,
    }
    attributes = config.attributes()
    if version == 1:
        shown = {name: each for name, each in ATTRIBUTES.items() if each.shown != "if set" or attributes[name]}
        named = {each.name: attributes[name] for name, each in shown.items()}
        return described | named | {"tenant": namespace, "group": group}
    always = {each.name: attributes[name] for name, each in ATTRIBUTES.items() if each.shown == "always"}
    if_set = {each.name: attributes[name] for name, each in ATTRIBUTES.items() if each.shown == "if set"}
    described |= always | {"namespaceId": namespace, "groupName": group}
    return described | {name: value for name, value in if_set.items() if value}
