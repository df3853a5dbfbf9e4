"""Files that are replaced as a whole: after a failure or a crash, the old content remains."""

import errno
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import IO


@contextmanager
def replace_atomically(path: Path) -> Iterator[IO[bytes]]:
    """Open a new file that replaces ``path`` at the end of the block. Only its owner can read it.

    The new content is durable then. If the block raises, the old file remains. A symbolic link stays, and its target is
    replaced.
    """
    import tempfile

    path = path.resolve()
    with tempfile.NamedTemporaryFile(dir=path.parent, prefix=temporary_prefix(path.name), delete=False) as file:
        try:
            yield file
            file.flush()
            os.fsync(file.fileno())
            os.replace(file.name, path)
        except BaseException:
            os.unlink(file.name)
            raise
    _sync_folder(path.parent)


def temporary_prefix(name: str) -> str:
    """Return how the name of a temporary file begins that will replace the file with this name."""
    return f".{name}."


def _sync_folder(folder: Path) -> None:
    """Make the new name durable, if the file system and the permissions allow this."""
    try:
        descriptor = os.open(folder, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)
    except OSError as error:
        if error.errno not in (errno.EACCES, errno.EINVAL, errno.ENOTSUP):
            raise
