"""Changed and wrong cluster secrets, in simulated time."""

from datetime import timedelta

import pytest
import trio

from nacos_core.consensus.membership.settings import cluster_settings
from nacos_core.consensus.peers import mismatches
from nacos_core.consensus.peers.addresses import PeerAddress
from nacos_core.errors import HandshakeRefused, SettingsError
from nacos_core.settings import load
from simulation.nodes.machine import SECRET as OLD
from simulation.nodes.network import SimulatedNetwork
from support.distro_nodes import NAMES, play
from support.peers import PeerNode

NEW = b"the new secret of this cluster"
BOTH = {"cluster_secret": NEW, "old_cluster_secret": OLD}
ONLY_NEW = {"cluster_secret": NEW, "old_cluster_secret": None}
IPS = ["10.0.0.1", "10.0.0.2", "10.0.0.3"]


async def register(nodes, *names):
    for name in names:
        await nodes[name].naming.register("orders", f"10.0.0.{name[1]}", 80)
    await trio.sleep(0.5)


def relaunch(nodes, name, settings):
    nodes.kill(name)
    nodes.machines[name].settings |= settings
    nodes.machines[name].start()


async def restart(nodes, name, settings):
    nodes.kill(name)
    nodes.machines[name].settings |= settings
    await nodes.start(name)
    await register(nodes, name)


def list_kinds(nodes, name):
    return [each.kind for each in nodes[name].standing.troubles() if not each.origin]


async def assert_one_cluster(nodes):
    """With different keys of digests, comparisons would fail and drop instances."""
    await trio.sleep(6)
    for name in nodes.machines:
        assert nodes.listed(name) == [f"10.0.0.{each[1]}" for each in nodes.machines]
        owners = nodes[name]._distro.consistency().owners
        assert {each.is_verified for each in owners if not each.is_own and not each.gone} == {True}
        assert "secret_differs" not in list_kinds(nodes, name)
    responsible = {tuple(nodes[name]._hub.distro.responsible("10.1.1.1", port) for port in range(20)) for name in NAMES}
    assert len(responsible) == 1


@pytest.mark.thorough
def test_both_sites_change_the_secret_twice_and_take_an_empty_member():
    async def story(nodes):
        await nodes.add_standby("n4")
        await register(nodes, *nodes.machines)
        for settings in (BOTH, {"cluster_secret": NEW * 2, "old_cluster_secret": NEW}, {"old_cluster_secret": None}):
            for name in ("n1", "n4", "n2", "n3"):
                await restart(nodes, name, settings)
                await assert_one_cluster(nodes)
        nodes.kill("n3")
        nodes.replace("n3")
        nodes.machines["n3"].settings = {"cluster_secret": NEW * 2}
        await trio.sleep(15)
        await register(nodes, "n3")
        await assert_one_cluster(nodes)

    play(story, {"site": "a"})


def test_member_that_has_served_alone_changes_its_digests():
    async def story(nodes):
        await register(nodes, *NAMES)
        nodes.isolate("n1")
        relaunch(nodes, "n1", BOTH | {"distro_load_timeout_ms": 1000})
        await trio.sleep(12)
        await register(nodes, "n1")
        await nodes["n1"].naming.register("gone", "10.0.0.9", 80)
        await nodes["n1"].naming.deregister("gone", "10.0.0.9", 80)
        nodes.heal()
        await trio.sleep(5)
        await assert_one_cluster(nodes)

    play(story)


@pytest.mark.thorough
def test_overlap_warns_ends_and_can_be_extended():
    async def story(nodes):
        await register(nodes, *NAMES)
        await restart(nodes, "n1", BOTH | {"cluster_secret_overlap": timedelta(seconds=20)})
        assert "old_secret_ends" not in list_kinds(nodes, "n1")
        await trio.sleep(10)
        await restart(nodes, "n1", {})  # this does not begin the time again
        assert "old_secret_ends" in list_kinds(nodes, "n1")
        await trio.sleep(12)
        assert all("secret_differs" in list_kinds(nodes, name) for name in NAMES)
        await restart(nodes, "n1", {"cluster_secret_overlap": timedelta(hours=1)})
        await assert_one_cluster(nodes)

    play(story)


@pytest.mark.thorough
def test_members_with_another_secret_name_it_and_keep_all_instances():
    async def story(nodes):
        await register(nodes, *NAMES)
        relaunch(nodes, "n1", ONLY_NEW)
        await trio.sleep(40)
        assert "the cluster secret differs from that of n2:8848" in nodes["n1"].standing.why_not_ready()
        assert list_kinds(nodes, "n2") == ["secret_differs", "no_spare"]
        assert nodes.listed("n2") == IPS
        relaunch(nodes, "n2", ONLY_NEW)
        await trio.sleep(70)
        assert [nodes.listed(name) for name in NAMES] == [IPS] * 3
        await restart(nodes, "n3", ONLY_NEW)
        await register(nodes, "n1", "n2")
        await assert_one_cluster(nodes)

    play(story)


@pytest.mark.thorough
def test_node_at_the_address_of_a_member_keeps_instances_for_a_limited_time(monkeypatch):
    monkeypatch.setattr(mismatches, "MISMATCH_HOLD_SECONDS", 30.0)

    async def story(nodes):
        await register(nodes, *NAMES)
        for _ in range(4):  # pauses do not begin the time again
            assert nodes.listed("n2") == IPS
            nodes.kill("n1")
            await trio.sleep(3)
            relaunch(nodes, "n1", ONLY_NEW)
            await trio.sleep(15)
        assert nodes.listed("n2") == IPS[1:]

    play(story)


def test_caller_without_the_secret_has_no_effect():
    async def story(nodes):
        await register(nodes, *NAMES)
        nodes.kill("n1")
        stranger = PeerNode(SimulatedNetwork(nodes.wiring, "10.9.9.9"), "n1", secret=NEW)
        for _ in range(20):
            with pytest.raises(HandshakeRefused, match="secret differs"):
                await stranger.peers.call(PeerAddress("n2", 9849), None)
            await trio.sleep(1)
        assert (nodes.listed("n2"), "secret_differs" in list_kinds(nodes, "n2")) == (IPS[1:], False)

    play(story)


def test_restart_of_all_after_a_leak_keeps_instances_and_nothing_of_the_old_secret():
    async def story(nodes):
        for name in NAMES:
            await restart(nodes, name, BOTH)
        key = nodes["n1"]._cluster.secrets.digest_key
        for name in NAMES:
            relaunch(nodes, name, ONLY_NEW | {"cluster_secret": NEW * 2})
        await trio.sleep(3)
        assert [nodes.listed(name) for name in NAMES] == [IPS] * 3
        await register(nodes, *NAMES)
        await assert_one_cluster(nodes)
        assert nodes["n1"]._cluster.secrets.digest_key != key

    play(story)


@pytest.mark.parametrize("environment", [{}, {"NACOS_CORE_CLUSTER_SECRET": OLD.decode()}])
def test_old_secret_without_a_new_one_is_refused(tmp_path, environment):
    (tmp_path / "old").write_bytes(OLD)
    flags = {"cluster": "127.0.0.1:8848,127.0.0.2:8848", "old_cluster_secret_file": str(tmp_path / "old")}
    with pytest.raises(SettingsError, match="needs a different new one"):
        cluster_settings(load(flags, environment), may_span_machines=True)
