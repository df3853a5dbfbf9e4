"""Removes from the target what earlier runs copied and the source no longer has, or names it.

Only a running source that was read completely proves a removal. Only an unchanged copy is removed.
"""

from collections import Counter
from collections.abc import Callable, Collection
from typing import Final

from nacos_core.client.any_server.model import ACCOUNT_KINDS, ALL_KINDS, REGISTRY_KINDS, UNTOLD, Item
from nacos_core.client.any_server.server import AnyServer
from nacos_core.client.errors import ServerRefused
from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.domain.accounts import ADMINISTRATOR
from nacos_core.features.accounts.rules import ADMINISTRATOR_ROLE
from nacos_core.migration.copying import ConfigCopier
from nacos_core.migration.inventory import Held, Inspector, list_held
from nacos_core.migration.ledger import Ledger
from nacos_core.migration.resources import KIND as RESOURCES
from nacos_core.migration.resources import VERSIONS
from nacos_core.migration.source import RunningServer, Source
from nacos_core.migration.state import MARKED, UNKNOWN, Base

LOSS_COUNT_MIN: Final = 10
"""If this many objects of a kind disappear at once, and they are the most, the source has probably lost data."""
_WHOLE_LOSS_COUNT_MIN: Final = 3
"""The same if they are all."""
_EVERYWHERE: Final = {
    ("users", ADMINISTRATOR),
    ("roles", ADMINISTRATOR_ROLE, ADMINISTRATOR),
    ("namespaces", DEFAULT_NAMESPACE),
}
_SHOWN_COUNT: Final = 5
_BY_HAND: Final = "remove it on the target, or keep it with --missing keep"
_BY_OPTION: Final = "decide with --missing remove or --missing keep"
_OWNED: Final = (
    "Nacos needs it for an MCP server that is removed or private on the source"
    " (remove that server in Nacos, or keep it with --missing keep)"
)
_EMPTIED: Final = "it has lost so much that it may be another server or an emptied one"


