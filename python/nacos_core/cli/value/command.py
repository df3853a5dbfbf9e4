"""``nacos-core value`` (docs/reference/values.md)."""

from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

import nacos_core
from nacos_core.cli.changes.following import describe_applied, settle
from nacos_core.cli.shared.commands import Group, argument, combine, flag, option
from nacos_core.cli.shared.questions import beside_question, require_consent, should_ask, yes_option
from nacos_core.cli.shared.remote import NAMESPACES, connected, live_names, namespace_option, require_namespace
from nacos_core.cli.shared.writing import consent_option, force_option, in_steps
from nacos_core.cli.value.extract import extract
from nacos_core.cli.value.input import read_name, read_text
from nacos_core.client.administration.notes import count_of, format_time
from nacos_core.errors import SettingsError

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.client.administration.terms import Change, Terms
    from nacos_core.results.values import ChangedValue, NamedValue, ValueUser, ValueVersion

_SECRET: Final = "(secret)"
_SHOWN_CHARACTERS: Final = 60
_SHOWN_COUNT: Final = 50
"""Configurations that a change lists."""
_NAMES: Final = live_names(lambda client, _: (each.name for each in client.values.list()))

_name_argument: Final = argument("name", type=read_name, shell_complete=_NAMES)
_in_namespace: Final = combine(namespace_option(), connected())
_revision_option: Final = option(
    "--revision", type=int, help="only if this is the current revision; 0: if there is none"
)
_checks: Final = combine(
    flag("--dry-run", help="change nothing: check it, and show what it fills in"), _revision_option
)
main: Final = Group(
    "value",
    "Read and change named values and secrets. Templates refer to them as ${{ NAME }}.",
    epilog="`rollback` is an older way to do what `nacos-core changes undo` does.",
)


@main.command("set", has_secrets=True)
@_name_argument
@argument("text", required=False, help="text of a plain value; - reads stdin")
@flag("--secret", help="the value is a secret: read it from stdin, or ask for it")
@flag("--keep-line-break", help="keep the last line break of stdin (default: remove one)")
@consent_option
@_checks
@in_steps()
@_in_namespace
def set_value(
    out: Printer,
    client: BlockingClient,
    name: str,
    text: str | None,
    secret: bool,
    keep_line_break: bool,
    terms: Terms,
    **checks: Any,
) -> None:
    """Create or change a value, and fill in all configurations that use it."""
    text = read_text(out, name, text, is_secret=secret, keeps_line_break=keep_line_break)
    change = client.values.set(name, text, secret=secret, must_fill=out.is_stream, **checks, **terms)
    _report(out, client, name, change, fills_in=True)


@main.command("get")
@_name_argument
@flag("--reveal", help="also that of a secret; the audit log records this")
@_in_namespace
def get(out: Printer, client: BlockingClient, name: str, reveal: bool) -> None:
    """Print the text of a value. Without --reveal, only a terminal gets the mask of a plain one with a password."""
    value = client.values.get(name).value
    if reveal and (value.text is None or value.is_hidden):
        text = client.values.reveal(name)
    elif value.text is None or (value.is_hidden and not out.is_for_person):
        what = "is a secret" if value.text is None else "contains a password"
        raise nacos_core.ServerRefused(f"{name} {what}: --reveal prints it, and the audit log records that")
    else:
        text = value.text
        if value.is_hidden:
            out.note(f"{name} contains a password: --reveal prints it, and the audit log records that")
    out.content({"value": text}, text)


@main.command("list")
@_in_namespace
def list_values(out: Printer, client: BlockingClient) -> None:
    """List the values of a namespace, and those that are shared with it."""

    def row(it: NamedValue) -> tuple[object, ...]:
        name = it.name if it.namespace == client.namespace else f"{it.namespace}/{it.name}"
        return name, _shorten(it.text), it.users_count, ",".join(it.shared_with), format_time(it.time), it.user

    if not out.items(client.values.list(), ("NAME", "VALUE", "USERS", "SHARED WITH", "WHEN", "WHO"), row):
        require_namespace(client)


@main.command("show")
@_name_argument
@_in_namespace
def show(out: Printer, client: BlockingClient, name: str) -> None:
    """Show a value with the configurations that use it."""
    found = client.values.get(name)
    value = found.value
    out.result(found, f"{value.namespace}/{value.name}, revision {value.revision}")
    out.text(f"value:   {_SECRET if value.text is None else value.text}")
    out.text(f"changed: {format_time(value.time)}{f' by {value.user}' if value.user else ''}")
    for label, text in (("message:", value.message), ("shared: ", ", ".join(value.shared_with))):
        if text:
            out.text(f"{label} {text}")
    _print_users(out, "It fills in", found.users, value.users_count, len(found.users))


