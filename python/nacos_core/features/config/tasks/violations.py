"""Finds the stored contents that violate their schema, and whether this node can enforce schemas at all.

Writes are checked, so such contents come from earlier releases, or from an undo. The search runs in the background.
"""

import logging
from typing import Final, NamedTuple

import trio

from nacos_core._core import ConfigSearch, ConfigView
from nacos_core.common.names import Key
from nacos_core.errors import Busy, NotReady
from nacos_core.features.config.tasks.verdicts import LibraryMissing, Verdicts
from nacos_core.formats.validation.schema import DOCUMENT_TYPES, Subject, ValidationResult, build_refusal, is_schema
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


class _Finding(NamedTuple):
    """Why a version does not pass its check."""

    md5: str
    schema: str | None
    text: str


class Violations:
    """The result of the last search."""

    def __init__(self, context: Context) -> None:
        self._context, self._configs = context, context.hub.configs
        self._found: dict[Key, _Finding] = {}
        self._inability = ""
        self.has_searched = trio.Event()

    def list_present(self) -> list[tuple[Key, str]]:
        """Return the violations of versions that clients still get."""
        served = ((key, each, self._configs.served(*key)) for key, each in self._found.items())
        return [(key, it.text) for key, it, now in served if now and (now.md5, now.schema) == (it.md5, it.schema)]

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
        found, is_complete, inability = dict[Key, _Finding](), True, ""
        for key in await self._list_with_schemas():
            try:
                if finding := await self._check(key):
                    found[key] = self._found[key] = finding
            except LibraryMissing as error:
                inability, is_complete = str(error), False
                break
            except Busy, NotReady:
                is_complete = False
                found |= {key: self._found[key]} if key in self._found else {}
        if inability and not self._inability:
            _logger.error("%s (%s)", _UNABLE, inability)
        self._found, self._inability = found, inability
        self.has_searched.set()
        return is_complete

    async def _list_with_schemas(self) -> list[Key]:
        background, search, keys = self._context.background, ConfigSearch(None), list[Key]()

        def add(each: tuple[str, str, str, ConfigView]) -> None:
            if each[3].schema:
                keys.append(each[:3])

        await background.run_in_slices(lambda: self._configs.search(search))
        await background.for_each(each_found(search), add)
        if search.found_count:
            await background.run_in_thread(search.release)
        return keys

    async def _check(self, key: Key) -> _Finding | None:
        await trio.lowlevel.checkpoint()
        config = self._configs.served(*key)
        if config is None or config.type not in DOCUMENT_TYPES or config.encrypted_data_key:
            return None
        if not config.schema or not is_schema(config.schema):
            return None
        subject = Subject(*key, type=config.type, schema=config.schema, content=config.content, sets_schema=False)
        verdict, why = await self._context.own(Verdicts).find(subject)
        if verdict is ValidationResult.FITS:
            return None
        return _Finding(config.md5, config.schema, str(build_refusal(subject, verdict, why)))
