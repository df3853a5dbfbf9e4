"""Data that has run with authentication is served without it only on an explicit order."""

from pathlib import Path

import pytest
import trio

import nacos_core
from nacos_core.errors import StartError
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.accounts.tasks import protection
from nacos_core.system.storage import PROTECTION_FILE
from support.accounts import ADMINISTRATOR_PASSWORD, AUTH, log_in
from support.distro_nodes import NAMES, Nodes, play
from support.forks import run_command
from support.node_thread import NodeThread
from support.rollout_fleet import Fleet
from support.rollout_fleet import call_http as post
from support.wire.client import call_http

PROTECTED = {"auth": "on", "admin_password": ADMINISTRATOR_PASSWORD}
REFUSAL = r"has run with authentication: start with auth=True, or with auth=False"


def read_key(node: NodeThread) -> bytes:
    administrator = node.node.state_machine[Accounts].administrator
    assert administrator is not None
    return administrator.token_key


@pytest.mark.parametrize("mode", ["on", "console", "observe"])
def test_restart_without_the_option_is_refused(tmp_path: Path, mode: str) -> None:
    with NodeThread(tmp_path, "--auth", mode):
        pass
    with NodeThread(tmp_path, "--auth", "off") as node:
        assert call_http(node.port, "GET", f"{AUTH}/user/list", {"pageNo": "1", "pageSize": "1"}).status == 200
    for arguments in ((), ("--insecure",)):
        with pytest.raises(StartError, match=REFUSAL), NodeThread(tmp_path, *arguments):
            pass


def test_embedded_node_needs_the_order_too(tmp_path: Path) -> None:
    with nacos_core.open_node(data=tmp_path, auth=True):
        pass
    with pytest.raises(StartError, match="has run with authentication"), nacos_core.open_node(data=tmp_path):
        pass
    with nacos_core.open_node(data=tmp_path, auth=False) as node:
        assert call_http(node.http_port, "GET", f"{AUTH}/user/list", {"pageNo": "1", "pageSize": "1"}).status == 200


def test_restore_names_its_credentials_and_stays_protected(tmp_path: Path) -> None:
    with NodeThread(tmp_path / "old", admin_password=ADMINISTRATOR_PASSWORD) as node:
        login = {"NACOS_CORE_SERVER": node.url, "NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
        for line in ("token add ci --days 1", "backup file"):
            assert run_command(line.split(), tmp_path, login).returncode == 0
    printed = run_command(["restore", "file", "--data", "data"], tmp_path, {}).stdout
    assert "rights of: nacos\n  access tokens: ci\n" in printed
    with pytest.raises(StartError, match=REFUSAL), NodeThread(tmp_path):
        pass


@pytest.mark.parametrize("has_mark", [True, False])
def test_folder_stays_protected_after_a_restore_from_before(tmp_path: Path, has_mark: bool) -> None:
    with NodeThread(tmp_path) as node:
        assert run_command(["backup", "file"], tmp_path, {"NACOS_CORE_SERVER": node.url}).returncode == 0
    restore = ["restore", "file", "--data", "data", "--replace"]
    assert "authentication" not in run_command(restore, tmp_path, {}).stdout
    with NodeThread(tmp_path):
        pass
    with NodeThread(tmp_path, "--auth", "on"):
        pass
    if not has_mark:  # as earlier versions leave it
        (tmp_path / "data" / PROTECTION_FILE).unlink()
    for _ in range(2):
        assert "start the node with --auth on" in run_command(restore, tmp_path, {}).stdout
        with pytest.raises(StartError, match=REFUSAL), NodeThread(tmp_path):
            pass
        with NodeThread(tmp_path, "--auth", "off"):
            pass


def test_prepared_administrator_needs_no_order_and_its_key_is_rotated(tmp_path: Path) -> None:
    with NodeThread(tmp_path) as node:
        call_http(node.port, "POST", f"{AUTH}/user/admin", form={"password": ADMINISTRATOR_PASSWORD})
    with NodeThread(tmp_path) as node:
        exposed, token = read_key(node), log_in(node.port, "nacos", ADMINISTRATOR_PASSWORD)
    with NodeThread(tmp_path, "--auth", "on") as node:
        key = read_key(node)
        assert key != exposed
        assert call_http(node.port, "GET", f"{AUTH}/details", headers={"accessToken": token}).status == 200
    with NodeThread(tmp_path, "--auth", "on") as node:
        assert read_key(node) == key
    with pytest.raises(StartError, match=REFUSAL), NodeThread(tmp_path):
        pass


def test_key_is_rotated_after_a_run_with_auth_off(tmp_path: Path) -> None:
    keys = []
    for mode in ("on", "on", "off", "on"):
        with NodeThread(tmp_path, "--auth", mode) as node:
            keys.append(read_key(node))
    assert keys[0] == keys[1] == keys[2] != keys[3]


async def restart(nodes: Nodes, name: str, settings: dict[str, object]) -> None:
    nodes.kill(name)
    nodes.machines[name].settings = settings
    await nodes.start(name)


def test_new_member_without_the_option_refuses_clients() -> None:
    async def story(nodes: Nodes) -> None:
        nodes.machines["n4"] = nodes._make_machine("n4", "n4", join="n1:8848")
        nodes.machines["n4"].settings = {"auth": None}
        nodes.machines["n4"].start()
        for _ in range(200):
            await trio.sleep(0.1)
            assert nodes.machines["n4"].process is None or not nodes["n4"].is_serving
        assert "auth_forgotten" in [each.kind for each in nodes["n4"].standing.troubles()]

    play(story, PROTECTED)


def test_member_that_a_rolling_restart_forgets_stops_serving(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(protection, "GRACE_SECONDS", 30)

    async def story(nodes: Nodes) -> None:
        first, second, forgotten = sorted(NAMES, key=lambda name: nodes[name].raft.is_leader)
        async with Fleet(nodes, None).connect(forgotten, "10.0.0.1") as stream:
            await post(stream, "POST", f"{AUTH}/user/admin", {"password": ADMINISTRATOR_PASSWORD})
        await restart(nodes, first, PROTECTED)
        await trio.sleep(45)
        assert all(nodes[name].is_serving for name in NAMES), "one member may try authentication for any time"
        await restart(nodes, second, PROTECTED)
        await trio.sleep(15)
        assert nodes[forgotten].is_serving
        await trio.sleep(40)
        assert [nodes[name].is_serving for name in (first, second, forgotten)] == [True, True, False]
        assert nodes[first].state_machine[Accounts].old_key is None, "the open member would show a new key too"
        await restart(nodes, forgotten, PROTECTED)
        await trio.sleep(15)
        assert nodes[first].state_machine[Accounts].old_key is not None

    play(story)
