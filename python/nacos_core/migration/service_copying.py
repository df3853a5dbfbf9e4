"""Copies services with their settings, and their persistent instances."""

from functools import partial

import msgspec

from nacos_core.client.any_server import services
from nacos_core.client.any_server.model import Instance, Item, Service
from nacos_core.client.any_server.server import AnyServer, run_all
from nacos_core.client.errors import ServerRefused
from nacos_core.migration.forecast import check_instances
from nacos_core.migration.ledger import Ledger
from nacos_core.migration.source import RunningServer, Source


class ServiceCopier:
    """Copies the services of one namespace after the other."""

    def __init__(self, source: Source, target: AnyServer, ledger: Ledger, *, with_instances: bool) -> None:
        self._source, self._target, self._ledger = source, target, ledger
        self._with_instances = with_instances

    async def copy(self, namespace: str) -> None:
        """Copy the services of a namespace."""
        async for page in self._source.services(namespace):
            await run_all(lambda found: self._copy(namespace, *found), page)

    async def _copy(self, namespace: str, service: Service, instances: list[Instance]) -> None:
        try:
            before = await services.get_service(self._target, namespace, service.key)
        except ServerRefused as error:
            if "is illegal" not in str(error):
                raise
            self._ledger.report.add("services", "refused", Item("services", namespace, service.key).name, str(error))
            return
        if self._ledger.options.is_dry_run and self._target.is_own:
            instances = await self._forecast(namespace, service, instances)
        instances = [each for each in instances if not each.ephemeral]
        await self._copy_settings(namespace, service, before)
        if not self._with_instances:
            for each in instances:
                self._ledger.see(each.item(namespace, service.key))
        elif instances:
            present = [] if before is None else await services.list_instances(self._target, namespace, service.key)
            known = {each.place: each for each in present}
            for each in instances:
                await self._copy_instance(namespace, service, each, known.get(each.place))

    async def _forecast(self, namespace: str, service: Service, instances: list[Instance]) -> list[Instance]:
        """Check all instances, also those that applications will register. Return the accepted ones."""
        refused = await check_instances(self._target, namespace, service, instances, self._ledger.report)
        for each in refused:
            self._ledger.see(each.item(namespace, service.key))
        return [each for each in instances if each not in refused]

    async def _copy_settings(self, namespace: str, service: Service, before: Service | None) -> None:
        item, ledger = Item("services", namespace, service.key), self._ledger
        base = ledger.see(item)
        if before is None and await ledger.was_removed(base) and not ledger.options.overwrites:
            # No refusal, because servers drop a service on their own when its last instance has left.
            if not await self._is_needed(item):
                ledger.report.note(f"the target no longer has the service {item.name} (--overwrite creates it again)")
                return
            ledger.state.drop(item)
        if before is None and not services.has_settings(service) and not services.can_create(self._target, service):
            ledger.report.note("the target creates ephemeral services without settings when their instances register")
            return
        kept = {} if before is None else before.clusters
        result = await ledger.copy(
            item,
            services.digest_service(service),
            None if before is None else services.digest_service(before),
            partial(services.write_service, self._target, namespace, service, before),
            is_free=before is not None and not services.has_settings(before),
            written=services.digest_service(msgspec.structs.replace(service, clusters=kept | service.clusters)),
        )
        if result == "equal" and base is None and (not service.ephemeral or services.has_settings(service)):
            ledger.notice_equal(item.kind, namespace)

    async def _is_needed(self, item: Item) -> bool:
        """Return whether a service has instances on the source, apart from those that the target has removed."""
        if not isinstance(self._source, RunningServer):
            return False
        for each in await services.list_instances(self._source.server, item.namespace, item.pair):
            base = self._ledger.state.find(each.item(item.namespace, item.pair))
            if not services.is_copy(each) and not await self._ledger.was_removed(base):
                return True
        return False

    async def _copy_instance(
        self, namespace: str, service: Service, instance: Instance, current: Instance | None
    ) -> None:
        await self._ledger.copy(
            instance.item(namespace, service.key),
            instance.digest(),
            None if current is None else current.digest(),
            partial(services.write_instance, self._target, namespace, service.key, instance, current),
            is_free=current is not None and services.is_copy(current),
        )
