"""Changes of the wall clock: they do not make any deadline overdue."""

import pytest
import trio
import trio.testing

from nacos_core.consensus.distro.limits import DISTRO_BEAT_DELETE_SECONDS
from nacos_core.node import run_node
from nacos_core.node.runtime import Runtime
from nacos_core.settings import Settings
from nacos_core.system.clock import CLOCK_STEP_MS_MIN, SteppingClock

HOUR_MS = 3_600_000


class Clocks:
    """A wall clock that can be set, and a monotonic one."""

    def __init__(self) -> None:
        self.steady = 100.0
        self.offset_ms = 1_700_000_000_000
        self.steps: list[int] = []
        self.clock = SteppingClock(self.wall_clock, lambda: self.steady, self.steps.append)

    def wall_clock(self) -> int:
        return self.offset_ms + round(self.steady * 1000)


def test_stepping_clock_reports_each_step_once() -> None:
    clocks = Clocks()
    assert clocks.clock() == clocks.wall_clock()
    clocks.steady += 86_400
    clocks.clock()
    assert clocks.steps == []
    for step_ms in (HOUR_MS, -2 * HOUR_MS):
        clocks.offset_ms += step_ms
        assert clocks.clock() == clocks.wall_clock()
        clocks.clock()
        assert clocks.steps.pop() == step_ms
        assert clocks.steps == []


def test_stepping_clock_accumulates_slewing_until_it_is_a_step() -> None:
    clocks = Clocks()
    for _ in range(3 * CLOCK_STEP_MS_MIN):
        clocks.offset_ms += 1
        clocks.clock()
    assert clocks.steps == [CLOCK_STEP_MS_MIN] * 3


@pytest.mark.thorough
@pytest.mark.parametrize("step_ms", [HOUR_MS, -HOUR_MS])
def test_wall_clock_step_affects_no_instance_or_connection(step_ms: int) -> None:
    offset_ms = 1_700_000_000_000

    def wall_clock() -> int:
        return offset_ms + round(trio.current_time() * 1000)

    async def main() -> None:
        nonlocal offset_ms
        runtime = Runtime(wall_clock=wall_clock)
        async with run_node(Settings(port=None, data=None), runtime=runtime) as node:
            hub = node._hub
            client = hub.connections.open("10.0.0.9", 1, grpc=False, now_ms=node._wall_clock())
            body = "serviceName=orders&ip=10.0.0.1&port=80"
            head = f"POST /nacos/v1/ns/instance HTTP/1.1\r\nHost: a\r\nContent-Length: {len(body)}\r\n"
            request = f"{head}Content-Type: application/x-www-form-urlencoded\r\n\r\n{body}".encode()
            hub.connections.feed(client, request, node._wall_clock())
            assert b" 200 " in hub.connections.take_output(client)
            assert len(node.naming.list("orders").hosts) == 1
            offset_ms += step_ms
            await trio.sleep(5)
            (host,) = node.naming.list("orders").hosts
            assert host.healthy
            assert not hub.connections.wants_close(client)
            await trio.sleep(DISTRO_BEAT_DELETE_SECONDS)
            assert node.naming.list("orders").hosts == (), "it has missed its beats by now"

    trio.run(main, clock=trio.testing.MockClock(autojump_threshold=0.01))
