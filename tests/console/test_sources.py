"""Rules for the sources of the console that the compiler does not check."""

import re
from collections import defaultdict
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
    files = {path: text for path, text in FILES.items() if path.name not in ("client.ts", "writes.ts")}
    assert [path.name for path, text in files.items() if cast.search(text)] == []


def test_only_the_start_imports_style_sheets() -> None:
    """A sheet that is loaded with a view stays, and changes the views that the user opens afterwards."""
    importers = {path.name for path, text in FILES.items() if re.search(r'import\b.*\.css"', text)}
    assert importers == {"main.tsx", "of_views.ts"}


def subjects_of(sheet: str) -> set[str]:
    """Return what the outermost rules of a sheet start with: `.tabs` for `.tabs a:hover`, `.view.x` for `.view.x`."""
    subjects, opened = set[str](), list[str]()
    for head, sign in re.findall(r"([^{};]*)([{};])", re.sub(r"/\*.*?\*/", "", sheet, flags=re.DOTALL)):
        if sign == "}":
            opened.pop()
        elif sign == "{":
            opened.append(head.strip())
            if [each for each in opened if not each.startswith("@media")] == [head.strip()]:
                starts = [re.split(r"[\s:\[]", each.strip())[0] for each in re.split(r",(?![^(]*\))", head)]
                subjects |= {re.sub(r"^\w+(?=\.)", "", each) for each in starts}
    return subjects


def test_no_two_style_sheets_define_one_class() -> None:
    owners = defaultdict[str, list[str]](list)
    for path in SOURCES.rglob("*.css"):
        for subject in subjects_of(path.read_text()):
            assert subject.startswith(".") or path.parent.name == "styles", f"{path.name} styles every {subject}"
            owners[subject].append(path.name)
    assert owners[".tabs"] == ["components.css"]
    assert {name: sheets for name, sheets in owners.items() if name.startswith(".") and len(sheets) > 1} == {}


def test_every_column_has_a_title() -> None:
    """`isTitleHidden` keeps it for screen readers."""
    assert [path.name for path, text in FILES.items() if 'title: ""' in text] == []


def list_users(pattern: str) -> set[str]:
    return {path.relative_to(SOURCES).as_posix() for path, text in FILES.items() if re.search(pattern, text)}


def test_only_the_dialog_makes_writes() -> None:
    """The types of `api` take no route that writes. So a write must be a value, whose forecast the dialog shows."""
    assert list_users(r"(?<!this.)(?<!async )\bfetch\(|XMLHttpRequest|sendBeacon|<form[^>]*\b(action|method)=") == {
        "api/client.ts"
    }
    assert list_users(r"\btransmit\b") == {"api/client.ts", "api/writes.ts"}
    assert list_users(r"\bperform\b") == {"api/writes.ts", "views/publish/dialog.tsx"}
    assert list_users(r"Nacos-Force|\bforce\b[:,]") == {"api/writes.ts"}
