"""The command with which the leader deletes records of the past."""

from typing import TYPE_CHECKING

import msgspec

from nacos_core.features.changes.review.commands.decisions import ForgetRequests
from nacos_core.features.changes.store.reach import Loss, Reach
from nacos_core.features.changes.store.records import Record
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.values.state import Values
from nacos_core.replication.commands import Command, Parts, RawOutcome, ResourceKey

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


class ForgetPast(Command, frozen=True, tag="history.forget"):
    """Delete old records. It names each one, so members agree even if they measure other sizes."""

    need = "nothing"

    event_ids: list[int] = msgspec.field(default_factory=list)
    changes: list[str] = msgspec.field(default_factory=list)
    versions: list[tuple[str, int]] = msgspec.field(default_factory=list)
    """Of values, each with its reference and its revision."""
    request_ids: list[int] = msgspec.field(default_factory=list)

    def parts(self, state: StateMachine) -> Parts:
        return ResourceKey("history"), ResourceKey("request")

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        losses = state.hub.configs.forget_events(self.event_ids)
        losses += map(_describe_loss, state[ChangeStore].delete(self.changes))
        for reference, revision in self.versions:
            if (by := state[Values].forget(reference, revision)) is not None:
                losses.append(((reference.partition("/")[0], "", ""), by.user or "", by.changed_ms))
        state[Reach].note(losses)
        return ForgetRequests(self.request_ids).apply(state, index, now_ms)


def _describe_loss(record: Record) -> Loss:
    namespace = record.instances.service[0] if record.instances else ""
    return (namespace, "", ""), record.user or "", record.time_ms
