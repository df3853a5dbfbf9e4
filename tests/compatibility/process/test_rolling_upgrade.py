"""Rolling upgrade of a cluster from the last release, and back, while clients write.

NACOS_CORE_RELEASED is the path of an interpreter with that release. `make test-upgrade` installs it.
"""

import os
import sys
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

import pytest

from released.content import differences, read, write
from support.accounts import ADMINISTRATOR_PASSWORD
from support.cluster_process import ClusterProcess, wait_ready, wait_until
from support.cluster_writers import Writers
from support.wire.client import call_http

if TYPE_CHECKING:
    from support.node_process import NodeProcess

RELEASED = os.environ.get("NACOS_CORE_RELEASED", "")
WRITES_BETWEEN_RESTARTS = 50
"""Number of acknowledged writes before the next member is replaced."""
WITHIN_S = 60.0


pytestmark = [
    pytest.mark.upgrade,
    pytest.mark.skipif(not os.path.exists(RELEASED), reason="needs the last release: make test-upgrade"),
    pytest.mark.timeout(900),
]


def test_rolling_upgrade_and_downgrade_lose_no_acknowledged_write(cluster_of: Callable[..., ClusterProcess]) -> None:
    cluster = cluster_of()
    for node in cluster.nodes:
        node.use(RELEASED)
    cluster.start()
    with Writers(cluster.nodes, count=2, is_calm=True) as writers:
        for interpreter in (sys.executable, RELEASED):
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


def wait_for_data(port: int, written: dict[str, Any]) -> None:
    found: list[str] = []

    def is_same() -> bool:
        found[:] = differences(written, read(port))
        return not found

    wait_until(is_same, WITHIN_S, lambda: "\n".join(found))


def test_members_of_both_versions_share_all_kinds_of_data(cluster_of: Callable[..., ClusterProcess]) -> None:
    """Write through an upgraded member of a released cluster, restart all members in turn, and read it everywhere."""
    cluster = cluster_of("--auth", "on")
    first, *others = cluster.nodes
    for node in cluster.nodes:
        node.environment = node.environment | {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    for node in others:
        node.use(RELEASED)
    cluster.start()
    login = {"username": "nacos", "password": ADMINISTRATOR_PASSWORD}
    path = "/nacos/v1/auth/login"
    wait_until(lambda: call_http(first.port, "POST", path, form=login).status == 200, WITHIN_S, lambda: "no login")
    write(first.port)
    written = read(others[0].port)
    for interpreter in (sys.executable, RELEASED):
        for node in cluster.nodes:
            restart(node, interpreter)
            cluster.leader()
            for member in cluster.nodes:
                wait_for_data(member.port, written)
