"""`nacos-core naming drain` in a cluster of three processes."""

from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from support.cluster_process import ClusterProcess
from support.commands import Commands
from support.discovery_clients import KEY, SERVICE, Consumer, listed, register
from support.guide_hook import finish_hook, start_hook
from support.patience import wait_until
from support.tools import need
from support.wire.client import GrpcConnection

DRAIN = ("naming", "drain", SERVICE, "10.0.0.1:80")
BOTH = ["10.0.0.1", "10.0.0.2"]


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[ClusterProcess]:
    """Start a cluster with two instances, whose client is connected to the first member."""
    with ClusterProcess(tmp_path) as cluster:
        cluster.start()
        with GrpcConnection(cluster.nodes[0].grpc_port) as provider:
            provider.set_up()
            register(provider, *BOTH)
            wait_until(lambda: all(listed(node) == BOTH for node in cluster.nodes))
            yield cluster


def test_any_member_drains_and_undoes_even_without_a_leader(cluster: ClusterProcess) -> None:
    owner, second, third = cluster.nodes
    commands = Commands(f"http://{second.address}")
    with ExitStack() as stack:
        consumers = [stack.enter_context(Consumer(node)) for node in cluster.nodes]
        assert "10.0.0.1:80 is offline; subscribers that acknowledged it: 3" in commands.ok(*DRAIN)
        assert [listed(node) for node in cluster.nodes] == [["10.0.0.2"]] * 3
        assert "is offline" in commands.ok("naming", "drain", "10.0.0.1:80", "--wait-for-caches", "0s")
    assert [each.told[-1] for each in consumers] == [("10.0.0.2",)] * 3
    assert Commands(f"http://{third.address}").ok(*DRAIN, "--undo") == "10.0.0.1:80 is online\n"
    assert [listed(node) for node in cluster.nodes] == [BOTH] * 3
    assert "10.0.0.9:80 is not registered" in commands.refused("naming", "drain", SERVICE, "10.0.0.9:80")
    second.end(), third.end()
    Commands(f"http://{owner.address}", "--timeout", "0.1").refused(*DRAIN, code=4)
    assert listed(owner) == ["10.0.0.2"]


@pytest.mark.thorough
def test_silent_subscribers_and_members_are_named(cluster: ClusterProcess) -> None:
    owner, second, third = cluster.nodes
    with GrpcConnection(second.grpc_port) as silent:
        silent.set_up(labels={"AppName": "gateway"})
        silent.acknowledges = False
        silent.call("SubscribeServiceRequest", {**KEY, "subscribe": True, "clusters": ""})
        third.end()
        printed = Commands(f"http://{owner.address}", "--timeout", "2").run(*DRAIN)
    assert printed.code == 4
    assert printed.out.splitlines()[1].split()[1:] == ["gateway", "test", second.address, "connected"]
    assert f"member {third.address} does not answer" in printed.err


@pytest.mark.external
def test_hook_of_the_guide_survives_the_restart_of_its_member(cluster: ClusterProcess) -> None:
    need("curl")
    owner, asked, _ = cluster.nodes
    hook = start_hook(asked.address, "10.0.0.1", 80, cache_seconds=8)
    wait_until(lambda: listed(owner) == ["10.0.0.2"])
    asked.stop()
    assert hook.poll() is None
    asked.start()
    assert finish_hook(hook)["problems"] == []
