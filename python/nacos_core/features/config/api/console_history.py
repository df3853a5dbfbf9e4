"""Changes of configurations for the web console: the latest of a namespace, and those of one configuration.

The history of the Nacos API shows the old version for some events and the new one for others. Here, each change has
both.
"""

from typing import Final

import msgspec

from nacos_core import limits
from nacos_core._core import ConfigView, HistoryEvent
from nacos_core.common.names import Key, namespace_of
from nacos_core.domain.config.rules import check_key
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.api.history import require_event
from nacos_core.features.config.api.parameters import check_same_namespace
from nacos_core.features.config.api.viewing import VIEWED_KEY, ViewedConfig, may_read, show
from nacos_core.features.config.history import read_events
from nacos_core.features.config.releases import find_release
from nacos_core.results.config import ConfigVersion
from nacos_core.server.authorization import ANY, check, may_view
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.numbers import integer, read_integer
from nacos_core.server.parameters import ALWAYS, Parameters, flag, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import NOT_FOUND, VALIDATION

HISTORY_SHOWN_COUNT: Final = 1000
"""Events of all configurations that the web console shows."""


class ConfigChange(msgspec.Struct, rename="camel"):
    """A publication or a removal."""

    id: int
    namespace_id: str
    group_name: str
    data_id: str
    operation: str
    """I (created), U (changed) or D (removed)."""
    time: int
    user: str | None
    ip: str | None
    gray_name: str | None
    """The gray release that changed; null for the formal version."""
    old_md5: str
    """Empty if there was no version before. Both are empty for users who may only view the configuration."""
    new_md5: str
    """Empty after a removal."""
    exists: bool
    """Whether the configuration exists now."""
    message: str
    """The reason that the author gave; may be empty."""
    change_id: str
    """An id of the change that it belongs to."""


class FoundChanges(msgspec.Struct, rename="camel"):
    """The latest changes."""

    changes: list[ConfigChange]
    has_more: bool


class FindChanges(Parameters):
    namespace: str = text("namespaceId", "Namespace id (default: public), or `*` for all.")
    name: str = text("dataId", "Part of the data id.", strip=True)
    group: str = text("groupName", "Part of the group.", strip=True)
    is_removed: bool = flag("removed", "Only removals of configurations that do not exist now.")


@endpoint(GET("/nacos/v3/console/cs/history/changes"), access="identity", response=FoundChanges)
async def find_changes(call: Call, asked: FindChanges) -> FoundChanges:
    """Return the latest changes of configurations that the user may view, the newest first."""
    namespace = None if asked.namespace == ANY else namespace_of(asked.namespace)
    check_same_namespace(call, namespace)
    if namespace is not None:
        check_key(namespace, "", "")
    found = FoundChanges([], False)
    removed: set[Key] = set()

    def add(event: HistoryEvent) -> None:
        key = event.namespace, event.group, event.data_id
        if (
            found.has_more
            or (namespace is not None and key[0] != namespace)
            or asked.group not in key[1]
            or asked.name not in key[2]
            or (asked.is_removed and (event.operation != "D" or event.gray is not None))
            or not may_view(call.context, call.request, key)
        ):
            return
        change = _describe(call, event)
        if asked.is_removed:
            if change.exists or key in removed:
                return
            removed.add(key)
        if len(found.changes) < HISTORY_SHOWN_COUNT:
            found.changes.append(change)
        else:
            found.has_more = True

    configs = call.context.hub.configs
    await call.context.background.for_each(read_events(configs, 1, configs.last_event_id), add)
    return found


class ListChanges(Parameters):
    key: Key = VIEWED_KEY


@endpoint(GET("/nacos/v3/console/cs/history/versions"), access="permission", response=list[ConfigChange])
def list_changes(call: Call, asked: ListChanges) -> list[ConfigChange]:
    """Return the changes of a configuration that the history still has, the newest first."""
    _, events = call.context.hub.configs.history(*asked.key, 0, limits.HISTORY_PAGE_SIZE_MAX)
    return [_describe(call, each) for each in events]


