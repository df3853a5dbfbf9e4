"""Rolling upgrade of a cluster from each released version, and back, while clients write.

NACOS_CORE_RELEASED is the path of an interpreter with 0.1.0, and NACOS_CORE_RELEASED_0_2 to _0_6 those with 0.2.0 to
0.6.0. `make test-upgrade` installs them. Tests with older releases than the last are slow ones.
"""

from __future__ import annotations

import os
import shutil
import sys
from typing import TYPE_CHECKING, Any

import pytest

from nacos_core.replication.versions import VERSION
from released.content import differences, read, write
from support.accounts import ADMINISTRATOR_PASSWORD
from support.cluster_process import wait_for_log, wait_ready, wait_until
from support.cluster_writers import Writers
from support.wire.client import GrpcConnection, call_http

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from pathlib import Path

    from support.cluster_process import ClusterProcess
    from support.node_process import NodeProcess
    from support.wire.client import HttpAnswer

RELEASED = os.environ.get("NACOS_CORE_RELEASED", "")
RELEASED_0_2 = os.environ.get("NACOS_CORE_RELEASED_0_2", "")
RELEASED_0_3 = os.environ.get("NACOS_CORE_RELEASED_0_3", "")
RELEASED_0_4 = os.environ.get("NACOS_CORE_RELEASED_0_4", "")
RELEASED_0_5 = os.environ.get("NACOS_CORE_RELEASED_0_5", "")
RELEASED_0_6 = os.environ.get("NACOS_CORE_RELEASED_0_6", "")
RELEASES = {
    "0.1.0": RELEASED,
    "0.2.0": RELEASED_0_2,
    "0.3.0": RELEASED_0_3,
    "0.4.0": RELEASED_0_4,
    "0.5.0": RELEASED_0_5,
    "0.6.0": RELEASED_0_6,
}
WRITES_BETWEEN_RESTARTS = 50
"""Number of acknowledged writes before the next member is replaced."""
WITHIN_S = 60.0


pytestmark = [
    pytest.mark.upgrade,
    pytest.mark.skipif(not os.path.exists(RELEASED_0_6), reason="needs the releases: make test-upgrade"),
    pytest.mark.timeout(900),
]
SLOW_MARKS = [*pytestmark, pytest.mark.slow]
"""For files that concern only older releases."""


def each_release(*names: str) -> pytest.MarkDecorator:
    """Run a test with the last release, and as a slow one with these."""
    older = [pytest.param(name, marks=pytest.mark.slow) for name in names]
    return pytest.mark.parametrize("release", [*older, list(RELEASES)[-1]])


@each_release("0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0")
def test_rolling_upgrade_and_downgrade_lose_no_acknowledged_write(
    cluster_of: Callable[..., ClusterProcess], release: str
) -> None:
    cluster, released = cluster_of(), RELEASES[release]
    for node in cluster.nodes:
        node.use(released)
    cluster.start()
    with Writers(cluster.nodes, count=2, is_calm=True) as writers:
        for interpreter in (sys.executable, released):
            for node in cluster.nodes:
                writers.wait_acknowledged(WRITES_BETWEEN_RESTARTS, WITHIN_S)
                restart(node, interpreter)
            writers.wait_acknowledged(WRITES_BETWEEN_RESTARTS, WITHIN_S)
    assert writers.complaints(cluster.wait_same(writers.data_ids, WITHIN_S)) == []
    for node in cluster.nodes:
        assert not [
            text
            for text in ("unknown command", "Traceback", "data of this member", "different data")
            if text in node.errors
        ]


def gauge(node: NodeProcess, name: str, token: str = "") -> float:
    headers = {"accessToken": token} if token else {}
    lines = call_http(node.port, "GET", "/nacos/actuator/prometheus", headers=headers).text.splitlines()
    return next(float(line.split()[-1]) for line in lines if line.startswith(f"nacos_core_{name}"))


def wait_for_version(nodes: Sequence[NodeProcess], version: int) -> None:
    def found() -> set[float]:
        return {gauge(node, "cluster_version") for node in nodes}

    wait_until(lambda: found() == {version}, WITHIN_S, lambda: str(found()))


def restart(node: NodeProcess, interpreter: str, program: str = "") -> None:
    node.end(within_s=WITHIN_S)
    node.use(interpreter, program)
    node.launch()
    wait_ready(node, WITHIN_S)


