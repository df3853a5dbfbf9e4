"""Keeps a write that was computed from a content from reverting a change that its author has not seen.

A content that its author wrote whole may replace whatever comes before it. An edit, a promotion, an extraction or an
undo carries the rest of the old content with it, so it suits only that base (docs/reference/review.md).
"""

from collections.abc import Collection, Iterator, Sequence
from typing import TYPE_CHECKING, Final

import msgspec
from msgspec.structs import replace

from nacos_core import limits
from nacos_core.common.diagnostics import refusal
from nacos_core.common.names import Key
from nacos_core.domain.config.contents import NO_CONTENT_MD5
from nacos_core.domain.rollouts.plan import RELEASE
from nacos_core.errors import CommandRefused
from nacos_core.features.changes.review.edits import Edit, find_edits
from nacos_core.features.changes.review.state import Request, Reviews
from nacos_core.features.changes.rollouts.commands import StartChangeRollout
from nacos_core.features.changes.rollouts.state import Rollout, Rollouts
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.change_sets import ApplyChanges
from nacos_core.features.config.commands import PublishConfig, RemoveConfig
from nacos_core.features.config.gray_commands import PromoteGray, PublishGray, WithGray
from nacos_core.features.config.templates.extractions import find_retired
from nacos_core.features.config.versions import Version
from nacos_core.features.values.state import reference_of
from nacos_core.replication.commands import Command, Refusal, md5

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

_OF_RELEASE: Final = ("gray.publish", "gray.remove")


class Base(msgspec.Struct, frozen=True, array_like=True):
    """The configuration or the value from which a write was computed."""

    key: Key
    md5: str = ""
    """Of the formal content that the author has seen, which may be a planned one. Empty: the present version."""


def list_bases(command: Command, *, is_computed: bool | None) -> Iterator[Base]:
    """Yield the bases of a command.

    Args:
        is_computed: what its sender says of an apply or of a gray promotion; None if nothing.
    """
    match command:
        case StartChangeRollout():
            yield from list_bases(command.changes, is_computed=is_computed)
        case ApplyChanges() if is_computed or command.undone_id:
            yield from (Base(each.key, getattr(each, "cas_md5", "")) for each in command.edits())
            yield from (Base((each.namespace, "", each.name)) for each in command.values)
        case ApplyChanges():
            yield from (base for each in command.edits() for base in list_bases(each, is_computed=None))
        case PublishConfig() if command.cas_md5 or command.create_only:
            yield Base(command.key, NO_CONTENT_MD5 if command.create_only else command.cas_md5)
        case WithGray() if command.release.cas_md5:
            yield Base(command.release.key, command.release.cas_md5)
        case PublishGray() if command.cas_md5:
            yield Base(command.key)
        case PromoteGray() if is_computed is not False:
            yield Base(command.key)


def without_planned_md5(state: StateMachine, command: Command) -> Command:
    """Return a command that has passed ``check_bases`` with conditions that hold today, when it is stored."""
    match command:
        case StartChangeRollout():
            return replace(command, changes=without_planned_md5(state, command.changes))
        case ApplyChanges():  # its revisions are its conditions
            changes = [
                replace(it, command=replace(it.command, cas_md5="")) if isinstance(it.command, PublishConfig) else it
                for it in command.changes
            ]
            return replace(command, changes=changes)
        case PublishConfig() if command.cas_md5:
            return replace(command, cas_md5=state.hub.configs.md5(*command.key) or command.cas_md5)
    return command


def check_bases(
    state: StateMachine, request: Request, commands: list[Command], bases: Sequence[Base]
) -> Refusal | None:
    """Check commands that a request is about to get. Return the refusal for a base that is outdated already.

    Raises:
        CommandRefused: they would revert an open change.
    """
    seen = {each.key: each.md5 for each in bases}
    if not seen:
        return None
    if not request.at_ms:
        check_rollouts(state, commands, seen)
    reviews = state[Reviews]
    present, own = _by_key(find_edits(state, commands)), _by_key(request.edits)
    for key, edit in _by_key(reviews.project(request, commands)[1]).items():
        if key not in seen:
            continue
        if edit.release:
            _check_earlier_releases(state, request, edit)
        if edit.action in _OF_RELEASE:
            continue

        # It replaces an edit of its own request. An outdated one does not count: repeating it is its remedy.
        replaces_own = key in own and own[key].before == edit.before and own[key].after != edit.after
        replaced, today = own[key].after if replaces_own else edit.before, present[key].before
        if _has_seen(seen[key], replaced, today):
            continue
        if not _has_seen(seen[key], today, today) and not _has_seen(seen[key], edit.before, today):
            is_creation = any(getattr(each, "create_only", False) for each in commands)
            return Refusal("exists" if is_creation else "cas")
        other = request.name if replaces_own else reviews.find_plan(replace(request, edits=[edit]))[key].name
        raise _refuse_reversal(state, other, key)
    return None


def _by_key(edits: list[Edit]) -> dict[Key, Edit]:
    return {each.key: each for each in edits if each.action != "value.fill"}


def _has_seen(seen_md5: str, version: Version | None, today: Version | None) -> bool:
    if not seen_md5:
        return version == today
    if version is None:  # as in Nacos, every MD5 suits a configuration that does not exist
        return today is None or seen_md5 == NO_CONTENT_MD5
    return md5(version.content) == seen_md5


