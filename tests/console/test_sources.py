"""Rules for the sources of the console that the compiler does not check."""

from __future__ import annotations

import re
from graphlib import TopologicalSorter
from pathlib import Path

SOURCES = (Path(__file__).parents[2] / "console" / "src").resolve()
FILES = {path: path.read_text() for path in SOURCES.rglob("*.ts*")}


def imports_of(path: Path) -> set[Path]:
    """Return the files that a file imports at once or on demand, also for their types only.

    The `load` of a view does not count: it only names a page, and pages link to each other through the list of views.
    """
    names = re.findall(r'^(?:import|export)\b[^;]*? from "(\.[^"]*)"', FILES[path], re.MULTILINE)
    names += re.findall(r'(?<!load: \(\) => )\bimport[( ]"(\.[^"]*)"', FILES[path])
    found = {(path.parent / f"{name}{suffix}").resolve() for name in names for suffix in (".ts", ".tsx")}
    for pattern in re.findall(r'import\.meta\.glob.*\("([^"]*)"', FILES[path]):
        found |= {each.resolve() for each in path.parent.glob(pattern)}
    return found & FILES.keys()


def test_imports_have_no_cycle() -> None:
    graph = {path: imports_of(path) for path in FILES}
    assert SOURCES / "shell" / "shell.tsx" in graph[SOURCES / "main.tsx"]
    TopologicalSorter(graph).prepare()  # its error names the files of a cycle


def test_responses_are_not_cast() -> None:
    """If the API document leaves a type open, `checked` of api/shapes.ts reads the value."""
    cast = re.compile(r"as unknown as|as any\b|pageItems as |await .*\) as [A-Z{]")
    files = {path: text for path, text in FILES.items() if path != SOURCES / "api" / "client.ts"}
    assert [path.name for path, text in files.items() if cast.search(text)] == []
