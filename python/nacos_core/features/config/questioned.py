"""Which writes may meet objections. Clients and tools of Nacos get the answers of Nacos, which has none."""

from typing import Final

from nacos_core.features.config.change_sets import ApplyChanges
from nacos_core.features.config.commands import RollbackConfig
from nacos_core.features.config.edits import ConfigEdit
from nacos_core.features.config.gray_commands import PromoteGray, WithGray
from nacos_core.replication.commands import Command

_OWN_COMMANDS: Final = (ApplyChanges, WithGray, PromoteGray, RollbackConfig)
"""Only our own routes make these."""


def is_questioned(command: Command, is_of_own_writer: bool) -> bool:
    """Return whether a command changes configurations or values, and does not come from a client of Nacos."""
    return isinstance(command, _OWN_COMMANDS) or (is_of_own_writer and isinstance(command, ConfigEdit))
