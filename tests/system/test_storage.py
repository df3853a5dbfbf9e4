"""Durability of the node's folders and small files."""

import os
import shutil
from pathlib import Path
from types import SimpleNamespace
from typing import TYPE_CHECKING

import pytest
import trio

from nacos_core.system.platforms import PLATFORM
from nacos_core.system.storage import RESERVE_BYTES, RESERVE_FILE, RESERVE_RENEWAL_SECONDS, Folder

if TYPE_CHECKING:
    from trio.testing import MockClock


def test_parents_of_new_folders_are_synced(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    synced: list[int] = []
    monkeypatch.setattr(PLATFORM, "sync_file", lambda descriptor: synced.append(os.fstat(descriptor).st_ino))
    Folder(tmp_path / "new" / "data")
    assert sorted(synced) == sorted(each.stat().st_ino for each in (tmp_path, tmp_path / "new"))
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

    monkeypatch.setattr(PLATFORM, "sync_file", fail)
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


async def test_used_reserve_is_renewed_as_space_becomes_free(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, autojump_clock: MockClock
) -> None:
    reserve, room_bytes = tmp_path / RESERVE_FILE, RESERVE_BYTES

    def describe_disk(_: Path) -> SimpleNamespace:
        return SimpleNamespace(free=room_bytes - (reserve.stat().st_size if reserve.exists() else 0))

    monkeypatch.setattr(shutil, "disk_usage", describe_disk)
    folder = Folder(tmp_path)
    assert not reserve.exists()
    async with trio.open_nursery() as nursery:
        nursery.start_soon(folder.renew_reserve)
        await trio.sleep(10 * RESERVE_RENEWAL_SECONDS)
        assert reserve.stat().st_size == RESERVE_BYTES // 2, "the running node keeps the other half"
        room_bytes = 3 * RESERVE_BYTES
    assert reserve.stat().st_blocks * 512 >= RESERVE_BYTES
