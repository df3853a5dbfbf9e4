"""Endpoints of rollouts. Their responses contain neither contents nor digests."""

from functools import partial
from typing import Final

from nacos_core.common.names import Key, namespace_of
from nacos_core.domain.config.attributes import ATTRIBUTES
from nacos_core.domain.config.gray_terms import Terms
from nacos_core.domain.config.rules import check_key, read_message
from nacos_core.domain.rollouts.plan import RELEASE
from nacos_core.features.changes.rollouts.cohorts import drop_covered, name_all
from nacos_core.features.changes.rollouts.commands import (
    AbortRollout,
    ContinueRollout,
    PauseRollout,
    StartCheckedRollout,
    StartRollout,
)
from nacos_core.features.changes.rollouts.evidence import Evidence
from nacos_core.features.changes.rollouts.reasons import say
from nacos_core.features.changes.rollouts.state import Rollout, Rollouts, Tally
from nacos_core.features.changes.rollouts.tasks.starting import read_plan
from nacos_core.features.changes.store.reasons import StoredReason
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config import gray
from nacos_core.features.config.error_redaction import hide_usage
from nacos_core.features.config.service import ConfigCommands
from nacos_core.old_data.stored_reasons import hide_names, list_parts
from nacos_core.results.rollouts import (
    CheckStatus,
    Kind,
    RolloutEvidence,
    RolloutStatus,
    WatchedAddresses,
)
from nacos_core.server.authorization import ANY, author_of, check, config_reader, may_view
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import GET, POST, Route, endpoint
from nacos_core.server.numbers import integer
from nacos_core.server.parameters import (
    ALWAYS,
    NAMESPACE_ID_INPUT,
    Input,
    Parameters,
    composed,
    document,
    optional_text,
    text,
)
from nacos_core.server.plans import PlanParameters
from nacos_core.server.response_styles import MissingParameter
from nacos_core.server.review_terms import read_terms


def _show_reason(call: Call, rollout: Rollout, reason: StoredReason) -> StoredReason:
    """Return a reason as the user may see it."""
    if reason and not all(may_view(call.context, call.request, key) for key in _find_keys(call, rollout)):
        return hide_names(reason)
    return reason


def _describe_check(call: Call, rollout: Rollout, evidence: Evidence, kind: Kind) -> CheckStatus:
    verdict = evidence.find_verdict(kind)
    state, reason = verdict.state, _show_reason(call, rollout, verdict.reason)
    if state == "good" and not rollout.selected.count:
        state, reason = "unknown", say("check-unwatched")
    return CheckStatus(kind, evidence.checks.show(kind), state, str(reason), list_parts(reason))


def _find_keys(call: Call, rollout: Rollout) -> list[Key]:
    """Return all configurations of a rollout, also after its end."""
    record = call.context.state[ChangeStore].find(rollout.name)
    return [rollout.key, *(each.key for each in record.configs), *record.filled] if record else [rollout.key]


def _describe_evidence(call: Call, rollout: Rollout, now_ms: int) -> RolloutEvidence:
    rollouts = call.context.state[Rollouts]
    evidence = rollouts.find_evidence(rollout)
    may_read = evidence.rejection and all(map(config_reader(call.context, call.request), _find_keys(call, rollout)))
    canaries = {each.ip for each in rollout.canaries}
    last = [each for each in rollout.cohorts if canaries.isdisjoint(each.ips)]
    return RolloutEvidence(
        without_canary=name_all(it for it in drop_covered(last) if may_view(call.context, call.request, it.config)),
        summary=rollouts.summarize(rollout, now_ms),
        addresses_count=rollout.selected.count,
        clients_count=evidence.clients_count,
        instances_count=evidence.instances_count,
        applied_count=evidence.applied_count,
        rejected_count=evidence.rejected_count,
        rejection=evidence.rejection if may_read else "",
        unheard_count=len(evidence.unheard),
        allowed_count=evidence.allowed_count,
        seconds=rollouts.count_watched_seconds(rollout, now_ms),
        checks=[_describe_check(call, rollout, evidence, kind) for kind in evidence.checks.kinds],
    )


