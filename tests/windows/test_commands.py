"""The commands with the pipes, code pages and keys of Windows."""

import codecs
import json
import sys
import zipfile
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from windows.programs import COMMAND, IS_WINDOWS, PATIENTLY, Program, run

if TYPE_CHECKING:
    import nacos_core

TEXT = "a: 你好 é €\nb: \x1a\r\nc: 🙂\n"


@pytest.mark.parametrize("code_page", ["cp1252", "cp936"])
def test_pipes_carry_utf8_in_each_code_page(client: nacos_core.BlockingClient, code_page: str) -> None:
    assert run("config", "set", "a.txt", stdin=TEXT.encode(), PYTHONIOENCODING=code_page).code == 0
    assert client.config.get("a.txt").content == TEXT
    assert run("config", "get", "a.txt", PYTHONIOENCODING=code_page) == (0, TEXT.encode(), "")
    if IS_WINDOWS:  # other systems write messages in the encoding of the locale
        assert "缺少.txt" in run("config", "set", "a.txt", "--file", "缺少.txt", PYTHONIOENCODING=code_page).errors


def test_argument_keeps_its_letters(client: nacos_core.BlockingClient) -> None:
    assert run("config", "set", "a.txt", "你好 é 🙂").code == 0
    assert client.config.get("a.txt").content == "你好 é 🙂"


@pytest.mark.parametrize("data", [codecs.BOM_UTF16_LE + TEXT.encode("utf-16-le"), TEXT.encode("utf-8-sig")], ids=len)
def test_file_of_powershell_is_published_as_utf8(client: nacos_core.BlockingClient, data: bytes) -> None:
    Path("设置 1.txt").write_bytes(data)
    assert run("config", "set", "a.txt", "--file", Path("设置 1.txt").absolute()).code == 0
    assert client.config.get("a.txt").content == TEXT


@pytest.mark.parametrize("data", ["名称: 订单".encode("cp936"), "name: café".encode("cp1252")], ids=len)
def test_file_in_a_code_page_is_refused(client: nacos_core.BlockingClient, data: bytes) -> None:
    done = run("config", "set", "a.txt", stdin=data)
    assert (done.code, "Save it as UTF-8" in done.errors, client.config.get("a.txt")) == (2, True, None)


def test_archive_replaces_a_file_and_passes_a_pipe(client: nacos_core.BlockingClient) -> None:
    client.config.publish("a.txt", TEXT)
    Path("导出.zip").write_bytes(b"old")
    assert run("config", "export", "导出.zip").code == 0
    Path("piped.zip").write_bytes(run("config", "export", "-").output)
    for name in ("导出.zip", "piped.zip"):
        with zipfile.ZipFile(name) as archive:
            assert archive.read("DEFAULT_GROUP/a.txt") == TEXT.encode()
    client.config.remove("a.txt")
    assert run("config", "import", "导出.zip").code == 0
    assert client.config.get("a.txt").content == TEXT


def test_backup_is_saved_in_a_file_and_a_pipe() -> None:
    assert run("backup", "备份.bin").code == 0
    piped = run("backup", "-")
    assert (piped.code, piped.output[:8]) == (0, Path("备份.bin").read_bytes()[:8])


def test_null_device_is_not_asked_for_a_password() -> None:
    done = run("config", "get", "a.txt", "--username", "ann", NACOS_CORE_PASSWORD="")
    assert (done.code, "needs a password" in done.errors) == (2, True)


def test_closed_pipe_ends_a_command_quietly(client: nacos_core.BlockingClient, start: Callable[..., Program]) -> None:
    client.config.publish("a.txt", "line\n" * 500_000)
    program = start(*COMMAND, "config", "get", "a.txt", *PATIENTLY)
    program.read_until("line")
    program.output.close()
    assert program.process.wait() == 0


def test_ctrl_c_ends_a_watch(client: nacos_core.BlockingClient, start: Callable[..., Program]) -> None:
    client.config.publish("a.txt", "old")
    program = start(*COMMAND, "config", "watch", "a.txt", "--json", *PATIENTLY)
    program.read_until("old")
    client.config.publish("a.txt", "新")
    assert json.loads(program.read_until("新"))["content"] == "新"
    program.press_ctrl_c()
    assert program.finish() == (0, "")


def test_ctrl_c_deregisters_an_instance(client: nacos_core.BlockingClient, start: Callable[..., Program]) -> None:
    program = start(*COMMAND, "naming", "register", "orders", "10.0.0.7:80", *PATIENTLY)
    program.read_until("registered")
    program.press_ctrl_c()
    code, output = program.finish()
    assert (code, output.strip(), client.naming.list("orders").hosts) == (0, "deregistered 10.0.0.7:80", ())


def test_skill_is_published_without_ignored_files() -> None:
    files = {
        "SKILL.md": "---\r\nname: notes\r\ndescription: 笔记\r\n---\r\nText\r\n",
        ".gitignore": "/private/\r\n*.log\r\n",
        "private/a.txt": "a",
        "docs/b.log": "b",
        "docs/说明.md": "c\r\n",
    }
    for name, text in files.items():
        Path("notes", name).parent.mkdir(parents=True, exist_ok=True)
        Path("notes", name).write_bytes(text.encode())
    done = run("ai", "publish", "skill", "notes")
    assert done.code == 0, done.errors
    assert run("ai", "get", "skill", "notes", "--output", "copy").code == 0
    copied = {each.relative_to("copy").as_posix() for each in Path("copy").rglob("*") if each.is_file()}
    assert copied - {".gitignore"} == {"SKILL.md", "docs/说明.md"}
    assert Path("copy/docs/说明.md").read_bytes() == b"c\r\n"


def test_skill_with_the_name_of_a_device_is_not_saved_on_windows() -> None:
    with zipfile.ZipFile("notes.zip", "w") as archive:
        archive.writestr("SKILL.md", "---\nname: notes\ndescription: Notes\n---\nText\n")
        archive.writestr("docs/aux.md", "a")
    assert run("ai", "publish", "skill", "notes.zip").code == 0
    done = run("ai", "get", "skill", "notes", "--output", "copy")
    assert (done.code, Path("copy").exists()) == ((2, False) if IS_WINDOWS else (0, True)), done.errors


def test_sync_and_run_use_the_shell_and_the_processes_of_the_system(client: nacos_core.BlockingClient) -> None:
    sync = "sync", "my file", "--config", "a.env", "--once", "--check"
    client.config.publish("a.env", "CODE=6\n")
    assert run(*sync, "type {file}" if IS_WINDOWS else "cat {file}").code == 0
    client.config.publish("a.env", "CODE=7\n")
    assert "exit code 3" in run(*sync, "exit 3").errors
    assert Path("my file").read_bytes() == b"CODE=6\n"
    assert (
        run("run", *PATIENTLY, "--env", "a.env", sys.executable, "-c", "import os; exit(int(os.environ['CODE']))").code
        == 7
    )
