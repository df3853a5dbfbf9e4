"""The values of the keyword ``format`` that stand for a type which ``config.live`` converts a text to.

The library for schemas knows only their strict forms, and would refuse the ``30s`` of Spring. These checks accept each
form that applications commonly read.
"""

import re
from collections.abc import Callable
from functools import partial
from ipaddress import IPv4Address, IPv6Address
from typing import Final

_NUMBER: Final = r"[+-]?(?:\d++\.?\d*+|\.\d++)(?:E[+-]?\d++)?"
_DATE: Final = r"\d{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|3[01])"
_TIME: Final = r"(?:[01]?\d|2[0-3]):[0-5]\d(?::[0-6]\d(?:[.,]\d++)?)? ?(?:Z|[+-]\d\d?(?::?\d\d)?)?"
_is_moment = re.compile(rf"{_NUMBER}|{_DATE}(?:[T_ ]{_TIME})?").fullmatch
_PARSERS: Final[dict[str, Callable[[str], object]]] = {
    "duration": re.compile(  # as in Spring and Go, in ISO 8601, and as Python prints it
        rf"{_NUMBER}|[+-]?(?:(?>[\d.]++ ?(?:[NU\u039cM]S|[SMHDW]))++|P(?>T?[+-]?[\d.,]++[YMWDHS])++"
        r"|(?:\d++ ?D(?:AYS?)?,? ?)?(?:\d++:\d\d(?::\d\d(?:\.\d++)?)?)?)"
    ).fullmatch,
    "date": _is_moment,
    "date-time": _is_moment,
    "time": re.compile(f"{_NUMBER}|{_TIME}").fullmatch,
    "uuid": re.compile(r"(?:URN:UUID:|\{)?(?:[\dA-F]-?){32}\}?").fullmatch,
    "ipv4": IPv4Address,
    "ipv6": IPv6Address,
}
_format = re.compile(r'"format"\s*+:\s*+"([\w-]++)"')
_is_old_draft = re.compile(r'"\$schema"\s*+:\s*+"[^"]*?draft-0').search


def list_checks(schema: str) -> dict[str, Callable[[str], bool]]:
    """Return the checks that replace those of the library. Up to draft 7, the standard demands the strict ones."""
    names = {"duration", *(() if _is_old_draft(schema) else _format.findall(schema))}
    return {name: partial(_fits, name) for name in names}


def _fits(name: str, text: str) -> bool:
    """Return whether a text has a format. An empty one leaves the default of its field."""
    try:
        return name not in _PARSERS or not text or bool(_PARSERS[name](text.strip().upper()))
    except ValueError:
        return False
