"""``nacos-core config``: the commands for one configuration, and the list of all."""

import sys
from contextlib import suppress
from itertools import islice
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import nacos_core
from nacos_core.cli.changes.following import report_write, settle
from nacos_core.cli.config.content import (
    content_options,
    data_id_argument,
    print_difference,
    read_schema,
    take_content,
)
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import Group, argument, check_choice, flag, option
from nacos_core.cli.shared.questions import beside_question, require_consent, should_ask, yes_option
from nacos_core.cli.shared.remote import explain_absence, in_group
from nacos_core.cli.shared.writing import force_option, in_steps
from nacos_core.client.administration.notes import format_time

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.client.administration.terms import Terms
    from nacos_core.results.config import ListedEvent

_EVENT: Final = kinds.numeral("an event number: `config history` lists them")
_EVENT_HELP: Final = (
    "the version before this change or event; for the one that created the configuration, the first version"
)

main: Final = Group(
    "config",
    "Read and change the configurations of a running nacos-core or Nacos server.",
)


@main.command("get")
@data_id_argument
@option("--event", metavar="EVENT", type=_EVENT, help=f"print {_EVENT_HELP}")
@flag("--template", help="print the stored content, with its references")
@in_group()
def get(out: Printer, client: BlockingClient, data_id: str, group: str, event: str | None, template: bool) -> None:
    """Print the content of a configuration as clients get it."""
    if event is not None:
        found = client.config.event(data_id, event, group=group)
        out.content(found, found.content or "")
    elif template and (stored := client.config.stored(data_id, group=group)):
        fields = {"content": stored.content, "type": stored.type, "md5": stored.md5, "values": stored.values}
        out.content(fields, stored.content)
    elif not template and (config := client.config.get(data_id, group=group)):
        _warn_if_stale(out, config)
        shown: object = config
        if out.is_json and not config.is_stale:
            with suppress(nacos_core.NacosCoreError):  # the server may not report it to this user
                schema = client.config.schema(data_id, group=group)
                shown = out.merge(config, schema=schema.schema, whySchemaIsNotEnforced=schema.why_not_enforced)
        out.content(shown, config.content)
        if sys.stderr.isatty() and not config.is_stale:  # a script does not pay for this request
            with suppress(nacos_core.NacosCoreError):  # it warns if no leader confirms the data
                list(client.namespaces.list())
    else:
        raise nacos_core.NotFound(f"{data_id} of group {group} is not there: looked in namespace {client.namespace}")


@main.command("set")
@data_id_argument
@content_options("unchanged; for a new configuration, derived from its name")
@option("--cas", "cas_md5", metavar="MD5", help="only if the content has this MD5, or has never existed")
@flag("--create-only", help="publish only if the configuration does not exist")
@option("--description", help="description; an empty one removes it")
@option("--application", help="name of the application; an empty one removes it")
@option("--tags", help="separated by commas")
@option("--schema", metavar="FILE", type=kinds.PATH, help="attach the JSON Schema in this file")
@flag("--no-schema", help="remove the attached schema (default: keep it)")
@in_steps()
@in_group()
def publish(
    out: Printer,
    client: BlockingClient,
    data_id: str,
    group: str,
    schema: Path | None,
    no_schema: bool,
    terms: Terms,
    **version: Any,
) -> None:
    """Publish content from the command line, a file or stdin."""
    check_choice({"--schema": schema, "--no-schema": no_schema})
    if version["cas_md5"] == "":  # as from a variable that a script has not set
        raise nacos_core.SettingsError("--cas is empty: give the MD5, or --create-only for a new configuration")
    version["cas_md5"] = version["cas_md5"] or ""
    content = take_content(out, data_id, version, terms)
    version["schema"] = "" if no_schema else schema and read_schema(schema)
    change = client.config.set(data_id, content, group=group, **version, **terms)
    md5 = settle(out, client, change, keys=[(client.namespace, group, data_id)])
    name = f"{data_id} of group {group}"
    done, unchanged = f"published {name}, md5 {md5}", f"{name} is unchanged, md5 {md5}"
    report_write(out, change, {"md5": md5}, piped=md5, done=done, unchanged=unchanged)


@main.command("remove")
@data_id_argument
@force_option
@in_steps(is_listed=False)
@in_group()
def remove(out: Printer, client: BlockingClient, data_id: str, group: str, terms: Terms) -> None:
    """Remove a configuration; succeeds if it does not exist."""
    change = client.config.unset(data_id, group=group, **terms)
    if change.state != "unchanged":
        settle(out, client, change)
    elif sys.stderr.isatty() and (hints := explain_absence(client, data_id, group)):
        out.note(f"{data_id} is not here: {'; '.join(hints)}")
    unchanged = f"{client.namespace} has no {data_id} of group {group}: nothing was changed"
    report_write(out, change, {"removed": True}, piped="done", done="done", unchanged=unchanged)


main.add_from("nacos_core.cli.config.listing", list="list_configs")


@main.command("watch", is_endless=True)
@data_id_argument
@in_group()
def watch(out: Printer, client: BlockingClient, data_id: str, group: str) -> None:
    """Print the content now and after each change, until interrupted."""
    with client.config.watch(data_id, group=group) as states:
        for config in states:
            if config is None:
                out.result(None, f"--- {data_id} does not exist")
            else:
                _warn_if_stale(out, config)
                out.result(config, f"--- {data_id} {config.md5} {format_time(config.last_modified_ms)}")
                out.raw(f"{config.content}\n")


@main.command("history")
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


@main.command("rollback")
@data_id_argument
@argument("event", type=_EVENT, help=f"as in `config history`. It restores {_EVENT_HELP}")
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
        out.note(f"cannot show the difference: {error}")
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


@main.command("diff")
@data_id_argument
@argument("old", type=_EVENT, help=_EVENT_HELP)
@argument("new", type=_EVENT, required=False, help="another one (default: the current content)")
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


main.add_from("nacos_core.cli.config.keys", key="main")
main.add_from("nacos_core.cli.config.edit", edit="edit")
main.add_from("nacos_core.cli.config.promotion", compare="compare", promote="promote")
main.add_from("nacos_core.cli.config.delivery", delivery="show")
main.add_from("nacos_core.cli.config.gray", gray="main")
main.add_from("nacos_core.cli.config.archives", **{"export": "export", "import": "load"})
main.add_from("nacos_core.cli.config.folders", plan="plan", apply="apply")


def _find_changes(client: BlockingClient, data_id: str, group: str, count: int) -> dict[str, str]:
    """Return the ids of the latest changes by their events."""
    with suppress(nacos_core.ServerRefused):  # Nacos has none
        changes = islice(client.changes.list(data_id=data_id, group=group), count)
        return {str(item.event_id): each.change_id for each in changes for item in each.items}
    return {}


def _warn_if_stale(out: Printer, config: nacos_core.Config) -> None:
    if config.is_stale:
        out.note("no server answers; showing the cached content")


def _name_operation(event: ListedEvent) -> str:
    if event.gray_name is None:
        return {"I": "made", "U": "changed", "D": "removed"}.get(event.operation, event.operation)
    done = {"I": "started", "U": "changed", "D": "ended"}.get(event.operation, event.operation)
    return f"{done} gray release {event.gray_name}".rstrip()
