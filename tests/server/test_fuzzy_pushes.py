"""Messages to clients that watch a pattern: lists in batches, then changes, repeated until acknowledged."""

from types import SimpleNamespace
from typing import Any

import msgspec
import pytest

from nacos_core.server.push.fuzzy import CONFIGS, SERVICES, WatchMessages
from nacos_core.server.push.fuzzy_driver import FuzzyPushes
from nacos_core.server.push.tracker import PushTracker

PATTERN = "public>>G>>*"
Key = tuple[str, str, str]


def key(name: str) -> Key:
    return ("public", "G", name)


class Hub:
    """The part of the hub that these pushes use. All keys exist except those in ``gone``."""

    def __init__(self) -> None:
        self.sent: list[tuple[int, str, dict[str, Any]]] = []
        self.gone: set[Key] = set()
        self.watchers: dict[int, set[str]] = {7: {PATTERN}}
        self.without_stream: set[int] = set()
        self.closed: list[int] = []
        self.connections = self.naming = self.configs = self.access = self
        self._ids = 100

    def fuzzy_watchers(self, _module: str, *_key: str) -> list[int]:
        return sorted(connection for connection, patterns in self.watchers.items() if patterns)

    def is_fuzzy_watching(self, _module: str, connection: int, pattern: str) -> bool:
        return pattern in self.watchers.get(connection, ())

    def is_present(self, _module: str, namespace: str, group: str, name: str) -> bool:
        return (namespace, group, name) not in self.gone

    def push(self, connection: int, kind: str, module: str, fields: bytes) -> int | None:
        if connection in self.without_stream:
            return None
        self._ids += 1
        self.sent.append((connection, kind, msgspec.json.decode(fields)))
        assert kind.lower().startswith(module)
        return self._ids

    def close(self, connection: int) -> None:
        self.closed.append(connection)


def tracker() -> PushTracker[Any]:
    return PushTracker(ack_timeout_seconds=5.0, retry_seconds=lambda tries: 1.0, tries_max=3)


class World:
    """One watching client, and its pushes at times that the test chooses."""

    def __init__(self, messages: WatchMessages = SERVICES) -> None:
        self.hub = Hub()
        self.pushes = FuzzyPushes(self.hub, messages, tracker(), tracker())  # type: ignore[arg-type]

    def watch(self, *names: str, is_initial: bool = True) -> None:
        event: Any = SimpleNamespace(
            connection=7, pattern=PATTERN, keys=[key(name) for name in names], is_initial=is_initial
        )
        self.pushes.start_list(event, 0.0)

    def acknowledge(self, number: int, succeeded: bool = True, now: float = 0.0) -> bool:
        """Acknowledge a push. ``number`` counts all pushes from 1."""
        return self.pushes.record_response(7, 100 + number, succeeded, now)

    @property
    def bodies(self) -> list[dict[str, Any]]:
        return [body for _, _, body in self.hub.sent]


def names(body: dict[str, Any]) -> list[str]:
    return [each["serviceKey"].split("@@")[2] for each in body["contexts"]]


def test_list_is_sent_in_batches_and_finished() -> None:
    world = World()
    world.watch(*(f"s{number:02}" for number in range(12)))
    assert len(world.bodies) == 1, "the second batch waits for the acknowledgement"
    assert world.acknowledge(1)
    assert world.acknowledge(2)
    assert world.acknowledge(3)
    first, second, finished = world.bodies
    assert (first["syncType"], first["totalBatch"], first["currentBatch"]) == ("FUZZY_WATCH_INIT_NOTIFY", 2, 1)
    assert (second["syncType"], second["totalBatch"], second["currentBatch"]) == ("FUZZY_WATCH_INIT_NOTIFY", 2, 2)
    assert names(first) == [f"s{number:02}" for number in range(10)]
    assert names(second) == ["s10", "s11"]
    assert finished == {
        "groupKeyPattern": PATTERN,
        "syncType": "FINISH_FUZZY_WATCH_INIT_NOTIFY",
        "totalBatch": 0,
        "currentBatch": 0,
    }
    assert world.pushes.next_deadline() == float("inf")


def test_empty_list_is_finished_at_once() -> None:
    world = World()
    world.watch()
    assert [body["syncType"] for body in world.bodies] == ["FINISH_FUZZY_WATCH_INIT_NOTIFY"]


def test_later_list_contains_only_differences() -> None:
    world = World()
    world.hub.gone = {key("b")}
    world.watch("a", "b", is_initial=False)
    (body,) = world.bodies
    assert body["syncType"] == "FUZZY_WATCH_DIFF_SYNC_NOTIFY"
    assert body["contexts"] == [
        {"serviceKey": "public@@G@@a", "changedType": "ADD_SERVICE"},
        {"serviceKey": "public@@G@@b", "changedType": "DELETE_SERVICE"},
    ]
    world.acknowledge(1)
    world.watch(is_initial=False)
    assert len(world.bodies) == 1, "without differences nothing is sent"


