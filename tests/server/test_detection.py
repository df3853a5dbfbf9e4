"""A silent connection gets one probe, and is closed if it does not respond in time."""

import json
from types import SimpleNamespace

import trio
import trio.testing

from nacos_core.server.connections.detection import (
    DETECTION_ANSWER_SECONDS,
    DETECTION_INTERVAL_SECONDS,
    detect,
    run_detection,
)
from support.hub_clients import World

ANSWER = DETECTION_ANSWER_SECONDS


class Connections:
    """Idle, probed and closed connections of a hub."""

    def __init__(self) -> None:
        self.idle_ids: list[int] = []
        self.probed: list[int] = []
        self.closed: list[int] = []

    def idle(self, now_ms: int, idle_ms: int) -> list[int]:
        assert (now_ms, idle_ms) == (1000, 20_000)
        return self.idle_ids

    def push(self, connection: int, type: str, module: str, fields: bytes) -> int:
        assert (type, module, fields) == ("ClientDetectionRequest", "internal", b"{}")
        self.probed.append(connection)
        return len(self.probed)

    def close_silent(self, connection: int, now_ms: int) -> None:
        self.closed.append(connection)

    def scan(self, probed: dict[int, float], now: float) -> dict[int, float]:
        return detect(SimpleNamespace(connections=self), probed, 1000, now)  # type: ignore[arg-type]


def test_silent_connection_is_probed_once_and_then_closed() -> None:
    connections = Connections()
    connections.idle_ids = [7]
    probed = connections.scan({}, 0.0)
    assert (connections.probed, probed) == ([7], {7: ANSWER})
    probed = connections.scan(probed, ANSWER - 0.1)
    assert (connections.probed, connections.closed) == ([7], [])
    probed = connections.scan(probed, ANSWER)
    assert (connections.probed, connections.closed, probed) == ([7], [7], {})


def test_response_ends_the_probe() -> None:
    connections = Connections()
    connections.idle_ids = [7, 8]
    probed = connections.scan({}, 0.0)
    connections.idle_ids = [8]
    probed = connections.scan(probed, ANSWER)
    assert (connections.closed, probed) == ([8], {})
    connections.idle_ids = [7]
    probed = connections.scan(probed, 100.0)
    assert connections.probed == [7, 8, 7], "silent again, so it gets another probe"
    assert probed == {7: 100.0 + ANSWER}


async def test_pause_of_the_node_does_not_count_against_a_probe(autojump_clock: trio.testing.MockClock) -> None:
    connections = Connections()
    connections.idle_ids = [7]
    hub = SimpleNamespace(connections=connections)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(lambda: run_detection(hub=hub, wall_clock=lambda: 1000, process_events=lambda: None))  # type: ignore[arg-type]
        await trio.sleep(DETECTION_INTERVAL_SECONDS + 0.1)
        autojump_clock.jump(20)
        await trio.sleep(ANSWER - 0.1)
        assert (connections.probed, connections.closed) == ([7, 7], [])
        await trio.sleep(0.2)
        assert connections.closed == [7]
        nursery.cancel_scope.cancel()


def test_history_tells_a_silent_client_from_one_that_the_server_has_dropped() -> None:
    async def main() -> None:
        world = World()
        silent, dropped = world.connect(), world.connect()
        for port, client in enumerate((silent, dropped)):
            request = {
                "serviceName": "orders",
                "type": "registerInstance",
                "instance": {"ip": "10.0.0.1", "port": port},
            }
            assert client.call("InstanceRequest", request)["resultCode"] == 200
        world.hub.connections.close(dropped.id)
        detect(world.hub, detect(world.hub, {}, 21_000, 21.0), 26_000, 26.0)
        events = json.loads(world.hub.history.events(("public", "DEFAULT_GROUP", "orders"), None, None, 0, 2))["events"]
        assert [(each["port"], each["reason"]) for each in events] == [
            (0, "connection-silent"),
            (1, "connection-dropped"),
        ]
        assert events[0]["time"] == 26_000

    trio.run(main, clock=trio.testing.MockClock())
