"""Long responses: produced part by part, no faster than the client reads them."""

import logging
from collections.abc import AsyncGenerator, Iterator
from contextlib import aclosing
from typing import Final

import trio

from nacos_core import limits
from nacos_core._core import ConfigSearch, ConfigView, HttpRequest
from nacos_core.server.context import Context
from nacos_core.server.responses import Headers

ANSWER_WHOLE_BYTES: Final = 256 * 1024
"""Longer responses are sent in parts."""
ANSWER_AHEAD_BYTES: Final = 1024 * 1024
"""Unsent data of a response above which no further part is built."""
ANSWER_LOOK_SECONDS: Final = 0.002
"""Interval at which the amount of unsent data is checked."""
ANSWER_STALL_SECONDS: Final = 30.0
"""A connection is closed if its client reads nothing of a response for this time."""


type Parts = AsyncGenerator[bytes]

_logger = logging.getLogger(__name__)


async def send_in_parts(context: Context, request: HttpRequest, headers: Headers, parts: Parts) -> None:
    """Send a response with status 200: a short one in one piece with its length, a long one in chunks.

    Other requests get their turn after each part. The connection is closed in the middle of the response if the client
    stops reading or a part cannot be produced, so that the client does not take it for complete.

    Raises:
        Exception: ``parts`` failed before anything was sent.
    """
    hub, connection, call = context.hub, request.connection, request.call
    first: list[bytes] = []
    bytes_count, has_begun = 0, False
    try:
        async with aclosing(parts):
            async for part in parts:
                bytes_count += len(part)
                if not has_begun:
                    first.append(part)
                    if bytes_count > ANSWER_WHOLE_BYTES:
                        has_begun = hub.connections.begin_http(connection, call, 200, headers)
                        part = b"".join(first)
                        if not has_begun:
                            return
                if has_begun and not await _send(context, connection, call, part):
                    return
                await trio.lowlevel.checkpoint()
    except Exception:
        if not has_begun:
            raise
        _logger.exception("%s %s failed in the middle of its answer", request.method, request.path)
        hub.connections.close(connection)
        return
    if has_begun:
        hub.connections.continue_http(connection, call, None)
    else:
        hub.connections.reply_http(connection, call, 200, headers, b"".join(first))


async def _send(context: Context, connection: int, call: int, part: bytes) -> bool:
    """Return False if the client has disconnected or was given up."""
    hub = context.hub
    waiting_bytes = hub.connections.continue_http(connection, call, part)
    context.background.process_events()
    with trio.move_on_after(ANSWER_STALL_SECONDS):
        while waiting_bytes is not None and waiting_bytes > ANSWER_AHEAD_BYTES:
            await context.background.pause(ANSWER_LOOK_SECONDS)
            waiting_bytes = hub.connections.continue_http(connection, call, b"")
    if waiting_bytes is not None and waiting_bytes > ANSWER_AHEAD_BYTES:
        hub.connections.close(connection)
        return False
    return waiting_bytes is not None


async def join_lists(parts: Parts, before: bytes, after: bytes) -> Parts:
    """Join parts that are JSON arrays into one array between two texts."""
    yield before + b"["
    is_first = True
    async with aclosing(parts):
        async for part in parts:
            items = part[1:-1]
            if items:
                yield items if is_first else b"," + items
                is_first = False
    yield b"]" + after


def each_found(search: ConfigSearch) -> Iterator[tuple[str, str, str, ConfigView]]:
    """Yield namespace, group, data id and configuration of every match of a search, fetched a few at a time."""
    for first in range(0, search.found_count, limits.FOUND_AT_ONCE_COUNT):
        yield from search.found(first, limits.FOUND_AT_ONCE_COUNT)
