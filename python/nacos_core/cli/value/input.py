"""Reads the text of ``value set``. A secret is never an argument, which the list of processes would show."""

import sys
from getpass import getpass
from typing import TYPE_CHECKING, Final

import click

from nacos_core.client.administration.files import decode_text
from nacos_core.domain.values.rules import VALUE_BYTES_MAX, check_name
from nacos_core.errors import ConfigRefused, SettingsError
from nacos_core.system.platforms import PLATFORM

if TYPE_CHECKING:
    from nacos_core.cli.shared.printer import Printer

_READ_BYTES_MAX: Final = 4 * (VALUE_BYTES_MAX + 3)
"""More than any encoding of the longest value needs."""


def read_name(text: str) -> str:
    """Check the name of a value."""
    try:
        check_name(text)
    except ConfigRefused:  # its message quotes the text, which may be NAME=SECRET
        raise click.BadParameter("use letters, digits and _ . - only; --namespace names the namespace") from None
    return text


def read_text(out: Printer, name: str, given: str | None, *, is_secret: bool, keeps_line_break: bool) -> str:
    """Return the new text.

    Raises:
        SettingsError: there is no usable text. The message never quotes it.
    """
    if is_secret and given not in (None, "-"):
        raise SettingsError("a secret cannot be an argument, which other programs see: pipe it to stdin, or type it")
    if given is None and not is_secret:
        raise SettingsError("give TEXT, or - to read it from stdin; for a secret, give --secret instead")
    if given not in (None, "-"):
        text = str(given)
    elif sys.stdin is None:
        raise SettingsError("stdin is closed")
    elif is_secret and sys.stdin.isatty():
        text = _ask(name)
    else:
        text = _read_stdin(out, keeps_line_break=keeps_line_break)
    if len(text.encode(errors="surrogateescape")) > VALUE_BYTES_MAX:
        raise _refuse_length()
    return text


def _ask(name: str) -> str:
    try:
        text = getpass(f"Secret {name} (one line; pipe longer ones to stdin): ")
        if text and getpass("Repeat it: ") != text:
            raise SettingsError("the two inputs differ; nothing was changed")
    except EOFError:
        return ""
    return text


def _read_stdin(out: Printer, *, keeps_line_break: bool) -> str:
    if sys.stdin.isatty():
        keys = PLATFORM.end_of_input_keys
        out.note(f"type the text, then press {keys} at the beginning of a line")
    data = sys.stdin.buffer.read(_READ_BYTES_MAX + 1)
    if len(data) > _READ_BYTES_MAX:
        raise _refuse_length()
    try:
        text = decode_text(data, "stdin")
    except SettingsError:  # its message quotes a byte
        raise SettingsError("stdin is not UTF-8: convert it, or encode binary data with base64") from None
    return text if keeps_line_break or not text.endswith("\n") else text[:-1].removesuffix("\r")


def _refuse_length() -> SettingsError:
    return SettingsError(f"the text is longer than the {VALUE_BYTES_MAX} bytes that a value can have")
