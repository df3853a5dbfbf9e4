"""Writes the tables of the manual that follow from the code. They stand below a mark, at the end of their pages."""

from __future__ import annotations

from itertools import groupby
from pathlib import Path
from typing import TYPE_CHECKING

from nacos_core.node.features import ROUTES
from nacos_core.settings import OPTIONS

if TYPE_CHECKING:
    from collections.abc import Iterator

MARK = "<!-- `make api` writes the rest of this page -->"


def list_options() -> Iterator[str]:
    for group, options in groupby(OPTIONS, lambda option: option.group):
        yield from ("", f"## {group.title[0].upper()}{group.title[1:]}", "")
        if group.page:
            yield from (f"See [{group.page.partition('#')[0]}]({group.page}).", "")
        yield from ("| Option | Default | |", "|---|---|---|")
        for each in options:
            yield f"| `{each.flag}` | {each.default} | {'. '.join(filter(None, (each.meaning, each.more)))} |"


def list_routes() -> Iterator[str]:
    yield from ("", "## HTTP routes", "", "| Path | Methods |", "|---|---|")
    for path, methods in sorted(ROUTES.methods.items()):
        yield f"| `{path}` | {', '.join(sorted(methods))} |"
    yield from ("", "## gRPC requests", "", "| Request | Response |", "|---|---|")
    for request_type, response_type in sorted(ROUTES.response_types.items()):
        yield f"| `{request_type}` | `{response_type}` |"


TABLES = {"settings.md": list_options, "compatibility.md": list_routes}


def render() -> dict[Path, str]:
    """Return the texts of the pages."""
    pages = {Path(__file__).with_name(name): lines for name, lines in TABLES.items()}
    return {
        page: "\n".join([page.read_text().partition(MARK)[0] + MARK, *lines(), ""]) for page, lines in pages.items()
    }


if __name__ == "__main__":
    for page, text in render().items():
        page.write_text(text)
