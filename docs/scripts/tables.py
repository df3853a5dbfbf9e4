"""Writes the parts of the reference that follow from the code. They stand below a mark, at the end of their pages."""

from collections.abc import Iterator
from fnmatch import fnmatch
from itertools import groupby
from pathlib import Path

from reference import arguments
from reference.commands import list_commands
from reference.limits import list_limits
from reference.metrics import list_metrics

from nacos_core.domain.releases import RELEASES
from nacos_core.node.features import FEATURES, ROUTES
from nacos_core.replication.commands import Command
from nacos_core.settings import OPTIONS
from nacos_core.settings.parsers import Number
from nacos_core.system.trouble_kinds import KINDS

MARK = "<!-- `make api` writes the rest of this page -->"

COMMANDS = {str(each.__struct_config__.tag): each for feature in FEATURES for each in feature.commands}
NEWER_COMMANDS: dict[str, str] = {
    "checks that the log repeats, retries with a request id, and the forced codes of a change": "write.*",
    "the share of a version (`naming share`)": "share.set",
}
"""The changes as users know them, with the tags of their commands. Each ``min_version`` above 0 is here."""

NEWER_FIELDS: dict[str, list[Command]] = {}
"""The same for fields, with examples. Each definition of ``needed_version`` is here."""


def find_tags(patterns: str) -> list[str]:
    return [tag for tag in COMMANDS if any(fnmatch(tag, each) for each in patterns.split())]


def list_versions() -> Iterator[str]:
    rows = [(COMMANDS[tag].min_version, text) for text, tags in NEWER_COMMANDS.items() for tag in find_tags(tags)]
    rows += [(each.needed_version(), text) for text, examples in NEWER_FIELDS.items() for each in examples]
    yield from ("", "| Change | Needs |", "|---|---|")
    yield from (f"| {text} | {RELEASES[version]} |" for version, text in sorted(set(rows)))


def list_options() -> Iterator[str]:
    for group, options in groupby(OPTIONS, lambda option: option.group):
        yield from ("", f"## {group.title[0].upper()}{group.title[1:]}", "")
        if group.page:
            yield from (f"See [{group.page.partition('#')[0]}]({group.page}).", "")
        yield from ("| Option | Default | Range | Meaning |", "|---|---|---|---|")
        for each in options:
            bounds = f"{each.parse.lowest:,} to {each.parse.highest:,}" if isinstance(each.parse, Number) else ""
            meaning = ". ".join(filter(None, (each.meaning, each.more)))
            yield f"| `{each.flag}` | {each.default} | {bounds} | {meaning} |"


def list_routes() -> Iterator[str]:
    yield from ("", "## HTTP routes", "", "| Path | Methods |", "|---|---|")
    for path, methods in sorted(ROUTES.methods.items()):
        yield f"| `{path}` | {', '.join(sorted(methods))} |"
    yield from ("", "## gRPC requests", "", "| Request | Response |", "|---|---|")
    for request_type, response_type in sorted(ROUTES.response_types.items()):
        yield f"| `{request_type}` | `{response_type}` |"


def list_troubles() -> Iterator[str]:
    for heading, kinds in KINDS.items():
        yield from ("", f"## {heading}", "", "| Kind | Meaning | Remedy |", "|---|---|---|")
        yield from (f"| `{name}` | {each.meaning} | {each.remedy} |" for name, each in kinds.items())


TABLES = {
    "cli.md": list_commands,
    "settings.md": list_options,
    "limits.md": list_limits,
    "changes.md": lambda: list_limits("history.md.in"),
    "metrics.md": list_metrics,
    "troubles.md": list_troubles,
    "routes.md": list_routes,
    "upgrading.md": list_versions,
}


def render() -> dict[Path, str]:
    """Return the texts of the pages."""
    pages = {Path(__file__).parents[1] / "reference" / name: lines for name, lines in TABLES.items()}
    texts = {
        page: "\n".join([page.read_text().partition(MARK)[0] + MARK, *lines(), ""]) for page, lines in pages.items()
    }
    return texts | {arguments.FILE: arguments.render()}


if __name__ == "__main__":
    for page, text in render().items():
        page.write_text(text)
