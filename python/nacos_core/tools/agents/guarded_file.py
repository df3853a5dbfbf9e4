"""A file whose new content counts only after a check and a reload.

A check such as ``nginx -t`` reads the real path, so the new content must stand there on trial. Meanwhile the last good
one has a hidden name. Three parties put it back: this process, a small second one if this one is killed, and the next
start if both are.
"""

import os
import re
import subprocess
import sys
import tempfile
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack, asynccontextmanager, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import anyio

from nacos_core.client.administration.files import check_target
from nacos_core.errors import NacosCoreError, SettingsError
from nacos_core.system.atomic_file import replace_atomically, retry_while_in_use, sync_folder
from nacos_core.system.platforms import PLATFORM
from nacos_core.tools.agents.options import inherit_variables
from nacos_core.tools.shared.printer import Printer

_COPY: Final = re.compile(r"(?<!\$)\{file}")
_SHOWN_BYTES: Final = 4096
_LOCK_PAUSE_SECONDS: Final = 0.05
_GUARD: Final = """
import os, sys
file, good, absent = sys.argv[1:]
sys.stdin.read()
if os.path.exists(good):
    os.replace(good, file)
elif os.path.exists(absent):
    os.replace(absent, file)
    os.unlink(file)
"""


class Rejected(NacosCoreError):
    """A content is not in use. The server gets this text, so it never has the output of a command."""


@dataclass
class GuardedFile:
    """The target of ``sync``."""

    out: Printer
    path: Path
    check: str | None
    reload: str | None
    mode: int | None
    timeout_seconds: float

    def __post_init__(self) -> None:
        check_target(self.path)
        if self.path.exists() and not self.path.is_file():
            raise SettingsError(f"{self.path} is no regular file")
        self._good, self._absent = (self.path.with_name(f".{self.path.name}.{it}") for it in ("last-good", "absent"))
        self._copy = self.path.with_name(f".new.{self.path.name}")  # some checks need the extension
        self._needs_reload = False

    async def recover(self) -> None:
        """Undo a trial that an earlier process has not ended."""
        async with self._lock():
            if self._restore():
                self._needs_reload = True
                self.out.note(f"took back the unfinished change of {self.path}")

    async def replace(self, content: bytes) -> bool:
        """Put a content into use, and return False if it was in use already. Raise ``Rejected`` otherwise."""
        try:
            async with self._lock():
                old = self.path.read_bytes() if self.path.exists() else None
                if old != content or self._needs_reload:
                    await self._try(old, content)
                    return True
                if self.mode is not None:
                    self.path.chmod(self.mode)
                return False
        except OSError as error:
            raise Rejected(f"cannot write the file: {error.strerror}") from None

    async def _try(self, old: bytes | None, content: bytes) -> None:
        checks_copy = self.check and _COPY.search(self.check)
        with self._trial(old):
            self._write(self._copy if checks_copy else self.path, content)
            await self._run("check", self.check and _COPY.sub(lambda _: PLATFORM.quote(str(self._copy)), self.check))
            if checks_copy:
                self._write(self.path, content)
                self._copy.unlink(missing_ok=True)
            self._absent.unlink(missing_ok=True)  # the program may be unable to start without its first file
            with anyio.CancelScope(shield=True):  # an interrupted reload leaves the program with either content
                try:
                    await self._reload()
                except Rejected:
                    if self._restore():
                        with suppress(Rejected):
                            await self._reload()
                    raise
                self._good.unlink(missing_ok=True)
                sync_folder(self.path.parent)

    async def _reload(self) -> None:
        self._needs_reload = True
        await self._run("reload", self.reload)
        self._needs_reload = False

    @contextmanager
    def _trial(self, old: bytes | None) -> Iterator[None]:
        words = [sys.executable, "-I", "-S", "-c", _GUARD, *map(str, (self.path, self._good, self._absent))]
        with subprocess.Popen(words, stdin=subprocess.PIPE, **PLATFORM.apart_from_terminal):
            try:
                self._write(self._absent if old is None else self._good, old or b"")
                yield
            finally:
                self._restore()

    def _restore(self) -> bool:
        """End a trial, and return whether one was open."""
        self._copy.unlink(missing_ok=True)
        if self._good.exists():
            retry_while_in_use(lambda: os.replace(self._good, self.path))
        elif self._absent.exists():
            self.path.unlink(missing_ok=True)
            self._absent.unlink()
        else:
            return False
        return True

    def _write(self, path: Path, content: bytes) -> None:
        if path.is_symlink():  # it would be followed
            path.unlink()
        with replace_atomically(path) as file:
            if self.path.exists():
                PLATFORM.copy_access(self.path, file)
            if self.mode is not None:
                os.chmod(file.name, self.mode)
            file.write(content)

    @asynccontextmanager
    async def _lock(self) -> AsyncIterator[None]:
        """Wait for the other files of the folder. One check or reload usually reads them all."""
        warning_at = anyio.current_time() + self.timeout_seconds
        with ExitStack() as stack:
            while True:
                with suppress(BlockingIOError):
                    stack.enter_context(PLATFORM.lock_folder(self.path.parent))
                    break
                if anyio.current_time() > warning_at:
                    self.out.note(f"another process keeps {self.path.parent} locked")
                    warning_at += self.timeout_seconds
                await anyio.sleep(_LOCK_PAUSE_SECONDS)
            yield

    async def _run(self, name: str, command: str | None) -> None:
        if command is None:
            return
        with tempfile.TemporaryFile(dir=self.path.parent, prefix=".") as output:  # a daemon would keep a pipe open
            process = await anyio.open_process(
                command,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                env=inherit_variables(),
                **PLATFORM.apart_from_terminal,
            )
            try:
                with anyio.move_on_after(self.timeout_seconds):
                    await process.wait()
            finally:
                if (code := process.returncode) is None:
                    PLATFORM.kill_with_children(process.pid)
                with anyio.CancelScope(shield=True):
                    await process.aclose()
            if code == 0:
                return
            output.seek(max(0, output.seek(0, os.SEEK_END) - _SHOWN_BYTES))
            if lines := output.read().decode(errors="replace").splitlines():
                self.out.note(f"the {name} says:", *lines)
        end = f"took more than {self.timeout_seconds:g} s" if code is None else f"failed with exit code {code}"
        raise Rejected(f"the {name} {end}")
