"""A long cable between two TAP devices: `python delay_line.py ONE OTHER SECONDS` delays each frame by that time.

It does the job of `tc netem`, which small kernels lack. It ends with its standard input.
"""

import fcntl
import os
import select
import struct
import sys
import time
from collections import deque
from contextlib import suppress

_TUNSETIFF = 0x4004_54CA
_TAP_WITHOUT_HEADER = 0x1002
_FRAME_BYTES_MAX = 2048
_BATCH_COUNT = 256
"""Frames that are read before those that are due get their turn."""


def open_tap(name: str) -> int:
    descriptor = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(descriptor, _TUNSETIFF, struct.pack("16sH", name.encode(), _TAP_WITHOUT_HEADER))
    return descriptor


def carry(one: int, other: int, delay_s: float) -> None:
    under_way: deque[tuple[float, int, bytes]] = deque()
    while True:
        timeout_s = max(0.0, under_way[0][0] - time.monotonic()) if under_way else None
        readable, _, _ = select.select([sys.stdin.fileno(), one, other], [], [], timeout_s)
        if sys.stdin.fileno() in readable:
            return
        for source in readable:
            due_at, target = time.monotonic() + delay_s, other if source == one else one
            with suppress(BlockingIOError):
                for _ in range(_BATCH_COUNT):
                    under_way.append((due_at, target, os.read(source, _FRAME_BYTES_MAX)))
        while under_way and under_way[0][0] <= time.monotonic():
            _, target, frame = under_way.popleft()
            os.write(target, frame)


if __name__ == "__main__":
    carry(open_tap(sys.argv[1]), open_tap(sys.argv[2]), float(sys.argv[3]))
