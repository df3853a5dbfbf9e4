"""Which writes may meet objections. Clients and tools of Nacos get the answers of Nacos, which has none."""

from typing import Final, Protocol

from nacos_core.features.config.change_sets import ApplyChanges
from nacos_core.features.config.commands import RollbackConfig
from nacos_core.features.config.edits import ConfigEdit
from nacos_core.features.config.gray_commands import PromoteGray, WithGray
from nacos_core.replication.commands import Command

_OWN_COMMANDS: Final = (ApplyChanges, WithGray, PromoteGray, RollbackConfig)
"""Only our own routes make these."""


class Pending(Protocol):
    """A write, or a batch of publications."""

    @property
    def command(self) -> Command | None:
        """None for a batch."""

    @property
    def is_of_own_writer(self) -> bool:
        """Whether it has terms that no client of Nacos sends."""


def is_questioned(pending: Pending) -> bool:
    """Return whether a write changes configurations or values, and does not come from a client of Nacos."""
    if (command := pending.command) is None:  # publications
        return pending.is_of_own_writer
    return isinstance(command, _OWN_COMMANDS) or (isinstance(command, ConfigEdit) and pending.is_of_own_writer)
