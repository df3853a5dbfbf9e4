"""Says before a rollout starts which of its clients the steps cannot protect."""

from typing import Final

import msgspec

from nacos_core.common.names import Key
from nacos_core.consensus.membership.topics import JsonAnswer, JsonQuestion, Topic
from nacos_core.features.changes.rollouts.cohorts import Cohort, drop_covered, name_all
from nacos_core.features.changes.rollouts.selection import choose
from nacos_core.features.changes.rollouts.survey import Report, Share, combine
from nacos_core.features.changes.rollouts.tasks.instances import scan_instances
from nacos_core.features.changes.rollouts.tasks.reports import Reporter
from nacos_core.server.authorization import may_view
from nacos_core.server.context import Context, Request

TOPIC: Final = Topic(JsonQuestion("rollout-forecast", list[Key]), JsonAnswer(Report, order="deterministic"))


async def answer_member(context: Context, keys: list[Key]) -> Report:
    """Return the clients of this node for some configurations."""
    return await Reporter(context).list_clients(keys)


async def foresee(context: Context, request: Request, keys: list[Key], removed: list[Key], percent: int) -> list[str]:
    """Return the warnings for a rollout of ``keys`` with this first step, as far as the user may view them."""
    if percent == 100:
        return []
    reports = (await context.cluster_query.ask_all(TOPIC, [*keys, *removed])).by_address
    instances = await scan_instances(context)

    def find() -> dict[str, list[Cohort]]:
        survey = combine(reports, {}, set(), instances.counts).with_cohorts([*keys, *removed], reports, instances.ports)
        changed = [each for each in survey.cohorts if each.config not in removed]
        last = choose(Share(), msgspec.structs.replace(survey, cohorts=changed), percent).last
        heard = {each.config for each in changed}
        usable = {each.ip for each in survey.find_usable()}
        behind = [each for each in changed if usable.isdisjoint(each.ips)]
        return {
            "no canary is possible for {}: those clients get the change last, all at once": list(drop_covered(last)),
            "no client of {} has the current version, so none can be a canary": list(drop_covered(behind)),
            "no client listens to {}, so no step tests it": [Cohort(it, None, (), 0) for it in keys if it not in heard],
            "clients listen to {}, and lose it all at once after the last step": [
                each for each in survey.cohorts if each.config in removed and each.service is None
            ],
        }

    warnings = []
    for text, cohorts in (await context.background.run_in_thread(find)).items():
        if visible := [each for each in cohorts if may_view(context, request, each.config)]:
            warnings.append(text.format(name_all(visible)))
    return warnings
