"""Escapes with a backslash, as JSON, TOML and YAML have them."""

import re
from typing import Final

BACKSLASH_ESCAPE: Final = (
    r"\\u[dD][89abAB][0-9a-fA-F]{2}\\u[dD][c-fC-F][0-9a-fA-F]{2}"
    r"|\\(?:u[0-9a-fA-F]{4}|U00(?:0[0-9a-fA-F]|10)[0-9a-fA-F]{4}|x[0-9a-fA-F]{2}|[\s\S])"
)
_CONTROLS: Final = dict(zip("0abefnrtv", "\0\a\b\x1b\f\n\r\t\v", strict=True))
_escape = re.compile(BACKSLASH_ESCAPE)


def read_escape(escape: str) -> str:
    """Return the character of a ``BACKSLASH_ESCAPE``."""
    if len(escape) == 2:
        return _CONTROLS.get(escape[1], escape[1])
    if escape.count("\\") == 2:  # a pair of surrogates
        return bytes.fromhex(escape.replace("\\u", "")).decode("utf-16-be")
    return chr(int(escape[2:], 16))


def unescape(text: str) -> str:
    """Return a text with the characters of its escapes."""
    return _escape.sub(lambda found: read_escape(found[0]), text) if "\\" in text else text
