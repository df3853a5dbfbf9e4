"""A single node restores its ephemeral instances after a restart, until their grace period ends."""

import shutil
from collections.abc import Awaitable, Callable
from functools import partial
from pathlib import Path
from types import SimpleNamespace

import pytest
import trio
import trio.testing

import nacos_core
from nacos_core import limits
from nacos_core.consensus.distro.driver import SAVED_INSTANCES_GATHER_SECONDS
from nacos_core.consensus.distro.saved_instances import INSTANCES_FILE, SavedInstances
from nacos_core.consensus.distro.timing import DISTRO_SUSPICIOUS_SECONDS
from nacos_core.node import run_node
from nacos_core.node.runtime import Runtime
from nacos_core.settings import Settings
from nacos_core.system.storage import Folder

KEY = ("public", "DEFAULT_GROUP", "orders")
GRACE_SECONDS = limits.DISTRO_ADDRESS_GRACE_SECONDS
ADOPTED_SECONDS = DISTRO_SUSPICIOUS_SECONDS + 2 * limits.DISTRO_HEARTBEAT_SECONDS


def wall_clock() -> int:
    return 1_700_000_000_000 + round(trio.current_time() * 1000)


def run_in_virtual_time(main: Callable[[], Awaitable[None]]) -> None:
    trio.run(main, clock=trio.testing.MockClock(autojump_threshold=0.02))


async def run_at_once(call: Callable[..., object], *arguments: object, abandon_on_cancel: bool = False) -> object:
    """Replace threads: the virtual clock does not wait for them."""
    await trio.lowlevel.checkpoint()
    return call(*arguments)


def open_node(data: Path) -> object:
    return run_node(Settings(port=None, data=data), runtime=Runtime(wall_clock=wall_clock, run_in_thread=run_at_once))


class Client:
    """An HTTP client. ``connect`` simulates a gRPC client."""

    def __init__(self, node: nacos_core.Node) -> None:
        self.node = node
        self.connection = node._hub.connections.open("10.0.0.9", 1, grpc=False, now_ms=wall_clock())

    def ask(self, method: str, path: str, form: str) -> bytes:
        head = f"{method} /nacos/v1/ns/{path} HTTP/1.1\r\nHost: a\r\nContent-Length: {len(form)}\r\n"
        request = f"{head}Content-Type: application/x-www-form-urlencoded\r\n\r\n{form}".encode()
        self.node._hub.connections.feed(self.connection, request, wall_clock())
        self.node._process_events()
        return self.node._hub.connections.take_output(self.connection)

    def register(self, ip: str) -> None:
        assert b" 200 " in self.ask("POST", "instance", f"serviceName=orders&ip={ip}&port=80")

    def beat(self, ip: str) -> None:
        assert b"10200" in self.ask("PUT", "instance/beat", f"serviceName=orders&ip={ip}&port=80")


def connect(node: nacos_core.Node, ip: str) -> int:
    """Register an instance over a new connection and return the connection."""
    connection = node._hub.naming.open_publisher()
    node._hub.naming.register(connection, *KEY, f'[{{"ip":"{ip}","port":80}}]'.encode(), wall_clock())
    node._process_events()
    return connection


def listed(node: nacos_core.Node) -> list[str]:
    return sorted(host.ip for host in node.naming.list("orders").hosts)


def test_instances_survive_a_restart_until_their_grace_ends(tmp_path: Path) -> None:
    async def main() -> None:
        async with open_node(tmp_path) as node:
            for ip in ("10.0.0.1", "10.0.0.2"):
                Client(node).register(ip)
            for ip in ("10.0.1.1", "10.0.1.2"):
                connect(node, ip)
        async with open_node(tmp_path) as node:
            assert listed(node) == ["10.0.0.1", "10.0.0.2", "10.0.1.1", "10.0.1.2"]
            whys = {each.publisher: each.why for each in node._distro.publishers(*KEY)}
            assert "is gone (superseded)" in whys["10.0.0.1:80"]
            connect(node, "10.0.1.1")
            client = Client(node)
            for _ in range(round((GRACE_SECONDS + ADOPTED_SECONDS) / 5) + 1):
                client.beat("10.0.0.1")
                await trio.sleep(5)
            assert listed(node) == ["10.0.0.1", "10.0.1.1"]
            assert [owner.is_own for owner in node._distro.consistency().owners] == [True]

    run_in_virtual_time(main)


