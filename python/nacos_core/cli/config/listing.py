"""``nacos-core config list``."""

from contextlib import suppress
from typing import TYPE_CHECKING, Final

import nacos_core
from nacos_core.cli.shared.commands import argument, command, option
from nacos_core.cli.shared.remote import in_group, require_namespace
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.common.wording import action

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.results.config import FoundConfig, MatchingLine

_LONG_COUNT: Final = 1000
"""Longer lists are slow to load, so a bar is shown."""
_OPENED_COUNT: Final = 100
"""Configurations whose matching lines are loaded. Each costs two requests."""
_LINES_COUNT: Final = 20
"""Lines of one configuration in a terminal."""
_HEADS: Final = ("DATA ID", "GROUP", "TYPE", "MD5", "APPLICATION")
_CONTENT_HELP: Final = (
    "text in the content, or a pattern for all of it, as in *db*host*; a terminal and --json get the lines, masked"
)


@command("list")
@argument("data_id", metavar="[PATTERN]", default="", help="data id; * matches any text, as in app-*")
@option("--content", metavar="PATTERN", default="", help=_CONTENT_HELP)
@option("--tags", default="", help="separated by commas")
@option("--application", default="", help="only those of this application")
@option("--type", default="", help="separated by commas")
@in_group("")
def list_configs(out: Printer, client: BlockingClient, data_id: str, **filters: str) -> None:
    """List configurations (default: of all groups), or search their contents."""
    with out.progress("listed", above=_LONG_COUNT) as bar:
        found = list(client.config.list(data_id, progress=bar, **filters))
    pattern = filters["content"]
    # A pipe gets only the table. JSON often ends in logs, so it has only lines that the server has masked.
    has_lines = bool(pattern.strip("*")) and (out.is_for_person or (out.is_json and client.places.is_own_server()))
    lines = _load_lines(out, client, found, pattern) if has_lines else {}
    out.result([out.merge(each, lines=lines.get(each)) for each in found] if has_lines else found)
    out.table(_HEADS, ((each.data_id, each.group, each.type, each.md5, each.application) for each in found))
    for each, own in lines.items():
        out.heading(each.data_id if each.group == DEFAULT_GROUP else f"{each.group}/{each.data_id}")
        out.text(*(f"{line.number:>5}  {line.text}" for line in own[:_LINES_COUNT]))
        if len(own) > _LINES_COUNT:
            out.text(f"and {len(own) - _LINES_COUNT} more lines, which --json lists")
    if has_lines and out.is_for_person:
        _point_elsewhere(out, client, data_id, filters["group"], pattern)
    if not found:
        require_namespace(client)
        out.note(f"no configuration in namespace {client.namespace} matches")
        if "*" in pattern and not (pattern.startswith("*") and pattern.endswith("*")):
            out.hint("A pattern with * must match the whole content: put * at both of its ends.")


def _load_lines(
    out: Printer, client: BlockingClient, found: list[FoundConfig], pattern: str
) -> dict[FoundConfig, list[MatchingLine]]:
    lines = {}
    try:
        for each in found[:_OPENED_COUNT]:
            lines[each] = client.matches.read_lines(each.data_id, each.group, pattern)
    except nacos_core.NacosCoreError as error:
        out.note(f"cannot show all matching lines: {error}")
    if len(found) > _OPENED_COUNT:
        out.note(f"only the first {_OPENED_COUNT} configurations have their lines: narrow the search for the others")
    return lines


def _point_elsewhere(out: Printer, client: BlockingClient, data_id: str, group: str, pattern: str) -> None:
    """Name the other uses of a text. A template has it only through a value, which the search does not see."""
    if pattern.lower() != pattern.upper() and client.places.is_own_server():
        out.hint("The search tells capital letters from small ones.")
    if others := client.matches.list_other_namespaces(data_id, group, pattern):
        out.hint(f"Other namespaces have this text too: {', '.join(others)}. -n searches one of them.")
    with suppress(nacos_core.NacosCoreError):  # Nacos has no values
        parts = pattern.split("*")
        if names := [it.name for it in client.values.list() if it.text and all(part in it.text for part in parts)]:
            out.hint(
                t"Values have this text too: {', '.join(names)}. {action('value show', rest='NAME')} lists their users."
            )