def _describe(call: Call, rollout: Rollout) -> RolloutStatus:
    def count(tally: Tally, rejected_count: int = 0, failing_count: int = 0) -> WatchedAddresses:
        rejected_count = min(rejected_count, tally.count - tally.failed)  # each address counts once
        return WatchedAddresses(
            count=tally.count,
            gone_count=tally.gone,
            interrupted_count=tally.interrupted,
            unhealthy_count=tally.unhealthy,
            behind_count=tally.behind,
            rejected_count=rejected_count,
            failing_count=min(failing_count, tally.count - tally.failed - rejected_count),
        )

    evidence = call.context.state[Rollouts].find_evidence(rollout)
    is_halted = not rollout.ended_ms and call.context.cluster.is_paused_copy
    has_due_time = rollout.step and not rollout.ended_ms and not is_halted
    namespace, group, data_id = rollout.key
    record = call.context.state[ChangeStore].find(rollout.name)
    reason = _show_reason(call, rollout, rollout.explain_halt() if is_halted else rollout.reason)
    return RolloutStatus(
        id=rollout.id,
        namespace=namespace,
        group=group,
        data_id=data_id,
        state=rollout.phase,
        reason=str(reason),
        reason_parts=list_parts(reason),
        steps=rollout.steps,
        step=rollout.step,
        pause_seconds=rollout.pause_seconds,
        tolerance_percent=rollout.tolerance_percent,
        user=rollout.release.source_user,
        message=rollout.release.message,
        start_time=rollout.started_ms,
        due_time=rollout.round_ms + rollout.pause_seconds * 1000 if has_due_time else 0,
        end_time=rollout.ended_ms,
        selected=count(rollout.selected, evidence.rejected_count, evidence.find_verdict("health").failing_count),
        others=count(rollout.others),
        evidence=_describe_evidence(call, rollout, rollout.round_ms if is_halted else call.context.log_clock()),
        change_id=record.id if record else rollout.name,
        configs_count=len(record.configs) + len(record.filled) if record else 1,
        values_count=len(record.values) if record else 0,
    )


def _show(call: Call, id: object) -> RolloutStatus:
    return _describe(call, next(each for each in call.context.state[Rollouts] if each.id == id))


def _read_key(call: Call, data_id: str | None, group: str | None, namespace: str | None) -> Key:
    if not (group and data_id):
        raise MissingParameter("dataId" if group else "groupName")
    key = namespace_of(namespace), group, data_id
    check_key(*key)
    # Refusals confirm guesses of the content, and the reasons name clients.
    check(call.context, call.request, "w", "config", key)
    check(call.context, call.request, "r", "config", key)
    return key


def _post(action: str) -> tuple[Route, ...]:
    return POST(f"/nacos/v3/admin/cs/rollout{action}", f"/nacos/v3/console/cs/rollout{action}")


_KEY: Final[Key] = composed(
    _read_key,
    Input("dataId", "Name of the configuration within its group.", required=ALWAYS),
    Input("groupName", "Group.", required=ALWAYS),
    NAMESPACE_ID_INPUT,
)
_AUTHOR: Final[str | None] = composed(
    lambda call, name: author_of(call.context, call.request, name),
    Input("srcUser", "User for the history, if authentication is off."),
)


class NewRollout(PlanParameters):
    key: Key = _KEY
    content: str = document("content", "New content of the configuration.", required=ALWAYS)
    type: str = text("type", "Type of the content (default: that of the formal version).")
    values: str | None = optional_text(Input("values", ATTRIBUTES["values"].meaning))
    encrypted_data_key: str = text("encryptedDataKey", "Key with which a client has encrypted the content.")
    cas_md5: str = text("casMd5", "Start only if the formal version has this MD5.", header="casMd5")
    message: str = text("changeMessage", "Reason for the change, for the history and the audit log.")
    author: str | None = _AUTHOR


