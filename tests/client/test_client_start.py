"""The start of a client without a server: when it waits, when it answers from its cache, and from whose cache."""

import json
from collections.abc import Awaitable, Callable
from pathlib import Path

import anyio
import pytest
import trio
import trio.testing

import nacos_core
from nacos_core import Unreachable
from nacos_core.client.cache import Cache
from nacos_core.client.servers import parse_servers
from nacos_core.client.session import Session
from support.client_runs import run
from support.node_thread import NodeThread
from support.patience import PATIENCE_S, wait_until

KEY = ("public", "DEFAULT_GROUP", "a.yaml")


async def subscribe(client: nacos_core.Client) -> object:
    async with client.naming.subscribe("shop") as states:
        return await anext(states)


READS: dict[str, Callable[[nacos_core.Client], Awaitable[object]]] = {
    "get": lambda client: client.config.get("a.yaml"),
    "live": lambda client: client.config.live(["a.yaml", "absent.yaml"], dict, optional=["absent.yaml"]),
    "list": lambda client: client.naming.list("shop"),
    "select_one": lambda client: client.naming.select_one("shop"),
    "subscribe": subscribe,
}
CALLS = READS | {
    "services": lambda client: client.naming.services(),
    "publish": lambda client: client.config.publish("b", "1"),
    "register": lambda client: client.naming.register("stock", "10.0.0.1", 80),
}


def measure(monkeypatch, failure: str, calls, servers: str, **options) -> list[tuple[float, bool]]:
    """Return the seconds of each call on a simulated clock, and whether it has answered."""

    async def fail(*_: object) -> None:
        if failure == "silent":
            await anyio.sleep_forever()
        raise ConnectionRefusedError

    async def work() -> list[tuple[float, bool]]:
        results = []
        async with nacos_core.open_client(servers, **options) as client:
            for call in calls:
                began, has_answered = trio.current_time(), True
                try:
                    await call(client)
                except Unreachable:
                    has_answered = False
                results.append((trio.current_time() - began, has_answered))
        return results

    async def at_once(call, *arguments, **_):
        return call(*arguments)  # the clock would jump while a thread works

    monkeypatch.setattr(Session, "_open_stream", fail)
    monkeypatch.setattr(anyio.to_thread, "run_sync", at_once)
    return trio.run(work, clock=trio.testing.MockClock(autojump_threshold=0))


@pytest.mark.parametrize("failure", ["refused", "silent"])
def test_call_without_a_cache_tries_until_its_timeout(failure, monkeypatch):
    results = measure(monkeypatch, failure, CALLS.values(), "127.0.0.1:1", request_timeout_seconds=30)
    assert results == len(CALLS) * [(pytest.approx(30), False)]


@pytest.mark.parametrize("failure", ["refused", "silent"])
@pytest.mark.parametrize("count", [1, 5], ids=["one server", "more than the timeout can try"])
def test_only_the_first_cached_read_waits(failure, count, node: NodeThread, monkeypatch, tmp_path):
    async def fill() -> None:
        async with nacos_core.open_client(node.url, cache=tmp_path / "cache") as client:
            await client.config.publish("a.yaml", "a: 1")
            await client.naming.register("shop", "10.0.0.1", 80)
            for read in READS.values():
                await read(client)

    run("trio", fill)
    servers = ",".join([node.url, *(f"127.0.0.1:{port}" for port in range(1, count))])
    later = [*READS.values(), lambda client: client.naming.register("stock", "10.0.0.1", 80, or_later=True)]
    first, *others = measure(monkeypatch, failure, [READS["get"], *later], servers, cache=tmp_path / "cache")
    assert first == (pytest.approx(min(3 * count, 5) if failure == "silent" else 0, abs=0.2), True)
    assert others == len(later) * [(0, True)]


def test_application_may_start_before_its_node(node: NodeThread):
    async def work() -> None:
        await anyio.to_thread.run_sync(node.stop)
        async with (
            nacos_core.open_client(node.url, request_timeout_seconds=PATIENCE_S) as client,
            anyio.create_task_group() as tasks,
        ):
            for call in CALLS.values():
                tasks.start_soon(call, client)
            while client._session._failed_rounds < 2:  # noqa: ASYNC110
                await anyio.sleep(0.01)
            await anyio.to_thread.run_sync(node.start)

    with nacos_core.connect(node.url) as client:
        client.config.publish("a.yaml", "a: 1")
    run("asyncio", work)
    with nacos_core.connect(node.url) as client:
        assert client.config.get("b").text == "1"


