"""The file format of backups: every damaged or missing byte is detected."""

import io
from datetime import UTC, datetime
from pathlib import Path

import msgspec
import pytest

from nacos_core.domain.backups import BackupRefused, Description, verify
from nacos_core.features.backup import file_format

STATE = bytes(range(256)) * 8 + b"port: 80\n" * 50
DESCRIPTION = Description(
    version="1.2.3",
    created=datetime(2026, 1, 2, 3, 4, 5, tzinfo=UTC),
    cluster_id="00ff",
    index=7,
    term=2,
    is_current=True,
    state_bytes=len(STATE),
)


@pytest.fixture
def path(tmp_path: Path) -> Path:
    path = tmp_path / "x.backup"
    path.write_bytes(b"".join(file_format.pack(DESCRIPTION, STATE)))
    return path


def reason(path: Path, content: bytes) -> str:
    """Return why this content is refused."""
    path.write_bytes(content)
    reasons = []
    for read in (verify, file_format.read):
        with path.open("rb") as file, pytest.raises(BackupRefused) as refused:
            read(file)
        reasons.append(str(refused.value))
    assert len(set(reasons)) == 1
    return reasons[0]


def resign(content: bytes) -> bytes:
    """Replace the checksum by the correct one."""
    import hashlib

    return content[:-32] + hashlib.sha256(content[:-32]).digest()


def test_backup_returns_description_and_state(path: Path) -> None:
    with path.open("rb") as file:
        assert file_format.read(file) == (DESCRIPTION, STATE)


def test_empty_and_large_states_are_readable(tmp_path: Path) -> None:
    for state in (b"", bytes(3_000_000), STATE * 1000):
        path = tmp_path / str(len(state))
        description = msgspec.structs.replace(DESCRIPTION, state_bytes=len(state))
        path.write_bytes(b"".join(file_format.pack(description, state)))
        with path.open("rb") as file:
            assert file_format.read(file) == (description, state)


@pytest.mark.thorough
def test_every_damaged_byte_is_detected(path: Path) -> None:
    whole = path.read_bytes()
    for at in range(len(whole)):
        for mask in (1, 128, 255):
            assert reason(path, whole[:at] + bytes([whole[at] ^ mask]) + whole[at + 1 :])


def test_every_missing_or_additional_byte_is_detected(path: Path) -> None:
    whole = path.read_bytes()
    for at in range(len(whole)):
        assert reason(path, whole[:at]), "the end is missing"
        assert reason(path, whole[:at] + whole[at + 1 :]), "one byte is missing"
    assert "checksum" in reason(path, whole + b"\0")
    assert "checksum" in reason(path, whole + whole)


def test_other_file_is_refused(path: Path) -> None:
    assert reason(path, b"PK\3\4" + bytes(100)) == "it does not begin like a backup of nacos-core"


def test_unknown_format_names_version(path: Path) -> None:
    newer = path.read_bytes().replace(b'{"format":1,"version":"1.2.3",', b'{"format":3,"version":"9.0.0",')
    assert "format 3 of version 9.0.0" in reason(path, resign(newer))


def test_content_of_other_size_is_refused(path: Path) -> None:
    """The declared size limits the memory for a file whose content expands enormously."""
    for size in (0, len(STATE) - 1, len(STATE) + 1):
        text = path.read_bytes().replace(f'"stateBytes":{len(STATE)}'.encode(), f'"stateBytes":{size}'.encode())
        file = io.BytesIO(resign(text))
        path.write_bytes(file.getvalue())
        with path.open("rb") as opened, pytest.raises(BackupRefused, match=f"the {size} bytes"):
            file_format.read(opened)
        path.write_bytes(b"".join(file_format.pack(DESCRIPTION, STATE)))
