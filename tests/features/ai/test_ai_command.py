"""``nacos-core ai`` against a node."""

import json
import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from nacos_core.cli.ai import command as ai
from nacos_core.client.resources import RemoteResource
from nacos_core.domain.ai import archives
from support import stopped
from support.ai_samples import PACKAGE
from support.node_thread import NodeThread

if TYPE_CHECKING:
    import nacos_core.testing

type Run = Callable[..., str]
SKILL = b"---\nname: pdf\ndescription: Reads\nversion: 1.2\n---\nOld\n"


@pytest.fixture(scope="module")
def server() -> Iterator[nacos_core.testing.Server]:
    with stopped.server() as running:
        yield running


@pytest.fixture
def run(
    server: nacos_core.testing.Server,
    capsys: pytest.CaptureFixture[str],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> Run:
    """Return a function that runs a command line in ``tmp_path``, and returns its output or its error."""
    server.reset()
    monkeypatch.chdir(tmp_path)

    def run(line: str, code: int = 0, url: str = f"http://{server.address}") -> str:
        found = ai.main([*line.split(" "), "--server", url])
        printed = capsys.readouterr()
        assert found == code, printed
        return printed.err if code else printed.out

    return run


def write(folder: Path, files: dict[str, bytes]) -> None:
    for path, content in files.items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_bytes(content)


def test_skill_is_published_compared_and_saved(run: Run, tmp_path: Path) -> None:
    write(tmp_path / "pdf", {"SKILL.md": SKILL, "a/logo.png": b"\xff", ".git/config": b"x", ".DS_Store": b""})
    assert run("publish skill pdf -m first") == "skill pdf 1.2.0 is online\n"
    assert "already exists" in run("publish skill pdf", 1)
    (tmp_path / "new.zip").write_bytes(archives.pack({"SKILL.md": SKILL.replace(b"Old", b"New"), "empty": b""}, "x/"))
    assert run("publish skill new.zip --version 2.0.0 --status draft") == "skill pdf 2.0.0 is the draft\n"
    difference = run("diff skill pdf 1.2.0 2.0.0")
    assert (
        "-Old\n+New\nBinary files 1.2.0/a/logo.png and /dev/null differ\nFiles /dev/null and 2.0.0/empty" in difference
    )
    assert run("get skill pdf") == SKILL.decode()
    run("label skill pdf stable 1.2.0")
    run("online skill pdf 2.0.0")
    assert run("get skill pdf").endswith("New\n")
    run("get skill pdf --label stable --output out")
    saved = {each.name: each.read_bytes() for each in (tmp_path / "out").rglob("*.*")}
    assert saved == {"SKILL.md": SKILL, "logo.png": b"\xff"}
    assert "not an empty folder" in run("get skill pdf --output out", 2)
    assert run("show skill pdf").splitlines()[-1].split() == ["1.2.0", "online", "stable", "first"]


def test_settings_and_versions_of_any_kind_are_changed(run: Run, tmp_path: Path) -> None:
    card = {"name": "trip", "version": "3.0.0", "url": "http://a", "protocolVersion": "1", "preferredTransport": "GRPC"}
    documents = {"agent": card, "mcp": {"name": "maps", "version": "4", "protocol": "stdio"}}
    for kind, document in (documents | {"agentspec": {"worker": {"suggested_name": "worker"}}}).items():
        (tmp_path / kind).write_text(json.dumps(document), "utf-16")
        run(f"publish {kind} {kind}")
    (tmp_path / "hello.txt").write_text("你好", "utf-8-sig")
    for line in ("publish prompt hello.txt", "publish prompt hello.txt", "offline prompt hello 0.0.2"):
        run(line)
    assert [line.split()[:3] for line in run("list").splitlines()[1:]] == [
        ["agent", "trip", "3.0.0"],
        ["agentspec", "worker", "0.0.1"],
        ["mcp", "maps", "4"],
        ["prompt", "hello", "0.0.1"],
    ]
    assert run("get prompt hello") == "你好"
    for line in ("set prompt hello --tags a,b --owner ann --scope public", "grant prompt hello bob rw"):
        run(line)
    for line in ("label prompt hello a 0.0.1", "label prompt hello b 0.0.1", "label prompt hello a"):
        run(line)
    found = json.loads(run("show prompt hello --json"))
    assert [found[each] for each in ("tags", "owner", "scope", "grants")] == [
        ["a", "b"],
        "ann",
        "PUBLIC",
        {"bob": "rw"},
    ]
    assert found["labels"].keys() == {"b", "latest"}
    assert "--version is empty" in run("remove prompt hello --version ", 2)
    run("remove prompt hello --version 0.0.2")
    assert "version not found" in run("get prompt hello --version 0.0.2", 1)
    run("remove prompt hello --all")
    assert json.loads(run("list prompt --json")) == []


def test_mistakes_get_their_cause(run: Run, tmp_path: Path) -> None:
    write(tmp_path, {"pdf/SKILL.md": SKILL, "none/a": b"", "bad.json": b"{"})
    (tmp_path / "pdf/link").symlink_to(tmp_path / "bad.json")
    for line, cause in [("skill pdf", "is a link"), ("skill none", "no SKILL.md"), ("mcp bad.json", "bad.json")]:
        assert cause in run(f"publish {line}", 2)
    assert "no namespace absent" in run("list --namespace absent", 1)
    with NodeThread(tmp_path / "off", "--ai", "off") as node:
        assert "no AI registry" in run("list", 1, f"http://{node.address}")


def test_path_from_a_server_cannot_leave_the_folder(run: Run, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    async def request(*_: object, **__: object) -> dict[str, object]:
        version = {"version": "1", "status": "online", "author": "", "message": "", "createTime": 0, "updateTime": 0}
        return version | {"files": [{"path": path, "content": ""} for path in ("SKILL.md", "../outside")]}

    monkeypatch.setattr(RemoteResource, "request", request)
    assert "could leave" in run("get skill pdf --output out", 1)
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize("source", ["pdf", "pdf.zip"])
def test_secrets_stay_behind_and_are_named(
    run: Run, server: nacos_core.testing.Server, tmp_path: Path, capsys: pytest.CaptureFixture[str], source: str
) -> None:
    files = {"SKILL.md": SKILL, ".env": b"KEY=made-up", "a": b"1"}
    write(tmp_path / "pdf", files)
    (tmp_path / "pdf.zip").write_bytes(archives.pack(files))
    assert ai.main(["publish", "skill", source, "--server", server.address]) == 0
    assert [line.partition(": ")[2] for line in capsys.readouterr().err.splitlines()] == [
        f"files sent: 2 ({len(SKILL) + 1} bytes), skipped: 1",
        "skipped .env: may hold secrets",
    ]
    assert "has no file .env" in run("get skill pdf --file .env", 1)


def test_executable_bits_survive_publish_and_get(run: Run, tmp_path: Path) -> None:
    programs = {"script": b"#!/bin/sh", "binary": b"\x7fELF"}
    write(tmp_path / "pdf", {"SKILL.md": SKILL, "library": b"#!/bin/sh"} | programs)
    for each in programs:
        (tmp_path / "pdf" / each).chmod(0o755)
    run("publish skill pdf")
    run("get skill pdf --output out")
    assert {each.name for each in (tmp_path / "out").iterdir() if os.access(each, os.X_OK)} == programs.keys()


def test_publisher_is_warned_of_what_others_cannot_use(run: Run, tmp_path: Path) -> None:
    def warnings(line: str) -> str:
        return " ".join(json.loads(run(f"publish {line} --json"))["warnings"])

    package = PACKAGE | {"environmentVariables": [{"name": "KEY", "isRequired": True}]}
    server = json.dumps({"name": "a/b", "version": "1", "packages": [package]}).encode()
    write(tmp_path, {"SKILL.md": SKILL, "long.md": SKILL.replace(b"Reads", b"x" * 1025), "server.json": server})
    assert warnings("skill SKILL.md") == ""
    assert "`description` has 1025 characters" in warnings("skill long.md --version 2.0.0")
    assert "needs values for ${KEY}" in warnings("mcp server.json")
    run("set skill pdf --owner ann")
    assert "`nacos-core ai set skill pdf --scope public --server " in warnings("skill SKILL.md --version 3.0.0")


def test_prompts_with_one_file_name_do_not_merge_unnoticed(run: Run, tmp_path: Path) -> None:
    write(tmp_path, {f"{folder}/{name}.md": b"Hello" for folder in "ab" for name in ("system", "review")})
    run("publish prompt a/system.md")
    assert "--name b" in run("publish prompt b/system.md", 2)
    assert run("publish prompt b/system.md --name system") == "prompt system 0.0.2 is online\n"
    run("publish prompt a/review.md")
    assert "existing prompt review" in run("publish prompt b/review.md --json")


@pytest.mark.thorough
def test_names_and_texts_are_utf_8_in_an_ascii_locale(server: nacos_core.testing.Server, tmp_path: Path) -> None:
    def run(line: str) -> str:
        command = [sys.executable, "-X", "utf8=0", "-m", "nacos_core", "ai", *line.split(), "--server", server.url]
        environment = os.environ | {"LC_ALL": "C"}
        done = subprocess.run([each.encode() for each in command], cwd=tmp_path, env=environment, capture_output=True)
        assert done.returncode == 0, done.stderr
        return done.stdout.decode()

    def on_disk(path: str) -> str:
        return os.fsdecode(path.encode())

    server.reset()
    files = {"SKILL.md": SKILL, ".gitignore": "/草稿*".encode(), "说明/é.md": b"sent", "草稿一": b"ignored"}
    write(tmp_path / on_disk("技能"), {on_disk(path): content for path, content in files.items()})
    published = json.loads(run("publish skill 技能 -m 第一版 --json"))
    assert (published["files"], list(published["skipped"])) == ([".gitignore", "SKILL.md", "说明/é.md"], ["草稿一"])
    assert "第一版" in run("show skill pdf")
    assert "in 副本" in run("get skill pdf --file 说明/é.md --output 副本")
    assert (tmp_path / on_disk("副本/说明/é.md")).read_bytes() == b"sent"


def test_diff_masks_the_keys_of_a_server_unless_asked(run: Run, tmp_path: Path) -> None:
    for number in (1, 2):
        headers = [
            {"name": "Authorization", "value": f"Bearer sk-horse{number}"},
            {"name": "X-Shop", "value": f"horse {number}", "isSecret": True},
        ]
        remote = {"type": "sse", "url": "http://127.0.0.1:1/sse", "headers": headers}
        document = {"name": "io.example/shop", "version": f"{number}.0.0", "description": "d", "remotes": [remote]}
        (tmp_path / "server.json").write_text(json.dumps(document))
        run("publish mcp server.json")
    masked = run("diff mcp io.example/shop 1.0.0")
    assert (masked.count("****** (changed)") >= 2, "horse" in masked) == (True, False)
    assert "sk-horse2" in run("diff mcp io.example/shop 1.0.0 --reveal")
