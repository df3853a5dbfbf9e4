"""Which writes may meet objections. Clients and tools of Nacos get the answers of Nacos, which has none."""

from typing import TYPE_CHECKING, Final

from nacos_core.features.config.change_sets import ApplyChanges
from nacos_core.features.config.commands import RollbackConfig
from nacos_core.features.config.edits import ConfigEdit
from nacos_core.features.config.gray_commands import PromoteGray, WithGray

if TYPE_CHECKING:
    from nacos_core.server.steps import Batch, Write

_OWN_COMMANDS: Final = (ApplyChanges, WithGray, PromoteGray, RollbackConfig)
"""Only our own routes make these."""


def is_questioned(pending: Write | Batch) -> bool:
    """Return whether a write changes configurations or values, and does not come from a client of Nacos."""
    if (command := pending.command) is None:  # publications
        return pending.is_of_own_writer
    return isinstance(command, _OWN_COMMANDS) or (isinstance(command, ConfigEdit) and pending.is_of_own_writer)
