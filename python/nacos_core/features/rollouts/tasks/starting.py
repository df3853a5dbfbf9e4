"""Turns a plan into the command that starts its rollout. This is the step of the stage ``steps``."""

from collections.abc import Sequence

from nacos_core.common.rollout_defaults import RolloutPlan
from nacos_core.features.config.change_sets import ApplyChanges
from nacos_core.features.rollouts.checks import Checks, validate
from nacos_core.features.rollouts.commands import StartChangeRollout
from nacos_core.features.rollouts.plan import parse_plan
from nacos_core.features.rollouts.tasks.probes import check_reach
from nacos_core.server.context import Context
from nacos_core.server.review_terms import wants_review
from nacos_core.server.writes import Write


async def read_plan(context: Context, plan: RolloutPlan) -> tuple[list[int], int, int, Checks]:
    """Return steps, pause, tolerance and checks. Raise ``InvalidParameter`` if this member could not follow them."""
    checks = Checks(plan.health_path, plan.health_service, plan.prometheus_url, plan.prometheus_query, plan.check_url)
    validate(checks)
    await check_reach(context, checks)
    return *parse_plan(plan.steps, plan.pause_seconds, plan.tolerance_percent), checks


async def start_planned(context: Context, writes: Sequence[Write]) -> None:
    """Replace the apply of each write that has a plan."""
    for write in writes:
        if write.plan is not None:
            apply = write.command
            assert isinstance(apply, ApplyChanges), "only the handlers of applies take a plan"
            command = StartChangeRollout(apply, *await read_plan(context, write.plan), apply.message)
            if write.request is not None and wants_review(write.request):
                command.prepare(context.state)  # its reviewer must not be the first to learn of a refusal
            write.command = command
