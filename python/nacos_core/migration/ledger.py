"""Decides about each object by three versions: that of the source, that of the target, and the last common one."""

from collections import defaultdict
from collections.abc import Awaitable, Callable
from typing import Final, NamedTuple

import anyio

from nacos_core.client.any_server.model import Item
from nacos_core.client.any_server.server import AnyServer
from nacos_core.client.errors import AccessDenied, ServerRefused
from nacos_core.migration.inventory import list_held
from nacos_core.migration.report import Report
from nacos_core.migration.source import RunningServer
from nacos_core.migration.state import MARKED, UNKNOWN, Base, State

type LedgerWrite = Callable[[], Awaitable[object]]

CHANGED_HERE: Final = "it was changed on the target since the last run (--overwrite replaces it)"
REMOVED_HERE: Final = "it was removed on the target since the last run (--overwrite creates it again)"
DIFFERS: Final = "the target has another version, and no earlier run is known (--overwrite replaces it)"
_MAYBE_REMOVED: Final = "the state file does not say whether the target has removed it (--overwrite creates it)"
_MADE_ANYWHERE: Final = ("namespaces", "services")
"""Operators and applications create these on any server, so they say nothing about earlier runs."""


class Options(NamedTuple):
    """How a migration treats the target."""

    is_dry_run: bool = False
    overwrites: bool = False
    history_count: int = 0
    is_following: bool = False
    """Compare MD5s if a server does not list the time of changes, and copy the removals of the source."""
    missing: str = ""
    """For objects that the source no longer has: "keep" removes none, and "remove" also those in doubt."""
    copies_templates: bool = False
    """Copy templates as they are. Both servers have named values."""
    unknown_scope: str = ""
    """For AI resources whose scope the source does not tell: "public" or "private". Empty: they are refused."""


def are_agreed(source_digest: str, target_digest: str, base: Base | None) -> bool:
    """Return whether both sides are equal, or both as the last run left them: a copy can differ from its original."""
    if source_digest == target_digest:
        return True
    return base is not None and (source_digest, target_digest) == (base.source_digest, base.target_digest)


class Ledger:
    """The decisions of one run."""

    def __init__(self, target: AnyServer, state: State, report: Report, options: Options) -> None:
        self.state, self.report, self.options = state, report, options
        self._target = target
        state.begin()
        self.known = state.items()
        """The objects that both sides had before this run, by kind and namespace."""
        self.seen: defaultdict[tuple[str, str], set[tuple[str, ...]]] = defaultdict(set)
        """The objects that the source has shown in this run."""
        self._known_namespaces = {namespace for _, namespace in self.known}
        self._created_namespaces: set[str] = set()
        self._is_target_new: bool | None = None
        self._lock = anyio.Lock()

    def see(self, item: Item) -> Base | None:
        """Note that the source has an object, and return its last common version."""
        self.seen[item.kind, item.namespace].add(item.key)
        return self.state.find(item)

    def notice_equal(self, kind: str, namespace: str) -> None:
        """Note equal objects that the state does not know. Where it knows nothing else, a lost one has copied them."""
        if namespace not in self._known_namespaces and not self.state.is_surveyed(kind, namespace):
            self.state.admit_unknown_run()

    async def was_removed(self, base: Base | None) -> bool:
        """Return whether an object that the target lacks was removed there."""
        if base is None or base.target_stamp == MARKED:
            return False
        return base.is_doubted or not await self._find_new_target()

    def _may_be_removed(self, item: Item) -> bool:
        """Return whether the way back may undo a removal in Nacos, because a run before it left no entries."""
        if self._target.is_own or item.kind in _MADE_ANYWHERE or item.namespace in self._created_namespaces:
            return False
        return self.state.has_unknown_run() and not self.state.is_surveyed(item.kind, item.namespace)

    async def _find_new_target(self) -> bool:
        """Return whether an empty server has taken the address of the target, and forget the old one then."""
        async with self._lock:
            if self._is_target_new is None:
                self._is_target_new = not self.state.knows_target and not await self._has_known()
                if self._is_target_new:
                    items = [Item(*place, key) for place, keys in self.known.items() for key in keys]
                    self.state.drop(
                        *(each for each in items if (base := self.state.find(each)) and not base.is_doubted)
                    )
                    self.report.note("the target has nothing of earlier runs, so it counts as a new server")
            return self._is_target_new

    async def _has_known(self) -> bool:
        for (kind, namespace), keys in self.known.items():
            if await list_held(RunningServer(self._target), kind, namespace, keys):
                return True
        return False

    async def attempt(self, result: str, change: LedgerWrite) -> tuple[str, str]:
        """Make a change unless this is a dry run. Return its result, or "refused" and the reason of the target."""
        try:
            if not self.options.is_dry_run:
                await change()
        except AccessDenied:
            raise
        except ServerRefused as error:
            return "refused", str(error)
        return result, ""

    async def copy(
        self,
        item: Item,
        digest: str,
        present: str | None,
        write: LedgerWrite,
        *,
        is_free: bool = False,
        written: str = "",
    ) -> str:
        """Copy an object unless the target has changed or removed it. Report the result, and return it.

        Args:
            digest, present: digests of the object on the source and on the target; None: the target lacks it.
            is_free: the version of the target may be replaced in any case.
            written: the digest on the target after ``write``, if it is not ``digest``.
        """
        base, is_free = self.see(item), is_free or self.options.overwrites
        if present is not None and are_agreed(digest, present, None if is_free else base):
            self.agree(item, digest, present)
            return "equal"
        if present is None:
            result, reason = await self._create(item, base, write)
        else:
            result, reason = await self._replace(present, base, write, is_free=is_free)
        if result != "refused":
            self.state.put(item, Base.of_copy(digest, written or digest, None if present is None else base))
        if (item.kind, result) == ("namespaces", "new"):
            self._created_namespaces.update(item.key)
        self.report.add(item.kind, result, item.name, reason)
        return result

    async def _create(self, item: Item, base: Base | None, write: LedgerWrite) -> tuple[str, str]:
        """Write an object that the target lacks, unless it was removed there. See ``attempt``."""
        # This comes first even with --overwrite, because it also forgets a target that was replaced.
        is_removed = await self.was_removed(base)
        if not self.options.overwrites:
            if is_removed:
                return "refused", REMOVED_HERE
            if base is None and self._may_be_removed(item):
                self.state.put(item, UNKNOWN)
                return "refused", _MAYBE_REMOVED
        return await self.attempt("new", write)

    async def _replace(self, present: str, base: Base | None, write: LedgerWrite, *, is_free: bool) -> tuple[str, str]:
        """Write over another version on the target, unless it was changed there. See ``attempt``."""
        if is_free or (base is not None and present == base.target_digest):
            return await self.attempt("changed", write)
        return "refused", CHANGED_HERE if base else DIFFERS

    def agree(self, item: Item, digest: str, present: str) -> None:
        """Report an object as equal, and remember it."""
        base = self.see(item)
        if base is None and item.kind not in _MADE_ANYWHERE:
            self.notice_equal(item.kind, item.namespace)
        if (agreed := Base.of_equal(digest, present, base)) != base:
            self.state.put(item, agreed)
        self.report.add(item.kind, "equal", item.name)
