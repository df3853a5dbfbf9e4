"""The line that the commands print about a rollout."""

import pytest

from nacos_core.cli.changes.following import describe_rollout
from nacos_core.client.answers import decode
from nacos_core.results.rollouts import RolloutStatus

RUNNING = {"id": 1, "dataId": "a", "state": "running", "step": 1, "steps": [5, 100], "endTime": 0, "reason": ""}
RUNNING |= dict.fromkeys(("namespaceId", "groupName", "user", "message"), "")
RUNNING |= dict.fromkeys(("pauseSeconds", "tolerancePercent", "startTime", "dueTime"), 0)
RUNNING |= {"changeId": "change-1", "configsCount": 1, "valuesCount": 0}
RUNNING["evidence"] = (
    dict.fromkeys(("summary", "withoutCanary", "rejection"), "")
    | {f"{each}Count": 0 for each in ("addresses", "clients", "instances", "applied", "rejected", "unheard", "allowed")}
    | {"checks": [], "seconds": 0}
)
NOBODY = {f"{each}Count": 0 for each in ("gone", "interrupted", "unhealthy", "behind", "failing", "rejected")}


@pytest.mark.parametrize(
    ("selected", "others", "counts"),
    [
        (
            {"count": 1, "behindCount": 1},
            {"count": 19},
            ", new version: 1 of 1 healthy (1 not reached yet); old version: 19 of 19 healthy",
        ),
        ({"count": 20, "goneCount": 1, "unhealthyCount": 2}, {"count": 0}, ", new version: 17 of 20 healthy"),
        ({"count": 0}, {"count": 0}, ""),
    ],
)
def test_running_step_counts_healthy_addresses_by_version(selected: dict, others: dict, counts: str) -> None:
    status = decode(RUNNING | {"selected": NOBODY | selected, "others": NOBODY | others}, RolloutStatus)
    line = describe_rollout(status, "rollout 1 of a")
    assert line == f"rollout 1 of a: running, step 1 of 2 (5 %){counts}"
