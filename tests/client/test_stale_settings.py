"""An application learns that its settings no longer reload: by ``is_stale``, one warning, and one line at the end."""

import logging
import os
import sys
import threading
from collections.abc import Iterator
from pathlib import Path

import anyio
import pytest

import nacos_core
import nacos_core.testing
from nacos_core.client import outages
from nacos_core.client.http.fallback import FallbackSession
from nacos_core.client.opening import run_client
from nacos_core.client.servers import parse_servers
from support import stopped
from support.accounts import Accounts
from support.client_clock import ClientClock
from support.client_runs import eventually, run
from support.node_thread import NodeThread
from support.patience import PATIENCE_S, wait_until
from support.ports import closed_address

pytestmark = pytest.mark.filterwarnings("ignore:.*use of fork:DeprecationWarning")


class Log:
    def __init__(self, caplog: pytest.LogCaptureFixture, clock: ClientClock) -> None:
        self._caplog = caplog
        self._clock = clock

    def _find(self, lowest: int, highest: int, prefix: str) -> list[str]:
        records = [each for each in list(self._caplog.records) if each.name.startswith(prefix)]
        return [each.getMessage() for each in records if lowest <= each.levelno <= highest]

    @property
    def warnings(self) -> list[str]:
        return self._find(logging.WARNING, logging.CRITICAL, "nacos_core.client")

    @property
    def recoveries(self) -> list[str]:
        return self._find(logging.INFO, logging.INFO, outages.__name__)

    def wait_for_retries(self, count: int = 3) -> None:
        before = len(self._find(logging.DEBUG, logging.DEBUG, outages.__name__))
        self._clock.skip_until(
            lambda: len(self._find(logging.DEBUG, logging.DEBUG, outages.__name__)) >= before + count
        )

    def check_one_outage(self, text: str) -> None:
        self._clock.skip_until(lambda: self.recoveries)
        assert (len(self.warnings), len(self.recoveries)) == (1, 1), self.warnings
        assert text in self.warnings[0]


@pytest.fixture
def log(caplog: pytest.LogCaptureFixture, client_clock: ClientClock) -> Log:
    caplog.set_level(logging.DEBUG, "nacos_core.client")
    return Log(caplog, client_clock)


@pytest.fixture
def until(client_clock: ClientClock):
    return client_clock.skip_until


@pytest.fixture
def server() -> Iterator[nacos_core.testing.Server]:
    with stopped.server(seeds={"configs": {"a.yaml": "fee: 1", "b.yaml": "fee: 1"}}) as running:
        yield running


def connect(address: str, **options) -> nacos_core.BlockingClient:
    return nacos_core.connect(address, request_timeout_seconds=PATIENCE_S, **options)


def test_each_loss_of_the_server_has_one_warning_and_one_recovery(node: NodeThread, log: Log, until) -> None:
    with connect(f"{node.url},{node.url}") as client, client.naming.subscribe("db"), client.naming.watch():
        settings = client.config.live(["a.yaml", "b.yaml"], dict, optional=True)
        client.naming.register("orders", "10.0.0.1", 80)
        for count in (1, 2):
            assert not settings.is_stale
            node.stop()
            until(lambda: settings.is_stale)
            log.wait_for_retries()
            node.start()
            until(lambda: len(log.recoveries) == count)  # noqa: B023
            assert len(log.warnings) == count
            assert len(client.naming.list("orders").hosts) == 1
        assert "no server answers" in log.warnings[0]
        assert (settings.is_stale, settings.error) == (False, None)
    assert settings.is_stale
    assert len(log.warnings) == 2


@pytest.mark.usefixtures("skipped_waits")
def test_client_without_watches_only_raises_errors(log: Log) -> None:
    with connect(closed_address()) as client:
        for call in (client.config.get, client.naming.select_one, lambda name: client.config.live(name, dict)):
            with pytest.raises(nacos_core.Unreachable):
                call("a.yaml")
    assert log.warnings == []


