"""``nacos-core ai``."""

import sys
from functools import partial
from itertools import islice
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import click

import nacos_core
from nacos_core.cli.changes.following import settle
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import Group, argument, check_choice, combine, flag, option
from nacos_core.cli.shared.questions import confirm_namespace
from nacos_core.cli.shared.remote import connected, live_names, namespace_option, require_namespace
from nacos_core.cli.shared.writing import consent_option, reviewed
from nacos_core.common.printable import to_lines
from nacos_core.common.text_files import from_system
from nacos_core.results.ai import MAIN_FILES, AiSummary, AiVersion, Kind

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.client.administration.ai import Grant
    from nacos_core.client.administration.terms import Terms

_SKIPPED_LINES_COUNT_MAX: Final = 20
_NAMES: Final = live_names(lambda client, typed: (each.name for each in client.ai.list(name=typed)))
_STATUSES: Final = click.Choice(["online", "draft", "offline"])
_SCOPES: Final = click.Choice(["public", "private"], case_sensitive=False)

_kind_argument: Final = partial(
    argument, "kind", metavar="KIND", type=click.Choice(list(MAIN_FILES)), help=", ".join(MAIN_FILES)
)
_of_one: Final = combine(_kind_argument(), argument("name", type=from_system, shell_complete=_NAMES))
_text_option: Final = partial(option, metavar="TEXT", type=from_system)
_reading: Final = combine(namespace_option(), connected(30.0))
_writing: Final = combine(reviewed, _reading)
main: Final = Group(
    "ai", "Show and change the MCP servers, agent cards, prompts, skills and agent specs of a nacos-core."
)


@main.command("list")
@_kind_argument(metavar="[KIND]", required=False)
@_text_option("--name", default="", help="a part of the name")
@_reading
def list_resources(out: Printer, client: BlockingClient, kind: Kind | None, name: str) -> None:
    """List the resources."""

    def row(it: AiSummary) -> list[str]:
        texts = it.kind, it.name, it.latest, it.draft, it.scope, it.owner, it.description
        return [" ".join((each or "").split())[:128] for each in texts]

    if not (found := list(client.ai.list(kind, name=name))):
        require_namespace(client)
    out.items(found, ("KIND", "NAME", "LATEST", "DRAFT", "SCOPE", "OWNER", "DESCRIPTION"), row)


@main.command("show")
@_of_one
@_reading
def show(out: Printer, client: BlockingClient, kind: Kind, name: str) -> None:
    """Show the settings and the versions of a resource."""

    def row(each: AiVersion) -> tuple[str, ...]:
        labels = sorted(label for label, version in found.labels.items() if version == each.version)
        return each.version, each.status, ", ".join(labels), each.user, each.message

    found = client.ai.get(kind, name)
    lines = {
        "description": found.description,
        "tags": ", ".join(found.tags),
        "scope": found.scope,
        "owner": found.owner,
        "grants": ", ".join(f"{user} {action}" for user, action in found.grants.items()),
        "enabled": str(found.enabled).lower(),
    }
    out.result(found, *(f"{field}: {text}" for field, text in lines.items() if text))
    out.table(("VERSION", "STATUS", "LABELS", "AUTHOR", "MESSAGE"), map(row, reversed(found.versions)))


@main.command("get")
@_of_one
@option("--version", help="default: the latest, or the newest if none is online")
@option("--label", help="the version with this label")
@_text_option("--file", metavar="PATH", help="only this file of the version")
@option("--output", metavar="FOLDER", type=kinds.PATH, help="save the files in this new or empty folder")
@_reading
def get(
    out: Printer, client: BlockingClient, kind: Kind, name: str, file: str | None, output: Path | None, **which: str
) -> None:
    """Print the main file of a version, or save all its files."""
    found = client.ai.save(kind, name, output, file=file, **which) if output else client.ai.read(kind, name, **which)
    files, wanted = {each.path: each for each in found.files}, file or MAIN_FILES[kind]
    if output:
        text = f"saved {len(files)} files of {name} {found.version} in {from_system(str(output))}"
        out.result({"resourceType": kind, "name": name, "version": found.version, "files": list(files)}, text)
    elif out.is_json:
        out.result(found)
    elif wanted in files:
        _write(files[wanted].data)
    else:
        raise nacos_core.NotFound(f"{name} {found.version} has no file {wanted}, but {', '.join(files)}")


@main.command("diff")
@_of_one
@argument("old")
@argument("new", required=False, help="default: the latest")
@flag("--reveal", help="show passwords and the lines around, as diff -u does")
@_reading
def compare(
    out: Printer, client: BlockingClient, kind: Kind, name: str, old: str, new: str | None, reveal: bool
) -> None:
    """Print the lines that differ between two versions, with masks for passwords."""
    text = client.ai.diff(kind, name, old, new, reveal=reveal)
    out.result({"difference": text}) if out.is_json else _write(text.encode())


