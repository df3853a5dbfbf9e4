"""Endpoints that list changes, show one, and take one back (docs/reference/changes.md)."""

from collections.abc import Iterator
from typing import Final

import msgspec

from nacos_core.common.names import namespace_of
from nacos_core.errors import CasMismatch, CommandRefused, ConfigRefused, Denied, NacosCoreError
from nacos_core.features.changes.api.clients import count_clients
from nacos_core.features.changes.api.rows import ChangeRow, Rights, RowBuilder
from nacos_core.features.changes.commands import UndoChange
from nacos_core.features.changes.index import Cursor, Index
from nacos_core.features.changes.model import KINDS, Change, Item
from nacos_core.features.changes.undo import Code, Obstacle, Undo
from nacos_core.features.config.change_sets import CHANGES_COUNT_MAX, ApplyChanges
from nacos_core.features.config.commands import RemoveGray
from nacos_core.features.config.error_redaction import hide_usage
from nacos_core.features.config.rules import read_message
from nacos_core.features.naming.instance_log import RestoreInstances
from nacos_core.features.rollouts.state import Rollouts
from nacos_core.replication.commands import Command
from nacos_core.replication.versions import VersionState
from nacos_core.server.authorization import ANY, REFUSED, author_of, config_reader
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, POST, endpoint
from nacos_core.server.numbers import integer, positive
from nacos_core.server.parameters import ALWAYS, Input, Parameters, converted, flag, optional_text, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import CONFLICT, NOT_FOUND, VALIDATION
from nacos_core.server.review_terms import read_terms, wants_review

PAGE_SIZE_MAX: Final = 200
SCANS_COUNT_MAX: Final = 20_000
"""Events and items after which a page begins no further change."""
_LISTED_COUNT: Final = 3

_ID: Final = text("id", "Id of the change, such as `apply-7`.", required=ALWAYS, strip=True)


def _paths(end: str = "") -> tuple[str, str]:
    return f"/nacos/v3/admin/change{end}", f"/nacos/v3/console/change{end}"


def _read_cursor(name: str, text: str) -> Cursor | None:
    if (cursor := Cursor.parse(text)) is None:
        raise RequestError(400, VALIDATION, f"Parameter '{name}' is {text[:40]!r}: send `next` of the last page")
    return cursor


def _read_kinds(name: str, text: str) -> tuple[str, ...]:
    kinds = {each.strip() for each in text.split(",")}
    if unknown := sorted(kinds.difference(KINDS)):
        raise RequestError(400, VALIDATION, f"Parameter '{name}' has {unknown[0][:40]!r}: use {', '.join(KINDS)}")
    return tuple(kinds)


class FindChanges(Parameters):
    namespace: str = text("namespaceId", "Only changes in this namespace (default: all).", strip=True)
    name: str = text("name", "Part of the name of a configuration, a value or a service, in any case.", strip=True)
    user: str = text("user", "Part of the name of the author or the reviewer, in any case.", strip=True)
    since_ms: int = integer("since", "Earliest time, in milliseconds since 1970. Open changes may be older.")
    until_ms: int | None = integer("until", "Latest time, in milliseconds since 1970.", default=None)
    kinds: tuple[str, ...] = converted(
        Input("kind", f"Any of {', '.join(KINDS)}, separated by commas (default: all)."), _read_kinds, tuple(KINDS)
    )
    is_open: bool = flag("open", "Only pending requests and active rollouts.")
    has_clients: bool = flag("clients", "Count the clients of each change. This asks all members.")
    page_size: int = positive("pageSize", f"Changes per page (default: 50, at most {PAGE_SIZE_MAX}).", default=50)
    cursor: Cursor | None = converted(Input("cursor", "`next` of the page before."), _read_cursor, None)

    def selects(self, change: Change) -> bool:
        """Return whether a change passes the filters that do not concern its items."""
        is_early = self.until_ms is None or change.time_ms <= self.until_ms
        people = (change.user or "", change.reviewer)
        return is_early and change.kind in self.kinds and any(self.user.casefold() in it.casefold() for it in people)

    def selects_item(self, item: Item) -> bool:
        """Return whether an item passes the other filters."""
        is_in_namespace = self.namespace in ("", ANY) or namespace_of(self.namespace) == item.key[0]
        return is_in_namespace and self.name.casefold() in item.key[2].casefold()


