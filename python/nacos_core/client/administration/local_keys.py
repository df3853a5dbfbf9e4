"""Reads and edits keys in place of Nacos, which knows only whole contents."""

import random
from contextlib import suppress
from datetime import UTC, datetime
from typing import Final, cast

import anyio
from msgspec.structs import replace

from nacos_core.client.administration.config import Configurations
from nacos_core.client.administration.effects import list_earlier
from nacos_core.client.administration.notes import warn
from nacos_core.client.administration.one_config import find_hidden_lines, read_existing
from nacos_core.client.administration.remote import Remote
from nacos_core.client.administration.terms import Change, Terms
from nacos_core.client.errors import NotFound, NotSupported, Unreachable
from nacos_core.client.http.fallback import Fallback
from nacos_core.client.http.location import is_before
from nacos_core.client.threads import run_sync
from nacos_core.common.diagnostics import reword
from nacos_core.common.wording import Parameter
from nacos_core.errors import CasMismatch, ConfigRefused
from nacos_core.formats.content_types import DEFAULT_TYPE
from nacos_core.formats.keys.admission import check_edits
from nacos_core.formats.keys.content import KeyedContent, check_has_keys
from nacos_core.formats.keys.editing import Edited, edit_keys
from nacos_core.formats.keys.objections import list_objections
from nacos_core.formats.keys.outline import Uncertain
from nacos_core.formats.keys.reading import StoredContent, choose_format
from nacos_core.formats.masking.hiding import hidden_difference
from nacos_core.results.config import StoredConfig
from nacos_core.results.keys import ConfigKey, KeysChanged, KeysRequest

ATTEMPTS_COUNT_MAX: Final = 10
_PAUSE_SECONDS: Final = 0.1
_PAUSE_SECONDS_MAX: Final = 5.0


