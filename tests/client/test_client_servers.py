"""The client while servers fail, return and redirect it, under trio and under asyncio."""

import random
import socket
from contextlib import AsyncExitStack, ExitStack
from functools import partial
from pathlib import Path
from typing import Any

import anyio
import anyio.lowlevel
import httpx
import pytest

from nacos_core.client import Client, Instance, Unreachable, open_client
from nacos_core.errors import OutcomeUnknown
from support.client_runs import addresses, eventually, next_state, run, until
from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.ports import closed_address


@pytest.mark.usefixtures("skipped_waits")
def test_client_restores_state_after_server_restart(backend: str, node: NodeThread) -> None:
    async def work() -> None:
        async with AsyncExitStack() as stack:
            client = await stack.enter_async_context(open_client(node.url))
            await client.naming.register("s", "10.0.0.1", 80)
            await client.naming.register("s", "10.0.0.1", 81)
            await client.config.publish("a", "1")
            configs = await stack.enter_async_context(client.config.watch("a"))
            services = await stack.enter_async_context(client.naming.subscribe("s"))
            assert (await next_state(configs)).content == "1"
            assert len((await next_state(services)).hosts) == 2
            await anyio.to_thread.run_sync(node.stop)
            with pytest.raises(Unreachable, match=node.url):
                await client.config.get("a")
            assert client.server is None
            await anyio.to_thread.run_sync(node.start)
            other = await stack.enter_async_context(open_client(node.url))

            async def is_registered() -> bool:
                return addresses(await other.naming.list("s")) == ["10.0.0.1:80", "10.0.0.1:81"]

            await eventually(is_registered)
            await other.config.publish("a", "2")
            assert (await until(configs, lambda config: config.content == "2")).content == "2"
            await other.naming.register("s", "10.0.0.9", 90)
            assert len((await until(services, lambda service: len(service.hosts) == 3)).hosts) == 3
            assert client.server == node.url

    run(backend, work)


def test_client_uses_next_server_after_failure(backend: str, node: NodeThread, tmp_path: Path) -> None:
    async def work(other: NodeThread) -> None:
        async with open_client([node.url, other.url], chance=random.Random(1)) as client:
            await client.naming.register("s", "10.0.0.1", 80)
            first = node if client.server == node.url else other
            second = other if first is node else node
            await anyio.to_thread.run_sync(first.stop)
            async with open_client(second.url) as watcher, watcher.naming.subscribe("s") as states:
                assert addresses(await until(states, lambda service: bool(service.hosts))) == ["10.0.0.1:80"]
            assert client.server == second.url

    with NodeThread(tmp_path / "other") as other:
        run(backend, work, other)


@pytest.mark.thorough
@pytest.mark.usefixtures("skipped_waits")
def test_unreachable_server_is_reported(backend: str) -> None:
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        port = unused.getsockname()[1]

    async def work() -> None:
        async with open_client(f"127.0.0.1:{port}", grpc_port_offset=0) as client:
            for request in (
                partial(client.config.get, "a"),
                partial(client.config.publish, "a", "1"),
                partial(client.naming.register, "s", "10.0.0.1", 80),
                partial(client.naming.list, "s"),
                partial(client.naming.select_one, "s"),
            ):
                with anyio.fail_after(PATIENCE_S), pytest.raises(Unreachable, match=f"127.0.0.1:{port}"):
                    await request()
            with pytest.raises(Unreachable):
                async with client.config.watch("a"):
                    raise AssertionError("the watch must not start")
            with pytest.raises(Unreachable):
                async with client.naming.subscribe("s"):
                    raise AssertionError("the subscription must not start")

    run(backend, work)


@pytest.mark.parametrize("greeting", [b"", b"HTTP/1.1 400 Bad Request\r\n\r\n", b"\0" * 100])
@pytest.mark.usefixtures("skipped_waits")
def test_other_protocol_is_reported_as_unreachable(greeting: bytes) -> None:
    async def serve(stream: Any) -> None:
        async with stream:
            await stream.send(greeting) if greeting else None

    async def work() -> None:
        async with (
            await anyio.create_tcp_listener(local_host="127.0.0.1") as listener,
            anyio.create_task_group() as tasks,
        ):
            tasks.start_soon(listener.serve, serve)
            port = listener.extra(anyio.abc.SocketAttribute.local_port)
            async with open_client(f"127.0.0.1:{port}", grpc_port_offset=0) as client:
                with pytest.raises(Unreachable):
                    await client.config.get("a")
            tasks.cancel_scope.cancel()

    run("trio", work)


@pytest.mark.thorough
@pytest.mark.parametrize("breaks", [False, True])
def test_unconfirmed_publish_has_unknown_outcome(backend: str, node: NodeThread, breaks: bool) -> None:
    """A proxy drops all data after the first request; ``breaks``: it then closes the connection."""

    async def work() -> None:
        timeout_seconds = 30.0 if breaks else 0.5
        async with (
            _Proxy(node.port + 1000) as proxy,
            open_client(
                f"127.0.0.1:{proxy.port}", grpc_port_offset=0, request_timeout_seconds=timeout_seconds
            ) as client,
        ):
            await client.config.publish("a", "1")
            proxy.is_cut = True
            async with anyio.create_task_group() as tasks:
                if breaks:
                    tasks.start_soon(proxy.break_after, 0.2)
                with anyio.fail_after(PATIENCE_S), pytest.raises(OutcomeUnknown, match="the outcome is unknown"):
                    await client.config.publish("a", "2")

    run(backend, work)


async def ask_to_leave(server: str | None) -> None:
    async with httpx.AsyncClient(timeout=PATIENCE_S) as http:
        answer = await http.post(f"{server}/nacos/v3/admin/core/loader/reloadCurrent", data={"count": "0"})
        assert answer.status_code == 200, answer.text


