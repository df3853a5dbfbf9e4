"""File format of backups.

A backup begins with two lines: ``MAGIC`` and a JSON object that describes it. The compressed state follows. The last
32 bytes are the SHA-256 of everything before them. Later formats keep the two lines and the checksum, so that every
version can name the format that it does not support.
"""

import hashlib
import io
import os
import zlib
from collections.abc import Iterator
from datetime import datetime
from typing import IO, Final

import msgspec

from nacos_core.errors import DECODING_ERRORS, NacosCoreError

BACKUP_PIECE_BYTES: Final = 1024 * 1024
"""Bytes that are compressed or checked at once."""


MAGIC: Final = b"nacos-core backup\n"
FORMAT: Final = 1
_CHECKSUM_BYTES: Final = hashlib.sha256().digest_size
_COMPRESSION_LEVEL: Final = 1
"""The fastest level: the processor also serves clients."""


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


class _Format(msgspec.Struct):
    format: int
    version: str


def pack(description: Description, state: bytes) -> Iterator[bytes]:
    """Yield the parts of a backup. Each takes a few milliseconds and runs mostly without the GIL."""
    checksum, compressor, view = hashlib.sha256(), zlib.compressobj(_COMPRESSION_LEVEL), memoryview(state)

    def parts() -> Iterator[bytes]:
        yield MAGIC + msgspec.json.encode(description) + b"\n"
        for first in range(0, len(state), BACKUP_PIECE_BYTES):
            yield compressor.compress(view[first : first + BACKUP_PIECE_BYTES])
        yield compressor.flush()

    for part in filter(None, parts()):
        checksum.update(part)
        yield part
    yield checksum.digest()


def verify(file: IO[bytes]) -> Description:
    """Check every byte of a backup, and return its description. The file is then at the beginning of the state.

    Raises:
        BackupRefused: the file is damaged, incomplete, or not a backup that this version can read.
    """
    if file.read(len(MAGIC)) != MAGIC:
        raise BackupRefused("it does not begin like a backup of nacos-core")
    checksum = hashlib.sha256(MAGIC)
    left = _end_of_state(file) - len(MAGIC)
    while left > 0 and (piece := file.read(min(left, BACKUP_PIECE_BYTES))):
        checksum.update(piece)
        left -= len(piece)
    if left or file.read() != checksum.digest():
        raise BackupRefused("it is damaged or incomplete: its checksum does not match. Use another backup")
    file.seek(len(MAGIC))
    return _describe(file.readline())


def read(file: IO[bytes]) -> tuple[Description, bytes]:
    """Check a backup, and return its description and its state.

    Raises:
        BackupRefused: see ``verify``.
    """
    description = verify(file)
    unpacker, state = zlib.decompressobj(), io.BytesIO()
    left = _end_of_state(file) - file.tell()
    try:
        while left > 0 and state.tell() <= description.state_bytes:
            piece = file.read(min(left, BACKUP_PIECE_BYTES))
            left -= len(piece)
            state.write(unpacker.decompress(piece, description.state_bytes + 1 - state.tell()))
    except zlib.error as error:
        raise BackupRefused(f"its content cannot be decompressed: {error}") from None
    if state.tell() != description.state_bytes or not unpacker.eof or unpacker.unused_data:
        raise BackupRefused(f"its content does not have the {description.state_bytes} bytes that it should have")
    return description, state.getvalue()  # returned without a copy


def _end_of_state(file: IO[bytes]) -> int:
    return os.fstat(file.fileno()).st_size - _CHECKSUM_BYTES


def _describe(line: bytes) -> Description:
    try:
        found = msgspec.json.decode(line, type=_Format)
        if found.format != FORMAT:
            raise BackupRefused(
                f"it has format {found.format} of version {found.version}, and this program reads format {FORMAT}: use "
                "that version"
            )
        return msgspec.json.decode(line, type=Description)
    except DECODING_ERRORS as error:
        raise BackupRefused(f"its description cannot be read: {error}") from None
