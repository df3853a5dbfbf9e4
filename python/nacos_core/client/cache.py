"""Cache of configurations and services on disk. It survives restarts of the servers and of this process.

Each configuration and each list of instances has its own file. Files are replaced atomically, so that a crash leaves
the old or the new content. Unreadable files are ignored.

Without a server, a client knows its cluster only by addresses, and a list may mix two clusters by mistake. So a value
goes into a subfolder whose name has the digests of the addresses that it may have come from: those at which the client
has had a connection. A client reads the subfolders whose addresses are all in its list, and takes the latest value.
Files that lie directly in the folder do not name their cluster, and serve each one until a client replaces them.
"""

import logging
import os
import re
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, Final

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
    value: Value | None
    """None: it was removed, and the values in other subfolders are outdated."""
    number: int = 0
    """Higher than the numbers of this key in the other subfolders were. A clock could go back."""


class Cache:
    """A cache folder that several processes may share. None: the cache is off.

    ``kind`` separates configurations from services. A key consists of namespace, group and name.

    Args:
        used_servers: those of ``servers`` that have answered so far. The caller adds to it.
    """

    def __init__(
        self, folder: Path | None, servers: Sequence[ServerAddress] = (), used_servers: Collection[ServerAddress] = ()
    ) -> None:
        self._folder = folder and folder.absolute()  # the program may change its folder
        if self._folder is not None and (temporary := os.environ.get(TEST_VARIABLE)):
            self._folder = Path(temporary, _digest(os.fsencode(self._folder)))
        self._addresses = set() if folder is None else set(map(_name_address, servers))
        self._used_servers = used_servers
        self._lock = anyio.Lock()
        self._is_writable = True
        """Whether the last write has succeeded. If not, waiting for a file would only delay each read."""

    @property
    def is_on(self) -> bool:
        """Return whether values are saved."""
        return self._folder is not None

    async def save(self, kind: str, key: Key, value: object, *, is_recalled: bool = False) -> None:
        """Replace the saved value. Failures, for example of a full or read-only disk, are only logged.

        Args:
            is_recalled: the value may come from the cache, and so from any address of the list.
        """
        if self._folder is not None:
            used = set() if is_recalled else set(map(_name_address, self._used_servers))
            origin = sorted(used or self._addresses)[:_ADDRESSES_COUNT_MAX]
            content = None if value is None else msgspec.Raw(msgspec.json.encode(value))
            await self._run_serialized(self._replace, origin, _name_file(kind, key), _Entry(key, content))

    async def forget(self, kind: str, key: Key) -> None:
        """Delete the saved value, because it does not exist on the server any more."""
        await self.save(kind, key, None)

    async def load[Value](self, kind: str, key: Key, type: type[Value]) -> Value | None:
        """Return the saved value; None if there is no readable one."""
        if self._folder is None:
            return None
        entries = await run_sync(self._read, _name_file(kind, key), type)
        latest = max((each for each in entries if each.key == key), key=lambda each: each.number, default=None)
        return None if latest is None else latest.value

    def _find_files(self, name: Path) -> dict[Path, set[str]]:
        """Return the files of a value, each with the addresses that it may have come from."""
        assert self._folder is not None
        origins: dict[Path, set[str]] = {self._folder / name: set()}
        with suppress(OSError):  # a write reports it
            origins |= {self._folder / each / name: set(each.split("-")) for each in os.listdir(self._folder)}
        return {path: origin for path, origin in origins.items() if os.path.exists(path)}

    def _read[Value](self, name: Path, type: type[Value]) -> list[_Entry[Value]]:
        entries = []
        for path in (path for path, origin in self._find_files(name).items() if origin <= self._addresses):
            try:
                with suppress(FileNotFoundError):
                    entries.append(msgspec.json.decode(retry_while_in_use(path.read_bytes), type=_Entry[type]))  # type: ignore[valid-type]
            except (OSError, msgspec.MsgspecError) as error:
                _logger.warning("ignoring unreadable cache file %s: %s", path, error)
        return entries

    def _replace(self, may_wait: bool, origin: list[str], name: Path, entry: _Entry[msgspec.Raw]) -> None:
        assert self._folder is not None
        path, files = self._folder / "-".join(origin) / name, self._find_files(name)
        # Each reader of these also reads the new file. Any other file may be that of another cluster.
        outdated = {each for each, addresses in files.items() if not addresses or addresses.issuperset(origin)}
        others = files.keys() - outdated
        if entry.value is not None or others:
            entry.number = 1 + max(map(_read_number, others), default=0)
            for folder in (path.parent.parent, path.parent):
                folder.mkdir(mode=0o700, parents=True, exist_ok=True)
            with replace_atomically(path, may_wait=may_wait) as file:
                file.write(msgspec.json.encode(entry))
            outdated.discard(path)
        for each in outdated:
            retry_while_in_use(partial(each.unlink, missing_ok=True), may_wait)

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


def _read_number(path: Path) -> int:
    try:
        return msgspec.json.decode(retry_while_in_use(path.read_bytes), type=_Entry[Any]).number
    except OSError, msgspec.MsgspecError:  # readers ignore it too
        return 0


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
