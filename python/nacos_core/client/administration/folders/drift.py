"""The changes on the server that a plan would undo: those since the last apply of a folder (docs/reference/git.md)."""

import hashlib
from collections.abc import Iterator, Mapping
from types import MappingProxyType
from typing import Final, NamedTuple

import msgspec

from nacos_core.client.administration.folders.plan import APPLY_PATH, Plan
from nacos_core.client.administration.notes import format_time
from nacos_core.client.answers import decode
from nacos_core.client.any_server.server import AnyServer
from nacos_core.client.errors import NotFound
from nacos_core.common.names import Key
from nacos_core.domain.config.applies import CHANGES_COUNT_MAX, VALUE_GROUP
from nacos_core.results.applies import Action, DriftedItem, FoundDrift, ServerChange, Standings, VersionStanding

_CODE_CHARACTERS: Final = 8
_EFFECTS: Final = {"create": "creates it again", "change": "replaces that version", "remove": "removes it"}


class Undone(NamedTuple):
    """A step of a plan that undoes a change on the server."""

    key: Key
    action: str
    found: VersionStanding

    def explain(self) -> str:
        """Return what has happened, by whom and why, and what the apply does with it."""
        name = f"the value {self.key[0]}/{self.key[2]}" if self.key[1] == VALUE_GROUP else "/".join(self.key)
        verb = "removed" if self.action == "create" else "changed"
        if self.found.standing == "other-user":
            event = f"was last applied from a folder of {self.found.folder_user}"
        elif self.found.standing == "changed":
            event = f"was {verb} on the server since the last apply"
        else:
            event = f"was {verb.replace('changed', 'written')} on the server, and no apply has confirmed that"
        authors = "; ".join(map(_describe_change, self.found.changes)) or "the history no longer has author and reason"
        return f"{name} {event} ({authors}). The apply {_EFFECTS[self.action]}"


class Drift(NamedTuple):
    """The result of the comparison."""

    plan: Plan
    undone: list[Undone]
    unconfirmed: dict[Key, str]
    """The revisions on which folder and server agree, although no apply of this user has recorded that."""
    obstacle: str = ""
    """Why nothing is known."""
    ended: Mapping[str, str] = MappingProxyType({})
    """See ``Outlook.ended``."""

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

    def list_warnings(self) -> Iterator[str]:
        """Yield a line for each finding."""
        yield from (each.explain() for each in self.undone)
        yield from (f"the apply ends or overwrites {id}, which was made by hand" for id in self.ended)
        if self.obstacle and self.is_doubtful:
            yield f"cannot tell whether this plan undoes changes that were made on the server: {self.obstacle}"

    def describe(self) -> FoundDrift:
        """Return its part of a plan."""
        items = [
            DriftedItem(found.standing, found.folder_user, found.changes, *key, action)
            for key, action, found in self.undone
        ]
        return FoundDrift(not self.obstacle, items, self.code if self.is_doubtful else None)


async def find_drift(server: AnyServer, plan: Plan, *, is_author: bool) -> Drift:
    """Ask the server about all versions that a plan has read.

    Args:
        is_author: this user applies the plan. A pipeline plans as another user, so only then do users count.
    """
    if not server.is_own:
        return Drift(plan, [], {}, f"{server.kind} records no applies")
    steps, agreed = _list_steps(plan), list_agreed(plan)
    revisions = agreed | {key: revision for key, (_, revision) in steps.items()}
    standings: list[VersionStanding] = []
    for body in _encode_parts(revisions):
        try:
            found = decode(await server.admin.send_json(f"{APPLY_PATH}/drift", {}, body), Standings)
        except NotFound:
            return Drift(plan, [], {}, "this server has an older version")
        if not found.is_recorded:
            return Drift(plan, [], {}, "the cluster records applies of folders only after `cluster finish-upgrade`")
        standings += found.versions
    undone, unconfirmed = [], {}
    for key, each in zip(revisions, standings, strict=True):
        if each.standing == "confirmed" or (each.standing == "other-user" and not is_author):
            continue
        if key in agreed:
            unconfirmed[key] = agreed[key]
        elif each.standing != "unconfirmed" or revisions[key] or each.changes:  # otherwise it has never existed
            undone.append(Undone(key, steps[key][0], each))
    return Drift(plan, undone, unconfirmed)


def list_agreed(plan: Plan) -> dict[Key, str]:
    """Return the revisions of the configurations and values that have no difference."""
    values = {(namespace, VALUE_GROUP, name): str(it) for (namespace, name), it in plan.values.unchanged.items()}
    return {key: each.revision for key, each in plan.unchanged.items()} | values


def list_removed(plan: Plan) -> dict[Key, str]:
    """Return the revisions that the removals of a plan leave."""
    return {key: "" for key, (action, _) in _list_steps(plan).items() if action == "remove"}


async def confirm(server: AnyServer, revisions: dict[Key, str]) -> None:
    """Let the server record that the folder has these versions."""
    for body in _encode_parts(revisions):
        await server.admin.send_json(f"{APPLY_PATH}/confirm", {}, body)


def _list_steps(plan: Plan) -> dict[Key, tuple[Action, str]]:
    """Return the action of each step, and the revision that it replaces."""
    steps = {each.key: (each.action, each.old.revision if each.old else "") for each in plan.steps}
    for each in plan.values.steps:
        steps[each.key[0], VALUE_GROUP, each.key[1]] = each.action, str(each.old.revision) if each.old else ""
    return steps


def _encode_parts(revisions: dict[Key, str]) -> Iterator[bytes]:
    items = [_name(key) | {"revision": revision} for key, revision in revisions.items()]
    for first in range(0, len(items), CHANGES_COUNT_MAX):
        yield msgspec.json.encode(items[first : first + CHANGES_COUNT_MAX])


def _name(key: Key) -> dict[str, str]:
    return dict(zip(("namespaceId", "groupName", "name"), key, strict=True))


def _describe_change(change: ServerChange) -> str:
    reason = " ".join(change.message.split()) or "no reason given"
    return f"by {change.user or 'an unknown user'} at {format_time(change.time)}: {reason}"
