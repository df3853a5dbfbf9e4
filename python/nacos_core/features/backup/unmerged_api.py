"""Endpoints of the changes that a forced promotion has left behind. Any member answers for all."""

from typing import Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.features.backup.unmerged import TOPIC, Part, Question
from nacos_core.features.backup.unmerged_list import UnmergedChange, Version, keep_latest
from nacos_core.server import responses
from nacos_core.server.call import Call
from nacos_core.server.clients.members import ask_parts
from nacos_core.server.endpoint import DELETE, GET, POST, endpoint
from nacos_core.server.parameters import ALWAYS, Parameters, text
from nacos_core.server.response_styles import RequestError

_PATH: Final = "/nacos/v3/admin/core/cluster/unmerged"


class UnmergedChanges(msgspec.Struct, rename="camel"):
    """The changes that members have kept."""

    changes: list[UnmergedChange]
    """The last change of each thing, the oldest first."""
    equal: list[Key]
    """The configurations among them that the cluster has in the same state."""
    is_complete: bool
    """False: there were further changes, which only the backups have."""
    backups: dict[str, str]
    """By member: its folder with a backup of all that it had."""
    silent: list[str]
    """The members that have not answered. They may have further changes."""


@endpoint(GET(_PATH), access="reader", response=UnmergedChanges)
async def list_unmerged(call: Call) -> UnmergedChanges:
    """Return the changes that only the former primary site had."""
    return await _collect(call, Question())


@endpoint(DELETE(_PATH), access="administrator", response=UnmergedChanges)
async def dismiss_unmerged(call: Call) -> UnmergedChanges:
    """Delete these changes and their backups on all members that answer, and return them."""
    dismissed = await _collect(call, Question(dismisses=True))
    call.note("unmerged.dismiss", "cluster", f"{len(dismissed.changes)} changes")
    return dismissed


class UnmergedConfig(Parameters):
    namespace: str = text("namespaceId", "Id of the namespace.", required=ALWAYS)
    group: str = text("groupName", "Group.", required=ALWAYS)
    data_id: str = text("dataId", "Data id.", required=ALWAYS)


@endpoint(POST(f"{_PATH}/reveal"), access="administrator", response=Version, statuses=(404,))
async def reveal_unmerged_config(call: Call, asked: UnmergedConfig) -> Version:
    """Return the last version of a configuration that the former primary site had, with its secrets."""
    key = asked.namespace, asked.group, asked.data_id
    parts, _ = await _ask(call, Question(key))
    versions = [part.version for part in parts.values() if part.version is not None]
    if not versions:
        raise RequestError(404, responses.NOT_FOUND, "no member that answers has kept this configuration")
    call.note("unmerged.reveal", "{}:{}:config/{}".format(*key))
    return max(versions, key=lambda each: each.time_ms)


async def _ask(call: Call, question: Question) -> tuple[dict[str, Part], list[str]]:
    if call.context.cluster.stands_alone:
        return {}, []
    return await ask_parts(call.context, TOPIC, question, Part)


async def _collect(call: Call, question: Question) -> UnmergedChanges:
    parts, silent = await _ask(call, question)
    changes = keep_latest(each for part in parts.values() for each in part.changes)
    get = call.context.hub.configs.get
    return UnmergedChanges(
        changes=changes,
        equal=[each.key for each in changes if each.key and each.md5 == getattr(get(*each.key), "md5", "")],
        is_complete=all(part.is_complete for part in parts.values()),
        backups={address: part.backup for address, part in sorted(parts.items()) if part.backup},
        silent=silent,
    )
