"""A node says why its start waits or fails, and a client fits the tasks of its program."""

import asyncio
import subprocess
import sys
from contextlib import AsyncExitStack

import pytest

import nacos_core
from support.patience import PATIENCE_S, wait_until
from support.ports import free_ports


@pytest.fixture
def lonely(tmp_path):
    ports = free_ports(3)
    members = [f"127.0.0.1:{each}" for each in ports]
    return {
        "port": ports[0],
        "cluster": members,
        "data": tmp_path,
        "cluster_secret": "the secret of three members here",
    }


def test_a_waiting_start_warns_and_ends_by_a_cancellation_or_its_deadline(lonely, caplog, monkeypatch):
    monkeypatch.setattr("nacos_core.node.start_watch._FIRST_WARNING_SECONDS", 0)
    monkeypatch.setattr("nacos_core.node.start_watch._WARNING_PAUSE_SECONDS", 0.1)

    def is_warned():
        return any("takes long" in each and lonely["cluster"][1] in each for each in caplog.messages)

    async def cancel_after_the_warning():
        starting = asyncio.create_task(nacos_core.open_node(**lonely).__aenter__())
        await asyncio.to_thread(wait_until, is_warned)
        starting.cancel()
        with pytest.raises(asyncio.CancelledError):
            await starting

    asyncio.run(cancel_after_the_warning())
    with pytest.raises(nacos_core.StartError, match=r"not ready after 0\.2 s: waiting for"):
        nacos_core.open_node(**lonely, start_timeout_seconds=0.2).__enter__()


@pytest.mark.parametrize("seconds", [0, -1, "5s", float("nan")])
def test_an_invalid_deadline_is_refused(seconds):
    with pytest.raises(nacos_core.SettingsError, match="start_timeout_seconds"):
        nacos_core.open_node(start_timeout_seconds=seconds).__enter__()


def test_all_blocks_of_a_client_may_end_in_another_task(nacos_server):
    async def begin(stack):
        client = await stack.enter_async_context(
            nacos_core.open_client(nacos_server.url, request_timeout_seconds=PATIENCE_S)
        )
        for each in (
            client.config.watch("a"),
            client.naming.subscribe("a"),
            client.naming.watch(),
            client.locks.hold("a"),
        ):
            await stack.enter_async_context(each)
        return client

    with asyncio.Runner() as runner:
        client = runner.run(begin(stack := AsyncExitStack()))
        runner.run(client.naming.register("a", "10.0.0.1", 80))
        with pytest.raises(RuntimeError, match="another event loop"):
            asyncio.run(client.config.publish("a", "1"))
        runner.run(stack.aclose())
        with pytest.raises(nacos_core.ClientClosed):
            runner.run(client.config.publish("a", "1"))
        assert asyncio.all_tasks(runner.get_loop()) == set()
    wait_until(lambda: not nacos_server.naming.list("a").hosts)


def test_a_failure_inside_a_client_ends_its_block(nacos_server, monkeypatch):
    async def fail(self):
        await is_open.wait()
        raise ZeroDivisionError

    async def work():
        with pytest.RaisesGroup(ZeroDivisionError):
            async with nacos_core.open_client(nacos_server.url):
                is_open.set()
                await asyncio.Event().wait()
        assert not asyncio.current_task().cancelling()

    is_open = asyncio.Event()
    monkeypatch.setattr("nacos_core.client.locks.LockClient.run", fail)
    asyncio.run(work())


@pytest.mark.thorough
def test_a_node_under_gevent_is_refused_with_the_remedy():
    program = "from gevent import monkey; monkey.patch_all(); import nacos_core; nacos_core.open_node().__enter__()"
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=PATIENCE_S)
    assert "gevent has patched: start `nacos-core`" in done.stderr.splitlines()[-1]
