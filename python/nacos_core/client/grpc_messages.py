"""The messages of gRPC calls: their prefix, their compression, and the ``Payload`` of Nacos inside.

``Payload`` has so few fields that a library for Protocol Buffers would cost more than it saves::

    Payload { Metadata metadata = 2; Any body = 3 }
    Metadata { string type = 3; map<string, string> headers = 7 }
    Any { bytes value = 2 }
"""

import struct
import zlib
from collections.abc import Iterator, Mapping
from enum import IntEnum
from typing import Final

import msgspec

MESSAGE_BYTES_MAX: Final = 10 * 1024 * 1024
"""Longest message from a server, also after decompression. This is the default of Nacos' clients."""

_PREFIX: Final = struct.Struct(">?I")
"""Whether the message is compressed, and its length."""
_GZIP_START: Final = b"\x1f\x8b"
_GZIP_FORMAT: Final = 16 + zlib.MAX_WBITS

_METADATA, _BODY = 2, 3
_TYPE, _HEADER = 3, 7
_KEY, _VALUE = 1, 2
_VARINT, _WITH_LENGTH = 0, 2
_FIXED_BYTES: Final = {1: 8, 5: 4}
"""Sizes of the other wire types."""


class Status(IntEnum):
    """The gRPC status codes that the client uses itself."""

    OK = 0
    UNKNOWN = 2
    RESOURCE_EXHAUSTED = 8
    """A message is too large, or there are too many calls."""
    UNIMPLEMENTED = 12
    INTERNAL = 13
    UNAVAILABLE = 14


class UnreadableMessage(Exception):
    """A message that ends its call with ``status``. Other calls continue."""

    def __init__(self, status: Status, reason: str) -> None:
        super().__init__(reason)
        self.status = status


class InvalidPayload(Exception):
    """A message that is not a ``Payload``."""


class MessageReader:
    """A buffer that splits the data of one call into messages."""

    def __init__(self) -> None:
        self._buffer = bytearray()

    @property
    def is_inside_message(self) -> bool:
        return bool(self._buffer)

    def feed(self, data: bytes) -> Iterator[memoryview]:
        """Yield the messages that ``data`` completes, decompressed. Raise UnreadableMessage for a bad one."""
        self._buffer += data
        while len(self._buffer) >= _PREFIX.size:
            is_compressed, length = _PREFIX.unpack_from(self._buffer)
            _check_size(length)
            end = _PREFIX.size + length
            if len(self._buffer) < end:
                return
            message = memoryview(self._buffer)[_PREFIX.size : end]
            self._buffer = self._buffer[end:]
            yield _decompress(message) if is_compressed else message


def _check_size(length: int) -> None:
    if length > MESSAGE_BYTES_MAX:
        limit = f"{MESSAGE_BYTES_MAX >> 20} MiB"
        raise UnreadableMessage(Status.RESOURCE_EXHAUSTED, f"message is larger than the limit of {limit}")


def _decompress(message: memoryview) -> memoryview:
    if bytes(message[: len(_GZIP_START)]) != _GZIP_START:
        raise UnreadableMessage(Status.UNIMPLEMENTED, "only gzip compression is supported")
    damaged = UnreadableMessage(Status.INTERNAL, "the message cannot be decompressed")
    decompressor = zlib.decompressobj(_GZIP_FORMAT)
    try:
        plain = decompressor.decompress(message, MESSAGE_BYTES_MAX + 1)
    except zlib.error:
        raise damaged from None
    _check_size(len(plain))
    if not decompressor.eof:
        raise damaged
    return memoryview(plain)


def encode_message(type: str, headers: Mapping[str, str], body: bytes) -> bytes:
    """Return a ``Payload`` with its prefix. ``body`` is JSON."""
    metadata = _field(_TYPE, type.encode())
    for name, value in headers.items():
        metadata += _field(_HEADER, _field(_KEY, name.encode()) + _field(_VALUE, value.encode()))
    payload = _field(_METADATA, metadata) + _field(_BODY, _field(_VALUE, body))
    return _PREFIX.pack(False, len(payload)) + payload


def decode_payload(message: memoryview) -> tuple[str, bytes]:
    """Return the type and the JSON of a ``Payload``. Raise InvalidPayload if the message is something else."""
    type = _read_field(_read_field(message, _METADATA), _TYPE)
    body = _read_field(_read_field(message, _BODY), _VALUE)
    try:
        return str(type, "utf-8"), bytes(body)
    except UnicodeDecodeError:
        raise InvalidPayload("a text field of the payload is not valid UTF-8") from None


def _field(number: int, content: bytes) -> bytes:
    head, length = [number << 3 | _WITH_LENGTH], len(content)
    while length >= 0x80:
        head.append(length & 0x7F | 0x80)
        length >>= 7
    return bytes([*head, length]) + content


def _read_field(message: memoryview, number: int) -> memoryview:
    """Return the content of the last field with this number. A missing field is empty."""
    found, position = message[:0], 0
    while position < len(message):
        key, position = _read_varint(message, position)
        wire_type = key & 7
        if wire_type == _WITH_LENGTH:
            length, position = _read_varint(message, position)
            if key >> 3 == number:
                found = message[position : position + length]
            position += length
        elif wire_type == _VARINT:
            _, position = _read_varint(message, position)
        elif wire_type in _FIXED_BYTES:
            position += _FIXED_BYTES[wire_type]
        else:
            raise InvalidPayload("the payload is not valid protobuf")
    if position > len(message):
        raise InvalidPayload("the payload is truncated")
    return found


def _read_varint(message: memoryview, position: int) -> tuple[int, int]:
    """Return a number of at most ten bytes, and the position after it."""
    value = 0
    for index, byte in enumerate(message[position : position + 10]):
        value |= (byte & 0x7F) << 7 * index
        if byte < 0x80:
            return value, position + index + 1
    raise InvalidPayload("the payload is truncated")


class Message(msgspec.Struct, frozen=True):
    """A message from the server: the response to a call, or a push on the stream."""

    call: int
    type: str
    body: bytes
    """JSON."""


class Ended(msgspec.Struct, frozen=True):
    """The end of a call, after its last message. Cancelled calls have none."""

    call: int
    status: int
    message: str = ""


class GoingAway(msgspec.Struct, frozen=True):
    """The server accepts no new calls on this connection. Accepted calls continue."""

    reason: str


class Closed(msgspec.Struct, frozen=True):
    """The end of the connection and of all its calls. This is the last event."""

    reason: str | None
    """The error; None after a normal end."""


Event = Message | Ended | GoingAway | Closed
