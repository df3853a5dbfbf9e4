"""A planned change and a leak of the cluster secret, with real processes, TLS and the commands."""

import os

import pytest
import trio

from nacos_core.consensus.peers.addresses import PeerAddress
from nacos_core.consensus.peers.dialler import run_handshake
from nacos_core.consensus.peers.encryption import EncryptedNetwork
from nacos_core.consensus.peers.handshake import NONCE_BYTES, Handshake, Identity
from nacos_core.consensus.peers.network import TcpNetwork
from nacos_core.consensus.peers.secrets import Secrets
from nacos_core.errors import HandshakeRefused
from nacos_core.replication.versions import VERSION
from support.cluster_process import ClusterProcess, ask, wait_published, wait_ready
from support.commands import Commands
from support.discovery_clients import HttpProvider, Provider, Reader, listed
from support.patience import wait_until

OLD, NEW = "the old secret of the cluster", "the new secret of the cluster"
RELEASED = os.environ.get("NACOS_CORE_RELEASED", "")
IPS = ("10.0.0.1", "10.0.0.2")


def give(node, secret, old=""):
    node.environment |= {"NACOS_CORE_CLUSTER_SECRET": secret, "NACOS_CORE_OLD_CLUSTER_SECRET": old}


def restart(node, *secrets):
    node.stop()
    give(node, *secrets)
    node.launch()
    wait_ready(node)


def commands(node):
    return Commands(f"http://{node.address}")


def accepts(node, secret):
    async def connect():
        network = EncryptedNetwork(TcpNetwork(), Secrets(secret.encode()), is_required="required" in node.arguments)
        connection = await network.dial(PeerAddress(node.host, node.port + 1001))
        own, nonce = Identity("guest", "", version=VERSION), os.urandom(NONCE_BYTES)
        async with connection.stream:
            await run_handshake(
                connection,
                Handshake(identity=own, secret=secret.encode(), nonce=nonce, is_dialling=True, is_local=True),
            )

    try:
        trio.run(connect)
    except HandshakeRefused:
        return False
    return True


def make_cluster(folder, tls="required"):
    cluster = ClusterProcess(folder, "--cluster-tls", tls)
    for node in cluster.nodes:
        give(node, OLD)
    return cluster


@pytest.mark.thorough
def test_planned_change_loses_no_instance(tmp_path):
    with make_cluster(tmp_path) as cluster:
        cluster.start()
        first, second, third = nodes = cluster.nodes
        with Provider(IPS[0], nodes), HttpProvider(IPS[1], nodes):
            wait_until(lambda: all(listed(each) == list(IPS) for each in nodes))
            for node, witness in ((first, third), (second, first), (third, second)):
                if node is not first:
                    assert node.address in commands(first).refused("cluster", "secret", "retire")
                    status = commands(node).run("cluster", "secret", "status")
                    assert (status.code, node.address in status.out.splitlines()[-1]) == (1, True)
                    assert "with the new one, then run" in commands(first).run("doctor", "--security").out
                with Reader(witness) as reader:
                    restart(node, NEW, OLD)
                    wait_published(node, "a", node.address)
                assert {*reader.seen, tuple(listed(node))} == {IPS}
            assert all(accepts(each, OLD) for each in nodes)
            assert "the old secret is still accepted" in commands(first).run("doctor", "--security").out
            assert "Retired" in commands(first).ok("cluster", "secret", "retire")
            assert "no member accepts an old one" in commands(first).run("doctor", "--security").out
            assert [(accepts(each, OLD), accepts(each, NEW), listed(each)) for each in nodes] == [
                (False, True, list(IPS))
            ] * 3
    for node in nodes:
        audit = (node.data / "audit.jsonl").read_text()
        assert (audit.count('"accepted until'), audit.count('"retired;')) == (1, 1)
        assert "secret of the cluster" not in audit + node.errors + (node.data / "secret-change.json").read_text()
        assert "Traceback" not in node.errors


@pytest.mark.parametrize("tls", ["required", pytest.param("optional", marks=pytest.mark.thorough)])
def test_leaked_secret_fails_on_open_connections_and_after_restarts(tmp_path, tls):
    with make_cluster(tmp_path, tls) as cluster:
        first, second, late = cluster.nodes
        give(first, NEW, OLD)
        give(second, NEW, OLD)
        cluster.start()
        assert first.address in commands(late).refused("cluster", "secret", "retire", "--force")
        assert commands(first).ok("cluster", "secret", "retire", "--force").rstrip().endswith(late.address)
        wait_until(lambda: f"secret differs from that of {first.address}" in ask(late, "GET", "/health").text)
        assert "cluster secret differs" in commands(late).run("doctor").out
        restart(late, NEW, OLD)  # it learns of the end from the others
        for node in cluster.nodes:
            assert not accepts(node, OLD)
            node.kill()
        cluster.start()
        assert [(accepts(each, OLD), accepts(each, NEW)) for each in cluster.nodes] == [(False, True)] * 3
        wait_published(late, "a", "1")


@pytest.mark.upgrade
@pytest.mark.skipif(not os.path.exists(RELEASED), reason="needs the last release: make test-upgrade")
def test_released_member_works_beside_members_with_two_secrets(tmp_path):
    with make_cluster(tmp_path) as cluster:
        released, _, changed = cluster.nodes
        released.use(RELEASED)
        give(changed, NEW, OLD)
        cluster.start()

        def list_digests(node):
            owners = ask(node, "GET", "/nacos/v3/admin/core/distro/consistency").json["data"]["holders"]
            return {each["digest"] for each in owners if each["records"]}

        with Provider(IPS[0], [released]), Provider(IPS[1], [changed]):
            wait_until(lambda: all(listed(each) == list(IPS) for each in cluster.nodes))
            assert list_digests(released) == list_digests(changed) != set()
        wait_published(released, "a", "1")
        assert released.address in commands(changed).refused("cluster", "secret", "retire")
