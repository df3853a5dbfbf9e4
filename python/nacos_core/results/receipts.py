"""The result of any write. It has a module of its own, because every write imports it."""

import msgspec

from nacos_core.common.meetings import Meeting


class Receipt(msgspec.Struct):
    """What a write has done."""

    id: str
    """The id of its change. Empty if there is none, or if it is not certain."""
    state: str
    """The state of its change, or `unchanged`."""
    warnings: list[str] = []
    cluster: str = ""
    """The id of the cluster, because each one counts its changes from 1."""
    meetings: list[Meeting] = []
    """The open changes that the write has met. Those that are not harmless are also among the warnings."""
