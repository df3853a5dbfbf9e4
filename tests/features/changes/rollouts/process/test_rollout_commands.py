"""The commands for rollouts with real applications, and the refusals and rights of rollouts."""

import json
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

import nacos_core.testing
from nacos_core import cli
from nacos_core.cli.backup import command as backup
from nacos_core.cli.backup import restore
from nacos_core.cli.cluster import command as cluster
from nacos_core.cli.config import command as config
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.cluster_process import wait_until
from support.node_process import COMMAND, NodeProcess
from support.paths import TESTS
from support.patience import PATIENCE_S
from support.wire.client import call_http

APPLICATIONS = TESTS / "support" / "fragile_applications.py"
KEY = {"dataId": "app.properties", "groupName": "DEFAULT_GROUP"}
ADMIN = "/nacos/v3/admin"


@pytest.mark.thorough
def test_fatal_value_reaches_one_of_20_applications(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """They are processes with our client. The one that exits starts again, with the old value in the end."""
    printed = tmp_path / "printed"

    def lines() -> list[list[str]]:
        return [line.split() for line in printed.read_text().splitlines()]

    def wait_until_all_run_with(content: str) -> None:
        def is_so() -> bool:
            clients = call_http(node.port, "GET", "/nacos/v3/console/cs/config/delivery", KEY).json["data"]["clients"]
            contents = list({ip: last for ip, _, last in lines()}.values())
            return contents == [content] * 20 and [each["isBehind"] for each in clients] == [False] * 20

        wait_until(is_so, PATIENCE_S, printed.read_text)

    def roll_out(content: str, pause: str) -> int:
        options = ("--pause", pause, "--wait", "--server", node.address, "--timeout", "60")
        return config.main(["set", "app.properties", content, "--steps", "5,25,100", *options])

    with NodeProcess(tmp_path / "node") as node, printed.open("w") as output:
        call_http(node.port, "POST", f"{ADMIN}/cs/config", form=KEY | {"content": "pool=10"})
        command = [sys.executable, str(APPLICATIONS), node.address, "20"]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=output):
            wait_until_all_run_with("pool=10")
            assert roll_out("pool=0", "2s") == 5
            (victim,) = {ip for ip, _, content in lines() if content == "pool=0"}
            last_line = capsys.readouterr().out.splitlines()[-1]
            assert "taken-back, step 1 of 3 (5 %): in the step of 5 %, 1 of 1 addresses disconnected" in last_line
            assert victim in last_line
            wait_until_all_run_with("pool=10")
            processes = {(ip, pid) for ip, pid, _ in lines()}
            assert len([ip for ip, _ in processes if ip != victim]) == 19 < len(processes) - 1
            assert roll_out("pool=20", "2s") == 0
            wait_until_all_run_with("pool=20")


@pytest.mark.thorough
def test_restored_node_continues_a_rollout(tmp_path: Path) -> None:
    def find() -> dict:
        return call_http(node.port, "GET", f"{ADMIN}/cs/rollout/list", KEY).json["data"][0]

    def run(*arguments: str) -> int:
        return cli.main([*arguments, "--server", node.address, "--timeout", "60"])

    with NodeProcess(tmp_path / "node") as node:
        call_http(node.port, "POST", f"{ADMIN}/cs/config", form=KEY | {"content": "pool=10"})
        command = [sys.executable, str(APPLICATIONS), node.address, "4"]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as applications:
            assert all(applications.stdout.readline() for _ in range(4))
            assert run("config", "set", "app.properties", "pool=20", "--steps", "50", "--pause", "5") == 0
            wait_until(lambda: find()["step"] > 0, PATIENCE_S, lambda: str(find()))
            id = find()["changeId"]
            assert run("changes", "pause", id) == 0
            assert backup.main([str(tmp_path / "backup"), "--server", node.address]) == 0
            node.kill()
            node.data.rename(tmp_path / "lost")
            assert restore.main([str(tmp_path / "backup"), "--data", str(node.data)]) == 0
            node.start()
            follow = [*COMMAND, "changes", "continue", id, "--wait", "--server", node.address]
            with subprocess.Popen([*follow, "--timeout", "60"], stdout=subprocess.PIPE, text=True) as following:
                first_line = following.stdout.readline()
                assert cluster.main(["resume", "--server", node.address, "--timeout", "60"]) == 0
                following.communicate()
            assert ("nacos-core cluster resume" in first_line, following.returncode) == (True, 0)
            assert find()["reason"] == "all steps have passed"