class ChangePage(msgspec.Struct, rename="camel"):
    """Pending requests and active rollouts, then the other changes, the newest first."""

    changes: list[ChangeRow]
    next: str | None
    """The cursor of the next page; null after the last. A page can be short or empty before that."""


@endpoint(GET(*_paths("/list")), access="identity", response=ChangePage)
async def list_all_changes(call: Call, asked: FindChanges) -> ChangePage:
    """Return the changes that the user may view. An apply, a request, a rollout or an import is one change."""
    index, rights, page = await _read_index(call), Rights(call), ChangePage([], None)
    found: list[tuple[ChangeRow, RowBuilder]] = []

    def scan() -> Iterator[None]:
        cursor, count = asked.cursor or index.start, 0
        for change, after in index.scan(cursor, asked.since_ms):
            if asked.is_open and not (change and change.is_open):
                return
            if len(found) >= min(asked.page_size, PAGE_SIZE_MAX) or count >= SCANS_COUNT_MAX:
                page.next = str(cursor)
                return
            cursor, count = after, count + 1
            if change is not None and asked.selects(change):
                builder = RowBuilder(rights, change, _LISTED_COUNT, asked.selects_item)
                for item in change.find_items():
                    builder.add(item)
                    count += 1
                    yield
                if (row := builder.finish()) is not None:
                    found.append((row, builder))
            yield

    await call.context.background.for_each(scan(), _ignore)
    if asked.has_clients:
        await count_clients(call, found)
    page.changes = [row for row, _ in found]
    return page


class UndoObstacle(msgspec.Struct):
    """The reason why the user cannot take a change back now."""

    code: Code
    text: str
    names: list[str]
    """The first of the items that have changed since, or have expired."""


class ChangeDetails(msgspec.Struct):
    """A change with its items."""

    change: ChangeRow
    obstacle: UndoObstacle | None
    evidence: str
    """What the state of a rollout rests on; empty for other changes."""


class NamedChange(Parameters):
    id: str = _ID


@endpoint(GET(*_paths()), access="permission", response=ChangeDetails, statuses=(404,))
async def get_whole_change(call: Call, asked: NamedChange) -> ChangeDetails:
    """Return a change with the items that the user may view, its clients, and whether it can be taken back."""
    row, builder = await _find(call, asked.id)
    details, rollout = ChangeDetails(row, None, ""), builder.change.rollout
    if rollout is not None:
        details.evidence = call.context.state[Rollouts].summarize(rollout, call.context.log_clock())
    try:
        await _build_undo(call, builder.change, None, "")
    except Obstacle as error:
        details.obstacle = UndoObstacle(error.code, str(error), error.names)
    await count_clients(call, [(row, builder)])
    return details


class UndoneChange(NamedChange):
    message: str = text("changeMessage", "Reason for taking it back.")
    author: str | None = optional_text(Input("srcUser", "User for the history, if authentication is off."))


class NewChange(msgspec.Struct):
    """The change that has taken another one back. For an active rollout it is that rollout."""

    id: str


