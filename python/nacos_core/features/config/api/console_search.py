"""Search of configurations over all namespaces, in any order.

Unlike the search of the Nacos API, it also works for users who may read only some of the configurations: it returns
those.
"""

from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core import _core, limits
from nacos_core._core import ConfigView
from nacos_core.common.names import namespace_of
from nacos_core.domain.config.rules import check_key
from nacos_core.features.config.api.parameters import check_same_namespace
from nacos_core.server.authorization import ANY, Action, may
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, POST, endpoint
from nacos_core.server.numbers import PAGE_NO, PAGE_SIZE
from nacos_core.server.parameters import Parameters, flag, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import VALIDATION
from nacos_core.server.scans import find_readable_ids

if TYPE_CHECKING:
    Found = tuple[str, str, str, ConfigView]

_ORDERS: Final = ("name", "group", "type", "time", "user")
_ALL: Final = 2**63 - 1
_PATH: Final = "/nacos/v3/console/cs/config/search"


class ConfigSummary(msgspec.Struct, rename="camel"):
    """A configuration without its content."""

    namespace_id: str
    group_name: str
    data_id: str
    id: str
    type: str
    md5: str
    """Empty if the user may only view it."""
    modify_time: int
    create_user: str | None
    desc: str | None
    app_name: str
    config_tags: str | None
    gray_count: int
    """Number of gray releases."""
    is_template: bool
    """Values are filled in before clients get it."""


class FoundConfigs(msgspec.Struct, rename="camel"):
    """A page of configurations."""

    total_count: int
    page_items: list[ConfigSummary]


class FindConfigs(Parameters):
    namespace: str = text("namespaceId", "Namespace id (default: public), or `*` for all.")
    name: str = text("dataId", "Part of the data id, or a pattern with `*`.", strip=True)
    group: str = text("groupName", "Part of the group, or a pattern with `*`.", strip=True)
    content: str = text("content", "Text that the content contains. POST keeps it out of the URL.")
    tag: str = text("tag", "A tag.", strip=True)
    type: str = text("type", "Type: text, json, xml, yaml, html, properties or toml.")
    application: str = text("appName", "Name of the application.", strip=True)
    order: str = text("orderBy", "name, group, type, time or user (default: namespace, group and name).")
    is_descending: bool = flag("descending", "Start with the last one in this order.")
    has_viewed: bool = flag("withViewed", "Without `content`: also those that the user may only view.")
    page_no: int = PAGE_NO
    page_size: int = PAGE_SIZE


@endpoint(GET(_PATH), POST(_PATH), access="identity", response=FoundConfigs)
async def find_configs(call: Call, asked: FindConfigs) -> FoundConfigs:
    """Return a page of the configurations that match all given filters and that the user may read."""
    if asked.order and asked.order not in _ORDERS:
        raise RequestError(400, VALIDATION, f"unknown order {asked.order!r}: use one of {', '.join(_ORDERS)}")
    size = min(asked.page_size, limits.CONFIG_PAGE_SIZE_MAX)
    skip_count = (asked.page_no - 1) * size
    namespace = None if asked.namespace == ANY else namespace_of(asked.namespace)
    check_same_namespace(call, namespace)
    if namespace is not None:
        check_key(namespace, "", "")
    data_id, group = containing(asked.name), containing(asked.group)
    action: Action = "v" if asked.has_viewed and not asked.content else "r"  # a match would tell a part of a secret
    needs_all = bool(asked.order)
    search = _core.ConfigSearch(
        namespace,
        data_id=data_id,
        group=group,
        application=asked.application,
        content=asked.content,
        tags=[asked.tag] if asked.tag else [],
        types=[asked.type] if asked.type else [],
        ids=await find_readable_ids(call, namespace, data_id=data_id, group=group, action=action),
        skip_count=0 if needs_all else skip_count,
        count=_ALL if needs_all else size,
    )
    background = call.context.background
    await background.run_in_slices(lambda: call.context.hub.configs.search(search))
    if needs_all:
        await background.run_in_thread(search.sort, asked.order, asked.is_descending)
    page = search.found(skip_count if needs_all else 0, size)
    found = FoundConfigs(search.total_count, [_summary(call, each) for each in page])
    if needs_all:
        await background.run_in_thread(search.release)
    return found


def containing(part: str) -> str:
    """Return the pattern that finds names with this part; patterns stay as they are."""
    return part if not part or ANY in part else f"*{part}*"


def _summary(call: Call, found: Found) -> ConfigSummary:
    namespace, group, data_id, config = found
    return ConfigSummary(
        namespace_id=namespace,
        group_name=group,
        data_id=data_id,
        id=str(config.id),
        type=config.type,
        md5=config.md5 if may(call.context, call.request, "r", "config", found[:3]) else "",
        modify_time=config.last_modified_ms,
        create_user=config.source_user,
        desc=config.description,
        app_name=config.application,
        config_tags=config.tags,
        gray_count=len(call.context.hub.configs.grays(namespace, group, data_id)),
        is_template=bool(config.values),
    )
