"""How much stored data fits into the memory of the smallest member, and the texts about it."""

from typing import Final, NamedTuple

from nacos_core.errors import MemoryFull
from nacos_core.replication.commands import Growth
from nacos_core.replication.retention import WARNING_PERCENT, Tiers
from nacos_core.system.memory import MIB, find_stored_bytes_max
from nacos_core.system.troubles import Trouble

STORED_BYTES_MAX: Final = 3 * 1024 * MIB
"""With the reserve, this stays below the 4 GiB that a snapshot can hold."""
CHATTER_BYTES_MAX: Final = 32 * MIB
"""Chatter gives way above this size even if there is room, so that it slows no start and no backup."""
_RESERVE_SHARE: Final = 4
"""The reserve is this part of the limit, and comes on top of it."""
_RESTS_COUNT: Final = 50
"""The pause between two measurements is this many times as long as one takes."""
_HURRIED_RESTS_COUNT: Final = 8
_HURRY_SHARE: Final = 4


class Usage(NamedTuple):
    """What takes the room, at one measurement."""

    bytes_count: int = 0
    surplus_bytes: int = 0
    """The old records that give way to new data."""
    configs_bytes: int = 0
    """The current versions of configurations."""
    tiers: Tiers = Tiers()
    writers: tuple[tuple[str, int], ...] = ()
    """Name and bytes of those with the most old records."""
    expiry_ms: int | None = None
    """The time of the oldest record that goes after the retention time. Events have a task of their own."""

    @property
    def stored_bytes(self) -> int:
        """The data that does not give way."""
        return max(0, self.bytes_count - self.surplus_bytes)

    def find_rest_seconds(self, took_seconds: float, estimated_bytes: int) -> float:
        """Return the pause after this measurement, given the estimate of the present size.

        Eviction follows a measurement, and the process keeps the memory of its peak. So many writes shorten the pause.
        """
        grown_bytes = estimated_bytes - self.bytes_count
        is_hurried = grown_bytes > max(CHATTER_BYTES_MAX, self.bytes_count) // _HURRY_SHARE
        return took_seconds * (_HURRIED_RESTS_COUNT if is_hurried else _RESTS_COUNT)


class Room(NamedTuple):
    """The room for stored data, which follows from the memory of one member."""

    memory_bytes: int
    address: str = ""
    """Of that member; empty for a single node."""

    @property
    def limit_bytes(self) -> int:
        """The size of the stored data above which ordinary writes are refused."""
        return min(find_stored_bytes_max(self.memory_bytes), STORED_BYTES_MAX)

    def find_missing(self, stored_bytes: int, growth: Growth) -> int:
        """Return how many bytes a write lacks; 0 if it fits."""
        reserve_bytes = self.limit_bytes // _RESERVE_SHARE if growth.may_use_reserve else 0
        return growth.bytes_count and max(0, stored_bytes + growth.bytes_count - self.limit_bytes - reserve_bytes)

    def find_excess(self, usage: Usage) -> int:
        """Return how many bytes of old records must go although no write waits."""
        over_limit_bytes = min(usage.bytes_count - self.limit_bytes, usage.surplus_bytes)
        return max(0, over_limit_bytes, usage.tiers.chatter - CHATTER_BYTES_MAX)

    def refuse(self, usage: Usage, growth: Growth) -> MemoryFull:
        """Return the error for a write that does not fit."""
        cause = "the size of a snapshot" if self._is_largest else f"the {self.memory_bytes // MIB} MiB of {self._owner}"
        text = (
            f"the memory for stored data is full: it holds {usage.stored_bytes / MIB:.1f} MiB, this change needs "
            f"{growth.bytes_count // 1024} KiB, and the limit is {self.limit_bytes / MIB:.1f} MiB, which follows from "
            f"{cause}. Nothing was written: remove data{self._other_remedy}"
        )
        return MemoryFull(text)

    def find_troubles(self, usage: Usage) -> list[Trouble]:
        """Return a warning if the data is near the limit, alone or with the history of the retention time."""
        members, warning_bytes = (self.address,) if self.address else (), self.limit_bytes * WARNING_PERCENT / 100
        share = f"more than {WARNING_PERCENT} % of its share of the memory of {self._owner}, and at 100 %"
        if usage.stored_bytes >= warning_bytes:
            text = f"stored data fills {share} writes that add data are refused: remove data{self._other_remedy}"
            return [Trouble("memory_short", text, members)]
        if usage.stored_bytes + min(usage.tiers.promised, usage.surplus_bytes) >= warning_bytes:
            text = (
                f"stored data with its history fills {share} the heaviest writers lose history before the retention "
                f"time ends: lower --config-history-days{self._other_remedy}. `nacos-core doctor` names these writers"
            )
            return [Trouble("history_short", text, members)]
        return []

    @property
    def _is_largest(self) -> bool:
        return self.limit_bytes == STORED_BYTES_MAX

    @property
    def _other_remedy(self) -> str:
        return "" if self._is_largest else ", or raise the memory limit"

    @property
    def _owner(self) -> str:
        return f"member {self.address}" if self.address else "this server"
