"""Rollouts of changes in steps, which stop themselves."""

from collections.abc import Iterator
from functools import partial
from typing import Final

import trio

from nacos_core.common.names import Key
from nacos_core.domain.rollouts.plan import RELEASE
from nacos_core.features.changes.rollouts import api, commands
from nacos_core.features.changes.rollouts.hung import HUNG
from nacos_core.features.changes.rollouts.notes import Notes
from nacos_core.features.changes.rollouts.state import Rollouts
from nacos_core.features.changes.rollouts.tasks import forecast
from nacos_core.features.changes.rollouts.tasks.driver import RolloutDriver, end_disturbed
from nacos_core.features.changes.rollouts.tasks.hung import HungClients
from nacos_core.features.changes.rollouts.tasks.starting import start_planned
from nacos_core.server.context import Context
from nacos_core.server.feature import Feature, Host
from nacos_core.server.push.long_poll import WaitingRequest
from nacos_core.server.steps import Batch, Step, Write


def _find_step(rollouts: Rollouts, key: Key) -> int | None:
    return None if (rollout := rollouts.find_active(key)) is None else rollout.percent


def _open(host: Host) -> None:
    host.context.release_steps[RELEASE] = partial(_find_step, host.state[Rollouts])
    host.keep(Notes(host.state[Rollouts]))
    host.context.cluster_query.answer(forecast.TOPIC, partial(forecast.answer_member, host.context))
    host.context.cluster_query.answer(HUNG, host.keep(HungClients(host)).find)
    host.context.writes.receipts.warners.append(partial(_end_before_answer, host))


async def _end_before_answer(host: Host, draft: object) -> list[str]:
    """Keep the word of a receipt at once. Its sender may act on "this write aborts it" in the next moment."""
    await end_disturbed(host)
    return []


def _has_plan(pending: Write | Batch) -> bool:
    return isinstance(pending, Write) and pending.plan is not None


def _steps(host: Host) -> Iterator[Step]:
    yield Step("rollout", _has_plan, lambda writes: [partial(start_planned, host.context, each) for each in writes])


async def _start(host: Host) -> None:
    host.keep_running("rollouts", partial(_run, host))


async def _run(host: Host) -> None:
    """Drive the rollouts while there are any."""
    rollouts = host.state[Rollouts]
    while True:
        host.context.own(Notes).forget_ended()
        while not rollouts.active:
            changed = trio.Event()
            rollouts.on_change = changed.set
            await changed.wait()
        await RolloutDriver(host).run()


def _note_broken_poll(context: Context, request: WaitingRequest) -> None:
    if context.state[Rollouts].active:
        context.own(Notes).note_broken_poll(request.client_ip, request.stored_keys())


def _note_redirect(context: Context, connection: int) -> None:
    context.own(Notes).note_disturbance(trio.current_time())


FEATURE: Final = Feature(
    state=[lambda state: Rollouts()],
    commands=commands.COMMANDS,
    endpoints=[api],
    open=_open,
    steps=_steps,
    start=_start,
    on_redirect=_note_redirect,
    on_silent=lambda context, connections: context.own(HungClients).note(connections),
    on_broken_poll=_note_broken_poll,
)
