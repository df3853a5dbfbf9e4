"""A pool of clients that make calls at random intervals."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from random import Random

import trio

from simulation.clients import ClientProfile
from simulation.nodes.calls import Calls
from simulation.nodes.machine import Process
from simulation.nodes.scheduling import TrioTimeline


@dataclass(frozen=True, slots=True)
class PoolSettings:
    """Settings shared by all clients of a cluster."""

    timeline: TrioTimeline
    profile: ClientProfile
    calls: Calls
    processes: Callable[[], Sequence[Process]]
    """Returns the running processes in a defined order."""


class ClientPool:
    """Clients of one kind."""

    def __init__(self, settings: PoolSettings) -> None:
        self.is_open = True
        """False: the clients make no new calls."""
        self._timeline = settings.timeline
        self._profile = settings.profile
        self._calls = settings.calls
        self._processes = settings.processes

    async def _run_client(
        self, name: str, call: Callable[[Process, Random], Awaitable[object]], pauses: float = 1
    ) -> None:
        """Run one client: call random processes while ``is_open`` is set, with ``pauses`` times the usual pause."""
        pause_seconds = pauses * self._profile.pause_seconds
        rng = self._timeline.rng(name)
        while self.is_open:
            await trio.sleep(rng.expovariate(1 / pause_seconds))
            process = self._choose_process(rng)
            if process is not None and self.is_open:
                await call(process, rng)

    def _choose_process(self, rng: Random) -> Process | None:
        processes = self._processes()
        return processes[rng.randrange(len(processes))] if processes else None
