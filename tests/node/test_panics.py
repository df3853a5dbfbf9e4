"""A panic of the core stops the node only if a store may be half changed. The core tests its threads itself."""

from contextlib import suppress
from pathlib import Path

import pytest
import trio

import nacos_core
from nacos_core._core import Hub
from nacos_core.errors import StoreDamaged
from nacos_core.system.supervision import Supervisor
from support.patience import PATIENCE_S

QUERY = b"GET /nacos/v1/cs/configs?dataId=a&group=DEFAULT_GROUP HTTP/1.1\r\nHost: h\r\n\r\n"


async def test_supervisor_survives_only_a_panic_without_a_change() -> None:
    hub = Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
    supervisor = Supervisor(find_damage=lambda: hub.damage)
    supervisor.attempt("task", lambda: hub.provoke_panic(in_change=False))
    assert (supervisor.failures, hub.damage, hub.counts()["configs"]) == ({"task": 1}, None, 0)
    with pytest.raises(StoreDamaged, match="a call to the core panicked"):
        supervisor.attempt("task", lambda: hub.provoke_panic(in_change=True))
    for use in (hub.counts, hub.freeze):
        with pytest.raises(Exception, match="the stores may be half changed"):
            use()


async def test_panic_without_a_change_ends_only_its_call() -> None:
    async with nacos_core.open_node(port=None) as node:
        with pytest.raises(Exception, match="a test wants it"):
            node.hub.provoke_panic(in_change=False)
        await node.config.publish("a", "1")
        assert node.hub.counts()["configs"] == 1


@pytest.mark.parametrize("goes_on", [True, False])
async def test_node_without_sockets_stops_although_the_program_ignores_the_panic(goes_on: bool) -> None:
    readiness = []
    with trio.fail_after(PATIENCE_S), pytest.raises(StoreDamaged):  # noqa: PT012 - the end of the node raises it
        async with nacos_core.open_node(port=None) as node:
            with suppress(Exception):
                node.hub.provoke_panic(in_change=True)
            readiness.append(node.is_serving)
            if goes_on:
                await trio.sleep_forever()
    assert readiness == [False]


async def test_damaged_node_answers_nobody_and_starts_again_with_its_data(tmp_path: Path) -> None:
    with trio.fail_after(PATIENCE_S):
        with pytest.raises(StoreDamaged, match="The data on disk is intact"):  # noqa: PT012 - as above
            async with nacos_core.open_node(port=0, data=tmp_path) as node:
                await node.config.publish("a", "1")
                client = await trio.open_tcp_stream(node.host, node.http_port)
                await client.send_all(QUERY)
                assert (await client.receive_some()).startswith(b"HTTP/1.1 200")
                with suppress(Exception):
                    node.hub.provoke_panic(in_change=True)
                with trio.CancelScope(shield=True), suppress(trio.BrokenResourceError):
                    await client.send_all(QUERY)
                await trio.sleep_forever()
        async with client:
            with suppress(trio.BrokenResourceError):
                assert await client.receive_some() == b""
        async with nacos_core.open_node(port=None, data=tmp_path) as again:
            assert again.hub.counts()["configs"] == 1