@endpoint((*_post(""), *_post("/checked")), access="permission", response=RolloutStatus, statuses=(500,))
async def start_rollout(call: Call, params: NewRollout) -> Deferred:
    """Give a new content to the clients of a configuration in steps, and take it back if they fail.

    Send outside checks to `/checked`.
    """
    context = call.context
    steps, pause_seconds, tolerance_percent, checks = await read_plan(context, params.plan)
    publication = context.own(ConfigCommands).build_publish(
        *params.key,
        params.content,
        params.type,
        {"values": params.values},
        cas_md5=params.cas_md5,
        encrypted_data_key=params.encrypted_data_key,
        source_user=params.author,
        source_ip=call.request.client_ip,
        message=read_message(params.message or read_terms(call.request).get("changeMessage")),
    )
    release = gray.build_publish_gray(publication, Terms(RELEASE, 0, "percent", "0"))
    explain = partial(hide_usage, config_reader(context, call.request), release.namespace)
    terms = release, steps, pause_seconds, tolerance_percent
    command = StartCheckedRollout(*terms, checks) if checks.kinds else StartRollout(*terms)
    return call.propose(command, partial(_show, call), explain)


class ActiveRollout(Parameters):
    key: Key = _KEY
    id: int = integer("id", "Act only if the active rollout of the configuration has this id.")
    author: str | None = _AUTHOR


@endpoint(_post("/pause"), access="permission", response=RolloutStatus, statuses=(404,))
def pause_rollout(call: Call, params: ActiveRollout) -> Deferred:
    """Keep a rollout in its step. It is still taken back if its clients fail."""
    return call.propose(PauseRollout(params.key, params.id, params.author), partial(_show, call))


@endpoint(_post("/continue"), access="permission", response=RolloutStatus, statuses=(404,), has_forecast=True)
def continue_rollout(call: Call, params: ActiveRollout) -> Deferred:
    """Resume a paused rollout, or allow the next step of one that waits for a person.

    For a set of changes, the user needs the right `w` on all of them.
    """
    rollouts, id = call.context.state[Rollouts], params.id
    if (rollout := rollouts.find_active(params.key)) and (staged := rollouts.staged.get(rollout.id)):
        id = id or rollout.id
        for edit in staged.apply.edits():
            check(call.context, call.request, "w", "config", edit.key)
        for value in staged.apply.values:
            check(call.context, call.request, "w", "value", (value.namespace, ANY, value.name))
    return call.propose(ContinueRollout(params.key, id, params.author), partial(_show, call))


@endpoint(_post("/abort"), access="permission", response=RolloutStatus, statuses=(404,))
def abort_rollout(call: Call, params: ActiveRollout) -> Deferred:
    """End a rollout. Its clients return to the formal version."""
    return call.propose(AbortRollout(params.key, params.id, params.author), partial(_show, call))


class FindRollouts(Parameters):
    namespace: str = composed(lambda call, name: name if name == ANY else namespace_of(name), NAMESPACE_ID_INPUT)
    group: str = text("groupName", "Only rollouts in this group.")
    data_id: str = text("dataId", "Only rollouts of configurations with this name.")


@endpoint(
    GET("/nacos/v3/admin/cs/rollout/list", "/nacos/v3/console/cs/rollout/list"),
    access="identity",
    response=list[RolloutStatus],
)
def list_rollouts(call: Call, params: FindRollouts) -> list[RolloutStatus]:
    """Return the rollouts that the user may view: the active ones, then the latest ended ones. `*`: all namespaces."""
    wanted = "" if params.namespace == ANY else params.namespace, params.group, params.data_id

    def is_wanted(key: Key) -> bool:
        is_named = all(name in ("", own) for name, own in zip(wanted, key, strict=True))
        return is_named and may_view(call.context, call.request, key)

    rollouts = (each for each in call.context.state[Rollouts] if may_view(call.context, call.request, each.key))
    return [_describe(call, each) for each in rollouts if any(map(is_wanted, _find_keys(call, each)))]