@pytest.mark.thorough
def test_change_to_another_member_is_no_outage(log: Log, until) -> None:
    with stopped.cluster() as cluster, connect(cluster.address) as client:
        settings = client.config.live("a.yaml", dict, optional=True)
        cluster.kill(cluster.addresses.index(client.server.removeprefix("http://")))
        cluster[cluster.leader()].config.publish("a.yaml", "fee: 2")
        until(lambda: cluster.advance(seconds=0.1) or settings.value)  # a follower may need the next heartbeat
        assert (settings.is_stale, log.warnings) == (False, [])


@pytest.mark.thorough
def test_member_without_majority_makes_settings_stale(log: Log, until) -> None:
    with stopped.cluster() as cluster, connect(cluster.addresses[0]) as client:
        settings = client.config.live("a.yaml", dict, optional=True)
        cluster.partition({0}, {1, 2})
        until(lambda: cluster.advance(seconds=2) or settings.is_stale)
        cluster[cluster.leader()].config.publish("a.yaml", "fee: 2")
        cluster.heal()
        until(lambda: cluster.advance(seconds=1) or (settings.value and not settings.is_stale))
        log.check_one_outage("is out of date")


def test_silent_server_makes_settings_stale(server, log: Log, monkeypatch, client_clock: ClientClock, until) -> None:
    async def get_no_answer(*_) -> None:
        client_clock.skip(PATIENCE_S)
        await anyio.sleep_forever()

    with connect(server.address) as client:
        settings = client.config.live("a.yaml", dict)
        opened = client._running().client._session
        with monkeypatch.context() as patch:
            patch.setattr(opened, "_check", get_no_answer)
            until(lambda: settings.is_stale)
            log.wait_for_retries()
        until(lambda: not settings.is_stale)
        log.check_one_outage("no response")


@pytest.mark.thorough
def test_settings_from_the_cache_are_stale_until_they_have_the_current_value(
    node, log: Log, tmp_path: Path, until
) -> None:
    with connect(node.url, cache=tmp_path) as client, connect(node.url) as other:
        client.config.publish("a.yaml", "fee: 1")
        client.config.live("a.yaml", dict).close()
        client.close()
        other.config.publish("a.yaml", "fee: 2")
    node.stop()
    seen = []
    with connect(node.url, cache=tmp_path) as client:
        settings = client.config.live("a.yaml", dict, on_change=lambda value: seen.append(settings.is_stale))
        assert (settings.value, settings.is_stale) == ({"fee": 1}, True)
        log.wait_for_retries()
        node.start()
        until(lambda: not settings.is_stale)
        assert (settings.value, seen) == ({"fee": 2}, [True])
        log.check_one_outage("starting with the cached settings a.yaml")


def test_changed_password_and_removed_permission_make_settings_stale(log: Log, until) -> None:
    """The server sends no push then, and skips a forbidden key in a request with others."""
    with stopped.server(auth=True) as server:
        accounts = Accounts(int(server.address.rpartition(":")[2]), "nacos")
        accounts.add("ann")
        for name in "ab":
            accounts.permit("ann", f"public:*:config/{name}.yaml", "r")
        with connect(server.address, username="ann", password="password of ann") as client:
            first, second = (client.config.live(name, dict, optional=True) for name in ("a.yaml", "b.yaml"))
            accounts.forbid("ann", "public:*:config/a.yaml", "r")
            until(lambda: first.is_stale)
            for name in ("a.yaml", "b.yaml"):
                server.config.publish(name, "fee: 2")
            until(lambda: second.value)
            log.wait_for_retries()
            assert (first.is_stale, second.is_stale, log.recoveries) == (True, False, [])
            accounts.permit("ann", "public:*:config/a.yaml", "r")
            until(lambda: not first.is_stale)
            assert first.value == {"fee": 2}
            log.check_one_outage("needs the right 'r'")

            accounts.do("PUT", "user", username="ann", newPassword="another password")
            until(lambda: first.is_stale and second.is_stale)
            log.wait_for_retries(2)
            accounts.do("PUT", "user", username="ann", newPassword="password of ann")
            until(lambda: server.advance(seconds=10) or len(log.recoveries) == 2)
            assert (first.is_stale, second.is_stale, len(log.warnings)) == (False, False, 2)
            assert "password of ann" not in "".join(log.warnings)


