"""The report of refusals, enforced namespaces, the steps to harden a site, and the heirs of removed users."""

from functools import partial
from typing import Final

import trio

from nacos_core.features.access import api, commands, succession, tasks
from nacos_core.features.access.state import Enforcement
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.accounts.succession import Succession
from nacos_core.server.feature import Feature, Host
from nacos_core.system.troubles import Trouble

_ADOPTION_INTERVAL_SECONDS: Final = 10.0
_START_SECONDS: Final = 5.0
"""A member without a leader must start too."""
_IGNORED: Final = Trouble(
    "enforcement_ignored",
    "a member runs without authentication, so enforced namespaces are open there: start it with --auth observe or on",
)


def _open(host: Host) -> None:
    context = host.context
    steps = succession.end_ownership, succession.end_authorship
    host.keep(Succession(*(partial(each, host.state, host.proposer) for each in steps)))
    context.cluster_query.answer(api.REPORT_TOPIC, partial(tasks.answer_member, context, host.wall_clock()))
    context.cluster_query.answer(api.OPTIONS_TOPIC, partial(api.describe_options, context))
    context.standing.sources.append(host.keep(tasks.RefusalWatch(context)).list_troubles)
    if not host.settings.auth:
        context.standing.sources.append(lambda: [_IGNORED] if context.state[Enforcement].namespaces else [])


async def _start(host: Host) -> None:
    watch = host.context.own(tasks.RefusalWatch)
    host.state[Enforcement].on_release = host.state[Accounts].on_new_rights = watch.wake
    host.state[Accounts].has_enforcement = lambda: bool(host.state[Enforcement].namespaces)
    host.keep_running("access", watch.run)
    if host.settings.auth:
        with trio.move_on_after(_START_SECONDS):
            await _adopt(host)
        host.keep_running("adoption", partial(_keep_adopting, host))


async def _keep_adopting(host: Host) -> None:
    """Run until cancelled. Members without authentication may create further resources without an owner."""
    while True:
        await trio.sleep(_ADOPTION_INTERVAL_SECONDS)
        await _adopt(host)


async def _adopt(host: Host) -> None:
    is_locked = host.settings.auth is True
    await succession.adopt(host.state, host.proposer, lambda each: is_locked or host.hub.access.is_enforced(each))


FEATURE: Final = Feature(
    state=[lambda state: Enforcement(state.hub)], commands=commands.COMMANDS, endpoints=[api], open=_open, start=_start
)
