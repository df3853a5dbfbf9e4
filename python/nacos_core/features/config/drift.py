"""Finds the changes on the server that the apply of a folder would undo (docs/reference/git.md)."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple

from nacos_core import limits
from nacos_core.common.names import Key
from nacos_core.common.objections import Objection
from nacos_core.common.wording import Parameter
from nacos_core.domain.config.applies import VALUE_GROUP
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.folders import ApplyFolder, FolderMarks, find_revision
from nacos_core.features.values.state import Values, reference_of
from nacos_core.formats.masking.prose import hide_prose
from nacos_core.results.applies import ServerChange, Standing, VersionStanding
from nacos_core.system.clock import timestamp

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

_NAMED_CHANGES_COUNT: Final = 3
_REMEDY: Final = t"to keep it, export the folder again with {Parameter('prune', True)}, and commit the files concerned"


class Position(NamedTuple):
    """The latest changes of a cluster at the start of an export. Its folder has all changes up to them."""

    event_id: int
    apply_number: int

    @classmethod
    def of(cls, state: StateMachine) -> Position:
        """Return the present one."""
        return cls(state.hub.configs.last_event_id, state[ChangeStore].last_number("apply"))

    def encode(self, cluster_id: str) -> str:
        """Return the text that a folder keeps."""
        return f"{cluster_id}:{self.event_id}:{self.apply_number}"

    @classmethod
    def decode(cls, text: str, cluster_id: str) -> Position | None:
        """Read the result of ``encode``. Return None for any other text, and for that of another cluster."""
        with suppress(ValueError):
            cluster, event_id, apply_number = text.rsplit(":", 2)
            return cls(int(event_id), int(apply_number)) if cluster == cluster_id else None
        return None


def judge(state: StateMachine, key: Key, revision: str, exported: Position | None) -> VersionStanding:
    """Return how a version relates to the last apply of a folder, with the objection to an apply that replaces it."""
    mark = state[FolderMarks].marks.get(key)
    folder_user = None if mark is None else mark.user
    if mark is not None and mark.revision == revision:
        return VersionStanding("confirmed", mark.user, [])
    has_existed = mark is not None or bool(revision or _list_changes(state, key, 0))
    if has_existed and exported is not None and _is_exported(state, key, exported, 0 if mark is None else mark.last_id):
        return VersionStanding("exported", folder_user, [])
    standing: Standing = "unconfirmed" if mark is None else "changed"
    if mark is not None:
        changes = _list_changes(state, key, mark.last_id)[:_NAMED_CHANGES_COUNT]
    else:
        changes = _list_changes(state, key, 0)[:1]
    found = VersionStanding(standing, folder_user, changes)
    found.objection = _object(key, found, exists=bool(revision)) if has_existed else None
    return found


def _is_exported(state: StateMachine, key: Key, exported: Position, marked_id: int) -> bool:
    """Compare numbers and not revisions, because an emergency often brings the exported content back."""
    position = 1 if key[1] == VALUE_GROUP else 0
    seen_id, last_id = exported[position], Position.of(state)[position]
    return marked_id <= seen_id <= last_id and not _list_changes(state, key, seen_id)


def object_to_drift(state: StateMachine, command: ApplyFolder) -> Iterator[Sequence[Objection]]:
    """Yield the objections to each item of an apply."""
    keys = [each.key for each in command.edits()] + [(it.namespace, VALUE_GROUP, it.name) for it in command.values]
    for key in keys:
        objection = judge(state, key, find_revision(state, key), None).objection
        yield [objection] if objection else []


def _object(key: Key, found: VersionStanding, *, exists: bool) -> Objection:
    item = "/".join(filter(None, key))
    if found.standing == "changed":
        event = f"was {'changed' if exists else 'removed'} on the server since the last apply"
    else:
        event = f"was {'written' if exists else 'removed'} on the server, and the folder does not know that"
    authors = "; ".join(map(_describe, found.changes)) or "the history no longer has author and reason"
    name = f"the value {item}" if key[1] == VALUE_GROUP else item
    return Objection.of("undoes-change", f"{name} {event} ({authors}), and the apply would undo that", _REMEDY, item)


def _describe(change: ServerChange) -> str:
    reason = " ".join(change.message.split()) or "no reason given"
    return f"by {change.user or 'an unknown user'} at {timestamp(change.time).partition('.')[0]}Z: {reason}"


def _list_changes(state: StateMachine, key: Key, after_id: int) -> list[ServerChange]:
    """Return the changes after an event, or for a value after an apply, the newest first, without gray releases."""
    hide = partial(hide_prose, known=state[Values].secret_texts(key[0]))  # an objection quotes the reasons
    if key[1] == VALUE_GROUP:
        value = state[Values].remembered(reference_of(key[0], key[2]))
        versions = () if value is None else value.versions
        return [ServerChange(it.changed_ms, it.user, hide(it.message)) for it in versions if it.revision > after_id]
    events = state.hub.configs.history(*key, 0, limits.HISTORY_PAGE_SIZE_MAX)[1]
    formal = (each for each in events if each.gray is None and each.id > after_id)
    return [ServerChange(each.stamped_ms, each.source_user, hide(each.message)) for each in formal]
