"""The report of refusals, enforced namespaces, and the steps to harden a site."""

from functools import partial
from typing import Final

from nacos_core.features.access import api, commands, tasks
from nacos_core.features.access.state import Enforcement
from nacos_core.features.accounts.state import Accounts
from nacos_core.server.feature import Feature, Host
from nacos_core.system.troubles import Trouble

_IGNORED: Final = Trouble(
    "enforcement_ignored",
    "a member runs without authentication, so enforced namespaces are open there: start it with --auth observe or on",
)


def _open(host: Host) -> None:
    context = host.context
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


FEATURE: Final = Feature(
    state=[lambda state: Enforcement(state.hub)], commands=commands.COMMANDS, endpoints=[api], open=_open, start=_start
)
