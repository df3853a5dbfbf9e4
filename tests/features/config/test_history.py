"""History of configurations: events, trimming, and snapshots. It is part of the replicated state."""

from types import SimpleNamespace
from typing import Any

import msgspec
import pytest
import trio

from nacos_core import _core, limits
from nacos_core.errors import NotReady
from nacos_core.features.cluster.memory.tasks.history import run_retention
from nacos_core.features.config.commands import PublishConfig, RemoveConfig, TrimHistory
from nacos_core.features.config.history import HISTORY_TRIM_MS, Retention
from nacos_core.node.features import ROUTES, make_state_machine
from nacos_core.replication import commands
from nacos_core.replication.commands import Command, Outcome, read_outcome
from nacos_core.server.masking import Masks
from nacos_core.settings import load
from support.skipping_nodes import Machine, on_machine

KEY = ("public", "DEFAULT_GROUP", "a.yaml")
OTHER = ("public", "DEFAULT_GROUP", "b.yaml")
DAY_MS = 24 * 60 * 60 * 1000


class World:
    """A state machine that applies commands one by one."""

    def __init__(self) -> None:
        self.hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
        self.machine = make_state_machine(self.hub, lambda: 1000)
        self.now_ms = 0

    def apply(self, command: Command) -> Outcome:
        self.now_ms += 1
        (raw,) = self.machine.apply([(1, self.now_ms, msgspec.Raw(commands.encode(command)))])
        return read_outcome(raw)

    def publish(self, content: str, key: tuple[str, str, str] = KEY, **more: str) -> None:
        assert isinstance(self.apply(PublishConfig(*key, content.encode(), "yaml", **more)), str)

    def events(self, key: tuple[str, str, str] = KEY) -> list[tuple[int, str, bytes]]:
        _, events = self.hub.configs.history(*key, 0, 1000)
        return [(event.id, event.operation, event.config.content) for event in events]

    async def propose(self, command: Command) -> Outcome:
        return self.apply(command)


@pytest.fixture
def world() -> World:
    return World()


def test_event_has_the_user_and_address_of_the_change(world: World) -> None:
    world.publish("1", source_user="ann", source_ip="10.0.0.1", application="shop", encrypted_data_key="k")
    world.publish("2", source_user="bob", source_ip="10.0.0.2")
    world.apply(RemoveConfig(*KEY, "cid", "10.0.0.3"))
    count, (removed, updated, inserted) = world.hub.configs.history(*KEY, 0, 10)
    assert count == 3
    sources = [(event.operation, event.source_user, event.source_ip) for event in (inserted, updated, removed)]
    assert sources == [("I", "ann", "10.0.0.1"), ("U", "bob", "10.0.0.2"), ("D", "cid", "10.0.0.3")]
    assert [event.stamped_ms for event in (inserted, updated, removed)] == [1, 2, 3]
    assert [event.config.content for event in (inserted, updated, removed)] == [b"1", b"1", b"2"]
    shown = updated.config
    assert (shown.type, shown.application, shown.encrypted_data_key) == ("yaml", "shop", "k")
    assert updated.updated is not None
    assert updated.updated.content == b"2"
    assert removed.updated is None
    assert (updated.namespace, updated.group, updated.data_id) == KEY


def test_ineffective_commands_add_no_event(world: World) -> None:
    world.publish("1")
    world.publish("1", source_user="bob")
    world.apply(PublishConfig(*KEY, b"2", "yaml", cas_md5="0" * 32))
    world.apply(PublishConfig(*KEY, b"2", "yaml", create_only=True))
    world.apply(RemoveConfig(*OTHER))
    assert world.events() == [(1, "I", b"1")]
    assert world.hub.configs.history_size()[0] == 1
    world.publish("1", description="another attribute")
    assert [operation for _, operation, _ in world.events()] == ["U", "I"]


def test_history_is_paged(world: World) -> None:
    for number in range(5):
        world.publish(str(number))
    pages = [world.hub.configs.history(*KEY, skip, 2) for skip in (0, 2, 4, 6)]
    assert [count for count, _ in pages] == [5, 5, 5, 5]
    assert [[event.id for event in events] for _, events in pages] == [[5, 4], [3, 2], [1], []]


def test_last_events_of_existing_configurations_are_kept(world: World) -> None:
    for number in range(15):
        world.publish(str(number))
    world.publish("x", OTHER)
    world.apply(RemoveConfig(*OTHER))
    assert len(world.events(OTHER)) == 2, "a removed configuration keeps its history"
    assert world.apply(TrimHistory(10, _core.HISTORY_KEEP_COUNT, 0, 1000)) == ""
    assert [id for id, _, _ in world.events()][-1] == 6, "events before 6 are too old and not among the last ten"
    world.apply(TrimHistory(DAY_MS, _core.HISTORY_KEEP_COUNT, 0, 1000))
    assert [id for id, _, _ in world.events()] == list(range(15, 5, -1))
    assert world.events(OTHER) == [], "removed configurations keep no old events"


def test_trimming_uses_log_time_and_runs_in_portions(world: World) -> None:
    for number in range(10):
        world.publish(str(number))
    assert world.apply(TrimHistory(5, 0, 0, 3)) == "3"
    assert world.apply(TrimHistory(5, 0, 3, 3)) == ""
    assert [id for id, _, _ in world.events()] == [10, 9, 8, 7, 6, 5], "an event exactly as old as the limit stays"


def test_invalid_trim_changes_nothing(world: World) -> None:
    world.publish("1")
    world.apply(TrimHistory(-1, -1, -1, -1))
    world.publish("2")
    assert len(world.events()) == 2


