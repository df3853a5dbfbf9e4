"""Reads the keys and values of ``config key set``. No error quotes a value, which may be a secret."""

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

import click

from nacos_core.client.administration.files import decode_text, read_bytes
from nacos_core.errors import SettingsError

if TYPE_CHECKING:
    from nacos_core.cli.shared.printer import Printer


def read_values(
    out: Printer, words: Sequence[str], file: Path | None, find: Callable[[str], str | None], *, keeps_line_break: bool
) -> dict[str, str]:
    """Return the values by their keys. The last key has its value in ``file``, if that is given.

    Args:
        find: returns the present value of a key, or None.
    """
    keys, texts = words[::2], words[1::2]
    _check_usage(keys, texts, has_file=file is not None)
    values = dict(zip(keys, texts, strict=False))
    for key, text in values.items():
        if text == "-":
            values[key] = _read_stdin(out, key, keeps_line_break=keeps_line_break) or _keep_empty(find(key), "stdin")
    if file is not None:
        values[keys[-1]] = _read_file(file, keeps_line_break=keeps_line_break) or _keep_empty(find(keys[-1]), str(file))
    return values


def _check_usage(keys: Sequence[str], texts: Sequence[str], *, has_file: bool) -> None:
    if any("=" in each.partition("[")[0] for each in keys):  # `a=1 b=2` would add the key `a=1`
        raise click.UsageError("separate a key from its value by a blank, not by =")
    if has_file and len(keys) == len(texts):
        raise click.UsageError("--file has the value of the last key: end with a KEY that has no VALUE")
    if not keys or (not has_file and len(keys) != len(texts)):
        raise click.UsageError("give a VALUE after each KEY; - reads it from stdin")
    if len(set(keys)) < len(keys):
        raise click.UsageError("a key is given more than once")
    if texts.count("-") > 1:
        raise click.UsageError("only one value can come from stdin")


def _read_stdin(out: Printer, key: str, *, keeps_line_break: bool) -> str:
    from nacos_core.cli.value.input import read_text  # most calls do without it

    return read_text(out, key, "-", is_secret=True, keeps_line_break=keeps_line_break)


def _read_file(file: Path, *, keeps_line_break: bool) -> str:
    data = read_bytes(file)
    try:
        text = decode_text(data, str(file))
    except SettingsError:  # its message quotes a byte
        raise SettingsError(f"{file} is not UTF-8: convert it, or encode binary data with base64") from None
    return text if keeps_line_break or not text.endswith("\n") else text[:-1].removesuffix("\r")


def _keep_empty(present: str | None, source: str) -> str:
    """Take an empty input only for a value that ``get`` would turn into one. Usually a variable was not set."""
    if present not in ("", "\n", "\r\n", "-"):
        raise SettingsError(f"{source} is empty, so nothing was changed. For an empty text, give '' as the value")
    return present or ""
