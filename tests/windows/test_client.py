"""The blocking and the asynchronous client, live settings and the cache."""

import asyncio
import os
import socket
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

import nacos_core
from nacos_core.client import Unreachable
from nacos_core.client.remedies import explain
from nacos_core.common.windows_names import is_reserved
from nacos_core.system import atomic_file
from support.patience import PATIENCE_S
from windows.programs import IS_WINDOWS, Program, wait_until
from windows.relay import Relay

TEXT = "greeting: 你好 é 🙂\r\nlast: line\n"
LOOPS = [asyncio.SelectorEventLoop, *([asyncio.ProactorEventLoop] if IS_WINDOWS else [])]


@dataclass
class Shop:
    greeting: str
    size: int = 0


@pytest.fixture
def closed_port() -> Iterator[int]:
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield reserved.getsockname()[1]


def connect_to(address: str, **options: Any) -> nacos_core.BlockingClient:
    return nacos_core.connect(address, grpc_port_offset=0, **options)


@pytest.mark.thorough
def test_blocking_client_reads_watches_and_locks(client: nacos_core.BlockingClient) -> None:
    with client.config.watch("a.yaml") as changes:
        assert changes.next(PATIENCE_S) is None
        client.config.publish("a.yaml", TEXT)
        assert changes.next(PATIENCE_S).content == TEXT
        with pytest.raises(TimeoutError):
            changes.next(0.25)
    large = "长" * 1_000_000
    client.config.publish("large.txt", large)
    assert client.config.get("large.txt").content == large
    with client.locks.hold(client.namespace) as lock:
        assert lock.is_held


@pytest.mark.parametrize("loop", LOOPS)
def test_asynchronous_client_works_in_each_loop(loop: Any) -> None:
    async def use() -> None:
        async with nacos_core.open_client(request_timeout_seconds=PATIENCE_S, cache="cache") as client:
            await client.config.publish("shop.yaml", TEXT)
            changed = asyncio.Queue[Shop]()
            settings = await client.config.live("shop.yaml", Shop, on_change=changed.put_nowait)
            assert settings.value == Shop("你好 é 🙂")
            await client.config.publish("shop.yaml", "greeting: hi")
            assert await changed.get() == Shop("hi")
            async with client.naming.subscribe("orders") as changes:
                await client.naming.register("orders", "10.0.0.7", 80, metadata={"zone": "杭州"})
                async for service in changes:
                    if service.hosts:
                        assert service.hosts[0].metadata == {"zone": "杭州"}
                        return

    with asyncio.Runner(loop_factory=loop) as runner:
        runner.run(use())


def test_settings_and_instances_return_after_an_outage(client: nacos_core.BlockingClient, node: str) -> None:
    client.config.publish("shop.properties", "greeting=hi\r\nsize=1\r\n")
    with Relay(node) as relay, connect_to(relay.address, request_timeout_seconds=PATIENCE_S) as application:
        settings = application.config.live("shop.properties", Shop)
        application.naming.register("orders", "10.0.0.7", 80)
        assert settings.value == Shop("hi", 1)
        relay.cut()
        wait_until(lambda: settings.is_stale and not client.naming.list("orders").hosts)
        client.config.publish("shop.properties", "greeting=你好\r\nsize=2\r\n")
        relay.is_cut = False
        wait_until(lambda: settings.value == Shop("你好", 2) and client.naming.list("orders").hosts)
        wait_until(lambda: not settings.is_stale)


def test_cache_keeps_names_that_windows_reserves_or_folds(closed_port: int) -> None:
    names = ["app.yaml", "APP.yaml", "nul", "con.yaml", "AUX.a.b", "com1.txt", "c:x", "a.b:1.0:g", "dot.", "n" * 256]
    with nacos_core.connect(cache="cache", request_timeout_seconds=PATIENCE_S) as online:
        for name in names:
            for content in ("old", f"{name} {TEXT}"):
                online.config.publish(name, content)
                online.config.get(name)
        online.naming.register("prn.orders", "10.0.0.7", 80)
        online.naming.list("prn.orders")
        port = int(online.server.rpartition(":")[2])
    files = [each.name for each in Path("cache").glob("*/*/*")]
    assert len(files) == len(names) + 1
    assert not (IS_WINDOWS and any(map(is_reserved, files)))
    with (
        nacos_core.connect(cache="cache", grpc_port_offset=closed_port - port, request_timeout_seconds=0.2) as offline,
        ThreadPoolExecutor(len(names)) as threads,
    ):
        found = threads.map(offline.config.get, names)
        assert [(each.content, each.is_stale) for each in found] == [(f"{name} {TEXT}", True) for name in names]
        assert offline.naming.select_one("prn.orders").ip == "10.0.0.7"


