"""The result of one seed, for every kind of simulation."""

import traceback
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field

from simulation.invariants import Violation
from simulation.timeline import Timeline, Trace


@dataclass(slots=True)
class RunResult:
    """Whether an invariant was violated, with statistics of the run."""

    seed: int
    failure: str = ""
    """The violated invariant with details; empty if there is none."""
    rule: str = ""
    details: str = ""
    simulated_seconds: float = 0.0
    events_count: int = 0
    messages_count: int = 0
    faults: dict[str, int] = field(default_factory=dict)
    calls_count: int = 0
    digest: str = ""
    """Digest of the trace, if there is one."""

    @contextmanager
    def record_result(self, timeline: Timeline, trace: Trace | None) -> Iterator[None]:
        """Record the outcome of the block: a violation, or any other error of the simulated code."""
        try:
            yield
        except Exception as error:
            first = _first(error)
            if isinstance(first, Violation):
                self.failure, self.rule = str(first), first.rule
            else:
                self.failure, self.rule = f"{type(first).__name__}: {first}", type(first).__name__
            self.details = traceback.format_exc()
        self.simulated_seconds = timeline.now
        self.events_count = timeline.events_count
        self.digest = trace.digest if trace is not None else ""


def _first(error: BaseException) -> BaseException:
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    return error
