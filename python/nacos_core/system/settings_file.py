"""Reads the TOML file with the settings of a node, and explains its mistakes."""

import logging
import re
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from nacos_core.common.suggestions import most_similar
from nacos_core.common.text_files import NotText, decode
from nacos_core.errors import SettingsError

_SINGLE_QUOTES: Final = r"write a path with backslashes in single quotes, as in 'C:\nacos'"
_logger = logging.getLogger("nacos_core.settings")


def read_file(path: Path, known: set[str], prefix: str, secrets: Sequence[str]) -> dict[str, object]:
    """Return the values of a file whose keys are ``known``. The variables ``prefix`` + ``secrets`` have no keys."""
    import tomllib

    try:
        text, note = decode(path.read_bytes())
        values = tomllib.loads(text.replace("\r\n", "\n").replace("\r", "\n"))
    except OSError as error:
        raise SettingsError(f"cannot read the settings file {path}: {error.strerror}") from None
    except NotText as error:
        raise SettingsError(f"the settings file {path} is {error}") from None
    except tomllib.TOMLDecodeError as error:
        spaces = text.partition("\N{NO-BREAK SPACE}")
        hint = (
            f"; line {spaces[0].count(chr(10)) + 1} contains a no-break space: replace it with a space"
            if spaces[1]
            else ""
        )
        hint = hint or (f"; {_SINGLE_QUOTES}" if "\\" in text else "")
        raise SettingsError(f"the settings file {path} is not valid TOML: {error}{hint}") from None
    if note:
        _logger.warning("settings file %s: %s", path, note)
    if unknown := [
        _explain_key(key, value, known, prefix, secrets) for key, value in values.items() if key not in known
    ]:
        raise SettingsError(f"{path}: {'. '.join(unknown)}")
    for key, value in values.items():
        if isinstance(value, str) and re.match(r"(?:[A-Za-z]:|\.{1,2})[\b\t\n\f\r]", value):  # as from "D:\tools"
            raise SettingsError(f"{path}: {key} contains a control character: {_SINGLE_QUOTES}")
    return values


def _explain_key(key: str, value: object, known: set[str], prefix: str, secrets: Sequence[str]) -> str:
    """Return the error for an unknown key of the settings file, with the remedy."""
    name = key.lower().replace("-", "_").strip("_").removeprefix(prefix.lower())
    if isinstance(value, dict):
        return f"unknown key {key}: the file has no sections; write all keys at its top, without dots"
    if name.upper() in secrets:
        return f"unknown key {key}: set {prefix}{name.upper()} in the environment"
    similar = most_similar(name, known, 0.7)
    return f"unknown key {key}; " + (
        f"did you mean {similar}?" if similar else "nacos-core --help-all lists the options"
    )
