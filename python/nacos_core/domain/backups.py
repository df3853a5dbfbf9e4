"""The frame of a backup, which can be checked without a key and without the state.

A backup begins with two lines: ``MAGIC`` and a JSON object that describes it. The compressed state follows. The last
32 bytes are the SHA-256 of everything before them. Later formats keep the two lines and the checksum, so that every
version can name the format that it does not support.
"""

import hashlib
import os
from datetime import datetime
from typing import IO, Final

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.errors import NacosCoreError

BACKUP_PIECE_BYTES: Final = 1024 * 1024
"""Bytes that are compressed or checked at once."""

MAGIC: Final = b"nacos-core backup\n"
FORMAT: Final = 1
ENCRYPTED_FORMAT: Final = 2
_LINE_BYTES_MAX: Final = 4096
_CHECKSUM_BYTES: Final = hashlib.sha256().digest_size


class BackupRefused(NacosCoreError):
    """A file is not a complete backup that this version can read. The message says why."""


class Description(msgspec.Struct, frozen=True, kw_only=True, rename="camel"):
    """Description of a backup, in its second line."""

    format: int = FORMAT
    version: str
    """Version of the server that wrote it."""
    created: datetime
    cluster_id: str
    index: int
    """Index of the last log entry that the state contains."""
    term: int
    """Term of this entry."""
    is_current: bool
    """Whether the state contains every write acknowledged before the backup began. Without a leader this is unknown."""
    state_bytes: int
    """Size of the state before compression."""
    key_id: str | msgspec.UnsetType = msgspec.UNSET
    """Id of the data key, if the backup is encrypted."""


class _Format(msgspec.Struct):
    format: int
    version: str


def describe(file: IO[bytes]) -> Description:
    """Return the description of a backup without checking the rest. Raise BackupRefused if it has none."""
    if file.read(len(MAGIC)) != MAGIC:
        raise BackupRefused("it does not begin like a backup of nacos-core")
    return _describe(file.readline(_LINE_BYTES_MAX))


def verify(file: IO[bytes]) -> Description:
    """Check every byte of a backup, and return its description. The file is then at the beginning of the state.

    Raises:
        BackupRefused: the file is damaged, incomplete, or not a backup that this version can read.
    """
    if file.read(len(MAGIC)) != MAGIC:
        raise BackupRefused("it does not begin like a backup of nacos-core")
    checksum = hashlib.sha256(MAGIC)
    left = find_end_of_state(file) - len(MAGIC)
    while left > 0 and (piece := file.read(min(left, BACKUP_PIECE_BYTES))):
        checksum.update(piece)
        left -= len(piece)
    if left or file.read() != checksum.digest():
        raise BackupRefused("it is damaged or incomplete: its checksum does not match. Use another backup")
    file.seek(len(MAGIC))
    return _describe(file.readline())


def find_end_of_state(file: IO[bytes]) -> int:
    """Return the position of the checksum. The file stays where it is."""
    position, size_bytes = file.tell(), file.seek(0, os.SEEK_END)
    file.seek(position)
    return size_bytes - _CHECKSUM_BYTES


def _describe(line: bytes) -> Description:
    try:
        found = msgspec.json.decode(line, type=_Format)
        if found.format not in (FORMAT, ENCRYPTED_FORMAT):
            raise BackupRefused(
                f"it has format {found.format} of version {found.version}, and this program reads formats {FORMAT} "
                f"and {ENCRYPTED_FORMAT}: use that version"
            )
        return msgspec.json.decode(line, type=Description)
    except DECODING_ERRORS as error:
        raise BackupRefused(f"its description cannot be read: {error}") from None
