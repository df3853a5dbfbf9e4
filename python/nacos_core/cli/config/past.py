"""``config history``, ``config rollback`` and ``config diff``."""

import sys
from contextlib import suppress
from itertools import islice
from typing import TYPE_CHECKING

import nacos_core
from nacos_core.cli.changes.following import report_write, settle
from nacos_core.cli.config.arguments import EVENT, EVENT_HELP, data_id_argument
from nacos_core.cli.config.content import (
    print_difference,
)
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import argument, command, flag, option
from nacos_core.cli.shared.questions import beside_question, require_consent, should_ask, yes_option
from nacos_core.cli.shared.remote import in_group
from nacos_core.cli.shared.writing import force_option, in_steps
from nacos_core.client.administration.notes import format_time

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.client.administration.terms import Terms
    from nacos_core.results.config import ListedEvent


@command("history")
@data_id_argument
@option("--count", "--limit", metavar="COUNT", type=kinds.count, default=100, help="maximum number of events (100)")
@in_group()
def history(out: Printer, client: BlockingClient, data_id: str, group: str, count: int) -> None:
    """List the history of a configuration, newest event first."""

    def row(each: ListedEvent) -> tuple[str, ...]:
        message = " ".join(each.message.split())
        return (
            ids.get(each.id, each.id),
            _name_operation(each),
            format_time(each.time),
            each.source_ip,
            each.user,
            message,
        )

    ids = _find_changes(client, data_id, group, count) if out.is_for_person else {}
    events = islice(client.config.history(data_id, group=group, page_size=count), count)
    if not out.items(events, ("CHANGE" if ids else "EVENT", "WHAT", "WHEN", "FROM", "WHO", "WHY"), row):
        raise nacos_core.NotFound(f"{data_id} of group {group} has no history")


@command("rollback")
@data_id_argument
@argument("event", type=EVENT, help=f"as in `config history`. It restores {EVENT_HELP}")
@yes_option
@flag("--no-values", help="also restore a version from before values were extracted, with the passwords of its time")
@force_option
@in_steps()
@in_group()
def roll_back(
    out: Printer, client: BlockingClient, data_id: str, group: str, event: str, no_values: bool, yes: bool, terms: Terms
) -> None:
    """Publish the version from before a change, which also drops all later changes.

    If change-56 has raised a pool from 11 to 12, its rollback publishes 11. `get --event` prints that version.
    """
    if should_ask(out, yes):
        _confirm_rollback(out, client, data_id, group, event)
    version = _find_version(client, data_id, group, event) if out.is_for_person or sys.stderr.isatty() else ""
    change = client.config.roll_back(data_id, event, group=group, values=not no_values, **terms)
    if change.state != "unchanged" and not (change.state == "done" and out.is_for_person):
        out.hint(f"this change publishes {data_id} {version}")
    md5 = settle(out, client, change)  # the first release removes a configuration on rollback to its first event
    piped = md5 or f"this server removed {data_id}: it did not exist before event {event}"
    done = f"rolled back: published {data_id} of group {group} {version}, md5 {md5}" if md5 else piped
    unchanged = f"{data_id} of group {group} is unchanged: it is already {version}"
    report_write(out, change, {"md5": md5}, piped=piped, done=done, unchanged=unchanged)


def _find_version(client: BlockingClient, data_id: str, group: str, event: str) -> str:
    with suppress(nacos_core.ServerRefused):  # the user may only write, and the rollback reports any other cause
        return _name_version(event, client.config.event(data_id, event, group=group).operation)
    return _name_version(event, None)


def _name_version(event: str, operation: str | None) -> str:
    """Return which version the rollback of an event publishes. None stands for an operation that is unknown."""
    name = f"event {event}" if event.isdecimal() else event
    if operation is None:
        return f"as it was before {name}, or as that created it"
    return f"as {name} created it" if operation == "I" else f"as it was before {name}"


def _confirm_rollback(out: Printer, client: BlockingClient, data_id: str, group: str, event: str) -> None:
    try:
        old, current = client.config.event(data_id, event, group=group), client.config.stored(data_id, group=group)
    except nacos_core.AccessDenied as error:  # the user may still have the permission to write
        out.note(t"cannot show the difference: {error}")
        require_consent(out, f"Publish {data_id} {_name_version(event, None)}?")
        return
    version = _name_version(event, old.operation)
    content, type = (current.content, current.type) if current else ("", None)
    with beside_question(out) as screen:
        print_difference(screen, data_id, type, content, old.content or "", version)
        if content == old.content:
            screen.text("The content stays the same. Only its attributes may change.")
    require_consent(out, f"Publish {data_id} {version}?")
    if client.config.stored(data_id, group=group) != current:
        raise nacos_core.NacosCoreError(f"another writer has changed {data_id} meanwhile: nothing was rolled back")


@command("diff")
@data_id_argument
@argument("old", type=EVENT, help=EVENT_HELP)
@argument("new", type=EVENT, required=False, help="another one (default: the current content)")
@flag("--reveal", help="show passwords and the lines around, as `patch` needs them; the audit log records this")
@in_group()
def compare(
    out: Printer, client: BlockingClient, data_id: str, group: str, old: str, new: str | None, reveal: bool
) -> None:
    """Compare a version of the history with another one, or with the current content."""
    text = client.config.diff(data_id, old, new, group=group, reveal=reveal)
    if out.is_for_person:
        out.patch(text.split("\n")[:-1])
    else:
        out.content({"diff": text}, text)


def _find_changes(client: BlockingClient, data_id: str, group: str, count: int) -> dict[str, str]:
    """Return the ids of the latest changes by their events."""
    with suppress(nacos_core.ServerRefused):  # Nacos has none
        changes = islice(client.changes.list(data_id=data_id, group=group), count)
        return {str(item.event_id): each.change_id for each in changes for item in each.items}
    return {}


def _name_operation(event: ListedEvent) -> str:
    if event.gray_name is None:
        return {"I": "made", "U": "changed", "D": "removed"}.get(event.operation, event.operation)
    done = {"I": "started", "U": "changed", "D": "ended"}.get(event.operation, event.operation)
    return f"{done} gray release {event.gray_name}".rstrip()
