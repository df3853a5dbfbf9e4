"""Copies everything that a source tells to a running server, in the order in which the parts need each other."""

from collections import Counter
from collections.abc import Callable, Iterable
from functools import partial
from typing import Final

from nacos_core.client.any_server import configs
from nacos_core.client.any_server.default_namespace import SERVED_CONFLICT
from nacos_core.client.any_server.model import ACCOUNT_KINDS, ALL_KINDS, REGISTRY_KINDS, Item, Namespace, Quota, Remark
from nacos_core.client.any_server.server import AnyServer, run_all
from nacos_core.client.errors import AccessDenied, ServerRefused
from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.common.optional_core import find_key_error
from nacos_core.migration.account_copying import AccountCopier
from nacos_core.migration.copying import ConfigCopier
from nacos_core.migration.ledger import Ledger, Options
from nacos_core.migration.removals import Remover
from nacos_core.migration.report import Report
from nacos_core.migration.resource_copying import ResourceCopier
from nacos_core.migration.service_copying import ServiceCopier
from nacos_core.migration.source import RunningServer, Source
from nacos_core.migration.state import State

_UNLISTED_NOTE: Final = (
    "a namespace that was never created and has no configuration cannot be found: copy it with --namespace ID"
)
_EPHEMERAL_NOTE: Final = "ephemeral instances are not copied: applications register them when they start (or --follow)"
_TENANT_NOTE: Final = (
    "clients of this Nacos with namespace=public do not see new configurations of the default namespace: "
    "publish those once with the tenant public, too"
)
_GRAY_TEMPLATE: Final = "it is a template: promote or stop the release, or copy it to a nacos-core with --templates"


