"""The step of the stage ``protections``."""

from typing import TYPE_CHECKING

from nacos_core.errors import CommandRefused, ConfigRefused
from nacos_core.features.config.commands import ConfigEdit, check_fillings, find_config_edits
from nacos_core.features.config.protections import check_protections

if TYPE_CHECKING:
    from collections.abc import Sequence

    from nacos_core.replication.state_machine import StateMachine
    from nacos_core.server.background import Background
    from nacos_core.server.writes import Request, Write


class Protections:
    """Refuses writes that would remove the encryption or the schema of a configuration."""

    def __init__(self, state: "StateMachine", background: "Background") -> None:
        self._state = state
        self._background = background

    def check(self, write: "Write") -> bool:
        """Raise ``ConfigRefused`` if a write would remove a protection."""
        for edit in find_config_edits(write.command, self._state):
            if lost := check_protections(self._state.hub, edit):
                raise lost
        return True

    async def check_all(self, request: "Request | None", writes: "Sequence[Write]") -> None:
        """Leave out the parts of a bulk write that would remove a protection.

        Raises:
            CommandRefused: a part cannot be filled in, or would replace a template. The log would refuse it only after
                other parts were written.
        """
        await self._background.for_each(writes, self._mark)

    def _mark(self, write: "Write") -> None:
        try:
            self.check(write)
        except ConfigRefused as error:
            write.refusal = error.with_traceback(None)
            return
        if isinstance(write.command, ConfigEdit):  # an apply is one command, and checks its own edits
            try:
                check_fillings([write.command], self._state)
            except CommandRefused as error:
                raise CommandRefused(f"{error}. Nothing was written") from None
