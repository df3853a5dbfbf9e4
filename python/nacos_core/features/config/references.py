"""What the commands and the seeds must know about references to named values, without parsing a template."""

import re
from typing import Final

VALUE_BYTES_MAX: Final = 64 * 1024
NAME_RULE: Final = "up to 128 letters, digits, _, . and -, and does not begin with . or -"

_NAME: Final = r"[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}"
_REFERENCE: Final = re.compile(rf"\$\{{\{{ *+(?:[\w-]++/)?{_NAME} *+\}}\}}", re.ASCII)


def is_value_name(name: str) -> bool:
    """Return whether a value can have this name."""
    return re.fullmatch(_NAME, name) is not None


def find_reference(content: str) -> str:
    """Return the first text that would be a reference if the content were a template; empty if there is none."""
    found = _REFERENCE.search(content)
    return found[0] if found else ""
