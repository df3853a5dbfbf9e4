"""Chunked encoding of long byte strings in msgpack."""

from __future__ import annotations

import io
from types import SimpleNamespace
from typing import Any

import msgspec
import pytest

from nacos_core.replication import chunked_msgpack
from nacos_core.replication.chunked_msgpack import COPIED_BYTES


class Whole(msgspec.Struct, array_like=True):
    number: int
    long: bytes
    names: list[str]
    none: None = None


@pytest.mark.parametrize("length", [0, 1, 9, 10, 11, 25])
def test_encoded_struct_is_decoded_unchanged(monkeypatch: pytest.MonkeyPatch, length: int) -> None:
    monkeypatch.setattr("nacos_core.replication.chunked_msgpack.COPIED_BYTES", 10)
    whole = Whole(7, bytes(range(length)), ["a", "ü"])
    assert msgspec.msgpack.decode(chunked_msgpack.encode(whole, "long"), type=Whole) == whole


class Watched(io.BytesIO):
    """Records the longest single write, during which other threads cannot run."""

    longest = 0

    def write(self, data: Any) -> int:
        Watched.longest = max(Watched.longest, len(data))
        return super().write(data)


def test_long_bytes_are_copied_in_pieces(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(chunked_msgpack, "io", SimpleNamespace(BytesIO=Watched))
    chunked_msgpack.encode(Whole(7, bytes(10 * COPIED_BYTES + 1), []), "long")
    assert Watched.longest == COPIED_BYTES