@pytest.mark.parametrize("is_answered", [True, False])
def test_batch_is_retried_with_the_current_state(is_answered: bool) -> None:
    world = World()
    world.watch("a")
    if is_answered:
        assert world.acknowledge(1, succeeded=False)
        world.pushes.send_due(1.0)
    else:
        world.pushes.send_due(5.0)
        world.hub.gone = {key("a")}
        world.pushes.send_due(6.0)
        assert world.bodies[1]["contexts"][0]["changedType"] == "DELETE_SERVICE"
    assert [body["currentBatch"] for body in world.bodies] == [1, 1]
    assert world.acknowledge(2)
    assert world.bodies[2]["syncType"] == "FINISH_FUZZY_WATCH_INIT_NOTIFY"


def test_new_watch_replaces_an_unfinished_list() -> None:
    world = World()
    world.watch("a")
    world.watch("b")
    assert not world.acknowledge(1), "the old batch is no longer tracked"
    assert world.acknowledge(2)
    assert [body["syncType"] for body in world.bodies[2:]] == ["FINISH_FUZZY_WATCH_INIT_NOTIFY"]


def test_cancelled_watch_stops_its_list() -> None:
    world = World()
    world.watch(*(f"s{number:02}" for number in range(12)))
    world.hub.watchers[7].clear()
    assert world.acknowledge(1)
    world.pushes.send_due(100.0)
    assert len(world.bodies) == 1


def test_change_is_sent_to_all_watchers_until_acknowledged() -> None:
    world = World()
    world.hub.watchers[8] = {PATTERN}
    world.pushes.notify_watchers(key("a"), 0.0)
    assert [connection for connection, _, _ in world.hub.sent] == [7, 8]
    assert world.bodies[0] == {
        "syncType": "FUZZY_WATCH_RESOURCE_CHANGED",
        "serviceKey": "public@@G@@a",
        "changedType": "ADD_SERVICE",
    }
    assert world.acknowledge(1)
    world.pushes.send_due(5.0)
    world.hub.gone = {key("a")}
    world.pushes.send_due(6.0)
    assert [connection for connection, _, _ in world.hub.sent] == [7, 8, 8]
    assert world.bodies[2]["changedType"] == "DELETE_SERVICE", "retries send the current state"


def test_client_that_stopped_watching_gets_no_retry() -> None:
    world = World()
    world.pushes.notify_watchers(key("a"), 0.0)
    world.hub.watchers.clear()
    for now in (5.0, 6.0, 100.0):
        world.pushes.send_due(now)
    assert len(world.bodies) == 1
    assert world.pushes.next_deadline() == float("inf")


def test_client_without_acknowledgements_is_disconnected() -> None:
    world = World()
    world.pushes.notify_watchers(key("a"), 0.0)
    for now in range(100):
        world.pushes.send_due(float(now))
    assert (len(world.bodies), world.hub.closed) == (3, [7])


@pytest.mark.parametrize("without_stream", [False, True])
def test_closed_connection_is_removed(without_stream: bool) -> None:
    world = World()
    if without_stream:
        world.hub.without_stream = {7}
    world.watch("a")
    world.pushes.notify_watchers(key("b"), 0.0)
    if not without_stream:
        world.pushes.drop_connection(7)
    world.pushes.send_due(100.0)
    assert len(world.bodies) == (0 if without_stream else 2)
    assert world.pushes.next_deadline() == float("inf")
    assert world.pushes._syncs == {}


def test_config_lists_have_their_own_format_and_batch_size() -> None:
    world = World(CONFIGS)
    world.hub.gone = {key("a+b%")}
    world.watch("a+b%", *(f"c{number:02}" for number in range(20)))
    assert (world.bodies[0]["totalBatch"], len(world.bodies[0]["contexts"])) == (2, 20)
    assert world.bodies[0]["contexts"][:2] == [
        {"groupKey": "a%2Bb%25+G+public", "changedType": "DELETE_CONFIG"},
        {"groupKey": "c00+G+public", "changedType": "ADD_CONFIG"},
    ]
    world.pushes.notify_watchers(key("a+b%"), 0.0)
    world.pushes.notify_watchers(key("c00"), 0.0)
    assert world.bodies[1:] == [
        {"groupKey": "a%2Bb%25+G+public", "changeType": "DELETE_CONFIG"},
        {"groupKey": "c00+G+public", "changeType": "CONFIG_CHANGED"},
    ]
    assert {kind for _, kind, _ in world.hub.sent} == {
        "ConfigFuzzyWatchSyncRequest",
        "ConfigFuzzyWatchChangeNotifyRequest",
    }
