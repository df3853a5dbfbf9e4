"""The way back to the released programs: it stays until the explicit step, or until a change that needs it was made."""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
from typing import TYPE_CHECKING, Any

import pytest

from compatibility.process.test_rolling_upgrade import (
    RELEASED,
    RELEASED_0_2,
    RELEASED_0_6,
    RELEASES,
    WITHIN_S,
    each_release,
    gauge,
    pytestmark,
    restart,
    wait_for_version,
)
from features.config.process.test_change_messages import ADMIN, KEY, messages, publish
from features.locks.wire.test_lock_owners import Owner
from nacos_core.domain import releases
from nacos_core.replication.versions import VERSION
from nacos_core.tools.cluster import command as cluster_tool
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.cluster_process import wait_for_log, wait_ready, wait_until
from support.node_process import NodeProcess
from support.wire.client import call_http

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from support.cluster_process import ClusterProcess

__all__ = ["pytestmark"]
UPGRADE = f"{ADMIN}/core/cluster/upgrade"
GRAYS_COUNT_MAX = 10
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


def write_in_vain(node: NodeProcess) -> None:
    """Send changes that need 0.2.0 and that the log refuses."""
    form = KEY | {"content": "refused", "changeMessage": "why"}
    assert call_http(node.port, "POST", f"{ADMIN}/cs/config", form=form | {"casMd5": "0" * 32}).status >= 400
    gray = form | {"grayName": "tagv2_a", "grayVersion": "1.0.0", "grayRuleExp": "zone=a", "grayType": "tagv2"}
    assert call_http(node.port, "POST", f"{ADMIN}/cs/config/gray", form=gray).status >= 400, "there are too many"
    with Owner(node, "a") as a:
        assert a.ask("RENEW")["result"] is False


def wait_compared(nodes: list[NodeProcess]) -> None:
    wait_until(lambda: all(gauge(each, "compared_index") for each in nodes), WITHIN_S, lambda: "no comparison")
    assert [gauge(each, "repairs_total") for each in nodes] == [0] * len(nodes)


