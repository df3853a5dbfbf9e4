"""``config plan`` and ``apply`` name the changes on the server that they would undo."""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from features.config.process.test_config_folders import Folder, before_writing
from nacos_core.cli.config import command as config
from nacos_core.cli.value import command as value
from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD
from support.reviews import Team

if TYPE_CHECKING:
    import nacos_core.testing
    from support.node_process import StartNode

STOP = ("--prune", "--yes", "--stop-on-drift")


@pytest.fixture
def folder(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> Folder:
    return Folder(tmp_path / "nacos", capsys)


@pytest.fixture
def server(folder: Folder) -> Iterator[nacos_core.testing.Server]:
    """A server that matches the folder."""
    with stopped.server() as running:
        folder.url = running.url
        folder.write({"configs/a.txt": "10", "configs/b.txt": "b", "values.yaml": "host: db1\nport: 1"})
        assert (folder.run("apply", *STOP), folder.errors) == (0, "")
        yield running


def find_code(folder: Folder) -> str:
    return re.findall(r"--accept-drift (\w{8})$", folder.errors, re.M)[0]


def test_every_kind_of_change_is_named_and_stops(server: nacos_core.testing.Server, folder: Folder) -> None:
    assert folder.run("set", "a.txt", "50", "-m", "incident 42") == 0
    assert folder.run("remove", "b.txt", "-m", "broken") == 0
    assert folder.run("set", "new.txt", "x", "-m", "switch") == 0
    for words in (["set", "host", "db2", "-m", "failover"], ["remove", "port", "-m", "unused"]):
        assert value.main([*words, "--server", folder.url]) == 0
    assert (folder.run("plan", "--prune"), folder.run("apply", *STOP)) == (0, 1)
    assert server.config.get("a.txt").text == "50"
    for pattern in (
        r"a\.txt was changed on the server since the last apply \(by .*: incident 42\), and the apply would undo that",
        r"b\.txt was removed on the server since .*: broken\)",
        r"new\.txt was written on the server, .*: switch\)",
        r"the value public/host was changed .*: failover\)",
        r"the value public/port was removed .*: unused\)",
    ):
        assert re.search(pattern, folder.errors), folder.errors
    code = find_code(folder)
    assert folder.run("plan", "--prune", "--json") == 0
    found = json.loads(folder.output)["drift"]
    assert (found["isKnown"], len(found["items"]), found["code"]) == (True, 5, code)

    assert folder.run("set", "a.txt", "60") == 0
    assert (folder.run("apply", *STOP, "--accept-drift", code), "is for other changes" in folder.errors) == (1, True)
    assert folder.run("apply", *STOP, "--accept-drift", find_code(folder)) == 0
    folder.write({"configs/a.txt": "11", "configs/new.txt": "from Git", "values.yaml": "host: db3"})
    assert (folder.run("apply", *STOP), folder.errors) == (0, "")


def test_apply_without_the_option_needs_a_confirmation(server: nacos_core.testing.Server, folder: Folder) -> None:
    folder.write({"configs/a.txt": "11"})
    assert (folder.run("apply"), folder.undo("-m", "too large")) == (0, 0)
    assert (folder.run("apply"), "too large" in folder.errors, server.config.get("a.txt").text) == (1, True, "10")
    assert (folder.run("apply", "--force"), server.config.get("a.txt").text) == (0, "11")


@pytest.mark.thorough
@pytest.mark.parametrize("options", [(), ("--one-by-one",)])
def test_committed_change_is_no_drift_later(
    server: nacos_core.testing.Server, folder: Folder, options: tuple[str, ...]
) -> None:
    server.config.publish("a.txt", "50")
    assert value.main(["set", "host", "db2", "--server", folder.url]) == 0
    for text, host in (("50", "db2"), ("60", "db3"), ("70", "db4")):
        folder.write({"configs/a.txt": text, "values.yaml": f"host: {host}"})
        assert (folder.run("apply", *STOP, *options), folder.errors) == (0, "")


def test_apply_of_another_folder_hides_no_change(
    server: nacos_core.testing.Server, folder: Folder, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    server.config.publish("a.txt", "50")
    other = Folder(tmp_path / "other", capsys)
    other.url = folder.url
    other.write({"configs/other.txt": "o"})
    assert (other.run("apply", "--stop-on-drift"), folder.run("apply", "--stop-on-drift")) == (0, 1)


def test_change_during_an_apply_is_not_confirmed(
    server: nacos_core.testing.Server, folder: Folder, monkeypatch: pytest.MonkeyPatch
) -> None:
    server.config.publish("a.txt", "50")
    folder.write({"configs/a.txt": "50"})
    with monkeypatch.context() as patch:
        before_writing(patch, lambda: server.config.publish("a.txt", "99"))
        assert folder.run("apply", *STOP) == 0
    assert folder.run("apply", *STOP) == 1


def test_unknown_is_not_shown_as_fine(server: nacos_core.testing.Server, folder: Folder) -> None:
    server.config.remove("b.txt")
    server.advance(seconds=40 * 86_400)
    assert (folder.run("apply", *STOP), "the history no longer has author" in folder.errors) == (1, True), folder.errors
    assert folder.run("apply", *STOP, "--accept-drift", find_code(folder)) == 0
    assert (folder.run("apply", *STOP), folder.errors) == (0, "")


@pytest.mark.thorough
def test_approved_apply_is_no_drift_but_an_override_is(start_node: StartNode, folder: Folder) -> None:
    node = start_node("--auth", "on", environment={"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD})
    team, folder.url = Team(node.port), f"http://{node.address}"
    team.add("pipeline", prod="rw")
    team.add("reader", prod="r")
    admin = ("--username", "nacos", "--password", ADMINISTRATOR_PASSWORD)

    def run(user: str, command: str, content: str, *options: str) -> int:
        folder.write({"namespaces/prod/configs/G/a.yaml": content})
        login = admin if user == "nacos" else ("--username", user, "--password", f"password of {user}")
        return folder.run(command, "--stop-on-drift", *options, *login)

    assert (run("reader", "apply", "threads: 1\n"), "cannot record" in folder.errors) == (0, True)
    assert (run("pipeline", "apply", "threads: 2\n"), "the folder does not know that" in folder.errors) == (1, True)
    assert run("pipeline", "apply", "threads: 1\n") == 0
    for id, content in enumerate(("threads: 2\n", "threads: 3\n"), 1):
        assert (run("pipeline", "apply", content, "--review", "commit"), folder.errors) == (0, "")
        assert team.bob.approve(id).status == 200
    node.kill()
    node.start()
    assert (run("reader", "plan", "threads: 4\n"), folder.errors) == (0, "")

    emergency = ["set", "a.yaml", "threads: 50", "--group", "G", "--namespace", "prod", "-m", "more"]
    assert config.main([*emergency, "--override", "incident 42", "--server", folder.url, *admin]) == 0
    assert run("reader", "plan", "threads: 3\n") == 1
    assert re.search(r"\(by nacos at [^)]*: more \(override: incident 42\)\)", folder.errors), folder.errors
    assert run("nacos", "apply", "threads: 60\n", "--override", "incident 43", "--accept-drift", find_code(folder)) == 0
    assert (run("reader", "plan", "threads: 3\n"), ": incident 43;" in folder.errors) == (1, True)

    assert run("ann", "apply", "threads: 60\n") == 0
    assert run("pipeline", "apply", "a: 1", "--review", "commit") == 0, "the user of an apply does not matter"