class ChangedVersions(msgspec.Struct, rename="camel"):
    """The versions before and after a change."""

    old: ConfigVersion | None
    new: ConfigVersion | None


class OneChange(ViewedConfig):
    id: int = integer("nid", "Id of the event.", required=ALWAYS)


@endpoint(
    GET("/nacos/v3/console/cs/history/change"), access="permission", response=ChangedVersions, statuses=(403, 404)
)
async def get_change(call: Call, asked: OneChange) -> ChangedVersions:
    """Return a configuration before and after a change."""
    event = require_event(call, asked.key, asked.id)
    return ChangedVersions(*await show(call, asked.key, asked.secrets, _old(event), event.updated, f"event {asked.id}"))


class TwoVersions(ViewedConfig):
    old: str = text("old", "`current`, `gray:NAME`, `before:EVENT` or `after:EVENT` (default: no version).")
    new: str = text("new", "The same for the new version.")
    old_namespace: str = text("oldNamespaceId", "Namespace of the old version (default: that of the new one).")


@endpoint(GET("/nacos/v3/console/cs/history/pair"), access="permission", response=ChangedVersions, statuses=(404,))
async def get_pair(call: Call, asked: TwoVersions) -> ChangedVersions:
    """Return any two versions of a configuration. With hidden secrets, the new one marks those that differ."""
    key = old_key = asked.key
    if asked.old_namespace and namespace_of(asked.old_namespace) != key[0]:
        old_key = namespace_of(asked.old_namespace), *key[1:]
        for each in (old_key, key):  # a viewer could put a guess into a namespace of its own
            check(call.context, call.request, "r", "config", each)
    old, new = _find_version(call, old_key, asked.old), _find_version(call, key, asked.new)
    detail = f"{asked.old or 'nothing'} in {old_key[0]} and {asked.new or 'nothing'}"
    if old_key != key:
        await show(call, old_key, asked.secrets, old, None, f"compared with {key[0]}")
    return ChangedVersions(*await show(call, key, asked.secrets, old, new, detail))


def _find_version(call: Call, key: Key, name: str) -> ConfigView | None:
    configs = call.context.hub.configs
    match name.partition(":"):
        case ("", "", ""):
            return None
        case ("current", "", ""):
            found = configs.get(*key)
        case ("gray", ":", gray_name):
            release = find_release(configs, key, gray_name)
            found = None if release is None else release.config
        case ("before" | "after" as side, ":", number):
            event = require_event(call, key, read_integer("event", number))
            found = _old(event) if side == "before" else event.updated
        case _:
            raise RequestError(400, VALIDATION, f"{name!r} is none of current, gray:NAME, before:EVENT, after:EVENT")
    if found is None:
        raise RequestError(404, NOT_FOUND, f"the version {name} of {key[2]} does not exist")
    return found


def _old(event: HistoryEvent) -> ConfigView | None:
    return None if event.operation == "I" else event.config


def _describe(call: Call, event: HistoryEvent) -> ConfigChange:
    has_digests = may_read(call, (event.namespace, event.group, event.data_id))
    old, new = (_old(event), event.updated) if has_digests else (None, None)
    return ConfigChange(
        event.id,
        namespace_id=event.namespace,
        group_name=event.group,
        data_id=event.data_id,
        operation=event.operation,
        time=event.stamped_ms,
        user=event.source_user,
        ip=event.source_ip,
        gray_name=None if event.gray is None else event.gray[0],
        old_md5="" if old is None else old.md5,
        new_md5="" if new is None else new.md5,
        exists=bool(call.context.hub.configs.md5(event.namespace, event.group, event.data_id)),
        message=event.message,
        change_id=call.context.state[ChangeStore].find_id(f"event-{event.id}"),
    )
