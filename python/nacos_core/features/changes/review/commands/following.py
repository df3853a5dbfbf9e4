"""The command by which a request for some keys follows a change of other keys (docs/reference/keys.md)."""

from typing import TYPE_CHECKING, Final

from msgspec.structs import replace

from nacos_core.common.names import Key
from nacos_core.features.changes.review import planned
from nacos_core.features.changes.review.commands.shared import REQUESTS
from nacos_core.features.changes.review.edits import ReviewCommand, find_plain
from nacos_core.features.changes.review.state import Behind, Request, Reviews
from nacos_core.features.changes.rollouts.commands import StartChangeRollout
from nacos_core.features.config.change_sets import ApplyChanges
from nacos_core.features.config.commands import PublishConfig
from nacos_core.replication.commands import Command, Growth, Parts, RawOutcome, encode, md5

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


class RebaseRequest(ReviewCommand, frozen=True, tag="review.rebase"):
    """Give a request a content that was computed on a new base. The outcome is whether it still had that base.

    The proposer has found that the same keys go from the same old values to the same new ones. So the revision of the
    request stays, and with it an approval.
    """

    id: int
    revision: int
    key: Key
    base_md5: str
    is_due: bool
    """The base is the present version, whatever other changes are open."""
    content: bytes | None
    """None: there is no such content, so the request is outdated."""

    def parts(self, state: StateMachine) -> Parts:
        """Return the new publication too, which must pass the checks of any content."""
        request = state[Reviews].get(self.id)
        if request is None or self.content is None:
            return (REQUESTS,)
        edits = (edit for each in self._build_commands(state, request) for edit in find_plain(state, each))
        return REQUESTS, *(each for each in edits if each.key == self.key)

    def growth(self, state: StateMachine) -> Growth:
        """Count nothing, so that a lack of room outdates no request. ``Reviews.store`` limits their size."""
        return Growth()

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        reviews = state[Reviews]
        request = reviews.get(self.id)
        if request is None or request.revision != self.revision:
            return False
        for behind in reviews.list_behind(request, is_due=self.is_due):
            if (behind.keyed.key, md5(behind.base.content)) == (self.key, self.base_md5):
                rebased = None if self.content is None else self._rebase(state, request, behind)
                reviews.store(rebased or self._with_conflict(request, self.base_md5))
                return True
        return False

    def _rebase(self, state: StateMachine, request: Request, behind: Behind) -> Request | None:
        commands = [planned.rebase(state, each) for each in self._build_commands(state, request)]
        plan = {} if self.is_due else state[Reviews].find_plan(request)
        edit = next(each for each in planned.project(state, commands, plan) if each.key == self.key)
        if edit.after is None or edit.after.fields != behind.after.fields:
            return None
        # A value that has changed since the review must still outdate the request.
        seen = {each.reference: each for old in request.edits if old.key == self.key for each in old.used_values}
        edit = replace(edit, used_values=tuple(seen.get(each.reference, each) for each in edit.used_values))
        edits = [edit if each.key == self.key else each for each in request.edits]
        return replace(self._with_conflict(request, ""), commands=list(map(encode, commands)), edits=edits)

    def _with_conflict(self, request: Request, base_md5: str) -> Request:
        keyed = (replace(each, conflict_md5=base_md5) if each.key == self.key else each for each in request.keyed)
        return replace(request, keyed=tuple(keyed))

    def _build_commands(self, state: StateMachine, request: Request) -> list[Command]:
        return [self._with_content(each) for each in state[Reviews].decode(request)]

    def _with_content(self, command: Command) -> Command:
        match command:
            case StartChangeRollout():
                return replace(command, changes=self._with_content(command.changes))
            case ApplyChanges():
                changes = [replace(each, command=self._with_content(each.command)) for each in command.changes]
                return replace(command, changes=changes)
            case PublishConfig() if command.key == self.key:
                return replace(command, content=self.content)
        return command


COMMANDS: Final = (RebaseRequest,)
