"""Very long msgpack in pieces.

A snapshot may have hundreds of megabytes. The ordinary encoder and decoder need all of it in memory beside the state,
and keep the interpreter meanwhile, which would block all requests.
"""

from collections.abc import Iterator, Sequence
from itertools import chain
from typing import Any, Final, Literal, get_origin

import msgspec

from nacos_core.replication.stream import PIECE_BYTES, Stream

_ARRAY, _MAP, _ARRAY_LENGTH_MAX = 0x90, 0x80, 15
_BYTES = b"\xc6"
"""Type byte of msgpack "bin 32", which is followed by a big-endian length of 4 bytes."""
_LENGTH_WIDTHS: Final = {
    "array": {0xDC: 2, 0xDD: 4},
    "map": {0xDE: 2, 0xDF: 4},
    "bytes": {0xC4: 1, 0xC5: 2, 0xC6: 4},
}
"""The size of the length after each type byte."""

_encode = msgspec.msgpack.Encoder().encode


def encode_array(before: Sequence[Any], long: Stream, after: Sequence[Any] = ()) -> Stream:
    """Encode an array of the values ``before``, the bytes ``long``, and the values ``after``, which must not change."""
    head = _encode_length(len(before) + 1 + len(after), _ARRAY, 0xDC) + b"".join(map(_encode, before))
    head += _BYTES + len(long).to_bytes(4, "big")
    length = len(head) + len(long) + sum(map(count_bytes, after))
    return Stream(length, chain([head], long, _join(chain.from_iterable(map(_encode_in_parts, after)))))


def count_bytes(value: object) -> int:
    """Return the length of the encoding of a value."""
    return sum(map(len, _encode_in_parts(value)))


def read_length(data: Stream, kind: Literal["array", "map", "bytes"]) -> int:
    """Read the start of a value, and return its number of items or bytes. Raise ValueError for another type."""
    (first,) = data.read_exactly(1)
    if first in _LENGTH_WIDTHS[kind]:
        return int.from_bytes(data.read_exactly(_LENGTH_WIDTHS[kind][first]))
    if first & 0xF0 != {"array": _ARRAY, "map": _MAP}.get(kind):
        raise ValueError(f"expected {kind}, got the type {first:#04x}")
    return first & 0x0F


def read_value(data: Stream, kind: Any = msgspec.Raw) -> Any:
    """Decode the next value; a list a few items at a time. This raises the ``DECODING_ERRORS``."""
    if get_origin(kind) is not list:
        return msgspec.msgpack.decode(_read_whole(data, 1)[1], type=kind)
    items: list[Any] = []
    decode, length = msgspec.msgpack.Decoder(kind).decode, read_length(data, "array")
    while len(items) < length:
        count, encoded = _read_whole(data, length - len(items))
        items += decode(_encode_length(count, _ARRAY, 0xDC) + encoded)
    return items


def _read_whole(data: Stream, count_max: int) -> tuple[int, bytes]:
    """Return the number and the bytes of the next values: at least one, and about one piece."""
    from nacos_core._core import find_whole_values  # commands load this module without the core

    found = b""
    while data.left:
        found += data.read_exactly(min(data.left, max(PIECE_BYTES, len(found) // 4)))
        count, length = find_whole_values(found, count_max)
        if count:
            data.unread(found[length:])
            return count, found[:length]
    raise ValueError("the data is truncated")


def _join(parts: Iterator[bytes]) -> Iterator[bytes]:
    """Yield the same bytes in fewer pieces."""
    joined: list[bytes] = []
    length = 0
    for part in parts:
        joined.append(part)
        length += len(part)
        if length >= PIECE_BYTES:
            yield b"".join(joined)
            joined, length = [], 0
    yield b"".join(joined)


def _encode_in_parts(value: object) -> Iterator[bytes]:
    """Yield the usual encoding, but of dictionaries and lists item by item: together they may be very large."""
    if type(value) is dict:
        yield _encode_length(len(value), _MAP, 0xDE)
        for name, each in value.items():
            yield _encode(name)
            yield from _encode_in_parts(each)
    elif type(value) is list:
        yield _encode_length(len(value), _ARRAY, 0xDC)
        for each in value:  # a loop in Python lets other threads run
            yield _encode(each)
    elif isinstance(value, msgspec.Struct) and _is_plain_array(value):
        yield _encode_length(len(value.__struct_fields__), _ARRAY, 0xDC)
        for each in msgspec.structs.astuple(value):
            yield from _encode_in_parts(each)
    else:
        yield _encode(value)


def _is_plain_array(value: msgspec.Struct) -> bool:
    config = value.__struct_config__
    return config.array_like and config.tag is None and not config.omit_defaults


def _encode_length(count: int, short: int, long: int) -> bytes:
    if count <= _ARRAY_LENGTH_MAX:
        return bytes([short + count])
    return bytes([long]) + count.to_bytes(2) if count < 2**16 else bytes([long + 1]) + count.to_bytes(4)
