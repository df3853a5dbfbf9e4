"""``nacos-core backup`` with servers that fail during the transfer, and failures while a backup is restored."""

import os
from collections.abc import Callable, Iterator
from contextlib import AsyncExitStack
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Event, Thread

import msgspec
import pytest
import trio

import nacos_core
from nacos_core import cli
from nacos_core._core import Log
from nacos_core.consensus.raft import snapshots
from nacos_core.consensus.raft.snapshots import SNAPSHOT_VERSION, Snapshot
from nacos_core.domain.backups import MAGIC, BackupRefused, Description
from nacos_core.errors import NotReady
from nacos_core.features.backup import file_format, folder, restoration
from nacos_core.features.backup.restoration import RestorationFailed, restore
from nacos_core.features.backup.tasks import BACKUPS_OPEN_COUNT_MAX, Backups
from nacos_core.node.backup_content import BackupContent
from nacos_core.system.storage import LOG_FOLDER, Folder
from support.patience import PATIENCE_S

CREATED = datetime(2026, 1, 2, 3, 4, 5, tzinfo=UTC)
STATE = bytes(1000)
BACKUP = b"".join(
    file_format.pack(
        Description(
            version="1.2.3",
            created=CREATED,
            cluster_id="00ff",
            index=7,
            term=2,
            is_current=True,
            state_bytes=len(STATE),
        ),
        STATE,
    )
)
SNAPSHOT = Snapshot(SNAPSHOT_VERSION, 7, 1, None, 0, {}, b"")

Serve = Callable[[int, list[bytes], bool], str]


@pytest.fixture
def serve() -> Iterator[Serve]:
    """Return a function that starts a server and returns its URL.

    The server answers with this status and these chunks, and ends the response unless it ``breaks`` off.
    """
    servers = []

    def start(status: int, chunks: list[bytes], breaks: bool = False) -> str:
        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_GET(self) -> None:
                self.send_response(status)
                self.send_header("Transfer-Encoding", "chunked")
                self.end_headers()
                for chunk in [*chunks, *([] if breaks else [b""])]:
                    self.wfile.write(b"%x\r\n%b\r\n" % (len(chunk), chunk))
                self.close_connection = True

            def log_message(self, *_arguments: object) -> None:
                pass

        server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        servers.append(server)
        Thread(target=server.serve_forever, daemon=True).start()
        return f"http://127.0.0.1:{server.server_port}"

    yield start
    for server in servers:
        server.shutdown()
        server.server_close()


def back_up(path: Path, url: str) -> int:
    code = cli.main(["backup", str(path), "--server", url])
    assert [each.name for each in path.parent.iterdir()] == ([path.name] if path.exists() else [])
    return code


