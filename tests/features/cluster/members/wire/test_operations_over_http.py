"""Switches, metrics, health probes and other endpoints for operators and monitoring."""

import json
import re
import time
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

import pytest

from nacos_core import __version__
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

SWITCHES = (
    "/nacos/v1/ns/operator/switches",
    "/nacos/v1/ns/ops/switches",
    "/nacos/v2/ns/operator/switches",
    "/nacos/v2/ns/ops/switches",
    "/nacos/v3/admin/ns/ops/switches",
)
SAMPLE = re.compile(r'^([a-z][a-z0-9_]+)(?:\{((?:[a-zA-Z_]+="(?:[^"\\\n]|\\.)*",?)+)\})? (-?[0-9.e+-]+)$')


@pytest.fixture(autouse=True)
def defaults(node: NodeThread) -> Iterator[None]:
    """Restore the defaults, because other tests share the node."""
    yield
    for entry, value in (("lightBeatEnabled", "true"), ("pushEnabled", "true"), ("overriddenServerStatus", "")):
        call_http(node.port, "PUT", SWITCHES[-1], form={"entry": entry, "value": value})


def switches(node: NodeThread, path: str) -> dict[str, Any]:
    shown: dict[str, Any] = call_http(node.port, "GET", path).json
    return shown if "/v1/" in path else shown["data"]


@pytest.mark.parametrize("path", SWITCHES)
def test_switch_is_set_and_shown(node: NodeThread, path: str) -> None:
    before = switches(node, path)
    assert (before["lightBeatEnabled"], before["checkTimes"], before["distroThreshold"]) == (True, 3, 0.7)
    assert before["tcpHealthParams"] == {"max": 5000, "min": 1000, "factor": 0.75}
    answer = call_http(node.port, "PUT", path, form={"entry": "lightBeatEnabled", "value": "false"})
    assert "ok" in answer.text
    assert switches(node, path) == before | {"lightBeatEnabled": False}
    assert (before["adWeightMap"], before["healthCheckWhiteList"]) == ({}, [])
    assert (before["pushVersionOfGo"], before["pushVersionOfCsharp"]) == ("0.1.0", "0.9.0")
    beat = {"serviceName": phrases.unique("light"), "ip": "10.7.0.1", "port": 80}
    assert call_http(node.port, "PUT", phrases.V1_BEAT, beat).json["lightBeatEnabled"] is False


def test_unknown_switches_and_invalid_values_are_refused(node: NodeThread) -> None:
    for form in ({"entry": "unheard", "value": "1"}, {"entry": "healthCheckTimes", "value": "0"}):
        answer = call_http(node.port, "PUT", SWITCHES[-1], form=form)
        assert (answer.status, answer.json["code"]) == (400, 20002)
        assert form["entry"] in answer.json["data"]
        assert call_http(node.port, "PUT", SWITCHES[0], form=form).status == 400
    assert call_http(node.port, "PUT", SWITCHES[-1], form={"value": "1"}).json["code"] == 10000


def test_disabled_pushes_are_sent_after_reenabling(new_node: NodeThread) -> None:
    node = new_node
    name = phrases.unique("switched")
    with GrpcConnection(node.grpc_port) as connection:
        connection.set_up()
        connection.call("SubscribeServiceRequest", phrases.subscribe(name))
        connection.wait_push("NotifySubscriberRequest")  # every subscription is followed by one push
        call_http(node.port, "PUT", SWITCHES[-1], form={"entry": "pushEnabled", "value": "false"})
        form = {"serviceName": name, "ip": "10.7.0.1", "port": 80}
        assert call_http(node.port, "POST", phrases.V1_INSTANCE, form=form).text == "ok"
        node.deliver_pushes(connection)
        assert connection.pushes == []
        call_http(node.port, "PUT", SWITCHES[-1], form={"entry": "pushEnabled", "value": "true"})
        (host,) = connection.wait_push("NotifySubscriberRequest").body["serviceInfo"]["hosts"]
        assert host["ip"] == "10.7.0.1"


@pytest.mark.parametrize(
    "path", ["/nacos/v1/ns/ops/metrics", "/nacos/v2/ns/operator/metrics", "/nacos/v3/admin/ns/ops/metrics"]
)
def test_naming_metrics_count_the_registry(new_node: NodeThread, path: str) -> None:
    def metrics(**fields: str) -> dict[str, Any]:
        answer = call_http(new_node.port, "GET", path, fields).json
        shown: dict[str, Any] = answer if "/v1/" in path else answer["data"]
        return shown

    assert metrics() == {"status": "UP"}
    before = metrics(onlyStatus="false")
    form = {"serviceName": phrases.unique("counted"), "ip": "10.7.0.2", "port": time.monotonic_ns() % 60_000}
    assert call_http(new_node.port, "POST", phrases.V1_INSTANCE, form=form).text == "ok"
    after = metrics(onlyStatus="false")
    assert after["instanceCount"] == before["instanceCount"] + 1
    assert after["serviceCount"] == before["serviceCount"] + 1
    call_http(new_node.port, "PUT", SWITCHES[-1], form={"entry": "overriddenServerStatus", "value": "DOWN"})
    assert metrics() == {"status": "DOWN"}