def test_instances_survive_a_crash(tmp_path: Path) -> None:
    async def main() -> None:
        async with open_node(tmp_path / "first") as node:
            client = Client(node)
            client.register("10.0.0.1")
            connect(node, "10.0.1.1")
            client.register("10.0.0.2")
            client.ask("DELETE", "instance", "serviceName=orders&ip=10.0.0.2&port=80")
            await trio.sleep(2 * SAVED_INSTANCES_GATHER_SECONDS)
            await trio.testing.wait_all_tasks_blocked()
            # The files that a killed process leaves.
            shutil.copytree(tmp_path / "first", tmp_path / "second")
        async with open_node(tmp_path / "second") as node:
            assert listed(node) == ["10.0.0.1", "10.0.1.1"]

    run_in_virtual_time(main)


@pytest.mark.thorough
def test_deregistrations_are_saved_while_removals_are_forgotten(tmp_path: Path) -> None:
    async def main() -> None:
        async with open_node(tmp_path) as node:
            client, count = Client(node), 250
            await trio.sleep(SAVED_INSTANCES_GATHER_SECONDS / 3)  # the next verification then meets gathered changes
            for number in range(count):
                client.register(f"10.0.0.{number}")
            for number in range(count):
                await trio.sleep(SAVED_INSTANCES_GATHER_SECONDS / 4.5)
                client.ask("DELETE", "instance", f"serviceName=orders&ip=10.0.0.{number}&port=80")
        async with open_node(tmp_path) as node:
            assert listed(node) == []

    trio.run(main, clock=trio.testing.MockClock(autojump_threshold=0))


@pytest.mark.thorough
def test_deregistration_after_a_restart_is_final(tmp_path: Path) -> None:
    async def main() -> None:
        async with open_node(tmp_path) as node:
            Client(node).register("10.0.0.1")
            connect(node, "10.0.1.1")
        async with open_node(tmp_path) as node:
            connection = connect(node, "10.0.1.1")
            Client(node).ask("DELETE", "instance", "serviceName=orders&ip=10.0.0.1&port=80")
            assert listed(node) == ["10.0.1.1"]
            await trio.sleep(2 * limits.DISTRO_HEARTBEAT_SECONDS)
            node._hub.connections.close(connection)
            node._process_events()
            assert listed(node) == []
            await trio.sleep(GRACE_SECONDS + ADOPTED_SECONDS)
        async with open_node(tmp_path) as node:
            assert listed(node) == []

    run_in_virtual_time(main)


def test_instances_of_the_embedding_program_end_with_the_node(tmp_path: Path) -> None:
    async def main() -> None:
        async with open_node(tmp_path) as node:
            await node.naming.register("orders", "10.0.0.1", 80)
        async with open_node(tmp_path) as node:
            assert listed(node) == []

    run_in_virtual_time(main)


