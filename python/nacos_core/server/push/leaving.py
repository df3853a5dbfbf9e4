"""Requests to clients to reconnect, to a given server or to any (protocol/grpc.md section 2.1)."""

from collections.abc import Iterable
from typing import TYPE_CHECKING

import msgspec

if TYPE_CHECKING:
    from nacos_core._core import Hub


class _Reset(msgspec.Struct, omit_defaults=True, rename="camel"):
    connection_id: str
    server_ip: str | None = None
    server_port: str | None = None
    """Port as text, because clients expect a string."""


def ask_to_reconnect(hub: "Hub", clients: Iterable[tuple[int, str]], address: str, now_ms: int) -> None:
    """Ask clients to reconnect. Their instances stay listed meanwhile.

    Args:
        clients: connections and their ids, from ``Connections.clients``.
        address: the new server as ``ip:port``, or empty to let clients choose.
    """
    ip, _, port = address.rpartition(":")
    for connection, connection_id in clients:
        fields = msgspec.json.encode(_Reset(connection_id, ip or None, port or None))
        hub.distro.expect_move(connection, now_ms)
        hub.connections.push(connection, "ConnectResetRequest", "internal", fields)
