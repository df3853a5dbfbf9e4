"""The file of ``--data-key-file``, and the keys that a node has loaded from it (docs/reference/tls.md).

The file has one key per line, in base64 or hexadecimal. The first key encrypts. No message shows a part of the file.
"""

import base64
import os
import re
import stat
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final, Protocol

from nacos_core.common.optional_core import require_core
from nacos_core.common.text_files import NotText, decode
from nacos_core.common.wording import Parameter
from nacos_core.errors import SettingsError, StartError
from nacos_core.system.platforms import PLATFORM

if TYPE_CHECKING:
    from nacos_core._core import DataKeys

DATA_KEYS_COUNT_MAX: Final = 64
DATA_KEY_FILE_BYTES_MAX: Final = 64 * 1024


KEY_BYTES: Final = 32

type StoredKeys = list[tuple[str, str | None]]
"""Names of files, each with the id of a key that it needs, or with None for plain text."""


class Holder(Protocol):
    """An owner of encrypted files besides the log."""

    async def stored_keys(self) -> StoredKeys:
        """Return its files with their keys. Raise OSError if they cannot be read."""

    async def encrypt_again(self) -> None:
        """Rewrite its files with the current key, now or soon. Raise OSError or NacosCoreError on failure."""


class Keyring:
    """The keys of a file. Raise SettingsError if it cannot be used."""

    def __init__(self, file: Path) -> None:
        self.file = file
        self.keys = load_keys(file)
        """A running node replaces them when the file changes."""
        self.holders: list[Holder] = []


def open_keyring(file: Path | None) -> Keyring | None:
    """Return the keys of a file, or None without one. Raise SettingsError if it cannot be used."""
    return None if file is None else Keyring(file)


def load_keys(file: Path) -> DataKeys:
    """Return the keys of a file. Raise SettingsError if it cannot be used."""
    return build_keys(read_secrets(file))


def build_keys(secrets: list[bytes]) -> DataKeys:
    """Return the keys with these bytes. Raise CoreMissing without the core, which derives their ids."""
    require_core("a key file")
    from nacos_core._core import DataKeys

    return DataKeys(secrets)


def read_secrets(file: Path) -> list[bytes]:
    """Return the bytes of the keys in a file. Raise SettingsError if it cannot be used."""
    try:
        with open(file, "rb", opener=PLATFORM.open_without_waiting) as opened:
            if not stat.S_ISREG(os.fstat(opened.fileno()).st_mode):
                raise SettingsError(f"the key file {file} is not a regular file")
            data = opened.read(DATA_KEY_FILE_BYTES_MAX + 1)
    except OSError as error:
        remedy = ". Restore it. Only for data that is not encrypted yet, `nacos-core key new FILE` creates one"
        text = f"cannot read the key file {file}: {error.strerror}"
        raise SettingsError(text + remedy * isinstance(error, FileNotFoundError)) from None
    return parse_secrets(data, str(file))


def parse_secrets(data: bytes, file: str) -> list[bytes]:
    """Return the bytes of the keys in the content of a file. Raise SettingsError if it cannot be used."""
    if len(data) > DATA_KEY_FILE_BYTES_MAX:
        raise SettingsError(f"the key file {file} is longer than {DATA_KEY_FILE_BYTES_MAX} bytes")
    try:
        lines = [line.partition("#")[0].strip() for line in decode(data).text.splitlines()]
    except NotText:  # its message would show a byte of a key
        raise SettingsError(f"the key file {file} is not text: it needs 32 bytes in base64 or hexadecimal") from None
    secrets = list(dict.fromkeys(_parse(line, number, file) for number, line in enumerate(lines, 1) if line))
    if not 1 <= len(secrets) <= DATA_KEYS_COUNT_MAX:
        raise SettingsError(f"the key file {file} has {len(secrets)} keys: it needs 1 to {DATA_KEYS_COUNT_MAX}")
    return secrets


def _parse(line: str, number: int, file: str) -> bytes:
    if re.fullmatch("[0-9a-fA-F]{64}", line):
        return bytes.fromhex(line)
    if re.fullmatch("[A-Za-z0-9+/]{43}=", line):
        return base64.b64decode(line)
    raise SettingsError(
        f"line {number} of the key file {file} is not a key: it needs 32 bytes in base64 or hexadecimal"
    )


def format_secrets(secrets: Iterable[bytes]) -> bytes:
    """Return the content of a key file."""
    lines = [f"{base64.b64encode(each).decode()} # id {build_keys([each]).ids[0]}\n" for each in secrets]
    return "".join(
        ["# Data keys of nacos-core. The first one encrypts. Keep a copy in a safe place.\n", *lines]
    ).encode()


def make_durable(file: Path) -> None:
    """Sync a key file and its name. Otherwise a power failure could keep the data and lose its new key."""
    for path in (file, file.resolve().parent):
        with suppress(OSError):  # mounted secrets cannot be synced, and need not be
            PLATFORM.sync_path(path)


def check_keys(folder: Path, stored: StoredKeys, keyring: Keyring | None) -> None:
    """Raise StartError unless the keyring has all keys that the files of a data folder need."""
    known = [] if keyring is None else keyring.keys.ids
    missing = ", ".join(sorted({key_id for _, key_id in stored if key_id is not None and key_id not in known}))
    if not missing:
        return
    remedy = t"give {Parameter('data_key_file', option='--data-key-file FILE')} with this key"
    if keyring is not None:
        remedy = t"{keyring.file} has only {', '.join(known)}. Give the right file, or add the key as a further line"
    raise StartError(t"{folder} is encrypted with the key {missing}: {remedy}. The data is intact, nothing was changed")