@main.command("publish")
@_kind_argument()
@argument("path", type=kinds.PATH)
@_text_option("--name", help="default: the name in the files; for a prompt, that of PATH")
@option("--version", help="default: the version in the files, or the next")
@_text_option("-m", "--message", default="", help="message about the changes in this version")
@option("--status", type=_STATUSES, default="online", help="status of the new version (online)")
@flag("--overwrite", help="replace the present draft")
@consent_option
@_writing
def publish(out: Printer, client: BlockingClient, kind: Kind, path: Path, terms: Terms, **version: Any) -> None:
    """Add a version from a file, a folder or a zip archive, and put it online."""
    confirm_namespace(out, client, terms["force"])
    sent = settle(out, client, client.ai.publish(kind, path, **version, **terms))
    files, skipped, status = sent.files, sent.skipped, version["status"].replace("draft", "the draft")
    out.result(
        out.merge({"resourceType": kind}, sent, files=list(files)), f"{kind} {sent.name} {sent.version} is {status}"
    )
    if skipped or len(files) > 1 or path.is_dir():
        out.note(f"files sent: {len(files)} ({sum(files.values())} bytes), skipped: {len(skipped)}")
    for each, reason in islice(skipped.items(), _SKIPPED_LINES_COUNT_MAX):
        out.note(f"skipped {each}: {reason}")
    if len(skipped) > _SKIPPED_LINES_COUNT_MAX:
        out.note(f"skipped {len(skipped) - _SKIPPED_LINES_COUNT_MAX} more: --json lists all")


@main.command("online")
@_of_one
@argument("version")
@_writing
def put_online(out: Printer, client: BlockingClient, kind: Kind, name: str, version: str, terms: Terms) -> None:
    """Give a draft or any other version to applications, as the latest."""
    settle(out, client, client.ai.set_status(kind, name, version, "online", **terms))
    _report(out, kind, name, version, "is online")


@main.command("offline")
@_of_one
@argument("version")
@_writing
def take_offline(out: Printer, client: BlockingClient, kind: Kind, name: str, version: str, terms: Terms) -> None:
    """Keep a version, but give it to no application."""
    settle(out, client, client.ai.set_status(kind, name, version, "offline", **terms))
    _report(out, kind, name, version, "is offline")


@main.command("label")
@_of_one
@argument("label")
@argument("version", required=False, help="without it, the label is removed")
@_writing
def set_label(
    out: Printer, client: BlockingClient, kind: Kind, name: str, label: str, version: str | None, terms: Terms
) -> None:
    """Point a label at a version, or remove the label."""
    settle(out, client, client.ai.set_label(kind, name, label, version, **terms))
    _report(out, kind, name, version, f"has {'no' if version is None else 'the'} label {label}")


@main.command("set")
@_of_one
@_text_option("--description", help="new description")
@_text_option("--tags", help="all tags, separated by commas")
@option("--scope", type=_SCOPES, help="private: for its owner and users with a grant")
@_text_option("--owner", metavar="USER", help="new owner")
@option("--enabled", metavar="true|false", type=bool, help="whether applications get its online versions")
@_writing
def update(out: Printer, client: BlockingClient, kind: Kind, name: str, terms: Terms, **settings: Any) -> None:
    """Change the settings of a resource."""
    settle(out, client, client.ai.update(kind, name, **settings, **terms))
    _report(out, kind, name, None, "is changed")


@main.command("grant")
@_of_one
@argument("user", type=from_system)
@argument("action", metavar="ACTION", type=click.Choice(["r", "rw", "none"]), help="r, rw or none")
@_writing
def grant(out: Printer, client: BlockingClient, kind: Kind, name: str, user: str, action: Grant, terms: Terms) -> None:
    """Let a user see or change a resource, or take that back."""
    settle(out, client, client.ai.grant(kind, name, user, action, **terms))
    _report(out, kind, name, None, "is changed")


@main.command("remove")
@_of_one
@option("--version", help="delete only this version")
@flag("--all", help="delete all versions; this cannot be undone")
@_writing
def remove(
    out: Printer, client: BlockingClient, kind: Kind, name: str, version: str | None, all: bool, terms: Terms
) -> None:
    """Delete a version or a whole resource."""
    check_choice({"--version": version, "--all": all}, is_required=True)
    settle(out, client, client.ai.remove(kind, name, version=version, **terms))
    _report(out, kind, name, version, "is deleted")


def _report(out: Printer, kind: str, name: str, version: str | None, done: str) -> None:
    text = " ".join(filter(None, (kind, name, version, done)))
    out.result({"resourceType": kind, "name": name, "version": version}, text)


def _write(content: bytes) -> None:
    """Print a content unchanged, but keep its control characters away from a terminal."""
    if sys.stdout.isatty():
        content = to_lines(content.decode(errors="backslashreplace").replace("\r\n", "\n").expandtabs()).encode()
    sys.stdout.buffer.write(content)
    sys.stdout.buffer.flush()
