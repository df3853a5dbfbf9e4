"""Log lines for slow requests, with their probable cause."""

import logging
from typing import Final

import trio

from nacos_core._core import Hub
from nacos_core.system.stalls import LOCK_HELD, PASSWORD_CHECKS, PAUSED, Stalls

SLOW_REQUESTS_INTERVAL_SECONDS: Final = 1
"""Interval at which slow requests are logged."""


_logger = logging.getLogger(__name__)


async def run_slow_requests(*, hub: Hub, stalls: Stalls, slow_ms: int) -> None:
    """Log requests that took at least ``slow_ms``, until cancelled."""
    hub.connections.measure([], slow_seconds=slow_ms / 1000)
    while True:
        await trio.sleep(SLOW_REQUESTS_INTERVAL_SECONDS)
        now = trio.current_time()
        for method, route, status, seconds, age_seconds in hub.connections.take_slow_requests():
            ended = now - age_seconds
            # A login waits for no write.
            among = (PASSWORD_CHECKS, PAUSED, LOCK_HELD) if route.endswith("/login") else ()
            cause = stalls.find_cause(ended - seconds, ended, among) or "its own work"
            name = f"{method} {route}".strip() or "unknown request"
            duration_ms = round(seconds * 1000)
            _logger.warning(
                "slow request: %s took %d ms, %s %d, cause: %s",
                name,
                duration_ms,
                "status" if method else "error code",
                status,
                cause,
                extra={"fields": {"request": name, "duration_ms": duration_ms, "status": status, "cause": cause}},
            )
