"""Queries clients for their configurations: how many they have, and the content of some in memory and on disk.

Only Java clients respond, over their connection for configurations (protocol/grpc.md section 4).
"""

import logging
from collections.abc import Callable, Sequence
from typing import Final

import msgspec
import trio

from nacos_core._core import Hub, PushAcknowledged
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.consensus.membership.observations import Row

CLIENT_TELLS_SECONDS: Final = 0.7
"""Timeout for queries to clients. It is shorter than the timeout between members, which forward such queries."""
CLIENT_TELLS_BYTES_MAX: Final = 16 * 1024 * 1024
"""Total size of the responses of all clients. Later responses are ignored."""
CLIENT_ASKED_COUNT_MAX: Final = 100
"""Connections that one query is sent to."""


_logger = logging.getLogger(__name__)

_SUPPORTED_CLIENT: Final = "Nacos-Java-Client"
_KINDS: Final = ("cacheData", "snapshotData")
_SCAN_COUNT: Final = 100
"""Clients scanned before other tasks run."""


class _Summary(msgspec.Struct, rename="camel"):
    client_ip: str
    version: str | None = None


class _Response(msgspec.Struct):
    metrics: dict[str, str] | None = None


_read_summary = msgspec.json.Decoder(_Summary).decode
_read_response = msgspec.json.Decoder(_Response).decode


class ClientConfigQueries:
    """Queries to the clients of this node.

    Args:
        process_events: called after queries were queued, to send them.
    """

    def __init__(self, hub: Hub, process_events: Callable[[], None]) -> None:
        self._hub = hub
        self._process_events = process_events
        self._waiting: dict[tuple[int, int], trio.MemorySendChannel[bytes]] = {}

    async def ask(self, ip: str, keys: Sequence[str]) -> list[Row]:
        """Query the clients at an IP address. Return pairs of a client's own id and its data as JSON.

        Clients that do not respond in time are omitted.

        Args:
            keys: configurations whose contents to return, in the format of clients: ``dataId+group+namespace``.
        """
        query = msgspec.json.encode({"metricsKeys": [{"type": kind, "key": key} for key in keys for kind in _KINDS]})
        responses, received = trio.open_memory_channel[bytes](CLIENT_ASKED_COUNT_MAX)
        waiting: list[tuple[int, int]] = []
        for connection in await self._find_connections(ip):
            number = self._hub.connections.push(connection, "ClientConfigMetricRequest", "config", query)
            if number is not None:
                waiting.append((connection, number))
        self._waiting.update(dict.fromkeys(waiting, responses))
        self._process_events()
        rows: list[Row] = []
        rest_bytes = CLIENT_TELLS_BYTES_MAX
        try:
            with trio.move_on_after(CLIENT_TELLS_SECONDS):
                for _ in waiting:
                    response = await received.receive()
                    rest_bytes -= len(response)
                    rows += _rows(response) if rest_bytes >= 0 else []
        finally:
            for each in waiting:
                self._waiting.pop(each, None)
        return rows

    def acknowledged(self, event: PushAcknowledged) -> None:
        """Record the response of a client."""
        responses = self._waiting.pop((event.connection, event.request_id), None)
        if responses is not None:
            responses.send_nowait(event.body)

    async def _find_connections(self, ip: str) -> list[int]:
        """Return the connections of clients at an IP address that support this query."""
        found: list[int] = []
        for number, (connection, client_id) in enumerate(self._hub.connections.clients()):
            if number % _SCAN_COUNT == 0:
                await trio.lowlevel.checkpoint()
            summary = self._hub.naming.client_summary(client_id)
            if summary is not None:
                client = _read_summary(summary)
                if client.client_ip == ip and (client.version or "").startswith(_SUPPORTED_CLIENT):
                    found.append(connection)
        return found[:CLIENT_ASKED_COUNT_MAX]


def _rows(response: bytes) -> list[Row]:
    """Decode a response. Log and ignore an invalid one."""
    try:
        return list((_read_response(response).metrics or {}).items())
    except DECODING_ERRORS as error:
        _logger.info("ignoring an invalid response about the configurations of a client: %s", error)
        return []
