"""Asks a fork server for a process.

As a program, it replaces `nacos-core` in a shell: `fork_client.py DESCRIPTOR ARGUMENTS`. It passes no signals on.
"""

import json
import os
import socket
import sys
from collections.abc import Mapping, Sequence

LENGTH_BYTES = 4


def request_fork(server: socket.socket, command: Mapping[str, object], streams: Sequence[int]) -> int:
    """Return a pipe that gets two lines: the id of the process, and later its exit code."""
    message = json.dumps(command).encode()
    reports, report = os.pipe()
    try:  # in one call, because the commands of a pipeline share the socket
        socket.send_fds(server, [len(message).to_bytes(LENGTH_BYTES, "big"), message], [*streams, report])
    finally:
        os.close(report)
    return reports


if __name__ == "__main__":
    own = {"arguments": sys.argv[2:], "folder": os.getcwd(), "environment": dict(os.environ), "is_strict": False}
    with socket.socket(fileno=int(sys.argv[1])) as shared, open(request_fork(shared, own, (0, 1, 2))) as lines:
        _process_id, code = lines
    sys.exit(int(code))
