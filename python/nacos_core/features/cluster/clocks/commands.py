"""The command that corrects the time of the log."""

from typing import TYPE_CHECKING

from nacos_core.replication.commands import Command, Parts, RawOutcome, ResourceKey

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


class ShiftTime(Command, frozen=True, tag="time.shift"):
    """Set the difference between the stamps of entries and the date. Leases and pauses keep their remaining time."""

    need = "nothing"
    shift_ms: int

    def parts(self, state: StateMachine) -> Parts:
        """Return the time. The dates that features have stored move with it."""
        return (ResourceKey("time"),)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        state.shift_time(self.shift_ms, now_ms)
        return None
