"""Escapes control characters in external text, before it is printed in a log, a table or an error."""

from typing import Final

_CONTROL_CODES: Final = (
    *range(0x20),
    *range(0x7F, 0xA0),
    *(0x2028, 0x2029),  # line and paragraph separators
    *range(0x202A, 0x202F),  # this range and the next one change the direction of the following text
    *range(0x2066, 0x206A),
)
_ESCAPES: Final = {code: repr(chr(code))[1:-1] for code in _CONTROL_CODES}
_ESCAPES_IN_LINES: Final = {code: escape for code, escape in _ESCAPES.items() if code != ord("\n")}
_JSON_ESCAPES: Final = {code: f"\\u{code:04x}" for code in _CONTROL_CODES if code >= 0x7F}


def to_line(text: str) -> str:
    """Escape all control characters, including line breaks, as Python does."""
    return text.translate(_ESCAPES)


def to_lines(text: str) -> str:
    """Escape all control characters except line breaks."""
    return text.translate(_ESCAPES_IN_LINES)


def escape_json(text: str) -> str:
    """Escape the control characters that JSON allows inside strings. The decoded values stay the same."""
    return text.translate(_JSON_ESCAPES)
