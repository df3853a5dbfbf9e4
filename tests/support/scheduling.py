"""Distributes the tests to the workers of a run, so that no long test is left alone at its end."""

import re

import pytest
from xdist.scheduler import LoadFileScheduling

_INDEPENDENT = re.compile(
    r"tests/(simulation/test_(\w*mutants|promises|restarts|clocks|sites)|manual/test_guides)\.py::"
)
"""Long files whose tests share neither servers nor results."""
_FIRST = (
    "packages",
    "test_era_model.py",
    "sdk",
    "durability",
    "manual",
    "process",
    "examples",
    "console",
    "simulation",
)
"""Folders and files whose tests take long, or wait for real time while other tests can use the processors."""


def sort_long_first(items: list[pytest.Item]) -> None:
    def rank(item: pytest.Item) -> int:
        path = item.nodeid.partition("::")[0].split("/")
        return next((number for number, name in enumerate(_FIRST) if name in path), len(_FIRST))

    items.sort(key=rank)


class Scheduling(LoadFileScheduling):
    """One worker runs all tests of a file, because they share servers."""

    def _split_scope(self, nodeid: str) -> str:
        return nodeid if _INDEPENDENT.match(nodeid) else super()._split_scope(nodeid)
