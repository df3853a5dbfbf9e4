"""A file whose new content counts only after a check and a reload.

A check such as ``nginx -t`` reads the real path, so the new content must stand there on trial. Meanwhile the last good
one has a hidden name. Three parties put it back: this process, a small second one if this one is killed, and the next
start if both are.
"""

import os
import re
import stat
import subprocess
import sys
import tempfile
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack, asynccontextmanager, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import anyio

from nacos_core.cli.agents import trial
from nacos_core.cli.agents.options import inherit_variables
from nacos_core.cli.agents.trial import Trial
from nacos_core.cli.shared.printer import Printer
from nacos_core.client.administration.files import check_target
from nacos_core.errors import NacosCoreError, SettingsError
from nacos_core.system.atomic_file import replace_atomically, retry_while_in_use, sync_folder
from nacos_core.system.platforms import PLATFORM

_PLACEHOLDER: Final = re.compile(r"""(?<!\S)(["'])\{file}\1(?!\S)|(?<!\$)\{file}""")
_SHOWN_BYTES: Final = 4096
_LOCK_PAUSE_SECONDS: Final = 0.05
_MOUNTED: Final = "the file is mounted by itself, so it cannot be replaced: mount its folder, or give --in-place"


class Rejected(NacosCoreError):
    """A content is not in use. The server gets this text, so it never has the output of a command."""


@dataclass
class GuardedFile:
    """The target of ``sync``."""

    out: Printer
    given_path: Path
    """Its links are resolved for each write, because a deployment may switch one."""
    check: str | None
    reload: str | None
    mode: int | None
    timeout_seconds: float
    in_place: bool

    def __post_init__(self) -> None:
        self._trial = Trial(self._resolve())
        self._in_use: bytes | None = None
        self._compared_ns = 0

    @property
    def path(self) -> Path:
        """The real path at the last write."""
        return self._trial.path

    def has_moved(self) -> bool:
        """Return whether the given path no longer leads to the written file."""
        return not self.path.exists() or os.path.realpath(self.given_path) != str(self.path)

    def warn_if_overwritten(self) -> None:
        """Only warn: a person may have edited the file in an emergency, and two processes would fight for ever."""
        with suppress(OSError):
            if self._in_use is not None and self._compared_ns != (changed_ns := self.path.stat().st_ctime_ns):
                self._compared_ns = changed_ns
                if self.path.read_bytes() != self._in_use:
                    self.out.note(f"another program has changed {self.path}: the next version will replace that")

    async def recover(self) -> None:
        """Undo a trial that an earlier process has not ended."""
        async with self._lock():
            self._undo_earlier_trial()

    async def replace(self, content: bytes) -> bool:
        """Put a content into use, and return False if it was in use already. Raise ``Rejected`` otherwise."""
        self._in_use = None
        try:
            self._trial = Trial(self._resolve())
            async with self._lock():
                self._undo_earlier_trial()
                old = self.path.read_bytes() if self.path.exists() else None
                is_new = old != content or (self.reload is not None and self._trial.unloaded.exists())
                if is_new:
                    await self._try(old, content)
                self._set_mode(self.path)
                self._in_use = content
                return is_new
        except SettingsError as error:
            raise Rejected(str(error)) from None
        except OSError as error:
            raise Rejected(f"cannot write the file, or hidden files in its folder: {error.strerror}") from None

    def _resolve(self) -> Path:
        path = Path(os.path.realpath(self.given_path))
        check_target(path)
        if os.path.lexists(path) and not path.is_file():
            raise SettingsError(f"{path} is no regular file")
        return path

    def _undo(self) -> bool:
        return retry_while_in_use(lambda: self._trial.undo(PLATFORM.sync_path))

    def _undo_earlier_trial(self) -> None:
        if self._undo():
            self._note_unloaded()
            self.out.note(f"took back the unfinished change of {self.path}")

    async def _try(self, old: bytes | None, content: bytes) -> None:
        if not self.in_place and PLATFORM.is_mounted_alone(self.path):
            raise Rejected(_MOUNTED)
        with self._open_trial(old):
            await self._write_checked(content)
            self._note_unloaded()
            self._trial.absent.unlink(missing_ok=True)  # the program may be unable to start without its first file
            with anyio.CancelScope(shield=True):  # an interrupted reload leaves the program with either content
                await self._reload_or_undo()

    async def _write_checked(self, content: bytes) -> None:
        if self.check and _PLACEHOLDER.search(self.check):
            self._write(self._trial.copy, content)
            await self._run("check", self.check, self._trial.copy)
            self._write_target(content)
        else:
            self._write_target(content)
            await self._run("check", self.check)

    async def _reload_or_undo(self) -> None:
        try:
            await self._run("reload", self.reload)
        except Rejected:
            if self._undo():
                with suppress(Rejected):
                    await self._run("reload", self.reload)
                    self._note_loaded()
            raise
        self._trial.keep()
        self._note_loaded()
        sync_folder(self.path.parent)

    def _note_unloaded(self) -> None:
        if self.reload:
            with suppress(FileExistsError):
                self._trial.unloaded.touch(0o600, exist_ok=False)  # follows no link

    def _note_loaded(self) -> None:
        if self.reload:
            self._trial.unloaded.unlink(missing_ok=True)

    @contextmanager
    def _open_trial(self, old: bytes | None) -> Iterator[None]:
        saved = self._trial.good_content if self.in_place else self._trial.good
        guard = [sys.executable, "-I", "-S", trial.__file__, str(self.path)]
        with subprocess.Popen(guard, stdin=subprocess.PIPE, **PLATFORM.apart_from_terminal):
            try:
                self._write(self._trial.absent if old is None else saved, old or b"")
                yield
            finally:
                self._undo()

    def _write_target(self, content: bytes) -> None:
        if self.in_place and self.path.exists():
            self._set_mode(self.path)
            self._trial.overwrite(content)
            PLATFORM.sync_path(self.path)
        else:
            self._write(self.path, content)

    def _write(self, path: Path, content: bytes) -> None:
        if path.is_symlink():  # it would be followed
            path.unlink()
        with replace_atomically(path) as file:
            if self.path.exists() and not self.in_place:
                try:
                    PLATFORM.copy_access(self.path, file)
                except PermissionError:
                    remedy = "run as its owner and in its group, or give --in-place"
                    raise Rejected(f"a new file cannot get the owner of the old one: {remedy}") from None
            self._set_mode(Path(file.name))
            file.write(content)

    def _set_mode(self, path: Path) -> None:
        if self.mode is not None and self.mode != stat.S_IMODE(path.stat().st_mode):
            path.chmod(self.mode)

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

    async def _run(self, name: str, command: str | None, copy: Path | None = None) -> None:
        if command is None:
            return
        command = _PLACEHOLDER.sub(lambda _: PLATFORM.quote(str(copy or self.path)), command)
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
