"""Configurations with everything that is needed to publish them again: for changes of many, copies and comparisons."""

from typing import Final

import msgspec

from nacos_core import _core
from nacos_core.common.names import namespace_of
from nacos_core.domain.config.rules import check_key
from nacos_core.features.config.api.changes import ABSENT
from nacos_core.features.config.api.console_search import containing
from nacos_core.features.config.api.parameters import check_same_namespace
from nacos_core.features.config.api.viewing import (
    SECRETS,
    Secrets,
    ViewedConfig,
    describe_version,
    find_known_secrets,
    may_read,
    note_reveal,
    show,
)
from nacos_core.formats.masking import hiding
from nacos_core.results.config import ConfigVersion
from nacos_core.server.authorization import ANY
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import GET, POST, endpoint
from nacos_core.server.numbers import integer
from nacos_core.server.parameters import Parameters, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import NOT_FOUND
from nacos_core.server.scans import find_readable_ids

_PAGE_COUNT: Final = 200
_PAGE_BYTES: Final = 4 * 1024 * 1024
_SEARCHED_PAGE_BYTES: Final = 256 * 1024
"""The search for secrets takes about a second for each MB, and must end before the client's timeout."""
_CONTENTS_PATH: Final = "/nacos/v3/console/cs/config/contents"


@endpoint(GET("/nacos/v3/console/cs/config/version"), access="permission", response=ConfigVersion, statuses=(404,))
def get_version(call: Call, asked: ViewedConfig) -> ConfigVersion | Deferred:
    """Return the current version of a configuration."""
    config = call.context.hub.configs.get(*asked.key)
    if config is None:
        raise RequestError(404, NOT_FOUND, ABSENT)
    if not asked.secrets and may_read(call, asked.key):
        return describe_version(config)

    async def hide() -> ConfigVersion | None:
        return (await show(call, asked.key, asked.secrets, None, config))[1]

    return call.start(hide)


class ConfigContent(msgspec.Struct, rename="camel"):
    """A configuration with its current version."""

    namespace_id: str
    group_name: str
    data_id: str
    version: ConfigVersion
    """With the plain content, because a replacement publishes it again."""
    secrets: list[tuple[int, int]] = []
    """With `secrets=hide`: start and end of the parts not to show, in UTF-16 units."""


class FoundContents(msgspec.Struct, rename="camel"):
    """Some of the matches."""

    total_count: int
    """Number of the matches on all pages."""
    configs: list[ConfigContent]
    next: int | None
    """Where to continue; null after the last match."""


class FindContents(Parameters):
    namespace: str = text("namespaceId", "Namespace id (default: public), or `*` for all.")
    name: str = text("dataId", "Part of the data id, or a pattern with `*`.", strip=True)
    group: str = text("groupName", "Part of the group, or a pattern with `*`.", strip=True)
    content: str = text("content", "Text that the content contains. POST keeps it out of the URL.")
    first: int = integer("first", "Number of matches to skip.", default=0)
    secrets: Secrets = SECRETS


@endpoint(GET(_CONTENTS_PATH), POST(_CONTENTS_PATH), access="identity", response=FoundContents)
async def find_contents(call: Call, asked: FindContents) -> FoundContents:
    """Return the next configurations that match all given filters and that the user may read, with their contents."""
    namespace = None if asked.namespace == ANY else namespace_of(asked.namespace)
    check_same_namespace(call, namespace)
    if namespace is not None:
        check_key(namespace, "", "")
    data_id, group = containing(asked.name), containing(asked.group)
    search = _core.ConfigSearch(
        namespace,
        data_id=data_id,
        group=group,
        content=asked.content,
        ids=await find_readable_ids(call, namespace, data_id=data_id, group=group),
        skip_count=asked.first,
        count=_PAGE_COUNT,
    )
    await call.context.background.run_in_slices(lambda: call.context.hub.configs.search(search))
    found = FoundContents(search.total_count, [], None)
    bytes_count = 0
    for *key, config in search.found():
        if bytes_count > (_SEARCHED_PAGE_BYTES if asked.secrets else _PAGE_BYTES):
            break
        bytes_count += len(config.content)
        found.configs.append(ConfigContent(key[0], key[1], key[2], describe_version(config)))
    if asked.secrets:
        detail = "search" if asked.name or asked.content else ""
        for each in found.configs:
            known = find_known_secrets(call, each.namespace_id)
            places = await call.compute(len(each.version.content), _locate_secrets, each, known)
            if asked.secrets == "hide":
                each.secrets = places
            elif places:
                note_reveal(call, (each.namespace_id, each.group_name, each.data_id), detail)
    next = asked.first + len(found.configs)
    if next < search.total_count and next > asked.first:
        found.next = next
    return found


def _locate_secrets(config: ConfigContent, known: frozenset[str]) -> list[tuple[int, int]]:
    return hiding.locate(config.version.content, config.version.type, config.data_id, known)
