"""Review of changes in protected namespaces."""

from collections.abc import Iterator
from functools import partial
from typing import Final

from nacos_core.common.names import REQUEST_IDS_ABILITY
from nacos_core.features.changes.review.api import dry_runs, protections, renewals, requests, resuming
from nacos_core.features.changes.review.api.base_guard import BaseGuard
from nacos_core.features.changes.review.api.conditions import StrictConditions
from nacos_core.features.changes.review.api.envelopes import Envelopes
from nacos_core.features.changes.review.api.following import KeyFollower
from nacos_core.features.changes.review.api.forecasts import Forecaster
from nacos_core.features.changes.review.api.gate import ReviewGate
from nacos_core.features.changes.review.commands import authoring, checked, decisions, following, guarded
from nacos_core.features.changes.review.commands import protections as protection_commands
from nacos_core.features.changes.review.revisions import OtherChanges
from nacos_core.features.changes.review.state import Reviews
from nacos_core.features.changes.review.tasks import run_schedule
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.values.state import Values
from nacos_core.replication.applied_requests import AppliedRequests
from nacos_core.server.feature import Feature, Host
from nacos_core.server.steps import Step, is_not_plain, is_of_own_writer, one_by_one


def _open(host: Host) -> None:
    state = host.context.state
    state[Values].add_schedule(state[Reviews].list_scheduled)
    host.keep(KeyFollower(host.context))
    host.context.writes.receipts.warners.append(host.keep(Forecaster(host.context)).warn)


def _steps(host: Host) -> Iterator[Step]:
    context = host.context
    forecaster = context.own(Forecaster)
    envelopes = Envelopes(context)
    yield Step("admission", envelopes.concerns, envelopes.check, envelopes.wrap_batch)
    yield Step("objections", forecaster.concerns, forecaster.check)
    yield Step("validation", is_not_plain, one_by_one(StrictConditions(context.state).check))
    yield Step("validation", is_not_plain, one_by_one(BaseGuard(context.state).check))  # a plain one has no condition
    yield Step("validation", renewals.is_renewal, partial(renewals.check_renewal, context))
    yield Step("validation", dry_runs.is_direct_dry_run, partial(dry_runs.refuse_as_members, context.state))
    gate = ReviewGate(context)
    yield Step("review", gate.concerns, gate.check)
    yield Step("conclusion", dry_runs.has_forecast, dry_runs.Conclusion(context).check)
    yield Step("results", is_of_own_writer, one_by_one(forecaster.watch))


async def _start(host: Host) -> None:
    def is_leader() -> bool:
        return host.raft.replica.is_leader

    host.keep_running("reviews", partial(run_schedule, host.context, host.proposer, is_leader))
    host.keep_running("reviews", partial(host.context.own(KeyFollower).run, is_leader))


FEATURE: Final = Feature(
    state=[Reviews, lambda state: OtherChanges(), lambda state: AppliedRequests(state[ChangeStore].find_latest)],
    commands=(
        *protection_commands.COMMANDS,
        *authoring.COMMANDS,
        *decisions.COMMANDS,
        *following.COMMANDS,
        *guarded.COMMANDS,
        *checked.COMMANDS,
    ),
    endpoints=[protections, requests, resuming],
    abilities={REQUEST_IDS_ABILITY: True},
    open=_open,
    steps=_steps,
    start=_start,
)