def test_invalid_content_is_an_error_but_not_stale(server, log: Log) -> None:
    with connect(server.address) as client:
        settings, other = client.config.live("a.yaml", dict), client.config.live("a.yaml", dict)
        server.config.publish("a.yaml", "fee: [")
        server.wait_for_clients(timeout_seconds=PATIENCE_S)
        other.close()
        assert (settings.error is None, settings.is_stale, other.is_stale) == (False, False, True)


def test_callback_that_hangs_makes_settings_stale(server, log: Log, until) -> None:
    may_return = threading.Event()
    with connect(server.address) as client:
        settings = client.config.live("a.yaml", dict, on_change=lambda value: may_return.wait(PATIENCE_S))
        server.config.publish("a.yaml", "fee: 2")
        until(lambda: settings.is_stale)
        may_return.set()
        log.check_one_outage("a callback has not returned")
        assert not settings.is_stale


def test_settings_that_were_read_over_http_are_stale(server, log: Log, backend: str) -> None:
    async def work() -> None:
        offset = int(closed_address().rpartition(":")[2]) - int(server.address.rpartition(":")[2])
        options = {"namespace": "", "login": None, "tls": None, "cache": None, "request_timeout_seconds": PATIENCE_S}
        async with run_client(FallbackSession, parse_servers(server.address, offset), **options) as client:
            settings = await client.config.live("a.yaml", dict)

            async def is_stale() -> bool:
                return settings.is_stale

            await eventually(is_stale)
            assert (settings.value, len(log.warnings)) == ({"fee": 1}, 1)

    run(backend, work)


def holds_in_fork(check) -> bool:
    if (child := os.fork()) == 0:
        try:
            os._exit(0 if check() else 1)
        finally:
            os._exit(2)
    return os.waitpid(child, 0)[1] == 0


@pytest.mark.skipif(sys.platform == "win32", reason="needs fork")
@pytest.mark.thorough
def test_forked_process_knows_whether_its_settings_reload(server, log: Log, until) -> None:
    async def fork_beside_asynchronous_client() -> None:
        async with nacos_core.open_client(server.address) as client:
            settings = await client.config.live("a.yaml", dict)
            assert holds_in_fork(lambda: settings.is_stale)
            assert not settings.is_stale

    run("asyncio", fork_beside_asynchronous_client)
    with connect(server.address) as client:
        settings = client.config.live("a.yaml", dict)
        assert holds_in_fork(lambda: not settings.is_stale)
        assert holds_in_fork(lambda: client.close() or settings.is_stale)
        with server.faults.refuse("config.listen"):
            server.config.publish("a.yaml", "fee: 2")
            until(lambda: settings.is_stale)
            assert holds_in_fork(lambda: settings.is_stale and client.config.get("b.yaml") and settings.is_stale)
        until(lambda: not settings.is_stale)
        with server.faults.refuse("config.listen"):
            server.config.publish("a.yaml", "fee: 3")
            until(lambda: settings.is_stale)
        assert holds_in_fork(lambda: wait_until(lambda: not settings.is_stale) and settings.value == {"fee": 3})


@pytest.mark.thorough
def test_busy_configuration_does_not_delay_the_renewal_of_others(server, log: Log, until) -> None:
    with connect(server.address) as client, server.faults.drop_pushes(name="a.yaml"):
        quiet, _ = client.config.live("a.yaml", dict), client.config.live("b.yaml", dict)
        server.wait_for_clients(timeout_seconds=PATIENCE_S)
        server.config.publish("a.yaml", "fee: 2")
        numbers = iter(range(10**6))
        until(lambda: [server.config.publish("b.yaml", f"fee: {next(numbers)}")] and quiet.value == {"fee": 2})
