"""The names and sizes of named values and templates."""

import re
from collections.abc import Sequence
from typing import Final

from nacos_core.errors import ConfigRefused

VALUE_BYTES_MAX: Final = 64 * 1024
NAME_CHARACTERS_MAX: Final = 128
SHARES_COUNT_MAX: Final = 100
"""Namespaces that one value is shared with."""
TEMPLATE_BYTES_MAX: Final = 1024 * 1024
"""Size of a template. The core limits its finished content."""

_is_name = re.compile(r"\w[\w.-]*", re.ASCII).fullmatch


def check_name(name: str) -> None:
    """Raise ``ConfigRefused`` for a name that no template could refer to."""
    if len(name) > NAME_CHARACTERS_MAX or not _is_name(name):
        rule = f"up to {NAME_CHARACTERS_MAX} letters, digits and _ . -, of which the first is no . or -"
        raise ConfigRefused(f"{name[:NAME_CHARACTERS_MAX]!r} is not the name of a value: use {rule}")


def check_size(reference: str, text: str, shared_with: Sequence[str]) -> None:
    """Raise ``ConfigRefused`` for a value that is too long, or is shared with too many namespaces."""
    if (bytes_count := len(text.encode())) > VALUE_BYTES_MAX:
        raise ConfigRefused(f"the value {reference} has {bytes_count} bytes, and the limit is {VALUE_BYTES_MAX}")
    if len(shared_with) > SHARES_COUNT_MAX:
        raise ConfigRefused(f"the value {reference} can be shared with at most {SHARES_COUNT_MAX} namespaces")
