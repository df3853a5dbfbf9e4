"""How much of a node's memory its clients may use, and the log lines and counts of those that wanted more."""

import logging
from typing import Final

import trio

from nacos_core._core import Hub

_logger = logging.getLogger(__name__)

_OUTPUT_BYTES_MAX: Final = 1024**3
_OUTPUT_SHARE: Final = 4
"""Unsent output may take this part of the memory."""
_BYTES_PER_LISTENER: Final = 4096
"""Also per subscription. One with names of its own takes up to a fifth of this."""
_BYTES_PER_INSTANCE: Final = 2048
"""One with its usual metadata takes a quarter of this."""
_BYTES_PER_TOKEN: Final = 8192
"""A checked token takes about 600 bytes. A script that logs in for each request leaves one each time."""
TOKENS_COUNT_MAX: Final = 100_000
_LOG_SECONDS: Final = 5.0


def set_budgets(hub: Hub, memory_bytes: int) -> None:
    """Derive the budgets from the memory that the process may use."""
    hub.connections.set_budgets(
        output=min(memory_bytes // _OUTPUT_SHARE, _OUTPUT_BYTES_MAX),
        listeners=memory_bytes // _BYTES_PER_LISTENER,
        subscriptions=memory_bytes // _BYTES_PER_LISTENER,
        instances=memory_bytes // _BYTES_PER_INSTANCE,
        tokens=min(memory_bytes // _BYTES_PER_TOKEN, TOKENS_COUNT_MAX),
    )


def count_excesses(hub: Hub) -> dict[str, int]:
    """Return the number of refusals and closed connections of each budget since the start."""
    return {budget: count for budget, count, _ in hub.connections.excesses()}


async def log_excesses(hub: Hub) -> None:
    """Log the last client beyond each budget every few seconds, until cancelled."""
    logged: dict[str, int] = {}
    while True:
        await trio.sleep(1)
        lines = [(budget, count, last) for budget, count, last in hub.connections.excesses() if last is not None]
        new = [(budget, count, last) for budget, count, last in lines if count > logged.get(budget, 0)]
        for budget, count, (address, reason) in new:
            _logger.warning("%s: address=%s count=%d", reason, address, count - logged.get(budget, 0))
            logged[budget] = count
        if new:
            await trio.sleep(_LOG_SECONDS - 1)