def test_reads_leave_the_cache_and_count_a_reconnection_when_the_node_is_back(node: NodeThread, tmp_path):
    with nacos_core.connect(node.url, cache=tmp_path / "cache") as client:
        client.config.publish("a", "1")
        assert (client.config.get("a").is_stale, client.counters.reconnections) == (False, 0)
        node.stop()
        assert client.config.get("a").is_stale
        node.start()
        wait_until(lambda: not client.config.get("a").is_stale)
        assert client.counters.reconnections == 1


def use_cache(folder: Path, servers: str, text: str | None = None, used: str = "") -> str | None:
    """Save a text from the servers in ``used``, or forget it if it is empty. Return the one in the cache."""

    async def work() -> str | None:
        cache = Cache(folder, parse_servers(servers), parse_servers(used) if used else ())
        if text is not None:
            await (cache.save("config", KEY, text) if text else cache.forget("config", KEY))
        return await cache.load("config", KEY, str)

    return trio.run(work)


def test_clusters_share_a_folder_but_no_value(tmp_path):
    use_cache(tmp_path, "a,b,c", "real")
    assert [use_cache(tmp_path, each) for each in ("d", "a:8849", "a:8848/staging")] == 3 * [None]
    use_cache(tmp_path, "d", "fake")
    use_cache(tmp_path, "e", "")
    assert (use_cache(tmp_path, "a,b,c"), use_cache(tmp_path, "d")) == ("real", "fake")


def test_cache_follows_a_list_that_keeps_the_address_that_has_answered(tmp_path):
    use_cache(tmp_path, "a,b,localhost", "old", used="localhost")
    assert [use_cache(tmp_path, each) for each in ("127.0.0.1", "https://localhost:8848/nacos,d")] == 2 * ["old"]
    assert use_cache(tmp_path, "a,b") is None


def test_latest_value_or_removal_counts_whichever_member_has_sent_it(tmp_path):
    for used in ("a", "b", "a,b", "c", "a"):
        assert use_cache(tmp_path, "a,b,c", f"from {used}", used) == f"from {used}"
    assert len(list(tmp_path.glob("*/config/*"))) == 3
    assert use_cache(tmp_path, "a,b,c", "", used="b") is None
    assert use_cache(tmp_path, "a,b,c", "again", used="c") == "again"


@pytest.mark.parametrize("used", ["prod", "prod,stage", ""])
@pytest.mark.parametrize("text", ["of prod", ""])
def test_list_of_two_clusters_gives_and_takes_no_value(tmp_path, used, text):
    use_cache(tmp_path, "stage,prod", "of prod", used)
    assert use_cache(tmp_path, "stage") is None
    use_cache(tmp_path, "stage", "of stage")
    use_cache(tmp_path, "stage,prod", text, used)
    assert use_cache(tmp_path, "stage") == "of stage"


@pytest.mark.usefixtures("skipped_waits")
def test_cluster_keeps_its_cache_after_a_start_with_a_mixed_list(node: NodeThread, new_node: NodeThread, tmp_path):
    def read(servers: str, **options) -> tuple[str, object]:
        with nacos_core.connect(servers, cache=tmp_path / "cache") as client:
            return client.config.get("k.yaml").text, client.config.live("k.yaml", dict, **options).value["a"]

    for name, each in (("stage", new_node), ("prod", node)):
        with nacos_core.connect(each.url) as client:
            client.config.publish("k.yaml", f"a: {name}")
    assert read(address := new_node.url) == ("a: stage", "stage")
    new_node.stop()
    assert read(f"{address},{node.url}", check=lambda it: it["a"] != "prod") == ("a: prod", "stage")
    node.stop()
    with nacos_core.connect(node.url, cache=tmp_path / "cache") as client:
        assert client.config.get("k.yaml").text == "a: prod"
        with pytest.raises(Unreachable):  # its only version was rejected, and the last valid one is that of stage
            client.config.live("k.yaml", dict)
    node.start()
    assert read(f"{address},{node.url}") == ("a: prod", "prod")
    assert read(address) == ("a: stage", "stage")


def test_cache_without_a_cluster_serves_until_a_cluster_replaces_it(tmp_path):
    (tmp_path / "config").mkdir()
    (tmp_path / "config/a.yaml-611b237a7d171818.json").write_text(json.dumps({"key": KEY, "value": "of 0.8.0"}))
    assert use_cache(tmp_path, "a") == "of 0.8.0"
    use_cache(tmp_path, "a", "new")
    assert (use_cache(tmp_path, "a"), use_cache(tmp_path, "b")) == ("new", None)