def test_cache_replaces_a_file_that_a_reader_has_open(
    client: nacos_core.BlockingClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The reader closes the file only after the first attempt to replace it."""
    with nacos_core.connect(cache="cache", request_timeout_seconds=PATIENCE_S) as cached:
        client.config.publish("a.txt", "old")
        cached.config.get("a.txt")
        (file,) = Path("cache").glob("*/*/*")
        reader, replace = file.open("rb"), os.replace

        def replace_then_close(source: str, target: Path) -> None:
            try:
                replace(source, target)
            finally:
                reader.close()

        monkeypatch.setattr(atomic_file.os, "replace", replace_then_close)
        client.config.publish("a.txt", "new")
        cached.config.get("a.txt")
    assert (b'"new"' in file.read_bytes(), list(file.parent.iterdir())) == (True, [file])


@pytest.mark.parametrize(("denied", "tries_count_max"), [("open", 3), ("replace", 13)])
def test_cache_without_write_access_delays_no_read(
    client: nacos_core.BlockingClient, denied: str, tries_count_max: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Windows denies access alike if a name is in use. Only the first read may wait for the end of such a use."""
    tries, real = [], getattr(os, denied)

    def deny(path: Any, *more: Any, **options: Any) -> Any:
        if ".a.txt-" not in str(path) or len(tries) > tries_count_max:
            return real(path, *more, **options)
        tries.append(path)
        raise PermissionError(13, "Access is denied")

    client.config.publish("a.txt", "1")
    monkeypatch.setattr(os, denied, deny)
    with nacos_core.connect(cache="cache", request_timeout_seconds=PATIENCE_S) as cached:
        assert [cached.config.get("a.txt").content for _ in range(3)] == ["1"] * 3
    assert 3 <= len(tries) <= tries_count_max
    assert list(Path("cache").glob("*/*/*")) == []


def test_failed_replacement_leaves_only_the_old_file() -> None:
    file = Path("a.zip")
    file.write_bytes(b"old")
    with pytest.raises(KeyError), atomic_file.replace_atomically(file):
        raise KeyError
    assert (os.listdir(), file.read_bytes()) == (["a.zip"], b"old")


@pytest.mark.parametrize("loop", LOOPS)
def test_refused_connection_is_explained(loop: Any, closed_port: int) -> None:
    with asyncio.Runner(loop_factory=loop) as runner, pytest.raises(ConnectionRefusedError) as caught:
        runner.run(asyncio.open_connection("127.0.0.1", closed_port))
    assert explain(caught.value, None) == "Connection refused"


def test_unknown_name_is_explained() -> None:
    with pytest.raises(socket.gaierror) as caught:  # fails without a name server
        socket.getaddrinfo("localhost", 80, flags=socket.AI_NUMERICHOST)
    assert explain(caught.value, None) == "the name is unknown on this machine"


def test_client_without_server_raises_unreachable(closed_port: int) -> None:
    with connect_to(f"127.0.0.1:{closed_port}", request_timeout_seconds=0.2) as lonely, pytest.raises(Unreachable):
        lonely.config.get("a.txt")


WAITING = """
import nacos_core
with nacos_core.connect(request_timeout_seconds=60) as client:
    client.naming.register("orders", "10.0.0.7", 80)
    try:
        with client.config.watch("a.txt") as changes:
            for config in changes:
                print("waiting")
    except KeyboardInterrupt:
        print("interrupted", client.config.get("a.txt"))
"""
WAITING_IN_ASYNCIO = """
import asyncio, nacos_core
async def main():
    async with nacos_core.open_client(request_timeout_seconds=60) as client:
        await client.naming.register("orders", "10.0.0.7", 80)
        async with client.config.watch("a.txt") as changes:
            async for config in changes:
                print("waiting")
try:
    asyncio.run(main())
except KeyboardInterrupt:
    print("interrupted", None)
"""


@pytest.mark.thorough
@pytest.mark.parametrize("source", [WAITING, WAITING_IN_ASYNCIO], ids=["blocking", "asyncio"])
def test_ctrl_c_ends_a_waiting_call(
    client: nacos_core.BlockingClient, start: Callable[..., Program], source: str
) -> None:
    program = start("-c", source)
    program.read_until("waiting")
    program.press_ctrl_c()
    code, output = program.finish()
    assert (code, output.strip()) == (0, "interrupted None")
    wait_until(lambda: not client.naming.list("orders").hosts)


WITH_GEVENT = """
from gevent import monkey; monkey.patch_all()
import gevent, nacos_core
with nacos_core.connect(request_timeout_seconds=60, cache="cache") as client, client.config.watch("a.txt") as changes:
    next(changes)
    gevent.spawn(client.config.publish, "a.txt", "from a greenlet")
    print(next(changes).content)
"""


@pytest.mark.thorough
def test_waiting_call_lets_other_greenlets_run(start: Callable[..., Program]) -> None:
    code, output = start("-c", WITH_GEVENT).finish()
    assert (code, output.strip()) == (0, "from a greenlet")
