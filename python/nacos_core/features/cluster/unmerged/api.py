"""Endpoints of the changes that a forced promotion has left behind. Any member answers for all."""

from typing import Final

from nacos_core.features.cluster.unmerged.comparison import Comparison, is_shared
from nacos_core.features.cluster.unmerged.files import Report, list_due_reports
from nacos_core.features.cluster.unmerged.lists import KeptChange, KeptConfig, KeptValue, keep_latest
from nacos_core.features.cluster.unmerged.tasks import TOPIC, Part, Question, Unmerged
from nacos_core.results.cluster import ComparedChange, UnmergedChange, UnmergedChanges
from nacos_core.server import responses
from nacos_core.server.applications import needs_no_login
from nacos_core.server.authorization import is_administrator
from nacos_core.server.call import Call
from nacos_core.server.endpoint import DELETE, GET, POST, endpoint
from nacos_core.server.parameters import ALWAYS, Parameters, text
from nacos_core.server.response_styles import RequestError

_PATH: Final = "/nacos/v3/admin/core/cluster/unmerged"


@endpoint(GET(_PATH), access="reader", response=UnmergedChanges)
async def list_unmerged(call: Call) -> UnmergedChanges:
    """Return the changes that only the former primary site had."""
    return await _collect(call, dismisses=False)


@endpoint(DELETE(_PATH), access="administrator", response=UnmergedChanges)
async def dismiss_unmerged(call: Call) -> UnmergedChanges:
    """Delete these changes and their backups on all members that answer, and return them."""
    dismissed = await _collect(call, dismisses=True)
    call.note("unmerged.dismiss", "cluster", f"{len(dismissed.changes)} changes")
    return dismissed


class UnmergedConfig(Parameters):
    namespace: str = text("namespaceId", "Id of the namespace.", required=ALWAYS)
    group: str = text("groupName", "Group.", required=ALWAYS)
    data_id: str = text("dataId", "Data id.", required=ALWAYS)


@endpoint(POST(f"{_PATH}/reveal"), access="administrator", response=KeptConfig, statuses=(404,))
async def reveal_unmerged_config(call: Call, asked: UnmergedConfig) -> KeptConfig:
    """Return the last version of a configuration that the former primary site had, with its secrets."""
    key = asked.namespace, asked.group, asked.data_id
    parts, _ = await _ask(call, Question(key))
    versions = [part.version for part in parts.values() if part.version is not None]
    if not versions:
        raise RequestError(404, responses.NOT_FOUND, "no member that answers has kept this configuration")
    call.note("unmerged.reveal", "{}:{}:config/{}".format(*key))
    return max(versions, key=lambda each: (each.time_ms, each.number))


class UnmergedValue(Parameters):
    namespace: str = text("namespaceId", "Id of the namespace.", required=ALWAYS)
    name: str = text("name", "Name of the value.", required=ALWAYS)


@endpoint(POST(f"{_PATH}/value/reveal"), access="administrator", response=KeptValue, statuses=(404,))
async def reveal_unmerged_value(call: Call, asked: UnmergedValue) -> KeptValue:
    """Return the last version of a value or a secret that the former primary site had."""
    parts, _ = await _ask(call, Question((asked.namespace, "", asked.name)))
    values = [part.value for part in parts.values() if part.value is not None]
    if not values:
        raise RequestError(404, responses.NOT_FOUND, "no member that answers has kept this value")
    call.note("unmerged.reveal", f"{asked.namespace}:*:value/{asked.name}")
    return max(values, key=lambda each: (each.time_ms, each.number))


async def _ask(call: Call, question: Question) -> tuple[dict[str, Part], list[str]]:
    if call.context.cluster.stands_alone:
        return {}, []
    answers = await call.context.cluster_query.ask_all(TOPIC, question)
    return answers.by_address, answers.missing


async def _collect(call: Call, *, dismisses: bool) -> UnmergedChanges:
    if call.context.cluster.stands_alone:
        return UnmergedChanges([], [], True, {}, [], [], {})
    own = call.context.own(Unmerged)
    parts, silent = await _ask(call, Question(dismisses=dismisses, era=own.era))
    settled = {report for part in parts.values() for report in part.settled}
    due = list_due_reports(own.takeovers) - settled
    addresses = {each.node_id: each.address for each in call.context.cluster.members()}
    gaps = _find_gaps(parts, due, addresses)
    if own.is_removed:
        gaps.append("this member was removed, so it knows neither the present members nor their data")
    if dismisses:
        settled |= {each for each in due if addresses.get(each.node_id) not in silent}
    await _spread_settled(call, parts, settled)
    return _summarize(await _compare(call, own, parts), parts, silent, gaps)


async def _spread_settled(call: Call, parts: dict[str, Part], settled: set[Report]) -> None:
    """Let all members store the settled reports, so that these outlast the members that they concern."""
    if any(set(part.settled) != settled for part in parts.values()):
        await _ask(call, Question(settles=sorted(settled)))


def _summarize(
    changes: list[ComparedChange], parts: dict[str, Part], silent: list[str], gaps: list[str]
) -> UnmergedChanges:
    return UnmergedChanges(
        changes=sorted(changes, key=lambda each: not each.is_revocation),
        equal=[each.key for each in changes if each.key and each.now == "equal"],
        is_complete=not gaps,
        backups={address: part.backup for address, part in sorted(parts.items()) if part.backup},
        silent=silent,
        gaps=gaps,
        damaged={address: part.damaged for address, part in sorted(parts.items()) if part.damaged},
    )


def _find_gaps(parts: dict[str, Part], due: set[Report], addresses: dict[str, str]) -> list[str]:
    due_ids = {each.node_id for each in due}
    gaps = [f"{address} {each}" for address, part in sorted(parts.items()) for each in part.gaps or ()]
    if "" in due_ids:
        gaps.append("version 0.4.0 has made a forced promotion, and that version did not keep every lost change")
    if gone := sorted(due_ids - {"", *addresses}):
        gaps.append(
            f"members of the former primary site were removed or replaced ({', '.join(gone)}), and their old data "
            "folders may have further changes"
        )
    return gaps


async def _compare(call: Call, own: Unmerged, parts: dict[str, Part]) -> list[ComparedChange]:
    context, lost, compared = call.context, list[KeptChange](), list[ComparedChange]()
    has_present_data = not own.is_removed and not context.cluster.is_outdated
    # "equal" would confirm a guess of a secret.
    sees_secrets = needs_no_login(context, call.request) or is_administrator(context, call.request)

    def select(change: KeptChange) -> None:
        if not (has_present_data and is_shared(context.state, change)):
            lost.append(change)

    def compare(change: KeptChange) -> None:
        shown = {name: getattr(change, name) for name in UnmergedChange.__struct_fields__}
        now = comparison.judge(change) if has_present_data and (sees_secrets or not change.is_secret) else ""
        value = (change.item.key[0], change.item.key[2]) if change.item and change.action == "value.set" else None
        compared.append(ComparedChange(**shown, now=now, value=value, is_revocation=change.is_revocation))

    await context.background.for_each([each for part in parts.values() for each in part.changes], select)
    latest = keep_latest(lost)
    comparison = Comparison(context.state, own.takeovers, latest)
    await context.background.for_each(latest, compare)
    return compared