class Remover:
    """The last part of a run."""

    def __init__(
        self, source: Source, target: AnyServer, ledger: Ledger, copier: ConfigCopier, login: str = ""
    ) -> None:
        self._source, self._target, self._ledger, self._login = source, target, ledger, login
        self._state, self._report, self._options = ledger.state, ledger.report, ledger.options
        self._copier = copier
        self._inspector = Inspector(target, ledger.state, copier.digest)
        self._removed: set[Item] = set()
        """A dry run and the lists of Nacos still show them."""
        self.gap = ""
        """Why the source was not read completely. Nothing is removed then."""

    async def run(self, kinds: Collection[str], copied: Collection[str], wanted: Collection[str]) -> None:
        """Handle the objects that the source lacks.

        Args:
            kinds, copied: the kinds and the namespaces that this run has compared.
            wanted: the namespaces that the run is limited to; empty: all.
        """

        def is_wanted(item: Item) -> bool:
            namespace = item.key[0] if item.kind == "namespaces" else item.namespace
            return item.kind in kinds and (not wanted or not namespace or namespace in wanted)

        known = [Item(*place, key) for place, keys in self._ledger.known.items() for key in sorted(keys)]
        known = [each for each in known if is_wanted(each) and self._is_told(each)]
        missing = await self._confirm([each for each in known if not self._is_seen(each)])
        emptied = _find_emptied(Counter(each.kind for each in known), Counter(each.kind for each in missing))
        missing += await self._survey([each for each in ALL_KINDS if each in kinds], copied, is_wanted)
        for item in sorted(missing, key=lambda each: ALL_KINDS.index(each.kind)):
            try:
                await self._settle(item, is_emptied=item.kind in emptied)
            except ServerRefused as error:
                self._refuse(item, f"the source no longer has it, and the target answers: {error} ({_BY_HAND})")

    def _is_seen(self, item: Item) -> bool:
        return item.key in self._ledger.seen[item.kind, item.namespace]

    def _is_told(self, item: Item) -> bool:
        if item.kind == "gray releases" and isinstance(self._source, RunningServer):
            return self._source.server.tells_gray(item.key[2])
        return True

    async def _confirm(self, items: list[Item]) -> list[Item]:
        """Ask the source again, also about namespaces that it does not list. Return the objects that it lacks."""
        places: dict[tuple[str, str], list[Item]] = {}
        for each in items:
            places.setdefault((each.kind, each.namespace), []).append(each)
        missing = []
        for (kind, namespace), asked in places.items():
            try:
                held = await list_held(self._source, kind, namespace, [each.key for each in asked])
            except ServerRefused as error:
                self.gap, held = self.gap or f"it does not list its {kind}: {error}", set()
            missing += [each for each in asked if each.key not in held]
        return missing

    async def _survey(self, kinds: list[str], copied: Collection[str], is_wanted: Callable[[Item], bool]) -> list[Item]:
        """Return what only the target has, if a run that the state does not know may have copied it."""
        if self._source.is_partial or self.gap:
            return []
        if not self._has_seen_data() and not self._ledger.known:
            self._state.admit_unknown_run()  # an empty source may have taken the place of another one
        is_suspect, found = self._state.has_unknown_run(), list[Item]()
        if is_suspect or self._target.is_own:
            found = await self._list_unsurveyed(kinds, copied)
            found = await self._confirm(list(filter(is_wanted, found)))
        if is_suspect:
            for each in found:
                self._state.put(each, UNKNOWN)
        elif found:
            self._report.note(f"no earlier run is known, so what only the target has stays: {_join(found)}")
        for kind in kinds:
            self._state.set_surveyed(kind, _namespaces_of(kind, copied))
        return found if is_suspect else []

    def _has_seen_data(self) -> bool:
        return any(keys for (kind, _), keys in self._ledger.seen.items() if kind != "namespaces")

    async def _list_unsurveyed(self, kinds: list[str], copied: Collection[str]) -> list[Item]:
        """Return the objects that only the target has, in the places that no earlier run has surveyed."""
        found: list[Item] = []
        for kind in kinds:
            for namespace in _namespaces_of(kind, copied):
                if not self._state.is_surveyed(kind, namespace):
                    found += await self._list_unknown(kind, namespace)
        return found

    async def _list_unknown(self, kind: str, namespace: str) -> list[Item]:
        try:
            keys = await list_held(RunningServer(self._target), kind, namespace)
        except ServerRefused as error:
            self._report.note(f"the target does not list its {kind}, so its own ones are not compared: {error}")
            return []
        items = (Item(kind, namespace, key) for key in sorted(keys))
        return [each for each in items if not (self._is_seen(each) or self._is_implied(each) or self._state.find(each))]

    def _is_implied(self, item: Item) -> bool:
        """Return whether the target has an object by itself, or as another form of a copied one."""
        if item.kind == "configurations":
            return self._copier.is_skipped(item.namespace, item.pair)
        if item.kind in (RESOURCES, VERSIONS):  # Nacos has MCP servers as configurations
            return item.key[0] == "mcp" and self._source.kind != "nacos-core"
        return (item.kind, *item.key) in _EVERYWHERE or not self._is_told(item)

    async def _settle(self, item: Item, *, is_emptied: bool) -> None:
        """Remove, name or forget an object that the source lacks."""
        if (base := self._state.find(item)) is None:
            return
        if item.kind == "configurations" and self._copier.is_protected(item.pair):
            self._state.drop(item)
            return
        if self._options.missing == "keep":
            self._state.drop(item)
            self._report.note(f"kept, although the source lacks it: {item.name} ({item.kind})")
            return
        is_with_resource = item.kind == VERSIONS and not self._is_seen(Item(RESOURCES, item.namespace, item.pair))
        held = None if base.source_stamp == MARKED or is_with_resource else await self._inspector.inspect(item)
        if held is None:
            self._removed.add(item)
            self._state.drop(item)
            return
        dependents = [each for each in held.dependents if each not in self._removed]
        if item.kind == "services" and dependents:
            self._keep_service(item, dependents)
        elif item.kind == "configurations" and await self._copier.is_owned(item.namespace, item.pair):
            self._refuse(item, _OWNED)
        else:
            await self._remove_if_certain(item, base, held, dependents, is_emptied=is_emptied)

    def _keep_service(self, item: Item, instances: list[Item]) -> None:
        # Nacos drops a service when its last instance has moved. Persistent instances are named on their own.
        if not any(self._state.find(each) for each in instances):
            self._state.drop(item)
            self._report.note(f"the source no longer has the service {item.name}: it stays for its instances")

    async def _remove_if_certain(
        self, item: Item, base: Base, held: Held, dependents: list[Item], *, is_emptied: bool
    ) -> None:
        obstacle = self._find_obstacle(item, base, held, dependents)
        doubt = self._find_doubt(base, is_emptied=is_emptied)
        if self.gap:
            self._refuse(item, f"the source did not show it, but was not read completely: {self.gap}")
        elif obstacle:
            self._refuse(item, f"the source does not have it, but {obstacle} ({_BY_HAND})")
        elif doubt and self._options.missing != "remove":
            self._state.put(item, base._replace(is_doubted=True))
            self._refuse(item, f"the source no longer has it, but {doubt} ({_BY_OPTION})")
        else:
            if not self._options.is_dry_run:
                await held.remove()
            self._removed.add(item)
            self._state.drop(item)
            self._report.add(_reported(item.kind), "removed", item.name)

    def _find_obstacle(self, item: Item, base: Base, held: Held, dependents: list[Item]) -> str:
        """Return why no option removes an object."""
        if base[:2] == UNKNOWN[:2]:
            return "the state file does not say whether an earlier run copied it"
        if base.target_digest != held.digest and UNTOLD not in (base.target_digest, held.digest):
            return "it was changed on the target since the last run"
        if dependents:
            return f"the target still has {_join(dependents)}"
        if item.kind in ("users", "roles") and item.key[-1] == self._login:
            return "this command is logged in with it"
        return ""

    def _find_doubt(self, base: Base, *, is_emptied: bool) -> str:
        """Return why an object is only removed on request."""
        if not isinstance(self._source, RunningServer) or self._source.server.is_rnacos:
            return f"{self._source.kind} does not prove a removal"
        if not base.copy:
            return "no run between these two servers is known to have copied it"
        if is_emptied:
            return _EMPTIED
        return "an earlier run had doubts about the source" if base.is_doubted else ""

    def _refuse(self, item: Item, reason: str) -> None:
        self._report.add(_reported(item.kind), "refused", item.name, reason)


