"""The result of any write. It has a module of its own, because every write imports it."""

import msgspec

from nacos_core.common.diagnostics import Diagnostic, pair_warnings
from nacos_core.common.meetings import Meeting


class Receipt(msgspec.Struct):
    """What a write has done."""

    id: str
    """The id of its change. Empty if there is none, or if it is not certain."""
    state: str
    """The state of its change, or `unchanged`."""
    warnings: list[str] = []
    """The texts of ``diagnostics``."""
    cluster: str = ""
    """The id of the cluster, because each one counts its changes from 1."""
    meetings: list[Meeting] = []
    """The open changes that the write has met. Those that are not harmless are also among the warnings."""
    diagnostics: list[Diagnostic] = []
    """Its warnings."""

    def __post_init__(self) -> None:
        pair_warnings(self.warnings, self.diagnostics)
