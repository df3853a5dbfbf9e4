"""Times of pushes, and who is notified. The time is simulated. test_deliveries.py has the acknowledgements."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from types import SimpleNamespace
from typing import Any

import pytest
import trio
import trio.testing

from nacos_core.features.naming.switches import Switches
from nacos_core.server.push.driver import Pushes

SERVICE = ("public", "DEFAULT_GROUP", "orders")
CONFIG = ("public", "G", "a.yaml")


class Hub:
    """The part of the hub that ``Pushes`` uses. It records all messages with their time."""

    def __init__(self) -> None:
        self.sent: list[tuple[float, int, str]] = []
        self.watchers_asked: list[tuple[str, ...]] = []
        self.subscribers: dict[int, None] = {}
        self.changed_services: list[tuple[str, str, str]] = []
        self.denied: set[str] = set()
        self.answered_polls: list[tuple[int, object]] = []
        self.connections = self.naming = self.configs = self.access = self

    def decide(self, user: str, *_right: str) -> str | None:
        return "no" if user in self.denied else None

    def md5_for_client(self, *_key: str, client_ip: str, tag: str | None) -> str:
        return "new md5"

    def reply_long_poll(self, connection: int, _call: int, changed: object) -> None:
        self.answered_polls.append((connection, changed))

    def _send(self, kind: str) -> None:
        self.sent += [(trio.current_time(), connection, kind) for connection in self.subscribers]

    def take_changed(self, *, only_subscribed: bool) -> list[tuple[str, str, str]]:
        taken, self.changed_services = self.changed_services, []
        return [] if only_subscribed and not self.subscribers else taken

    @property
    def has_changes(self) -> bool:
        return bool(self.changed_services)

    def select_listened(self, keys: list[tuple[str, str, str]]) -> list[tuple[str, str, str]]:
        return keys if self.subscribers else []

    def has_new_subscribers(self) -> bool:
        return False

    def take_presence_changes(self) -> list[tuple[str, str, str]]:
        return []

    def fuzzy_watchers(self, module: str, *key: str) -> list[int]:
        self.watchers_asked.append(key)
        return []

    def push_services(self, keys: list[Any], now_ms: int) -> list[tuple[int, int]]:
        for _ in keys:
            self._send("service")
        return [(len(self.subscribers), 1000)] * len(keys)

    def push_config_change(self, *key: Any, listed_count: int) -> list[tuple[int, int]]:
        self._send("config")
        return []

    def await_reports(self, *_key: str) -> None:
        return None

    def remind(self, now_ms: int, **rules: Any) -> tuple[int, bool]:
        return 0, False

    def retry_pushes(self, now_ms: int, **rules: Any) -> None:
        return None

    def service_info(self, *key_and_view: Any, version_1: bool) -> bytes:
        assert version_1, "1.x clients expect their own form"
        return b"{}"


class Datagrams:
    """The part of the UDP port that ``Pushes`` uses. It records all datagrams with their time."""

    def __init__(self) -> None:
        self.sent: list[tuple[float, tuple[str, int], bytes]] = []

    def push(self, address: tuple[str, int], service: bytes) -> tuple[int, bytes]:
        stamp = len(self.sent)
        self.send(address, b"%d" % stamp)
        return stamp, b"%d" % stamp

    def send(self, address: tuple[str, int], datagram: bytes) -> None:
        self.sent.append((trio.current_time(), address, datagram))


class Configs:
    """The part of the state machine that ``Pushes`` uses."""

    def __init__(self) -> None:
        self.changed: list[tuple[str, str, str]] = []
        self.switches = Switches()
        self.changed_grays: list[tuple[str, str, str]] = []

    @property
    def has_changed_configs(self) -> bool:
        return bool(self.changed or self.changed_grays)

    def list_changed_keys(self) -> list[tuple[str, str, str]]:
        return self.changed + self.changed_grays

    def take_changed_grays(self) -> list[tuple[str, str, str]]:
        taken, self.changed_grays = self.changed_grays, []
        return taken

    def take_changed_configs(self) -> list[tuple[str, str, str]]:
        taken, self.changed = self.changed, []
        return taken


class World:
    """A hub with one subscriber, and its pushes."""

    def __init__(self) -> None:
        self.hub = Hub()
        self.hub.subscribers[7] = None
        self.configs = Configs()
        self.is_serving = True
        self.datagrams = Datagrams()
        self.pushes = Pushes(
            hub=self.hub,  # type: ignore[arg-type]
            state_machine=self.configs,  # type: ignore[arg-type]
            wall_clock=lambda: 0,
            merge_seconds=0.1,
            udp_port=self.datagrams,  # type: ignore[arg-type]
            is_serving=lambda: self.is_serving,
        )
        self.began = trio.current_time()

    def service_changes(self) -> None:
        self.hub.changed_services.append(SERVICE)
        self.pushes.process_events()

    def config_changes(self) -> None:
        self.configs.changed.append(CONFIG)
        self.pushes.process_events()

    @property
    def times(self) -> list[float]:
        return [round(when - self.began, 3) for when, _, _ in self.hub.sent]


@asynccontextmanager
async def a_world() -> AsyncIterator[World]:
    world = World()
    async with trio.open_nursery() as nursery:
        nursery.start_soon(world.pushes.run, lambda: None)
        yield world
        nursery.cancel_scope.cancel()


async def test_changes_are_merged(autojump_clock: trio.testing.MockClock) -> None:
    async with a_world() as world:
        for _ in range(5):
            world.service_changes()
            await trio.sleep(0.03)
        await trio.sleep(1)
        assert world.times == [0.0, 0.1, 0.2]


async def test_asking_for_listeners_leaves_the_changes() -> None:
    world = World()
    assert not world.pushes.has_listeners()
    world.configs.changed.append(CONFIG)
    assert [world.pushes.has_listeners(), world.pushes.has_listeners()] == [True, True]
    assert (world.configs.changed, world.pushes.holds_changes_back) == ([CONFIG], False)
    world.hub.subscribers.clear()
    assert not world.pushes.has_listeners()


async def test_many_services_are_pushed_in_slices(autojump_clock: trio.testing.MockClock) -> None:
    world = World()
    world.hub.changed_services += [("public", "G", str(number)) for number in range(100)]
    world.pushes.process_events()
    counts = [len(world.times)]
    with trio.move_on_after(0.05):
        await world.pushes.run(lambda: counts.append(len(world.times)))
    assert (counts, world.times) == ([*range(16, 100, 16), 100], [0.0] * 100)


async def test_change_without_subscribers_delays_no_later_push(autojump_clock: trio.testing.MockClock) -> None:
    async with a_world() as world:
        world.hub.subscribers.clear()
        world.service_changes()
        world.hub.subscribers[7] = None
        world.service_changes()
        assert world.times == [0.0]


async def test_watcher_is_notified_without_subscribers(autojump_clock: trio.testing.MockClock) -> None:
    async with a_world() as world:
        calls: list[None] = []
        world.hub.subscribers.clear()
        world.pushes.watch("service", SERVICE, object(), lambda: calls.append(None))
        world.service_changes()
        assert len(calls) == 1


@pytest.mark.parametrize("is_acknowledged", [True, False])
async def test_datagram_without_acknowledgement_is_sent_once_more(
    autojump_clock: trio.testing.MockClock, is_acknowledged: bool
) -> None:
    address = ("10.0.0.1", 9)
    fields = dict(zip(("namespace", "group", "service"), SERVICE, strict=True))
    async with a_world() as world:
        subscribed = SimpleNamespace(**fields, ip=address[0], port=address[1], clusters="", agent="a", asker=None)
        world.pushes.add_udp_subscription(subscribed)  # type: ignore[arg-type]
        world.hub.subscribers.clear()
        world.service_changes()
        if is_acknowledged:
            for stamp in (0, 1):  # the first list, and the change that waits for it
                world.pushes.record_udp_ack(address, stamp)
                await trio.sleep(0.1)
        await trio.sleep(100)
        sent = [(round(when - world.began, 3), to, datagram) for when, to, datagram in world.datagrams.sent]
        times = [0.0] if is_acknowledged else [3.0, 13.0]
        assert sent == [(0.0, address, b"0"), *((when, address, b"1") for when in times)]


async def test_users_without_permission_get_no_notification(
    autojump_clock: trio.testing.MockClock,
) -> None:
    fields = dict(zip(("namespace", "group", "service"), SERVICE, strict=True))
    async with a_world() as world:
        for user, port in (("ann", 1), ("bob", 2)):
            subscribed = SimpleNamespace(**fields, ip="10.0.0.1", port=port, clusters="", agent="a", asker=user)
            world.pushes.add_udp_subscription(subscribed)  # type: ignore[arg-type]
            keys = [(CONFIG[2], CONFIG[1], None, "old md5")]
            poll = SimpleNamespace(
                connection=port,
                call=1,
                client_ip="",
                tag=None,
                asker=user,
                keys=keys,
                hang_ms=600_000,
            )
            world.pushes.add_long_poll(poll)  # type: ignore[arg-type]
            world.pushes.record_udp_ack(("10.0.0.1", port), port - 1)  # the first list
        world.datagrams.sent.clear()
        world.hub.denied.add("bob")
        world.service_changes()
        world.config_changes()
        assert [to for _, to, _ in world.datagrams.sent] == [("10.0.0.1", 1)]
        assert world.hub.answered_polls == [(1, [(CONFIG[2], CONFIG[1], None)])]


async def test_gray_release_notifies_listeners_but_not_watchers(
    autojump_clock: trio.testing.MockClock,
) -> None:
    async with a_world() as world:
        notified: list[str] = []
        world.pushes.watch("config", CONFIG, "token", lambda: notified.append("watcher"))
        world.configs.changed_grays.append(CONFIG)
        world.pushes.process_events()
        assert (world.times, notified, world.hub.watchers_asked) == ([0.0], [], [])
        world.config_changes()
        assert (world.times, notified, world.hub.watchers_asked) == ([0.0, 0.0], ["watcher"], [CONFIG])


async def test_watcher_is_called_until_unwatch(autojump_clock: trio.testing.MockClock) -> None:
    async with a_world() as world:
        calls: list[str] = []
        world.pushes.watch("service", SERVICE, "me", lambda: calls.append("service"))
        world.pushes.watch("config", CONFIG, "me", lambda: calls.append("config"))
        world.service_changes()
        world.config_changes()
        assert sorted(calls) == ["config", "service"]
        world.pushes.unwatch("service", SERVICE, "me")
        world.service_changes()
        assert len(calls) == 2
