"""Endpoints that compare versions with those of the last apply of a folder, and confirm versions (reference/git.md)."""

from typing import Final

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.names import Key, namespace_of
from nacos_core.domain.config.applies import CHANGES_COUNT_MAX, VALUE_GROUP
from nacos_core.domain.config.rules import check_key
from nacos_core.domain.values.rules import check_name
from nacos_core.features.config.api.parameters import AUTHOR
from nacos_core.features.config.drift import Position, judge
from nacos_core.features.config.folders import ConfirmFolder
from nacos_core.features.config.templates.api.value_changes import check_right
from nacos_core.results.applies import Standings
from nacos_core.server.authorization import Action, check
from nacos_core.server.call import Call
from nacos_core.server.endpoint import POST, endpoint
from nacos_core.server.parameters import Body, Parameters, composed
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import VALIDATION

_REVISION_CHARACTERS_MAX: Final = 32


class ReadVersion(msgspec.Struct, rename="camel", forbid_unknown_fields=True):
    """A configuration or a named value as the caller has read it."""

    namespace_id: str
    group_name: str
    """Empty for a value."""
    name: str
    revision: str
    """Empty if it did not exist."""
    exported: str = ""
    """The `position` at which its namespace was last exported into the folder."""

    @property
    def key(self) -> Key:
        """Namespace, group and name."""
        return namespace_of(self.namespace_id), self.group_name, self.name


class ReadVersions(Parameters):
    body: bytes = composed(lambda call: call.request.body, body=Body(list[ReadVersion]))
    author: str | None = AUTHOR


@endpoint(POST("/nacos/v3/admin/cs/apply/drift"), access="permission", response=Standings)
async def find_drift(call: Call, asked: ReadVersions) -> Standings:
    """Return for each version whether it was changed since the last apply of a folder. This only reads."""
    context, versions = call.context, await _read(call, asked, "r")
    cluster_id = context.cluster.cluster_id
    found = Standings([], Position.of(context.state).encode(cluster_id))

    def add(version: ReadVersion) -> None:
        exported = Position.decode(version.exported, cluster_id)
        found.versions.append(judge(context.state, version.key, version.revision, exported))

    await context.background.for_each(versions, add)
    return found


@endpoint(POST("/nacos/v3/admin/cs/apply/confirm"), access="permission", response=bool)
async def confirm_versions(call: Call, asked: ReadVersions) -> bool:
    """Record that a folder has these versions as well. No content changes, so this needs no review."""
    if versions := await _read(call, asked, "r", "w"):
        command = ConfirmFolder([(each.key, each.revision) for each in versions], asked.author)
        await call.context.writes.proposer("client").apply(command)
        namespaces = sorted({each.key[0] for each in versions})
        call.note("config.confirm", f"namespace {', '.join(namespaces[:10])}", f"{len(versions)} confirmed")
    return True


async def _read(call: Call, asked: ReadVersions, *actions: Action) -> list[ReadVersion]:
    """Return the versions in the body, after a check of their names and of the rights."""
    background = call.context.background
    try:
        versions = await background.run_in_thread(msgspec.json.Decoder(list[ReadVersion]).decode, asked.body)
    except DECODING_ERRORS as error:
        raise RequestError(400, VALIDATION, f"the body is not a list of versions in JSON: {error}") from None
    if len(versions) > CHANGES_COUNT_MAX:
        limit = f"the limit is {CHANGES_COUNT_MAX}: send them in parts"
        raise RequestError(400, VALIDATION, f"the body has {len(versions)} versions, and {limit}")

    def check_version(each: ReadVersion) -> None:
        key = each.key
        if len(each.revision) > _REVISION_CHARACTERS_MAX:
            raise RequestError(400, VALIDATION, f"a revision has at most {_REVISION_CHARACTERS_MAX} characters")
        if key[1] == VALUE_GROUP:
            check_key(key[0], "", "")
            check_name(key[2])
        else:
            check_key(*key)
        for action in actions:
            if key[1] == VALUE_GROUP:
                check_right(call, "v" if action == "r" else action, key[0], key[2])  # its revision is no digest
            else:
                check(call.context, call.request, action, "config", key)

    await background.for_each(versions, check_version)
    return versions
