"""Types for proposing commands to the log and receiving their outcomes."""

from collections.abc import Callable
from typing import TYPE_CHECKING, TypeAlias

from nacos_core.errors import NacosCoreError
from nacos_core.replication.state_machine import Outcome

if TYPE_CHECKING:
    from nacos_core.replication.commands import Command

Result: TypeAlias = Outcome | NacosCoreError
"""The outcome of a command, or the error if it was not applied."""

Complete: TypeAlias = Callable[[Result], None]
Propose: TypeAlias = Callable[["Command", Complete], None]
Confirm: TypeAlias = Callable[[Callable[[NacosCoreError | None], None]], None]
