"""``client.config``: the methods for operators, beside those for applications."""

import os
from collections.abc import Iterable, Sequence
from copy import copy
from functools import partial
from pathlib import Path
from typing import IO, TYPE_CHECKING, Final, Literal, TypeAlias, Unpack, cast

from msgspec.structs import replace

from nacos_core.client.administration.notes import collect_warnings
from nacos_core.client.administration.terms import (
    AnyChange,
    Change,
    Confirm,
    Progress,
    Scope,
    ScopeAndTerms,
    Terms,
    submittable,
)
from nacos_core.client.cache import Cache
from nacos_core.client.config import ConfigClient
from nacos_core.common.diagnostics import OLD_DATA
from nacos_core.common.items import Items, Page, one_page
from nacos_core.common.names import DEFAULT_GROUP, Key
from nacos_core.common.tags import join_tags
from nacos_core.common.wording import Parameter
from nacos_core.errors import CasMismatch, ConfigRefused, SettingsError
from nacos_core.results.applies import ApplySummary, ExportedFolder, Plan
from nacos_core.results.config import (
    AttachedSchema,
    BulkResult,
    Delivery,
    FoundConfig,
    HistoryEvent,
    ListedEvent,
    StoredConfig,
)
from nacos_core.results.promotion import ConfigDifference, KeyPromotion

if TYPE_CHECKING:
    from nacos_core.client.administration.one_config import OneConfig

Policy: TypeAlias = Literal["abort", "skip", "overwrite"]

_EVENTS_COUNT_MAX: Final = 500
"""Servers shorten larger pages."""


