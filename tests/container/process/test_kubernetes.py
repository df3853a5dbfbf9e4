"""Pods of the Helm chart: they find each other, return with other addresses, and join and leave with the scale."""

import signal
import threading
from pathlib import Path
from typing import Any

import pytest

import nacos_core
from support.cluster_process import ask, is_ready, wait_published
from support.cluster_writers import Writers
from support.network_namespaces import require_namespaces
from support.patience import PATIENCE_S
from support.pods import Pods

SERVICE = "orders"
INSTANCES = {"10.0.0.1", "10.0.0.2"}


class Watch(threading.Thread):
    """Reads the instances from every ready pod all the time, and notes missing ones."""

    def __init__(self, pods: Pods) -> None:
        super().__init__(daemon=True)
        self.losses: list[str] = []
        self._pods = pods
        self._end = threading.Event()

    def run(self) -> None:
        while not self._end.wait(0.2):
            for node in self._pods.running:
                found = listed(node) if is_ready(node) else None
                if found is not None and found != INSTANCES:
                    self.losses.append(f"{node.folder.name}: {found}")

    def finish(self) -> None:
        self._end.set()
        self.join()


def listed(node: Any) -> set[str] | None:
    answer = ask(node, "GET", "/nacos/v1/ns/instance/list", serviceName=SERVICE)
    return {each["ip"] for each in answer.json["hosts"]} if answer is not None and answer.status == 200 else None


@pytest.mark.slow
def test_scaling_and_restarts_lose_no_write_and_no_instance(tmp_path: Path) -> None:
    require_namespaces()
    with Pods(tmp_path, count=5) as pods:
        pods.scale(1)
        servers = ",".join(f"http://{node.address}" for node in pods.nodes)
        with (
            nacos_core.connect(servers) as one,
            nacos_core.connect(servers) as other,
            Writers(pods.nodes, 1) as writers,
        ):
            for client, ip in zip((one, other), sorted(INSTANCES), strict=True):
                client.naming.register(SERVICE, ip, 8080)
            watch = Watch(pods)
            watch.start()
            writers.wait_acknowledged(20)
            pods.scale(3)
            members = pods.wait_members()
            leader = pods.leader()
            leader.process.send_signal(signal.SIGUSR1)  # the beginning of preStop
            pods.leader(but_not=[leader])
            for number in range(3):
                pods.restart(number)
                writers.wait_acknowledged(20)
            assert pods.wait_members() == members, "pods with new addresses are the same members"
            pods.scale(5)
            pods.wait_members()
            writers.wait_acknowledged(20)
            pods.scale(3)
            assert pods.wait_members() == members
            writers.wait_acknowledged(20)
            pods.scale(4)  # the pod returns with its old volume
            assert len(pods.wait_members()) == 4
            pods.restart(0, loses_volume=True)
            assert pods.wait_members()["nacos-0"] != members["nacos-0"], "it joins as a new member"
            writers.wait_acknowledged(20)
            watch.finish()
        assert watch.losses == []
        held = pods.wait_same(writers.data_ids)
        assert writers.complaints(held) == []


@pytest.mark.slow
def test_scale_down_removes_a_surplus_pod_that_is_down(tmp_path: Path) -> None:
    require_namespaces()
    with Pods(tmp_path, count=3) as pods:
        pods.scale(3)
        before = pods.wait_members()
        pods.nodes[2].kill()
        pods.replicas = 2  # nothing is left to stop of the third pod
        pods.scale(1)
        assert pods.wait_members().keys() == {"nacos-0"}
        wait_published(pods.nodes[0], "after", "x")

        pods.scale(2)
        pods.replicas = 3
        pods._launch(2)
        assert pods.nodes[2].process.wait(PATIENCE_S) == 0, "it learns of its removal, and Kubernetes restarts it"
        pods.nodes[2].stop()
        pods._launch(2)
        assert pods.wait_members()["nacos-2"] != before["nacos-2"]
