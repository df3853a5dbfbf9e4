"""Compares two namespaces by key, also of two clusters, and plans the copy of chosen keys."""

from collections.abc import AsyncIterator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from functools import partial
from typing import Any, NamedTuple

from nacos_core.client import contexts
from nacos_core.client.administration import forecasts
from nacos_core.client.administration.contents import Name, read_pages
from nacos_core.client.administration.namespaces import explain_missing
from nacos_core.client.administration.notes import warn
from nacos_core.client.administration.one_config import compare_masks, find_hidden_lines, read_masked, read_stored
from nacos_core.client.administration.remote import Remote, encode
from nacos_core.client.administration.terms import Progress, Terms
from nacos_core.client.any_server.server import run_all
from nacos_core.client.errors import NotFound, ServerRefused
from nacos_core.client.http.dialects import V3
from nacos_core.client.signing_in import open_admin
from nacos_core.client.threads import run_sync
from nacos_core.common.meetings import Meeting, list_conflicts
from nacos_core.common.names import namespace_of
from nacos_core.common.objections import Objection
from nacos_core.common.wording import action
from nacos_core.errors import CasMismatch, SettingsError
from nacos_core.formats.comparison.pairs import Pair
from nacos_core.formats.content_types import DEFAULT_TYPE
from nacos_core.formats.keys.content import OPENING
from nacos_core.formats.keys.outline import Uncertain
from nacos_core.formats.keys.reading import StoredContent
from nacos_core.formats.masking.hiding import MASK, hidden_difference
from nacos_core.results.config import StoredConfig
from nacos_core.results.meetings import Forecast
from nacos_core.results.promotion import ConfigDifference, KeyPromotion


class Planned(NamedTuple):
    """A promotion before it is published."""

    shown: KeyPromotion
    base: StoredConfig
    result: StoredContent


async def foresee_promotion(
    target: Remote, data_id: str, group: str, base: StoredConfig, result: StoredContent, terms: Terms
) -> tuple[Meeting, ...]:
    """Warn of the open changes that a promotion meets, and return them. Raise the refusal that its write would get."""
    is_computed = result.content != base.content  # otherwise nothing would be written, so nothing is refused
    forecast = await _try_out(target, data_id, group, base, result, terms, keepBase=is_computed, check=is_computed)
    meetings = forecast.meetings if forecast else []
    if forecast and not is_computed and not forecast.is_unchanged:  # these meetings are those of a write
        if await read_stored(target, data_id, group) != base:
            raise CasMismatch
        return ()
    warn(*list_conflicts(meetings))
    return tuple(meetings)


async def object_to_promotion(
    target: Remote, data_id: str, group: str, planned: Planned, terms: Terms
) -> list[Objection]:
    """Object to a promotion that gives the target a password of the source. One refusal also has those of the node."""
    shown, base, result = planned
    if not (keys := ", ".join(each.key for each in shown.keys if MASK in (each.source or ""))):
        return []
    text = f"the target would get a secret of the source with {keys}"
    remedy = t"set its own with {action('config key set')}"
    forecast = await _try_out(target, data_id, group, base, result, terms, keepBase=True)
    return [Objection.of("plain-secret", text, remedy), *(forecast.objections if forecast else ())]


async def _try_out(
    target: Remote, data_id: str, group: str, base: StoredConfig, result: StoredContent, terms: Terms, **flags: bool
) -> Forecast | None:
    version = {"content": result.content, "type": base.type or "", "revision": ""}
    item = {**target.name_config(data_id, group), **version, "attributes": encode(values=result.is_template or None)}
    flags["inSteps"] = terms.get("steps") is not None
    return await forecasts.foresee(target.admin, {"publish": [item]}, terms.get("at"), **flags)


@asynccontextmanager
async def open_sides(place: str, target: Remote) -> AsyncIterator[Sides]:
    """Open the source at ``NAMESPACE``, ``CONTEXT:`` or ``CONTEXT:NAMESPACE``."""
    name, _, namespace = place.rpartition(":")
    async with AsyncExitStack() as stack:
        admin = target.admin
        if name:
            context = contexts.load(name)
            admin = await stack.enter_async_context(open_admin(context, admin.timeout_seconds))
            namespace = namespace or context.namespace or ""
        namespace = namespace_of(namespace)
        if (admin.servers, namespace) == (target.admin.servers, target.namespace):
            raise SettingsError(f"source and target are both the namespace {namespace} of one server")
        yield Sides(Remote(admin.in_dialect(V3), namespace), target)


