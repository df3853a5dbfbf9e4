"""Everything that the manual of the last release shows is still there, unless `released/removed.txt` names it.

The generated pages list the whole interface, and `test_public_names.py` keeps them true. So this compares pages.
"""

import re
import subprocess
from collections.abc import Iterator
from fnmatch import fnmatchcase
from itertools import pairwise
from pathlib import Path

import pytest

from released import LAST_COMMIT

ROOT = Path(__file__).parents[2]
PAGES = ("api", "cli", "settings", "routes", "metrics", "troubles")
REMOVED = [line for line in (ROOT / "tests/released/removed.txt").read_text().splitlines() if line[:1] not in "#"]
_ROW = re.compile(r"^\| \[?(`.*?) \|(?: ([A-Z, ]+) \|$)?", re.MULTILINE)
_CALL = re.compile(r"^([\w.]+)\((.*?)\)(?: -> [^\n]*)?\n```", re.MULTILINE | re.DOTALL)


def list_shown(page: str, text: str) -> set[str]:
    """Return the names on a page, each with the page and the command or class that it belongs to."""
    found = set()
    for heading, body in pairwise(["", *re.split(r"^#+ (.*)\n", text, flags=re.MULTILINE)]):
        if "\n" not in heading:
            owner = f"{heading} " if page in ("api", "cli") else ""
            found |= {f"{page} {owner}{name}" for name in _list_rows(body)}
            found |= {f"{page} {name}" for name in _list_calls(body)}
            found |= {f"{page} {name}" for name in re.findall(r"^nacos-core ((?:[a-z-]+ ?)+)\b", body, re.MULTILINE)}
            if page == "api" and re.fullmatch(r"[\w.]+", heading):
                found.add(f"{page} {heading}")
    return {each.strip() for each in found}


def _list_rows(body: str) -> Iterator[str]:
    for cell, methods in _ROW.findall(body):
        for quoted in re.findall(r"`(.*?)`", cell):
            for name in re.findall(r"(?<![\w-])--?[\w-]+", quoted) or [quoted]:
                yield from (f"{method} {name}".strip() for method in methods.split(", "))


def _list_calls(body: str) -> Iterator[str]:
    for name, parameters in _CALL.findall(body):
        yield name
        yield from (f"{name} {each}" for each in re.findall(r"(\w+): ", parameters))


def spell_out_shared(text: str) -> str:
    """Return the page of the commands with the rows of the shared options in place of each link to them."""

    def list_rows(link: re.Match[str]) -> str:
        table = text.partition(f"### {link[2].capitalize()} options\n")[2].partition("\n#")[0]
        return "".join(f"\n{row}\n" for row in table.splitlines() if (link[1] or "") in row.partition("` |")[0])

    return re.sub(r"\[(?:`(--[\w-]+)`|\w+)\]\(#(\w+)-options\)", list_rows, text)


@pytest.fixture(scope="module")
def gone() -> set[str]:
    found = set()
    for page in PAGES:
        path = f"docs/reference/{page}.md"
        released = list_shown(
            page, subprocess.check_output(["git", "show", f"{LAST_COMMIT}:{path}"], cwd=ROOT).decode()
        )
        assert released, f"{path} has a form that this test cannot read"
        found |= released - list_shown(page, spell_out_shared((ROOT / path).read_text("utf-8")))
    return found


def is_covered(name: str, pattern: str) -> bool:
    return fnmatchcase(name, pattern) or fnmatchcase(name, f"{pattern} *")


def test_names_of_the_released_manual_are_still_shown(gone: set[str]) -> None:
    lost = sorted(name for name in gone if not any(is_covered(name, each) for each in REMOVED))
    assert not lost, "restore these, or add them to tests/released/removed.txt and the changelog:\n" + "\n".join(lost)


def test_each_listed_removal_has_happened(gone: set[str]) -> None:
    assert [each for each in REMOVED if not any(is_covered(name, each) for name in gone)] == []


@pytest.mark.parametrize(
    ("page", "text", "names"),
    [
        ("routes", "## HTTP\n| `/a` | GET, PUT |\n", ["GET /a", "PUT /a"]),
        ("cli", "## a b\nnacos-core a b ID\n| `-y, --yes TEXT` | x |\n", ["a b", "a b --yes", "a b -y"]),
        ("api", "## A\n```\nf(\n    x: int,\n) -> A\n```\n| `id` | `str` | |\n", ["A", "A id", "f", "f x"]),
    ],
)
def test_each_form_of_a_page_is_read(page: str, text: str, names: list[str]) -> None:
    assert sorted(list_shown(page, text)) == [f"{page} {each}" for each in names]
