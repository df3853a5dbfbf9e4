"""Webhooks: events for other programs and for chats. Without targets, only the state and the commands are loaded."""

from collections.abc import Iterator
from functools import partial
from typing import Final

import trio

from nacos_core.features.naming.conditions import Conditions
from nacos_core.features.values.state import Values
from nacos_core.features.webhooks import api, commands, rules
from nacos_core.features.webhooks.events import describe_state
from nacos_core.features.webhooks.state import Webhooks
from nacos_core.features.webhooks.tasks.service import run_webhooks
from nacos_core.replication.state_machine import StateMachine
from nacos_core.server.context import Context
from nacos_core.server.feature import Feature, Host
from nacos_core.server.metrics import Family


def _create_state(state: StateMachine) -> Webhooks:
    webhooks = Webhooks()
    state[Values].when_changed(webhooks.announce_value)
    state[Conditions].observers.append(lambda *change: webhooks.announce(describe_state(*change)))
    return webhooks


def _open(host: Host) -> None:
    host.keep(rules.Secrets(host.random_bytes))


async def _run(host: Host) -> None:
    webhooks = host.context.state[Webhooks]
    await host.context.cluster.wait_resumed()
    while True:
        while not webhooks.targets:
            changed = trio.Event()
            webhooks.on_targets_changed = changed.set
            await changed.wait()
        await run_webhooks(host)


async def _start(host: Host) -> None:
    host.keep_running("webhooks", partial(_run, host))


def _measure(context: Context) -> Iterator[Family]:
    if found := [({"webhook": name}, each) for name, each in context.state[Webhooks].progress.items()]:
        delivered = [(labels, float(each.delivered_count)) for labels, each in found]
        dropped = [(labels, float(each.dropped_count)) for labels, each in found]
        failing = [(labels, float(bool(each.error))) for labels, each in found]
        yield Family("webhook_delivered_total", "counter", "Delivered events. Labels: webhook.", delivered)
        yield Family("webhook_dropped_total", "counter", "Dropped or shortened events. Labels: webhook.", dropped)
        yield Family("webhook_failing", "gauge", "1 while attempts to deliver fail. Labels: webhook.", failing)


FEATURE: Final = Feature(
    state=[_create_state],
    commands=commands.COMMANDS,
    endpoints=[api],
    open=_open,
    start=_start,
    metrics=_measure,
)
