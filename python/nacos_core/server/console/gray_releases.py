"""Gray releases with their rules: those of one configuration, and all of a namespace, so that none is forgotten."""

from typing import TYPE_CHECKING

import msgspec

from nacos_core import _core
from nacos_core.config.rules import check_key, namespace_of
from nacos_core.server.authorization import ANY, may
from nacos_core.server.call import Call
from nacos_core.server.config.parameters import ConfigKey, OneConfig
from nacos_core.server.console.contents import ConfigVersion, describe_version
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.parameters import Parameters, text
from nacos_core.server.streaming import each_found

if TYPE_CHECKING:
    from nacos_core._core import GrayView


class GrayRelease(msgspec.Struct, rename="camel"):
    """A gray release without its content."""

    namespace_id: str
    group_name: str
    data_id: str
    gray_name: str
    kind: str
    """beta, tag, label or percent."""
    rule: str
    priority: int
    md5: str
    time: int
    user: str | None


class GrayVersion(msgspec.Struct, rename="camel"):
    """A gray release with its content."""

    release: GrayRelease
    version: ConfigVersion


@endpoint(GET("/nacos/v3/console/cs/config/gray/versions"), access="permission", response=list[GrayVersion])
def list_gray_versions(call: Call, asked: OneConfig) -> list[GrayVersion]:
    """Return the gray releases of a configuration with their contents, those with the highest priority first."""
    releases = call.context.hub.configs.grays(*asked.key)
    return [GrayVersion(_describe(asked.key, each), describe_version(each.config)) for each in releases]


class FindGrayReleases(Parameters):
    namespace: str = text("namespaceId", "Namespace id (default: public), or `*` for all.")


@endpoint(GET("/nacos/v3/console/cs/config/gray/all"), access="identity", response=list[GrayRelease])
async def list_all_gray_releases(call: Call, asked: FindGrayReleases) -> list[GrayRelease]:
    """Return the gray releases of all existing configurations that the user may read."""
    configs, background = call.context.hub.configs, call.context.background
    namespace = None if asked.namespace == ANY else namespace_of(asked.namespace)
    check_key(namespace or "", "", "")
    found: list[GrayRelease] = []
    if not configs.gray_count():
        return found

    def add(each: tuple[str, str, str, object]) -> None:
        key = each[:3]
        releases = configs.grays(*key)
        if releases and may(call.context, call.request, "r", "config", key):
            found.extend(_describe(key, release) for release in releases)

    search = _core.ConfigSearch(namespace)
    await background.run_in_slices(lambda: configs.search(search))
    await background.for_each(each_found(search), add)
    await background.run_in_thread(search.release)
    return found


def _describe(key: ConfigKey, release: "GrayView") -> GrayRelease:
    config = release.config
    return GrayRelease(
        *key,
        release.name,
        release.kind,
        release.rule,
        release.priority,
        config.md5,
        config.last_modified_ms,
        config.source_user,
    )