@pytest.mark.parametrize("path", ["/nacos/v1/ns/operator/push/state", "/nacos/v1/ns/ops/push/state"])
def test_push_metrics_are_reported(new_node: NodeThread, path: str) -> None:
    name = phrases.unique("pushed")
    with GrpcConnection(new_node.grpc_port) as connection:
        connection.set_up()
        connection.call("SubscribeServiceRequest", phrases.subscribe(name))
        connection.wait_push("NotifySubscriberRequest")
        connection.call("HealthCheckRequest", {})  # the server has read the acknowledgement, too
        assert call_http(new_node.port, "GET", path, {"reset": "true"}).json["reset"] is True
        none = {"succeed": 0, "total": 0, "ratio": 0, "reset": False}
        assert call_http(new_node.port, "GET", path).json == none
        connection.call("InstanceRequest", phrases.register(name))
        connection.wait_push("NotifySubscriberRequest")
        connection.call("HealthCheckRequest", {})  # the server has read the acknowledgement, too
        statistics = call_http(new_node.port, "GET", path, {"detail": "true"}).json
    assert (statistics["succeed"], statistics["total"], statistics["ratio"]) == (1, 1, 1.0)
    assert 0 <= statistics["detail"]["avgPushCost"] == statistics["detail"]["maxPushCost"] < 5000
    metrics = samples(call_http(new_node.port, "GET", "/nacos/actuator/prometheus").text)
    assert metrics['nacos_core_pushes_total{kind="service",result="acknowledged"}'] >= 2


@pytest.mark.parametrize("path", ["/nacos/v1/ns/health/checkers", "/nacos/v3/admin/ns/health/checkers"])
def test_health_checkers_are_listed(node: NodeThread, path: str) -> None:
    answer = call_http(node.port, "GET", path).json
    checkers = answer if "/v1/" in path else answer["data"]
    assert set(checkers) == {"TCP", "HTTP", "MYSQL", "NONE"}
    assert all(checker["type"] == name for name, checker in checkers.items())
    assert checkers["HTTP"]["expectedResponseCode"] == 200


def test_cluster_accepts_a_mysql_health_checker(node: NodeThread) -> None:
    name = phrases.unique("mysql")
    base = "/nacos/v3/admin/ns"
    assert call_http(node.port, "POST", f"{base}/service", {"serviceName": name}).json["code"] == 0
    checker = {"type": "mysql", "user": "u", "pwd": "p", "cmd": "select 1"}
    cluster = {"clusterName": "c", "checkPort": "3306", "useInstancePort4Check": "true"}
    fields = {"serviceName": name, **cluster, "healthChecker": json.dumps(checker)}
    assert call_http(node.port, "PUT", f"{base}/cluster", fields).json["code"] == 0
    detail = call_http(node.port, "GET", f"{base}/service", {"serviceName": name}).json["data"]
    assert detail["clusterMap"]["c"]["healthChecker"] == checker | {"type": "MYSQL"}


def test_missing_beats_are_reported(node: NodeThread) -> None:
    name = phrases.unique("silent")
    metadata = json.dumps({"preserved.heart.beat.interval": "1000", "preserved.heart.beat.timeout": "3000"})
    form = {"serviceName": name, "ip": "10.7.0.3", "port": 80, "metadata": metadata}
    assert call_http(node.port, "POST", phrases.V1_INSTANCE, form=form).text == "ok"
    path = "/nacos/v3/admin/ns/ops/silence"
    shown = call_http(node.port, "GET", path, {"withinMs": "3500", "count": "1000"}).json["data"]
    assert shown["watched"] >= 1
    assert shown["soonUnhealthy"] >= 1
    (silent,) = (each for each in shown["nearest"] if each["serviceName"] == name)
    assert (silent["ip"], silent["healthy"]) == ("10.7.0.3", True)
    assert 0 < silent["unhealthyInMs"] <= 3000 < silent["removedInMs"] <= 30_000
    near = call_http(node.port, "GET", path, {"withinMs": "1"}).json["data"]["nearest"]
    assert name not in {each["serviceName"] for each in near}
    assert call_http(node.port, "GET", path, {"withinMs": "soon"}).json["code"] == 20002


