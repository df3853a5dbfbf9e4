"""The outermost command of a write: it makes sure that what was checked is what is committed, and only once."""

from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.domain.releases import CHECKS_IN_THE_LOG
from nacos_core.features.changes.review.edits import ReviewCommand
from nacos_core.features.changes.review.revisions import OtherChanges, Resources, Revisions, holds
from nacos_core.features.changes.review.state import Reviews
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.replication.applied_requests import AppliedRequests, RequestId
from nacos_core.replication.commands import OUTDATED, Command, NotApplied, Parts, RawOutcome, Refusal

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


class Checked(ReviewCommand, frozen=True, tag="write.checked"):
    """Apply a command, unless its checks are outdated, or another attempt of its request was applied."""

    min_version = CHECKS_IN_THE_LOG

    change: msgspec.Raw
    revisions: Revisions
    request: RequestId | None = None
    forced: tuple[str, ...] = ()
    """The codes of the objections that its sender has overridden."""

    def parts(self, state: StateMachine) -> Parts:
        return (state.decode_command(self.change),)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        if self.request is not None and state[AppliedRequests].is_repeated(self.request):
            return Refusal("refused", "another attempt of this request was applied")
        command: Command = state.decode_command(self.change)
        resources = Resources().add(state, command)
        if not holds(state, self.revisions, resources):
            return OUTDATED
        outcome = state[Reviews].apply_unless_protected(command, index, now_ms)
        if not isinstance(outcome, NotApplied):
            state[OtherChanges].count += resources.has_others
            if self.forced:
                state[ChangeStore].note_forced(self.forced)
            if self.request is not None:
                state[AppliedRequests].note(self.request, outcome)
        return outcome


class Unchanged(ReviewCommand, frozen=True, tag="write.unchanged"):
    """Remember a request that had nothing to change. Its retry must not undo what others have written since."""

    min_version = CHECKS_IN_THE_LOG
    need = "nothing"

    request: RequestId

    def parts(self, state: StateMachine) -> Parts:
        return ()

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        if not state[AppliedRequests].is_repeated(self.request):
            state[AppliedRequests].note(self.request, None)
        return None


COMMANDS: Final = (Checked, Unchanged)
