"""The errors of a start name options of the command line. A program that embeds the node gets its arguments instead."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from nacos_core._core import LogLocked
from nacos_core.errors import SettingsError, StartError
from nacos_core.settings import ENVIRONMENT_PREFIX, OPTIONS, Settings

_OPTIONS: Final = {each.flag: each for each in OPTIONS}
_VALUE: Final = r"[^\s`]*[/\\.:][^\s`]*\w|\d+\b|(?:on|off|console|observe|required|[A-Z]{2,})\b"
"""A path or an address, a number, a choice, or a placeholder such as FILE."""
_SETTING: Final = re.compile(
    r"`nacos-core [^`]*`|`--[^`]* --[^`]*`"
    rf"|(?<![^\s(`])(?P<flag>--[a-z-]+)(?: (?P<value>{_VALUE}))?"
    rf"|\b{ENVIRONMENT_PREFIX}(?P<variable>[A-Z_]+)"
)
"""A command, or several of its options, match too, so that they stay as they are."""
_SWITCHES: Final = {"on": "True", "off": "False"}
_SECOND_START: Final = (
    ". If a reloader or several workers run this program more than once, open the node only in their parent process: "
    "docs/reference/embedding.md"
)


@contextmanager
def naming_arguments() -> Iterator[None]:
    """Reword the errors of a block that starts nodes."""
    try:
        yield
    except (SettingsError, StartError, LogLocked) as error:
        is_second = isinstance(error, LogLocked) or (isinstance(error, StartError) and error.is_port_in_use)
        error.args = (_SETTING.sub(_spell_argument, str(error)) + _SECOND_START * is_second,)
        raise


def _spell_argument(found: re.Match[str]) -> str:
    if (name := (found["variable"] or "").lower()) in Settings.__dataclass_fields__:
        return f"{name}="
    if (option := _OPTIONS.get(found["flag"])) is None:
        return found[0]
    value = found["value"] or ("" if option.metavar else "on")
    if value and not value.isdecimal() and not (value.isalpha() and value.isupper()):
        value = _SWITCHES.get(value, f'"{value}"')
    return f"{option.name}={value}"
