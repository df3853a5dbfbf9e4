"""Copies configurations: compares both sides with the last run, and writes only the changes of the source."""

from collections.abc import Awaitable, Callable, Iterable, Sequence
from typing import Final, NamedTuple

import msgspec

from nacos_core.client.any_server.configs import (
    Changed,
    create_configs,
    get_config,
    list_configs,
    load_configs,
    load_grays,
    publish,
    remove_config,
)
from nacos_core.client.any_server.model import Config, DecryptedConfig, Key, Listed, is_from_template, stored_type
from nacos_core.client.any_server.server import AnyServer, run_all
from nacos_core.client.errors import AccessDenied, ServerRefused
from nacos_core.domain.config.attributes import ATTRIBUTES
from nacos_core.formats.content_types import DEFAULT_TYPE
from nacos_core.migration.forecast import find_config_refusal
from nacos_core.migration.ledger import CHANGED_HERE, DIFFERS, REMOVED_HERE, Ledger, Options, are_agreed
from nacos_core.migration.report import Report
from nacos_core.migration.resource_keys import (
    GATEWAY_GROUPS,
    INTERNAL_GROUP,
    MCP_GROUPS,
    UNKNOWN_SCOPE,
    holds_version,
    list_covering_keys,
)
from nacos_core.migration.resources import has_mcp_lifecycle, normalize_list
from nacos_core.migration.source import RunningServer, Source, hidden_attributes
from nacos_core.migration.state import Base, State

BATCH_COUNT: Final = 200
"""Configurations whose contents are in memory at a time. Their ids fit into one URL."""
_BATCHES_AT_ONCE_COUNT: Final = 3
"""One is read from the source while another is written."""
_DECRYPTED: Final = "Nacos returns it and its beta release only decrypted: copy them from the database or a dump"
_TEMPLATE: Final = (
    "it is a template: --finished copies it as clients get it, with its secrets, and --templates copies it as a "
    "template to a nacos-core that has its values"
)
_OVER_TEMPLATE: Final = "it is a template on the target, which a copy would replace: `config set --no-values` does that"
_UNCOMPARED: Final = "it is a template on the target, and stays: --finished compares it as clients get it"
_INTERNAL_NOTE: Final = f"the group {INTERNAL_GROUP} is not copied: Nacos keeps its own state there"
_UNREAD_NOTE: Final = (
    "{}: some AI resources were not read, and their files stay behind. Copy from Nacos as an administrator, or from "
    "its whole database"
)
_OWNED: Final = "Nacos 3.3 and later do not take MCP servers as configurations: make this change in Nacos"
_MAYBE_PRIVATE: Final = "it may belong to a private AI resource: the next run without --follow decides"

_NEVER_CUT: Final = ("application", "tags", "schema")
"""Attributes that programs read: a shorter one would be wrong."""


class _Plan(NamedTuple):
    new: list[Config]
    changed: list[Config]
    agreed: dict[Key, Base]
    """Configurations that are equal on both sides."""


class _Digests(NamedTuple):
    """The present versions of a configuration on both sides."""

    source: str
    target: str


