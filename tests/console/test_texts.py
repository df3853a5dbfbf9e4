"""Each text of the console exists in English and Chinese, and is used."""

import re
from pathlib import Path

import pytest

SOURCES = Path(__file__).parents[2] / "console" / "src"
TABLES = sorted(path for path in SOURCES.rglob("texts.ts") if path.parent != SOURCES)
TABLES += (SOURCES / "api" / "reasons.ts", SOURCES / "api" / "diagnostics.ts")
CHINESE = re.compile(r"[\u4e00-\u9fff]")
# `name: ["English", "Chinese"]`, on one line or on several. A name in quotes is a code of the node.
_entry = re.compile(r'^  (\w+|"[\w-]+"): \[\s*"((?:[^"\\]|\\.)*)",\s*"((?:[^"\\]|\\.)*)",?\s*\],$', re.MULTILINE)


def entries(table: Path) -> dict[str, tuple[str, str]]:
    return {name: (english, chinese) for name, english, chinese in _entry.findall(table.read_text())}


def name_of(path: Path) -> str:
    return path.parent.relative_to(SOURCES).as_posix()


@pytest.mark.parametrize("table", TABLES, ids=name_of)
def test_texts_exist_in_both_languages(table: Path) -> None:
    found = entries(table)
    assert len(found) == len(re.findall(r'^  [\w"-]+: \[', table.read_text(), re.MULTILINE)), "one entry was not parsed"
    for name, (english, chinese) in found.items():
        assert english, name
        assert chinese, name
        assert set(re.findall(r"{\w+}", english)) == set(re.findall(r"{\w+}", chinese)), f"{name} has other values"
        assert bool(CHINESE.search(english)) != bool(CHINESE.search(chinese)) or english == chinese, name


@pytest.mark.parametrize("table", TABLES, ids=name_of)
def test_every_text_is_used(table: Path) -> None:
    users = [path for path in table.parent.glob("*.ts*") if path != table]
    used = set(re.findall(r'"(\w+)"', "\n".join(path.read_text() for path in users)))
    assert {name for name in entries(table) if '"' not in name} - used == set()


def test_components_contain_no_texts() -> None:
    """A text between tags would be shown in one language only."""
    found = {}
    for path in SOURCES.rglob("*.tsx"):
        texts = re.findall(r">\s*([A-Z][a-z]+(?: [a-z]+)*[.?!]?)\s*</", path.read_text())
        if texts:
            found[path.name] = texts
    assert found == {}
