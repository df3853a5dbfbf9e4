"""Compares a plan with the open changes of the server: reviews, schedules and rollouts (docs/reference/git.md)."""

import hashlib
from collections.abc import Iterable
from contextlib import suppress
from typing import Any, Final, NamedTuple

import msgspec

from nacos_core.client.administration import rollouts
from nacos_core.client.administration.changes import Changes
from nacos_core.client.administration.folders.plan import Current, Plan, Step
from nacos_core.client.administration.folders.values import ValueStep
from nacos_core.client.administration.notes import PENDING, describe_state, warn
from nacos_core.client.administration.remote import CHANGE_PATH, Remote, to_ms
from nacos_core.client.administration.terms import Change, Scope, Terms, note_request
from nacos_core.client.answers import decode
from nacos_core.client.any_server.model import Config
from nacos_core.client.any_server.server import AnyServer
from nacos_core.client.errors import NotFound, ServerRefused
from nacos_core.common.meetings import Meeting
from nacos_core.common.names import Key
from nacos_core.common.wording import Reader, action
from nacos_core.config_folders.folder import SeedFolder
from nacos_core.domain.config.attributes import ATTRIBUTES
from nacos_core.results.applies import AffectedChange, Effect
from nacos_core.results.changes import ChangePage, PlannedChange


class ItemVersion(NamedTuple):
    """A configuration or a value in the form in which the server describes the result of an open change."""

    md5: str | None
    """Of the content. Empty: it does not exist. None: the server does not show it."""
    fields: dict[str, str]
    """The attributes that are not empty."""


_ABSENT: Final = ItemVersion("", {})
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
    meeting: Meeting | None = None
    """Its fate, as the server has foreseen it."""
    difference: str = ""

    @property
    def id(self) -> str:
        """The id of the change."""
        return self.change.change_id

    @property
    def is_rolling(self) -> bool:
        """Whether its steps have begun."""
        return self.change.state not in PENDING

    @property
    def versions(self) -> dict[Key, ItemVersion]:
        """The versions that it will leave. The key of a value has no group."""
        return {(it.namespace, it.group, it.name): ItemVersion(it.md5, it.fields) for it in self.items}

    def resume(self) -> Change[Any]:
        """Return the result of the apply that has made this change."""
        match self.change.state:
            case "draft" | "open" | "scheduled" as state:
                note = note_request(t"{self.id} has this apply already: {action('changes show', self.id)}")
                return Change(self.id, state, request_id=self.change.request_id, diagnostics=(note,))
            case _:
                return Change(self.id, "running")

    def describe(self, reader: Reader) -> AffectedChange:
        """Return its part of a plan."""
        names = self.items[0].name + (f" and {len(self.items) - 1} more" if self.items[1:] else "")
        text = f"{self.id} ({names}) is {describe_state(self.change)}: {_EFFECTS[self.effect]}"
        if self.meeting is not None and self.effect in ("left", "earlier"):
            text = reader.render(self.meeting)
        if self.is_ended_by_author:  # a pipeline plans as another user than it applies
            text += f"; only an apply by {self.change.user or 'its author'} ends it"
        return AffectedChange(
            **msgspec.structs.asdict(self.change), effect=self.effect, explanation=text, difference=self.difference
        )


async def load(server: AnyServer) -> list[OpenChange]:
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
    given = terms or Terms()
    comparison = _Comparison(plan, folder, scope, terms)
    changes = [each for each in changes if comparison.concerns(each) and not _is_target(each, given)]
    changes.sort(key=lambda each: each.change.due_time or 0)
    comparison.set_effects(changes)
    if given.get("draft"):  # a draft changes nothing yet, so it neither ends another change nor is blocked by one
        return [each for each in changes if each.effect == "repeated"]
    return changes


def _is_target(change: OpenChange, terms: Terms) -> bool:
    """Return whether the apply goes into this request, which any of its ids may name."""
    return terms.get("request") in (change.id, f"request-{change.change.request_id}", str(change.change.request_id))


