"""Distributes the tests to the workers of a run."""

from __future__ import annotations

import re

from xdist.scheduler import LoadFileScheduling

_INDEPENDENT = re.compile(r"tests/simulation/test_(\w*mutants|promises|restarts|clocks|member_list)\.py::")
"""Long files whose tests share neither servers nor results."""


class Scheduling(LoadFileScheduling):
    """One worker runs all tests of a file, except for long simulations: they would leave processors idle at the end."""

    def _split_scope(self, nodeid: str) -> str:
        return nodeid if _INDEPENDENT.match(nodeid) else super()._split_scope(nodeid)
