"""The launcher of the programs that run in processes of their own."""

import ast
import re
import sys
from pathlib import Path

import msgspec
import pytest
import trio

import nacos_core
from nacos_core.server.helper_processes import KeptProcess, ProcessEnded
from nacos_core.system import helper_programs
from nacos_core.system.helper_programs import HelperProgram, Limits, NoInterpreter, find_sources

SOURCE = Path(nacos_core.__file__).parent
TEXTS = {path: path.read_text(encoding="utf-8") for path in SOURCE.rglob("*.py")}
PROGRAMS = sorted(name for text in TEXTS.values() for name in re.findall(r'HelperProgram\(\s*"([\w.]+)"', text))


def parse_imports(node: ast.AST) -> set[str]:
    """Return the modules of the package that are imported at run time."""
    if isinstance(node, ast.If) and ast.unparse(node.test) == "TYPE_CHECKING":
        return set().union(*map(parse_imports, node.orelse))
    if isinstance(node, ast.Import):
        return {each.name for each in node.names if each.name.startswith("nacos_core")}
    if isinstance(node, ast.ImportFrom) and node.module.startswith("nacos_core"):
        folder = SOURCE.parent.joinpath(*node.module.split("."))
        modules = {path.stem for path in folder.glob("*")}
        return {f"{node.module}.{each.name}" if each.name in modules else node.module for each in node.names}
    return set().union(*map(parse_imports, ast.iter_child_nodes(node)))


def test_all_programs_are_found():
    assert len(PROGRAMS) == 4


@pytest.mark.parametrize("program", PROGRAMS)
def test_sources_are_exactly_the_imports(program):
    sources = find_sources(program)
    imported = set().union(*(parse_imports(ast.parse(each)) for each in sources.values()))
    assert sources.keys() == imported | {program, "nacos_core.system.platforms"}
    assert "nacos_core" not in sources, "the top of the package would bring the server with it"


def test_frozen_application_does_not_start_itself(monkeypatch):
    monkeypatch.setattr(sys, "frozen", True, raising=False)
    program = HelperProgram("nacos_core.without_source", "the test")
    with pytest.raises(NoInterpreter, match="no Python interpreter to start the test"):
        program.run_blocking(b"", Limits(1, 2**30))


def test_only_the_launcher_starts_the_interpreter():
    """The guard of ``sync`` is no such program: it gets no input, and must start without any library.

    Nor is the generator of ``bench``: it is the core itself, and starts within a minute of its command.
    """
    users = {path.name for path, text in TEXTS.items() if "sys.executable" in text}
    assert users == {"helper_programs.py", "guarded_file.py", "loads.py"}


def test_program_without_limits_logs_why_it_has_ended(caplog):
    program = HelperProgram("nacos_core.features.accounts.tasks.ldap_process", "the test")
    assert trio.run(program.run, b'{"horse-battery": 1}').returncode == 1
    assert "the process for the test ended with code 1: ValidationError in nacos_core.features" in caplog.text


def test_kept_process_logs_why_it_has_ended(caplog):
    async def ask() -> None:
        program = HelperProgram("nacos_core.formats.keys.key_process", "the test")
        request = msgspec.msgpack.encode({"type": "horse-battery"})
        with pytest.raises(ProcessEnded):
            await KeptProcess(program, trio.lowlevel.open_process, 20).ask(len(request).to_bytes(4) + request)

    trio.run(ask)
    assert "ended with code 1: ValidationError in nacos_core.formats.keys.key_process, line " in caplog.text
    assert "horse-battery" not in caplog.text


def test_compiled_form_counts_only_while_its_source_is_installed(tmp_path, monkeypatch):
    monkeypatch.setattr(helper_programs, "_PACKAGE", tmp_path / "nacos_core")
    monkeypatch.setattr(helper_programs, "_is_package", lambda module: False)  # its cache must stay right
    path = tmp_path / "replaced_program.py"
    path.write_text("def main(): print(1, main.__code__.co_filename)")
    program = HelperProgram("replaced_program", "the test")
    assert trio.run(program.run, b"").stdout.decode().split(maxsplit=1)[1].strip() == str(path)
    path.write_text("def main(): print(2)")
    assert trio.run(program.run, b"").stdout.split() == [b"1", b"replaced_program"]
