"""Refuses the parameters and bodies of HTTP requests that are too large to decode, before a handler reads them.

The limit for a whole request counts bytes. But time and memory grow with the number of values, and 32 MiB have room
for millions. The core does the same for gRPC.
"""

from typing import Final

from nacos_core import _core
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import VALIDATION

TEXT_CHARACTERS_MAX: Final = 256 * 1024
"""Longest parameter that is neither JSON nor a document."""
WILDCARDS_COUNT_MAX: Final = 10_000
"""A search prepares each part of its pattern, which takes some hundred bytes."""
SHORT_CHARACTERS_MAX: Final = WILDCARDS_COUNT_MAX
"""Parameters up to this length cannot exceed a limit."""


def check_text(subject: str, text: str) -> None:
    """Raise ``RequestError`` for a text that is too long to split or to search for."""
    if len(text) > TEXT_CHARACTERS_MAX:
        raise RequestError(400, VALIDATION, f"{subject} has {len(text)} characters, over {TEXT_CHARACTERS_MAX}.")
    if text.count("*") > WILDCARDS_COUNT_MAX:
        raise RequestError(400, VALIDATION, f"{subject} has more than {WILDCARDS_COUNT_MAX} wildcards.")


def check_json(subject: str, json: bytes, *, is_bulk: bool) -> None:
    """Raise ``RequestError`` for JSON with too many values."""
    count_max = _core.BULK_VALUES_COUNT_MAX if is_bulk else _core.JSON_VALUES_COUNT_MAX
    if _core.has_more_values(json, count_max):
        raise RequestError(
            400, VALIDATION, f"{subject} has more than {count_max} JSON values: send it in smaller parts."
        )
