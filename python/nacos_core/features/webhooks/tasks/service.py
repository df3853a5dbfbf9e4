"""Runs the watches and one delivery per target, as long as there are targets."""

from collections.abc import Hashable

import trio

from nacos_core.features.webhooks.events import Event
from nacos_core.features.webhooks.state import Webhooks
from nacos_core.features.webhooks.tasks.delivery import Delivery
from nacos_core.features.webhooks.tasks.differences import Differences
from nacos_core.features.webhooks.tasks.receivers import Receiver, identify_receiver
from nacos_core.features.webhooks.tasks.rejections import watch_rejections
from nacos_core.features.webhooks.tasks.watches import watch_cluster, watch_services
from nacos_core.server.feature import Host


async def run_webhooks(host: Host) -> None:
    """Return once the last target is removed."""
    webhooks = host.context.state[Webhooks]
    differences = Differences(host.context)
    running: dict[tuple[str, int], tuple[Delivery, trio.CancelScope]] = {}
    receivers: dict[Hashable, Receiver] = {}

    def send_directly(event: Event) -> None:
        for delivery, _ in running.values():
            if delivery.target.wants(event.type, event.namespace):
                delivery.add_unlogged(event)

    async def deliver(delivery: Delivery, scope: trio.CancelScope) -> None:
        with scope:
            await delivery.run()

    async with trio.open_nursery() as nursery:
        nursery.start_soon(watch_services, host)
        nursery.start_soon(watch_rejections, host)
        nursery.start_soon(watch_cluster, host, send_directly)
        while webhooks.targets:
            changed = trio.Event()
            webhooks.on_targets_changed = changed.set
            wanted = {(name, webhooks.progress[name].added_index): each for name, each in webhooks.targets.items()}
            for key in [key for key, (delivery, _) in running.items() if not delivery.is_for(wanted.get(key))]:
                running.pop(key)[1].cancel()
            ids = {key: identify_receiver(each, key[1]) for key, each in wanted.items()}
            receivers = {each: receivers.get(each) or Receiver(webhooks) for each in ids.values()}
            for key in sorted(wanted.keys() - running.keys()):
                running[key] = Delivery(host, wanted[key], differences, receivers[ids[key]]), trio.CancelScope()
                nursery.start_soon(deliver, *running[key])
            await changed.wait()
        nursery.cancel_scope.cancel()
