"""The last hour of a node in numbers, for the charts of the web console, and its heaviest clients.

A task reads the counters of the metrics every few seconds. Requests pay nothing for them.
"""

from collections import deque
from collections.abc import Callable
from functools import partial
from typing import Final, NamedTuple

import msgspec
import trio

from nacos_core._core import Hub
from nacos_core.consensus.raft.driver import RaftDriver
from nacos_core.replication.proposals import Complete, Result
from nacos_core.server.push.driver import Pushes
from nacos_core.server.steps import Batch, Write
from nacos_core.system.clock import WallClock, monotonic_seconds
from nacos_core.system.resources import resident_bytes

SAMPLE_SECONDS: Final = 10
SAMPLES_COUNT: Final = 360


_HEAVIEST_COUNT: Final = 50
"""Addresses that are kept for their bytes. As many are kept for their requests."""
_APPLICATION_CHARACTERS_MAX: Final = 200
"""Clients choose this name, and it is sent to other members."""


class Sample(msgspec.Struct, frozen=True, rename="camel", gc=False):
    """A node during some seconds. Times without any event are null."""

    time: int
    """End of the interval, in milliseconds since 1970."""
    http_requests: float
    """Per second, as all rates here."""
    grpc_requests: float
    pushes: float
    failed_pushes: float
    write_ms: float | None
    """Average time until a write was applied."""
    push_ms: float | None
    """Average time until a client acknowledged a push."""
    delay_ms: float
    """Longest time that a due task had to wait, as requests do."""
    connections: int
    memory_bytes: int
    processors: float
    """Processor time per second: 1 is one busy processor."""
    stalls: int
    """Number of pauses and slow syncs that were logged."""


class AddressLoad(msgspec.Struct, frozen=True, rename="camel", gc=False):
    """The load that all HTTP and gRPC connections from one address caused during the last sample."""

    ip: str
    """Of the socket, so that of a proxy if there is one."""
    app_name: str
    """Of one of its gRPC connections; empty: none."""
    connections: int
    """Those that were open at the end."""
    requests: float
    """Per second."""
    sent_bytes: float
    """Responses and pushes per second, after compression."""
    unsent_bytes: int
    """Output that it had not read at the end."""


class _Counters(NamedTuple):
    """Counters since the start of the node."""

    http_requests: int
    grpc_requests: int
    timed_writes: int
    pushes: int
    failed_pushes: int
    write_seconds: float
    push_seconds: float
    cpu_seconds: float
    stalls: int


class Samples:
    """The samples of the last hour.

    Args:
        cpu_seconds: returns the CPU time used by this process so far.
    """

    def __init__(
        self,
        hub: Hub,
        pushes: Pushes,
        wall_clock: WallClock,
        cpu_seconds: Callable[[], float],
        raft: RaftDriver,
    ) -> None:
        self.kept: deque[Sample] = deque(maxlen=SAMPLES_COUNT)
        """The oldest first."""
        self.heaviest: list[AddressLoad] = []
        """The addresses with the most requests or bytes during the last sample."""
        self._hub = hub
        self._pushes = pushes
        self._wall_clock = wall_clock
        self._cpu_seconds = cpu_seconds
        self._raft = raft
        self._is_timing = False
        self._timed_count = 0
        self._write_seconds = 0.0

    def time_write(self, write: Write) -> None:
        """Measure the time until a write is applied. Only one is measured at a time, so parallel writes pay nothing."""
        if not self._is_timing:
            self._is_timing = True
            write.complete = partial(self._end_timing, monotonic_seconds(), write.complete)

    def time_batch(self, batch: Batch) -> bool:
        """Measure the first write of a batch, like ``time_write``. No step follows that could give the batch back."""
        if not self._is_timing:
            self._is_timing = True
            batch.completes[0] = partial(self._end_timing, monotonic_seconds(), batch.completes[0])
        return True

    def _end_timing(self, started: float, complete: Complete, result: Result) -> None:
        self._is_timing = False
        self._timed_count += 1
        self._write_seconds += monotonic_seconds() - started
        complete(result)

    async def run(self) -> None:
        """Take samples until cancelled."""
        before, started = self._count(), trio.current_time()
        while True:
            delay_seconds = await _longest_delay()
            counters, now = self._count(), trio.current_time()
            self.kept.append(self._sample(before, counters, now - started, delay_seconds))
            self.heaviest = self._take_heaviest(now - started)
            before, started = counters, now

    def _take_heaviest(self, seconds: float) -> list[AddressLoad]:
        return [
            AddressLoad(
                ip=ip,
                app_name=application[:_APPLICATION_CHARACTERS_MAX],
                connections=connections,
                requests=round(requests / seconds, 2),
                sent_bytes=round(sent / seconds, 2),
                unsent_bytes=unsent,
            )
            for ip, application, connections, requests, sent, unsent in self._hub.connections.take_heaviest(
                _HEAVIEST_COUNT
            )
        ]

    def _count(self) -> _Counters:
        counts, services, configs = (
            self._hub.counts(),
            self._pushes.service_metrics.ever,
            self._pushes.config_metrics.ever,
        )
        return _Counters(
            http_requests=counts["http_requests"],
            grpc_requests=counts["grpc_requests"],
            timed_writes=self._timed_count,
            pushes=services.acknowledged_count + configs.acknowledged_count,
            failed_pushes=services.failed_count + configs.failed_count,
            write_seconds=self._write_seconds,
            push_seconds=services.waited_seconds + configs.waited_seconds,
            cpu_seconds=self._cpu_seconds(),
            stalls=self._raft.stalls_count,
        )

    def _sample(self, before: _Counters, after: _Counters, seconds: float, delay_seconds: float) -> Sample:
        new = _Counters(*(now - then for now, then in zip(after, before, strict=True)))  # type: ignore[arg-type]

        def rate(count: float) -> float:
            return round(count / seconds, 2)

        return Sample(
            time=self._wall_clock(),
            http_requests=rate(new.http_requests),
            grpc_requests=rate(new.grpc_requests),
            pushes=rate(new.pushes),
            failed_pushes=rate(new.failed_pushes),
            write_ms=_average_ms(new.write_seconds, new.timed_writes),
            push_ms=_average_ms(new.push_seconds, new.pushes),
            delay_ms=round(delay_seconds * 1000, 1),
            connections=self._hub.counts()["connections"],
            memory_bytes=resident_bytes(),
            processors=round(new.cpu_seconds / seconds, 3),
            stalls=new.stalls,
        )


async def _longest_delay() -> float:
    """Wait for one interval. Return how late this task was woken at most, in seconds."""
    longest = 0.0
    for _ in range(SAMPLE_SECONDS):
        due = trio.current_time() + 1
        await trio.sleep_until(due)
        longest = max(longest, trio.current_time() - due)
    return longest


def _average_ms(seconds: float, count: int) -> float | None:
    return round(seconds / count * 1000, 2) if count else None
