"""``nacos-core tls``: certificates for trials and private clusters. It needs no server."""

import os
import re
from collections.abc import Sequence
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Final

from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import Group, argument, json_option, option
from nacos_core.errors import NacosCoreError, SettingsError
from nacos_core.system.clock import system_wall_clock
from nacos_core.system.platforms import PLATFORM

if TYPE_CHECKING:
    from nacos_core.cli.shared.printer import Printer

AUTHORITY: Final = "ca"
_NAME: Final = re.compile(r"[A-Za-z0-9*_.:-]{1,253}")
_ALWAYS: Final = ("localhost", "127.0.0.1", "::1")
"""Names that every certificate has, so that commands on the same machine work."""


_NAMES_HELP: Final = "host name or address of a member; several names of one member are separated by commas (localhost)"
_EPILOG: Final = (
    "Start each member with --tls-cert NAME.pem --tls-key NAME-key.pem. Clients trust the authority with ca.pem, "
    "commands with --ca-file ca.pem. Keep ca-key.pem secret: it is needed only for further certificates."
)

main: Final = Group("tls", "Create certificates for encrypted connections.")


@main.command("init", epilog=_EPILOG)
@argument("names", metavar="[NAME]...", nargs=-1, help=_NAMES_HELP)
@option("--folder", metavar="DIR", type=kinds.PATH, default=".", help="where to write the files (current folder)")
@option("--days", metavar="DAYS", default=365, help="validity of the certificates (365)")
@json_option
def init(out: Printer, names: Sequence[str], folder: Path, days: int) -> None:
    """Create an authority, unless the folder has one, and a certificate with its key for each member."""
    if find_spec("cryptography") is None:
        raise NacosCoreError("this command needs the package cryptography: install nacos-core[tls]")
    written = [str(path) for path in _issue(names or ["localhost"], folder, days)]
    out.result(written, *written)


def _issue(given: Sequence[str], folder: Path, days: int) -> list[Path]:
    from nacos_core.cli.encryption.authority import issue_certificate

    if not 1 <= days <= 3650:
        raise SettingsError(f"--days {days}: use 1 to 3650")
    members = [_read_names(each) for each in given]
    titles = [member[0].replace(":", "_").replace("*", "any") for member in members]
    _check_files_are_new(folder, titles)
    now = system_wall_clock() // 1000
    try:
        folder.mkdir(parents=True, exist_ok=True)
        authority_key, written = _authority(folder, now)
        for title, member in zip(titles, members, strict=True):
            names = list(dict.fromkeys((*member, *_ALWAYS)))
            written += _write(folder, title, issue_certificate(authority_key, names, days, now))
    except OSError as error:
        raise SettingsError(f"cannot write {error.filename}: {error.strerror}") from None
    except ValueError as error:
        raise SettingsError(f"cannot issue a certificate: {error}") from None
    return written


def _read_names(text: str) -> tuple[str, ...]:
    """Return the different names of one member, which are separated by commas."""
    names = tuple(dict.fromkeys(name.strip() for name in text.split(",")))
    for name in names:
        if not _NAME.fullmatch(name):
            raise SettingsError(f"{name!r} is not a host name or an address")
    return names


def _check_files_are_new(folder: Path, titles: list[str]) -> None:
    for title in titles:
        for path in (folder / f"{title}.pem", folder / f"{title}-key.pem"):
            if path.exists():
                raise SettingsError(f"{path} exists already: nothing was written")
    if AUTHORITY in titles or len(set(titles)) < len(titles):
        raise SettingsError("two certificates would have the same file: nothing was written")


def _authority(folder: Path, now: int) -> tuple[str, list[Path]]:
    """Return the key of the authority, and the files that were written for it."""
    key = folder / f"{AUTHORITY}-key.pem"
    if key.exists():
        return key.read_text(), []
    if (folder / f"{AUTHORITY}.pem").exists():
        raise SettingsError(
            f"{folder / AUTHORITY}.pem has no key beside it: use the folder with {key.name}, or another"
        )
    from nacos_core.cli.encryption.authority import create_authority

    issued = create_authority(3650, now)
    return issued[1], _write(folder, AUTHORITY, issued)


def _write(folder: Path, title: str, pair: tuple[str, str]) -> list[Path]:
    certificate, key = folder / f"{title}.pem", folder / f"{title}-key.pem"
    with open(certificate, "xb", opener=lambda path, flags: os.open(path, flags, 0o644)) as file:
        file.write(pair[0].encode())
    with open(key, "xb", opener=PLATFORM.open_private) as file:
        file.write(pair[1].encode())
    return [certificate, key]
