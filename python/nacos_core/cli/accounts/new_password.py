"""Reads a new password from the environment, a terminal or a pipe: arguments are visible in the list of processes."""

import os
import sys
from getpass import getpass
from typing import TYPE_CHECKING, Final

from nacos_core import limits
from nacos_core.client.administration.files import decode_text
from nacos_core.errors import SettingsError

if TYPE_CHECKING:
    from nacos_core.cli.shared.printer import Printer

VARIABLE: Final = "NACOS_CORE_NEW_PASSWORD"
SOURCES: Final = f"The new password is read from {VARIABLE}, from a prompt, or from the standard input."

_BYTES_MAX: Final = 8 * limits.CREDENTIAL_CHARACTERS_MAX
"""More than any encoding of the longest password needs."""


def read_new_password(out: Printer, user: str) -> str:
    """Return the new password of a user.

    Raises:
        SettingsError: there is no password, it is blank, or its repetition in the terminal differs.
    """
    password = _read(user)
    out.warn_of_white_space(password)
    return password


def _read(user: str) -> str:
    password = os.environ.get(VARIABLE)
    if password is not None:
        return _check(password, VARIABLE)
    if not sys.stdin.isatty():
        text = decode_text(sys.stdin.buffer.read(_BYTES_MAX), "stdin")
        return _check(text.rstrip("\r\n"), "stdin")
    try:
        password = _check(getpass(f"New password of {user}: "), "the input")
        if getpass("Repeat it: ") != password:
            raise SettingsError("the two passwords differ; nothing was changed")
    except EOFError:
        raise SettingsError("no password was typed; nothing was changed") from None
    return password


def _check(password: str, source: str) -> str:
    if not password.strip():
        raise SettingsError(f"{source} has no password. {SOURCES}")
    if "\n" in password:
        raise SettingsError(f"{source} has several lines, but a password has one")
    return password
