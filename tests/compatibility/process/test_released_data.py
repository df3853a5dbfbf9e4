"""Every version can open a data folder of the released version; `released/content.py` describes and creates it."""

import functools
import hashlib
import json
import os
import shutil
from contextlib import AbstractAsyncContextManager
from pathlib import Path
from typing import Any

import pytest
import trio

import nacos_core
from nacos_core.domain.releases import OLDEST_VERSION
from nacos_core.features.backup.restoration import restore
from nacos_core.features.cluster.clocks.tasks import Timekeeper
from nacos_core.node import Node, run_node
from nacos_core.node.backup_content import BackupContent
from nacos_core.node.runtime import Runtime
from nacos_core.replication.versions import VERSION, VersionState
from nacos_core.settings import Settings
from nacos_core.system.data_keys import open_keyring
from released import content, content_0_2, content_0_3, content_0_4, content_0_5, content_0_6, content_0_7, content_0_8
from support.accounts import ADMINISTRATOR_PASSWORD
from support.cluster_process import free_ports

FOLDER = Path(content.__file__).parent
READERS = {
    "0.2.0": content_0_2.read,
    "0.3.0": content_0_3.read,
    "0.4.0": content_0_4.read,
    "0.5.0": content_0_5.read,
    "0.6.0": content_0_6.read,
    "0.7.0": content_0_7.read,
    "0.7.0/new": content_0_7.read_new,
    "0.7.0/unfinished": content_0_7.read_unfinished,
    "0.8.0": content_0_8.read,
} | {f"0.8.0/{sample}": reader for sample, reader in content_0_8.SAMPLES.items()}
RECORDINGS = [
    (release, name)
    for release in READERS
    for name in ("plain.tar.xz", "plain.backup", "encrypted.tar.xz", "encrypted.backup")
    if name.startswith("plain") or "/" not in release
]
CACHED_SCRYPT = functools.cache(hashlib.scrypt)


@pytest.fixture(autouse=True)
def _hash_each_password_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """The stored hashes have their full costs, and all folders and backups of a release contain the same ones."""
    monkeypatch.setattr(hashlib, "scrypt", CACHED_SCRYPT)


async def test_released_data_folder_is_readable(tmp_path: Path) -> None:
    recorded = json.loads((FOLDER / "found.json").read_text())
    # Use the time of the recording, so that no lock or history entry has expired.
    then_ms = recorded.pop("now_ms")
    settings = Settings(port=0, data=content.unpack(FOLDER / "data.tar.xz", tmp_path), auth=True)
    async with run_node(settings, runtime=Runtime(wall_clock=lambda: then_ms)) as node:
        found = await trio.to_thread.run_sync(content.read, node.http_port, ADMINISTRATOR_PASSWORD)
    assert content.differences(recorded, found) == []


@pytest.mark.thorough
async def test_released_backup_is_restored(tmp_path: Path) -> None:
    """Every version can restore backups of format 1. This one was made of the released data folder."""
    recorded = json.loads((FOLDER / "found.json").read_text())
    then_ms = recorded.pop("now_ms")
    with (FOLDER / "format-1.backup").open("rb") as file:
        restore(BackupContent(file).snapshot, tmp_path / "data", os.urandom)
    settings = Settings(port=0, data=tmp_path / "data", auth=True)
    async with run_node(settings, runtime=Runtime(wall_clock=lambda: then_ms)) as node:
        found = await trio.to_thread.run_sync(content.read, node.http_port, ADMINISTRATOR_PASSWORD)
    assert content.differences(recorded, found) == []


