"""Kinds of damage to a data folder. It has a snapshot, and all entries before and after it, of about 1 kB each."""

import os
import re
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from support.commands import run_here

BLOCK_BYTES = 4096


class Damage(NamedTuple):
    do: Callable[[Path], object]
    is_loss: bool
    """A single node cannot go on with all of its writes."""


def new_key(folder: Path) -> Path:
    assert run_here(["key", "new", str(folder / "key")], folder, {}).returncode == 0
    return folder / "key"


def segments(data: Path) -> list[Path]:
    return sorted(data.glob("log/segment-*"))


def last(data: Path) -> Path:
    """Return the newest segment that has a write."""
    return next(each for each in reversed(segments(data)) if end(each) > BLOCK_BYTES)


def snapshot(data: Path) -> Path:
    (found,) = data.glob("log/snapshot-*")
    return found


def end(file: Path) -> int:
    return len(file.read_bytes().rstrip(b"\0"))


def patch(file: Path, offset: int, content: bytes) -> None:
    with file.open("r+b") as opened:
        opened.seek(offset)
        opened.write(content)


def flip(file: Path, offset: int) -> None:
    patch(file, offset, bytes([file.read_bytes()[offset] ^ 1]))


def zero(file: Path, offset: int) -> None:
    patch(file, offset - offset % BLOCK_BYTES, bytes(BLOCK_BYTES))


def flip_field(data: Path, name: str) -> None:
    found = re.search(rf'"{name}":"[^"]*?[0-9b-e]'.encode(), (data / "node.json").read_bytes())
    assert found, name
    flip(data / "node.json", found.end() - 1)


def make_unreadable(file: Path) -> None:
    file.unlink()
    file.mkdir()  # permissions would not stop root


DAMAGES = {
    "last write, flipped bit": Damage(lambda data: flip(last(data), end(last(data)) - 600), is_loss=True),
    "end of the log, zeroed block": Damage(lambda data: zero(last(data), end(last(data)) - 600), is_loss=True),
    "end of the log, shortened": Damage(lambda data: os.truncate(last(data), end(last(data)) - 3000), is_loss=True),
    "last segment, emptied": Damage(lambda data: os.truncate(last(data), 0), is_loss=True),
    "last segment, deleted": Damage(lambda data: last(data).unlink(), is_loss=True),
    "last segment, unreadable": Damage(lambda data: make_unreadable(last(data)), is_loss=True),
    "log, deleted": Damage(lambda data: shutil.rmtree(data / "log"), is_loss=True),
    "covered entries, flipped bit": Damage(lambda data: flip(segments(data)[0], 2 * BLOCK_BYTES), is_loss=False),
    "covered entries, zeroed block": Damage(lambda data: zero(segments(data)[0], 2 * BLOCK_BYTES), is_loss=False),
    "header, flipped bit": Damage(lambda data: flip(last(data), 64), is_loss=False),
    "header, zeroed block": Damage(lambda data: zero(segments(data)[0], 0), is_loss=False),
    "last byte of the log, flipped bit": Damage(lambda data: flip(last(data), end(last(data)) - 1), is_loss=False),
    "free space, flipped bit": Damage(lambda data: patch(last(data), end(last(data)) + 5000, b"\1"), is_loss=False),
    "snapshot, flipped bit": Damage(lambda data: flip(snapshot(data), end(snapshot(data)) // 2), is_loss=False),
    "snapshot, zeroed block": Damage(lambda data: zero(snapshot(data), 0), is_loss=False),
    "snapshot, shortened": Damage(lambda data: os.truncate(snapshot(data), 100), is_loss=False),
    "snapshot, deleted": Damage(lambda data: snapshot(data).unlink(), is_loss=False),
    "witness, zeroed": Damage(lambda data: zero(data / "log/witness-synced", 0), is_loss=False),
    "witness, deleted": Damage(lambda data: (data / "log/witness").unlink(), is_loss=False),
    "node id, flipped bit": Damage(lambda data: flip_field(data, "node_id"), is_loss=False),
    "cluster id, flipped bit": Damage(lambda data: flip_field(data, "cluster_id"), is_loss=False),
    "node.json, zeroed": Damage(lambda data: zero(data / "node.json", 0), is_loss=False),
    "node.json, deleted": Damage(lambda data: (data / "node.json").unlink(), is_loss=False),
    "digest.key, shortened": Damage(lambda data: (data / "digest.key").write_bytes(b"abc"), is_loss=False),
    "small files, zeroed": Damage(
        lambda data: [
            (data / name).write_bytes(bytes(100))
            for name in ("instances.log", "fatal-entries.json", "clock.json", "addresses.json", "memory-limits.json")
        ],
        is_loss=False,
    ),
}
