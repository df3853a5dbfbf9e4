"""The command that checks the refusals of a computed write again, in the order of the log."""

from typing import TYPE_CHECKING, Any, Final

from nacos_core.common.names import Key
from nacos_core.errors import CommandRefused
from nacos_core.features.changes.review.bases import Base, check_computed
from nacos_core.features.changes.review.commands.protections import Permit
from nacos_core.features.changes.review.merging import check_conditions
from nacos_core.features.changes.store.commands import PartOf
from nacos_core.features.config.change_sets import revision_of
from nacos_core.features.config.gray_commands import PromoteGray
from nacos_core.replication.commands import Command, Parts, RawOutcome, Refusal, encode, walk

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

PROMOTION_UNDOES: Final = "the formal version has changed during the release, and a promotion would undo that"


class Guarded(Command, frozen=True, tag="change.guarded"):
    """Apply a command, unless it would revert a change that came between the checks of its proposer and its entry."""

    change: Any
    """A command; after decoding, the list of its fields."""
    computed_keys: tuple[Key, ...]
    seen: tuple[Base, ...]
    """The formal contents that must still be there. The MD5 of a publication also suits a removed one."""
    revision: str = ""
    """The revision that the first computed configuration must still have. An MD5 says nothing of its attributes."""

    def parts(self, state: StateMachine) -> Parts:
        return (self._decode(state),)

    def _decode(self, state: StateMachine) -> Command:
        return self.change if isinstance(self.change, Command) else state.decode_command(encode(self.change))

    def unwrap(self) -> Command:
        return self.change  # type: ignore[no-any-return]

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        command = self._decode(state)
        write = next(each for each in walk(command, state) if not isinstance(each, PartOf | Permit))
        if check_conditions(state, write) is None:  # otherwise it gets the refusal that clients know
            if any(state.hub.configs.md5(*each.key) != each.md5 for each in self.seen):
                if isinstance(write, PromoteGray):
                    raise CommandRefused(PROMOTION_UNDOES)
                return Refusal("cas")
            if self.revision and revision_of(state.hub.configs.get(*self.computed_keys[0])) != self.revision:
                return Refusal("cas")
            check_computed(state, [write], self.computed_keys)
        return state.apply_command(command, index, now_ms)


COMMANDS: Final = (Guarded,)
