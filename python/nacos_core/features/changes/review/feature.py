"""Review of changes in protected namespaces."""

from collections.abc import Iterator
from functools import partial
from typing import Final

from nacos_core.features.changes.review.api import protections, requests, resuming
from nacos_core.features.changes.review.api.base_guard import BaseGuard
from nacos_core.features.changes.review.api.conditions import StrictConditions
from nacos_core.features.changes.review.api.following import KeyFollower
from nacos_core.features.changes.review.api.forecasts import Forecaster
from nacos_core.features.changes.review.api.gate import ReviewGate
from nacos_core.features.changes.review.api.pictures import Pictures
from nacos_core.features.changes.review.commands import authoring, decisions, following, guarded
from nacos_core.features.changes.review.commands import protections as protection_commands
from nacos_core.features.changes.review.state import Reviews
from nacos_core.features.changes.review.tasks import run_schedule
from nacos_core.features.values.state import Values
from nacos_core.server.feature import Feature, Host
from nacos_core.server.writes import Step, has_no_own_writer, passes_every_batch


def _open(host: Host) -> None:
    state = host.context.state
    state[Values].add_schedule(state[Reviews].list_scheduled)
    host.keep(KeyFollower(host.context))
    host.keep(Forecaster(host.context))


def _steps(host: Host) -> Iterator[Step]:
    forecaster = host.context.own(Forecaster)
    yield Step("objections", forecaster.object, forecaster.object_to_all, passes_batch=has_no_own_writer)
    conditions = StrictConditions(host.context.state)
    yield Step("review", conditions.check, conditions.check_all, passes_batch=passes_every_batch)
    gate = ReviewGate(host.context)
    yield Step("review", gate.check, gate.check_all, passes_batch=gate.passes_batch, foresee=gate.foresee)
    bases = BaseGuard(host.context)  # a plain publication has no condition
    yield Step("protections", bases.check, bases.check_all, passes_batch=passes_every_batch)
    pictures = Pictures(host.context)
    yield Step("confirmation", pictures.check, pictures.check_all, passes_batch=pictures.passes_batch)
    yield Step("receipt", forecaster.watch, passes_batch=has_no_own_writer, warn=forecaster.warn)


async def _start(host: Host) -> None:
    def is_leader() -> bool:
        return host.raft.replica.is_leader

    host.keep_running("reviews", partial(run_schedule, host.context, host.proposer, is_leader))
    host.keep_running("reviews", partial(host.context.own(KeyFollower).run, is_leader))


FEATURE: Final = Feature(
    state=[Reviews],
    commands=(
        *protection_commands.COMMANDS,
        *authoring.COMMANDS,
        *decisions.COMMANDS,
        *following.COMMANDS,
        *guarded.COMMANDS,
    ),
    endpoints=[protections, requests, resuming],
    open=_open,
    steps=_steps,
    start=_start,
)
