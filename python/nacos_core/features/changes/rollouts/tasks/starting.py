"""Turns a plan into the command that starts its rollout. This is the step of the stage ``rollout``."""

from nacos_core.common.meetings import list_conflicts
from nacos_core.common.names import Key
from nacos_core.common.rollout_defaults import RolloutPlan
from nacos_core.common.wording import join
from nacos_core.domain.rollouts.checks import Checks, validate
from nacos_core.domain.rollouts.plan import parse_plan
from nacos_core.errors import NothingChanges
from nacos_core.features.changes.rollouts.commands import StartChangeRollout
from nacos_core.features.changes.rollouts.staging import build_releases
from nacos_core.features.changes.rollouts.tasks.forecast import foresee
from nacos_core.features.changes.rollouts.tasks.probes import check_reach
from nacos_core.features.config.change_sets import ApplyChanges
from nacos_core.server.context import Context
from nacos_core.server.review_terms import read_terms, wants_review
from nacos_core.server.steps import Write


async def read_plan(context: Context, plan: RolloutPlan) -> tuple[list[int], int, int, Checks]:
    """Return steps, pause, tolerance and checks. Raise ``InvalidParameter`` if this member could not follow them."""
    checks = Checks(plan.health_path, plan.health_service, plan.prometheus_url, plan.prometheus_query, plan.check_url)
    validate(checks)
    await check_reach(context, checks)
    return *parse_plan(plan.steps, plan.pause_seconds, plan.tolerance_percent), checks


async def start_planned(context: Context, write: Write) -> None:
    """Replace the apply of a write that has a plan."""
    apply, request, findings = write.command, write.request, write.findings
    assert isinstance(apply, ApplyChanges), "only the handlers of applies take a plan"
    assert write.plan is not None, "the step concerns no others"
    assert request is not None, "only requests pass this stage"
    command = StartChangeRollout(apply, *await read_plan(context, write.plan), apply.message)
    is_later = bool(read_terms(request).get("reviewAt"))
    if not is_later and findings.is_unchanged:
        why = "there is nothing to roll out: everything is as this change would leave it"
        raise NothingChanges(join(". ", (why, *list_conflicts(findings.meetings))))
    if wants_review(request) and not is_later:
        command.prepare(context.state)  # its reviewer must not be the first to learn of a refusal
    keys = _list_keys(context, apply, is_later=is_later)
    removed = [each.command.key for each in apply.changes if each.operation == "D"]
    findings.warnings += await foresee(context, request, keys, removed, command.steps[0])
    write.command = command


def _list_keys(context: Context, apply: ApplyChanges, *, is_later: bool) -> list[Key]:
    """Return the configurations that get a release. Until a later time, a value may have got another text."""
    users = context.hub.configs.find_users({each.reference for each in apply.values}) if is_later else []
    if users and not apply.changes and not apply.find_refills(context.state):
        return list(dict.fromkeys(each[:3] for each in users))
    return [release.key for release, _ in build_releases(context.state, apply)]