@endpoint(POST(*_paths("/undo")), access="permission", response=NewChange, statuses=(404, 409))
async def undo_change(call: Call, asked: UndoneChange) -> NewChange:
    """Take a change back as a whole, unless one of its items has changed since. This aborts an active rollout."""
    context, request = call.context, call.request
    await context.writes.confirm()  # another member may have answered the change
    change = (await _find(call, asked.id))[1].change
    author = author_of(context, request, asked.author)
    message = read_message(asked.message or read_terms(request).get("changeMessage"))
    try:
        command = await _build_undo(call, change, author, message)
        if wants_review(request) and not isinstance(command, ApplyChanges | RemoveGray):
            raise ConfigRefused(f"taking back {change.id} needs no review: repeat it without one")
        try:
            outcome = await _apply(call, command)
        except CommandRefused:
            await _build_undo(call, change, author, message)  # it names all that has changed in the meantime
            raise
    except Obstacle as error:
        raise Denied(f"{REFUSED} {error}") if error.code == "denied" else _conflict(error) from None
    except CasMismatch:
        raise _conflict(f"{change.id} was not taken back, because it was changed at the same time") from None
    if isinstance(command, ApplyChanges):
        return NewChange(f"apply-{outcome}")
    if isinstance(command, RemoveGray):
        return NewChange(f"event-{context.hub.configs.history(*command.key, 0, 1)[1][0].id}")
    return NewChange(f"instance-{outcome}" if isinstance(command, RestoreInstances) else change.id)


async def _read_index(call: Call) -> Index:
    index = Index(call.context.state)
    await call.context.background.for_each(index.build(), _ignore)
    return index


async def _find(call: Call, id: str) -> tuple[ChangeRow, RowBuilder]:
    """Return a change that the user may view. Others cannot tell it from one that does not exist."""
    rights = Rights(call)
    if (change := (await _read_index(call)).find(id)) is not None:
        builder = RowBuilder(rights, change, CHANGES_COUNT_MAX)
        await call.context.background.for_each(change.find_items(), builder.add)
        if (row := builder.finish()) is not None:
            return row, builder
    if rights.may("v", "config", (ANY, ANY, ANY)):
        raise RequestError(404, NOT_FOUND, f"there is no change {id[:40]}, or it is too old: see `nacos-core changes`")
    raise Denied(f"{REFUSED} There is no change {id[:40]} that user '{call.request.user}' may see.")


async def _build_undo(call: Call, change: Change, author: str | None, message: str) -> Command:
    """Return the command that takes a change back. Raise ``Obstacle`` if the user cannot do that now."""
    context, rights = call.context, Rights(call)
    undo = Undo(context.state, change, author, call.request.client_ip, message)

    def add(item: Item) -> None:
        if not rights.may_undo(item):
            raise Obstacle("denied", change, f"user '{call.request.user}' needs the rights r and w on all of it")
        undo.add(item)

    await context.background.for_each(change.find_items(), add)
    command = undo.build()
    if isinstance(command, ApplyChanges):
        names = command.find_outdated_values(context.state)
        await context.background.for_each(command.compare(context.hub), names.append)
        undo.check_outdated([each for each in names if each])
    elif isinstance(command, RestoreInstances) and command.edits[0].after is None:
        try:
            context.hub.naming.check_kind(*command.service, False, context.wall_clock())
        except ValueError:
            undo.check_outdated([f"the service {command.service[2]}, which has ephemeral instances now"])
    is_upgraded = context.state[VersionState].allows(UndoChange.min_version, context.cluster.founding_version)
    # A request for review stores the command as it is.
    return command.for_older_members() if isinstance(command, UndoChange) and not is_upgraded else command


async def _apply(call: Call, command: Command) -> object:
    """Make the write. The audit log also gets each configuration and value of an apply."""
    context, request = call.context, call.request
    edits, values = (command.edits(), command.values) if isinstance(command, ApplyChanges) else ([], ())
    if values and wants_review(request):
        await context.writes.check([command])
    auditor = context.auditor if request.user is not None else None
    notes = [auditor.watch(request, each) for each in edits] if auditor is not None else []
    (result,) = await context.writes.apply_all([command], request, 1)
    if isinstance(result, NacosCoreError):
        raise hide_usage(config_reader(context, request), ANY, result)
    await context.background.for_each(filter(None, notes), lambda note: note(None))
    for each in values:
        action = "value.remove" if each.text is None else "value.set"
        call.note(action, f"{each.namespace}:*:value/{each.name}", f"apply {result}")
    return result


def _conflict(why: object) -> RequestError:
    return RequestError(409, CONFLICT, str(why))


def _ignore(_: None) -> None:
    """Stand for the work of a step that its generator has done."""
