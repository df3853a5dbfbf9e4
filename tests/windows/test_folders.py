"""``config plan``, ``apply`` and ``export --folder`` with the names and line ends of Windows."""

import codecs
import os
from collections.abc import Callable
from pathlib import Path

import pytest

import nacos_core
from nacos_core.common.windows_names import is_reserved
from support.patience import PATIENCE_S
from windows.programs import IS_WINDOWS, Done, Program, run

AUTO = () if IS_WINDOWS else ("--line-ends", "auto")
"""The default of Windows."""
RESERVED = [("G", "a.b:1.0:g"), ("G", "c:x"), ("G", "nul"), ("G", "CON.yaml"), ("G", "dot."), ("aux", "a")]


class Folder:
    """The folder ``nacos`` with one namespace."""

    def __init__(self, namespace: str) -> None:
        self.namespace, self.configs = namespace, Path("nacos", "namespaces", namespace, "configs")

    def write(self, files: dict[str, bytes]) -> None:
        for name, content in files.items():
            (self.configs / name).parent.mkdir(parents=True, exist_ok=True)
            (self.configs / name).write_bytes(content)

    def read(self) -> dict[str, bytes]:
        files = (each for each in self.configs.rglob("*") if each.is_file())
        return {each.relative_to(self.configs).as_posix(): each.read_bytes() for each in files}

    def export(self, *options: str) -> None:
        done = run("config", "export", "--folder", "nacos", "--namespace", self.namespace, *options)
        assert done.code == 0, done.errors

    def check_out_with_crlf(self) -> None:
        self.write({name: it.replace(b"\r\n", b"\n").replace(b"\n", b"\r\n") for name, it in self.read().items()})

    def run(self, command: str, *options: str) -> Done:
        return run("config", command, Path("nacos").absolute(), *options)


@pytest.fixture
def folder(namespace: str) -> Folder:
    return Folder(namespace)


def test_folder_of_powershell_is_checked_and_applied(client: nacos_core.BlockingClient, folder: Folder) -> None:
    metadata = "metadata:\r\n- {dataId: a.yaml, group: G, type: yaml, desc: 订单}\r\n"
    folder.write({".metadata.yml": metadata.encode("utf-16"), "G/a.yaml": b"name: [\r\n", "desktop.ini": b"x"})
    refused = folder.run("apply", *AUTO)
    assert (refused.code, "failed the checks" in refused.errors) == (1, True), refused.errors
    folder.write({"G/a.yaml": "name: 订单\r\n".encode("utf-16"), "b.json": codecs.BOM_UTF8 + b"{}"})
    applied = folder.run("apply", *AUTO)
    assert (applied.code, "+name: 订单\n".encode() in applied.output) == (0, True), applied.errors
    assert [client.config.get("a.yaml", group="G").content, client.config.get("b.json").content] == [
        "name: 订单\n",
        "{}",
    ]
    assert run("config", "plan", f".{os.sep}nacos{os.sep}", "--exit-code", *AUTO).code == 0


def test_checkout_with_crlf_changes_only_edited_lines(client: nacos_core.BlockingClient, folder: Folder) -> None:
    contents = {"lf.txt": "a\nb\n", "crlf.txt": "a\r\nb\r\n", "mixed.txt": "a\r\nb\n"}
    for name, content in contents.items():
        client.config.publish(name, content)
    folder.export()
    assert {name: folder.read()[name].decode() for name in contents} == contents
    folder.check_out_with_crlf()
    plan = folder.run("plan", "--exit-code", *AUTO)
    assert (plan.code, "line ends of 2 of the files" in plan.errors) == (0, True)
    exact = folder.run("plan", "--exit-code", "--line-ends", "exact")
    assert (exact.code, exact.errors.count("differs only in its line ends")) == (5, 2)

    checked_out = folder.read()
    folder.export()
    assert (folder.read() == checked_out) == IS_WINDOWS, "only there, an export leaves such files alone"

    folder.write({"lf.txt": b"a\r\nc\r\n", "crlf.txt": b"a\r\nc\r\n"})
    applied = folder.run("apply", *AUTO)
    assert b"\n-b\n+c\n" in applied.output
    assert [client.config.get(name).content for name in contents] == ["a\nc\n", "a\r\nc\r\n", "a\r\nb\n"]


