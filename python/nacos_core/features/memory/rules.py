"""How much stored data fits into the memory of the smallest member, and the texts about it."""

from typing import Final, NamedTuple

from nacos_core.errors import MemoryFull
from nacos_core.replication.commands import Growth
from nacos_core.system.memory import MIB, STORED_SHARE
from nacos_core.system.troubles import Trouble

_RESERVE_SHARE: Final = 4
"""The reserve is this part of the limit, and comes on top of it."""
_WARNING_PERCENT: Final = 80


class Room(NamedTuple):
    """The room for stored data, which follows from the memory of one member."""

    memory_bytes: int
    address: str = ""
    """Of that member; empty for a single node."""

    @property
    def limit_bytes(self) -> int:
        """The size of the stored data above which ordinary writes are refused."""
        return self.memory_bytes // STORED_SHARE

    def find_missing(self, stored_bytes: int, growth: Growth) -> int:
        """Return how many bytes a write lacks; 0 if it fits."""
        reserve_bytes = self.limit_bytes // _RESERVE_SHARE if growth.may_use_reserve else 0
        return growth.bytes_count and max(0, stored_bytes + growth.bytes_count - self.limit_bytes - reserve_bytes)

    def refuse(self, stored_bytes: int, growth: Growth) -> MemoryFull:
        """Return the error for a write that does not fit."""
        return MemoryFull(
            f"the memory for stored data is full: it holds {stored_bytes / MIB:.1f} MiB, this change needs "
            f"{growth.bytes_count // 1024} KiB, and the limit is {self.limit_bytes / MIB:.1f} MiB, which follows from "
            f"the {self.memory_bytes // MIB} MiB of {self._owner}. Nothing was written: remove data, or raise the "
            "memory limit"
        )

    def find_troubles(self, stored_bytes: int) -> list[Trouble]:
        """Return the warning, if the data is near the limit or above it."""
        if stored_bytes * 100 < self.limit_bytes * _WARNING_PERCENT:
            return []
        text = (
            f"stored data fills more than {_WARNING_PERCENT} % of its share of the memory of {self._owner}, and at "
            "100 % writes that add data are refused: remove data, or raise the memory limit"
        )
        return [Trouble("memory_short", text, (self.address,) if self.address else ())]

    @property
    def _owner(self) -> str:
        return f"member {self.address}" if self.address else "this server"
