"""The history of a new cluster is whole, and shows how a shared address returns after a deregistration."""

import json

from support import stopped
from support.commands import Commands
from support.discovery_clients import INSTANCE
from support.node_thread import NodeThread
from support.wire.client import call_http

FIELDS = {"serviceName": "orders", "ip": "10.0.0.1", "port": 80}


def test_history_warns_only_after_a_loss(tmp_path):
    with NodeThread(tmp_path) as node:
        assert call_http(node.port, "POST", INSTANCE, FIELDS).text == "ok"
        assert Commands(node.url).run("naming", "history", "orders").err == ""
        node.stop()
        node.start()
        assert Commands(node.url).run("naming", "history", "orders").err == ""
        node.stop()
        next(tmp_path.rglob("instance-history.log")).unlink()
        node.start()
        assert "may be missing" in Commands(node.url).run("naming", "history", "orders").err


def test_history_of_a_new_cluster_is_whole():
    with stopped.cluster() as cluster:
        assert "may be missing" not in Commands(cluster.addresses[0]).run("naming", "history", "orders").err


def test_full_heartbeat_returns_a_deregistered_address_at_once():
    with stopped.cluster() as cluster:
        ports = [int(each.rpartition(":")[2]) for each in cluster.addresses]
        beat = {"serviceName": "orders", "beat": json.dumps(FIELDS | {"metadata": {"worker": "2"}})}

        def list_metadata():
            cluster.advance(seconds=1)
            lists = [json.loads(call_http(each, "GET", f"{INSTANCE}/list", FIELDS).text) for each in ports]
            return [host["metadata"] for each in lists for host in each["hosts"]]

        assert call_http(ports[0], "POST", INSTANCE, FIELDS).text == "ok"
        for number, port in enumerate(ports):
            assert call_http(ports[number - 1], "DELETE", INSTANCE, FIELDS).text == "ok"
            assert list_metadata() == []
            assert call_http(port, "PUT", f"{INSTANCE}/beat", beat).status == 200
            assert list_metadata() == [{"worker": "2"}] * 3
