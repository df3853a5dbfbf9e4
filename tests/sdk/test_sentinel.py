"""Sentinel reads its flow rules from the server and follows their changes."""

import json
from pathlib import Path

import pytest

from framework_site import open_site
from scenarios import wait_until
from support.patience import PATIENCE_S

pytestmark = [pytest.mark.sdk, pytest.mark.slow]
RULES = ("flow-rules", "SENTINEL_GROUP")


def limit(calls_per_second: int) -> str:
    return json.dumps([{"resource": "orders", "grade": 1, "count": calls_per_second}])


@pytest.mark.parametrize("is_guarded", [False, True], ids=["open", "guarded"])
def test_flow_rules_follow_their_configuration(tmp_path: Path, is_guarded: bool) -> None:
    def is_admitted() -> bool:
        return bool(application.call("enter", resource="orders"))

    with open_site("sentinel", "SentinelApplication", tmp_path, is_guarded=is_guarded) as site:
        site.publish(*RULES, limit(0))
        application = site.start()
        assert not is_admitted(), "the rule is loaded at the start"
        site.publish(*RULES, limit(1000))
        wait_until(is_admitted, PATIENCE_S, "the changed rule")
        site.node.kill()
        site.node.start()
        site.publish(*RULES, limit(0))
        wait_until(lambda: not is_admitted(), PATIENCE_S, "the rule that was changed after a crash of the server")
        site.remove(*RULES)
        wait_until(is_admitted, PATIENCE_S, "the end of the removed rule")
