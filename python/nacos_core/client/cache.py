"""Cache of configurations and services on disk. It survives restarts of the servers and of this process.

Each configuration and each list of instances has its own file. Files are replaced atomically, so that a crash leaves
the old or the new content. Unreadable files are ignored.
"""

import logging
import re
from collections.abc import Callable
from pathlib import Path

import anyio
import msgspec

from nacos_core.client.threads import run_sync
from nacos_core.common.names import Key
from nacos_core.common.windows_names import DEVICE
from nacos_core.system.atomic_file import replace_atomically, retry_while_in_use
from nacos_core.system.platforms import PLATFORM

_logger = logging.getLogger(__name__)

_NAME_CHARACTERS = 60
_DIGEST_CHARACTERS = 16


class _Entry[Value](msgspec.Struct):
    """Content of a file. It includes the key, because the file name contains only a digest of the key."""

    key: Key
    value: Value


class Cache:
    """A cache folder that several processes may share. None: the cache is off.

    ``kind`` separates configurations from services. A key consists of namespace, group and name.
    """

    def __init__(self, folder: Path | None) -> None:
        self._folder = folder and folder.absolute()  # the program may change its folder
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
            await self._run_serialized(
                _replace, self._path(kind, key), msgspec.json.encode({"key": key, "value": value})
            )

    async def forget(self, kind: str, key: Key) -> None:
        """Delete the saved value, because it does not exist on the server any more."""
        if self._folder is not None:
            await self._run_serialized(_remove, self._path(kind, key))

    async def load[Value](self, kind: str, key: Key, type: type[Value]) -> Value | None:
        """Return the saved value; None if there is no readable one."""
        if self._folder is None:
            return None
        path = self._path(kind, key)
        try:
            content = await run_sync(retry_while_in_use, path.read_bytes)
            entry = msgspec.json.decode(content, type=_Entry[type])  # type: ignore[valid-type]
        except FileNotFoundError:
            return None
        except (OSError, msgspec.MsgspecError) as error:
            _logger.warning("ignoring unreadable cache file %s: %s", path, error)
            return None
        return entry.value if entry.key == key else None

    def _path(self, kind: str, key: Key) -> Path:
        import hashlib  # see ``opening.import_all``

        assert self._folder is not None
        digest = hashlib.sha256(msgspec.json.encode(key)).hexdigest()[:_DIGEST_CHARACTERS]
        readable = re.sub(r"[^a-zA-Z0-9._-]", "_", key[2])[:_NAME_CHARACTERS]
        if PLATFORM.has_windows_names and DEVICE.fullmatch(readable):
            readable = f"_{readable}"
        return self._folder / kind / f"{readable}-{digest}.json"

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


def _replace(may_wait: bool, path: Path, content: bytes) -> None:
    path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    with replace_atomically(path, may_wait=may_wait) as file:
        file.write(content)


def _remove(may_wait: bool, path: Path) -> None:
    retry_while_in_use(lambda: path.unlink(missing_ok=True), may_wait)