@pytest.fixture(scope="module")
def server() -> Iterator[nacos_core.testing.Server]:
    """Start a server with real time, because the commands wait for it."""
    with nacos_core.testing.server(seeds={"configs": {"a.yaml": "v: 1"}}) as running:
        yield running


@pytest.mark.thorough
def test_person_continues_pauses_and_aborts(server: nacos_core.testing.Server, capsys: pytest.CaptureFixture) -> None:
    def run(*arguments: str) -> tuple[int, str]:
        return cli.main([*arguments, "--server", server.url, "--timeout", "60"]), "".join(capsys.readouterr())

    start = ("config", "set", "a.yaml")
    for wrong in (("25,5",), ("0",), ("101",), ("50", "--pause", "0"), ("50", "--tolerance", "51")):
        assert run(*start, "v: 2", "--steps", *wrong)[0] == 2
    assert "Nothing was changed" in run(*start, "v: 1", "--steps", "50")[1]
    code, text = run(*start, "v: 2", "--pause", "1", "--steps", "50", "--wait")
    assert (code, "waiting, step 0 of 2: no client listens" in text) == (6, True)
    id = json.loads(run("changes", "list", "--open", "--json")[1])[0]["changeId"]
    assert "paused" in run("changes", "pause", id)[1]
    assert run("changes", "continue", id, "--wait")[0] == 6
    assert f"Aborted {id}" in run("changes", "undo", id)[1]
    code, text = run("changes", "wait", id)
    assert (code, "a person aborted it" in text) == (5, True)
    assert "takes no steps now" in run("changes", "pause", id)[1]


def test_start_names_a_release_that_hides_it(server: nacos_core.testing.Server, capsys: pytest.CaptureFixture) -> None:
    options = ("--server", server.url, "--timeout", "60")
    assert config.main(["set", "hidden", "1", *options]) == 0
    assert config.main(["gray", "start", "hidden", "2", "--tag", "t", *options]) == 0
    capsys.readouterr()
    assert config.main(["set", "hidden", "3", "--steps", "50", *options]) == 0
    warning = capsys.readouterr().err
    assert "the gray release tag_t of public/DEFAULT_GROUP/hidden runs" in warning


@pytest.fixture(scope="module")
def accounts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Accounts]:
    arguments = ("--auth", "on", "--config-validation", "error", "--config-quota", "on")
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    with NodeProcess(tmp_path_factory.mktemp("node"), *arguments, environment=environment) as node:
        yield Accounts(node.port)


def send(accounts: Accounts, method: str, path: str, token: str = "", **form: object):
    where = {"form" if method != "GET" else "query": {"groupName": "G"} | form}
    return call_http(
        accounts.port, method, f"{ADMIN}/{path}", headers={"accessToken": token or accounts.token}, **where
    )