def _check_earlier_releases(state: StateMachine, request: Request, edit: Edit) -> None:
    """Refuse an edit of a gray release that an earlier request changes. The plan has only formal versions."""
    for other in state[Reviews]:
        earlier = other.edits[0]  # a gray release shares no request
        if other.precedes(request) and (earlier.key, earlier.release) == (edit.key, edit.release):
            keeps_content = earlier.action == "gray.publish" and _content_of(earlier.after) == _content_of(edit.after)
            if not (keeps_content and edit.action == "gray.promote"):
                raise _refuse_reversal(state, other.name, edit.key)


def _refuse_reversal(state: StateMachine, other: str, key: Key) -> CommandRefused:
    id = state[ChangeStore].find_id(other)
    text = (
        f"{id} changes {key[2]} first, and this write would revert that, because it was computed without it: repeat "
        f"the write when {id} has ended, or send a whole content that has both changes"
    )
    return CommandRefused(refusal("comes-first", text, id=id, namespace=key[0], name=key[2]))


def check_rollouts(state: StateMachine, commands: Sequence[Command], keys: Collection[Key]) -> None:
    """Raise ``CommandRefused`` if a change of one of these keys would abort a rollout now."""
    running = {key: rollout for key in keys if (rollout := _find_rollout(state, key)) is not None}
    if not running:
        return
    for key, edit in _by_key(find_edits(state, commands)).items():
        if (rollout := running.get(key)) is None or edit.is_empty or edit.action in _OF_RELEASE:
            continue
        if edit.release == RELEASE:  # its author means the rollout itself
            continue
        is_single = rollout.id not in state[Rollouts].staged
        if is_single and edit.after is not None and md5(edit.after.content) == rollout.md5:  # this finishes it
            continue
        id = state[ChangeStore].find_id(rollout.name)
        text = (
            f"{id} rolls out {key[2]}, and this write would revert that, because it was computed without it: wait "
            f"for the end of {id}, or abort it"
        )
        raise CommandRefused(refusal("rolling-out", text, id=id, namespace=key[0], name=key[2]))


def _find_rollout(state: StateMachine, key: Key) -> Rollout | None:
    """Return the active rollout that changes a configuration, or that changes or uses a value."""
    rollouts, (namespace, group, name) = state[Rollouts], key
    for rollout in rollouts.active.values():
        if (staged := rollouts.staged.get(rollout.id)) is None:
            continue
        if not group and reference_of(namespace, name) in staged.value_revisions:
            return rollout
        if any(each.command.key == key for each in staged.apply.changes):  # a removal has no release
            return rollout
    return rollouts.find_active(key)


def check_due(state: StateMachine, request: Request) -> None:
    """Raise ``CommandRefused`` if a request would now revert a change that has left its difference as it was."""
    if request.computed_keys:
        check_computed(state, state[Reviews].decode(request), request.computed_keys)


def check_computed(state: StateMachine, commands: Sequence[Command], keys: Collection[Key]) -> None:
    """Raise ``CommandRefused`` if commands with computed contents would now revert a change beside their bases."""
    check_rollouts(state, commands, keys)
    undo = commands[0].changes if isinstance(commands[0], StartChangeRollout) else commands[0]
    if isinstance(undo, ApplyChanges) and undo.undone_id:
        retired = [name for edit in undo.edits() for name in find_retired(state, undo, edit)]
        if changed := retired + list_ended_releases(state, undo):
            raise CommandRefused(f"this has changed since: {changed[0]}")


def list_ended_releases(state: StateMachine, undo: ApplyChanges) -> list[str]:
    """Return the gray releases that would end because an undo removes their configuration, except those of rollouts."""
    removed = (each.command.key for each in undo.changes if isinstance(each.command, RemoveConfig))
    return [
        f"the gray release {release.name} of {'/'.join(key)}, which must be stopped first"
        for key in removed
        if state[Rollouts].find_active(key) is None
        for release in state.hub.configs.grays(*key)
    ]


def check_renewal(state: StateMachine, request: Request, renewed: list[Edit]) -> None:
    """Raise ``CommandRefused`` if the renewal of a request gives a computed content another base."""
    stored, computed = _by_key(request.edits), set(request.computed_keys)
    for key, edit in _by_key(renewed).items():
        if key in computed and _describe_base(edit) != _describe_base(stored[key]):
            id = state[ChangeStore].find_id(request.name)
            text = (
                f"{id} was computed from another version of {key[2]} than that of "
                f"{_find_last_change(state, request, edit)}, and a renewal does not merge: withdraw {id} and repeat "
                "its operation"
            )
            raise CommandRefused(refusal("not-renewable", text))


def _describe_base(edit: Edit) -> tuple[bytes | str | None, ...]:
    rule = edit.before.fields.get("grayRule") if edit.before else None
    promoted = _content_of(edit.after) if edit.action == "gray.promote" else None
    return _content_of(edit.before), rule, promoted


def _content_of(version: Version | None) -> bytes | None:
    return None if version is None else version.content


def _find_last_change(state: StateMachine, request: Request, edit: Edit) -> str:
    """Return the id of the change after which an edit would take effect."""
    if planned := state[Reviews].find_plan(request).get(edit.key):
        return state[ChangeStore].find_id(planned.name)
    for event in state.hub.configs.history(*edit.key, 0, limits.HISTORY_PAGE_SIZE_MAX)[1]:
        if event.gray is None or event.gray[0] == edit.release:
            return state[ChangeStore].find_id(f"change-{event.id}")
    return "today"
