"""Reads the text of ``value set``. A secret is never an argument, which the list of processes would show."""

import argparse
import shlex
import sys
from getpass import getpass
from typing import Final

from nacos_core.errors import SettingsError
from nacos_core.features.values.changes import VALUE_BYTES_MAX
from nacos_core.system.platforms import PLATFORM
from nacos_core.tools.shared import remote

_READ_BYTES_MAX: Final = 4 * (VALUE_BYTES_MAX + 3)
"""More than any encoding of the longest value needs."""


def read_text(args: argparse.Namespace) -> str:
    """Return the new text. Call this before the event loop, so that Ctrl-C works.

    Raises:
        SettingsError: there is no usable text. The message never quotes it.
    """
    if args.secret and args.text not in (None, "-"):
        raise SettingsError("a secret cannot be an argument, which other programs see: pipe it to stdin, or type it")
    if args.text is None and not args.secret:
        raise SettingsError("give TEXT, or - to read it from stdin; for a secret, give --secret instead")
    if args.text not in (None, "-"):
        text = str(args.text)
    elif sys.stdin is None:
        raise SettingsError("stdin is closed")
    elif args.secret and sys.stdin.isatty():
        text = _ask(args.name)
    else:
        text = _read_stdin(keeps_line_break=args.keep_line_break)
    if args.secret and not text.strip():  # as from a variable that a pipeline has not set
        raise SettingsError("the secret is blank; nothing was changed")
    if len(text.encode(errors="surrogateescape")) > VALUE_BYTES_MAX:
        raise _refuse_length()
    if args.secret and not args.keep_line_break:
        remote.warn_of_white_space(text, "value set")
    return text


def describe_setting(namespace: str, name: str) -> str:
    """Return the command that sets a secret."""
    return f"nacos-core value set {name} --secret --namespace {shlex.quote(namespace)}"


def _ask(name: str) -> str:
    try:
        text = getpass(f"Secret {name} (one line; pipe longer ones to stdin): ")
        if text and getpass("Repeat it: ") != text:
            raise SettingsError("the two inputs differ; nothing was changed")
    except EOFError:
        return ""
    return text


def _read_stdin(*, keeps_line_break: bool) -> str:
    if sys.stdin.isatty():
        keys = PLATFORM.end_of_input_keys
        remote.print_message("value set", f"type the text, then press {keys} at the beginning of a line")
    data = sys.stdin.buffer.read(_READ_BYTES_MAX + 1)
    if len(data) > _READ_BYTES_MAX:
        raise _refuse_length()
    try:
        text = remote.decode_text(data, "stdin", "value set")
    except SettingsError:  # its message quotes a byte
        raise SettingsError("stdin is not UTF-8: convert it, or encode binary data with base64") from None
    return text if keeps_line_break or not text.endswith("\n") else text[:-1].removesuffix("\r")


def _refuse_length() -> SettingsError:
    return SettingsError(f"the text is longer than the {VALUE_BYTES_MAX} bytes that a value can have")