class Configurations(ConfigClient):
    """The configurations of a namespace."""

    def list(
        self,
        data_id: str = "",
        *,
        group: str = "",
        content: str = "",
        tags: Sequence[str] = (),
        application: str = "",
        type: Sequence[str] = (),
        progress: Progress | None = None,
    ) -> Items[FoundConfig]:
        """Iterate over the configurations of all groups, or over those that match all filters.

        Args:
            data_id, group, content: patterns in which ``*`` matches any text.
            progress: counts configurations.
        """
        from nacos_core.client.administration.remote import encode
        from nacos_core.client.http.configs import CLIENT_PAGE_COUNT, parse_config
        from nacos_core.client.paging import CONFIGS, PagedList

        filters = encode(data_id=data_id, group=group, content=content, tags=tags, application=application, types=type)
        pages = PagedList(
            lambda page: self._session.remote.configs.search_page(page, **filters), CONFIGS, CLIENT_PAGE_COUNT
        )
        return pages.iterate(parse_config, progress)

    async def stored(self, data_id: str, *, group: str = DEFAULT_GROUP) -> StoredConfig | None:
        """Return a configuration as it was written, with its attributes. ``get`` returns a template filled in."""
        from nacos_core.client.administration.one_config import read_stored

        return await read_stored(self._session.remote, data_id, group)

    async def schema(self, data_id: str, *, group: str = DEFAULT_GROUP) -> AttachedSchema:
        """Return the JSON Schema of a configuration, and whether the server enforces it."""
        return await self._one(data_id, group).read_schema()

    async def delivery(self, data_id: str, *, group: str = DEFAULT_GROUP) -> Delivery:
        """Return which clients have received, applied or rejected a configuration."""
        return await self._one(data_id, group).read_delivery()

    async def await_verdicts(self, keys: Iterable[Key], *, timeout_seconds: float = 60.0) -> dict[Key, Delivery]:
        """Return the deliveries once each ``is_settled``, one has ``rejections``, or the time is over.

        Args:
            keys: namespace, group and data id of each configuration.
        """
        from nacos_core.client.administration.verdicts import await_verdicts

        return await await_verdicts(self._session.remote, keys, timeout_seconds)

    def history(self, data_id: str, *, group: str = DEFAULT_GROUP, page_size: int = 100) -> Items[ListedEvent]:
        """Iterate over the events of a configuration, newest first."""
        seen = set[str]()

        async def read(position: str) -> Page[ListedEvent]:
            """New events push others to the next page. Only the oldest are removed, so no page skips one."""
            events, after = await self._one(data_id, group).read_history(position, min(page_size, _EVENTS_COUNT_MAX))
            new = [each for each in events if each.id not in seen]
            seen.update(each.id for each in new)
            return Page(new, after)

        return Items(read)

    async def event(self, data_id: str, event: AnyChange, *, group: str = DEFAULT_GROUP) -> HistoryEvent:
        """Return an event with the content before it. The event that created a configuration has its first content.

        Here and in ``diff`` and ``roll_back``, a change stands for its event.
        """
        event = await self._one(data_id, group).find_event(event)
        return await self._session.remote.configs.event(data_id, event, group=group)

    async def diff(
        self,
        data_id: str,
        old: AnyChange,
        new: AnyChange | None = None,
        *,
        group: str = DEFAULT_GROUP,
        reveal: bool = False,
    ) -> str:
        """Compare the contents of two events, or that of one with the current content.

        The result has only the changed lines, with masks for passwords. With ``reveal``, it is that of ``diff -u``, and
        the audit log records this.
        """
        return await self._one(data_id, group).compare(old, new, reveals=reveal)

    @submittable
    async def set(
        self,
        data_id: str,
        content: str,
        *,
        group: str = DEFAULT_GROUP,
        type: str | None = None,
        cas_md5: str = "",
        create_only: bool = False,
        encrypted_data_key: str = "",
        description: str | None = None,
        application: str | None = None,
        tags: str | Sequence[str] | None = None,
        schema: str | None = None,
        values: bool | None = None,
        **terms: Unpack[Terms],
    ) -> Change[str]:
        """Publish as an operator: with terms, an id and warnings. The details are the MD5.

        The other arguments are those of ``publish``. For many configurations, use ``apply``.

        Raises:
            Objected: the write looks like a mistake, and ``force`` has not confirmed that.
        """
        from nacos_core.client.administration.one_config import Publication
        from nacos_core.domain.config.rules import known_type

        wanted = Publication(
            content=content,
            type=known_type(type) if type else None,
            cas_md5=cas_md5,
            create_only=create_only,
            encrypted_data_key=encrypted_data_key,
            description=description,
            application=application,
            tags=join_tags(tags),
            schema=schema,
            values=values,
        )
        return await self._one(data_id, group, terms).publish(wanted)

    @submittable
    async def unset(self, data_id: str, *, group: str = DEFAULT_GROUP, **terms: Unpack[Terms]) -> Change[None]:
        """Remove a configuration as an operator: with terms and an id. Succeed if it does not exist."""
        return await self._one(data_id, group, terms).remove()

    @submittable
    async def roll_back(
        self, data_id: str, event: AnyChange, *, group: str = DEFAULT_GROUP, values: bool = True, **terms: Unpack[Terms]
    ) -> Change[str]:
        """Publish the content of an event. The details are its MD5.

        Args:
            values: False also restores a version from before values were extracted, with the passwords of its time.
        """
        return await self._one(data_id, group, terms).roll_back(event, values=values)

    @one_page
    async def compare(
        self, data_id: str = "", *, source: str, group: str = "", progress: Progress | None = None
    ) -> Sequence[ConfigDifference]:
        """Iterate over the configurations whose keys differ between a source and this namespace (keys.md).

        Args:
            data_id, group: patterns, as for ``list``.
            source: ``NAMESPACE`` of this cluster, ``CONTEXT:`` or ``CONTEXT:NAMESPACE``.
        """
        from nacos_core.client.administration.promotion import open_sides

        async with open_sides(source, self._session.remote) as sides:
            return await sides.compare(data_id, group, progress)

    @submittable
    async def promote(
        self,
        data_id: str,
        keys: Sequence[str] = (),
        *,
        source: str,
        group: str = DEFAULT_GROUP,
        missing: bool = False,
        dry_run: bool = False,
        confirm: Confirm[KeyPromotion] | None = None,
        **terms: Unpack[Terms],
    ) -> Change[KeyPromotion]:
        """Copy keys or sections from a source, as in ``compare``. All other bytes of the configuration stay.

        Args:
            missing: only keys that this namespace lacks; without ``keys``, all of them.

        Raises:
            ConfigRefused: a place is uncertain, or the promotion was not confirmed.
            CasMismatch: the configuration has changed meanwhile.
        """
        from nacos_core.client.administration.effects import list_earlier
        from nacos_core.client.administration.promotion import foresee_promotion, object_to_promotion, open_sides
        from nacos_core.client.administration.remote import ask

        if isinstance(keys, str) or not (keys or missing):
            raise SettingsError(t"give a list of keys, or {Parameter('missing', True)}")
        async with open_sides(source, self._session.remote) as sides:
            shown, base, result = planned = await sides.plan(data_id, group, keys, only_missing=missing)
        remote = self._session.remote
        foresee = partial(foresee_promotion, remote, data_id, group, base, result, terms)
        if not shown.keys:
            if earlier := await list_earlier(remote, remote.name_config(data_id, group), terms.get("at")):
                why = f"the target has these keys now, but {earlier[0]} changes {data_id} first"
                raise ConfigRefused(f"{why}: promote them after that, or schedule a whole content")
            return Change("", "unchanged", shown, meetings=await foresee())
        if confirm and not await ask(confirm, shown):
            raise ConfigRefused("nothing was copied")
        await remote.on(terms, has_steps=True).settle(await object_to_promotion(remote, data_id, group, planned, terms))
        if dry_run:
            return Change("", "checked", shown, meetings=await foresee())
        if await self.stored(data_id, group=group) != base:  # the condition would pass after a removal
            raise CasMismatch
        terms["message"] = terms.get("message") or ("" if terms.get("review") else f"promoted from {source}")
        values = result.is_template or None
        done = await self.set(data_id, result.content, group=group, cas_md5=base.md5 or "", values=values, **terms)
        return cast("Change[KeyPromotion]", replace(done, details=shown if done.state == "done" else None))

    async def export_archive(
        self,
        file: str | os.PathLike[str] | IO[bytes],
        *,
        data_id: str = "",
        group: str = "",
        finished: bool = False,
        progress: Progress | None = None,
    ) -> int:
        """Write the configurations, or some of them, to an archive. Return its size in bytes.

        Args:
            finished: fill in the templates, as for Nacos. The archive then has secrets, and the audit log records this.
        """
        from nacos_core.client.administration import archives

        return await archives.export(self._session.remote, file, data_id, group, progress, finished=finished)

    @submittable
    async def import_archive(
        self,
        file: str | os.PathLike[str],
        *,
        policy: Policy = "abort",
        names_encoding: str | None = None,
        progress: Progress | None = None,
        **terms: Unpack[Terms],
    ) -> Change[BulkResult]:
        """Publish the configurations of an archive, all or nothing. ``policy`` decides on those that exist.

        ``names_encoding``, such as ``gbk``, is the encoding of file names for which the archive states none.

        Raises:
            Objected: it would leave files out, or a content looks like a mistake.
            ServerRefused: if some were not published after all, its ``data`` is the ``BulkResult``.
        """
        from nacos_core.client.administration import archives

        remote = self._session.remote.on(terms, has_message=False)
        return await archives.load(remote, Path(file), policy, progress, names_encoding)

    async def export_folder(
        self, folder: str | os.PathLike[str], *, namespace: str | None = None, prune: bool = False, reveal: bool = False
    ) -> ExportedFolder:
        """Write all namespaces, or one, as files for ``apply``. ``prune`` deletes the files that the server lacks.

        Raises:
            ConfigRefused: the folder would get a password without ``reveal``, or lose work that Git does not have.
        """
        from nacos_core.client.administration.folders.export import export

        remote = self._session.remote
        return await remote.explain(export(remote, Path(folder), namespace, prunes=prune, reveals=reveal))

    async def plan(self, folder: str | os.PathLike[str], **scope: Unpack[Scope]) -> Plan:
        """Return the differences between a folder and the server, with all mistakes. Change nothing."""
        from nacos_core.client.administration.folders.apply import Run

        with collect_warnings() as collected:
            plan = await self._session.remote.explain(Run(self._session.remote, Path(folder), scope).plan())
        plan.warnings += (each.text for each in collected.warnings if each.code == OLD_DATA)
        return plan

    @submittable
    async def apply(
        self,
        folder: str | os.PathLike[str],
        *,
        confirm: Confirm[Plan] | None = None,
        one_by_one: bool = False,
        **options: Unpack[ScopeAndTerms],
    ) -> Change[ApplySummary]:
        """Make the server match a folder, all or nothing. It takes the arguments of ``plan``, and terms.

        Args:
            confirm: gets the plan before anything is written, and returns whether to apply it.
            one_by_one: give up all or nothing, for very many changes. The result then has no id.

        Raises:
            PlanRefused: the plan has errors, or was not confirmed.
            Objected: it would undo a change on the server, or looks like another mistake.
        """
        from nacos_core.client.administration.folders.apply import Run

        return await Run(self._session.remote, Path(folder), options).apply(confirm, one_by_one=one_by_one)

    def _one(self, data_id: str, group: str, terms: Terms | None = None) -> OneConfig:
        from nacos_core.client.administration.one_config import OneConfig
        from nacos_core.client.administration.remote import name_override
        from nacos_core.client.http.fallback import Fallback

        remote, plain = self._session.remote.on(name_override(terms or {}), has_steps=True), copy(self)
        plain._requests, plain._cache = Fallback(self._session, remote), Cache(None)  # an operator needs the present
        return OneConfig(remote, plain, data_id, group)
