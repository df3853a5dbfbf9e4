"""The simulated disk of a node, with delays and all kinds of disk failures."""

from dataclasses import dataclass
from random import Random
from typing import Final

from nacos_core._core import Log, SimulatedDisk

SEGMENT_BYTES: Final = 16 * 1024
"""Small, so that logs of a few minutes have many segments."""
CACHE_BYTES: Final = 64 * 1024
BLOCK_BYTES: Final = 4096
DAMAGES: Final = ("flipped bit", "zeroed block", "zeroed end", "shortened", "missing", "unreadable")
SLOW_SYNC_SHARE: Final = 0.002
SYNC_SECONDS_MAX: Final = 3.0
"""Longer pauses count as a failed disk: see the time limits in healing.py."""


@dataclass(frozen=True, slots=True)
class DiskProfile:
    """Duration of a sync. Some syncs take a hundred times as long."""

    sync_min_seconds: float = 0.0002
    sync_max_seconds: float = 0.002


class Disk:
    """The disk of a node. It survives the processes that use it."""

    def __init__(self, rng: Random, profile: DiskProfile) -> None:
        self.slowness = 1.0
        """Factor by which syncs are slower than usual."""
        self._rng = rng
        self._profile = profile
        self._files = SimulatedDisk(rng.getrandbits(64))
        self._salt = rng.getrandbits(64)
        self._has_witness = False

    def open_log(self, *, needs_witness: bool | None = None) -> Log:
        """Open the log. Raise LogError if it is damaged. By default it needs a witness after its first use."""
        log = Log.open_simulated(
            self._files,
            segment_bytes=SEGMENT_BYTES,
            cache_bytes=CACHE_BYTES,
            salt=self._salt,
            needs_witness=self._has_witness if needs_witness is None else needs_witness,
        )
        self._has_witness = True
        return log

    @property
    def used_bytes(self) -> int:
        """Return the size of all files."""
        return sum(length for _, length in self._files.files())

    def copy(self, log: Log) -> Disk:
        """Return another disk with the content of ``log``, which is open on this disk."""
        disk = Disk(self._rng, self._profile)
        copied = disk.open_log()
        copied.set_hard_state(log.term, log.vote)
        if (snapshot := log.load_snapshot()) is not None:
            copied.save_snapshot(*snapshot)
        while copied.last_index < log.last_index:
            entries = log.slice(copied.last_index + 1, log.last_index, CACHE_BYTES)
            copied.try_append(copied.last_index, copied.last_term, [(term, payload) for _, term, payload in entries])
        copied.commit(log.committed_index)
        copied.mark_commit()
        copied.close()
        return disk

    def sync_seconds(self) -> float:
        """Return the duration of the next sync."""
        rng, profile = self._rng.random, self._profile
        seconds = profile.sync_min_seconds + (profile.sync_max_seconds - profile.sync_min_seconds) * rng()
        if rng() < SLOW_SYNC_SHARE:
            seconds *= 100
        return min(seconds * self.slowness, SYNC_SECONDS_MAX)

    def stop_within(self, operations_count: int) -> None:
        """Stop the machine during one of the next ``operations_count`` disk operations."""
        self._files.set_faults(stop_at_operation=self._rng.randrange(operations_count))

    def fail_next_sync(self) -> None:
        """Let the next sync fail. Its data is lost at the next power cut."""
        self._files.set_faults(fail_sync=1)

    def fill(self) -> None:
        """Leave little free space until ``mend`` or the next crash."""
        self._files.set_faults(capacity_bytes=self.used_bytes + self._rng.randrange(4096))

    def mend(self) -> None:
        """Remove failed syncs and the space limit, as a crash does."""
        self._files.set_faults()

    def remove_faults(self) -> None:
        """Remove all faults."""
        self.slowness = 1.0
        self.mend()

    def crash(self, *, is_power_cut: bool) -> None:
        """End the process that uses the disk. A power cut also loses some or all of the unsynced data."""
        if is_power_cut:
            self._files.cut_power()
        else:
            self._files.kill_process()

    def damage(self, name_part: str = "", kind: str = "flipped bit") -> str:
        """Damage a random file whose name contains ``name_part`` in a way of ``DAMAGES``. Return a description."""
        files = [(name, length) for name, length in self._files.files() if length and name_part in name]
        if not files:
            return "no file is left to damage"
        name, length = self._rng.choice(files)
        byte = self._rng.randrange(length)
        match kind:
            case "flipped bit":
                self._files.flip_bit(name, byte, self._rng.randrange(8))
            case "zeroed block":
                self._files.zero(name, byte - byte % BLOCK_BYTES, byte - byte % BLOCK_BYTES + BLOCK_BYTES)
            case "zeroed end":
                self._files.zero(name, byte, length)
            case "shortened":
                self._files.shorten(name, byte)
            case "missing":
                self._files.lose(name)
            case _:
                self._files.make_unreadable(name)
        return f"{name} at byte {byte}: {kind}"

    def lose_newest_segment(self) -> None:
        """Let the newest segment vanish. The others look like a whole log."""
        self._files.lose(max(name for name, _ in self._files.files() if name.startswith("segment")))