def test_incomplete_response_is_no_backup(tmp_path: Path, serve: Serve, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "x.backup"
    assert back_up(path, serve(200, [BACKUP[:50]], True)) == 3
    assert back_up(path, serve(200, [BACKUP[:50]])) == 1
    assert "the server has not sent a usable backup: it is damaged or incomplete" in capsys.readouterr().err
    assert not path.exists()


def test_next_server_replaces_incomplete_response(tmp_path: Path, serve: Serve) -> None:
    path = tmp_path / "x.backup"
    urls = [serve(200, [BACKUP[:50]], True), serve(200, [BACKUP[:50], BACKUP[50:]])]
    assert back_up(path, ",".join(urls)) == 0
    assert path.read_bytes() == BACKUP


def test_server_without_backups_is_explained(tmp_path: Path, serve: Serve, capsys: pytest.CaptureFixture[str]) -> None:
    assert back_up(tmp_path / "x.backup", serve(404, [b"<html>not found</html>"])) == 1
    assert "this server makes no backups" in capsys.readouterr().err


def test_unknown_state_names_version(tmp_path: Path) -> None:
    path = tmp_path / "x.backup"
    path.write_bytes(BACKUP)
    with path.open("rb") as file, pytest.raises(BackupRefused, match=r"version 1\.2\.3 has written it"):
        BackupContent(file)


def test_each_restoration_starts_above_all_earlier_fencing_tokens(tmp_path: Path) -> None:
    """Restore one backup twice, then a backup of the restored cluster twice, and then the first one again."""
    now_ms, highest, newer = 1_800_000_000_000, SNAPSHOT.index + 10**9, SNAPSHOT
    for number, is_newer in enumerate([False, False, True, True, False]):
        restore(newer if is_newer else SNAPSHOT, tmp_path / str(number), os.urandom, lambda: now_ms)  # noqa: B023
        log = Log.open(str(tmp_path / str(number) / LOG_FOLDER))
        first = log.snapshot_index
        log.close()
        assert highest < first < 2**53
        now_ms, highest = now_ms + 1000, first + 500_000
        if number == 1:
            newer = msgspec.structs.replace(SNAPSHOT, index=first + 5, last_stamp_ms=now_ms + 60_000)


def test_restorations_of_a_corrected_log_start_at_rising_tokens(tmp_path: Path) -> None:
    """The cluster was restored with a clock that was a year ahead, and has set its time back since."""
    now_ms, year_ms = 1_800_000_000_000, 365 * 86_400_000
    snapshot = msgspec.structs.replace(SNAPSHOT, index=(now_ms + year_ms) * 1000, last_stamp_ms=now_ms + year_ms)
    indexes = [snapshot.index]
    for later_ms in (1000, 2000):
        place = tmp_path / str(later_ms)
        restore(snapshot, place, os.urandom, lambda: now_ms + later_ms, shift_ms=-year_ms)  # noqa: B023
        log = Log.open(str(place / LOG_FOLDER))
        indexes.append(log.snapshot_index)
        log.close()
    assert indexes == sorted(set(indexes))


def test_restoration_with_a_clock_that_is_behind_still_raises_tokens(tmp_path: Path) -> None:
    snapshot = msgspec.structs.replace(SNAPSHOT, index=2**50)
    restore(snapshot, tmp_path / "data", os.urandom, lambda: 0)
    log = Log.open(str(tmp_path / "data" / LOG_FOLDER))
    assert log.snapshot_index >= 2**50 + 2**40
    log.close()


@pytest.mark.parametrize("exists", [False, True])
def test_failed_restoration_leaves_folder_as_before(
    tmp_path: Path, exists: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(storage: Folder) -> None:
        (storage.place / "log").mkdir()
        raise OSError(28, "No space left on device")

    place = tmp_path / "data"
    if exists:
        (place / "lost+found").mkdir(parents=True)
    monkeypatch.setattr(restoration.Folder, "open_log", fail)
    with pytest.raises(RestorationFailed, match="No space left on device"):
        restore(SNAPSHOT, place, os.urandom)
    assert [each.name for each in tmp_path.rglob("*")] == (["data", "lost+found"] if exists else [])


def test_interrupted_restoration_is_no_data_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """After a kill, nothing is cleaned up. A node must not start there as an empty one."""
    monkeypatch.setattr(restoration, "_clear", lambda folder, existed: None)
    monkeypatch.setattr(restoration.snapshots, "encode", lambda snapshot: 1 / 0)
    with pytest.raises(ZeroDivisionError):
        restore(SNAPSHOT, tmp_path / "data", os.urandom)
    monkeypatch.undo()
    assert (tmp_path / "data" / "log").exists()
    assert cli.main(["--port", "0", "--data", str(tmp_path / "data")]) == 1


def test_scheduled_backup_leaves_disk_space(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    first = folder.save(tmp_path, "00ff", CREATED, [BACKUP], 1)
    monkeypatch.setattr("nacos_core.features.backup.folder.BACKUP_FREE_BYTES_MIN", 2**62)
    with pytest.raises(OSError, match="must stay free"):
        folder.save(tmp_path, "00ff", CREATED.replace(year=2027), [BACKUP], 1)
    assert list(tmp_path.iterdir()) == [first]
    assert folder.find_newest(tmp_path, "00ff") == CREATED
    assert folder.find_newest(tmp_path, "00fe") is None


def test_unfinished_scheduled_backup_is_removed(tmp_path: Path) -> None:
    """A killed process leaves its temporary file."""
    unfinished = tmp_path / f".{folder.name_of('00ff', CREATED)}.abc"
    unfinished.write_bytes(BACKUP[:50])
    later = folder.save(tmp_path, "00ff", CREATED.replace(year=2027), [BACKUP], 1)
    assert list(tmp_path.iterdir()) == [later]


def test_new_backup_stays_after_the_clock_was_set_back(tmp_path: Path) -> None:
    saved = [
        folder.save(tmp_path, "00ff", CREATED.replace(year=year), [BACKUP], 2) for year in (2030, 2031, 2026, 2027)
    ]
    assert sorted(tmp_path.iterdir()) == [saved[2], saved[3]], "those with a future date do not displace later ones"
    folder.save(tmp_path, "00ff", CREATED.replace(year=2040), [BACKUP], 3)
    assert folder.find_newest(tmp_path, "00ff", CREATED.replace(year=2028)) == CREATED.replace(year=2027)


async def test_too_many_backups_at_once_are_refused() -> None:
    """Each keeps its state until its client has received it."""
    async with nacos_core.open_node(port=None) as node, AsyncExitStack() as opened:
        backups = node._context.own(Backups)
        for _ in range(BACKUPS_OPEN_COUNT_MAX):
            assert b"".join([each async for each in await opened.enter_async_context(backups.open())]).startswith(MAGIC)
        with pytest.raises(NotReady, match="try again later"):
            await opened.enter_async_context(backups.open())
        await opened.aclose()
        async with backups.open() as parts:
            assert parts


async def test_node_accepts_writes_while_it_encodes_a_backup(monkeypatch: pytest.MonkeyPatch) -> None:
    began, published, encode = Event(), Event(), snapshots.encode

    def encode_after_a_publication(snapshot: Snapshot, state: snapshots.Frozen) -> object:
        began.set()
        assert published.wait(PATIENCE_S)
        return encode(snapshot, state)

    async def publish() -> None:
        await trio.to_thread.run_sync(began.wait, PATIENCE_S)
        await node.config.publish("later", "content")
        published.set()

    monkeypatch.setattr(snapshots, "encode", encode_after_a_publication)
    async with nacos_core.open_node(port=None) as node, trio.open_nursery() as nursery:
        nursery.start_soon(publish)
        async with node._context.own(Backups).open():
            assert published.is_set()
