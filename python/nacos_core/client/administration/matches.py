"""Shows which lines of a configuration a search of contents has found, with their secrets masked.

Only a user who may read a configuration can search its content, so a match inside a mask tells that user nothing new.
"""

import re
from collections.abc import Sequence
from contextlib import suppress
from difflib import SequenceMatcher
from typing import Final

from nacos_core.client.administration.one_config import VERSION_PATH, read_stored
from nacos_core.client.administration.places import SEARCH_PATH, FoundPage
from nacos_core.client.administration.remote import Remote
from nacos_core.client.errors import NotFound
from nacos_core.client.threads import run_sync
from nacos_core.common.blocking_methods import FoundPart, blocking
from nacos_core.errors import NacosCoreError
from nacos_core.formats.content_types import DEFAULT_TYPE
from nacos_core.formats.masking.hiding import hide
from nacos_core.results.config import MatchingLine

_SHOWN_CHARACTERS: Final = 200
_NAMESPACES_PAGE_COUNT: Final = 500
_split_lines = re.compile(r"\r\n|\r|\n").split


class Matches:
    """The details of a search of contents."""

    def __init__(self, remote: Remote) -> None:
        self._remote = remote

    async def read_lines(self, data_id: str, group: str, pattern: str) -> list[MatchingLine]:
        """Return the lines of a configuration that a pattern matches."""
        if (stored := await read_stored(self._remote, data_id, group)) is None:
            return []
        try:  # the server also knows the named secrets
            query = self._remote.name_config(data_id, group) | {"secrets": "hide"}
            hidden = (await self._remote.admin.request("GET", VERSION_PATH, query))["content"]
        except NotFound:  # Nacos hides nothing
            hidden = await run_sync(hide, stored.content, stored.type or DEFAULT_TYPE, data_id)
        return find_lines(stored.content, hidden, pattern)

    async def list_other_namespaces(self, data_id: str, group: str, pattern: str) -> list[str]:
        """Return other namespaces in which the user would find this content; none if the server cannot tell."""
        with suppress(NacosCoreError):
            fields = {"dataId": data_id, "groupName": group, "content": pattern, "pageSize": _NAMESPACES_PAGE_COUNT}
            page = await self._remote.post(SEARCH_PATH, FoundPage, namespaceId="*", **fields)
            return sorted({each.namespace for each in page.page_items} - {self._remote.namespace})
        return []


def find_lines(content: str, hidden: str, pattern: str) -> list[MatchingLine]:
    """Return the lines of ``hidden`` that stand for the matching lines of ``content``.

    A line matches if it has all parts of the pattern. If the pattern spans lines, one part is enough.
    """
    parts = [part for part in re.split(r"[*\r\n]", pattern) if part.strip()] or pattern.replace("*", " ").split()
    plain, masked = _split_lines(content), _split_lines(hidden)
    found = [at for at, line in enumerate(plain) if parts and all(part in line for part in parts)]
    found = found or [at for at, line in enumerate(plain) if any(part in line for part in parts)]
    places = _align(plain, masked)
    return [MatchingLine(at + 1, _cut(masked[places[at]].strip(), parts)) for at in found]


def _align(plain: Sequence[str], masked: Sequence[str]) -> Sequence[int]:
    """Return the index of the masked line for each plain one. One mask may replace several lines."""
    if len(plain) == len(masked):
        return range(len(plain))
    places: list[int] = []
    for _, start, end, masked_start, masked_end in SequenceMatcher(None, plain, masked).get_opcodes():
        places += [max(0, min(masked_start + offset, masked_end - 1)) for offset in range(end - start)]
    return places


def _cut(text: str, parts: Sequence[str]) -> str:
    if len(text) <= _SHOWN_CHARACTERS:
        return text
    start = max(0, min((text.find(part) for part in parts if part in text), default=0) - _SHOWN_CHARACTERS // 4)
    end = start + _SHOWN_CHARACTERS
    return f"{'...' if start else ''}{text[start:end]}{'...' if end < len(text) else ''}"


class BlockingMatches(FoundPart[Matches]):
    """The methods of ``Matches`` for any thread."""

    read_lines = blocking(Matches.read_lines)
    list_other_namespaces = blocking(Matches.list_other_namespaces)
