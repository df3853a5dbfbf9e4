"""The generated pages and the type checker know the present names."""

import inspect
import re
import runpy
import subprocess
import sys
import typing
from importlib import import_module
from pathlib import Path
from pkgutil import walk_packages
from types import FunctionType

import nacos_core
from nacos_core.client.parts import LazyPart


def test_reference_page_is_up_to_date() -> None:
    page = Path(__file__).parents[2] / "docs" / "reference" / "api.md"
    script = runpy.run_path(str(page.parents[1] / "scripts" / "api.py"))
    assert script["render"]() == page.read_text(), "run `make api`"


def test_tables_of_the_manual_are_up_to_date(monkeypatch) -> None:
    """The environment of the test must not change them."""
    scripts = Path(__file__).parents[2] / "docs" / "scripts"
    monkeypatch.syspath_prepend(scripts)
    for name, value in {"COLUMNS": "30", "NACOS_CORE_NAMESPACE": "dev", "NACOS_CORE_PORT": "1"}.items():
        monkeypatch.setenv(name, value)
    pages = runpy.run_path(str(scripts / "tables.py"))["render"]()
    assert pages == {page: page.read_text() for page in pages}, "run `make api`"


def test_type_checker_reports_only_misspelled_names(tmp_path: Path) -> None:
    right = [*nacos_core.__all__, "errors.CoreMissing", "integrations.httpx", "client.Client", "testing.server"]
    wrong = ["conect", "integrations.htpx", "client.Clint", "testing.sever"]
    (tmp_path / "program.py").write_text("import nacos_core\n" + "".join(f"nacos_core.{it}\n" for it in right + wrong))
    command = [sys.executable, "-m", "mypy", str(tmp_path / "program.py")]  # with the project's settings and its cache
    root = Path(__file__).parents[2]
    printed = subprocess.run(command, cwd=root, capture_output=True, text=True, timeout=500, check=False).stdout
    assert re.findall(r'error: (?:Module has no attribute "(\w+)")?', printed) == [it.split(".")[-1] for it in wrong]


def list_public() -> list[object]:
    """Return the exported names, the entries of the reference, the integrations and the parts of both clients."""
    chapters = runpy.run_path(str(Path(__file__).parents[2] / "docs/scripts/api.py"))["CHAPTERS"]
    found = [entry.value for _, entries in chapters.values() for entry in entries]
    for module in (nacos_core, nacos_core.client, nacos_core.testing):
        found += [getattr(module, name) for name in module.__all__]
    others = [each.name for each in walk_packages(nacos_core.integrations.__path__, "nacos_core.integrations.")]
    for module in map(import_module, [*others, "nacos_core.client.blocking", "nacos_core.node.blocking_parts"]):
        found += [each for name, each in vars(module).items() if name[0] != "_"]
    for part in (each for each in vars(nacos_core.Client).values() if isinstance(each, LazyPart)):
        found += [getattr(import_module(part._module), prefix + part._name) for prefix in ("", "Blocking")]
    return [each for each in found if issubclass(type(each), type | FunctionType)]  # Django has lazy objects


def test_every_public_function_has_a_signature_and_type_hints() -> None:
    """`help`, autospec and frameworks evaluate annotations, so none may use a name that only type checkers import."""
    functions = set()
    for each in list_public():
        members = inspect.getmembers_static(each) if inspect.isclass(each) else [("", each)]
        for member in (member for name, member in members if not name.startswith("_") or name.endswith("__")):
            member = getattr(member, "fget", None) or getattr(member, "__func__", None) or member
            if inspect.isfunction(member) and member.__module__.startswith("nacos_core"):
                functions.add(member)
    failures = set()
    for function in functions:
        try:
            inspect.signature(function)
            typing.get_type_hints(function)
        except Exception as error:
            failures.add(f"{function.__module__}.{function.__qualname__}: {error}")
    assert len(functions) > 500
    assert not failures, "\n".join(sorted(failures))
