"""Files that are replaced as a whole: after a failure or a crash, the old content remains."""

import errno
import os
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO

from nacos_core.system.platforms import PLATFORM


@contextmanager
def replace_atomically(path: Path, *, may_wait: bool = True) -> Iterator[IO[bytes]]:
    """Open a new file that replaces ``path`` at the end of the block. Only its owner can read it.

    The new content is durable then. If the block raises, the old file remains. A symbolic link stays, and its target is
    replaced. ``may_wait``: see ``retry_while_in_use``.
    """
    path = path.resolve()
    # Not with ``tempfile``: on Windows it takes "access denied" for a used name, and tries two billion others.
    temporary = path.parent / (temporary_prefix(path.name) + os.urandom(4).hex())
    with open(temporary, "x+b", opener=PLATFORM.open_private) as file:
        try:
            yield file
            file.flush()
            PLATFORM.sync_file(file.fileno())
            file.close()  # Windows neither renames nor deletes an open file
            retry_while_in_use(lambda: os.replace(temporary, path), may_wait)
        except BaseException:
            with suppress(OSError):  # on a full disk, closing fails like the write before it
                file.close()
            os.unlink(temporary)
            raise
    sync_folder(path.parent)


def retry_while_in_use[Result](action: Callable[[], Result], may_wait: bool = True) -> Result:
    """Read, replace or delete a file. Windows denies that while another process, such as a virus scanner, uses it.

    A missing permission gives the same error. A caller that expects one passes ``may_wait=False``, and gets one try.
    """
    pauses_seconds = PLATFORM.in_use_pauses_seconds if may_wait else ()
    for pause_seconds in pauses_seconds:
        with suppress(PermissionError):
            return action()
        threading.Event().wait(pause_seconds)
    return action()


def temporary_prefix(name: str) -> str:
    """Return how the name of a temporary file begins that will replace the file with this name."""
    return f".{name}."


def sync_folder(folder: Path) -> None:
    """Make the new name durable, if the file system and the permissions allow this."""
    try:
        PLATFORM.sync_path(folder)
    except OSError as error:
        if error.errno not in (errno.EACCES, errno.EINVAL, errno.ENOTSUP):
            raise
