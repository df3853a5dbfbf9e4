"""The short part of `make delivery`, the whole of it, and the rules of its judge."""

import sys
from types import SimpleNamespace

import pytest

from chaos.bounds import SLACK_S
from chaos.delivery import judge
from chaos.delivery.applications import FILES, Records
from chaos.delivery.clients import USUAL_KINDS
from chaos.delivery.run import EVENTS, run
from chaos.delivery.site import open_site


@pytest.mark.sdk
@pytest.mark.external
@pytest.mark.timeout(1800)  # the client programs may have to be built
def test_callbacks_get_changes_that_come_together_or_after_a_restart(tmp_path):
    with open_site(tmp_path, ["go", "go-2.2.9", "java"], 2, sys.executable, has_auth=False) as site:
        assert run(site, ["apply", "burst", "deployment", "restart-of-all"], SLACK_S) == []


@pytest.mark.sdk
@pytest.mark.slow
@pytest.mark.timeout(3600)
def test_all_clients_end_up_current_after_all_events(tmp_path):
    with open_site(tmp_path, USUAL_KINDS, 2, sys.executable, has_auth=True) as site:
        assert run(site, EVENTS, SLACK_S) == []


class Recorded:
    def __init__(self, kind, *contents):
        self.kind, self.name, self.records = kind, kind, Records()
        for content in contents:
            self.records.add(0.0, {"event": "config", "data_id": FILES[0], "content": content})


@pytest.mark.parametrize(
    ("application", "has_reconnections", "is_named", "is_broken"),
    [
        (Recorded("go", "old", "new"), False, False, False),
        (Recorded("go", "new", "old"), True, True, True),
        (Recorded("go"), False, False, True),
        (Recorded("go-2.2", "old"), True, True, False),
        (Recorded("go-2.2", "old"), True, False, True),
        (Recorded("go-2.2", "old"), False, True, True),
    ],
)
def test_judge_excuses_only_a_known_fault_that_is_named(
    application, has_reconnections, is_named, is_broken, monkeypatch
):
    monkeypatch.setattr(judge, "PROMISED_S", 0)
    rows = [{"version": "Nacos-Go-Client:v2.2.7", "cause": "not-listening"}] * is_named
    site = SimpleNamespace(applications=[application], current={FILES[0]: "new"}, login=True, find_named=lambda: rows)
    assert bool(judge.judge(site, has_reconnections=has_reconnections).broken) == is_broken
