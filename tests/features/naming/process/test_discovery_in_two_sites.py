"""Two sites of real processes: nearest first for every kind of client, and the loss of the primary site."""

from pathlib import Path
from typing import TYPE_CHECKING

import dns.message
import dns.query
import pytest

import nacos_core
from support.cluster_process import ClusterProcess, wait_ready, wait_until
from support.commands import Commands
from support.discovery_clients import SERVICE, Consumer, Provider, listed
from support.patience import PATIENCE_S
from support.ports import free_ports
from support.wire.client import call_http

if TYPE_CHECKING:
    from support.node_process import NodeProcess

IN_A, IN_B = "10.0.0.1", "10.0.0.2"
NEAREST = "/nacos/v3/admin/ns/nearest"


def wait_told(consumer: Consumer, *ips: str) -> None:
    wait_until(lambda: consumer.told[-1] == ips, PATIENCE_S, lambda: str(consumer.told))


def list_in_all_ways(node: NodeProcess, dns_port: int) -> set[tuple[str, ...]]:
    query = {"serviceName": SERVICE}
    of_v2 = call_http(node.port, "GET", "/nacos/v2/ns/instance/list", query).json["data"]["hosts"]
    of_v3 = call_http(node.port, "GET", "/nacos/v3/client/ns/instance/list", query).json["data"]
    question = dns.message.make_query(f"{SERVICE}.DEFAULT_GROUP.public.nacos.", "A")
    of_dns = [each.address for each in dns.query.udp(question, node.host, PATIENCE_S, dns_port).answer[0]]
    return {tuple(sorted(ips)) for ips in (listed(node), of_dns, *([it["ip"] for it in of] for of in (of_v2, of_v3)))}


@pytest.mark.thorough
def test_promoted_standby_keeps_a_version_stopped(tmp_path: Path) -> None:
    with ClusterProcess(tmp_path, count=1) as cluster:
        (a,) = cluster.nodes
        a.arguments += ["--site", "a"]
        cluster.start()
        b = cluster.make_node(*free_ports(1), "--site", "b", "--standby", "--join", a.address)
        cluster.nodes.append(b)
        b.launch()
        wait_ready(b)
        commands = Commands(f"http://{b.address}")
        commands.ok("naming", "share", SERVICE, "0", "version=2")
        a.kill()
        commands.ok("cluster", "promote", "b", "--force", "--yes")
        with nacos_core.connect(b.address) as client:
            client.naming.register(SERVICE, IN_A, 80, metadata={"version": "2"})
            client.naming.register(SERVICE, IN_B, 80)
            assert listed(b) == [IN_B]


@pytest.mark.thorough
def test_standby_lists_its_own_instances_first_and_those_of_a_lost_site_last(tmp_path: Path) -> None:
    with ClusterProcess(tmp_path, count=1) as cluster:
        (a,) = cluster.nodes
        a.arguments += ["--site", "a"]
        cluster.start()
        port, dns_port = free_ports(2)
        b = cluster.make_node(port, "--site", "b", "--standby", "--join", a.address, "--dns-port", str(dns_port))
        cluster.nodes.append(b)
        b.launch()
        wait_ready(b)
        commands = Commands(f"http://{b.address}")
        with Provider(IN_A, [a]), Consumer(b) as consumer:
            with Provider(IN_B, [b]):
                wait_told(consumer, IN_A, IN_B)
                assert commands.ok("naming", "nearest", "--min", "1").split()[3:] == ["*", "*", "1"]
                wait_told(consumer, IN_B)
                assert list_in_all_ways(b, dns_port) == {(IN_B,)}
                rows = [line.split() for line in commands.ok("naming", "list", SERVICE).splitlines()]
                assert [row[4] for row in rows] == ["SITE", "a", "b"]
                targets = call_http(b.port, "GET", "/nacos/prometheus").json
                assert sorted(each["labels"]["__meta_site"] for each in targets) == ["a", "b"]
                assert "is ephemeral" in commands.refused("naming", "deregister", SERVICE, f"{IN_A}:80")

                with nacos_core.connect(a.address) as in_a, nacos_core.connect(b.address) as in_b:
                    in_a.naming.register("divided", IN_A, 80, cluster="BJ")
                    in_b.naming.register("divided", IN_B, 80, cluster="SH")
                    wait_until(
                        lambda: "lacks a cluster of divided." in commands.run("naming", "nearest").err,
                        PATIENCE_S,
                        lambda: "no warning",
                    )

                assert commands.ok("naming", "nearest", SERVICE, "--min", "3").split()[-1] == "3"
                assert commands.ok("naming", "nearest", SERVICE, "--unset").split()[3:] == ["*", "*", "1"]
                assert "omit --group" in commands.refused("naming", "nearest", "--group", "G", "--off", code=2)
                assert "from 0 to 10000" in commands.refused("naming", "nearest", SERVICE, "--min", "10001")
                assert call_http(b.port, "PUT", NEAREST, {"groupName": "G", "minimum": "1"}).status == 400
                assert commands.ok("naming", "nearest", SERVICE, "--off").split()[-1] == "off"
                wait_told(consumer, IN_A, IN_B)
                a.kill()
                wait_told(consumer, IN_B)
            wait_told(consumer, IN_A)
            assert commands.ok("naming", "list", SERVICE).split()[-3:] == ["a", "-", "unreachable"]
            commands.ok("naming", "deregister", SERVICE, f"{IN_A}:80")
            wait_told(consumer)
            history = commands.run("naming", "history", SERVICE)
            assert "operator" in history.out
            assert a.address in history.out + history.err
