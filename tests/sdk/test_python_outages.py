"""After outages, `status` names exactly the official Python clients whose callbacks are missing."""

import json
import time
from contextlib import ExitStack

import pytest

import test_python
from harness import GROUP, Client
from support.cluster_process import ClusterProcess, wait_published, wait_ready, wait_until
from support.forks import run_command
from support.node_process import clean_environment
from support.patience import PATIENCE_S

KIND = test_python.kind_of(3)
NAMES = [f"listener-{number}" for number in range(12)]
FILE = "outages.properties"
PROMISED_S = 10
OUTAGE_S = 14
"""The clients also fail a health check meanwhile, so that they connect twice afterwards."""


def kill_all(cluster):
    for node in cluster.nodes:
        node.kill()
    time.sleep(OUTAGE_S)
    cluster.start()


def restart_each(cluster):
    for node in cluster.nodes:
        node.stop()
        node.launch()
        wait_ready(node)


def find_deaf(cluster, clients, content):
    """Publish, and return the clients whose callback has not got that within the promised time."""
    wait_published(cluster.nodes[0], FILE, content)
    time.sleep(PROMISED_S)
    return {name for name in NAMES if content not in [each["content"] for each in clients[name].events("config", 0)]}


def find_named(cluster):
    """Return the causes of stale configurations by application."""
    done = run_command(
        ["status", "--json"], cluster.folder, clean_environment() | {"NACOS_CORE_SERVER": cluster.members}
    )
    rows = json.loads(done.stdout)["staleClients"]
    return {each["application"]: each["cause"] for each in rows if each["kind"] == "config"}


@pytest.mark.sdk
@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize("members_count", [1, 3])
def test_status_names_the_clients_whose_callback_is_missing(members_count, command_of, tmp_path):
    command = command_of(KIND)
    with ClusterProcess(tmp_path, count=members_count) as cluster, ExitStack() as stack:
        cluster.start()
        wait_published(cluster.nodes[0], FILE, "first")
        clients = {}
        for name in (*NAMES, "reader"):
            clients[name] = Client(KIND, command, cluster.members, tmp_path / name, {"CLIENT_APPLICATION": name})
            stack.callback(clients[name].kill)
            clients[name].wait_ready()
            assert clients[name].call("listen" if name in NAMES else "get", data_id=FILE, group=GROUP)
        assert find_deaf(cluster, clients, "second") == set()
        assert find_named(cluster) == {}
        assert clients[NAMES[0]].call("cancel_listening"), "the others cancel only by chance"
        for number, outage in enumerate((kill_all, restart_each, kill_all, restart_each)):
            outage(cluster)
            for client in clients.values():  # the promise is for connected applications
                wait_until(lambda client=client: client.call("server_is_up"), PATIENCE_S, client.describe)
            deaf = find_deaf(cluster, clients, f"change {number}")
            print(f"{outage.__name__}: without a callback: {sorted(deaf)}")
            assert NAMES[0] in deaf
            assert find_named(cluster) == dict.fromkeys(deaf, "stopped-listening")