def samples(text: str) -> dict[str, float]:
    """Parse Prometheus metrics. Check that each family has a type and that no sample occurs twice."""
    found: dict[str, float] = {}
    announced: set[str] = set()
    for line in text.splitlines():
        if line.startswith("# TYPE "):
            _, _, name, kind = line.split(" ")
            assert name not in announced
            assert kind in ("gauge", "counter", "histogram")
            assert (kind == "counter") == name.endswith("_total")
            announced |= {f"{name}_{part}" for part in ("bucket", "sum", "count")} if kind == "histogram" else {name}
        elif not line.startswith("# HELP "):
            sample = SAMPLE.match(line)
            assert sample is not None, line
            assert sample[1] in announced
            key = line.rpartition(" ")[0]
            assert key not in found
            found[key] = float(sample[3])
    return found


def test_prometheus_metrics_are_complete(new_node: NodeThread) -> None:
    def scrape() -> dict[str, float]:
        answer = call_http(new_node.port, "GET", "/nacos/actuator/prometheus")
        assert answer.status == 200
        assert answer.headers["content-type"].startswith("text/plain; version=0.0.4")
        return samples(answer.text)

    before = scrape()
    name = phrases.unique("scraped")
    with GrpcConnection(new_node.grpc_port) as connection:
        connection.set_up()
        connection.call("SubscribeServiceRequest", phrases.subscribe(name))
        connection.call("InstanceRequest", phrases.register(name))
        connection.call("ConfigBatchListenRequest", phrases.listen((name, "")))
        form = {"dataId": name, "group": phrases.GROUP, "content": "a"}
        assert call_http(new_node.port, "POST", phrases.V1_CONFIG, form=form).text == "true"
        after = scrape()
    grown = {key: after[key] - before[key] for key in after if key in before}
    for key in ("instances", "services", "subscriptions", "grpc_clients", "config_listeners", "configs"):
        assert grown[f"nacos_core_{key}"] == 1, key
    assert grown['nacos_core_requests_total{protocol="http"}'] == 2
    assert grown['nacos_core_requests_total{protocol="grpc"}'] >= 3
    assert grown["nacos_core_raft_commit_index"] >= 1
    assert (after["nacos_core_raft_leader"], after["nacos_core_up"]) == (1, 1)
    assert after["nacos_core_raft_apply_lag"] == 0
    (info,) = (key for key in after if key.startswith("nacos_core_info"))
    assert f'version="{__version__}"' in info


def test_actuator_and_console_probes_are_answered(node: NodeThread) -> None:
    assert call_http(node.port, "GET", "/nacos/actuator/health").json == {"status": "UP"}
    for probe in ("liveness", "readiness"):
        answer = call_http(node.port, "GET", f"/nacos/v3/console/health/{probe}")
        assert answer.json == {"code": 0, "message": "success", "data": "ok"}
    for dump in ("env", "heapdump", "threaddump", "beans"):
        assert call_http(node.port, "GET", f"/nacos/actuator/{dump}").status == 404


def test_console_gets_the_server_state(node: NodeThread) -> None:
    console = "/nacos/v3/console"
    state = call_http(node.port, "GET", f"{console}/server/state").json
    assert (state["version"], state["startup_mode"]) == (__version__, "standalone")
    assert state["standalone_mode"] == "standalone", "the name in Nacos 1 and 2"
    assert (state["console_ui_enabled"], state["auth_admin_request"]) == ("true", "false"), "Nacos shows its pages"
    assert (state["login_page_enabled"], state["auth_system_type"]) == ("false", "nacos")
    assert (state["config_retention_days"], state["defaultMaxSize"]) == ("30", "102400")
    assert all(value is None or isinstance(value, str) for value in state.values())
    nodes = call_http(node.port, "GET", f"{console}/core/cluster/nodes").json["data"]
    assert [member["address"] for member in nodes] == [node.address]
    assert call_http(node.port, "GET", f"{console}/core/cluster/nodes", {"keyword": "nowhere"}).json["data"] == []
    for page in ("announcement", "guide"):
        assert call_http(node.port, "GET", f"{console}/server/{page}").json["code"] == 0


def test_console_cannot_make_members_leave(node: NodeThread) -> None:
    path = "/nacos/v3/console/core/cluster/server/leave"
    answer = call_http(node.port, "POST", path, form=json.dumps([node.address]).encode())
    assert (answer.status, "/nacos/v3/admin/core/cluster/member" in answer.json["data"]) == (501, True)


def test_node_reports_the_free_port_it_uses(node: NodeThread) -> None:
    state = call_http(node.port, "GET", "/nacos/v3/admin/core/state").json["data"]
    assert state["server_port"] == str(node.port)
