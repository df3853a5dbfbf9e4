"""``namespace protect``, decisions on requests, and the options for reviews of the commands that write."""

import json
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from importlib import import_module
from pathlib import Path
from typing import Any

import pytest

from nacos_core.cli.catalog import TOOLS
from nacos_core.client.administration import remote
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.node_thread import NodeThread


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeThread]:
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    options = ("--auth", "console", "--config-validation", "error")  # the harder mode: gRPC knows no users
    with NodeThread(tmp_path_factory.mktemp("review"), *options, environment=environment) as running:
        accounts = Accounts(running.port)
        for user in ("ann", "bob"):
            accounts.add(user, all="rw")
        yield running
    assert "Traceback" not in running.errors


class Shell:
    """Runs commands in this process. Those for configurations use a protected namespace of the test."""

    def __init__(self, node: NodeThread, capsys: pytest.CaptureFixture[str], namespace: str) -> None:
        self._node, self._capsys, self.namespace = node, capsys, namespace
        self.do("nacos", f"namespace add {namespace}")
        self.do("ann", "config set a.yaml", "threads: 1")
        assert self.do("nacos", f"namespace protect {namespace}") == f"{namespace} is protected\n"

    def run(self, user: str, words: str, *more: str) -> tuple[int, str, str]:
        tool, *arguments = *words.split(), *more
        password = ADMINISTRATOR_PASSWORD if user == "nacos" else f"password of {user}"
        arguments += ["--server", self._node.address, "--timeout", "60", "--username", user, "--password", password]
        if tool == "config":
            arguments += ["--namespace", self.namespace]
        return import_module(TOOLS[tool]).main(arguments), *self._capsys.readouterr()

    def do(self, user: str, words: str, *more: str) -> str:
        code, output, errors = self.run(user, words, *more)
        assert code == 0, errors
        return output

    def json(self, user: str, words: str, *more: str) -> Any:
        return json.loads(self.do(user, words, *more, "--json"))

    def request(self, words: str, *more: str) -> str:
        """Check that a command is refused, and open a request with it."""
        code, _, errors = self.run("ann", words, *more)
        assert (code, "--review MESSAGE" in errors) == (1, True), errors
        return str(self.json("ann", words, *more, "--review", "变更 & why")["request"]["changeId"])

    def approve(self, id: str) -> str:
        self.do("bob", f"changes approve {id} --revision 1")
        return self.do("bob", "config get a.yaml")


@pytest.fixture
def shell(node: NodeThread, capsys: pytest.CaptureFixture[str], request: pytest.FixtureRequest) -> Shell:
    return Shell(node, capsys, request.node.name[5:30])


def test_change_is_requested_shown_and_approved(shell: Shell) -> None:
    id = shell.request("config set a.yaml", "threads: 2")
    assert "变更 & why" in shell.do("bob", f"changes list --namespace {shell.namespace}")
    shown = shell.do("bob", f"changes show {id}")
    assert (shown.startswith(f"{id}: "), "\nwho: ann\n" in shown, "\nrevision: 1\n" in shown) == (True, True, True)
    assert "\n+threads: 2\n" in shown
    assert shell.run("bob", f"changes approve {id}")[0] == 2, "without a terminal it needs the revision"
    assert shell.run("ann", f"changes approve {id} --revision 1")[0] == 1
    assert shell.approve(id) == "threads: 2"
    assert shell.run("ann", "config set a.yaml", "threads: 3", "--review", "x", "--cas", "0123" * 8)[0] == 1
    id = shell.request("config set a.yaml", "threads: 3", "--tags", "t", "--description", "d", "--application", "p")
    assert [each["after"] for each in shell.json("bob", f"changes show {id}")["review"]["changes"][0]["fields"]] == [
        "p",
        "t",
        "d",
    ]
    assert "protected" in shell.do("bob", "namespace list")
    assert "content is not yaml" in shell.run("ann", "config set a.yaml", "a: [", "--review", "broken", "--force")[2]
    assert "content is not yaml" in shell.run("nacos", "config set a.yaml", "a: [", "--override", "broken")[2]


