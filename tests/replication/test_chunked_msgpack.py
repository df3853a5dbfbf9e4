"""Long msgpack is encoded and decoded in pieces."""

from typing import Any

import msgspec
import pytest

from nacos_core import _core
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.replication import chunked_msgpack
from nacos_core.replication.stream import PIECE_BYTES, Stream


class Whole(msgspec.Struct, array_like=True):
    number: int
    long: bytes
    names: list[str]
    none: None = None


VALUES: list[Any] = [
    *(None, True, 1, -1, 200, -200, 2**16, 2**40, 0.5, msgspec.msgpack.Ext(1, b"1234"), msgspec.msgpack.Ext(1, b"123")),
    *(kind * length for kind in ("x", b"x", [0]) for length in (0, 15, 40, 300, 2**16, 3 * PIECE_BYTES)),
    *(dict.fromkeys(range(count)) for count in (0, 15, 16, 2**16)),
]


@pytest.mark.parametrize("length", [0, 1, 9, 10, 11, 25])
def test_encoded_struct_is_decoded_unchanged(monkeypatch: pytest.MonkeyPatch, length: int) -> None:
    monkeypatch.setattr("nacos_core.replication.stream.PIECE_BYTES", 10)
    whole = Whole(7, bytes(range(length)), ["a", "ü"])
    encoded = chunked_msgpack.encode_array([7], Stream.of(whole.long), [whole.names, None])
    assert msgspec.msgpack.decode(bytes(encoded), type=Whole) == whole


def test_long_bytes_are_copied_in_pieces_on_demand() -> None:
    read: list[int] = []
    long = Stream.of(bytes(10 * PIECE_BYTES + 1), lambda done, length: read.append(done))
    encoded = chunked_msgpack.encode_array([7], long)
    assert not read
    assert max(map(len, encoded)) == PIECE_BYTES
    assert len(read) == 10


def test_values_of_every_type_are_read_one_by_one_or_as_a_list() -> None:
    data = Stream.of(msgspec.msgpack.encode([VALUES, VALUES]))
    assert chunked_msgpack.read_length(data, "array") == 2
    is_same = chunked_msgpack.read_value(data, list[Any]) == VALUES
    for value in VALUES[: chunked_msgpack.read_length(data, "array")]:
        is_same &= chunked_msgpack.read_value(data, Any) == value
    assert is_same
    assert not data.left


def test_long_list_is_never_read_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    lengths, find = [], _core.find_whole_values
    monkeypatch.setattr(_core, "find_whole_values", lambda data, count: lengths.append(len(data)) or find(data, count))
    items = [bytes(1000)] * 5000
    assert len(chunked_msgpack.read_value(Stream.of(msgspec.msgpack.encode(items)), list[bytes])) == len(items)
    assert max(lengths) == PIECE_BYTES


def test_truncated_value_is_refused() -> None:
    encoded = msgspec.msgpack.encode([{"a": [1.5, "text"]}, b"bytes"])
    for length in range(len(encoded)):
        with pytest.raises(DECODING_ERRORS):
            chunked_msgpack.read_value(Stream.of(encoded[:length]), list[Any])
