"""The changes on the server that a plan would undo: those since the last apply of a folder (docs/reference/git.md)."""

import hashlib
from collections.abc import Callable, Iterator, Sequence
from itertools import batched
from typing import Final, NamedTuple

import msgspec
from msgspec.structs import astuple

from nacos_core.client.administration.folders.plan import APPLY_PATH, Plan
from nacos_core.client.answers import decode
from nacos_core.client.any_server.server import AnyServer
from nacos_core.client.http.api import AdminApi
from nacos_core.common.names import Key
from nacos_core.common.objections import Objection
from nacos_core.domain.config.applies import CHANGES_COUNT_MAX, VALUE_GROUP
from nacos_core.results.applies import Action, DriftedItem, FoundDrift, Standings, VersionStanding

_CODE_CHARACTERS: Final = 8


class Undone(NamedTuple):
    """A step of a plan that undoes a change on the server."""

    key: Key
    action: str
    found: VersionStanding


class Drift(NamedTuple):
    """The result of the comparison."""

    plan: Plan
    undone: list[Undone]
    unconfirmed: dict[Key, str]
    """The revisions on which folder and server agree, or which it has exported, without a record."""
    obstacle: str = ""
    """Why nothing is known."""
    ended: Sequence[str] = ()
    """The ids of the rollouts and schedules by hand that the plan ends or overwrites."""

    @property
    def is_doubtful(self) -> bool:
        """Whether the plan undoes a change, or may do so."""
        return bool(self.undone or self.ended or (self.obstacle and _list_steps(self.plan)))

    @property
    def code(self) -> str:
        """Names exactly these findings. It depends on no content, because it is shown in the logs of pipelines."""
        changes = [(each.key, each.action, each.found.changes) for each in self.undone]
        findings = changes, sorted(_list_steps(self.plan)) if self.obstacle else []
        return hashlib.sha256(msgspec.json.encode((*findings, *sorted(self.ended)))).hexdigest()[:_CODE_CHARACTERS]

    @property
    def objections(self) -> list[Objection]:
        """Those of the server to the steps that undo a change."""
        return [each.found.objection for each in self.undone if each.found.objection]

    def describe(self) -> FoundDrift:
        """Return its part of a plan."""
        items = [
            DriftedItem(*astuple(found), namespace=key[0], group=key[1], name=key[2], action=action)
            for key, action, found in self.undone
        ]
        return FoundDrift(not self.obstacle, items, self.code if self.is_doubtful else None)


async def find_drift(server: AnyServer, plan: Plan, exports: Callable[[Key], str]) -> Drift:
    """Ask the server about all versions that a plan has read.

    Args:
        exports: returns the position at which an item was exported into the folder.
    """
    if not server.is_own:
        return Drift(plan, [], {}, f"{server.kind} records no applies")
    steps, agreed = _list_steps(plan), list_agreed(plan)
    revisions = agreed | {key: revision for key, (_, revision) in steps.items()}
    standings: list[VersionStanding] = []
    for body in _encode_parts(revisions, exports):
        standings += decode(await server.admin.send_json(f"{APPLY_PATH}/drift", {}, body), Standings).versions
    undone, unconfirmed = [], {}
    for key, each in zip(revisions, standings, strict=True):
        if each.standing == "confirmed":
            continue
        if key in agreed or each.standing in ("exported", "other-user"):  # a node of 0.8.0 wants each user recorded
            unconfirmed[key] = revisions[key]
        elif each.objection:
            undone.append(Undone(key, steps[key][0], each))
    return Drift(plan, undone, unconfirmed)


async def read_position(admin: AdminApi) -> str:
    """Return the latest changes of a node, for an export."""
    return decode(await admin.send_json(f"{APPLY_PATH}/drift", {}, b"[]"), Standings).position


def list_agreed(plan: Plan) -> dict[Key, str]:
    """Return the revisions of the configurations and values that have no difference."""
    values = {(namespace, VALUE_GROUP, name): str(it) for (namespace, name), it in plan.values.unchanged.items()}
    return {key: each.revision for key, each in plan.unchanged.items()} | values


def list_removed(plan: Plan) -> dict[Key, str]:
    """Return the revisions that the removals of a plan leave."""
    return {key: "" for key, (action, _) in _list_steps(plan).items() if action == "remove"}


async def confirm(server: AnyServer, revisions: dict[Key, str]) -> None:
    """Let the server record that the folder has these versions."""
    for body in _encode_parts(revisions, lambda key: ""):
        await server.admin.send_json(f"{APPLY_PATH}/confirm", {}, body)


def _list_steps(plan: Plan) -> dict[Key, tuple[Action, str]]:
    """Return the action of each step, and the revision that it replaces."""
    steps = {each.key: (each.action, each.old.revision if each.old else "") for each in plan.steps}
    for each in plan.values.steps:
        steps[each.key[0], VALUE_GROUP, each.key[1]] = each.action, str(each.old.revision) if each.old else ""
    return steps


def _encode_parts(revisions: dict[Key, str], exports: Callable[[Key], str]) -> Iterator[bytes]:
    items = [_name(key) | {"revision": revision, "exported": exports(key)} for key, revision in revisions.items()]
    return map(msgspec.json.encode, batched(items, CHANGES_COUNT_MAX, strict=False))


def _name(key: Key) -> dict[str, str]:
    return dict(zip(("namespaceId", "groupName", "name"), key, strict=True))
