"""Requests to clients to reconnect, to a given server or to any (protocol/grpc.md section 2.1)."""

from collections.abc import Iterable
from typing import TYPE_CHECKING, Final

import msgspec

if TYPE_CHECKING:
    from nacos_core._core import Hub

BETTER_MEMBER: Final = "better-member.invalid:8848"
"""The target of requests to move. Clients take the next server of their list if the target is not in it. The Go client
ignores a request without a target, and never gives up a listed target that it cannot reach."""


class _Reset(msgspec.Struct, omit_defaults=True, rename="camel"):
    connection_id: str
    server_ip: str | None = None
    server_port: str | None = None
    """Port as text, because clients expect a string."""


def ask_to_reconnect(hub: Hub, clients: Iterable[tuple[int, str]], address: str, now_ms: int) -> None:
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
