"""Compares a plan with the open changes of the server: reviews, schedules and rollouts (docs/reference/git.md)."""

import hashlib
from collections.abc import Iterable
from contextlib import suppress
from typing import Any, Final, TypeAlias

import msgspec

from nacos_core.client.administration import rollouts
from nacos_core.client.administration.changes import Changes
from nacos_core.client.administration.folders.plan import Current, Plan, Step
from nacos_core.client.administration.folders.values import ValueStep
from nacos_core.client.administration.notes import PENDING, describe_state, warn
from nacos_core.client.administration.remote import CHANGE_PATH, Remote, to_ms
from nacos_core.client.administration.terms import Change, Scope, Terms
from nacos_core.client.answers import decode
from nacos_core.client.any_server.model import Config
from nacos_core.client.any_server.server import Server
from nacos_core.client.errors import NotFound, ServerRefused
from nacos_core.common.names import Key
from nacos_core.domain.config.attributes import ATTRIBUTES
from nacos_core.results.applies import AffectedChange, Effect
from nacos_core.results.changes import ChangePage, PlannedChange
from nacos_core.seeds.folder import SeedFolder

_Version: TypeAlias = tuple[str | None, dict[str, str]]

_ABSENT: Final[_Version] = "", {}
_EFFECTS: Final[dict[Effect, str]] = {
    "replaced": "it is an earlier apply, which this one ends",
    "repeated": "it has these changes already, and goes on with its own options",
    "earlier": "this apply builds on it",
    "blocking": "it differs from the folder, but is the apply of another user or has further parts",
    "left": "this apply does not end it",
}


class OpenChange(PlannedChange):
    """A pending request or an active rollout, and what an apply does with it."""

    effect: Effect = "left"
    is_ended_by_author: bool = False
    """It belongs to another user, for whom its effect would be ``replaced``."""

    @property
    def id(self) -> str:
        """The id of the change."""
        return self.change.change_id

    @property
    def is_rolling(self) -> bool:
        """Whether its steps have begun."""
        return self.change.state not in PENDING

    @property
    def versions(self) -> dict[Key, _Version]:
        """The versions that it will leave."""
        return {(it.namespace_id, it.group_name, it.name): (it.md5, it.fields) for it in self.items}

    def resume(self) -> Change[Any]:
        """Return the result of the apply that has made this change."""
        match self.change.state:
            case "draft" | "open" | "scheduled" as state:
                note = f"request {self.change.request_id} has this apply already: nacos-core changes show {self.id}"
                return Change(self.id, state, request_id=self.change.request_id, note=note)
            case _:
                return Change(self.id, "running")

    def describe(self) -> AffectedChange:
        """Return its part of a plan."""
        names = self.items[0].name + (f" and {len(self.items) - 1} more" if self.items[1:] else "")
        text = f"{self.id} ({names}) is {describe_state(self.change)}: {_EFFECTS[self.effect]}"
        if self.is_ended_by_author:  # a pipeline plans as another user than it applies
            text += f"; only an apply by {self.change.user or 'its author'} ends it"
        return AffectedChange(**msgspec.structs.asdict(self.change), effect=self.effect, explanation=text)


async def load(server: Server) -> list[OpenChange]:
    """Return the open changes. Call this before the plan is made, so that one which ends meanwhile is not missed."""
    if not server.is_own:
        return []
    with suppress(NotFound):
        return decode(await server.admin.request("GET", f"{CHANGE_PATH}/planned", {}), list[OpenChange])
    with suppress(NotFound):
        page = decode(await server.admin.request("GET", f"{CHANGE_PATH}/list", {"open": "true"}), ChangePage)
        if ids := ", ".join(each.change_id for each in page.changes):
            warn(f"this server is too old to compare its open changes with a folder: {ids}")
    return []


