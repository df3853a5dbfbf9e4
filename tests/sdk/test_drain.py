"""Official clients acknowledge a drain, and a drained provider stays offline while it moves to another member."""

from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

import pytest

import test_java
import test_python
from harness import GROUP, Client, ClientKind, instance, ports
from scenarios import wait_until
from support.cluster_process import ClusterProcess
from support.commands import Commands
from support.patience import PATIENCE_S
from support.wire.client import call_http
from test_cluster import CONSISTENCY

CALLERS = (test_java.V2, test_java.V3, test_python.TestPython3.kind)


@pytest.mark.sdk
@pytest.mark.slow
@pytest.mark.timeout(1800)  # the client programs may have to be built
def test_callers_on_all_members_acknowledge(command_of: Callable[[ClientKind], list[str]], tmp_path: Path) -> None:
    with ClusterProcess(tmp_path / "nodes") as cluster, ExitStack() as stack:

        def start(kind: ClientKind, servers: str, name: str) -> Client:
            client = Client(kind, command_of(kind), servers, tmp_path / name)
            stack.callback(client.close)
            return client.wait_ready()

        def list_owners() -> list[str]:
            answer = call_http(cluster.nodes[1].port, "GET", CONSISTENCY, {"serviceName": "orders", "groupName": GROUP})
            shown = [each for each in answer.json["data"]["publishers"] if not each["hidden"]]
            return [f"{each['publisher']}@{each['nodeId']}" for each in shown]

        def list_ports() -> list[list[int]]:
            return [ports(caller.instances("orders")) for caller in callers]

        cluster.start()
        provider = start(test_java.V3, ",".join(node.address for node in cluster.nodes), "provider")
        provider.batch_register("orders", [drained := instance(7001), instance(7002)])
        callers = [start(kind, node.address, kind.name) for kind, node in zip(CALLERS, cluster.nodes, strict=True)]
        for caller in callers:
            caller.subscribe("orders")
        wait_until(lambda: list_ports() == [[7001, 7002]] * 3, PATIENCE_S, "all callers have both instances")
        commands = Commands(f"http://{cluster.nodes[1].address}", "--group", GROUP)
        assert "acknowledged it: 3" in commands.ok(
            "naming", "drain", "orders", f"{drained['ip']}:7001", "--wait-for-caches", "0"
        )
        assert list_ports() == [[7002]] * 3

        before = list_owners()
        for node in cluster.nodes:
            call_http(node.port, "POST", "/nacos/v3/admin/core/loader/reloadCurrent", form={"count": "0"})
        wait_until(lambda: list_owners() != before, PATIENCE_S, "the provider has moved")
        assert "7001" not in commands.ok("naming", "list", "orders", "--healthy")
