"""The quick form of `make chaos`: each fault once, and only as long as it needs to do harm."""

from pathlib import Path

import pytest

from chaos.bounds import SLACK_S
from chaos.faults import KINDS, Fault
from chaos.run import run

FAULTS = (
    Fault("isolation", 22, hits_leader=False),
    Fault("broken-link", 18, hits_leader=True),
    Fault("one-way-link", 5, hits_leader=False, is_peer_leader=True),
    Fault("pause", 14, hits_leader=False),
    Fault("slow-links", 1, hits_leader=True),
    Fault("crash", 1, hits_leader=True),
    Fault("old-folder", 2, hits_leader=False),
    Fault("empty-folder", 0, hits_leader=False),
    Fault("removal", 10, hits_leader=False),
    Fault("wrong-removal", 1, hits_leader=False),
)


def test_quick_form_has_every_fault() -> None:
    assert [fault.kind for fault in FAULTS] == list(KINDS)


@pytest.mark.sdk
@pytest.mark.slow
@pytest.mark.timeout(1800)  # the client programs may have to be built
def test_official_clients_survive_each_fault(tmp_path: Path) -> None:
    has_held, report = run(FAULTS, tmp_path, slack_s=SLACK_S)
    print(report)
    assert has_held, report
