"""The standard streams, and the file name ``-`` for them, as ``kubectl exec`` and ``docker exec`` pass them."""

import io
import os
import sys
from functools import partial
from pathlib import Path
from typing import IO, Final

from nacos_core.cli.shared.commands import argument
from nacos_core.cli.shared.kinds import FILE_NAME
from nacos_core.errors import NacosCoreError, SettingsError
from nacos_core.system.platforms import PLATFORM

_PIECE_BYTES: Final = 1024 * 1024


def prepare() -> None:
    """Make the output of a command UTF-8 with unchanged line ends, in any locale and code page."""
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(encoding="utf-8")
    PLATFORM.prepare_streams()


def parse_file(text: str) -> Path | None:
    """Return the path in an argument, or None for ``-``."""
    return None if text == "-" else Path(text)


file_argument: Final = partial(argument, "file", type=FILE_NAME, callback=lambda _, __, text: parse_file(text or ""))


def open_input(content: str) -> IO[bytes]:
    """Return standard input. Raise SettingsError if it is a terminal; ``content`` names the expected data."""
    if sys.stdin.isatty():
        raise SettingsError(f"- reads {content} from standard input, which is a terminal: add `< FILE`, and omit -t")
    return sys.stdin.buffer


def check_output(content: str) -> None:
    """Raise SettingsError if standard output is a terminal, which would show ``content`` and change its line ends."""
    if sys.stdout.isatty():
        raise SettingsError(f"- writes {content} to standard output, which is a terminal: add `> FILE`, and omit -t")


def write_output(file: IO[bytes]) -> None:
    """Copy the rest of a file to standard output. Raise NacosCoreError unless all of it was written."""
    try:
        while rest := file.read(_PIECE_BYTES):
            while rest:
                rest = rest[os.write(sys.stdout.fileno(), rest) :]
    except OSError as error:  # also a closed pipe, which other commands take for a success
        raise NacosCoreError(f"the output is incomplete: {error.strerror}") from None


def open_temporary() -> IO[bytes]:
    """Open a file without a name. In a read-only container, only the data folder may have room for it."""
    import tempfile

    try:
        return tempfile.TemporaryFile()
    except FileNotFoundError:
        if not PLATFORM.has_file_modes:  # then ``tempfile`` never gives up on a folder that it has not tested itself
            raise
        return tempfile.TemporaryFile(dir=os.environ.get("NACOS_CORE_DATA"))
