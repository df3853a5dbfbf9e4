"""The client watches which services exist."""

import json
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

import anyio
import pytest
import trio

from nacos_core.client import ServerRefused, ServiceName, open_client
from nacos_core.client.outages import Outages
from nacos_core.client.services import Names, ServiceWatches, check_pattern, matches_pattern
from nacos_core.errors import SettingsError
from support.client_runs import next_state, run, until
from support.node_thread import NodeThread


def names(found: Names) -> list[str]:
    return sorted(each.name for each in found)


def test_watch_reports_added_and_removed_services(backend: str, node: NodeThread) -> None:
    async def work() -> None:
        async with open_client(node.url) as client, open_client(node.url) as other:
            for number in range(25):  # more than one batch of a push
                await other.naming.register(f"shop-{number}", "10.0.0.1", 80)
            await other.naming.register("cart", "10.0.0.1", 80)
            async with client.naming.watch("shop-*") as states:
                assert names(await next_state(states)) == sorted(f"shop-{number}" for number in range(25))
                await other.naming.register("shop-new", "10.0.0.1", 80)
                assert ServiceName("DEFAULT_GROUP", "shop-new") in await next_state(states)
                await other.naming.register("cart-2", "10.0.0.1", 80)
                await other.naming.deregister("shop-new", "10.0.0.1", 80)
                assert names(await next_state(states)) == sorted(f"shop-{number}" for number in range(25))
            async with client.naming.watch(group="*") as states:
                assert len(await next_state(states)) == 27

    run(backend, work)


def test_watch_catches_up_after_server_restart(tmp_path: Path) -> None:
    async def work(started: NodeThread) -> None:
        async with open_client(started.url) as client, client.naming.watch("s*") as states:
            assert await next_state(states) == frozenset()
            async with open_client(started.url) as other:
                await other.naming.register("s1", "10.0.0.1", 80, ephemeral=False)
                assert names(await until(states, bool)) == ["s1"]
            await anyio.to_thread.run_sync(started.stop)
            await anyio.to_thread.run_sync(started.start)
            async with open_client(started.url) as other:
                await other.naming.register("s2", "10.0.0.1", 80)
                assert names(await until(states, lambda found: len(found) == 2)) == ["s1", "s2"]

    with NodeThread(tmp_path / "node") as started:
        run("trio", work, started)


@pytest.mark.thorough
def test_client_polls_services_above_watch_limit(client_clock, nacos_server, nacos_client) -> None:
    def has_count(count: int) -> bool:
        with suppress(TimeoutError):
            return len(states.next(timeout_seconds=0.01)) == count
        return False

    for number in range(510):
        nacos_server.naming.register(f"s{number}", "10.0.0.1", 80)
    with nacos_client.naming.watch("s*") as states:
        assert len(next(states)) == 510
        nacos_server.naming.register("s-new", "10.0.0.1", 80)
        client_clock.skip_until(lambda: has_count(511))
    with pytest.raises(ServerRefused, match="more like it"), nacos_client.naming.watch("s*", group="*"):
        pass


class SessionWithoutWatches:
    """A session with a server that does not support fuzzy watch."""

    server = None

    def __init__(self) -> None:
        self.outages = Outages()
        self.names = ["shop", "other"]
        self.requests: list[str] = []

    async def keep_trying(self, ask: Any) -> Any:
        return await ask()

    async def request(self, type: str, *_: object) -> Any:
        self.requests.append(type)
        raise ServerRefused("RequestHandler Not Found", 302)

    async def connected_after(self, number: int) -> int:
        if number:
            await anyio.sleep_forever()
        return 1

    async def list_names(self, group: str) -> Sequence[str]:
        return self.names if group == "g" else []


async def test_client_polls_server_without_fuzzy_watch(autojump_clock) -> None:
    session = SessionWithoutWatches()
    watches = ServiceWatches(session, "public", session.list_names)  # type: ignore[arg-type]
    async with anyio.create_task_group() as tasks, watches.watch("sh*", "g") as states:
        tasks.start_soon(watches.run)
        assert names(await next_state(states)) == ["shop"]
        session.names = ["shoes", "other"]
        assert names(await next_state(states)) == ["shoes"]
        assert set(session.requests) == {"NamingFuzzyWatchRequest"}
        with pytest.raises(ServerRefused):
            async with watches.watch("*", "*"):
                pass
        tasks.cancel_scope.cancel()


def test_patterns_of_service_names() -> None:
    for pattern, like, unlike in (
        ("a", ["a"], ["ab", ""]),
        ("*", ["a", "", "*"], []),
        ("a*", ["a", "ab"], ["ba"]),
        ("*a", ["a", "ba"], ["ab"]),
        ("*a*", ["a", "bab"], ["b"]),
    ):
        check_pattern(pattern)
        assert all(matches_pattern(pattern, name) for name in like)
        assert not any(matches_pattern(pattern, name) for name in unlike)
    for pattern in ("", "**", "a*b", "*a*b*", "***"):
        with pytest.raises(SettingsError, match="invalid pattern"):
            check_pattern(pattern)


class SessionThatPushes(SessionWithoutWatches):
    """A session that answers each watch as Nacos does, with the difference to `names`."""

    def __init__(self) -> None:
        super().__init__()
        self.watches = ServiceWatches(self, "public", self.list_names)  # type: ignore[arg-type]

    async def request(self, type: str, fields: Any, *_: object) -> None:
        self.requests.append(type)
        known = {key.rpartition("@@")[2] for key in fields["receivedGroupKeys"]}
        self.push_difference(set(self.names) - known, known - set(self.names))

    def push_difference(self, added: set[str], removed: set[str]) -> None:
        changes = [(name, "ADD_SERVICE") for name in added] + [(name, "DELETE_SERVICE") for name in removed]
        contexts = [{"serviceKey": f"public@@g@@{name}", "changedType": kind} for name, kind in changes]
        push = {"groupKeyPattern": "public>>g>>*", "syncType": "FINISH_FUZZY_WATCH_INIT_NOTIFY", "contexts": contexts}
        self.watches.synced(json.dumps(push).encode())


async def test_watch_repairs_late_and_lost_pushes(nursery: trio.Nursery, autojump_clock: object) -> None:
    """After its restart, Nacos reports services as removed that have registered again in the meantime."""
    session = SessionThatPushes()
    nursery.start_soon(session.watches.run)
    async with session.watches.watch("*", "g") as states:
        await trio.sleep(5)
        session.push_difference(set(), {"shop", "other"})
        assert names(await next_state(states)) == []
        assert names(await next_state(states, 3)) == ["other", "shop"]
        await trio.sleep(5)
        session.names, session.requests = ["shop"], []
        assert names(await next_state(states, 61)) == ["shop"]
        await trio.sleep(30)
        assert len(session.requests) == 2