class Migration:
    """One run of the command."""

    def __init__(
        self,
        source: Source,
        target: AnyServer,
        state: State,
        report: Report,
        options: Options,
        *,
        random_bytes: Callable[[int], bytes],
        namespaces: Iterable[str] = (),
        with_grays: bool = True,
        with_instances: bool = True,
        with_ldap: bool = True,
        progress: Callable[[int, int], None] = lambda done, whole: None,
        login: str = "",
    ) -> None:
        """Prepare a run. ``login``: the user on the target, which the run must keep."""
        self._source, self._target, self._report, self._options = source, target, report, options
        self._wanted = frozenset(namespaces)
        self._unlisted: set[str] = set()
        self._with_grays = with_grays
        self._with_instances = with_instances
        self._ledger = ledger = Ledger(target, state, report, options)
        copier = ConfigCopier(
            source, target, state, report=report, options=options, progress=self._advance, ledger=ledger
        )
        self._resources = ResourceCopier(source, target, ledger, copier)
        self._services = ServiceCopier(source, target, ledger, with_instances=with_instances)
        self._remover = Remover(source, target, ledger, copier, login)
        self.skipped = copier.skipped
        """See ``ConfigCopier.skipped``."""
        self._progress, self._done_count, self._whole_count = progress, 0, 0
        self._accounts = AccountCopier(source, target, ledger, random_bytes, with_ldap=with_ldap, login=login)
        self._there = RunningServer(target)

    async def run(self) -> None:
        """Copy all objects and removals of the source. Record failures in the report.

        Raises:
            Unreachable, OutcomeUnknown, AccessDenied: a server fails. The next run continues.
        """
        found = await self._find_namespaces()
        await self._add_remarks()
        self._whole_count = sum(each.config_count for each in found)
        ids = await self.copy_namespaces(found)
        await self._copy_quotas(ids)
        for namespace in ids:
            await self._resources.copy_with_configs(namespace)
            if self._with_grays:
                await self._copy_grays(namespace)
            if self._source.has_services:
                await self._services.copy(namespace)
        await self._accounts.copy()
        await self._remove_missing(ids)
        self._add_notes()

    async def _find_namespaces(self) -> list[Namespace]:
        """Return the namespaces to copy. Clients can use any id, but servers list only those that were created."""
        listed = await self._source.namespaces()
        if not self._wanted:
            if isinstance(self._source, RunningServer):
                self._unlisted = await self._find_unlisted(self._source.server, {each.id for each in listed})
            return [*listed, *(Namespace(id, id) for id in sorted(self._unlisted))]
        found = [each for each in listed if each.id in self._wanted]
        for id in sorted(self._wanted - {each.id for each in found}):
            try:
                if await self._has_data(id):
                    found.append(Namespace(id, id))
                    self._unlisted.add(id)
                elif self._ledger.state.find(Namespace(id, id).item()) is None:  # otherwise it is a removal
                    self._report.add("namespaces", "refused", id, "the source has no such namespace, and no data in it")
            except AccessDenied:
                raise
            except ServerRefused as error:
                self._report.add("namespaces", "refused", id, str(error))
        return found

    async def _has_data(self, namespace: str) -> bool:
        async for _ in self._source.list_configs(namespace):
            return True
        async for _ in self._source.services(namespace):
            return True
        return any(not isinstance(each, Remark) for each in await self._source.resources(namespace))

    async def _find_unlisted(self, server: AnyServer, listed: set[str]) -> set[str]:
        self._report.note(_UNLISTED_NOTE)
        try:
            return await server.list_used_namespaces() - listed
        except ServerRefused as error:
            reason = f"the search for them has failed: {error}. Name the namespaces with --namespace"
            self._report.add("namespaces", "refused", "those that were never created", reason)
            return set()

    async def _add_remarks(self) -> None:
        for kind, name, reason, namespace, _ in await self._source.remarks():
            is_unwanted = self._wanted and namespace and namespace not in self._wanted
            if is_unwanted or (kind == "gray releases" and not self._with_grays):
                continue
            if kind:
                self._remover.gap = f"{name}: {reason}"
                self._report.add(kind, "refused", name, reason)
            else:
                self._report.note(f"{name}: {reason}")

    def _advance(self, count: int) -> None:
        self._done_count += count
        self._progress(self._done_count, max(self._whole_count, self._done_count))

    async def copy_namespaces(self, found: list[Namespace]) -> list[str]:
        """Create missing namespaces. Return the ids of those that the target has now."""
        present = {each.id: each for each in await self._target.namespaces()}
        return [each.id for each in found if await self._copy_namespace(each, present.get(each.id))]

    async def _copy_namespace(self, namespace: Namespace, before: Namespace | None) -> bool:
        """Return whether the target has the namespace now."""
        item, ledger, digest = namespace.item(), self._ledger, namespace.digest()
        base = ledger.state.find(item)
        if namespace.id == DEFAULT_NAMESPACE or (before is not None and namespace.id in self._unlisted):
            self._report.add(item.kind, "equal", item.name)
        elif self._options.is_dry_run and self._target.is_own and (error := find_key_error(namespace.id, "", "")):
            self._report.add(item.kind, "refused", item.name, " ".join(error))
            return False
        elif before is None:
            if await ledger.copy(item, digest, None, partial(self._target.create_namespace, namespace)) == "refused":
                return False
            if namespace.id in self._unlisted:  # a later run would miss it in the list of the source
                ledger.state.drop(item)
        elif base is None or base.source_digest in ("", digest):  # the target may keep a name of its own
            ledger.agree(item, digest, (base and base.target_digest) or before.digest())
        else:
            await ledger.copy(item, digest, before.digest(), partial(self._target.change_namespace, namespace))
        return True

    async def _copy_quotas(self, namespaces: list[str]) -> None:
        try:
            quotas = [each for each in await self._source.load_quotas(namespaces) if each.namespace in namespaces]
            there = await self._there.load_quotas(namespaces) if quotas else []
        except ServerRefused as error:
            if "bad SQL grammar" in str(error):  # Nacos 2.2 on Derby
                self._report.note("quotas are not copied: this Nacos cannot read them from its database")
            else:
                self._report.add("quotas", "refused", "all quotas", f"a server does not tell them: {error}")
            return
        present = {(each.namespace, each.group): each.digest() for each in there}

        async def copy(quota: Quota) -> None:
            item, write = (
                Item("quotas", quota.namespace, (quota.group,)),
                partial(configs.set_quota, self._target, quota),
            )
            await self._ledger.copy(item, quota.digest(), present.get((quota.namespace, quota.group)), write)

        await run_all(copy, quotas)

    async def _copy_grays(self, namespace: str) -> None:
        async for page in self._source.list_configs(namespace):
            found = await self._source.load_grays(namespace, page)
            if not found:
                continue
            keys = dict.fromkeys((each.group, each.data_id) for each in found)
            counts = Counter(each.item(namespace) for each in found)
            there = await configs.load_grays(self._target, namespace, keys)
            present = {each.item(namespace): each.digest() for each in there}
            for gray in found:
                item, write = gray.item(namespace), partial(configs.publish_gray, self._target, namespace, gray)
                reason = SERVED_CONFLICT if counts[item] > 1 else page[gray.group, gray.data_id].doubt
                if gray.is_template and not self._options.copies_templates:
                    reason = _GRAY_TEMPLATE
                if reason:
                    self._ledger.see(item)
                    self._report.add(item.kind, "refused", item.name, reason)
                    continue
                if not self._target.tells_gray(gray.name) and (base := self._ledger.state.find(item)):
                    present[item] = base.target_digest
                await self._ledger.copy(item, gray.digest(), present.get(item), write)

    async def _remove_missing(self, namespaces: list[str]) -> None:
        left_out = {
            *(() if self._with_grays else ("gray releases",)),
            *(() if self._source.has_services else REGISTRY_KINDS),
            *(() if self._accounts.is_compared else ACCOUNT_KINDS),
        }
        if self._accounts.is_source_hidden:
            self._remover.gap = "it does not list its users, so this login may not see everything"
        await self._remover.run([each for each in ALL_KINDS if each not in left_out], namespaces, self._wanted)

    def _add_notes(self) -> None:
        if self._source.has_services and self._with_instances:
            self._report.note(_EPHEMERAL_NOTE)
        elif not self._source.has_services:
            self._report.note(f"{self._source.kind} has no services and persistent instances: register them again")
        if self._source.kind == "r-nacos":
            self._report.note("r-nacos tells only contents: descriptions stay behind, and types follow from the names")
            self._report.note("r-nacos does not list disabled instances and users: they stay behind")
        if self._source.kind.startswith("Nacos") and self._with_grays:
            self._report.note("Nacos tells only beta releases: publish other gray releases again")
        if self._target.tenants.is_public_used:
            self._report.note(_TENANT_NOTE)
        if not self._options.history_count:
            self._report.note("the history of configurations stays on the source (--history copies contents)")
        if self._options.copies_templates:
            self._report.note("named values are not copied: the target fills in templates with its own")
        self._report.note("tokens, connections and locks are not copied")
