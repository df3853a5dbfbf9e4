"""A feature needs nothing but its declaration and its entry in the list."""

import httpx
import pytest

from nacos_core import Settings, _core
from nacos_core.node import run_node
from nacos_core.node.features import FEATURES, make_state_machine
from nacos_core.node.runtime import Runtime
from nacos_core.replication.commands import encode
from support import counters

WITH_COUNTERS = (counters.FEATURE, *FEATURES)
PATH = "/nacos/v3/admin/counter?name=visits"


async def test_feature_gets_routes_rights_audit_metrics_and_storage(tmp_path):
    settings = Settings(port=0, data=tmp_path, auth=True, admin_password="a long password")
    for expected in (1, 2, 3):
        async with (
            run_node(settings, runtime=Runtime(features=WITH_COUNTERS)) as node,
            httpx.AsyncClient(base_url=f"http://{node.address}", auth=("nacos", "a long password"), timeout=60) as http,
        ):
            assert (await http.post(PATH, auth=None)).status_code == 403
            assert (await http.post(PATH)).json()["data"] == (await http.get(PATH)).json()["data"] == expected
            assert "nacos_core_counters 1\n" in (await http.get("/nacos/actuator/prometheus")).text
            assert "/nacos/v3/admin/counter" in (await http.get("/nacos/v3/api-docs")).json()["paths"]
            entries = (await http.get("/nacos/v3/auth/audit/list")).json()["data"]["entries"]
            assert [each["object"] for each in entries if each["action"] == "counter.increment"] == [
                "counter visits"
            ] * expected
            if expected == 2:  # the first restart reads the log, the second a snapshot
                await node._raft.snapshot()


def a_machine(features):
    return make_state_machine(_core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False), lambda: 0, features)


def test_feature_changes_snapshots_only_once_it_is_used():
    machine, without = a_machine(WITH_COUNTERS), a_machine(FEATURES)
    assert machine.freeze().encode() == without.freeze().encode()
    assert machine.apply([(1, 1, encode(counters.Increment("visits")))]) == [1]
    with pytest.raises(ValueError, match="data of a newer version: counters"):
        without.restore(machine.freeze().encode())