def test_snapshot_restores_history(world: World) -> None:
    world.publish("1", description="d")
    world.publish("2")
    world.publish("x", OTHER)
    world.apply(RemoveConfig(*OTHER, "ann", "10.0.0.1"))
    frozen = world.machine.freeze()
    restored = World()
    restored.publish("stale", ("public", "g", "stale"))
    restored.machine.restore(frozen.encode())
    for key in (KEY, OTHER, ("public", "g", "stale")):
        assert restored.events(key) == world.events(key)
    _, (removed, _) = restored.hub.configs.history(*OTHER, 0, 10)
    assert (removed.source_user, removed.source_ip, removed.stamped_ms) == ("ann", "10.0.0.1", 4)
    assert restored.machine.freeze().encode() == frozen.encode()
    restored.publish("3")
    assert restored.events()[0][0] == 5, "ids continue"


def test_equal_commands_result_in_equal_snapshots() -> None:
    """Restoring a snapshot and reading the history must not make a difference."""
    one, other = World(), World()
    for number in range(60):
        for world in (one, other):
            key = ("public", "g", f"c{number % 7}")
            if number % 11 == 5:
                world.apply(RemoveConfig(*key))
            elif number % 13 == 12:
                world.apply(TrimHistory(number - 20, 2, 0, 10))
            else:
                world.publish(str(number // 14), key)
        if number % 20 == 19:
            data = other.machine.freeze().encode()
            assert one.machine.freeze().encode() == data
            restored = World()
            restored.machine.restore(data)
            restored.now_ms = other.now_ms
            other = restored
            other.events()


def test_page_size_is_limited(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "HISTORY_PAGE_SIZE_MAX", 2)
    for number in range(5):
        world.publish(str(number))
    bodies: list[bytes] = []
    connections = SimpleNamespace(reply_http=lambda *reply: bodies.append(reply[-1]))
    hub = SimpleNamespace(configs=world.hub.configs, connections=connections)
    parameters = {"dataId": KEY[2], "groupName": KEY[1], "pageSize": "500", "pageNo": "2"}
    request: Any = SimpleNamespace(connection=1, call=1, method="GET", headers={}, parameters=parameters)
    context: Any = SimpleNamespace(hub=hub, authenticator=None, withholders={}, own=lambda _: Masks(lambda _: ()))
    ROUTES.operations["GET", "/nacos/v3/admin/cs/history/list"].default.handle(context, request)
    page = msgspec.json.decode(bodies[0])["data"]
    assert [item["id"] for item in page["pageItems"]] == ["3", "2"]
    assert page["pagesAvailable"] == 3


def test_history_is_trimmed_periodically() -> None:
    retention = Retention()
    now_ms = 1000 * DAY_MS
    old_ms = now_ms - limits.HISTORY_DAYS * DAY_MS
    assert retention.before_ms(now_ms) == old_ms
    assert retention.before_ms(now_ms + HISTORY_TRIM_MS - 1) is None
    assert retention.before_ms(now_ms + HISTORY_TRIM_MS) == old_ms + HISTORY_TRIM_MS
    assert retention.before_ms(now_ms) == old_ms, "the clock was set back"


def test_retention_days_and_count_are_configurable(world: World) -> None:
    assert (load({}, {}).config_history_days, load({}, {}).config_history_count) == (30, 10)
    retention = Retention(days=2, keep_count=3)
    assert retention.before_ms(100 * DAY_MS) == 98 * DAY_MS
    for number in range(5):
        world.publish(str(number))
    world.apply(retention.trim(98 * DAY_MS, 0))
    assert [id for id, _, _ in world.events()] == [5, 4, 3]


@on_machine
async def test_node_trims_history_according_to_its_settings(machine: Machine) -> None:
    async with machine.run(None, config_history_days=7, config_history_count=2) as node:
        for number in range(5):
            await node.config.publish("a.yaml", str(number))

        def count_events() -> int:
            return len(node._hub.configs.history(*KEY, 0, 10)[1])

        await machine.skip(6 * DAY_MS / 1000)
        await node.config.publish("b.yaml", "follows any trimming in the log")
        assert count_events() == 5
        await machine.skip(2 * DAY_MS / 1000)
        await machine.skip_until(lambda: count_events() == 2)


class Proposals:
    """Applies commands at once, or refuses them."""

    def __init__(self, world: World) -> None:
        self._world = world
        self.refuse = False
        self.seen: list[Command] = []

    async def apply(self, command: Command) -> Outcome:
        if self.refuse:
            raise NotReady("there is no leader")
        self.seen.append(command)
        return self._world.apply(command)


async def test_only_the_leader_trims_old_events(
    world: World, monkeypatch: pytest.MonkeyPatch, autojump_clock: trio.testing.MockClock
) -> None:
    monkeypatch.setattr("nacos_core.features.config.history.HISTORY_LOOK_COUNT", 4)
    for number in range(20):
        world.publish(str(number))
    writes, leads = Proposals(world), False
    now_ms = 100 * DAY_MS
    async with trio.open_nursery() as nursery:

        async def run() -> None:
            await run_retention(
                state=world.machine,
                writes=writes,  # type: ignore[arg-type]
                retention=Retention(),
                is_leader=lambda: leads,
                wall_clock=lambda: now_ms,
            )

        nursery.start_soon(run)
        await trio.sleep(60)
        assert not writes.seen
        leads = writes.refuse = True
        await trio.sleep(60)
        assert len(world.events()) == 20
        writes.refuse = False
        now_ms += HISTORY_TRIM_MS
        await trio.sleep(60)
        assert [id for id, _, _ in world.events()] == list(range(20, 10, -1))
        assert len(writes.seen) == 3, "three portions of four events cover all that are old enough"
        now_ms += HISTORY_TRIM_MS
        await trio.sleep(60)
        assert len(writes.seen) == 3, "a trim without effect is not written to the log"
        nursery.cancel_scope.cancel()
