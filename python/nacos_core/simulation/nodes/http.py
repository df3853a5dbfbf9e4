"""HTTP requests to a simulated node, each over its own stream."""

from typing import Final, Literal, NamedTuple
from urllib.parse import urlencode

import trio
import trio.testing

from nacos_core._core import LogError
from nacos_core.simulation.clients import PATIENCE_SECONDS
from nacos_core.simulation.nodes.machine import Process, current_process

OK: Final = 200
ABSENT: Final = 404
RECEIVE_BYTES: Final = 64 * 1024


class Response(NamedTuple):
    """An HTTP response."""

    status: int
    body: str


async def send_request(
    process: Process,
    method: Literal["GET", "POST", "DELETE"],
    path: str,
    fields: dict[str, str],
    *,
    ip: str = "10.0.0.1",
) -> Response | None:
    """Send a request from the address ``ip``. Return None if there is no response."""
    if process.nursery is None:
        return None
    ours, theirs = trio.testing.memory_stream_pair()
    head = (
        f"{method} {path}?{urlencode(fields)} HTTP/1.1\r\nHost: node\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"
    )
    response = b""
    current_process.set(process)
    try:
        with trio.move_on_after(PATIENCE_SECONDS):
            process.nursery.start_soon(lambda: process.node.serve_stream(theirs, remote_ip=ip))
            await ours.send_all(head.encode())
            while data := await ours.receive_some(RECEIVE_BYTES):
                response += data
    except (trio.BrokenResourceError, LogError):
        pass
    finally:
        await trio.aclose_forcefully(ours)
        current_process.set(None)
    process.host.timeline.note("http", f"{process.node_id} {method} {path} {fields} of {ip}: {response[-60:]!r}")
    first_line, _, rest = response.partition(b"\r\n")
    if not process.is_alive or not first_line:
        return None
    return Response(int(first_line.split()[1]), rest.partition(b"\r\n\r\n")[2].decode())