@pytest.mark.sweep(2)
@pytest.mark.parametrize(
    ("name", "formal", "new", "words"),
    [
        ("a.json", {"content": "{}", "schema": '{"type": "object"}'}, {"content": "[]"}, "does not conform"),
        ("b.json", {"content": "{}"}, {"content": "{"}, "content is not json"),
        ("cipher-a", {"content": "YQ==", "encryptedDataKey": "k"}, {"content": "plain"}, "is encrypted"),
        ("large", {"content": "a"}, {"content": "a" * 200_000}, "over its limit"),
        ("cas", {"content": "a"}, {"content": "b", "casMd5": "1" * 32}, "md5"),
        ("gray", {"content": "a", "grayPercent": 1, "grayName": "z"}, {"content": "b"}, "gray release z"),
    ],
)
def test_start_is_checked_like_a_publication(
    accounts: Accounts, name: str, formal: dict, new: dict, words: str
) -> None:
    assert send(accounts, "POST", "cs/config", dataId=name, **formal).status == 200
    assert words in send(accounts, "POST", "cs/rollout", dataId=name, **new).text.lower()
    assert send(accounts, "GET", "cs/rollout/list", dataId=name).json["data"] == []


@pytest.mark.thorough
def test_rights_audit_and_encrypted_content(accounts: Accounts) -> None:
    writer, reader = accounts.add("writer", public="rw"), accounts.add("reader", public="r")
    stranger = accounts.add("stranger", other="rw")
    send(accounts, "POST", "cs/config", dataId="cipher-b", content="YQ==", encryptedDataKey="k1")
    form = {"dataId": "cipher-b", "content": "Yg==", "encryptedDataKey": "k2", "steps": 100, "pauseSeconds": 1}

    def find(token: str = writer) -> list[dict]:
        return send(accounts, "GET", "cs/rollout/list", token, dataId="cipher-b").json["data"]

    for action in ("", "/pause", "/continue", "/abort"):
        assert send(accounts, "POST", f"cs/rollout{action}", reader, **form).status == 403
    assert send(accounts, "POST", "cs/rollout", writer, **form).json["data"]["user"] == "writer"
    assert (len(find(reader)), find(stranger)) == (1, [])
    for _ in range(2):
        wait_until(lambda: find()[0]["state"] == "waiting", PATIENCE_S, lambda: str(find()))
        send(accounts, "POST", "cs/rollout/continue", writer, dataId="cipher-b")
    wait_until(lambda: "rollout.finished" in audit(accounts), PATIENCE_S, lambda: audit(accounts))
    assert all(f"rollout.{action}" in audit(accounts) for action in ("start", "waiting", "continue", "step"))
    assert "step 1 of 1" in audit(accounts)
    formal = send(accounts, "GET", "cs/config", dataId="cipher-b").json["data"]
    assert (formal["content"], formal["encryptedDataKey"]) == ("Yg==", "k2")


def audit(accounts: Accounts) -> str:
    return call_http(accounts.port, "GET", "/nacos/v3/auth/audit/list", headers={"accessToken": accounts.token}).text


@pytest.mark.thorough
def test_only_the_start_needs_an_approval(accounts: Accounts) -> None:
    author = accounts.add("author", guarded="rw")
    key = {"namespaceId": "guarded", "dataId": "a"}
    send(accounts, "POST", "core/namespace", namespaceId="guarded", namespaceName="guarded")
    send(accounts, "POST", "cs/config", **key, content="old", desc="kept")
    assert send(accounts, "PUT", "review/protection", namespaceId="guarded").status == 200
    form = key | {"content": "new", "steps": 100, "pauseSeconds": 1}

    def find() -> list[dict]:
        return send(accounts, "GET", "cs/rollout/list", **key).json["data"]

    assert send(accounts, "POST", "cs/rollout", author, **form).json["code"] == 20403
    request = send(accounts, "POST", "cs/rollout", author, **form, review="open", changeMessage="why").json["data"]
    assert find() == []
    assert send(accounts, "POST", "review/request/approve", id=request["id"], revision=1).status == 200
    for state in ("waiting", "waiting", "finished"):
        wait_until(lambda state=state: find()[0]["state"] == state, PATIENCE_S, lambda: str(find()))
        send(accounts, "POST", "cs/rollout/continue", author, **key)
    formal = send(accounts, "GET", "cs/config", **key).json["data"]
    assert (formal["content"], formal["desc"]) == ("new", "kept")
