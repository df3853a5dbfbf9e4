"""The frames that wait to be written to one connection."""

from collections import deque
from typing import Final

import trio

from nacos_core.consensus.peers.tcp_stream import find_send_nowait

PEER_QUEUE_BYTES_MAX: Final = 64 * 1024 * 1024
"""Total size of queued messages for one peer. Further messages are dropped and counted."""
PEER_QUEUE_COUNT_MAX: Final = 100_000
PEER_SEND_BYTES: Final = 1024 * 1024
"""Queued frames are written together, up to about this size."""


class Outbox:
    """A queue of frames, limited in count and bytes. Call ``flush`` or ``flush_soon`` after ``put``."""

    def __init__(self, stream: trio.abc.Stream) -> None:
        self._stream = stream
        self._send_nowait = find_send_nowait(stream)
        self._frames: deque[bytes] = deque()
        self._bytes = 0
        self._is_writing = False
        """Whether the task of ``write`` has work. Otherwise the stream has taken all earlier frames."""
        self._woken = trio.Event()
        self._emptied = trio.Event()
        self._emptied.set()

    def put(self, frame: bytes) -> bool:
        """Queue a frame. Return False if the queue is full."""
        if len(self._frames) >= PEER_QUEUE_COUNT_MAX or self._bytes + len(frame) > PEER_QUEUE_BYTES_MAX:
            return False
        self._frames.append(frame)
        self._bytes += len(frame)
        return True

    def flush(self) -> None:
        """Write the frames in this call, as far as that needs no wait. Waking a task costs more than the write."""
        if self._is_writing or not self._frames:
            return
        if self._send_nowait is None or self._bytes > PEER_SEND_BYTES:
            self.flush_soon()
            return
        data = self._take_batch()
        self._bytes = 0
        if not self._send_nowait(data):
            self.flush_soon()

    def flush_soon(self) -> None:
        """Let the task write the frames, together with those that are queued before it runs."""
        if not self._is_writing:
            self._is_writing = True
            self._emptied = trio.Event()
            self._woken.set()

    async def emptied(self) -> None:
        """Wait until all frames were written or discarded. May be cancelled at any time."""
        await self._emptied.wait()

    def abandon(self) -> None:
        """Discard all frames because the connection has ended."""
        self._frames.clear()
        self._emptied.set()

    async def write(self) -> None:
        """Write queued frames, several at once if possible, until cancelled or the stream breaks."""
        while True:
            if not self._is_writing:
                self._woken = trio.Event()
                await self._woken.wait()
            data = self._take_batch()
            await self._stream.send_all(data)
            self._bytes -= len(data)
            if not self._frames:
                self._is_writing = False
                self._emptied.set()

    def _take_batch(self) -> bytes:
        if self._bytes <= PEER_SEND_BYTES:
            taken = b"".join(self._frames)
            self._frames.clear()
            return taken
        frames: list[bytes] = []
        size = 0
        while self._frames and size < PEER_SEND_BYTES:
            frames.append(self._frames.popleft())
            size += len(frames[-1])
        return b"".join(frames)