@each_release("0.2.0", "0.3.0", "0.4.0", "0.5.0")
def test_way_back_ends_only_with_the_step(
    cluster_of: Callable[..., ClusterProcess], release: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster, released = cluster_of(), RELEASES[release]
    first, second, last = start(cluster, *[released] * 3)
    publish(first.port, "1", "old")
    if release == "0.2.0":  # it has no such step
        assert finish(first) == 1
        assert "upgrade all members" in capsys.readouterr().err
    for node in (first, second):
        restart(node, sys.executable)
    wait_for_version([first, second], releases.RELEASES.index(release))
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
    assert upgrade(last) == {"release": "0.7.0", "isFinished": False, "olderMembers": [], "oldestRelease": release}
    assert (
        restore_with(released, back_up(first, tmp_path / "before.backup"), tmp_path / "restored" / "data").returncode
        == 0
    )
    restored = NodeProcess(tmp_path / "restored")
    restored.use(released)
    with restored:
        assert messages(restored.port) == ["old", "new"]
    for interpreter in (released, sys.executable):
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
    refused = restore_with(released, back_up(second, tmp_path / "after.backup"), tmp_path / "refused")
    assert (refused.returncode, "upgrade it" in refused.stderr) == (1, True)
    last.launch()
    wait_for_log(last, "before 0.7.0 is no longer possible", WITHIN_S)
    last.end(within_s=WITHIN_S)
    last.use(released)
    last.launch()
    assert last.process.wait(WITHIN_S) != 0
    assert "upgrade it, or restore a backup" in last.errors
    shutil.rmtree(last.data)
    shutil.move(folder_before, last.data)
    last.launch()
    wait_for_log(last, "cluster version 7: upgrade node", WITHIN_S)
    restart(last, sys.executable)
    assert (upgrade(last)["isFinished"], messages(last.port)) == (True, ["old", "new"])


@each_release("0.2.0", "0.3.0", "0.4.0", "0.5.0")
@pytest.mark.parametrize("old_at", [0, 2])
def test_cluster_founded_by_both_versions_needs_the_step(
    cluster_of: Callable[..., ClusterProcess], release: str, old_at: int
) -> None:
    cluster = cluster_of()
    cluster.nodes.sort(key=lambda node: node.address)  # the first one founds the cluster
    nodes = start(cluster, *(RELEASES[release] if at == old_at else sys.executable for at in range(3)))
    restart(nodes[old_at], sys.executable)
    wait_for_version(nodes, VERSION)
    assert [upgrade(node)["isFinished"] for node in nodes] == [False] * 3


@pytest.mark.slow
def test_empty_member_that_joins_an_old_cluster_finishes_nothing(cluster_of: Callable[..., ClusterProcess]) -> None:
    cluster = cluster_of()
    *_, last = start(cluster, *[RELEASED_0_2] * 3)
    last.end(within_s=WITHIN_S)
    shutil.rmtree(last.data)
    last.use(sys.executable)
    last.launch()
    wait_ready(last, WITHIN_S)
    assert (upgrade(last)["isFinished"], len(upgrade(last)["olderMembers"])) == (False, 2)
    restart(last, RELEASED_0_2)


@pytest.mark.slow
def test_refused_writes_leave_the_way_back_to_0_1_0(cluster_of: Callable[..., ClusterProcess]) -> None:
    """One member runs 0.2.0, which takes every wrapped command for used, also a refused one."""
    cluster = cluster_of()
    new, other, middle = start(cluster, *[RELEASED] * 3)
    publish(new.port, "1", "")
    for number in range(GRAYS_COUNT_MAX):
        publish(new.port, "gray", "", tag=f"t{number}")
    for node, interpreter in ((middle, RELEASED_0_2), (new, sys.executable), (other, sys.executable)):
        restart(node, interpreter)
    wait_for_version(cluster.nodes, 2)
    cluster.leader()
    write_in_vain(new)
    publish(middle.port, "2", "")
    assert upgrade(new)["oldestRelease"] == "0.1.0"
    for interpreter in (RELEASED, sys.executable):
        for node in cluster.nodes:
            assert "no longer possible" not in node.errors
            restart(node, interpreter)
            assert call_http(node.port, "GET", f"{ADMIN}/cs/config", KEY).json["data"]["content"] == "2"
            assert "tagv2" not in call_http(node.port, "GET", f"{ADMIN}/cs/config/gray/list", KEY).text
    wait_compared(cluster.nodes)
    assert [text for node in cluster.nodes for text in ALARMS[1:3] if text in node.errors] == []


@pytest.mark.slow
def test_member_of_0_2_0_learns_of_a_change_that_ends_the_way_back(cluster_of: Callable[..., ClusterProcess]) -> None:
    cluster = cluster_of()
    new, other, middle = start(cluster, sys.executable, sys.executable, RELEASED_0_2)
    wait_for_version([new, other], 2)
    publish(new.port, "1", "kept")
    for node in cluster.nodes:
        wait_for_log(node, "before 0.2.0 is no longer possible", WITHIN_S)
    restart(middle, sys.executable)
    wait_compared(cluster.nodes)


def test_step_of_a_single_node_is_for_administrators_and_audited(tmp_path: Path) -> None:
    node = NodeProcess(tmp_path, "--auth", "on", environment={"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD})
    node.use(RELEASED_0_6)
    with node:
        token = Accounts(node.port).add("app", public="rw")
    node.use(sys.executable)
    with node:
        accounts = Accounts(node.port)
        for login, status in (({}, 403), ({"accessToken": token}, 403), ({"accessToken": accounts.token}, 200)):
            assert call_http(node.port, "POST", f"{UPGRADE}/finish", login).status == status
    audited = map(json.loads, (node.data / "audit.jsonl").read_text().splitlines())
    assert ("nacos", "upgrade.finish") in [(each["user"], each["action"]) for each in audited]
