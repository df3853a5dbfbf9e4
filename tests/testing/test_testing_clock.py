"""Time on demand: what expires, and what must not."""

import json
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator
from contextlib import closing
from http.client import HTTPConnection
from itertools import count

import pytest
import trio

import nacos_core
import nacos_core.testing
from nacos_core import limits
from nacos_core.features.accounts.limits import TOKEN_TTL_SECONDS
from nacos_core.features.naming.tasks.heartbeat import EMPTY_SERVICE_SCAN_SECONDS
from nacos_core.testing.clock import MovableClock
from support.patience import PATIENCE_S


@pytest.fixture(scope="module")
def shared() -> Iterator[nacos_core.testing.Server]:
    with nacos_core.testing.server(auth=True, stopped_clock=True) as server:
        yield server


@pytest.fixture
def server(shared: nacos_core.testing.Server) -> Iterator[nacos_core.testing.Server]:
    yield shared
    shared.reset()


def call(server: nacos_core.testing.Server, method: str, path: str, **parameters: object) -> bytes:
    url = f"{server.url}{path}?{urllib.parse.urlencode(parameters)}"
    with urllib.request.urlopen(urllib.request.Request(url, method=method), timeout=PATIENCE_S) as response:
        return response.read()


def log_in(server: nacos_core.testing.Server) -> str:
    answer = json.loads(call(server, "POST", "/nacos/v1/auth/login", username="nacos", password="nacos"))
    return answer["accessToken"]


def connections(server: nacos_core.testing.Server) -> list[tuple[int, str]]:
    return server._running.node.hub.connections.clients()


@pytest.mark.parametrize(
    ("metadata", "steps"),
    [
        ({}, (14, 2, 13, 2)),
        ({"preserved.heart.beat.timeout": "120000", "preserved.ip.delete.timeout": "240000"}, (100, 21, 100, 20)),
    ],
    ids=["default timeouts", "timeouts in the metadata"],
)
def test_instance_without_beats_becomes_unhealthy_and_is_removed(server, metadata, steps) -> None:
    register = {"serviceName": "orders", "ip": "10.0.0.1", "port": 80, "accessToken": log_in(server)}
    call(server, "POST", "/nacos/v1/ns/instance", metadata=json.dumps(metadata), **register)
    server.naming.register("orders", "10.0.0.2", 80)
    healthy = []
    for seconds in steps:
        server.advance(seconds=seconds)
        healthy.append({host.ip: host.healthy for host in server.naming.list("orders").hosts})
    both, late, gone = ({"10.0.0.1": flag, "10.0.0.2": True} for flag in (True, False, None))
    gone.pop("10.0.0.1")
    assert healthy == [both, late, late, gone]


def test_metadata_can_shorten_the_timeouts_of_beats(server) -> None:
    short = {"heart.beat.interval": "1000", "heart.beat.timeout": "2000", "ip.delete.timeout": "4000"}
    metadata = json.dumps({f"preserved.{name}": value for name, value in short.items()})
    register = {"serviceName": "orders", "ip": "10.0.0.1", "port": 80, "accessToken": log_in(server)}
    call(server, "POST", "/nacos/v1/ns/instance", metadata=metadata, **register)
    server.advance(seconds=3)
    assert not any(host.healthy for host in server.naming.list("orders").hosts)
    server.advance(seconds=2)
    assert server.naming.list("orders").hosts == ()


def test_locks_expire(server) -> None:
    token = server.locks.acquire("report", expires_after_ms=60_000)
    server.advance(seconds=59)
    assert server.locks.acquire("report") is None
    server.advance(seconds=2)
    assert server.locks.holder("report") is None
    assert server.locks.acquire("report") > token


