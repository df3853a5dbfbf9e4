"""``nacos-core config gray`` (docs/reference/rollouts.md)."""

from typing import TYPE_CHECKING, Any, Final

from nacos_core.cli.changes.following import report_write, settle
from nacos_core.cli.config.arguments import data_id_argument
from nacos_core.cli.config.content import content_options, take_content
from nacos_core.cli.shared.commands import Group, argument, check_choice, combine, flag, option
from nacos_core.cli.shared.remote import in_group
from nacos_core.cli.shared.writing import force_option, message_option, reviewed
from nacos_core.client.administration.notes import describe_formal_change, format_time
from nacos_core.errors import SettingsError

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.client.administration.terms import Change, Terms
    from nacos_core.results.config import ChangedRelease

_release_argument: Final = argument("release", required=False, help="name of the release (default: the only one)")
_writing: Final = combine(message_option, reviewed, in_group())
main: Final = Group("gray", "List, start, promote and stop gray releases, which only some clients get.")


@main.command("list")
@data_id_argument
@in_group()
def list_releases(out: Printer, client: BlockingClient, data_id: str, group: str) -> None:
    """List the releases of a configuration; a client gets the first one that selects it."""
    found = list(client.gray.list(data_id, group=group))
    out.result([out.merge(each.release, each.version, formalChange=each.formal_change) for each in found])
    pairs = ((each.release, each.version) for each in found)
    rows = [
        (
            it.name,
            it.kind,
            it.rule if it.step_percent is None else f"step {it.step_percent} %",
            it.priority,
            version.md5,
            format_time(it.time),
        )
        for it, version in pairs
    ]
    out.table(("RELEASE", "KIND", "RULE", "PRIORITY", "MD5", "WHEN"), rows)
    for each in found:
        if each.formal_change and not out.is_json:
            out.note(describe_formal_change(each))


@main.command("start")
@data_id_argument
@content_options("that of the formal version")
@flag("--same-content", help="change only the rule of a running release")
@option("--percent", metavar="PERCENT", help="select this share of the clients, from 0 to 100")
@option("--labels", metavar="EXPRESSION", help="select clients by their labels, as in env=test")
@option("--ips", metavar="ADDRESSES", help="select clients by IP addresses, separated by commas")
@option("--tag", help="select the clients that send this tag")
@option("--name", help="name of a release by percent or labels (default: percent, label)")
@option("--priority", metavar="NUMBER", help="of a release by percent or labels; the highest wins (default: 0, 1000)")
@_writing
def start(out: Printer, client: BlockingClient, data_id: str, same_content: bool, terms: Terms, **release: Any) -> None:
    """Publish content to some clients; this replaces a release of the same name."""
    check_choice({f"--{name}": release[name] for name in ("percent", "labels", "ips", "tag")}, is_required=True)
    if same_content and (release.pop("content"), release.pop("file")) != (None, None):
        raise SettingsError("--same-content cannot be combined with a content")
    content = None if same_content else take_content(out, data_id, release, terms)
    change = client.gray.start(data_id, content, **release, **terms)
    done = settle(out, client, change)
    _report(out, change, "started" if done.is_new else "replaced", data_id, done)


@main.command("promote")
@data_id_argument
@_release_argument
@force_option
@_writing
def promote(out: Printer, client: BlockingClient, data_id: str, group: str, release: str | None, terms: Terms) -> None:
    """Make the content of a release the formal version for all clients."""
    change = client.gray.promote(data_id, release, group=group, **terms)
    _report(out, change, "promoted", data_id, settle(out, client, change))


@main.command("stop")
@data_id_argument
@_release_argument
@force_option
@_writing
def stop(out: Printer, client: BlockingClient, data_id: str, group: str, release: str | None, terms: Terms) -> None:
    """End a release; its clients return to the formal version."""
    change = client.gray.stop(data_id, release, group=group, **terms)
    name = settle(out, client, change).name
    text, unchanged = f"stopped the gray release {name}", f"the gray release {name} has ended already"
    report_write(out, change, {"grayName": name, "removed": True}, piped=text, done=text, unchanged=unchanged)


def _report(out: Printer, change: Change[ChangedRelease], verb: str, data_id: str, done: ChangedRelease) -> None:
    name, fields = f"the gray release {done.name} of {data_id}", dict[str, object](grayName=done.name, md5=done.md5)
    text, unchanged = f"{verb} {name}, md5 {done.md5}", f"{name} is unchanged, md5 {done.md5}"
    report_write(out, change, fields, piped=done.md5, done=text, unchanged=unchanged)
