"""HTTP requests to a simulated node, each over its own connection."""

from contextlib import suppress
from typing import Final, Literal, NamedTuple
from urllib.parse import urlencode

import trio

from nacos_core.consensus.peers.addresses import PeerAddress
from simulation.clients import PATIENCE_SECONDS
from simulation.nodes.machine import CLIENT_PORT, Process
from simulation.nodes.network import SimulatedNetwork

Method = Literal["GET", "POST", "PUT", "DELETE"]

OK: Final = 200
ABSENT: Final = 404


class Response(NamedTuple):
    """An HTTP response."""

    status: int
    body: str


async def send_request(
    process: Process,
    method: Method,
    path: str,
    fields: dict[str, str],
    *,
    ip: str = "10.0.0.1",
    json: str = "",
) -> Response | None:
    """Send a request from the address ``ip``, with ``json`` as its body if given. None: there is no response."""
    if json or method in ("GET", "DELETE"):
        query, body = urlencode(fields), json
    else:
        query, body = "", urlencode(fields)
    content_type = "application/json" if json else "application/x-www-form-urlencoded"
    request = (
        f"{method} {path}?{query} HTTP/1.1\r\nHost: node\r\nConnection: close\r\n"
        f"Content-Type: {content_type}\r\nContent-Length: {len(body)}\r\n\r\n{body}"
    )
    host, response = process.host, b""
    with trio.move_on_after(PATIENCE_SECONDS), suppress(OSError, trio.BrokenResourceError):
        connection = await SimulatedNetwork(host.wiring, ip).dial(PeerAddress(host.host_name, CLIENT_PORT))
        async with connection.stream as stream:
            await stream.send_all(request.encode())
            response = b"".join([data async for data in stream])
    host.timeline.note("http", f"{process.node_id} {method} {path} {(query + body)[:200]} of {ip}: {response[-60:]!r}")
    first_line, _, rest = response.partition(b"\r\n")
    if not process.is_alive or not first_line:
        return None
    return Response(int(first_line.split()[1]), rest.partition(b"\r\n\r\n")[2].decode())
