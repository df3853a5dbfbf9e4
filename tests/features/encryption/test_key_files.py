"""Key files, `nacos-core key new|rotate`, and encrypted backup files."""

import base64
import hashlib
import os
from datetime import UTC, datetime
from pathlib import Path

import pytest

from nacos_core._core import DataKeys
from nacos_core.cli.encryption import key
from nacos_core.domain.backups import BackupRefused, Description
from nacos_core.errors import SettingsError
from nacos_core.features.backup import file_format, folder
from nacos_core.system.data_keys import load_keys, read_secrets

SECRET = bytes(range(100, 132))
LINE = base64.b64encode(SECRET).decode()
OLD, NEW, BOTH = DataKeys([SECRET]), DataKeys([b"n" * 32]), DataKeys([b"n" * 32, SECRET])
TOO_MANY = b"\n".join(b"%064x" % each for each in range(65))
STATE = os.urandom(2_500_000)
DESCRIPTION = Description(
    version="1.2.3",
    created=datetime(2026, 1, 2, tzinfo=UTC),
    cluster_id="00ff",
    index=7,
    term=2,
    is_current=True,
    state_bytes=len(STATE),
)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("text", [LINE, f"# é\r\n\r\n {LINE} # note\r\n{LINE}\r\n", SECRET.hex().upper() + "\n"])
def test_key_file_of_other_tools_is_read(tmp_path: Path, text: str, encoding: str) -> None:
    (tmp_path / "key").write_bytes(text.encode(encoding))
    assert read_secrets(tmp_path / "key") == [SECRET]


@pytest.mark.parametrize(
    "content",
    [b"", b"# none", LINE[:-3].encode(), (LINE * 2).encode(), b"\xff" + SECRET, b"#" * 70_000, TOO_MANY],
    ids=range(7),
)
def test_invalid_key_file_is_refused_without_its_content(tmp_path: Path, content: bytes) -> None:
    (tmp_path / "key").write_bytes(content)
    with pytest.raises(SettingsError, match="key file") as refused:
        load_keys(tmp_path / "key")
    assert LINE[:8] not in str(refused.value)


def test_pipe_as_key_file_is_refused_without_waiting(tmp_path: Path) -> None:
    os.mkfifo(tmp_path / "key")
    with pytest.raises(SettingsError, match="not a regular file"):
        load_keys(tmp_path / "key")


def test_key_new_never_overwrites_and_rotate_keeps_old_keys(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "key"
    assert key.main(["rotate", str(file)]) == 2
    assert key.main(["new", str(file)]) == 0
    (first,) = read_secrets(file)
    assert file.stat().st_mode & 0o777 == 0o600
    assert key.main(["new", str(file)]) == 1
    file.chmod(0o640)
    assert key.main(["rotate", str(file)]) == 0
    assert (read_secrets(file)[1:], file.stat().st_mode & 0o777) == ([first], 0o640)
    printed = "".join(capsys.readouterr())
    assert all(each in printed for each in load_keys(file).ids)
    assert base64.b64encode(first).decode() not in printed


def read(path: Path, keys: DataKeys | None) -> bytes:
    with path.open("rb") as file:
        return file_format.read(file, keys)[1]


def test_backup_with_changed_parts_and_a_new_checksum_is_refused(tmp_path: Path) -> None:
    head, first, second, *rest, _ = file_format.pack(DESCRIPTION, STATE, OLD)
    for parts in (
        [head.replace(b'"index":7', b'"index":8'), first, second, *rest],
        [head, second, first, *rest],
        [head, first, second, *rest[:-1]],
        [head, first, second, *rest, rest[-1]],
        [head, first, second, *rest, b"x"],
        [head],
    ):
        content = b"".join(parts)
        (tmp_path / "backup").write_bytes(content + hashlib.sha256(content).digest())
        with pytest.raises(BackupRefused):
            read(tmp_path / "backup", OLD)


@pytest.mark.thorough
def test_scheduled_backups_are_rewritten_except_foreign_and_damaged_ones(tmp_path: Path) -> None:
    def save(day: int, keys: DataKeys | None, cluster_id: str = "00ff") -> Path:
        parts = list(file_format.pack(DESCRIPTION, STATE, keys))
        return folder.save(tmp_path, cluster_id, datetime(2026, 1, day, tzinfo=UTC), parts, 9)

    damaged, plain, old = save(1, None), save(2, None), save(3, OLD)
    kept = {each: each.read_bytes() for each in (save(4, DataKeys([b"f" * 32])), save(5, None, "aa"))}
    damaged.write_bytes(damaged.read_bytes()[:-1])
    unfinished = tmp_path / f".{plain.name}.x"
    unfinished.write_bytes(plain.read_bytes()[:999])
    with pytest.raises(BackupRefused, match=damaged.name):
        folder.encrypt_again(tmp_path, "00ff", BOTH)
    assert read(plain, NEW) == read(old, NEW) == STATE
    assert STATE[:32] not in plain.read_bytes()
    assert (damaged.exists(), unfinished.exists()) == (True, False)
    assert {each: each.read_bytes() for each in kept} == kept
    for keys in (None, OLD):
        with pytest.raises(BackupRefused, match=NEW.ids[0]):
            read(plain, keys)
