"""Frames between nodes: a big-endian length of four bytes, then one msgpack value of a known type.

Decoding validates all types and creates only the given structs.
"""

from collections.abc import Iterator
from struct import Struct
from typing import Any, Final

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.errors import FrameError

PEER_FRAME_BYTES_MAX: Final = 32 * 1024 * 1024
"""Longest frame that is sent to or accepted from an authenticated peer."""


_LENGTH: Final = Struct(">I")
_encode = msgspec.msgpack.Encoder().encode


def encode(frame: object) -> bytes:
    """Encode a frame, preceded by its length.

    Raises:
        FrameError: the frame is longer than peers accept.
    """
    body = _encode(frame)
    if len(body) > PEER_FRAME_BYTES_MAX:
        raise FrameError(f"a frame of {len(body)} bytes exceeds the limit of {PEER_FRAME_BYTES_MAX} bytes")
    return _LENGTH.pack(len(body)) + body


class FrameReader:
    """Splits the bytes of one connection into frames.

    Args:
        frame_type: the accepted frames, as a union of tagged structs.
        frame_bytes_max: longer frames are refused as soon as their length is read, before their bytes are buffered.
    """

    def __init__(self, frame_type: Any, frame_bytes_max: int = PEER_FRAME_BYTES_MAX) -> None:
        self._decode = msgspec.msgpack.Decoder(frame_type).decode
        self._bytes_max = frame_bytes_max
        self._pending = bytearray()
        self._wanted = _LENGTH.size

    def feed(self, data: bytes | bytearray) -> Iterator[Any]:
        """Add received bytes and yield each complete frame. The caller must consume all of them.

        The result does not depend on how the bytes are split. After an error the reader must not be used again.

        Raises:
            FrameError: a length or value is invalid. The frames before it were yielded.
        """
        if self._pending:
            self._pending += data
            if len(self._pending) < self._wanted:
                return
            data = bytes(self._pending)
            self._pending.clear()
        view = memoryview(data)
        position, end = 0, len(data)
        while (start := position + _LENGTH.size) <= end:
            (length,) = _LENGTH.unpack_from(data, position)
            if not 0 < length <= self._bytes_max:
                raise FrameError(f"a frame of {length} bytes; 1 to {self._bytes_max} are allowed")
            position = start + length
            if position > end:
                self._pending += view[start - _LENGTH.size :]
                self._wanted = _LENGTH.size + length
                return
            try:
                frame = self._decode(view[start:position])
            except DECODING_ERRORS as error:
                raise FrameError(f"a frame of {length} bytes cannot be read: {error}") from None
            yield frame
        self._wanted = _LENGTH.size
        if position < end:
            self._pending += view[position:]

    @property
    def pending_bytes(self) -> int:
        """Number of buffered bytes of an incomplete frame."""
        return len(self._pending)

    @property
    def missing_bytes(self) -> int:
        """Number of bytes that complete the length of the next frame, or else that frame."""
        return self._wanted - len(self._pending)
