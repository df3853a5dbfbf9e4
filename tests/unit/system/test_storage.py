"""Durability of the node's folders and small files."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

import pytest

from nacos_core.system.storage import RESERVE_BYTES, RESERVE_FILE, Folder

if TYPE_CHECKING:
    from pathlib import Path


def test_parents_of_new_folders_are_synced(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    synced: list[str] = []
    monkeypatch.setattr(os, "fsync", lambda descriptor: synced.append(os.readlink(f"/proc/self/fd/{descriptor}")))
    Folder(tmp_path / "new" / "data")
    assert sorted(synced) == [str(tmp_path), str(tmp_path / "new")]
    synced.clear()
    Folder(tmp_path / "new" / "data")
    assert synced == []


def test_small_file_is_replaced_completely_or_not_at_all(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    folder = Folder(tmp_path / "data")
    folder.replace("name", b"before")
    content = b"x" * 100_000
    folder.replace("name", content)
    assert folder.read("name") == content
    assert (tmp_path / "data" / "name").stat().st_mode & 0o777 == 0o600

    def fail(descriptor: int) -> None:
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(os, "fsync", fail)
    with pytest.raises(OSError, match="No space left"):
        folder.replace("name", b"after")
    assert folder.read("name") == content
    assert {each.name for each in (tmp_path / "data").iterdir()} == {"name", RESERVE_FILE}


def test_start_on_full_disk_uses_the_reserve(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    reserve = Folder(tmp_path).place / RESERVE_FILE
    assert reserve.stat().st_blocks * 512 >= RESERVE_BYTES
    monkeypatch.setattr("nacos_core.system.storage.RESERVE_NEEDED_BYTES", 1 << 62)
    Folder(tmp_path)
    assert not reserve.exists()
