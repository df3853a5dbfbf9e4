"""Limits the work of one search for secrets. It counts steps instead of time, so every member gets the same result."""

from collections.abc import Hashable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Final

STEPS_COUNT_MAX: Final = 1_500_000
"""A step stands for about a microsecond."""
CACHED_COUNT: Final = 4096
"""Size of a cache whose misses ``spend_once`` counts."""


class TooMuchWork(Exception):
    """The search has used all its steps."""


@dataclass(slots=True)
class Budget:
    """The steps that are left."""

    steps_count: int
    cached: set[Hashable] = field(default_factory=set)


_budget: Final = ContextVar[Budget | None]("budget", default=None)


@contextmanager
def limited(steps_count: int) -> Iterator[Budget]:
    """Let ``spend`` raise ``TooMuchWork`` after this many steps in this block. They do not count for an outer one."""
    budget = Budget(steps_count)
    token = _budget.set(budget)
    try:
        yield budget
    finally:
        _budget.reset(token)


def spend(steps_count: int) -> None:
    """Count work. Each loop whose length a content decides must call this."""
    if (budget := _budget.get()) is not None:
        budget.steps_count -= steps_count
        if budget.steps_count < 0:
            raise TooMuchWork


def spend_once(key: Hashable, steps_count: int) -> None:
    """Count work whose result is cached. Earlier searches, which may have filled the cache, make no difference."""
    if (budget := _budget.get()) is not None and key not in budget.cached:
        if len(budget.cached) >= CACHED_COUNT:
            budget.cached.clear()
        budget.cached.add(key)
        spend(steps_count)
