"""A stuck file shows in `status`, and a drain waits until the address has left the file."""

import pytest

import nacos_core
from nacos_core.features.naming.file_reports import KEPT_SECONDS
from support.agents import Agents, open_agents
from support.node_thread import NodeThread
from support.patience import PATIENCE_S, wait_until

SYNC = ("sync", "out", "--template", "t.j2", "--settle", "0", "--check", "test ! -e stuck", "--reload", "cp out loaded")
SERVICES = {"a": ["10.0.1.1:80"], "b": ["10.0.0.1:80", "10.0.0.2:80"], "unused": ["10.0.2.1:80"]}


def prepare(folder, naming):
    (folder / "t.j2").write_text("{{ (service('a') + service('b')) | join(' ', 'ip') }}")
    for service, addresses in SERVICES.items():
        for each in addresses:
            naming.register(service, each.removesuffix(":80"), 80)


@pytest.fixture
def agents(tmp_path):
    with open_agents(tmp_path) as opened:
        prepare(tmp_path, opened.server.naming)
        yield opened


@pytest.fixture
def client(agents):
    with agents.server.client(request_timeout_seconds=PATIENCE_S) as opened:
        yield opened


def find_waiting_file(client):
    with pytest.raises(nacos_core.DrainUnconfirmed) as raised:
        client.naming.drain("10.0.0.1", 80, timeout_seconds=0.3)
    (file,) = (each for each in raised.value.report.waiting if each.agent.endswith("/out"))
    return file


def drain(client, ip="10.0.0.1"):
    return client.naming.drain(ip, 80, timeout_seconds=PATIENCE_S)


def test_a_stuck_file_holds_the_drain_until_it_is_mended(agents, client, tmp_path):
    agents.start(*SYNC)
    agents.wait_for("wrote")
    (tmp_path / "stuck").touch()
    assert find_waiting_file(client).state == "connected"
    wait_until(lambda: client.cluster.overview().troubles)
    status = agents.run("status")
    assert (status.returncode, f"{tmp_path}/out" in status.stdout) == (1, True)
    drain(client, "10.0.2.1")

    (tmp_path / "stuck").unlink()
    client.naming.register("b", "10.0.0.3", 80)
    drain(client)
    assert "10.0.0.1" not in agents.read("loaded")
    wait_until(lambda: not client.cluster.overview().troubles)


@pytest.mark.thorough
@pytest.mark.parametrize("beginning", ["{{ service('empty') }}", "{{ mistake }}"])
def test_a_start_that_builds_nothing_counts_for_the_later_services(agents, client, tmp_path, beginning):
    assert agents.run(*SYNC, "--once").returncode == 0
    (tmp_path / "t.j2").write_text(beginning + agents.read("t.j2"))
    agents.start(*SYNC)
    assert "cannot build" in wait_until(lambda: client.cluster.overview().troubles)[0]
    assert find_waiting_file(client).state == "connected"


def test_a_file_counts_for_a_minute_after_its_process(agents, client):
    process = agents.start(*SYNC)
    agents.wait_for("wrote")
    process.kill()
    wait_until(lambda: find_waiting_file(client).state == "disconnected")
    agents.server.advance(seconds=61)
    assert "its `sync` has ended" in " ".join(drain(client).warnings)


def test_a_restarted_node_warns_that_it_knows_no_stopped_sync(tmp_path):
    def drain_anew():
        with nacos_core.connect(node.address, request_timeout_seconds=PATIENCE_S) as client:
            client.naming.register("a", "10.0.0.1", 80)
            return ["`sync` has stopped" in each and node.address in each for each in drain(client).warnings]

    with NodeThread(tmp_path, has_real_time=True) as node:
        assert drain_anew() == [], "a new node has lost no reports"
        node.stop()
        node.start()
        assert drain_anew() == [True]
        node.advance(seconds=KEPT_SECONDS)
        assert drain_anew() == []


@pytest.mark.thorough
def test_a_restart_at_another_member_replaces_the_report(tmp_path):
    with nacos_core.open_cluster() as cluster, cluster[2].client(request_timeout_seconds=PATIENCE_S) as client:
        prepare(tmp_path, client.naming)
        with Agents(cluster[0].address, tmp_path) as agents:
            agents.start(*SYNC)
            agents.wait_for("10.0.0.1 10.0.0.2", "loaded")
        assert find_waiting_file(client).member == cluster[0].address
        with Agents(cluster[1].address, tmp_path) as agents:
            agents.start(*SYNC)
            assert "`sync`" not in " ".join(drain(client).warnings)
            assert agents.read("loaded") == "10.0.1.1 10.0.0.2"


@pytest.mark.thorough
def test_with_logins_only_the_log_names_the_file(tmp_path, caplog):
    with nacos_core.testing.server(auth=True, password="a password") as server, Agents(server.url, tmp_path) as agents:
        agents.start("sync", "private", "--config", "missing", "--password", "a password")
        with server.client(request_timeout_seconds=PATIENCE_S) as client:
            (trouble,) = wait_until(lambda: client.cluster.overview().troubles)
    assert ("cannot build" in trouble, "private" in trouble, "/private" in caplog.text) == (True, False, True)