def test_export_keeps_names_that_windows_cannot_store(client: nacos_core.BlockingClient, folder: Folder) -> None:
    keys = [*RESERVED, ("G", "n" * 250), ("G", "app.yaml"), ("G", "APP.yaml"), ("Pay", "a"), ("pay", "a")]
    for group, name in keys:
        client.config.publish(name, f"{len(name)}: {group}{name.isupper()}", group=group)
    folder.export()
    assert not (IS_WINDOWS and any(is_reserved(each.name) for each in Path().rglob("*")))
    assert os.listdir() == ["nacos"]
    plan = folder.run("plan", "--prune", "--exit-code")
    assert (plan.code, f"{len(keys)} unchanged".encode() in plan.output) == (0, True), plan


def test_export_leaves_reserved_names_in_the_metadata(client: nacos_core.BlockingClient, folder: Folder) -> None:
    """After an export on Linux, Windows must still be able to check the folder out."""
    folder.write({".metadata.yml": b"metadata:\n- {dataId: 'a:b', group: G, content: old}\n"})
    client.config.publish("a:b", "new", group="G")
    folder.export()
    assert (list(folder.read()), b"content: new" in folder.read()[".metadata.yml"]) == ([".metadata.yml"], True)


def test_export_follows_a_group_that_changes_its_case(client: nacos_core.BlockingClient, folder: Folder) -> None:
    folder.write({"Pay/a.txt": b"a"})
    client.config.publish("a.txt", "a", group="pay")
    folder.export("--prune")
    assert sorted(os.listdir(folder.configs)) == [".metadata.yml", "pay"]


def test_export_never_mixes_namespaces_in_one_folder(client: nacos_core.BlockingClient, folder: Folder) -> None:
    client.config.publish("a.txt", "lower")
    with nacos_core.connect(namespace=folder.namespace.upper(), request_timeout_seconds=PATIENCE_S) as other:
        other.config.publish("a.txt", "upper")
    folder.export()
    done = run("config", "export", "--folder", "nacos", "--namespace", other.namespace)
    assert (done.code, "is not written" in done.errors) == ((1, True) if IS_WINDOWS else (0, False))
    assert folder.read()["a.txt"] == b"lower"


def test_prune_keeps_what_the_checkout_cannot_have(client: nacos_core.BlockingClient, folder: Folder) -> None:
    for group, name in [*RESERVED, ("G", "local.env"), ("G", "old.txt")]:
        client.config.publish(name, "a", group=group)
    folder.write({"G/dot": b"a", ".gitignore": b"/G/*.env\r\n"})
    unconfirmed = folder.run("apply", "--prune", "--force")
    assert (unconfirmed.code, "add --yes" in unconfirmed.errors) == (1, True), unconfirmed.errors
    assert folder.run("apply", "--prune", "--yes", "--force").code == 0
    assert [bool(client.config.get(name, group="G")) for name in ("local.env", "old.txt")] == [True, False]
    assert {bool(client.config.get(name, group=group)) for group, name in RESERVED} == {IS_WINDOWS}


IN_A_TERMINAL = """
import os, sys
from nacos_core.cli import main
sys.stdin = open(os.open("CONIN$", os.O_RDWR) if sys.platform == "win32" else os.openpty()[1])
sys.exit(main(["config", "apply", "nacos", "--prune", "--force", "--timeout", "60"]))
"""


def test_ctrl_c_at_the_question_applies_nothing(
    client: nacos_core.BlockingClient, folder: Folder, start: Callable[..., Program]
) -> None:
    client.config.publish("old.txt", "a")
    folder.write({"new.txt": b"a"})
    program = start("-c", IN_A_TERMINAL)
    program.read_until("1 to remove")
    assert program.output.read(len("Remove 1")) == b"Remove 1"
    program.press_ctrl_c()
    assert program.finish() == (130, " from the server? [y/N] ")
    assert (client.config.get("old.txt").content, client.config.get("new.txt")) == ("a", None)
