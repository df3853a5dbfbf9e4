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
SECOND_ATTEMPT_S = 6
"""A client that connects twice may give up one attempt after 5 s, and then replaces its connection once more."""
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


def wait_connected(clients):
    """Wait until all clients keep their connections. The promise is for connected applications."""

    def list_connections():
        return [each.call("config_connection") for each in clients.values()]

    def are_steady():
        before = list_connections()
        time.sleep(SECOND_ATTEMPT_S)
        return all(before) and before == list_connections()

    wait_until(are_steady, PATIENCE_S, lambda: str(list_connections()))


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
@pytest.mark.parametrize("members_count", [3, 1])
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
            wait_connected(clients)
            deaf = find_deaf(cluster, clients, f"change {number}")
            print(f"{outage.__name__}: without a callback: {sorted(deaf)}")
            assert NAMES[0] in deaf
            assert find_named(cluster) == dict.fromkeys(deaf, "stopped-listening")
