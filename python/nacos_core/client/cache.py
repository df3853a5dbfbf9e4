"""Cache of configurations and services on disk. It survives restarts of the servers and of this process.

Each configuration and each list of instances has its own file. Files are replaced atomically, so that a crash leaves
the old or the new content. Unreadable files are ignored.

Each cluster has a subfolder. Without a server, a client knows its cluster only by addresses, so the name of the
subfolder consists of their digests, and two lists with a common address count as one cluster. Files that lie directly
in the folder do not name their cluster, and serve each one until a client replaces them.
"""

import logging
import os
import re
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final

import anyio
import msgspec

from nacos_core.client.servers import ServerAddress
from nacos_core.client.threads import run_sync
from nacos_core.common.names import Key
from nacos_core.common.windows_names import DEVICE
from nacos_core.system.atomic_file import replace_atomically, retry_while_in_use
from nacos_core.system.platforms import PLATFORM

_logger = logging.getLogger(__name__)

_NAME_CHARACTERS = 60
_DIGEST_CHARACTERS = 16
_ADDRESS_CHARACTERS: Final = 8
_ADDRESSES_COUNT_MAX: Final = 9
"""Addresses in the name of a subfolder. Windows limits a whole path to 260 characters."""
TEST_VARIABLE: Final = "NACOS_CORE_TEST_CACHE"
"""The fixtures of pytest name a temporary folder in it, which takes the place of every cache."""


class _Entry[Value](msgspec.Struct):
    """Content of a file. It includes the key, because the file name contains only a digest of the key."""

    key: Key
    value: Value


class Cache:
    """A cache folder that several processes may share. None: the cache is off.

    ``kind`` separates configurations from services. A key consists of namespace, group and name.
    """

    def __init__(self, folder: Path | None, servers: Sequence[ServerAddress] = ()) -> None:
        self._folder = folder and folder.absolute()  # the program may change its folder
        if self._folder is not None and (temporary := os.environ.get(TEST_VARIABLE)):
            self._folder = Path(temporary, _digest(os.fsencode(self._folder)))
        self._addresses = set() if folder is None else set(map(_name_address, servers))
        self._lock = anyio.Lock()
        self._is_writable = True
        """Whether the last write has succeeded. If not, waiting for a file would only delay each read."""

    @property
    def is_on(self) -> bool:
        """Return whether values are saved."""
        return self._folder is not None

    async def save(self, kind: str, key: Key, value: object) -> None:
        """Replace the saved value. Failures, for example of a full or read-only disk, are only logged."""
        if self._folder is not None:
            content = msgspec.json.encode({"key": key, "value": value})
            await self._run_serialized(self._replace, _name_file(kind, key), content)

    async def forget(self, kind: str, key: Key) -> None:
        """Delete the saved value, because it does not exist on the server any more."""
        if self._folder is not None:
            await self._run_serialized(self._remove, _name_file(kind, key))

    async def load[Value](self, kind: str, key: Key, type: type[Value]) -> Value | None:
        """Return the saved value; None if there is no readable one."""
        if self._folder is None:
            return None
        name = _name_file(kind, key)
        try:
            content = await run_sync(self._read, name)
            entry = None if content is None else msgspec.json.decode(content, type=_Entry[type])  # type: ignore[valid-type]
        except (OSError, msgspec.MsgspecError) as error:
            _logger.warning("ignoring unreadable cache file %s in %s: %s", name, self._folder, error)
            return None
        return entry.value if entry and entry.key == key else None

    def _list_paths(self, name: Path) -> list[Path]:
        """Return the places where this cluster may have a file. The first one is that for the present addresses."""
        assert self._folder is not None
        own, others = "-".join(sorted(self._addresses)[:_ADDRESSES_COUNT_MAX]), []
        with suppress(FileNotFoundError):
            others = [each for each in os.listdir(self._folder) if self._addresses.intersection(each.split("-"))]
        return [self._folder / each / name for each in dict.fromkeys([own, *sorted(others), ""])]

    def _read(self, name: Path) -> bytes | None:
        for path in self._list_paths(name):
            with suppress(FileNotFoundError):
                return retry_while_in_use(path.read_bytes)
        return None

    def _replace(self, may_wait: bool, name: Path, content: bytes) -> None:
        path, *older = self._list_paths(name)
        for folder in (path.parent.parent, path.parent):
            folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        with replace_atomically(path, may_wait=may_wait) as file:
            file.write(content)
        _unlink(older, may_wait)

    def _remove(self, may_wait: bool, name: Path) -> None:
        _unlink(self._list_paths(name), may_wait)

    async def _run_serialized[*Arguments](
        self, action: Callable[[bool, *Arguments], None], *arguments: *Arguments
    ) -> None:
        """Run one action at a time, so that the latest value is kept."""
        async with self._lock:
            try:
                await run_sync(action, self._is_writable, *arguments)
                self._is_writable = True
            except OSError as error:
                self._is_writable = False
                _logger.warning("cannot write to the cache in %s: %s", self._folder, error)


def _unlink(paths: Sequence[Path], may_wait: bool) -> None:
    for path in paths:
        retry_while_in_use(partial(path.unlink, missing_ok=True), may_wait)


def _name_file(kind: str, key: Key) -> Path:
    readable = re.sub(r"[^a-zA-Z0-9._-]", "_", key[2])[:_NAME_CHARACTERS]
    if PLATFORM.has_windows_names and DEVICE.fullmatch(readable):
        readable = f"_{readable}"
    return Path(kind, f"{readable}-{_digest(msgspec.json.encode(key))}.json")


def _name_address(server: ServerAddress) -> str:
    """Return a digest that stays when TLS is turned on. A proxy may lead each path to another cluster."""
    host = "127.0.0.1" if server.host == "localhost" else server.host.removesuffix(".")
    return _digest(f"{host} {server.http_port} {server.context_path}".encode())[:_ADDRESS_CHARACTERS]


def _digest(data: bytes) -> str:
    import hashlib  # see ``opening.import_all``

    return hashlib.sha256(data).hexdigest()[:_DIGEST_CHARACTERS]
