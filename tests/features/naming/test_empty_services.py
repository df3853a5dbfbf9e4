"""Services without instances are removed after the configured time."""

import pytest
import trio
import trio.testing

from nacos_core import _core, limits
from nacos_core.features.naming.tasks.heartbeat import EMPTY_SERVICE_SCAN_SECONDS, run_heartbeats

KEY = ("public", "DEFAULT_GROUP", "orders")


class Pushes:
    """The part of ``Pushes`` that the heartbeat task uses."""

    def __init__(self) -> None:
        self.expired = 0

    def expire_subscriptions(self) -> None:
        self.expired += 1


@pytest.mark.parametrize("empty_service_ms", [5000, limits.EMPTY_SERVICE_UNCHANGED_MS])
def test_empty_service_is_removed_after_its_timeout(empty_service_ms: int) -> None:
    async def main() -> None:
        began = trio.current_time()

        def wall_clock() -> int:
            return round((trio.current_time() - began) * 1000) + 1

        hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
        publisher = hub.naming.open_publisher()
        hub.naming.register(publisher, *KEY, b'[{"ip":"10.0.0.1","port":80}]', wall_clock())
        pushes = Pushes()
        async with trio.open_nursery() as nursery:

            async def run() -> None:
                await run_heartbeats(
                    hub=hub,
                    pushes=pushes,  # type: ignore[arg-type]
                    wall_clock=wall_clock,
                    process_events=hub.naming.take_changed,  # type: ignore[arg-type]  # as pushes do
                    empty_service_ms=empty_service_ms,
                )

            nursery.start_soon(run)
            await trio.sleep(150)
            assert hub.naming.list_services("public", "DEFAULT_GROUP", 1, 10)[0] == 1, "the service has an instance"
            hub.naming.deregister(publisher, *KEY, wall_clock())
            await trio.sleep(empty_service_ms / 1000 - 1)
            assert hub.naming.list_services("public", "DEFAULT_GROUP", 1, 10)[0] == 1
            await trio.sleep(min(EMPTY_SERVICE_SCAN_SECONDS, empty_service_ms / 1000) + 3)
            assert hub.naming.list_services("public", "DEFAULT_GROUP", 1, 10)[0] == 0
            assert pushes.expired > 0
            nursery.cancel_scope.cancel()

    trio.run(main, clock=trio.testing.MockClock(autojump_threshold=0))
