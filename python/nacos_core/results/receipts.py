"""The result of any write. It has a module of its own, because every write imports it."""

import msgspec


class Receipt(msgspec.Struct):
    """What a write has done."""

    id: str
    """Of its change. Empty if there is none, or if it is not certain."""
    state: str
    """That of its change, or `unchanged`."""
    warnings: list[str] = []
    cluster: str = ""
    """The id of the cluster, because each one counts its changes from 1."""
