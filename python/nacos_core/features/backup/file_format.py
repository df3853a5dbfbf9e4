"""Packs the state into a backup, and unpacks it. ``domain.backups`` describes the frame around it.

In an encrypted backup, the compressed state is a sequence of encrypted pieces, each after its length. A piece is bound
to the description and to its number. The checksum needs no key.
"""

import hashlib
import io
import zlib
from collections.abc import Iterable, Iterator
from typing import IO, TYPE_CHECKING, Final

import msgspec

from nacos_core.common.wording import Parameter
from nacos_core.domain.backups import (
    BACKUP_PIECE_BYTES,
    ENCRYPTED_FORMAT,
    MAGIC,
    BackupRefused,
    Description,
    find_end_of_state,
    verify,
)
from nacos_core.replication.stream import Stream

if TYPE_CHECKING:
    from nacos_core._core import DataKeys


_LENGTH_BYTES: Final = 4
_COMPRESSION_LEVEL: Final = 1
"""The fastest level: the processor also serves clients."""


def pack(description: Description, state: bytes | Stream, keys: DataKeys | None = None) -> Iterator[bytes]:
    """Yield the parts of a backup. Each takes a few milliseconds and runs mostly without the GIL."""
    compressor = zlib.compressobj(_COMPRESSION_LEVEL)
    data = state if isinstance(state, Stream) else Stream.of(state)

    def pieces() -> Iterator[bytes]:
        while data.left:
            yield compressor.compress(data.read_exactly(min(data.left, BACKUP_PIECE_BYTES)))
        yield compressor.flush()

    return _frame(description, filter(None, pieces()), keys)


def encrypt(file: IO[bytes], keys: DataKeys) -> Iterator[bytes]:
    """Yield the parts of the same backup, encrypted with the first key.

    Raises:
        BackupRefused: see ``read``.
    """
    description = verify(file)
    return _frame(description, _read_pieces(file, description, keys), keys)


def _frame(description: Description, pieces: Iterable[bytes], keys: DataKeys | None) -> Iterator[bytes]:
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


def _read_pieces(file: IO[bytes], description: Description, keys: DataKeys | None) -> Iterator[bytes]:
    """Yield the compressed state of a file that ``verify`` has checked."""
    start, end = file.tell(), find_end_of_state(file)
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


def check_key(description: Description, keys: DataKeys | None) -> None:
    """Raise BackupRefused if the backup needs a key that is not one of ``keys``."""
    if description.key_id is not msgspec.UNSET and (keys is None or description.key_id not in keys.ids):
        raise BackupRefused(
            t"it is encrypted with the key {description.key_id}: give {Parameter('data_key_file')} with this key"
        )


def read(file: IO[bytes], keys: DataKeys | None = None) -> tuple[Description, bytes]:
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
