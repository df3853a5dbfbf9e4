"""The files that a caller names."""

from pathlib import Path
from typing import IO

from nacos_core.client.administration.notes import warn
from nacos_core.common.text_files import NotText, decode
from nacos_core.errors import SettingsError


def read_bytes(file: Path) -> bytes:
    """Return the content of a file. Raise ``SettingsError`` if it cannot be read."""
    try:
        return file.read_bytes()
    except OSError as error:
        raise SettingsError(f"cannot read {file}: {error.strerror}") from None


def decode_text(data: bytes, source: str) -> str:
    """Return a text, with a warning if it was converted. Raise ``SettingsError`` if it is none."""
    try:
        text, note = decode(data)
    except NotText as error:
        raise SettingsError(f"{source} is {error}") from None
    if note:
        warn(f"{source}: {note}")
    return text


def check_target(path: Path) -> None:
    """Raise ``SettingsError`` if the path cannot be created as a file."""
    path = path.resolve()
    if not path.parent.is_dir():
        raise SettingsError(f"folder {path.parent} does not exist")
    if path.is_dir():
        raise SettingsError(f"{path} is a folder: give the name of a file")


def check_binary(file: IO[bytes]) -> None:
    """Raise ``SettingsError`` if an open file takes only text. Its class does not tell, because of wrappers."""
    try:
        file.write(b"")
    except TypeError:
        raise SettingsError("`file` is open for text: add `b` to its mode, or use `io.BytesIO`") from None
