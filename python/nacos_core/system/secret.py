"""The cluster secret, which all nodes of a cluster share."""

import hmac
import re
import stat
import unicodedata
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Final

from nacos_core.common.text_files import NotText, decode
from nacos_core.errors import SettingsError
from nacos_core.system.platforms import PLATFORM

CLUSTER_SECRET_CHARACTERS_MIN: Final = 16
CLUSTER_SECRET_BYTES_MAX: Final = 4096


SECRET_VARIABLE: Final = "NACOS_CORE_CLUSTER_SECRET"
OLD_SECRET_VARIABLE: Final = "NACOS_CORE_OLD_CLUSTER_SECRET"
_READABLE_BY_OTHERS: Final = stat.S_IRGRP | stat.S_IROTH
_BASE64: Final = re.compile(r"[A-Za-z0-9+/_-]+={0,2}")
_NAMES: Final = {
    "\ufeff": "a byte-order mark",
    " ": "a space",
    "\t": "a tab",
    "\n": "a blank line",
    "\r": "a carriage return",
    "\0": "a zero byte",
}


def digest_key(secret: bytes | None, bytes_count: int) -> bytes:
    """Return the key for the core's digests. All members derive the same key, because they compare these digests."""
    return hmac.digest(secret or b"", b"distro digest", "sha256")[:bytes_count]


def load_secret(file: Path | None, environment: Mapping[str, str], warn: Callable[[str], None]) -> bytes | None:
    """Load the secret from ``--cluster-secret-file``, or else from the environment; None if neither is set.

    Args:
        warn: called with a warning if other users can read the file, or if the secret has invisible characters.

    Raises:
        SettingsError: the file cannot be read, or the secret is invalid. The message never contains the secret.
    """
    if file is not None:
        return read_secret_file(file, warn)
    if SECRET_VARIABLE in environment:
        return parse_secret(environment[SECRET_VARIABLE].encode(errors="surrogateescape"), SECRET_VARIABLE, warn)
    return None


def load_old_secret(file: Path | None, environment: Mapping[str, str], warn: Callable[[str], None]) -> bytes | None:
    """Load the secret that a change replaces, like ``load_secret``. An empty variable means none."""
    if file is not None:
        return read_secret_file(file, warn)
    text = environment.get(OLD_SECRET_VARIABLE)
    return parse_secret(text.encode(errors="surrogateescape"), OLD_SECRET_VARIABLE, warn) if text else None


def read_secret_file(file: Path, warn: Callable[[str], None]) -> bytes:
    """Read the secret from a file; see ``load_secret``."""
    try:
        with file.open("rb") as opened:
            data = opened.read(CLUSTER_SECRET_BYTES_MAX + 1)
    except OSError as error:
        raise SettingsError(f"cannot read the cluster secret from {file}: {error.strerror}") from None
    secret = parse_secret(data, str(file), warn)
    if exposure := describe_exposure(file, _READABLE_BY_OTHERS):
        text = f"others can read the cluster secret in {file} {exposure}"
        if _is_public(file):  # the secret lets anybody join the cluster, and so read all its data
            raise SettingsError(text)
        warn(text)
    return secret


def _is_public(file: Path) -> bool:
    """Return whether every user of this machine can read a file. A container hides who can reach a mounted one."""
    is_reachable = all(each.stat().st_mode & stat.S_IXOTH for each in file.resolve().parents)
    return is_reachable and bool(file.stat().st_mode & stat.S_IROTH) and not PLATFORM.is_mounted_read_only(file)


def describe_exposure(file: Path, forbidden_bits: int) -> str:
    """Return the mode of a secret file and the remedy if it has one of these bits; otherwise an empty text."""
    if not PLATFORM.has_file_modes:
        return ""
    try:
        mode, is_mounted = stat.S_IMODE(file.stat().st_mode), PLATFORM.is_mounted_read_only(file)
    except OSError:
        return ""
    if not is_mounted:
        return f"(mode {mode:03o}); chmod 600 keeps it secret" if mode & forbidden_bits else ""
    if mode & stat.S_IROTH:  # a Secret of Kubernetes belongs to root, so the node reads it through its group
        return f"(mode {mode:03o}); mount it with the mode 0440, in Kubernetes with defaultMode"
    return ""


def parse_secret(data: bytes, source: str, warn: Callable[[str], None] = lambda text: None) -> bytes:
    """Return the secret in ``data``. ``source`` is named in errors and warnings.

    One line of UTF-8 is the secret byte for byte, without one final line break. Invisible characters in it are only
    named: members of version 0.1.0 count them, and must still accept an upgraded member with the same file. That
    version refuses all other texts, so these are cleaned.

    Raises:
        SettingsError: the secret is too short, too long, not a text, or has several lines that are not wrapped base64.
    """
    if len(data) > CLUSTER_SECRET_BYTES_MAX:
        raise SettingsError(f"{source}: the cluster secret is longer than {CLUSTER_SECRET_BYTES_MAX} bytes")
    try:
        text = data.removesuffix(b"\n").removesuffix(b"\r").decode()
    except UnicodeDecodeError:
        text = _clean(data, source)
    if len(text.splitlines()) > 1:
        text = _clean(data, source)
    if len(text.strip()) < CLUSTER_SECRET_CHARACTERS_MIN:
        raise SettingsError(
            f"{source}: the cluster secret has {len(text.strip())} characters; "
            f"at least {CLUSTER_SECRET_CHARACTERS_MIN} are needed"
        )
    if invisible := _describe_invisible(text):
        warn(
            f"{source}: the cluster secret has {invisible}. Invisible characters are part of the secret: if members "
            "report that it differs, give all of them the same file"
        )
    return text.encode()


def _clean(data: bytes, source: str) -> str:
    """Return the secret of a file with blank lines, with wrapped base64, or in UTF-16."""
    try:
        lines = [line for each in decode(data).text.splitlines() if (line := each.strip())]
    except NotText:  # its message would show a byte of the secret
        raise SettingsError(f"{source}: the cluster secret is not UTF-8 text") from None
    is_wrapped = all(len(line) == len(lines[0]) for line in lines[:-1]) and _BASE64.fullmatch("".join(lines))
    if len(lines) > 1 and not is_wrapped:
        raise SettingsError(f"{source}: the cluster secret is more than one line: keep only the line with the secret")
    return "".join(lines)


def _describe_invisible(text: str) -> str:
    """Name the characters that an editor does not show, except spaces between words; empty if there are none."""
    visible = [index for index, each in enumerate(text) if each.isprintable() and each != " "] or [len(text)]
    found: dict[str, None] = {}
    for index, each in enumerate(text):
        place = "at its start" if index < visible[0] else "at its end" if index > visible[-1] else "inside"
        if not each.isprintable() or place != "inside":
            name = _NAMES.get(each) or f"the character U+{ord(each):04X} {unicodedata.name(each, '')}".rstrip()
            found[f"{name} {place}"] = None
    return " and ".join(found)