class LocalKeys:
    """The keys of one configuration."""

    def __init__(self, remote: Remote, configs: Configurations, data_id: str, group: str) -> None:
        self._remote, self._configs = remote, configs
        self._data_id, self._group = data_id, group
        self._kind = ""
        """Of the server, once a change has asked for it."""

    async def read(self, key: str | None, *, reveals: bool) -> list[ConfigKey]:
        """Return all keys, or the named one."""
        content = await self._parse(await self._read_stored())
        if key is None:
            return await run_sync(lambda: content.list_keys(reveals=reveals))
        if (found := await run_sync(lambda: content.look_up(key, reveals=reveals))) is None:
            hidden = t" ({Parameter('reveal', True)} also finds the keys in lines with a named secret)"
            raise NotFound(t"{content.explain_missing(key)}{hidden if content.known and not reveals else ''}")
        return [found]

    async def change(self, wanted: KeysRequest, terms: Terms, *, is_dry_run: bool) -> Change[KeysChanged]:
        """Publish the edited content under the condition that it has not changed. Begin again after a conflict."""
        check_edits(wanted.edits, wanted.items)
        self._kind = await self._remote.admin.identify()
        await self._require_condition(self._kind)
        await self._refuse_reversal(terms)
        remote, began_at = self._remote.on(terms, has_steps=True), anyio.current_time()
        for number in range(ATTEMPTS_COUNT_MAX):
            if number:
                await anyio.sleep(_choose_pause(anyio.current_time() - began_at))
            with suppress(CasMismatch):
                return await self._attempt(wanted, remote, is_dry_run=is_dry_run)
        attempts = f"each of {ATTEMPTS_COUNT_MAX} attempts"
        raise CasMismatch(f"other writers have changed {self._data_id} during {attempts}: repeat the change later")

    async def _attempt(self, wanted: KeysRequest, remote: Remote, *, is_dry_run: bool) -> Change[KeysChanged]:
        base = await self._read_stored()
        before = await self._parse(base)
        edited = await run_sync(lambda: edit_keys(before, wanted.edits, wanted.items, is_exact=wanted.exact))
        shown = await run_sync(self._describe, before, edited)
        objections = list_objections((remote.namespace, self._group, self._data_id), edited.warnings)
        if is_dry_run:
            shown.objections = remote.select_unconfirmed(objections)
        else:
            await remote.settle(objections)
            shown.set_diagnostics([each for each in shown.diagnostics if each.severity != "objection"])
        if is_dry_run or not edited.changed:
            warn(*shown.diagnostics)
            state: Final = "checked" if edited.changed else "unchanged"
            return Change("", state, replace(shown, state=state))
        done = await self._publish(base, edited.content.stored.content, remote.terms)
        if self._kind != "nacos-core":
            await self._check_stored(edited)
        warn(*shown.diagnostics)
        details = replace(shown, change_id=done.id, state="done") if done.state == "done" else None
        return cast("Change[KeysChanged]", replace(done, details=details))

    async def _publish(self, base: StoredConfig, content: str, terms: Terms) -> Change[str]:
        if not base.md5:  # an empty condition is none
            raise NotSupported(f"nothing was changed, because this server does not name the MD5 of {self._data_id}")
        if await self._read_stored() != base:  # the condition would pass after a removal
            raise CasMismatch
        return await self._configs.set(
            self._data_id, content, group=self._group, cas_md5=base.md5, values=base.values or None, **terms
        )

    async def _check_stored(self, edited: Edited) -> None:
        """Raise ``CasMismatch`` if the server has confirmed a write, but does not have its keys.

        Nacos confirms a gray release whose condition has failed (differences.md), so its word alone is not enough.
        """
        with suppress(Unreachable, NotFound, Uncertain):  # then the confirmation is all that is known
            found = await self._read_stored()
            if found.content != edited.content.stored.content:
                present = await self._parse(found)
                if any(present.differs(edited.content, key) for key in edited.changed):
                    raise CasMismatch

    async def _require_condition(self, kind: str) -> None:
        """Refuse a server that would ignore the condition, and so lose the change of another writer."""
        if kind == "nacos-core" or _checks_over_http(kind):
            return
        if is_before(kind, 2, 0):
            why = f"{kind} has no conditional write"
        elif await Fallback(self._configs._session).has_grpc():
            return
        else:
            why = f"{kind or 'this server'} may ignore a condition over HTTP, and its gRPC port does not answer"
        raise NotSupported(f"nothing was changed, because {why}: a key could undo the change of another writer")

    async def _refuse_reversal(self, terms: Terms) -> None:
        """Refuse a write for later if an open change comes first. The new content would lack the keys of that one."""
        key, at = self._remote.name_config(self._data_id, self._group), terms.get("at")
        if request := terms.get("request"):
            own = (await self._remote.read_meant_change(request)).change
            if any((it.namespace, it.group, it.name) == tuple(key.values()) for it in own.items):
                why = f"{own.change_id} changes {self._data_id} already, and this server would drop that edit"
                raise ConfigRefused(f"{why}: withdraw it, and set all keys in one command")
            if at is None and own.due_time:
                at = datetime.fromtimestamp(own.due_time / 1000, UTC)
        if earlier := await list_earlier(self._remote, key, at):
            why = f"{earlier[0]} changes {self._data_id} first, and this server cannot build on that"
            raise ConfigRefused(f"{why}: set the keys after that, or schedule a whole content")

    async def _read_stored(self) -> StoredConfig:
        return await read_existing(self._remote, self._data_id, self._group)

    async def _parse(self, found: StoredConfig) -> KeyedContent:
        stored = StoredContent(found.content, found.type or DEFAULT_TYPE, found.values)
        format = choose_format(self._data_id, stored.type)
        check_has_keys(self._data_id, stored)
        known = await find_hidden_lines(self._remote, self._data_id, self._group, found)
        return await run_sync(KeyedContent, stored, format, known)

    def _describe(self, before: KeyedContent, edited: Edited) -> KeysChanged:
        changes = [edited.content.describe_change(before, key) for key in edited.changed]
        difference = ""
        if before.known:  # only the server knows these secrets, so no new text can be searched for them
            changes = []
        else:
            contents, name = (before.stored.content, edited.content.stored.content), self._data_id
            difference = hidden_difference(*contents, before.format, name, f"{name} before", f"{name} after")
        shown = KeysChanged("", "checked", changes, difference, [])
        shown.set_diagnostics([reword(each, self._remote.reader) for each in edited.warnings])
        return shown


def _choose_pause(spent_seconds: float) -> float:
    """Return a random pause after a conflict. It follows the time spent, because a slow server slows all writers."""
    return random.Random().uniform(0, min(_PAUSE_SECONDS + spent_seconds, _PAUSE_SECONDS_MAX))


def _checks_over_http(kind: str) -> bool:
    """Return whether a result of ``identify`` names Nacos 2.3 or later. Earlier ones check only over gRPC."""
    return kind.removeprefix("Nacos ")[:1].isdecimal() and not is_before(kind, 2, 3)
