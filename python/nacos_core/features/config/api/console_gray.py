"""Gray releases with their rules: those of one configuration, and all of a namespace, so that none is forgotten."""

from nacos_core._core import GrayView
from nacos_core.common.names import Key, namespace_of
from nacos_core.domain.config.rules import check_key
from nacos_core.features.config.api.parameters import check_same_namespace
from nacos_core.features.config.api.viewing import ViewedConfig, may_read, show
from nacos_core.features.config.releases import find_formal_change
from nacos_core.results.config import GrayRelease, GrayVersion
from nacos_core.server.authorization import ANY, may_view
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.parameters import Parameters, text


@endpoint(GET("/nacos/v3/console/cs/config/gray/versions"), access="permission", response=list[GrayVersion])
async def list_gray_versions(call: Call, asked: ViewedConfig) -> list[GrayVersion]:
    """Return the gray releases of a configuration with their contents, those with the highest priority first."""
    found = []
    for each, change in [
        (it, find_formal_change(call.context.hub.configs, asked.key, it))
        for it in call.context.hub.configs.grays(*asked.key)
    ]:
        _, version = await show(call, asked.key, asked.secrets, None, each.config, f"release {each.name}")
        assert version is not None, "a release has a content"
        found.append(GrayVersion(_describe(call, asked.key, each), version, change))
    return found


class FindGrayReleases(Parameters):
    namespace: str = text("namespaceId", "Namespace id (default: public), or `*` for all.")


@endpoint(GET("/nacos/v3/console/cs/config/gray/all"), access="identity", response=list[GrayRelease])
async def list_all_gray_releases(call: Call, asked: FindGrayReleases) -> list[GrayRelease]:
    """Return all gray releases that the user may view, also those without a formal version."""
    configs, background = call.context.hub.configs, call.context.background
    namespace = None if asked.namespace == ANY else namespace_of(asked.namespace)
    check_same_namespace(call, namespace)
    if namespace is not None:
        check_key(namespace, "", "")
    found: list[GrayRelease] = []

    def add(key: Key) -> None:
        if namespace in (None, key[0]) and may_view(call.context, call.request, key):
            found.extend(_describe(call, key, release) for release in configs.grays(*key))

    await background.for_each(sorted(configs.gray_keys()), add)
    return found


def _describe(call: Call, key: Key, release: GrayView) -> GrayRelease:
    config = release.config
    find_step = call.context.release_steps.get(release.name)
    return GrayRelease(
        *key,
        name=release.name,
        kind=release.kind,
        rule=release.rule,
        priority=release.priority,
        md5=config.md5 if may_read(call, key) else "",
        time=config.last_modified_ms,
        user=config.source_user,
        step_percent=None if find_step is None else find_step(key),
    )