def _namespaces_of(kind: str, copied: Collection[str]) -> Collection[str]:
    """Return the namespaces that can have objects of a kind. Accounts and namespaces belong to none."""
    return [""] if kind in (*ACCOUNT_KINDS, "namespaces") else copied


def _find_emptied(known: Counter[str], missing: Counter[str]) -> set[str]:
    """Return the kinds whose missing objects look like a loss, and not like removals."""
    # Nacos stores services outside its database, so it can lose either part alone.
    stored = [kind for kind in ALL_KINDS if kind not in REGISTRY_KINDS]
    if all(missing[kind] == known[kind] for kind in ALL_KINDS):
        return set(ALL_KINDS)
    lost = {
        kind
        for kind in ("configurations", RESOURCES, "users", "instances")
        if (missing[kind] >= LOSS_COUNT_MIN and missing[kind] * 2 > known[kind])
        or missing[kind] == known[kind] >= _WHOLE_LOSS_COUNT_MIN
    }
    is_database_lost = not lost.isdisjoint(stored) or all(missing[kind] == known[kind] for kind in stored)
    return {*(stored if is_database_lost else ()), *(REGISTRY_KINDS if "instances" in lost else ())}


def _reported(kind: str) -> str:
    return RESOURCES if kind == VERSIONS else kind


def _join(items: list[Item]) -> str:
    names = ", ".join(f"{each.name} ({each.kind})" for each in items[:_SHOWN_COUNT])
    return names + (f" and {len(items) - _SHOWN_COUNT} more" if items[_SHOWN_COUNT:] else "")
