"""Finds the stored contents that violate their schema, and whether this node can enforce schemas at all.

Writes are checked, so such contents come from earlier releases. The search runs in the background.
"""

import logging
from typing import Final, NamedTuple

import trio

from nacos_core._core import ConfigSearch, ConfigView
from nacos_core.common.names import Key
from nacos_core.errors import Busy, NotReady
from nacos_core.features.config.subjects import plan_stored_check
from nacos_core.features.config.tasks.verdicts import LibraryMissing, Verdicts
from nacos_core.formats.validation.schema import ValidationResult, build_refusal
from nacos_core.server.context import Context
from nacos_core.server.streaming import each_found
from nacos_core.system.troubles import Trouble

SEARCH_INTERVAL_SECONDS: Final = 300.0
"""A search is repeated after this time, if a configuration has changed or a check had no result."""
_UNABLE: Final = (
    "this member cannot import the library jsonschema-rs, so it refuses the writes of configurations with a schema: "
    "install nacos-core again, with its dependencies"
)

_logger = logging.getLogger(__name__)


type _Place = tuple[Key, str]
"""With the name of a gray release, or an empty one for the formal version."""


class _Finding(NamedTuple):
    """Why a version does not pass its check."""

    version: tuple[str, str]
    text: str


class Violations:
    """The result of the last search."""

    def __init__(self, context: Context) -> None:
        self._context, self._configs = context, context.hub.configs
        self._found: dict[_Place, _Finding] = {}
        self._inability = ""
        self.has_searched = trio.Event()

    def list_present(self) -> list[tuple[Key, str]]:
        """Return the violations of versions that clients still get."""
        return [(place[0], it.text) for place, it in self._found.items() if it.version == self._read_version(place)]

    def _read_version(self, place: _Place) -> tuple[str, str]:
        """Return the MD5 of a content, and the schema that applies to it."""
        config, formal = self._configs.served(*place[0], place[1]), self._configs.get(*place[0])
        return (config.md5, formal.schema or "") if config and formal else ("", "")

    def list_troubles(self) -> list[Trouble]:
        """Return the trouble of a node that has schemas, but cannot check them."""
        return [Trouble("schemas_unchecked", _UNABLE)] if self._inability else []

    async def run(self) -> None:
        """Search until cancelled."""
        searched_id = None
        while True:
            if (event_id := self._configs.last_event_id) != searched_id:
                searched_id = event_id if await self._search() else None
            await trio.sleep(SEARCH_INTERVAL_SECONDS)

    async def _search(self) -> bool:
        """Return whether each content has got its verdict."""
        found, is_complete, inability = dict[_Place, _Finding](), True, ""
        for place in await self._list_with_schemas():
            try:
                if finding := await self._check(place):
                    found[place] = self._found[place] = finding
            except LibraryMissing as error:
                inability, is_complete = str(error), False
                break
            except Busy, NotReady:
                is_complete = False
                found |= {place: self._found[place]} if place in self._found else {}
        if inability and not self._inability:
            _logger.error("%s (%s)", _UNABLE, inability)
        self._found, self._inability = found, inability
        self.has_searched.set()
        return is_complete

    async def _list_with_schemas(self) -> list[_Place]:
        background, search, places = self._context.background, ConfigSearch(None), list[_Place]()

        def add(each: tuple[str, str, str, ConfigView]) -> None:
            if each[3].schema:
                places.extend((each[:3], name) for name in ("", *(it.name for it in self._configs.grays(*each[:3]))))

        await background.run_in_slices(lambda: self._configs.search(search))
        await background.for_each(each_found(search), add)
        if search.found_count:
            await background.run_in_thread(search.release)
        return places

    async def _check(self, place: _Place) -> _Finding | None:
        await trio.lowlevel.checkpoint()
        _, schema = version = self._read_version(place)
        if (subject := plan_stored_check(self._configs, *place, schema)) is None:
            return None
        verdict, why = await self._context.own(Verdicts).find(subject)
        if verdict is ValidationResult.FITS:
            return None
        return _Finding(version, str(build_refusal(subject, verdict, why)))
