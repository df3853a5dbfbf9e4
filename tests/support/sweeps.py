"""Sweeps over routes, seeds, platforms or repetitions. `make test` runs a part, and pytest alone runs all.

A sweep inside a test uses `part` or `extent`. The marker `sweep(count)` keeps `count` cases of a test in the part.
The part leaves out the tests with the marker `thorough`. This module is also the plugin for both markers.
"""

import os
from collections import defaultdict
from collections.abc import Iterable

import pytest

IS_WHOLE = {"whole": True, "part": False}[os.environ.get("NACOS_TEST_SWEEPS", "whole")]


def part[Value](count: int, values: Iterable[Value]) -> list[Value]:
    """Return all values, or for `make test` only `count` of them: the first, and others at even distances."""
    listed = list(values)
    if IS_WHOLE or len(listed) <= count:
        return listed
    return [listed[number * len(listed) // count] for number in range(count)]


def extent[Value](of_part: Value, of_whole: Value) -> Value:
    """Return the size of a sweep in this run."""
    return of_whole if IS_WHOLE else of_part


@pytest.hookimpl(trylast=True)  # after `-m` has selected tests
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    sweeps: defaultdict[tuple[str, int], list[pytest.Item]] = defaultdict(list)
    for item in items:
        if marker := item.get_closest_marker("sweep"):
            sweeps[item.nodeid.partition("[")[0], marker.args[0]].append(item)
    left_out = {item for (_, count), cases in sweeps.items() for item in set(cases) - set(part(count, cases))}
    left_out |= {item for item in items if not IS_WHOLE and item.get_closest_marker("thorough")}
    config.hook.pytest_deselected(items=list(left_out))
    items[:] = [item for item in items if item not in left_out]