@main.command("history")
@_name_argument
@_in_namespace
def history(out: Printer, client: BlockingClient, name: str) -> None:
    """List the versions of a value, newest first."""

    def row(each: ValueVersion) -> tuple[object, ...]:
        text = "(removed)" if each.is_removal else _shorten(each.text)
        return each.revision, text, format_time(each.time), each.user, each.message

    out.items(client.values.get(name).versions, ("REVISION", "VALUE", "WHEN", "WHO", "WHY"), row)


@main.command("rollback")
@_name_argument
@argument("restore", metavar="REVISION", type=int, help="as `value history` lists it")
@yes_option
@force_option
@_checks
@in_steps()
@_in_namespace
def roll_back(
    out: Printer,
    client: BlockingClient,
    name: str,
    restore: int,
    revision: int | None,
    dry_run: bool,
    yes: bool,
    terms: Terms,
) -> None:
    """Give a value the text of an earlier version, also a secret."""
    if not dry_run and should_ask(out, yes):
        _confirm_rollback(out, client, name, restore, revision, terms)
    change = client.values.roll_back(
        name, restore, must_fill=out.is_stream, revision=revision, dry_run=dry_run, **terms
    )
    _report(out, client, name, change, fills_in=True)


def _confirm_rollback(
    out: Printer, client: BlockingClient, name: str, restore: int, revision: int | None, terms: Terms
) -> None:
    at_once: Terms = {**terms, "steps": None}
    checked = client.values.roll_back(name, restore, revision=revision, dry_run=True, **at_once)
    if checked.state == "unchanged":
        return
    effect = settle(out, client, checked)
    with beside_question(out) as screen:
        with suppress(nacos_core.NotFound):  # a removed value has no present text
            found = client.values.get(name)
            restored = [f"+{_shorten(each.text)}" for each in found.versions if each.revision == restore]
            screen.patch([f"-{_shorten(found.value.text)}", *restored])
        _print_users(screen, f"{client.namespace}/{name} would fill in", effect.users, effect.users_count)
    require_consent(out, f"Give {name} the text of revision {restore}?")


@main.command("share")
@_name_argument
@argument("others", metavar="[NAMESPACE]...", nargs=-1, shell_complete=NAMESPACES)
@flag("--none", help="end the sharing")
@force_option
@_checks
@in_steps(is_listed=False)
@_in_namespace
def share(
    out: Printer, client: BlockingClient, name: str, others: Sequence[str], none: bool, terms: Terms, **checks: Any
) -> None:
    """Name all other namespaces that may refer to a value, as ${{ NAMESPACE/NAME }}."""
    if none == bool(others):
        raise SettingsError("name all namespaces that may use the value, or give --none")
    _report(out, client, name, client.values.share(name, others, **checks, **terms))


@main.command("remove")
@_name_argument
@_revision_option
@in_steps(is_listed=False)
@_in_namespace
def remove(out: Printer, client: BlockingClient, name: str, revision: int | None, terms: Terms) -> None:
    """Remove a value that no configuration uses."""
    _report(out, client, name, client.values.remove(name, revision=revision, **terms))


main.add_command(extract)


def _report(
    out: Printer, client: BlockingClient, name: str, change: Change[ChangedValue], *, fills_in: bool = False
) -> None:
    users = client.values.get(name).users if out.is_stream and fills_in and change.state == "unchanged" else []
    keys = [each.key for each in users if not each.release]
    done, name, is_done = settle(out, client, change, keys=keys), f"{client.namespace}/{name}", change.state == "done"
    if change.state == "unchanged":
        out.result(done, f"{name} is unchanged.")
        return
    if fills_in:
        _print_users(out, f"{name} {'fills' if is_done else 'would fill'} in", done.users, done.users_count)
    checked = "The checks have passed. Nothing was changed."
    out.result(done, describe_applied(done.change_id) if is_done else checked)


def _print_users(out: Printer, head: str, users: list[ValueUser], count: int, count_max: int = _SHOWN_COUNT) -> None:
    out.text(f"{head} {count_of(count, 'configuration')}:" if count else f"{head} no configurations.")
    out.text(*(f"  {each.name}" for each in users[:count_max]))
    if len(users) > count_max:
        out.text(f"  {len(users) - count_max} more, which --json names")
    if count > len(users):
        out.text(f"  {count - len(users)} that this user may not view")


def _shorten(text: str | None) -> str:
    if text is None:
        return _SECRET
    return text if len(text) <= _SHOWN_CHARACTERS else f"{text[:_SHOWN_CHARACTERS]}..."