def test_request_during_an_advance_arrives_after_it(server, monkeypatch: pytest.MonkeyPatch) -> None:
    """A renewal or a beat in the middle would keep alive what the test wants to expire."""
    clock = server._running.clock
    postpone, skips, before_ms = clock.on_skip, count(), clock.wall_ms()

    def send_after_first_skip(milliseconds: int) -> None:
        postpone(milliseconds)
        if next(skips) == 0:
            connection.request("GET", "/nacos/v1/cs/configs?dataId=a&group=g")
            time.sleep(0.2)  # the event loop finds the request before it skips again

    with closing(HTTPConnection(server.address, timeout=PATIENCE_S)) as connection:
        monkeypatch.setattr(clock, "on_skip", send_after_first_skip)
        server.advance(seconds=3600)
        assert connection.getresponse().status == 403
    assert server.wait_for("config.get").time_ms >= before_ms + 3_600_000


def test_tokens_expire(server) -> None:
    server.config.publish("a", "1")
    query = {"dataId": "a", "group": "DEFAULT_GROUP", "accessToken": log_in(server)}
    server.advance(seconds=TOKEN_TTL_SECONDS - 60)
    assert call(server, "GET", "/nacos/v1/cs/configs", **query) == b"1"
    server.advance(seconds=61)
    with pytest.raises(urllib.error.HTTPError, match="403") as refused:
        call(server, "GET", "/nacos/v1/cs/configs", **query)
    refused.value.close()
    assert call(server, "GET", "/nacos/v1/cs/configs", **query | {"accessToken": log_in(server)}) == b"1"


def test_empty_services_are_removed(server) -> None:
    server.naming.register("orders", "10.0.0.1", 80)
    server.naming.deregister("orders", "10.0.0.1", 80)
    assert server.naming.services().names == ["orders"]
    server.advance(seconds=limits.EMPTY_SERVICE_UNCHANGED_MS / 1000 + EMPTY_SERVICE_SCAN_SECONDS + 1)
    assert server.naming.services().names == []


@pytest.mark.thorough
def test_connected_client_keeps_its_instances_and_notifications(server) -> None:
    with nacos_core.connect(server.url, username="nacos", password="nacos") as client:
        client.naming.register("orders", "10.0.0.1", 80)
        with client.config.watch("a") as changes:
            assert next(changes) is None
            before = connections(server)
            for seconds in (31, 3600, 86_400):
                server.advance(seconds=seconds)
                assert [host.ip for host in server.naming.list("orders").hosts] == ["10.0.0.1"]
            assert connections(server) == before
            server.config.publish("a", "1")
            assert changes.next(timeout_seconds=PATIENCE_S).text == "1"


def test_frozen_time_of_a_test_affects_neither_server_nor_client(server, monkeypatch: pytest.MonkeyPatch) -> None:
    """Replace the clocks as freezegun does, the monotonic ones with seconds since 1970. They tick, so nothing hangs."""
    token = log_in(server)
    register = {"serviceName": "orders", "ip": "10.0.0.1", "port": 80, "accessToken": token}
    with nacos_core.connect(server.url) as client, monkeypatch.context() as frozen:
        for name in ("time", "monotonic", "perf_counter"):
            frozen.setattr(time, name, lambda: 4e9 + time.process_time())
            frozen.setattr(time, f"{name}_ns", lambda: 4 * 10**18 + time.process_time_ns())
        server.advance(seconds=1)
        call(server, "POST", "/nacos/v1/ns/instance", **register)  # the token is still valid
        assert client._background._loop.time() < 4e9
    server.advance(seconds=40)
    assert not server.naming.list("orders").hosts


def test_time_only_moves_forward(server) -> None:
    with pytest.raises(ValueError, match="time only moves forward, got -1 s"):
        server.advance(seconds=-1)


def test_skipped_time_wakes_sleeping_tasks_in_order() -> None:
    clock, woken = MovableClock(), []

    async def sleep(seconds: float) -> None:
        await trio.sleep(seconds)
        woken.append(seconds)

    async def main() -> None:
        async with trio.open_nursery() as nursery:
            for seconds in (7200, 60, 3600):
                nursery.start_soon(sleep, seconds)
            await clock.pass_time(3700, 4)
            assert woken == [60, 3600]
            assert await clock.skip_pauses(lambda: len(woken) == 3, skipped_seconds=3600, real_seconds=PATIENCE_S)
            assert not await clock.skip_pauses(lambda: False, skipped_seconds=1, real_seconds=0.01)

    trio.run(main, clock=clock)
