"""Periodic scan for missed client beats, redirected clients, idle connections, empty services and large lists."""

import logging
from collections.abc import Awaitable, Callable
from typing import Final

import trio

from nacos_core import limits
from nacos_core._core import Hub
from nacos_core.server.push.driver import Pushes
from nacos_core.system.clock import WallClock

EMPTY_SERVICE_FIRST_SCAN_SECONDS: Final = 30.0
EMPTY_SERVICE_SCAN_SECONDS: Final = 60.0
QUIET_CONNECTION_MS: Final = 90_000
"""Idle timeout of HTTP connections, and setup timeout of gRPC connections."""


_logger = logging.getLogger(__name__)


async def run_heartbeats(
    *,
    hub: Hub,
    pushes: Pushes,
    wall_clock: WallClock,
    process_events: Callable[[], None],
    empty_service_ms: int = limits.EMPTY_SERVICE_UNCHANGED_MS,
    measure_lists: Callable[[], Awaitable[None]] = trio.lowlevel.checkpoint,
) -> None:
    """Run until cancelled. A service without instances is deleted after ``empty_service_ms``."""
    clean_seconds = min(EMPTY_SERVICE_SCAN_SECONDS, empty_service_ms / 1000)
    clean_at = trio.current_time() + min(EMPTY_SERVICE_FIRST_SCAN_SECONDS, clean_seconds)
    while True:
        await trio.sleep(limits.EXPIRY_INTERVAL_SECONDS)
        more = True
        while more:
            unhealthy, removed, more = hub.naming.expire(wall_clock())
            if unhealthy or removed:
                process_events()
            await trio.lowlevel.checkpoint()
        if lost := hub.distro.end_moves(wall_clock()):
            _logger.warning(
                "dropped publications of redirected clients, because they did not reconnect elsewhere: count=%d", lost
            )
        hub.connections.close_inactive(wall_clock(), QUIET_CONNECTION_MS)
        hub.connections.drop_stalled(wall_clock())
        if (address := hub.connections.take_unregistered()) is not None:
            _logger.warning(
                "received a gRPC request from %s over a connection that was not set up. If clients cannot connect, an "
                "HTTP/2 proxy in front of the gRPC port (nginx grpc_pass, Envoy) may use a separate connection per "
                "call: forward TCP instead (nginx stream)",
                address,
            )
        if trio.current_time() >= clean_at:
            clean_at = trio.current_time() + clean_seconds
            hub.naming.clean_empty_services(wall_clock(), empty_service_ms)
            pushes.expire_subscriptions()
        process_events()
        await measure_lists()