def test_damaged_file_is_reported_and_ignored(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    path = tmp_path / INSTANCES_FILE

    async def main() -> None:
        async with open_node(tmp_path) as node:
            Client(node).register("10.0.0.1")
            await trio.sleep(1)
            Client(node).register("10.0.0.2")
        whole = path.read_bytes()
        for damaged, found in ((whole[:-1], ["10.0.0.1"]), (b"x" + whole[1:], []), (b"\0" * 7, []), (b"", [])):
            path.write_bytes(damaged)
            caplog.clear()
            async with open_node(tmp_path) as node:
                assert listed(node) == found
            assert bool(damaged) == ("ignoring the rest of the saved instances" in caplog.text)
        path.unlink()
        async with open_node(tmp_path) as node:
            assert listed(node) == []

    run_in_virtual_time(main)


@pytest.mark.thorough
def test_file_is_rewritten_when_it_has_grown(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nacos_core.system.journal.JOURNAL_BYTES_MIN", 4_000)
    monkeypatch.setattr("nacos_core.consensus.distro.saved_instances.SAVED_INSTANCES_PAGE_BYTES", 500)

    async def main() -> None:
        async with open_node(tmp_path) as node:
            client = Client(node)
            for number in range(20):
                client.register(f"10.0.0.{number}")
            for number in range(100):
                form = f"serviceName=orders&ip=10.0.0.1&port=80&metadata=n%3D{number}"
                client.ask("POST", "instance", form)
                await trio.sleep(2 * SAVED_INSTANCES_GATHER_SECONDS)
            assert (tmp_path / INSTANCES_FILE).stat().st_size < 8_000
        async with open_node(tmp_path) as node:
            assert len(listed(node)) == 20
            (host,) = (host for host in node.naming.list("orders").hosts if host.ip == "10.0.0.1")
            assert host.metadata == {"n": "99"}

    run_in_virtual_time(main)


@pytest.mark.thorough
def test_file_that_grows_by_new_records_is_not_rewritten(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nacos_core.system.journal.JOURNAL_BYTES_MIN", 1_000)

    async def main() -> None:
        async with open_node(tmp_path) as node:
            await trio.sleep(1)  # the file is rewritten at the start
            client = Client(node)
            with (tmp_path / INSTANCES_FILE).open("rb") as first_file:
                for number in range(100):
                    client.register(f"10.0.0.{number}")
                    await trio.sleep(SAVED_INSTANCES_GATHER_SECONDS / 4)
                await trio.sleep(1)
                assert len(first_file.read()) > 10_000
            size_bytes = len(node.hub.distro.load(b"", 1_000_000)[0])
            assert 0.9 * size_bytes < node.hub.distro.records_bytes < size_bytes

    run_in_virtual_time(main)


def test_changes_in_many_batches_survive_a_crash(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nacos_core.consensus.distro.driver.SAVED_INSTANCES_BATCH_BYTES", 500)
    ips = sorted(f"10.0.0.{number}" for number in range(50))

    async def main() -> None:
        async with open_node(tmp_path / "first") as node:
            await trio.sleep(1)  # the file is rewritten at the start
            client = Client(node)
            for ip in ips:
                client.register(ip)
            await trio.sleep(2 * SAVED_INSTANCES_GATHER_SECONDS)
            await trio.testing.wait_all_tasks_blocked()
            shutil.copytree(tmp_path / "first", tmp_path / "second")
        async with open_node(tmp_path / "second") as node:
            assert listed(node) == ips

    run_in_virtual_time(main)


def test_write_of_an_abandoned_thread_is_harmless(tmp_path: Path) -> None:
    late = []

    async def run_in_thread(call: Callable[..., None], *arguments: object, abandon_on_cancel: bool) -> None:
        if arguments[0] == INSTANCES_FILE:
            late.append(partial(call, *arguments))
            await trio.sleep_forever()
        call(*arguments)  # the file is rewritten at the start

    async def main() -> None:
        hub = SimpleNamespace(distro=SimpleNamespace(load=lambda _cursor, _size: (b"", b"")))
        saved = SavedInstances(storage=Folder(tmp_path), hub=hub, run_in_thread=run_in_thread)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(saved.run)
            for batch in (b"first", b"second"):
                saved.save(batch)
                await trio.testing.wait_all_tasks_blocked()
            saved.close()
            nursery.cancel_scope.cancel()

    trio.run(main)
    content = (tmp_path / INSTANCES_FILE).read_bytes()
    assert content.index(b"first") < content.index(b"second")
    (write,) = late
    write()
    assert (tmp_path / INSTANCES_FILE).read_bytes() == content
