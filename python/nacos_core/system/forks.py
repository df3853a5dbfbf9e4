"""Keeps the ports, locks and temporary folders of a node from a forked child, which may outlive its parent."""

import os
import shutil
import socket
import weakref
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

from nacos_core.system.platforms import PLATFORM

_WILDCARDS: Final = ("0.0.0.0", "::")

_ports: Final[weakref.WeakSet[socket.socket]] = weakref.WeakSet()
_locks: Final[weakref.WeakKeyDictionary[object, Path]] = weakref.WeakKeyDictionary()


def withhold_port(bound: socket.socket) -> None:
    """Let no child keep this socket, or a connection that it has accepted."""
    _ports.add(bound)


def withhold_lock(owner: object, file: Path) -> None:
    """Let no child keep this file open while ``owner`` exists. The lock belongs to the open file."""
    _locks[owner] = file.absolute()


@contextmanager
def open_temporary_folder(prefix: str) -> Iterator[Path]:
    """Make a folder for the block. Unlike with ``TemporaryDirectory``, the end of a child does not remove it."""
    from tempfile import mkdtemp

    folder, process_id = Path(mkdtemp(prefix=prefix)), os.getpid()
    try:
        yield folder
    finally:
        if os.getpid() == process_id:
            shutil.rmtree(folder, ignore_errors=True)


def _find_sockets() -> Iterator[int]:
    places = set()
    for each in _ports:
        with suppress(OSError):  # it is closed
            places.add((each.family, each.type, *each.getsockname()[:2]))
    if not places:
        return
    for found in PLATFORM.find_sockets():
        if found.family in (socket.AF_INET, socket.AF_INET6):
            with suppress(OSError):
                host, port = found.getsockname()[:2]
                if any((found.family, found.type, each, port) in places for each in (host, *_WILDCARDS)):
                    yield found.fileno()


def _find_locks() -> Iterator[int]:
    for file in _locks.values():
        with suppress(OSError):  # it is removed
            locked = file.stat()
            yield from (each for each, status in PLATFORM.find_descriptors() if os.path.samestat(status, locked))


def _release_in_child() -> None:
    if descriptors := [*_find_sockets(), *_find_locks()]:
        null = os.open(os.devnull, os.O_RDWR)
        for each in descriptors:
            os.dup2(null, each, inheritable=False)  # their objects will close these numbers, so none may be used again
        os.close(null)
    _ports.clear()
    _locks.clear()


PLATFORM.register_at_fork(after_in_child=_release_in_child)
