"""Detects gRPC clients that disappeared without closing their connection (protocol/grpc.md section 2.1).

Every request and response proves that a client is alive. After 20 s without one, the client gets a probe. If it does
not respond within 5 s, its connection is closed, which removes its registrations.
"""

import logging
from collections.abc import Callable
from typing import Final

import trio

from nacos_core._core import Hub
from nacos_core.system.clock import WallClock

DETECTION_INTERVAL_SECONDS: Final = 3.0
DETECTION_IDLE_MS: Final = 20_000
DETECTION_ANSWER_SECONDS: Final = 5.0
_PAUSE_SECONDS: Final = 1.0
"""A scan that is later than this follows a pause of the process. Responses may still be unread then."""


_logger = logging.getLogger(__name__)


async def run_detection(
    *,
    hub: Hub,
    wall_clock: WallClock,
    process_events: Callable[[], None],
    on_scan: Callable[[], None] = lambda: None,
    on_silent: Callable[[list[int]], None] = lambda connections: None,
) -> None:
    """Run until cancelled. ``on_scan`` lets further checks of clients share the timer.

    ``on_silent`` gets the connections that are about to be closed.
    """
    probed: dict[int, float] = {}
    while True:
        wait_seconds = DETECTION_INTERVAL_SECONDS
        if probed:
            wait_seconds = min(wait_seconds, max(0.0, min(probed.values()) - trio.current_time()))
        due_at = trio.current_time() + wait_seconds
        await trio.sleep_until(due_at)
        if trio.current_time() > due_at + _PAUSE_SECONDS:
            probed = {}
        probed = detect(hub, probed, wall_clock(), trio.current_time(), on_silent)
        on_scan()
        process_events()


def detect(
    hub: Hub,
    probed: dict[int, float],
    now_ms: int,
    now: float,
    on_silent: Callable[[list[int]], None] = lambda connections: None,
) -> dict[int, float]:
    """Scan once. ``probed`` has the response deadline of each probed connection. Return it for the next scan."""
    still_probed: dict[int, float] = {}
    silent: list[int] = []
    for connection in hub.connections.idle(now_ms, DETECTION_IDLE_MS):
        deadline = probed.get(connection)
        if deadline is None:
            hub.connections.push(connection, "ClientDetectionRequest", "internal", b"{}")
            still_probed[connection] = now + DETECTION_ANSWER_SECONDS
        elif now < deadline:
            still_probed[connection] = deadline
        else:
            silent.append(connection)
    if silent:
        on_silent(silent)
    for connection in silent:
        _logger.info("closing a client connection that does not respond: connection=%d", connection)
        hub.connections.close_silent(connection, now_ms)
    return still_probed