class _Comparison:
    """The versions that a folder asks for, and the effect of its apply on open changes."""

    def __init__(self, plan: Plan, folder: SeedFolder, scope: Scope, terms: Terms | None) -> None:
        self._plan, self._folder, self._scope, self._terms = plan, folder, scope, terms
        self._wanted = _list_wanted_configs(plan) | _list_wanted_values(plan, folder)

    def concerns(self, change: OpenChange) -> bool:
        """Return whether a change has an item in the namespaces and the group of the plan."""
        return any(map(self._is_in_scope, change.versions))

    def set_effects(self, changes: list[OpenChange]) -> None:
        """Give each change its effect. They are in the order of their times."""
        at_ms = _read_time(self._terms or Terms())
        earlier = [each for each in changes if _precedes(each, at_ms) and self._differs(each)]
        self._build_on(earlier)
        planned_keys = {each.key for each in self._plan.steps}
        planned_keys.update(_key_of_value(*each.key) for each in self._plan.values.steps)
        for each in changes:
            each.effect = "earlier" if each in earlier else self._find_effect(each, planned_keys)
            each.is_ended_by_author = each.effect in ("left", "blocking") and self._is_replaceable(each, planned_keys)

    def _build_on(self, earlier: list[OpenChange]) -> None:
        """Add steps for the items that these changes will have moved away from the folder by the time of the apply."""
        left_versions: dict[Key, ItemVersion] = {}
        for each in earlier:
            left_versions |= each.versions
        for key, version in left_versions.items():
            if self._is_unwanted(key, version):
                _restore(self._plan, self._folder, key)

    def _find_effect(self, change: OpenChange, planned_keys: set[Key]) -> Effect:
        if not _is_managed(change):
            return "left"
        differs = self._differs(change)
        if not differs and change.versions.keys() == planned_keys and _has_terms(change, self._terms):
            return "repeated"
        if change.is_own and self._is_replaceable(change, planned_keys):
            return "replaced"
        return "blocking" if differs else "left"

    def _is_replaceable(self, change: OpenChange, planned_keys: set[Key]) -> bool:
        """Return whether this apply would end a change if both had the same author."""
        is_in_the_way = self._differs(change) or not planned_keys.isdisjoint(change.versions)
        # Ending it would also drop its other items, and this apply does not make those again.
        is_covered = not change.has_hidden_items and all(map(self._is_in_scope, change.versions))
        return _is_managed(change) and is_in_the_way and is_covered

    def _differs(self, change: OpenChange) -> bool:
        """Return whether a change would move the server away from the folder."""
        return any(self._is_unwanted(key, version) for key, version in change.versions.items())

    def _is_unwanted(self, key: Key, version: ItemVersion) -> bool:
        if key in self._wanted:
            return version != self._wanted[key]
        return version != _ABSENT and self._is_pruned(key)

    def _is_pruned(self, key: Key) -> bool:
        """Return whether the apply would remove an item that the folder lacks."""
        if not self._scope.get("prune") or not self._is_in_scope(key) or key in self._plan.kept:
            return False
        namespace, group, _ = key
        return namespace in (self._plan.counts if group else self._folder.value_paths)

    def _is_in_scope(self, key: Key) -> bool:
        namespace, group, _ = key
        return namespace in self._plan.namespaces and self._scope.get("group", "") in ("", group)


def _is_managed(change: OpenChange) -> bool:
    """Return whether applies take a change into account: it is an apply of a folder, and no draft of another user."""
    return change.is_of_folder and (change.is_own or change.change.state != "draft")


def _key_of_value(namespace: str, name: str) -> Key:
    return namespace, "", name


def _list_wanted_configs(plan: Plan) -> dict[Key, ItemVersion]:
    configs = {key: each.config for key, each in plan.unchanged.items()} | {each.key: each.new for each in plan.steps}
    wanted = dict.fromkeys(configs, _ABSENT)
    for key, config in configs.items():
        if config is not None:
            attributes = {each.name: getattr(config, field) for field, each in ATTRIBUTES.items()}
            wanted[key] = _describe(config.content, attributes | {"type": config.type})
    return wanted


def _list_wanted_values(plan: Plan, folder: SeedFolder) -> dict[Key, ItemVersion]:
    wanted = {}
    for key in (*plan.values.unchanged, *(each.key for each in plan.values.steps if each.new)):
        value = folder.seeds.values[key]
        fields = {"secret": "true" if value.is_secret else "", "sharedWith": ",".join(value.shared_with)}
        wanted[_key_of_value(*key)] = _describe(value.text or "", fields)
    return wanted


def _describe(text: str, fields: dict[str, str]) -> ItemVersion:
    md5 = hashlib.md5(text.encode(), usedforsecurity=False).hexdigest()
    return ItemVersion(md5, {name: it for name, it in fields.items() if it})


def _precedes(change: OpenChange, at_ms: int | None) -> bool:
    """Return whether the server lets a change for this time build on another one."""
    row = change.change
    is_planned = row.state == "scheduled" or (row.state == "open" and change.is_own)
    is_earlier = is_planned and not row.is_stale and 0 < (row.due_time or 0) < (at_ms or 0)
    return is_earlier or (at_ms is not None and change.is_rolling)


def _restore(plan: Plan, folder: SeedFolder, key: Key) -> None:
    """Add the step for an item that equals the folder now, but no longer will at the time of the apply."""
    namespace, group, name = key
    if not group:
        value_key = namespace, name
        if plan.values.unchanged.pop(value_key, None) is not None:
            step = ValueStep(value_key, plan.values.current[value_key], folder.seeds.values[value_key])
            plan.values.steps.append(step)
    elif current := plan.unchanged.pop(key, None):
        plan.steps.append(Step(key, current, current.config))
    elif all(each.key != key for each in plan.steps):  # it will have been created, and is pruned
        plan.steps.append(Step(key, Current(Config(group, name, ""), ""), None))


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
    return (
        not row.is_stale
        and row.due_time == _read_time(terms)
        and change.has_steps == bool(terms.get("steps"))
        and is_reviewed == (terms.get("review") not in (None, False))
        and (row.state == "draft") == bool(terms.get("draft"))
    )


async def end(remote: Remote, changes: Iterable[OpenChange]) -> None:
    """Abort or withdraw these changes. Raise ``ServerRefused`` if one has gone on since it was read."""
    for each in changes:
        try:
            if each.change.rollout_id is not None:
                await rollouts.steer(remote, each.change.rollout_id, "abort")
            else:
                await Changes(remote).withdraw(each.id, message="a later apply has replaced it")
        except ServerRefused as error:
            raise ServerRefused(t"cannot end {each.id}, so apply this folder again: {error}") from None
        warn(f"{'aborted' if each.is_rolling else 'withdrew'} {each.id}")
