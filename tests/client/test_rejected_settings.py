"""A rejected version is not in use: neither as the value, nor in the cache, nor after a restart."""

import queue
import sys
import time
from dataclasses import dataclass

import anyio
import pytest

import nacos_core
from nacos_core import InvalidSettings, SettingsError
from nacos_core.client import live
from support import stopped
from support.patience import PATIENCE_S, wait_until
from support.ports import cut_off

NAME = "db.yaml"
OFFLINE = {"request_timeout_seconds": 0.2}


@dataclass
class Database:
    password: str


def log_in(database: Database) -> None:
    if database.password == "wrong":
        raise ConnectionError(database.password)


async def log_in_later(database: Database) -> None:
    await anyio.lowlevel.checkpoint()
    log_in(database)


@pytest.fixture
def server():
    with stopped.server() as running:
        running.config.publish(NAME, "password: first")
        yield running


@pytest.mark.parametrize(
    ("callbacks", "reason"),
    [
        ({"check": log_in}, "check raised ConnectionError"),
        ({"check": log_in_later}, "check raised ConnectionError"),
        ({"check": lambda new: new.password != "wrong"}, "check returned False"),
        ({"on_change": log_in}, "on_change raised ConnectionError"),
        ({"on_change": lambda new: new.password == "wrong" and sys.exit(1)}, "on_change raised SystemExit"),
    ],
)
def test_rejected_version_is_not_in_use_also_after_restarts(server, tmp_path, callbacks, reason) -> None:
    errors: queue.Queue[InvalidSettings] = queue.Queue()
    with nacos_core.connect(server.address, cache=tmp_path) as client:
        settings = client.config.live(NAME, Database, on_error=errors.put, **callbacks)
        server.config.publish(NAME, "password: wrong")
        assert errors.get(timeout=PATIENCE_S) is settings.error
        assert (settings.value.password, str(settings.error)) == ("first", f"invalid settings in {NAME}: {reason}")
        wait_until(lambda: [each.reason for each in client.config.delivery(NAME).clients] == [reason])
    with nacos_core.connect(**cut_off(server.address), cache=tmp_path, **OFFLINE) as client:
        assert client.config.live(NAME, Database).value.password == "first"
    with nacos_core.connect(server.address, cache=tmp_path) as client:
        settings = client.config.live(NAME, Database, **callbacks)
        assert (settings.value.password, reason in str(settings.error)) == ("first", True)
        server.config.publish(NAME, "password: second")
        wait_until(lambda: (settings.value.password, settings.error) == ("second", None))


def test_check_runs_before_anything_reads_the_value(server) -> None:
    seen: list[tuple[str, str | None]] = []
    settings = None

    def check(new: Database) -> None:
        seen.append((new.password, settings and settings.value.password))

    with nacos_core.connect(server.address) as client:
        settings = client.config.live(NAME, Database, check=check)
        for content in ("password: first # the same value", "password: second"):
            server.config.publish(NAME, content)
            server.wait_for_clients(timeout_seconds=PATIENCE_S)
    assert seen == [("first", None), ("second", "first")]


def test_start_fails_if_no_value_passes_the_check(server, tmp_path, caplog) -> None:
    server.config.publish(NAME, "password: wrong")
    with nacos_core.connect(server.address, cache=tmp_path) as client:
        client.config.live(NAME, Database).close()
        with pytest.raises(InvalidSettings, match="check raised ConnectionError"):
            client.config.live(NAME, Database, check=log_in)
        assert "in log_in" in caplog.text
        with pytest.raises(SettingsError, match="check must be a function, got a bool"):
            client.config.live(NAME, Database, check=True)
    with (
        nacos_core.connect(**cut_off(server.address), cache=tmp_path, **OFFLINE) as client,
        pytest.raises(InvalidSettings, match="check raised ConnectionError"),
    ):
        client.config.live(NAME, Database, check=log_in)


@pytest.mark.parametrize("backend", ["asyncio", "trio"])
def test_initial_gives_the_first_value_to_on_change(server, backend) -> None:
    seen: list[Database] = []

    async def main() -> None:
        async with nacos_core.open_client(server.address) as client:
            await client.config.live(NAME, Database, check=log_in_later, on_change=seen.append, initial=True)
            assert seen == [Database("first")]

    anyio.run(main, backend=backend)


def test_value_reaches_the_cache_if_on_change_ends_the_client(server, tmp_path) -> None:
    changes: queue.Queue[Database] = queue.Queue()
    with nacos_core.connect(server.address, cache=tmp_path) as client:
        client.config.live(NAME, Database, on_change=lambda new: (changes.put(new), time.sleep(0.05)))
        server.config.publish(NAME, "password: second")
        changes.get(timeout=PATIENCE_S)
    with nacos_core.connect(**cut_off(server.address), cache=tmp_path, **OFFLINE) as client:
        assert client.config.live(NAME, Database).value.password == "second"


def test_worker_starts_with_a_checked_version_while_its_database_is_down(server, tmp_path) -> None:
    with nacos_core.connect(server.address, cache=tmp_path) as client:
        client.config.live(NAME, Database, check=log_in).close()
        assert client.config.live(NAME, Database, check=lambda _: False).value.password == "first"
        server.config.publish(NAME, "password: second")
        settings = client.config.live(NAME, Database, check=lambda _: False)
        assert (settings.value.password, "check returned False" in str(settings.error)) == ("first", True)


def test_rejected_version_is_applied_once_it_passes_the_check(server, monkeypatch) -> None:
    monkeypatch.setattr(live, "_RETRY_SECONDS", 0.01)
    accepted, errors = {"first"}, []
    with nacos_core.connect(server.address) as client:
        settings = client.config.live(NAME, Database, check=lambda it: it.password in accepted, on_error=errors.append)
        server.config.publish(NAME, "password: late")
        wait_until(lambda: errors)
        accepted.add("late")
        wait_until(lambda: [each.state for each in client.config.delivery(NAME).clients] == ["applied"])
        assert (settings.value.password, settings.error, len(errors)) == ("late", None, 1)