def compare(
    changes: list[OpenChange], plan: Plan, folder: SeedFolder, scope: Scope, terms: Terms | None
) -> list[OpenChange]:
    """Return the changes that concern a plan, each with its effect. A scheduled plan may get further steps.

    Args:
        terms: those of the apply; None if it is only a plan.
    """

    def is_in_scope(key: Key) -> bool:
        return key[0] in plan.namespaces and scope.get("group", "") in ("", key[1])

    given = terms or Terms()
    request = given.get("request")
    changes = [each for each in changes if request not in (each.id, each.change.id, str(each.change.request_id))]
    changes = [each for each in changes if any(map(is_in_scope, each.versions))]
    changes.sort(key=lambda each: each.change.due_time or 0)
    wanted = _list_wanted(plan, folder)
    if scope.get("prune"):
        for key in {key for each in changes for key in each.versions if is_in_scope(key)} - plan.kept.keys():
            if key[0] in (plan.counts if key[1] else folder.value_paths):
                wanted.setdefault(key, _ABSENT)

    def differs(each: OpenChange) -> bool:
        return any(wanted.get(key, version) != version for key, version in each.versions.items())

    earlier = [each for each in changes if _precedes(each, _read_time(given)) and differs(each)]
    for key, version in {key: it for each in earlier for key, it in each.versions.items()}.items():
        if wanted.get(key, version) != version:
            _restore(plan, folder, key)
    keys = {each.key for each in plan.steps} | {(each.key[0], "", each.key[1]) for each in plan.values.steps}
    for each in changes:
        if each in earlier:
            each.effect = "earlier"
        elif not each.is_of_folder or (each.change.state == "draft" and not each.is_own):
            each.effect = "left"
        elif each.versions.keys() == keys and not differs(each) and _has_terms(each, terms):
            each.effect = "repeated"
        elif differs(each) or not keys.isdisjoint(each.versions):
            is_covered = not each.has_hidden_items and all(map(is_in_scope, each.versions))
            each.is_ended_by_author = is_covered and not each.is_own
            if is_covered and each.is_own:
                each.effect = "replaced"
            elif differs(each):
                each.effect = "blocking"
    return [each for each in changes if each.effect == "repeated" or not given.get("draft")]


def _list_wanted(plan: Plan, folder: SeedFolder) -> dict[Key, _Version]:
    """Return the versions that the folder asks for."""
    configs = {key: each.config for key, each in plan.unchanged.items()} | {each.key: each.new for each in plan.steps}
    wanted = dict.fromkeys(configs, _ABSENT)
    for key, config in configs.items():
        if config is not None:
            attributes = {each.name: getattr(config, field) for field, each in ATTRIBUTES.items()}
            wanted[key] = _describe(config.content, attributes | {"type": config.type})
    for namespace, name in (*plan.values.unchanged, *(each.key for each in plan.values.steps if each.new)):
        value = folder.seeds.values[namespace, name]
        fields = {"secret": "true" * value.is_secret, "sharedWith": ",".join(value.shared_with)}
        wanted[namespace, "", name] = _describe(value.text or "", fields)
    return wanted


def _describe(text: str, fields: dict[str, str]) -> _Version:
    return hashlib.md5(text.encode(), usedforsecurity=False).hexdigest(), {
        name: it for name, it in fields.items() if it
    }


def _precedes(change: OpenChange, at_ms: int | None) -> bool:
    """Return whether the server lets a change for this time build on another one."""
    row = change.change
    is_planned = row.state == "scheduled" or (row.state == "open" and change.is_own)
    is_earlier = is_planned and not row.is_stale and 0 < (row.due_time or 0) < (at_ms or 0)
    return is_earlier or (at_ms is not None and change.is_rolling)


def _restore(plan: Plan, folder: SeedFolder, key: Key) -> None:
    """Add the step for an item that equals the folder now, but no longer will at the time of the apply."""
    if not key[1]:
        if plan.values.unchanged.pop(name := key[::2], None) is not None:
            plan.values.steps.append(ValueStep(name, plan.values.current[name], folder.seeds.values[name]))
    elif current := plan.unchanged.pop(key, None):
        plan.steps.append(Step(key, current, current.config))
    elif all(each.key != key for each in plan.steps):
        plan.steps.append(Step(key, Current(Config(key[1], key[2], ""), ""), None))


def _read_time(terms: Terms) -> int | None:
    return to_ms(at) if (at := terms.get("at")) else None


def _has_terms(change: OpenChange, terms: Terms | None) -> bool:
    """Return whether a change has the review, the time and the steps that the options ask for."""
    row = change.change
    if terms is None:
        return not row.is_stale
    if change.is_rolling:
        return bool(terms.get("steps"))
    is_reviewed = row.state != "scheduled" or bool(row.reviewer)
    found = row.due_time, change.has_steps, is_reviewed, row.state == "draft"
    asked = (
        _read_time(terms),
        bool(terms.get("steps")),
        terms.get("review") not in (None, False),
        bool(terms.get("draft")),
    )
    return found == asked and not row.is_stale


async def end(remote: Remote, changes: Iterable[OpenChange]) -> None:
    """Abort or withdraw these changes. Raise ``ServerRefused`` if one has gone on since it was read."""
    for each in changes:
        try:
            if each.change.rollout_id is not None:
                await rollouts.steer(remote, each.change.rollout_id, "abort")
            else:
                await Changes(remote).withdraw(each.id, message="a later apply has replaced it")
        except ServerRefused as error:
            raise ServerRefused(f"cannot end {each.id}, so apply this folder again: {error}") from None
        warn(f"{'aborted' if each.is_rolling else 'withdrew'} {each.id}")
