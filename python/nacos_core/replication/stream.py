"""Long data that is made or read in pieces, so that it never has to be in memory as a whole."""

import io
from collections.abc import Callable, Iterable, Iterator
from typing import Final, Protocol

PIECE_BYTES: Final = 256 * 1024


class Sliceable(Protocol):
    """Bytes in memory or in a file."""

    def __len__(self) -> int: ...

    def __getitem__(self, range: slice, /) -> bytes | bytearray | memoryview: ...


class Stream:
    """Bytes of a known length that can be read once. ``len`` is the whole length, also after a read."""

    def __init__(self, length: int, pieces: Iterable[bytes]) -> None:
        self.left = length
        """Number of unread bytes."""
        self._length = length
        self._pieces = iter(pieces)
        self._piece, self._at = b"", 0

    @classmethod
    def of(cls, data: Sliceable, report: Callable[[int, int], None] = lambda done, length: None) -> Stream:
        """Return a stream of ``data``. Between two pieces, ``report`` gets the bytes read so far and the length."""

        def read_pieces() -> Iterator[bytes]:
            for first in range(0, len(data), PIECE_BYTES):
                if first:
                    report(first, len(data))
                yield bytes(data[first : first + PIECE_BYTES])

        return cls(len(data), read_pieces())

    def __len__(self) -> int:
        return self._length

    def __iter__(self) -> Iterator[bytes]:
        while self.left:
            yield self.read(PIECE_BYTES)

    def __bytes__(self) -> bytes:
        return self.read_exactly(self.left)

    def read(self, count: int, /) -> bytes:
        """Return up to ``count`` bytes; none only at the end. Raise ValueError if the pieces end too early."""
        count = min(count, self.left)
        while count and self._at == len(self._piece):
            if (piece := next(self._pieces, None)) is None:
                raise ValueError(f"the data is truncated: {self.left} bytes are missing")
            self._piece, self._at = piece, 0
        found = self._piece[self._at : self._at + count]
        self._at += len(found)
        self.left -= len(found)
        return found

    def read_exactly(self, count: int) -> bytes:
        """Return the next ``count`` bytes. Raise ValueError if there are fewer."""
        joined = io.BytesIO()
        joined.writelines(self.take(count))
        return joined.getvalue()  # returned without a copy

    def unread(self, data: bytes) -> None:
        """Give back the last bytes that were read."""
        self._piece, self._at = data + self._piece[self._at :], 0
        self.left += len(data)

    def take(self, count: int) -> Stream:
        """Return the next ``count`` bytes as a stream, which must be read first. Raise ValueError for too many."""
        if count > self.left:
            raise ValueError(f"the data is truncated: {count - self.left} bytes are missing")
        end = self.left - count
        return Stream(count, iter(lambda: self.read(min(PIECE_BYTES, self.left - end)), b""))
