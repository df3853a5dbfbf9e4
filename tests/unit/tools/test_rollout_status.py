"""The line that `nacos-core rollout` prints about a rollout."""

from __future__ import annotations

import pytest

from nacos_core.tools.changes.steps import describe

RUNNING = {"id": 1, "dataId": "a", "state": "running", "step": 1, "steps": [5, 100], "endTime": 0, "reason": ""}


@pytest.mark.parametrize(
    ("selected", "others", "counts"),
    [
        ({"count": 1, "behind": 1}, {"count": 19}, ", new version: 0 of 1 healthy; old version: 19 of 19 healthy"),
        ({"count": 20, "gone": 1, "unhealthy": 2}, {"count": 0}, ", new version: 17 of 20 healthy"),
        ({"count": 0}, {"count": 0}, ""),
    ],
)
def test_running_step_counts_healthy_addresses_by_version(selected: dict, others: dict, counts: str) -> None:
    line = describe(RUNNING | {"selected": selected, "others": others}, "rollout 1 of a")
    assert line == f"rollout 1 of a: running, step 1 of 2 (5 %){counts}"
