"""File format of backups.

A backup begins with two lines: ``MAGIC`` and a JSON object that describes it. The compressed state follows. The last
32 bytes are the SHA-256 of everything before them. Later formats keep the two lines and the checksum, so that every
version can name the format that it does not support.

In an encrypted backup, the compressed state is a sequence of encrypted pieces, each after its length. A piece is bound
to the description and to its number. The checksum needs no key.
"""

import hashlib
import io
import os
import zlib
from collections.abc import Iterable, Iterator
from datetime import datetime
from typing import IO, TYPE_CHECKING, Final

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.errors import NacosCoreError
from nacos_core.replication.stream import Stream

if TYPE_CHECKING:
    from nacos_core._core import DataKeys

BACKUP_PIECE_BYTES: Final = 1024 * 1024
"""Bytes that are compressed or checked at once."""


MAGIC: Final = b"nacos-core backup\n"
FORMAT: Final = 1
ENCRYPTED_FORMAT: Final = 2
_LENGTH_BYTES: Final = 4
_LINE_BYTES_MAX: Final = 4096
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
    key_id: str | msgspec.UnsetType = msgspec.UNSET
    """Id of the data key, if the backup is encrypted."""


class _Format(msgspec.Struct):
    format: int
    version: str


def pack(description: Description, state: bytes | Stream, keys: "DataKeys | None" = None) -> Iterator[bytes]:
    """Yield the parts of a backup. Each takes a few milliseconds and runs mostly without the GIL."""
    compressor = zlib.compressobj(_COMPRESSION_LEVEL)
    data = state if isinstance(state, Stream) else Stream.of(state)

    def pieces() -> Iterator[bytes]:
        while data.left:
            yield compressor.compress(data.read_exactly(min(data.left, BACKUP_PIECE_BYTES)))
        yield compressor.flush()

    return _frame(description, filter(None, pieces()), keys)


def encrypt(file: IO[bytes], keys: "DataKeys") -> Iterator[bytes]:
    """Yield the parts of the same backup, encrypted with the first key.

    Raises:
        BackupRefused: see ``read``.
    """
    description = verify(file)
    return _frame(description, _read_pieces(file, description, keys), keys)


def _frame(description: Description, pieces: Iterable[bytes], keys: "DataKeys | None") -> Iterator[bytes]:
    if keys is not None:
        description = msgspec.structs.replace(description, format=ENCRYPTED_FORMAT, key_id=keys.ids[0])
    head = MAGIC + msgspec.json.encode(description) + b"\n"
    checksum = hashlib.sha256(head)
    yield head
    for number, piece in enumerate(pieces):
        part = piece
        if keys is not None:
            sealed = keys.seal(b"%b%d" % (head, number), piece)
            part = len(sealed).to_bytes(_LENGTH_BYTES, "little") + sealed
        checksum.update(part)
        yield part
    yield checksum.digest()


def _read_pieces(file: IO[bytes], description: Description, keys: "DataKeys | None") -> Iterator[bytes]:
    """Yield the compressed state of a file that ``verify`` has checked."""
    start, end = file.tell(), _end_of_state(file)
    if description.key_id is msgspec.UNSET:
        while piece := file.read(max(0, min(end - file.tell(), BACKUP_PIECE_BYTES))):
            yield piece
        return
    check_key(description, keys)
    assert keys is not None, "the check has passed"
    file.seek(0)
    head, number = file.read(start), 0
    while file.tell() < end:
        length = int.from_bytes(file.read(_LENGTH_BYTES), "little")
        try:
            yield keys.open(b"%b%d" % (head, number), file.read(max(0, min(length, end - file.tell()))))
        except ValueError:
            raise BackupRefused("it has been changed since it was encrypted. Use another backup") from None
        number += 1


def check_key(description: Description, keys: "DataKeys | None") -> None:
    """Raise BackupRefused if the backup needs a key that is not one of ``keys``."""
    if description.key_id is not msgspec.UNSET and (keys is None or description.key_id not in keys.ids):
        raise BackupRefused(f"it is encrypted with the key {description.key_id}: give --data-key-file with this key")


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
    left = _end_of_state(file) - len(MAGIC)
    while left > 0 and (piece := file.read(min(left, BACKUP_PIECE_BYTES))):
        checksum.update(piece)
        left -= len(piece)
    if left or file.read() != checksum.digest():
        raise BackupRefused("it is damaged or incomplete: its checksum does not match. Use another backup")
    file.seek(len(MAGIC))
    return _describe(file.readline())


def read(file: IO[bytes], keys: "DataKeys | None" = None) -> tuple[Description, bytes]:
    """Check a backup, and return its description and its state.

    Raises:
        BackupRefused: see ``verify``; or the backup is encrypted, and its key is missing or does not fit.
    """
    description = verify(file)
    unpacker, state = zlib.decompressobj(), io.BytesIO()
    try:
        for piece in _read_pieces(file, description, keys):
            rest = piece
            while state.tell() <= description.state_bytes and (part := unpacker.decompress(rest, BACKUP_PIECE_BYTES)):
                state.write(part)
                rest = unpacker.unconsumed_tail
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
        if found.format not in (FORMAT, ENCRYPTED_FORMAT):
            raise BackupRefused(
                f"it has format {found.format} of version {found.version}, and this program reads formats {FORMAT} "
                f"and {ENCRYPTED_FORMAT}: use that version"
            )
        return msgspec.json.decode(line, type=Description)
    except DECODING_ERRORS as error:
        raise BackupRefused(f"its description cannot be read: {error}") from None
