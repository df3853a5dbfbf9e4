"""Keeps two running servers in step while applications move from one to the other."""

from collections.abc import Awaitable, Callable, Collection
from contextlib import suppress
from typing import Any, Final, NamedTuple

import anyio

from nacos_core.client.any_server.model import Key, Listed, Namespace
from nacos_core.client.any_server.server import AnyServer, run_all
from nacos_core.client.errors import AccessDenied, ServerRefused
from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.errors import NacosCoreError
from nacos_core.migration.copying import ConfigCopier
from nacos_core.migration.ledger import Options
from nacos_core.migration.registry_bridge import BEAT_SECONDS, CopyEvent, RegistryBridge
from nacos_core.migration.report import Report
from nacos_core.migration.source import RunningServer
from nacos_core.migration.state import Base, State

INTERVAL_SECONDS: Final = 0.5
_REGISTRY_INTERVAL_SECONDS: Final = 0.25
"""Shorter, because Nacos itself lists and pushes a registration only after 0.5 s."""
_LOSS_COUNT_MIN: Final = 10


class Event(NamedTuple):
    """Something that the bridge did, for the output."""

    change: str
    """copied, removed, refused, failed or recovered."""
    kind: str
    name: str
    target: str
    reason: str = ""


class Follower:
    """The bridge between two servers."""

    def __init__(
        self,
        first: AnyServer,
        second: AnyServer,
        state: State,
        wanted: Collection[str],
        notify: Callable[[Event], None],
        skipped: Collection[tuple[str, str, str]] = (),
        *,
        copies_templates: bool = False,
    ) -> None:
        self._servers = (first, second)
        self._wanted = wanted
        self._notify = notify
        self._reports = (Report(), Report())
        options = Options(is_following=True, copies_templates=copies_templates)
        self._copiers = (
            ConfigCopier(RunningServer(first), second, state, self._reports[0], options),
            ConfigCopier(RunningServer(second), first, state.reversed(), self._reports[1], options),
        )
        for each in self._copiers:
            each.skipped.update(skipped)
        self._state = state
        self._ids: list[str] = []
        """Cluster ids of both servers at the first comparison."""
        self._listed: dict[str, tuple[dict[Key, Listed], dict[Key, Listed]]] = {}
        """Configurations of both servers at the last comparison, by namespace."""
        self._bridges: dict[str, RegistryBridge] = {}
        self._refused: set[str] = set()
        """Namespaces that a server has refused."""
        self._failures: dict[object, str] = {}
        """The current error of each failing comparison."""

    async def run(self) -> None:
        """Compare both servers until cancelled. While one of them fails, nothing is removed.

        Raises:
            AccessDenied: a server does not accept the login any more.
        """
        # Separate loops, so that long lists of configurations do not delay instances.
        loops: list[Callable[[], Awaitable[None]]] = [
            lambda: self._repeat(self._sync_namespaces, INTERVAL_SECONDS),
            lambda: self._repeat(self._sync_registries, _REGISTRY_INTERVAL_SECONDS),
            lambda: self._repeat(self._sync_all_configs, INTERVAL_SECONDS),
            self._beat,
        ]
        await run_all(lambda loop: loop(), loops, len(loops))

    async def _repeat(self, compare: Callable[[], Awaitable[None]], pause_seconds: float) -> None:
        while True:
            try:
                await compare()
            except AccessDenied:
                raise
            except NacosCoreError as error:
                if str(error) not in self._failures.values():
                    self._notify(Event("failed", "connection", "", "", str(error)))
                self._failures[compare] = str(error)
            else:
                if self._failures.pop(compare, None) is not None and not self._failures:
                    self._notify(Event("recovered", "connection", "", ""))
            await anyio.sleep(pause_seconds)

    async def _beat(self) -> None:
        while True:
            await anyio.sleep(BEAT_SECONDS)
            for bridge in list(self._bridges.values()):
                with suppress(NacosCoreError):
                    await bridge.beat()

    async def sync(self) -> None:
        """Compare both servers once."""
        await self._sync_namespaces()
        await self._sync_registries()
        await self._sync_all_configs()

    async def _sync_namespaces(self) -> None:
        """Start to follow new namespaces. A known one is not created again after an operator has removed it."""
        found = [{each.id: each for each in await server.namespaces(is_brief=True)} for server in self._servers]
        listed = found[0] | found[1]
        for id in self._wanted or listed:  # clients can use a namespace that no server lists
            if id in self._bridges:
                continue
            namespace = listed.get(id, Namespace(id, id))
            lacking = [server for server, own in zip(self._servers, found, strict=True) if id not in own]
            if len(lacking) != 1 or id == DEFAULT_NAMESPACE or await self._create_namespace(lacking[0], namespace):
                self._bridges[id] = RegistryBridge(self._servers, id, self._report_instance(id), self._state)

    async def _create_namespace(self, server: AnyServer, namespace: Namespace) -> bool:
        state = self._state if server is self._servers[1] else self._state.reversed()
        source = self._servers[0] if server is self._servers[1] else self._servers[1]
        try:
            if state.find(namespace.item()) is not None:
                raise ServerRefused("it was removed there, and is not followed")
            namespace = await source.describe(namespace)
            await server.create_namespace(namespace)
        except AccessDenied:
            raise
        except ServerRefused as error:
            if namespace.id not in self._refused:
                self._refused.add(namespace.id)
                self._notify(Event("refused", "namespace", namespace.id, _address(server), str(error)))
            return False
        state.put(namespace.item(), Base.of_copy(namespace.digest(), namespace.digest(), None))
        self._notify(Event("copied", "namespace", namespace.id, _address(server)))
        return True

    async def _sync_registries(self) -> None:
        await run_all(RegistryBridge.sync, self._bridges.values())

    async def _sync_all_configs(self) -> None:
        for namespace in list(self._bridges):
            await self._sync_configs(namespace)

    def _report_instance(self, namespace: str) -> Callable[[AnyServer, CopyEvent], None]:
        def report(server: AnyServer, change: CopyEvent) -> None:
            name = f"{namespace}/{change.service[0]}/{change.service[1]} {change.instance.ip}:{change.instance.port}"
            result = "refused" if change.refusal else "copied" if change.is_added else "removed"
            self._notify(Event(result, "instance", name, _address(server), change.refusal))

        return report

    async def _sync_configs(self, namespace: str) -> None:
        copiers = self._copiers
        self._ids = self._ids or await run_all(AnyServer.cluster_id, self._servers)
        # Each copier lists its target, which is the source of the other one.
        second, first = await run_all(lambda copier: copier.list_target(namespace), copiers)
        listed, before = (first, second), self._listed.get(namespace)
        # The first comparison has no earlier lists, so the state names the items that may have disappeared.
        known = self._state.keys(namespace) if before is None else []
        for number in (0, 1):
            own, other = listed[number], listed[1 - number]
            last_own, last_other = ({}, {}) if before is None else (before[number], before[1 - number])
            changed = {
                key: each
                for key, each in own.items()
                if (each, other.get(key)) != (last_own.get(key), last_other.get(key))
            }
            await copiers[number].copy_listed(namespace, changed, other)
            expected = known or last_own
            missing = [key for key in expected if key not in own]
            if missing:
                is_most = len(missing) >= _LOSS_COUNT_MIN and len(missing) * 2 > len(expected)
                if is_most or await self._may_be_replaced(number, is_empty_at_start=bool(known) and not own):
                    self._keep_missing(namespace, number, missing)
                else:
                    await self._remove_missing(namespace, number, missing, other)
            self._print(self._reports[number], self._target_of(number))
        self._listed[namespace] = listed

    def _target_of(self, number: int) -> str:
        """Return the address of the server that gets the copies of this one."""
        return _address(self._servers[1 - number])

    def _keep_missing(self, namespace: str, number: int, missing: list[Key]) -> None:
        """Keep the copies of configurations that a server has probably lost, and not removed."""
        bases = self._state.get(namespace, missing)
        self._state.set(namespace, {key: each._replace(is_doubted=True) for key, each in bases.items()})
        reason = f"{len(missing)} configurations disappeared at once: they stay on the other server"
        self._notify(Event("refused", "configuration", namespace, self._target_of(number), reason))

    async def _remove_missing(self, namespace: str, number: int, missing: list[Key], other: dict[Key, Listed]) -> None:
        for key in await self._copiers[number].remove_missing(namespace, missing, other):
            self._notify(Event("removed", "configuration", "/".join((namespace, *key)), self._target_of(number)))

    async def _may_be_replaced(self, number: int, *, is_empty_at_start: bool) -> bool:
        """Return whether another server may have taken the address of this one. Its lists would show no removals."""
        state = self._state if number else self._state.reversed()
        if is_empty_at_start and not state.knows_target:
            return True
        return await self._servers[number].cluster_id() != self._ids[number]

    def _print(self, report: Report, target: str) -> None:
        """Notify about the changes in a report, and empty it."""
        for (kind, result), items in report.names.items():
            change = "refused" if result == "refused" else "copied"
            for each in items:
                self._notify(Event(change, kind.removesuffix("s"), each["name"], target, each.get("reason", "")))
        report.names.clear()
        report.counts.clear()


def _address(server: AnyServer) -> str:
    return server.admin.servers[0].url


def to_builtins(event: Event) -> dict[str, Any]:
    """Return an event for JSON."""
    return {name: value for name, value in event._asdict().items() if value}
