"""The launcher of the programs that run in processes of their own."""

import re
import subprocess
import sys
from pathlib import Path

import msgspec
import pytest
import trio

import nacos_core
from nacos_core.server.helper_processes import KeptProcess, ProcessEnded
from nacos_core.system import helper_programs
from nacos_core.system.helper_programs import HelperProgram, Limits, NoInterpreter

SOURCE = Path(nacos_core.__file__).parent
TEXTS = {path: path.read_text(encoding="utf-8") for path in SOURCE.rglob("*.py")}
PROGRAMS = sorted(name for text in TEXTS.values() for name in re.findall(r'HelperProgram\(\s*"([\w.]+)"', text))


def test_all_programs_are_found():
    assert len(PROGRAMS) == 4


@pytest.mark.parametrize("program", PROGRAMS)
def test_program_imports_neither_the_server_nor_trio(program):
    code = f"import sys, nacos_core.system.helper_main, {program}; print(*sys.modules)"
    assert {"trio", "nacos_core.server"}.isdisjoint(
        subprocess.check_output([sys.executable, "-c", code], text=True).split()
    )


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


@pytest.mark.parametrize("installed", ['__version__: str = "99.0.0"', None], ids=["replaced", "removed"])
def test_program_of_another_version_is_not_started(installed, tmp_path, monkeypatch):
    monkeypatch.setattr(helper_programs, "_VERSION_FILE", tmp_path / "__init__.py")
    if installed:
        (tmp_path / "__init__.py").write_text(installed)
    with pytest.raises(OSError, match="no longer installed: restart this node"):
        trio.run(HelperProgram("nacos_core.formats.keys.key_process", "the test").run, b"")
