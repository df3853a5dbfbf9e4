"""A test waits until the clients of its process have applied a change."""

import threading
import time
from functools import partial

import anyio
import anyio.to_thread
import pytest

import nacos_core
import nacos_core.testing
from nacos_core.server.push.driver import Pushes
from support.client_runs import run
from support.patience import PATIENCE_S
from support.ports import closed_address


@pytest.fixture
def wait(nacos_server):
    return partial(nacos_server.wait_for_clients, timeout_seconds=PATIENCE_S)


def test_settings_and_instances_are_current_even_without_pushes(nacos_server, nacos_client, wait) -> None:
    seen = []
    note_slowly = lambda value: time.sleep(0.02) or seen.append(value["fee"])  # noqa: E731
    settings = nacos_client.config.live("a.yaml", dict, optional=True, on_change=note_slowly)
    nacos_server.naming.register("db", "10.0.0.1", 1)
    nacos_client.naming.select_one("db")
    nacos_server.faults.drop_pushes()
    for number in range(2, 6):
        nacos_server.config.publish("a.yaml", f"fee: {number}")
        nacos_server.naming.register("db", "10.0.0.1", number)
        nacos_server.naming.deregister("db", "10.0.0.1", number - 1)
        wait()
        assert (settings.value["fee"], seen[-1], nacos_client.naming.select_one("db").port) == (number,) * 3


def test_loops_over_watches_have_handled_the_change(nacos_server, nacos_client, wait) -> None:
    latest, started = {}, threading.Barrier(4)

    def follow(name: str, block) -> None:
        with block as changes:
            for value in changes:
                if name not in latest:
                    started.wait(PATIENCE_S)
                time.sleep(0.02)
                latest[name] = value

    config, naming = nacos_client.config, nacos_client.naming
    blocks = {"config": config.watch("a"), "service": naming.subscribe("db0"), "names": naming.watch(group="*")}
    threads = [threading.Thread(target=follow, args=each) for each in blocks.items()]
    for thread in threads:
        thread.start()
    started.wait(PATIENCE_S)
    with config.watch("a") as own:  # no loop consumes it, so it delays nothing
        for number in range(3):
            nacos_server.config.publish("a", str(number))
            nacos_server.naming.register(f"db{number}", "10.0.0.1", 1)
            nacos_server.naming.register("db0", "10.0.0.1", 1 + number)
            wait()
            assert latest["config"].text == own.next(PATIENCE_S).text == str(number)
            assert len(latest["service"].hosts) == len(latest["names"]) == number + 1
    nacos_server.reset()
    wait()
    assert (latest["config"], latest["service"].hosts, latest["names"]) == (None, (), frozenset())
    nacos_client.close()
    for thread in threads:
        thread.join()


@pytest.mark.parametrize("backend", ["trio", "asyncio"])
def test_asynchronous_test_waits_in_a_thread(nacos_server, wait, backend: str) -> None:
    async def work() -> None:
        async with nacos_core.open_client(nacos_server.url, namespace=nacos_server.namespace_id) as client:
            settings = await client.config.live("a.yaml", dict, optional=True)
            nacos_server.config.publish("a.yaml", "fee: 2")
            with pytest.raises(RuntimeError, match="would block the event loop"):
                wait()
            await anyio.to_thread.run_sync(wait)
            assert settings.value == {"fee": 2}

    run(backend, work)


@pytest.mark.thorough
@pytest.mark.parametrize("is_watch_late", [False, True])
def test_clients_of_a_cluster_have_the_change_of_another_member(nacos_cluster, monkeypatch, is_watch_late) -> None:
    if is_watch_late:  # a follower without listeners learns only from the next heartbeat that it may tell them
        monkeypatch.setattr(Pushes, "has_listeners", lambda pushes: False)
    follower = (nacos_cluster.leader() + 1) % 3
    with nacos_core.connect(nacos_cluster.addresses[follower], request_timeout_seconds=PATIENCE_S) as client:
        settings = client.config.live("a.yaml", dict, optional=True)
        for number in range(10):
            nacos_cluster[(follower + 1 + number % 2) % 3].config.publish("a.yaml", f"fee: {number}")
            nacos_cluster.wait_for_clients(timeout_seconds=PATIENCE_S)
            assert settings.value == {"fee": number}


def test_wait_fails_without_a_client_of_the_server(wait) -> None:
    with nacos_core.connect(closed_address()), pytest.raises(AssertionError, match="no client in this process"):
        wait()


@pytest.mark.thorough
def test_timeout_names_the_configuration_and_the_cause(nacos_server, nacos_client, wait) -> None:
    settings = nacos_client.config.live("a.yaml", dict, optional=True)
    with nacos_server.faults.refuse("config.get"):
        nacos_server.config.publish("a.yaml", "fee: 2")
        with pytest.raises(AssertionError, match=r"not up to date after 2 s: .*a\.yaml; refused by a test"):
            nacos_server.wait_for_clients(timeout_seconds=2)
    with pytest.raises(ValueError, match="must be positive"):
        nacos_server.wait_for_clients(timeout_seconds=0)
    wait()
    assert (settings.value, settings.is_stale) == ({"fee": 2}, False)


def test_reset_never_shows_seeds_as_missing() -> None:
    seeds = {"configs": {f"{number}.yaml": "fee: 1" for number in range(100)}}
    errors = []
    with nacos_core.testing.server(seeds=seeds) as server, nacos_core.connect(server.address) as client:
        settings = client.config.live(["0.yaml", "99.yaml"], dict, on_error=errors.append)
        for _ in range(5):
            server.config.publish("99.yaml", "fee: 2")
            server.wait_for_clients(timeout_seconds=PATIENCE_S)
            server.reset()
            server.wait_for_clients(timeout_seconds=PATIENCE_S)
            assert (settings.value, errors) == ({"fee": 1}, [])
