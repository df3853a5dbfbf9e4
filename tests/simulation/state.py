"""State machine of the simulation: some registers, and a digest of all applied operations."""

import zlib
from collections.abc import Callable, Sequence
from typing import Literal, NamedTuple

import msgspec

from nacos_core.replication.stream import Stream


class Operation(msgspec.Struct, frozen=True, array_like=True):
    """A write of ``value``. A "swap" writes only if the current value is ``expected``. ``number`` is unique."""

    kind: Literal["write", "swap"]
    number: int
    key: str
    value: int
    expected: int = 0


class Applied(NamedTuple):
    """Result for the client: the number of operations applied so far, and whether this one wrote."""

    position: int
    has_written: bool


class Frozen(NamedTuple):
    """A copy of the registers."""

    values: dict[str, int]
    position: int
    digest: int

    def stream(self) -> Stream:
        """Serialize the copy for ``Registers.restore``."""
        return Stream.of(msgspec.msgpack.encode(self))


Watch = Callable[[int, int, int], None]
"""Callback per operation: position, digest of all operations so far, operation number (0: a restored snapshot)."""

encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder(Operation).decode
_decode_frozen = msgspec.msgpack.Decoder(tuple[dict[str, int], int, int]).decode


class Registers:
    """Registers after ``position`` operations. ``digest`` identifies the operations and their order."""

    def __init__(self, watch: Watch) -> None:
        self.values: dict[str, int] = {}
        self.position = 0
        self.digest = 0
        self._watch = watch

    def apply(self, batch: Sequence[tuple[int, int, bytes | msgspec.Raw]]) -> list[tuple[int, bool]]:
        """Implement ``StateMachine.apply``."""
        return [self._apply(stamped_ms, command) for _, stamped_ms, command in batch]

    def _apply(self, stamped_ms: int, command: bytes | msgspec.Raw) -> tuple[int, bool]:
        operation = _decode(command)
        may_write = operation.kind == "write" or self.values.get(operation.key, 0) == operation.expected
        if may_write:
            self.values[operation.key] = operation.value
        self.position += 1
        self.digest = zlib.crc32(command, zlib.crc32(b"%d" % stamped_ms, self.digest))
        self._watch(self.position, self.digest, operation.number)
        return (self.position, may_write)

    def begin_era(self, era: int) -> None:
        """Implement ``StateMachine.begin_era``."""

    def freeze(self) -> Frozen:
        """Implement ``StateMachine.freeze``."""
        return Frozen(dict(self.values), self.position, self.digest)

    def restore(self, data: Stream) -> None:
        """Implement ``StateMachine.restore``."""
        self.values, self.position, self.digest = _decode_frozen(bytes(data))
        self._watch(self.position, self.digest, 0)
