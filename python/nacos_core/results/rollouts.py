"""Results about changes in steps."""

from typing import Literal, TypeAlias

import msgspec

from nacos_core.common.diagnostics import Diagnostic, Severity
from nacos_core.results.conversions import OptionalTime, Time

Ending: TypeAlias = Literal["finished", "taken-back", "aborted"]

Phase: TypeAlias = Literal["running", "paused", "waiting", Ending]


class WatchedAddresses(msgspec.Struct, rename="camel"):
    """The watched addresses of clients in one group, and their troubles at the last survey."""

    count: int
    gone_count: int
    interrupted_count: int
    """Their clients have disconnected and returned."""
    unhealthy_count: int
    behind_count: int
    rejected_count: int
    """Their clients have rejected the new version."""
    failing_count: int
    """Their health path fails."""


Kind: TypeAlias = Literal["health", "prometheus", "url"]

State: TypeAlias = Literal["good", "bad", "unknown"]


class ReasonPart(Diagnostic, frozen=True):
    """A phrase of the reason of a rollout, such as ``gone`` with ``count`` and ``total``.

    The code ``text`` stands for words without a code, which are also its argument.
    """

    text: str = ""
    """A node of the last release sends none."""
    severity: Severity = "note"


class CheckStatus(msgspec.Struct, rename="camel"):
    """An outside check, and its latest result."""

    kind: Kind
    target: str
    """Of a URL only the host: the rest may be secret."""
    state: State
    """``bad``: it has turned bad since the change. ``unknown`` is no pass."""
    reason: str
    reason_parts: list[ReasonPart] = []


class RolloutEvidence(msgspec.Struct, rename="camel"):
    """What the state of a rollout rests on. The counts concern the new version in the latest step."""

    summary: str
    """The other fields in words."""
    addresses_count: int
    clients_count: int
    instances_count: int
    """Registered instances of these clients."""
    applied_count: int
    """Addresses that have reported that they have applied the version."""
    rejected_count: int
    rejection: str
    """The reason of one client. Empty for users who may only view the configuration."""
    unheard_count: int
    """Addresses that have read the version and do not listen; at most 100."""
    allowed_count: int
    """Steps that a person has allowed without evidence."""
    seconds: int
    """For how long clients with the new version were watched."""
    checks: list[CheckStatus]
    without_canary: str
    """The services and configurations whose clients get the new version only in the last step."""


class RolloutStatus(msgspec.Struct, rename="camel"):
    """A rollout."""

    id: int
    """The number of the rollout. `change_id` names its change."""
    namespace: str = msgspec.field(name="namespaceId")
    group: str = msgspec.field(name="groupName")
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
    evidence: RolloutEvidence
    change_id: str
    configs_count: int
    """Configurations that it changes. `dataId` is the first."""
    values_count: int
    reason_parts: list[ReasonPart] = []

    started_at = Time("start_time")
    next_step_at = OptionalTime("due_time")
    ended_at = OptionalTime("end_time")


class StartedChange(msgspec.Struct, rename="camel"):
    """A change that is being rolled out."""

    change_id: str
    id: int
    """Its rollout in `/cs/rollout/list`."""
    warnings: list[str]
    """The clients that its steps cannot protect."""