@pytest.mark.sweep(1)
@pytest.mark.parametrize(("release", "name"), RECORDINGS)
async def test_folders_and_backups_of_a_release_open_whole(
    release: str, name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    # The wall clock stands still, and the dates must not follow.
    monkeypatch.setattr(Timekeeper, "_find_correction", lambda *_: 0)
    folder, data = FOLDER / release, tmp_path / "data"
    recorded = json.loads((folder / "found.json").read_text())
    then_ms, key_file = recorded.pop("now_ms"), None
    if name.startswith("encrypted"):
        key_file = Path(shutil.copy(folder / "sample.key", tmp_path))
        key_file.chmod(0o600)
    if name.endswith(".backup"):
        recorded.pop(content_0_3.ONLY_IN_FOLDERS, None)
        keyring = open_keyring(key_file)
        with (folder / name).open("rb") as file:
            restore(BackupContent(file, keyring and keyring.keys).snapshot, data, os.urandom, keyring=keyring)
    else:
        content.unpack(folder / name, tmp_path)
    settings = Settings(port=0, data=data, auth=not release.endswith("/new"), data_key_file=key_file)
    async with run_node(settings, runtime=Runtime(wall_clock=lambda: then_ms)) as node:
        assert node.state_machine[VersionState].used == OLDEST_VERSION
        found = await trio.to_thread.run_sync(READERS[release], node.http_port)
    assert content.differences(recorded, found) == []


@pytest.mark.sweep(1)
@pytest.mark.parametrize("release", READERS)
async def test_folder_of_a_release_is_upgraded_and_reaches_a_new_member(
    release: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The way for releases that cannot share a cluster with this one: stop, and start with this version."""
    monkeypatch.setattr(Timekeeper, "_find_correction", lambda *_: 0)
    recorded = json.loads((FOLDER / release / "found.json").read_text())
    then_ms, (old_port, new_port) = recorded.pop("now_ms"), free_ports(2)
    data = content.unpack(FOLDER / release / "plain.tar.xz", tmp_path)

    def run(port: int, **options: Any) -> AbstractAsyncContextManager[Node]:
        settings = Settings(port=port, advertise=f"127.0.0.1:{port}", auth=not release.endswith("/new"), **options)
        return run_node(settings, runtime=Runtime(wall_clock=lambda: then_ms))

    async with run(old_port, data=data) as node:
        await node.finish_upgrade()
    async with run(old_port, data=data), run(new_port, data=tmp_path / "new", join=f"127.0.0.1:{old_port}") as node:
        assert node.state_machine[VersionState].used == VERSION
        found = await trio.to_thread.run_sync(READERS[release], new_port)
    assert content.differences(recorded, found) == []


@pytest.mark.parametrize("release", ["0.2.0", "0.7.0", "0.8.0"])
async def test_released_folder_with_authentication_does_not_open_without_it(release: str, tmp_path: Path) -> None:
    settings = Settings(port=0, data=content.unpack(FOLDER / release / "plain.tar.xz", tmp_path))
    with pytest.raises(nacos_core.StartError, match="has run with authentication"):
        async with run_node(settings):
            pass


async def test_released_context_logs_in(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    folder = FOLDER / "0.5.0"
    then_ms = json.loads((folder / "found.json").read_text())["now_ms"]
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    file = trio.Path(shutil.copytree(folder / "contexts", tmp_path / "nacos-core" / "contexts"), "vault.json")
    await file.chmod(0o600)
    settings = Settings(port=0, data=content.unpack(folder / "plain.tar.xz", tmp_path), auth=True)
    async with run_node(settings, runtime=Runtime(wall_clock=lambda: then_ms)) as node:
        await file.write_text(json.dumps(json.loads(await file.read_text()) | {"server": node.address}))
        async with nacos_core.open_client(context=True) as client:
            assert [each.data_id async for each in client.config.list()] == ["routes"]


async def test_current_version_writes_the_same_kinds_of_data(tmp_path: Path, start_node) -> None:
    """`write` works with the current version, and `read` finds the same kinds of data as in the released folder."""
    recorded = json.loads((FOLDER / "found.json").read_text())
    node = start_node("--auth", "on", environment={"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD})
    await trio.to_thread.run_sync(content.write, node.port)
    found = await trio.to_thread.run_sync(content.read, node.port)
    assert found.keys() == recorded.keys() - {"now_ms"}