@pytest.mark.slow
def test_command_of_a_new_version_waits_for_all_members_and_ends_the_way_back(
    cluster_of: Callable[..., ClusterProcess], tmp_path: Path
) -> None:
    """The new members run a program in which creating a namespace needs 0.2.0, which has no explicit step."""
    program = (
        "import sys\n"
        "from nacos_core import cli\n"
        "from nacos_core.features.namespaces.commands import CreateNamespace\n"
        "CreateNamespace.min_version = 2\n"
        "sys.exit(cli.main(sys.argv[1:]))\n"
    )
    cluster = cluster_of()
    first, second, last = cluster.nodes
    first.use(sys.executable, program)
    second.use(sys.executable, program)
    last.use(RELEASED)
    cluster.start()

    def create() -> HttpAnswer:
        form = {"namespaceId": "dev", "namespaceName": "dev"}
        return call_http(first.port, "POST", "/nacos/v2/console/namespace", form=form)

    wait_for_version([first, second], 1)
    wait_until(lambda: gauge(first, "compared_index") > 0 or cluster.leader() is last, WITHIN_S, lambda: "no digests")
    last.end(within_s=WITHIN_S)
    assert f"upgrade and start {last.address}" in create().text
    folder_before = shutil.copytree(last.data, tmp_path / "before")

    last.use(sys.executable, program)
    last.launch()
    wait_for_version([first, second], VERSION)
    wait_ready(last, WITHIN_S)
    restart(last, RELEASED)
    wait_for_version([first, second], 1)
    assert f"upgrade and start {last.address}" in create().text

    restart(last, sys.executable, program)
    wait_for_version([first, second], VERSION)
    cluster.leader()
    assert create().status == 200
    wait_for_log(last, "no longer possible", WITHIN_S)
    last.end(within_s=WITHIN_S)
    last.use(RELEASED)
    last.launch()
    wait_for_log(last, "the state has version 3, this program reads 2", WITHIN_S)
    assert last.process.wait(WITHIN_S) != 0

    shutil.rmtree(last.data)
    shutil.move(folder_before, last.data)
    last.launch()
    wait_for_log(last, "upgrade", WITHIN_S)
    assert "unknown command" not in last.errors


def wait_for_data(port: int, written: dict[str, Any]) -> None:
    found: list[str] = []

    def is_same() -> bool:
        found[:] = differences(written, read(port))
        return not found

    wait_until(is_same, WITHIN_S, lambda: "\n".join(found))


@each_release("0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0")
def test_members_of_both_versions_share_all_kinds_of_data(
    cluster_of: Callable[..., ClusterProcess], release: str
) -> None:
    """Write through an upgraded member of a released cluster, restart all members in turn, and read it everywhere."""
    cluster, released = cluster_of("--auth", "on"), RELEASES[release]
    first, *others = cluster.nodes
    for node in cluster.nodes:
        node.environment = node.environment | {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    for node in others:
        node.use(released)
    cluster.start()
    login = {"username": "nacos", "password": ADMINISTRATOR_PASSWORD}
    path = "/nacos/v1/auth/login"
    wait_until(lambda: call_http(first.port, "POST", path, form=login).status == 200, WITHIN_S, lambda: "no login")
    write(first.port)
    written = read(others[0].port)
    for interpreter in (sys.executable, released):
        for node in cluster.nodes:
            restart(node, interpreter)
            cluster.leader()
            for member in cluster.nodes:
                wait_for_data(member.port, written)


@pytest.mark.slow
def test_released_member_does_not_report_the_load_of_clients(cluster_of: Callable[..., ClusterProcess]) -> None:
    cluster = cluster_of()
    old, new, other = cluster.nodes
    old.use(RELEASED)
    cluster.start()

    def get(port: int, path: str) -> Any:
        return call_http(port, "GET", f"/nacos/v3/console/ns/client/{path}").json["data"]

    def wait_listed(port: int, client_id: str) -> None:
        wait_until(lambda: client_id in str(get(port, "list")), WITHIN_S, lambda: "the client is not listed")

    def reporting() -> dict[str, bool]:
        return {each["nodeAddress"]: each["isReporting"] for each in get(new.port, "load")}

    with GrpcConnection(old.grpc_port) as at_old, GrpcConnection(new.grpc_port) as at_new:
        old_id, new_id = at_old.set_up(), at_new.set_up()
        wait_listed(new.port, old_id)
        logged = len(old.errors)
        expected = {old.address: False, new.address: True, other.address: True}
        wait_until(lambda: reporting() == expected, WITHIN_S, lambda: str(reporting()))
        wait_listed(old.port, new_id)
        assert "ERROR" not in old.errors[logged:].upper()
        assert "Traceback" not in old.errors
