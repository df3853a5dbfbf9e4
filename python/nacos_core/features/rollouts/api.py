"""Endpoints of rollouts. Their responses contain neither contents nor digests."""

from functools import partial
from typing import Final

import msgspec

from nacos_core.common.names import Key, namespace_of
from nacos_core.features.config import gray
from nacos_core.features.config.attributes import ATTRIBUTES
from nacos_core.features.config.discretion import hide_usage
from nacos_core.features.config.rules import check_key, read_message
from nacos_core.features.config.service import ConfigCommands
from nacos_core.features.rollouts import plan
from nacos_core.features.rollouts.commands import AbortRollout, ContinueRollout, PauseRollout, StartRollout
from nacos_core.features.rollouts.state import Phase, Rollout, Rollouts, Tally
from nacos_core.features.rollouts.survey import RELEASE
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
from nacos_core.server.writers import MissingParameter

_PAUSED_COPY: Final = (
    "this cluster is a restored copy, so it watches no client and takes no step until `nacos-core cluster resume`"
)


class WatchedAddresses(msgspec.Struct, rename="camel"):
    """The watched addresses of clients in one group, and their troubles at the last survey."""

    count: int
    gone_count: int
    interrupted_count: int
    """Their clients have disconnected and returned."""
    unhealthy_count: int
    behind_count: int


class RolloutStatus(msgspec.Struct, rename="camel"):
    """A rollout."""

    id: int
    namespace_id: str
    group_name: str
    data_id: str
    state: Phase
    reason: str
    """Why it has this state, why its step is repeated, or why it makes no progress."""
    steps: list[int]
    step: int
    """Number of the current step, from 1; 0 before the first."""
    pause_seconds: int
    tolerance_percent: int
    user: str | None
    message: str
    start_time: int
    due_time: int
    """End of the pause of the current step; 0 if there is none."""
    end_time: int
    """0 until it has ended."""
    selected: WatchedAddresses
    """Those that get the new version."""
    others: WatchedAddresses


def _describe(call: Call, rollout: Rollout) -> RolloutStatus:
    def count(tally: Tally) -> WatchedAddresses:
        return WatchedAddresses(
            count=tally.count,
            gone_count=tally.gone,
            interrupted_count=tally.interrupted,
            unhealthy_count=tally.unhealthy,
            behind_count=tally.behind,
        )

    is_halted = not rollout.ended_ms and call.context.cluster.is_paused_copy
    has_due_time = rollout.step and not rollout.ended_ms and not is_halted
    namespace, group, data_id = rollout.key
    return RolloutStatus(
        id=rollout.id,
        namespace_id=namespace,
        group_name=group,
        data_id=data_id,
        state=rollout.phase,
        reason="; ".join(filter(None, (rollout.reason, _PAUSED_COPY))) if is_halted else rollout.reason,
        steps=rollout.steps,
        step=rollout.step,
        pause_seconds=rollout.pause_seconds,
        tolerance_percent=rollout.tolerance_percent,
        user=rollout.release.source_user,
        message=rollout.release.message,
        start_time=rollout.started_ms,
        due_time=rollout.round_ms + rollout.pause_seconds * 1000 if has_due_time else 0,
        end_time=rollout.ended_ms,
        selected=count(rollout.selected),
        others=count(rollout.others),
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


class NewRollout(Parameters):
    key: Key = _KEY
    content: str = document("content", "New content of the configuration.", required=ALWAYS)
    type: str = text("type", "Type of the content (default: that of the formal version).")
    values: str | None = optional_text(Input("values", ATTRIBUTES["values"].meaning))
    encrypted_data_key: str = text("encryptedDataKey", "Key with which a client has encrypted the content.")
    cas_md5: str = text("casMd5", "Start only if the formal version has this MD5.", header="casMd5")
    steps: str = text("steps", f"Rising percentages (default: {plan.STEPS_DEFAULT}).", default=plan.STEPS_DEFAULT)
    pause_seconds: int = integer(
        "pauseSeconds",
        f"How long each step is watched (default: {plan.PAUSE_SECONDS_DEFAULT}).",
        default=plan.PAUSE_SECONDS_DEFAULT,
    )
    tolerance_percent: int = integer(
        "tolerancePercent",
        f"Share of a step's addresses that may fail without consequence (default: {plan.TOLERANCE_PERCENT_DEFAULT}).",
        default=plan.TOLERANCE_PERCENT_DEFAULT,
    )
    message: str = text("changeMessage", "Reason for the change, for the history and the audit log.")
    author: str | None = _AUTHOR


@endpoint(_post(""), access="permission", response=RolloutStatus, statuses=(500,))
def start_rollout(call: Call, params: NewRollout) -> Deferred:
    """Give a new content to the clients of a configuration in steps, and take it back if they fail."""
    context = call.context
    steps, pause_seconds, tolerance_percent = plan.parse_plan(
        params.steps, params.pause_seconds, params.tolerance_percent
    )
    publication = context.own(ConfigCommands).build_publish(
        *params.key,
        params.content,
        params.type,
        {"values": params.values},
        cas_md5=params.cas_md5,
        encrypted_data_key=params.encrypted_data_key,
        source_user=params.author,
        source_ip=call.request.client_ip,
        message=read_message(params.message),
    )
    release = gray.build_publish_gray(publication, gray.Terms(RELEASE, 0, "percent", "0"))
    explain = partial(hide_usage, config_reader(context, call.request), release.namespace)
    command = StartRollout(release, steps=steps, pause_seconds=pause_seconds, tolerance_percent=tolerance_percent)
    return call.propose(command, partial(_show, call), explain)


class ActiveRollout(Parameters):
    key: Key = _KEY
    id: int = integer("id", "Act only if the active rollout of the configuration has this id.")
    author: str | None = _AUTHOR


@endpoint(_post("/pause"), access="permission", response=RolloutStatus, statuses=(404,))
def pause_rollout(call: Call, params: ActiveRollout) -> Deferred:
    """Keep a rollout in its step. It is still taken back if its clients fail."""
    return call.propose(PauseRollout(params.key, params.id, params.author), partial(_show, call))


@endpoint(_post("/continue"), access="permission", response=RolloutStatus, statuses=(404,))
def continue_rollout(call: Call, params: ActiveRollout) -> Deferred:
    """Resume a paused rollout, or allow the next step of one that waits for a person."""
    return call.propose(ContinueRollout(params.key, params.id, params.author), partial(_show, call))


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
    return [
        _describe(call, each)
        for each in call.context.state[Rollouts]
        if all(name in ("", own) for name, own in zip(wanted, each.key, strict=True))
        and may_view(call.context, call.request, each.key)
    ]