def test_draft_is_scheduled_renewed_and_rejected(shell: Shell) -> None:
    id = shell.json("ann", "config set b.txt", "\x1b[2Kx", "--review", "later", "--draft")["request"]["changeId"]
    assert " is a draft" in shell.do("ann", f"config remove a.yaml --request {id} --draft")
    at = (datetime.now(UTC) + timedelta(days=1)).strftime("%Y-%m-%dT%H:%M:%SZ")
    assert shell.do("ann", f"changes schedule {id} --at {at}") == f"{id}: draft for {at}\n"
    shell.do("nacos", "config set a.yaml", "threads: 3", "--override", "outage")
    assert shell.do("ann", f"changes submit {id}") == f"{id}: open for {at}, must be renewed or repeated\n"
    renewed = shell.do("ann", f"changes renew {id}")
    assert ("-threads: 3" in renewed, "\x1b" in renewed) == (True, False)
    assert shell.do("bob", f"changes approve {id} --revision 5") == f"{id}: scheduled for {at}\n"
    assert shell.do("bob", f"changes reject {id} -m no") == f"{id}: rejected\n"
    assert shell.run("ann", "config remove a.yaml --draft")[0] == 2


@pytest.mark.thorough
def test_apply_and_its_undo_are_reviewed(shell: Shell, tmp_path: Path) -> None:
    shell.do("ann", "config export --folder", str(tmp_path / "export"))
    (file,) = tmp_path.rglob("a.yaml")
    file.write_text("threads: 2")
    id = shell.request("config apply", str(tmp_path / "export"))
    assert shell.approve(id) == "threads: 2"
    assert shell.approve(shell.request(f"changes undo {id}")) == "threads: 1"


def test_start_of_a_rollout_is_reviewed(shell: Shell) -> None:
    id = shell.request("config set a.yaml --steps 5,25", "threads: 2")
    assert "steps " in shell.do("bob", f"changes show {id}")
    assert shell.json("bob", "config gray list a.yaml") == []
    shell.approve(id)
    assert len(shell.json("bob", "config gray list a.yaml")) == 1


def test_server_without_reviews_gets_no_write(shell: Shell, monkeypatch: pytest.MonkeyPatch) -> None:
    shell.do("nacos", f"namespace unprotect {shell.namespace}")
    monkeypatch.setattr(remote, "PROTECTIONS_PATH", "/nacos/v3/admin/unknown")
    code, _, errors = shell.run("ann", "config set a.yaml", "threads: 2", "--review", "why")
    assert (code, "has no reviews" in errors, shell.do("ann", "config get a.yaml")) == (1, True, "threads: 1")


@pytest.mark.thorough
def test_skill_is_reviewed_once_the_registry_is_protected(shell: Shell, tmp_path: Path) -> None:
    namespace, file = shell.namespace, tmp_path / "SKILL.md"
    file.write_text("---\nname: pdf\ndescription: reads\n---\nRead it.\n")
    publish = ("ai publish skill", str(file), "--namespace", namespace)
    shell.do("ann", *publish)
    shell.do("ann", f"ai set skill pdf --scope public --namespace {namespace}")
    protected = f"{namespace} is protected with the AI registry"
    assert shell.do("nacos", f"namespace protect {namespace} --ai on") == f"{protected}\n"
    assert shell.do("nacos", f"namespace protect {namespace} --exempt-role ci") == f"{protected}; exempt roles: ci\n"
    assert "protected with the AI registry" in shell.do("bob", "namespace list")
    file.write_text("---\nname: pdf\ndescription: reads\n---\nRead all of it.\n")
    id = shell.request(*publish)
    shown = shell.do("bob", f"changes show {id}")
    assert f"\nskill {namespace}/pdf\nlabel latest: 0.0.1 -> 0.0.2\n" in shown
    assert "-Read it.\n+Read all of it.\n" in shown
    shell.approve(id)
    assert "Read all of it." in shell.do("bob", f"ai get skill pdf --namespace {namespace}")
    assert shell.do("nacos", f"namespace protect {namespace} --ai off").startswith(f"{namespace} is protected;")


def test_hidden_fix_is_named_to_author_and_reviewer(shell: Shell) -> None:
    """The release begins after the reviewer has read the first request."""
    id = shell.request("config set a.yaml", "threads: 2")
    shell.do("nacos", "config gray start a.yaml", "threads: 9", "--percent", "100", "--override", "trial")
    warning = f"the gray release percent of {shell.namespace}/DEFAULT_GROUP/a.yaml runs, and its clients do not get"
    answer = shell.do("ann", "config set a.yaml", "threads: 3", "--review", "fix")
    assert "the gray release percent is running, and its clients do not get" in answer
    assert warning in shell.do("bob", f"changes show {id}")
    code, _, errors = shell.run("bob", f"changes approve {id} --revision 1")
    assert (code, warning in errors) == (0, True)