async def make_move(client: Client) -> None:
    """Let its server send the client away. Wait without a pause, so that the caller sees the state directly after."""
    before = client._session._current  # the client may have moved before the server responds
    await ask_to_leave(client.server)
    with anyio.fail_after(PATIENCE_S):
        while client._session._current is before:
            await anyio.lowlevel.checkpoint()


@pytest.mark.thorough
def test_client_moves_when_server_rebalances(backend: str, node: NodeThread, tmp_path: Path) -> None:
    """The servers form no cluster, so only the client can make the new one list its instances in time."""

    async def work(other: NodeThread) -> None:
        async with open_client([node.url, other.url]) as client:
            await client.naming.register("s", "10.0.0.1", 80)
            await client.naming.register_batch("t", [Instance(ip="10.0.0.1", port=port) for port in (80, 81)])
            for _ in range(4):
                before = client.server
                await make_move(client)
                assert client.server not in (None, before)
                assert set(addresses(await client.naming.list("s"))) == {"10.0.0.1:80"}
                assert set(addresses(await client.naming.list("t"))) == {"10.0.0.1:80", "10.0.0.1:81"}

    with NodeThread(tmp_path / "other") as other:
        run(backend, work, other)


@pytest.mark.thorough
def test_change_after_move_reaches_both_servers(backend: str, node: NodeThread, tmp_path: Path) -> None:
    async def work(other: NodeThread) -> None:
        async with AsyncExitStack() as stack:
            client = await stack.enter_async_context(open_client([node.url, other.url]))
            readers = [await stack.enter_async_context(open_client(each.url)) for each in (node, other)]
            await client.naming.register("s", "10.0.0.1", 80)
            await client.naming.register("s", "10.0.0.1", 81)
            await make_move(client)
            for port, rest in ((80, ["10.0.0.1:81"]), (81, [])):
                assert [len((await reader.naming.list("s")).hosts) for reader in readers] == [len(rest) + 1] * 2
                await client.naming.deregister("s", "10.0.0.1", port)
                assert [addresses(await reader.naming.list("s")) for reader in readers] == [rest] * 2

    with NodeThread(tmp_path / "other") as other:
        run(backend, work, other)


@pytest.mark.thorough
def test_client_stays_if_other_server_refuses_its_instances(backend: str, node: NodeThread, tmp_path: Path) -> None:
    async def work(other: NodeThread) -> None:
        async with open_client(other.url) as owner:
            await owner.naming.register("s", "10.0.0.9", 80, ephemeral=False)
        async with open_client([node.url, other.url], chance=random.Random(1)) as client:
            await client.naming.register("s", "10.0.0.1", 80)
            assert client.server == node.url
            await make_move(client)
            assert client.server == node.url
            assert set(addresses(await client.naming.list("s"))) == {"10.0.0.1:80"}

    with NodeThread(tmp_path / "other") as other:
        run(backend, work, other)


@pytest.mark.thorough
def test_client_follows_redirect_to_named_server(backend: str, tmp_path: Path) -> None:
    async def work(nodes: dict[str, NodeThread]) -> None:
        async with open_client(list(nodes)) as client, httpx.AsyncClient(timeout=PATIENCE_S) as http:

            async def is_at(url: str) -> bool:
                return client.server == url

            async def redirect(url: str) -> None:
                form = {"count": "0", "redirectAddress": url.removeprefix("http://")}
                answer = await http.post(f"{client.server}/nacos/v3/admin/core/loader/reloadCurrent", data=form)
                assert answer.status_code == 200, answer.text

            await client.config.get("a")
            assert client.server is not None
            for _ in range(2):  # redirect to the server that the client would try last
                urls = list(nodes)
                url = urls[(urls.index(client.server) + 2) % 3]
                await redirect(url)
                await eventually(partial(is_at, url))
            before = client.server
            await redirect(f"http://{closed_address()}")

            async def has_moved() -> bool:
                return client.server not in (None, before)

            await eventually(has_moved)

    with ExitStack() as stack:
        started = [stack.enter_context(NodeThread(tmp_path / str(number))) for number in range(3)]
        run(backend, work, {node.url: node for node in started})


class _Proxy:
    def __init__(self, target: int) -> None:
        self.target = target
        self.is_cut = False
        self.streams: list[Any] = []

    async def __aenter__(self) -> _Proxy:
        self.stack = AsyncExitStack()
        listener = await self.stack.enter_async_context(await anyio.create_tcp_listener(local_host="127.0.0.1"))
        self.port = listener.extra(anyio.abc.SocketAttribute.local_port)
        self.tasks = await self.stack.enter_async_context(anyio.create_task_group())
        self.tasks.start_soon(listener.serve, self.serve)
        return self

    async def __aexit__(self, *exception: Any) -> None:
        self.tasks.cancel_scope.cancel()
        await self.stack.__aexit__(*exception)

    async def serve(self, near: Any) -> None:
        async with near, await anyio.connect_tcp("127.0.0.1", self.target) as far, anyio.create_task_group() as tasks:
            self.streams += [near, far]
            tasks.start_soon(self.copy, far, near)
            await self.copy(near, far)
            tasks.cancel_scope.cancel()

    async def copy(self, source: Any, target: Any) -> None:
        try:
            async for piece in source:
                if not self.is_cut:
                    await target.send(piece)
        except anyio.ClosedResourceError, anyio.BrokenResourceError:
            return

    async def break_after(self, seconds: float) -> None:
        await anyio.sleep(seconds)
        for stream in self.streams:
            await stream.aclose()
