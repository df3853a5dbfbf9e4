"""Adds the gRPC calls of clients in this process to a `RecordedNacos`.

These clients get no pushes, also while recording: their timing would decide which requests follow.
"""

import json
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

import anyio
import msgspec
import pytest
from anyio.streams.stapled import StapledObjectStream

from nacos_core import limits
from nacos_core.client import session
from nacos_core.client.connection import Connection
from nacos_core.client.errors import ServerRefused
from nacos_core.client.servers import ServerAddress

if TYPE_CHECKING:
    from support.recorded_nacos import RecordedNacos

_VARYING = ("requestId", "owner", "waitTime")
"""Fields of lock requests that are random or depend on the clock."""


def add_grpc(recording: RecordedNacos, patch: pytest.MonkeyPatch) -> None:
    """Let clients find a gRPC port at the address of the recording, until `patch` is undone."""
    port = recording.port + limits.GRPC_PORT_OFFSET
    open_other_stream = session.Session._open_stream

    async def open_stream(self: session.Session, server: ServerAddress, wanted_port: int) -> Any:
        if wanted_port != port:
            return await open_other_stream(self, server, wanted_port)
        if not recording.real:
            return StapledObjectStream(*anyio.create_memory_object_stream[bytes](100))
        real = urlsplit(recording.real)
        return await anyio.connect_tcp(real.hostname, real.port + limits.GRPC_PORT_OFFSET)

    class Recording(Connection):
        async def call(self, type: str, fields: object, headers: Mapping[str, str], **options: bool) -> bytes:
            exchange = recording.begin(_describe(type, fields, headers))
            exchange.body = await super().call(type, fields, headers)
            if type != "HealthCheckRequest" or json.loads(exchange.body)["success"]:  # others only delay the start
                exchange.status = 200
            return exchange.body

    class Replaying(Connection):
        async def run(self) -> None:
            await self.ended.wait()

        async def call(self, type: str, fields: object, headers: Mapping[str, str], **options: bool) -> bytes:
            await anyio.lowlevel.checkpoint()
            exchange = recording.replay(_describe(type, fields, headers))
            if exchange.status != 200:
                raise ServerRefused(exchange.body.decode())
            return exchange.body

    def connect(stream: Any, authority: str, on_push: Any) -> Connection:
        if authority != f"127.0.0.1:{port}":
            return Connection(stream, authority, on_push)
        return (Recording if recording.real else Replaying)(stream, authority, lambda type, body: None)

    patch.setattr(session.Session, "_open_stream", open_stream)
    patch.setattr(session, "Connection", connect)


def _describe(type: str, fields: object, headers: Mapping[str, str]) -> str:
    def drop_varying(found: dict[str, Any]) -> dict[str, Any]:
        return {name: value for name, value in found.items() if name not in _VARYING}

    steady = json.loads(msgspec.json.encode(fields), object_hook=drop_varying)
    return f"gRPC {type} {json.dumps(steady, sort_keys=True)}{'' if 'accessToken' in headers else ' (no token)'}"
