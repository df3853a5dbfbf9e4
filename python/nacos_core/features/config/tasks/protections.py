"""The step of the stage ``protections``."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from nacos_core.errors import CommandRefused, ConfigRefused
from nacos_core.features.config.edits import ConfigEdit, check_fillings, find_config_edits
from nacos_core.features.config.protections import check_protections

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine
    from nacos_core.server.background import Background
    from nacos_core.server.writes import Request, Write


class Protections:
    """Refuses writes that would remove the encryption or the schema of a configuration."""

    def __init__(self, state: StateMachine, background: Background) -> None:
        self._state = state
        self._background = background

    def check(self, write: Write) -> bool:
        """Raise ``ConfigRefused`` if a write would remove a protection."""
        for edit in find_config_edits(write.command, self._state):
            if lost := check_protections(self._state.hub, edit):
                raise lost
        return True

    async def check_all(self, request: Request | None, writes: Sequence[Write]) -> None:
        """Refuse a bulk write as a whole. The log would refuse a part only after others were written.

        Raises:
            CommandRefused, ConfigRefused: a part would remove a protection or a template, or cannot be filled in.
        """
        await self._background.for_each(writes, self._check_part)

    def _check_part(self, write: Write) -> None:
        command = write.command.unwrap()  # in a protected namespace, it has got a permit
        if not isinstance(command, ConfigEdit):  # an apply is one command, and fills in its own edits
            self.check(write)
            return
        try:
            self.check(write)
            check_fillings([command], self._state)
        except (CommandRefused, ConfigRefused) as error:
            raise CommandRefused(f"{error}. Nothing was written") from None
