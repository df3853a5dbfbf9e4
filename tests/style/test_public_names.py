"""The generated pages and the type checker know the present names."""

import re
import runpy
import subprocess
import sys
from pathlib import Path

import nacos_core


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
