"""The way back to the last release stays until the step that finishes the upgrade."""

import json
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from compatibility.process.test_rolling_upgrade import (
    RELEASED,
    WITHIN_S,
    gauge,
    pytestmark,
    restart,
    wait_for_version,
)
from features.config.process.test_change_messages import ADMIN, messages, publish
from features.locks.wire.test_lock_owners import Owner
from nacos_core.cli.cluster import command as cluster_tool
from nacos_core.domain import releases
from nacos_core.node.features import FEATURES
from nacos_core.replication.versions import VERSION
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.cluster_process import ClusterProcess, wait_for_log, wait_ready, wait_until
from support.node_process import NodeProcess
from support.wire.client import call_http

__all__ = ["pytestmark"]
*_, LAST, OWN = releases.RELEASES
UPGRADE = f"{ADMIN}/core/cluster/upgrade"
ALARMS = ("Traceback", "data of this member", "different data", "cannot apply")


def upgrade(node: NodeProcess) -> dict[str, Any]:
    return dict(call_http(node.port, "GET", UPGRADE).json["data"])


def finish(node: NodeProcess) -> int:
    return cluster_tool.main(["finish-upgrade", "--server", node.address])


def start(cluster: ClusterProcess, *interpreters: str) -> list[NodeProcess]:
    for node, interpreter in zip(cluster.nodes, interpreters, strict=True):
        node.use(interpreter)
    cluster.start()
    return cluster.nodes


def back_up(node: NodeProcess, file: Path) -> Path:
    file.write_bytes(call_http(node.port, "GET", f"{ADMIN}/core/backup").content)
    return file


def restore_with(interpreter: str, backup: Path, folder: Path) -> subprocess.CompletedProcess[str]:
    command = [interpreter, "-m", "nacos_core", "restore", str(backup), "--data", str(folder)]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def wait_compared(nodes: list[NodeProcess]) -> None:
    wait_until(lambda: all(gauge(each, "compared_index") for each in nodes), WITHIN_S, lambda: "no comparison")
    assert [gauge(each, "repairs_total") for each in nodes] == [0] * len(nodes)


def test_way_back_ends_only_with_the_step(
    cluster_of: Callable[..., ClusterProcess], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster = cluster_of()
    first, second, last = start(cluster, *[RELEASED] * 3)
    publish(first.port, "1", "old")
    for node in (first, second):
        restart(node, sys.executable)
    wait_for_version([first, second], VERSION - 1)
    assert finish(first) == 1
    assert f"upgrade and start {last.address}" in capsys.readouterr().err

    restart(last, sys.executable)
    wait_for_version(cluster.nodes, VERSION)
    cluster.leader()
    publish(last.port, "2", "new")
    with Owner(first, "a") as a:  # after the election, a member tries to prolong this lock
        assert a.ask("ACQUIRE", expiredTime=14_000)["result"]
        restart(second, sys.executable)
        cluster.leader()
    assert upgrade(last) == {"release": OWN, "isFinished": False, "olderMembers": [], "oldestRelease": LAST}
    assert (
        restore_with(RELEASED, back_up(first, tmp_path / "before.backup"), tmp_path / "restored" / "data").returncode
        == 0
    )
    restored = NodeProcess(tmp_path / "restored")
    restored.use(RELEASED)
    with restored:
        assert messages(restored.port) == ["old", "new"]
    for interpreter in (RELEASED, sys.executable):
        for node in cluster.nodes:
            restart(node, interpreter)
            assert messages(node.port) == ["old", "new"]
    wait_for_version(cluster.nodes, VERSION)
    cluster.leader()
    wait_compared(cluster.nodes)
    assert [text for node in cluster.nodes for text in ALARMS if text in node.errors] == []

    last.end(within_s=WITHIN_S)
    folder_before = shutil.copytree(last.data, tmp_path / "folder")
    cluster.leader()
    assert finish(second) == 0
    refused = restore_with(RELEASED, back_up(second, tmp_path / "after.backup"), tmp_path / "refused")
    assert (refused.returncode, "upgrade it" in refused.stderr) == (1, True)
    last.launch()
    wait_for_log(last, f"before {OWN} is no longer possible", WITHIN_S)
    last.end(within_s=WITHIN_S)
    last.use(RELEASED)
    last.launch()
    assert last.process.wait(WITHIN_S) != 0
    assert "upgrade it, or restore a backup" in last.errors
    shutil.rmtree(last.data)
    shutil.move(folder_before, last.data)
    last.launch()
    wait_for_log(last, f"cluster version {VERSION}: upgrade node", WITHIN_S)
    restart(last, sys.executable)
    assert (upgrade(last)["isFinished"], messages(last.port)) == (True, ["old", "new"])


@pytest.mark.parametrize("old_at", [0, 2])
def test_cluster_founded_by_both_versions_needs_the_step(
    cluster_of: Callable[..., ClusterProcess], old_at: int
) -> None:
    cluster = cluster_of()
    cluster.nodes.sort(key=lambda node: node.address)  # the first one founds the cluster
    nodes = start(cluster, *(RELEASED if at == old_at else sys.executable for at in range(3)))
    restart(nodes[old_at], sys.executable)
    wait_for_version(nodes, VERSION)
    assert [upgrade(node)["isFinished"] for node in nodes] == [False] * 3


def test_empty_member_that_joins_an_old_cluster_finishes_nothing(cluster_of: Callable[..., ClusterProcess]) -> None:
    cluster = cluster_of()
    *_, last = start(cluster, *[RELEASED] * 3)
    last.end(within_s=WITHIN_S)
    shutil.rmtree(last.data)
    last.use(sys.executable)
    last.launch()
    wait_ready(last, WITHIN_S)
    assert (upgrade(last)["isFinished"], len(upgrade(last)["olderMembers"])) == (False, 2)
    restart(last, RELEASED)


def test_step_of_a_single_node_is_for_administrators_and_audited(tmp_path: Path) -> None:
    node = NodeProcess(tmp_path, "--auth", "on", environment={"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD})
    node.use(RELEASED)
    with node:
        token = Accounts(node.port).add("app", public="rw")
    node.use(sys.executable)
    with node:
        accounts = Accounts(node.port)
        for login, status in (({}, 403), ({"accessToken": token}, 403), ({"accessToken": accounts.token}, 200)):
            assert call_http(node.port, "POST", f"{UPGRADE}/finish", login).status == status
    audited = map(json.loads, (node.data / "audit.jsonl").read_text().splitlines())
    assert ("nacos", "upgrade.finish") in [(each["user"], each["action"]) for each in audited]


def test_last_release_refuses_a_new_folder(tmp_path: Path) -> None:
    with NodeProcess(tmp_path) as node:
        publish(node.port, "1", "new")
    node.use(RELEASED)
    node.launch()
    assert node.process.wait(WITHIN_S) != 0
    assert "upgrade it, or restore a backup" in node.errors
    node.use(sys.executable)
    with node:
        assert messages(node.port) == ["new"]


def test_each_command_that_the_last_release_lacks_needs_this_version() -> None:
    program = (
        "from nacos_core.node.features import FEATURES\n"
        "print(*(each.__struct_config__.tag for feature in FEATURES for each in feature.commands))"
    )
    released = set(subprocess.check_output([RELEASED, "-c", program], text=True).split())
    needed = {each.__struct_config__.tag: each.min_version for feature in FEATURES for each in feature.commands}
    assert released <= needed.keys(), "old logs have these commands"
    assert [tag for tag in needed.keys() - released if needed[tag] != VERSION] == []
