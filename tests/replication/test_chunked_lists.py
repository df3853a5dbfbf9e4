"""Large pieces of a snapshot are encoded item by item, so that other threads can run in between."""

import msgspec
import pytest

from nacos_core.replication import chunked_msgpack
from nacos_core.replication.stream import Stream


@pytest.mark.sweep(1)
@pytest.mark.parametrize("count", [0, 15, 16, 2**16 - 1, 2**16])
def test_pieces_have_the_usual_bytes_but_are_never_encoded_at_once(count: int, monkeypatch: pytest.MonkeyPatch) -> None:
    pieces = {"files": [("a", b"x")] * count, "names": dict.fromkeys(range(count))}
    lengths: list[int] = []

    def encode(value: object) -> bytes:
        lengths.append(len(encoded := msgspec.msgpack.encode(value)))
        return encoded

    monkeypatch.setattr(chunked_msgpack, "_encode", encode)
    assert bytes(chunked_msgpack.encode_array([], Stream.of(b""), [pieces])).endswith(msgspec.msgpack.encode(pieces))
    assert max(lengths) < 10
