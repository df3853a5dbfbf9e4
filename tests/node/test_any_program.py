"""Nodes in programs on asyncio, on trio, and without an event loop."""

import asyncio
import subprocess
import sys
import threading
from contextlib import ExitStack
from datetime import timedelta

import anyio
import pytest

import nacos_core
from nacos_core import cli
from support.patience import PATIENCE_S
from support.ports import free_ports

PATIENT = {"request_timeout_seconds": PATIENCE_S}
MEMBER = """
import asyncio, sys, nacos_core

async def main(port, members):
    async with nacos_core.open_node(
        port=int(port), data=port, cluster=members.split(","), cluster_secret="s" * 32, cluster_tls="required",
        auth=True, admin_password="of the test", tls_cert="app.pem", tls_key="app-key.pem",
    ) as node, node.client(request_timeout_seconds=60) as client:
        print(len((await client.cluster.status()).members), flush=True)
        await asyncio.to_thread(sys.stdin.read)

asyncio.run(main(*sys.argv[1:]))
"""


@pytest.mark.parametrize("backend", ["asyncio", "trio"])
def test_client_and_released_methods_work_in_both_loops(backend, monkeypatch):
    async def work():
        async with nacos_core.open_node(auth=True) as node, node.client(**PATIENT) as client:
            async with node.config.listen("a") as states:
                assert await anext(states) is None
                with anyio.move_on_after(0.01):
                    await anext(states)
                await client.config.publish("a", "1")
                assert (await anext(states)).text == node.config.get("a").text == "1"
            await node.config.publish("a", "2")
            with pytest.raises(nacos_core.CasMismatch):
                await node.config.publish("a", "3", cas_md5="0" * 32)
            return (await client.config.stored("a")).content, node.data

    monkeypatch.setenv("NACOS_CORE_NAMESPACE", "of-another-server")
    content, folder = anyio.run(work, backend=backend)
    assert (content, folder.exists()) == ("2", False)


def test_blocking_node_takes_settings_and_keeps_its_data(tmp_path):
    settings = {"config_validation": "error", "backup_every": timedelta(hours=1), "backup_folder": tmp_path / "backups"}
    with nacos_core.open_node(data=tmp_path / "data", **settings) as node, node.client(**PATIENT) as client:
        client.config.publish("a", "1")
        with pytest.raises(nacos_core.ServerRefused):
            client.config.publish("a.json", "{", type="json")
    with nacos_core.open_node(data=tmp_path / "data") as node, node.client(**PATIENT) as client:
        assert [each.data_id for each in client.config.list()] == ["a"]


@pytest.mark.parametrize(
    ("settings", "text"),
    [({"tls_crt": "a"}, "did you mean tls_cert"), ({"threads": 0}, "threads = 0"), ({"auth": "yes please"}, "auth")],
)
def test_wrong_setting_is_named(settings, text):
    with pytest.raises(nacos_core.SettingsError, match=text), nacos_core.open_node(**settings):
        pass


def test_member_that_waits_for_the_others_can_be_cancelled():
    ports, before = free_ports(3), set(threading.enumerate())

    async def work():
        async with (
            asyncio.timeout(0.3),
            nacos_core.open_node(port=ports[0], cluster=[f"127.0.0.1:{it}" for it in ports]),
        ):
            pass

    with pytest.raises(TimeoutError):
        asyncio.run(work())
    assert "nacos-core server" not in {each.name for each in set(threading.enumerate()) - before}


@pytest.mark.thorough
def test_clusters_work_outside_of_trio():
    async def work():
        async with nacos_core.open_cluster(ai=False) as cluster:
            await cluster.restart(0)
            await cluster.leader(PATIENCE_S)
            async with cluster[1].client(**PATIENT) as client:
                with pytest.raises(nacos_core.NotSupported):
                    await anext(client.ai.list())

    asyncio.run(work())
    with nacos_core.open_cluster() as cluster, cluster.client(**PATIENT) as client:
        cluster.kill(first := cluster.leader(PATIENCE_S))
        assert cluster.leader(PATIENCE_S) != first
        assert len(client.cluster.status().members) == 3


@pytest.mark.thorough
def test_three_processes_form_a_cluster_with_authentication_and_tls(tmp_path):
    assert cli.main(["tls", "init", "app", "--folder", str(tmp_path)]) == 0
    ports = free_ports(3)
    members, pipes = ",".join(f"127.0.0.1:{it}" for it in ports), {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with ExitStack() as stack:
        processes = [
            stack.enter_context(
                subprocess.Popen([sys.executable, "-c", MEMBER, str(port), members], cwd=tmp_path, **pipes)
            )
            for port in ports
        ]
        for each in processes:
            stack.callback(each.kill)
        assert [each.stdout.readline() for each in processes] == [b"3\n"] * 3
        stranger = stack.enter_context(
            nacos_core.connect(f"https://127.0.0.1:{ports[0]}", ca_file=tmp_path / "ca.pem", **PATIENT)
        )
        with pytest.raises(nacos_core.AccessDenied):
            stranger.config.get("a")
