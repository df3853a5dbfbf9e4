"""Finds the version from which a change of keys starts: the present one, a planned one, or that of its own request."""

from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from nacos_core.common.names import Key
from nacos_core.errors import ConfigRefused
from nacos_core.features.changes.review.edits import Edit
from nacos_core.features.changes.review.state import PENDING, Request, Reviews
from nacos_core.features.config.change_sets import revision_of
from nacos_core.features.config.versions import Version, read_version
from nacos_core.results.keys import KeyEdit

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


class Later(NamedTuple):
    """The request that is to store a change."""

    user: str
    id: int
    """0: a new one."""
    at_ms: int | None
    """None keeps the time of an existing request."""


class Start(NamedTuple):
    """The state from which a change is computed. If it differs afterwards, the change is computed again."""

    version: Version | None
    base: Version | None
    """The same, without the changes of its own request."""
    revision: str
    """Of the present configuration."""
    kept_edits: tuple[KeyEdit, ...] | None = ()
    """Those that its request has already. None: the request has a whole content, so it cannot follow other changes."""
    is_outdated: bool = False
    """``version`` lacks ``kept_edits``, because their base has changed. They are made again."""
    former_base: Version | None = None
    """The version for which ``kept_edits`` were made."""


def find_start(state: StateMachine, key: Key, later: Later | None) -> Start:
    """Return the start of a change. Raise ``ConfigRefused`` if it would drop an outdated content of its request."""
    reviews, present = state[Reviews], state.hub.configs.get(*key)
    version, revision = read_version(present), revision_of(present)
    if later is None:
        return Start(version, version, revision)
    request = _find_request(reviews, later)
    planned = reviews.find_plan(replace(request, edits=[Edit(key, "publish", "", None, None)])).get(key)
    base = version if planned is None else planned.version
    own = request.find_edit(key)
    if own is None:
        return Start(base, base, revision)
    keyed = request.find_keyed(key)
    if keyed is not None:
        is_outdated = own.before != base
        return Start(base if is_outdated else own.after, base, revision, keyed.edits, is_outdated, own.before)
    if own.action != "publish" or own.before != base or not _keeps_fields(own):
        name = reviews.show_id(request.id)
        raise ConfigRefused(f"{name} changes more than the content of {key[2]}, or is outdated: open a new request")
    return Start(own.after, base, revision, kept_edits=None)


def _keeps_fields(edit: Edit) -> bool:
    """Return whether a publication of only a content can take the place of an edit without losing a part of it."""
    return edit.before is not None and edit.after is not None and edit.before.fields == edit.after.fields


def _find_request(reviews: Reviews, later: Later) -> Request:
    """Return the request as it will be stored. That of another author counts as none, and the log refuses the write."""
    request = reviews.get(later.id)
    if request is None or request.author != later.user or request.stage not in PENDING:
        request = Request(reviews.last_id + 1, later.user, "", 0)
    return request if later.at_ms is None else replace(request, at_ms=later.at_ms)