class ConfigCopier:
    """Copies the configurations of one namespace after the other."""

    def __init__(
        self,
        source: Source,
        target: AnyServer,
        state: State,
        report: Report,
        options: Options,
        progress: Callable[[int], None] = lambda count: None,
        ledger: Ledger | None = None,
    ) -> None:
        self._ledger = ledger
        self._source, self._target, self._state = source, target, state
        self._report, self._options, self._progress = report, options, progress
        self._hidden = source.hidden | hidden_attributes(target)
        self.skipped: set[tuple[str, str, str]] = set()
        """The configurations that store known AI resources: a namespace, and a key as ``resource_keys`` has them."""
        self._public: set[tuple[str, str, str]] = set()
        self._unread: set[str] = set()
        """The namespaces with files of AI resources that the source does not list."""

    def skip(self, namespace: str, keys: Iterable[Key]) -> None:
        """Leave the configurations of an AI resource out of all copies."""
        self.skipped.update((namespace, *key) for key in keys)

    def allow(self, namespace: str, keys: Iterable[Key]) -> None:
        """Let the configurations of a known AI resource pass, unless they are skipped."""
        self._public.update((namespace, *key) for key in keys)

    def is_skipped(self, namespace: str, key: Key) -> bool:
        """Return whether a configuration is copied in another form, or not at all."""
        return self._is_internal(key) or self._has_resource(namespace, key)

    def is_protected(self, key: Key) -> bool:
        """Return whether the target is a Nacos that needs a configuration, even if an earlier version has copied it."""
        return not self._target.is_own and self._is_internal(key)

    async def is_owned(self, namespace: str, key: Key) -> bool:
        """Return whether the target has rows about a configuration. A write would miss them, a removal break them."""
        return key[0] in MCP_GROUPS and await has_mcp_lifecycle(self._target, namespace)

    async def _may_be_private(self, namespace: str, key: Key) -> bool:
        """Return whether a configuration has a scope that this run has not read. ``--follow`` reads none."""
        if key[0] not in GATEWAY_GROUPS or self._options.unknown_scope == "public":
            return False
        if any((namespace, *each) in self._public for each in list_covering_keys(key)):
            return False
        if namespace in self._unread or not isinstance(self._source, RunningServer):
            return namespace in self._unread
        if self._options.is_following:
            return await has_mcp_lifecycle(self._source.server, namespace)
        return self._source.server_ids.get(namespace) is not None

    def _note_unread(self, namespace: str, keys: Iterable[Key]) -> None:
        is_unread = any(holds_version(key) and not self._has_resource(namespace, key) for key in keys)
        if is_unread and self._source.kind != "nacos-core":
            self._unread.add(namespace)
            self._report.note(_UNREAD_NOTE.format(namespace))

    def _is_internal(self, key: Key) -> bool:
        """Return whether Nacos itself writes a configuration. Its name decides, since lists can omit resources."""
        has_nacos = not (self._source.kind == "nacos-core" and self._target.is_own)
        return has_nacos and (key[0] == INTERNAL_GROUP or holds_version(key))

    def _has_resource(self, namespace: str, key: Key) -> bool:
        return any((namespace, *each) in self.skipped for each in list_covering_keys(key))

    async def list_target(self, namespace: str) -> dict[Key, Listed]:
        """Return all configurations that the target has in a namespace, without contents."""
        found: dict[Key, Listed] = {}
        async for page in list_configs(self._target, namespace):
            found |= page
        return found

    async def copy(self, namespace: str) -> None:
        """Copy the configurations of a namespace."""
        there = await self.list_target(namespace)
        pages = [page async for page in self._source.list_configs(namespace)]
        self._note_unread(namespace, (key for page in pages for key in page))  # it concerns earlier pages too
        for page in pages:
            await self.copy_listed(namespace, page, there)

    async def copy_listed(self, namespace: str, listed: dict[Key, Listed], there: dict[Key, Listed]) -> None:
        """Copy listed configurations of the source. ``there``: those of the target."""
        keys = [key for key in listed if not self.is_skipped(namespace, key)]
        self._progress(len(listed) - len(keys))
        states = {key for key in listed if key[0] == INTERNAL_GROUP and self._is_internal(key)}
        if states:
            self._report.note(_INTERNAL_NOTE)
        if self._options.is_following:
            self._note_unread(namespace, listed)
        if self._ledger is not None:  # an emptied Nacos has its own state too
            self._ledger.seen["configurations", namespace].update(listed.keys() - states)

        async def copy(at: int) -> None:
            batch = {key: listed[key] for key in keys[at : at + BATCH_COUNT]}
            count = len(batch)
            await self._copy_batch(namespace, batch, there)
            self._progress(count)

        await run_all(copy, range(0, len(keys), BATCH_COUNT), _BATCHES_AT_ONCE_COUNT)

    async def rewrite(self, namespace: str, keys: Iterable[Key], change: Callable[[], Awaitable[object]]) -> None:
        """Make a change in which the target rewrites copied configurations. Later runs do not take it for an edit."""

        async def read_digests(keys: Iterable[Key]) -> dict[Key, str]:
            found = [await get_config(self._target, namespace, key) for key in keys]
            return {each.key: self.digest(each) for each in found if each is not None}

        known = self._state.get(namespace, keys)
        same = [key for key, digest in (await read_digests(known)).items() if digest == known[key].target_digest]
        await change()
        after = await read_digests(same)
        self._state.set(
            namespace, {key: Base.of_equal(known[key].source_digest, after[key], known[key]) for key in after}
        )

    async def _copy_batch(self, namespace: str, batch: dict[Key, Listed], there: dict[Key, Listed]) -> None:
        for key, listed in list(batch.items()):
            if doubt := listed.doubt or there.get(key, listed).doubt:
                del batch[key]
                self._refuse(namespace, key, doubt)
        known = self._state.get(namespace, batch)
        equal = [key for key, listed in batch.items() if self._is_unchanged(known.get(key), listed, there.get(key))]
        for key in equal:
            del batch[key]
            self._report.add("configurations", "equal", _name(namespace, key))
        if not batch:
            return
        plan = await self._compare(namespace, batch, there, known)
        if self._options.is_dry_run:
            for kind, configs in (("new", plan.new), ("changed", plan.changed)):
                for each in configs:
                    self._forecast(namespace, kind, each)
            return
        agreed = plan.agreed | await self._write(namespace, plan, batch, there, known)
        self._state.set(namespace, agreed)

    def _forecast(self, namespace: str, kind: str, config: Config) -> None:
        reason = (
            find_config_refusal(namespace, self._fit(namespace, config), self._report) if self._target.is_own else ""
        )
        self._report.add("configurations", "refused" if reason else kind, _name(namespace, config.key), reason)

    def _is_unchanged(self, base: Base | None, listed: Listed, there: Listed | None) -> bool:
        """Return whether neither side has changed since the last run, as far as lists show it."""
        if base is None or there is None or base.is_doubted:
            return False
        stamps = self._stamp(listed), self._stamp(there)
        return all(stamps) and stamps == (base.source_stamp, base.target_stamp)

    def _stamp(self, listed: Listed | None) -> str:
        if listed is None:
            return ""
        return listed.stamp or (listed.md5 if self._options.is_following else "")

    async def _compare(
        self, namespace: str, batch: dict[Key, Listed], there: dict[Key, Listed], known: dict[Key, Base]
    ) -> _Plan:
        plan = _Plan([], [], {})
        common = {key: there[key] for key in batch if key in there}
        current = {each.key: each for each in await load_configs(self._target, namespace, common)} if common else {}
        for config in await self._source.load_configs(namespace, batch):
            if isinstance(config, DecryptedConfig):
                self._refuse(namespace, config.key, _DECRYPTED)
                continue
            base, present = known.get(config.key), current.get(config.key)
            if present is None:
                plan.new.extend(await self._plan_creation(namespace, config, base))
                continue
            digests = _Digests(self.digest(config), self.digest(present))
            if are_agreed(digests.source, digests.target, base) or (base is None and self._are_alike(config, present)):
                stamps = self._stamp(batch[config.key]), self._stamp(there.get(config.key))
                plan.agreed[config.key] = Base.of_equal(digests.source, digests.target, base, *stamps)
                self._note_equal(namespace, config.key, base)
            else:
                plan.changed.extend(await self._plan_change(namespace, config, present, base, digests))
        return plan

    def _are_alike(self, config: Config, present: Config) -> bool:
        return self.digest(normalize_list(config)) == self.digest(normalize_list(present))

    async def _plan_creation(self, namespace: str, config: Config, base: Base | None) -> list[Config]:
        """Return a configuration that the target lacks; nothing if it was removed there."""
        is_removed = base is not None and (self._ledger is None or await self._ledger.was_removed(base))
        if not is_removed or self._options.overwrites:
            return await self._admit(namespace, config, None)
        if not self._options.is_following:
            self._refuse(namespace, config.key, REMOVED_HERE)
        return []

    def _note_equal(self, namespace: str, key: Key, base: Base | None) -> None:
        if base is None and self._ledger is not None:
            self._ledger.notice_equal("configurations", namespace)
        self._report.add("configurations", "equal", _name(namespace, key))

    async def _plan_change(
        self, namespace: str, config: Config, present: Config, base: Base | None, digests: _Digests
    ) -> list[Config]:
        """Return the version that replaces another one on the target; nothing if that one was changed there."""
        is_target_unchanged = base is not None and digests.target == base.target_digest
        if is_target_unchanged or self._options.overwrites:
            # An attribute that the source does not tell stays as the target has it.
            kept = {name: getattr(present, name) for name in self._source.hidden if getattr(present, name)}
            return await self._admit(namespace, msgspec.structs.replace(config, **kept), present)
        is_source_unchanged = base is not None and digests.source == base.source_digest
        if not (self._options.is_following and is_source_unchanged):
            self._refuse(namespace, config.key, _explain_difference(config, present, base))
        return []

    async def _admit(self, namespace: str, config: Config, present: Config | None) -> list[Config]:
        """Return the configuration; nothing if its copy would have another meaning, or no effect."""
        if config.values and not self._options.copies_templates:
            self._refuse(namespace, config.key, _TEMPLATE)
        elif present is not None and is_from_template(present) and not config.values:
            self._refuse(namespace, config.key, _OVER_TEMPLATE)
        elif await self.is_owned(namespace, config.key):
            self._refuse(namespace, config.key, _OWNED)
        elif await self._may_be_private(namespace, config.key):
            self._refuse(namespace, config.key, _MAYBE_PRIVATE if self._options.is_following else UNKNOWN_SCOPE)
        else:
            return [config]
        return []

    def digest(self, config: Config) -> str:
        """Return a digest of the content and the attributes that both sides tell."""
        return msgspec.structs.replace(config, **dict.fromkeys(self._hidden, "")).digest()

    def _refuse(self, namespace: str, key: Key, reason: str) -> None:
        self._report.add("configurations", "refused", _name(namespace, key), reason)

    async def _write(
        self, namespace: str, plan: _Plan, batch: dict[Key, Listed], there: dict[Key, Listed], known: dict[Key, Base]
    ) -> dict[Key, Base]:
        written: dict[Key, Base] = {}
        new = [self._fit(namespace, each) for each in plan.new]
        if self._options.history_count:
            await run_all(lambda config: self._write_history(namespace, config), plan.new)
            refused = await self._replace(namespace, new, {})
        else:
            refused = await create_configs(self._target, namespace, new)
        changed = [self._fit(namespace, each) for each in plan.changed]
        refused |= await self._replace(namespace, changed, {} if self._options.overwrites else there)
        for kind, originals, fitted in (("new", plan.new, new), ("changed", plan.changed, changed)):
            for original, config in zip(originals, fitted, strict=True):
                if reason := refused.get(config.key):
                    self._refuse(namespace, config.key, reason)
                    continue
                self._report.add("configurations", kind, _name(namespace, config.key))
                replaced, stamp = known.get(config.key) if kind == "changed" else None, self._stamp(batch[config.key])
                written[config.key] = Base.of_copy(self.digest(original), self.digest(config), replaced, stamp)
        return written

    async def _replace(self, namespace: str, configs: Sequence[Config], there: dict[Key, Listed]) -> dict[Key, str]:
        """Publish configurations, if ``there`` names them only over this version. Return the reasons of refusals."""
        refused: dict[Key, str] = {}

        async def replace(config: Config) -> None:
            expected = there.get(config.key)
            try:
                await publish(self._target, namespace, config, expected=expected and expected.md5)
            except AccessDenied:
                raise
            except (ServerRefused, Changed) as error:
                refused[config.key] = str(error)

        await run_all(replace, configs)
        return refused

    async def _write_history(self, namespace: str, config: Config) -> None:
        """Publish earlier versions of a new configuration one after the other."""
        if is_from_template(config):  # those from before its references have the secrets
            self._report.note("the history of templates stays on the source")
            return
        for event in await self._source.load_history(namespace, config.key, self._options.history_count):
            earlier = msgspec.structs.replace(config, content=event.content, values="")
            await self._replace(namespace, [self._fit(namespace, earlier)], {})

    def _fit(self, namespace: str, config: Config) -> Config:
        """Return the configuration with texts that the target accepts: databases allow longer ones than servers."""
        cut = {}
        if (type := stored_type(config.type)) != config.type:
            cut["type"] = type
            if type == DEFAULT_TYPE and config.type.lower() not in ("", "txt", DEFAULT_TYPE):
                self._report.note(f"the type {config.type} becomes {DEFAULT_TYPE}, because servers do not know it")
        for field in (each for each in ATTRIBUTES if each not in _NEVER_CUT):
            text, characters_max = getattr(config, field), ATTRIBUTES[field].characters_max
            if len(text) > characters_max:
                cut[field] = text[:characters_max]
                name = _name(namespace, config.key)
                self._report.note(f"{name}: its {field} is cut to {characters_max} characters, which servers accept")
        return msgspec.structs.replace(config, **cut) if cut else config

    async def remove_missing(self, namespace: str, keys: Iterable[Key], there: dict[Key, Listed]) -> list[Key]:
        """Remove configurations from the target that no longer exist on the source. Return the removed ones.

        Only unchanged copies are removed. The report names the others.
        """
        removed = []
        for key, base in self._state.get(namespace, keys).items():
            if (current := there.get(key)) is None or self.is_protected(key):
                self._state.forget(namespace, key)
                continue
            # A list that changes while its pages are read can lack an existing configuration.
            if await self._source.has_config(namespace, key):
                continue
            found = await load_configs(self._target, namespace, {key: current})
            if not found or base.is_doubted:  # the run before has named it
                continue
            if reason := await self._find_obstacle(namespace, found[0], base):
                self._refuse(namespace, key, f"the other server no longer has it, but {reason}: it stays")
            else:
                await remove_config(self._target, namespace, key)
                self._state.forget(namespace, key)
                removed.append(key)
        return removed

    async def _find_obstacle(self, namespace: str, config: Config, base: Base) -> str:
        if not base.copy:
            return "no run is known to have copied it"
        if self.digest(config) != base.target_digest:
            return "it was changed here"
        if await self.is_owned(namespace, config.key):
            return "Nacos needs it for an MCP server"
        if not self._target.is_own:  # Nacos keeps the gray releases of a removed configuration
            return ""
        for gray in await load_grays(self._target, namespace, [config.key]):
            known = self._state.find(gray.item(namespace))
            if known is None or known.target_digest != gray.digest():
                return f"its gray release {gray.name} was published here"
        return ""


def _explain_difference(config: Config, present: Config, base: Base | None) -> str:
    if is_from_template(present) and not config.values:  # --overwrite would not help
        return _UNCOMPARED if present.values else _OVER_TEMPLATE
    return CHANGED_HERE if base else DIFFERS


def _name(namespace: str, key: Key) -> str:
    return f"{namespace}/{key[0]}/{key[1]}"
