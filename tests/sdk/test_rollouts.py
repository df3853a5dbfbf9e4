"""Rollouts to the official clients, in a cluster of three processes."""

import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

import test_go
import test_java
import test_node
import test_python
from harness import GROUP, Client, ClientKind, Listener, instance
from support.cluster_process import ClusterProcess, ask, wait_published, wait_ready, wait_until
from support.patience import PATIENCE_S

KEY = {"dataId": "app.properties", "groupName": GROUP}
REPORTED = {"java-2": "10.0.0.2", "java-3": "10.0.0.3"}
"""The other clients cannot choose their address, so they share those of this machine."""
WITH_ONE_SERVER = (test_node.TestNode.kind, test_python.TestPython3.kind)
KINDS = (test_java.V1, test_java.V2, test_java.V3, test_go.TestGo.kind, *WITH_ONE_SERVER)


@pytest.mark.sdk
@pytest.mark.slow
@pytest.mark.timeout(1800)  # the client programs may have to be built
def test_official_clients_are_judged(command_of: Callable[[ClientKind], list[str]], tmp_path: Path) -> None:
    """A good value outlives a leader that stays dead until the end of the rollout. Two bad ones are taken back."""
    clients: dict[str, Client] = {}

    def send(method: str, path: str, **more: str) -> Any:
        answer = ask(follower, method, f"/nacos/v3/console/cs/{path}", **KEY, **more)
        assert answer is not None
        return answer.json["data"]

    def wait_for(step: int = 99) -> dict:
        def has_arrived() -> bool:
            found[:] = send("GET", "rollout/list")
            return found[0]["state"] != "running" or found[0]["step"] >= step or bool(time.sleep(0.2))

        found: list[dict] = []
        wait_until(has_arrived, 3 * PATIENCE_S, lambda: str(found))
        return found[0]

    def wait_until_all_have(content: str, since: float) -> None:
        def are_current() -> bool:
            behind = [each["isBehind"] for each in send("GET", "config/delivery")["clients"]]
            return behind == [False] * len(clients) or bool(time.sleep(0.2))

        for client in clients.values():
            Listener(client, KEY["dataId"], GROUP).wait_for(content, since, time.monotonic() - since + PATIENCE_S)
        wait_until(are_current, PATIENCE_S, lambda: str(send("GET", "config/delivery")))

    with ClusterProcess(tmp_path / "nodes") as cluster:
        cluster.start()
        leader, follower = cluster.leader(), cluster.followers()[0]
        try:
            for kind in KINDS:
                program, *arguments = command_of(kind)
                options = (
                    [f"-Dcom.alibaba.nacos.client.local.ip={REPORTED[kind.name]}"] if kind.name in REPORTED else []
                )
                servers = follower.address if kind in WITH_ONE_SERVER else cluster.members
                clients[kind.name] = Client(kind, [program, *options, *arguments], servers, tmp_path / kind.name)
            for number, client in enumerate(clients.values()):
                assert client.wait_ready().register("orders", instance(80, ip=f"172.16.0.{number}"))
                client.listen(KEY["dataId"])
            began = time.monotonic()
            wait_published(follower, KEY["dataId"], "old")
            wait_until_all_have("old", began)

            send("POST", "rollout", content="good", steps="25", pauseSeconds="5")
            assert wait_for(step=1)["state"] == "running"
            leader.kill()
            ended = wait_for()
            assert (ended["state"], ended["reason"]) == ("finished", "all steps have passed")
            wait_until_all_have("good", began)
            leader.launch()
            wait_ready(leader)

            def deregister() -> None:
                clients["java-3"].deregister("orders", instance(80, ip="172.16.0.2"))

            for fail, trouble in (
                (deregister, "lost healthy instances (10.0.0.3)"),
                (lambda: clients.pop("node").kill(), "disconnected (127.0.0.1)"),
            ):
                began = time.monotonic()
                send("POST", "rollout", content="bad", steps="100", pauseSeconds="30")
                wait_until_all_have("bad", began)
                fail()
                ended = wait_for()
                assert (ended["state"], trouble in ended["reason"]) == ("taken-back", True), ended
                wait_until_all_have("good", began)
        finally:
            for client in clients.values():
                client.close()
