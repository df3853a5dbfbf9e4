"""A step of the stage ``validation``: it refuses writes that would remove the encryption or the schema."""

from typing import TYPE_CHECKING

from nacos_core.errors import CommandRefused, ConfigRefused
from nacos_core.features.config import protections
from nacos_core.features.config.edits import ConfigEdit, check_fillings, find_config_edits

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine
    from nacos_core.server.steps import Write


def check_protections(state: StateMachine, write: Write) -> None:
    """Raise ``ConfigRefused`` if a write would remove a protection.

    Raises:
        CommandRefused: a part of a bulk write would do so, would replace a template, or cannot be filled in. The log
            would refuse it only after other parts were written. An apply is one command, and fills in its own edits.
    """
    part = write.command if write.label is not None and isinstance(write.command, ConfigEdit) else None
    try:
        for edit in find_config_edits(write.command, state):
            if lost := protections.check_protections(state.hub, edit):
                raise lost
        if part is not None:
            check_fillings([part], state)
    except (CommandRefused, ConfigRefused) as error:
        if part is None:
            raise
        raise CommandRefused(t"{error}. Nothing was written") from None