class Sides:
    """A source and a target."""

    def __init__(self, source: Remote, target: Remote) -> None:
        self._source, self._target = source, target

    async def compare(self, pattern: str, group: str, progress: Progress | None) -> list[ConfigDifference]:
        """Return the configurations that differ in more than comments and layout."""
        sides = self._source, self._target
        new, old = await run_all(lambda side: _list(side, pattern, group), sides)
        if not (names := sorted(new | old)):
            raise NotFound("neither side has such a configuration, as far as this user may read")
        found = {name: ConfigDifference(*name, "missing" if name in new else "extra") for name in new.keys() ^ old}
        if equal := {name for name, md5 in new.items() if md5 and md5 == old.get(name)}:
            equal -= set.symmetric_difference(*await run_all(_list_templates, sides))  # the same text means another
        unequal = [name for name in names if name not in found and name not in equal]
        done_count = len(names) - len(unequal)

        async def add(name: Name) -> None:
            nonlocal done_count
            if (difference := await self._compare_keys(*name)).keys or difference.obstacle:
                found[name] = difference
            done_count += 1
            if progress:
                progress(done_count, len(names))

        if progress and done_count:
            progress(done_count, len(names))
        await run_all(add, unequal)
        return [found[name] for name in names if name in found]

    async def _compare_keys(self, group: str, data_id: str) -> ConfigDifference:
        found = ConfigDifference(group, data_id, "different")
        try:
            new, new_lines = await _read_with_hidden_lines(self._source, data_id, group)
            old, old_lines = await _read_with_hidden_lines(self._target, data_id, group)
            if (new.content, new.values) != (old.content, old.values):
                found.keys = (await _pair(data_id, new, old, new_lines | old_lines)).compare()
        except (Uncertain, ServerRefused) as error:
            found.obstacle = str(error)
        return found

    async def plan(self, data_id: str, group: str, names: Sequence[str], *, only_missing: bool) -> Planned:
        """Return the target with the chosen keys."""
        new, old = await _read(self._source, data_id, group), await _read(self._target, data_id, group)
        known = await find_hidden_lines(self._source, data_id, group, new)
        known |= await find_hidden_lines(self._target, data_id, group, old)
        pair = await _pair(data_id, new, old, known)
        keys = pair.choose(names, only_missing=only_missing)
        result = await run_sync(pair.copy, keys)
        shown = KeyPromotion([pair.describe(each) for each in keys], "")
        if not known:  # otherwise this client would not find all secrets
            compare = partial(hidden_difference, old.content, result.content, pair.format, data_id)
            shown.difference = await run_sync(compare, data_id, f"{data_id}, promoted")
        if result.is_template and not old.values:
            warn(f"{data_id} becomes a template, which the values of {self._target.namespace} fill in")
        return Planned(shown, old, result)


async def _pair(data_id: str, new: StoredConfig, old: StoredConfig, known: set[str]) -> Pair:
    source, target = (StoredContent(each.content, each.type or DEFAULT_TYPE, each.values) for each in (new, old))
    return await run_sync(Pair, data_id, source, target, known)


async def _list(remote: Remote, pattern: str, group: str) -> dict[Name, str]:
    """Return the MD5 of each configuration; an empty one if the server does not list it."""
    found = {(it.group, it.data_id): it.md5 async for it, _ in remote.configs.search(data_id=pattern, group=group)}
    if not found:
        await _require_namespace(remote)
    return found


async def _list_templates(remote: Remote) -> set[Name]:
    found = set[Name]()
    with suppress(NotFound):  # Nacos has none
        async for configs, _ in read_pages(remote.admin, remote.namespace, content=OPENING):
            found |= {name for name, each in configs.items() if _read_version(each["version"]).values}
    return found


async def _read_with_hidden_lines(remote: Remote, data_id: str, group: str) -> tuple[StoredConfig, set[str]]:
    """One request answers both for a content without secrets."""
    masked = await read_masked(remote, data_id, group)
    if masked and not masked["isHidden"]:
        return _read_version(masked), set()
    stored = await _read(remote, data_id, group)
    return stored, await compare_masks(data_id, stored, masked)


def _read_version(version: dict[str, Any]) -> StoredConfig:
    return StoredConfig(version["content"], version["type"], values=bool(version["attributes"]["values"]))


async def _read(remote: Remote, data_id: str, group: str) -> StoredConfig:
    if (found := await read_stored(remote, data_id, group)) is None:
        await _require_namespace(remote)
        raise NotFound(f"{remote.namespace} at {remote.admin.servers[0]} has no {data_id} of group {group}")
    return found


async def _require_namespace(remote: Remote) -> None:
    if missing := await explain_missing(remote, remote.namespace):
        raise NotFound(f"{missing} (a context needs a colon, as in {remote.namespace}:)")
