"""Dashboard, alert rules and manual name only metrics that a server exports, and the manual explains all of them."""

import json
import re
import subprocess
import time
from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
import trio
import yaml

from nacos_core.features.telemetry.api.metrics import count_failures
from nacos_core.node.embedded_cluster import cluster_settings, run_cluster
from nacos_core.system.data_keys import format_secrets
from support.paths import ROOT
from support.patience import PATIENCE_S
from support.tools import need
from support.wire.client import GrpcConnection, call_http

CERTIFICATE = ROOT / "tests" / "support" / "localhost.pem"
MONITORING = ROOT / "deploy" / "monitoring"
MANUAL = (ROOT / "docs" / "reference" / "monitoring.md").read_text()
PARTS_OF_HISTOGRAMS = re.compile(r"(_seconds)_(bucket|sum|count)\b")
LAGS = ("raft_follower_lag", "standby_lag_entries")

SELECTOR = re.compile(r"([a-z]\w*)\{([^}]*)\}")
QUERIES_OF_NACOS = """
    nacos_monitor{name="configCount"} nacos_monitor{name="serviceCount"} nacos_monitor{name="ipCount"}
    nacos_monitor{name="longPolling"} nacos_monitor{name="longConnection"} nacos_monitor{name="subscriberCount"}
    nacos_monitor{module="naming",name="pushPendingTaskCount"} nacos_monitor{module="config",name="notifyClientTask"}
    nacos_monitor{module="core",name="longConnection"} nacos_config_subscriber{} system_cpu_usage{}
    http_server_requests_seconds_count{uri=~".*/cs/configs|.*/ns/instance.*"}
    http_server_requests_seconds_sum{uri=~".*/cs/configs|.*/ns/instance.*"}
    grpc_server_requests_seconds_count{requestClass=~".+"} grpc_server_requests_seconds_sum{requestClass=~".+"}
"""
"""Selectors of the queries in the published dashboard for Nacos 2.4 and newer, except those about the JVM."""


@pytest.fixture(scope="module")
def exported(tmp_path_factory: pytest.TempPathFactory) -> str:
    """Return the metrics of the leader of a cluster with all features that have metrics."""
    folder = tmp_path_factory.mktemp("monitoring")

    key_file = tmp_path_factory.mktemp("keys") / "key"
    key_file.write_bytes(format_secrets([b"k" * 32]))
    key_file.chmod(0o600)

    def use_and_scrape(port: int) -> str:
        webhook = {"name": "a", "url": f"http://127.0.0.1:{port}/", "events": "review"}
        assert call_http(port, "POST", "/nacos/v3/admin/core/webhook", webhook).status == 200
        form = {"dataId": "a", "group": "g", "content": "x"}
        assert call_http(port, "POST", "/nacos/v1/cs/configs", form=form).text == "true"
        assert call_http(port, "GET", "/nacos/v1/cs/configs", {"dataId": "a", "group": "g"}).text == "x"
        with GrpcConnection(port + 1000) as connection:
            connection.set_up()
            connection.call("HealthCheckRequest", {})
        while True:
            text = call_http(port, "GET", "/nacos/actuator/prometheus").text
            if "nacos_core_backup_age_seconds" in text:  # the leader has seen that there is no backup yet
                return text
            time.sleep(0.1)

    async def run() -> str:
        settings = [
            replace(
                each,
                data=folder / str(number),
                health_check_networks="10.0.0.0/8",
                backup_every=timedelta(hours=1),
                backup_folder=folder,
                tls_cert=CERTIFICATE,
                tls_key=CERTIFICATE,
                tls="optional",
                data_key_file=key_file,
                webhook_networks="127.0.0.1/32",
            )
            for number, each in enumerate(cluster_settings(3, election_timeout_ms=500))
        ]
        *voters, last = settings
        listed = [f"127.0.0.1:{each.port}" for each in voters]
        standby = replace(last, cluster=None, site="b", standby=True, join=listed[0])
        settings = [*(replace(each, cluster=",".join(listed), site="a") for each in voters), standby]
        with trio.fail_after(PATIENCE_S):
            async with run_cluster(settings) as cluster:
                await cluster.start_all()
                port = (await cluster.leader()).http_port
                assert port is not None
                return await trio.to_thread.run_sync(use_and_scrape, port)

    return trio.run(run)


@pytest.fixture(scope="module")
def names(exported: str) -> set[str]:
    return set(re.findall(r"^# TYPE (\w+)", exported, re.MULTILINE))


def expressions(node: Any) -> list[str]:
    """Return all values of ``expr`` in a parsed file."""
    children = node.values() if isinstance(node, dict) else node if isinstance(node, list) else ()
    own = [node["expr"]] if isinstance(node, dict) and "expr" in node else []
    return own + [found for child in children for found in expressions(child)]


def metrics_in(expression: str) -> set[str]:
    text = re.sub(r'"[^"]*"', "", expression)
    found = set(re.findall(r"\b(?:nacos|http|grpc|process|system)_\w+", text))
    return {PARTS_OF_HISTOGRAMS.sub(r"\1", name) for name in found}


@pytest.mark.parametrize("file", ["dashboard.json", "alerts.yaml"])
@pytest.mark.thorough
def test_dashboard_and_rules_query_exported_metrics(file: str, names: set[str]) -> None:
    queried = expressions(yaml.safe_load((MONITORING / file).read_text()))
    assert len(queried) > 10
    assert set().union(*map(metrics_in, queried)) - names == set()


def test_manual_explains_every_exported_metric(exported: str) -> None:
    page = (ROOT / "docs" / "reference" / "metrics.md").read_text()
    rows = re.findall(r"^\| `(\w+)` \| (gauge|counter|histogram) \| (.*?) \| (.*) \|$", page, re.MULTILINE)
    documented = [(name, f"{text} Labels: {labels}." if labels else text, kind) for name, kind, labels, text in rows]
    assert sorted(documented) == sorted(re.findall(r"^# HELP (\w+) (.*)\n# TYPE \w+ (\w+)", exported, re.MULTILINE))

    listed = {name: set(re.findall(r"\w+", re.sub(r"\(.*?\)", "", labels))) for name, _, labels, _ in rows}
    for name, labels in re.findall(r"^(\w+)(\{.*\})? ", exported, re.MULTILINE):
        found = set(re.findall(r'(\w+)="(?:[^"\\]|\\.)*"', labels)) - {"le"}
        assert found == listed[PARTS_OF_HISTOGRAMS.sub(r"\1", name)], name


def test_manual_explains_every_alert() -> None:
    groups = yaml.safe_load((MONITORING / "alerts.yaml").read_text())["groups"]
    alerts = [rule["alert"] for group in groups for rule in group["rules"]]
    assert re.findall(r"^\| `(NacosCore\w+)` \|", MANUAL, re.MULTILINE) == alerts


def test_queries_of_dashboards_for_nacos_find_samples(exported: str) -> None:
    samples = [(name, dict(re.findall(r'(\w+)="([^"]*)"', labels))) for name, labels in SELECTOR.findall(exported)]
    samples += [(name, {}) for name in re.findall(r"^(\w+) ", exported, re.MULTILINE)]
    for name, conditions in SELECTOR.findall(QUERIES_OF_NACOS):
        wanted = re.findall(r'(\w+)=~?"([^"]*)"', conditions)
        assert any(
            name == found and all(re.fullmatch(pattern, labels.get(label, "")) for label, pattern in wanted)
            for found, labels in samples
        ), f"{name}{{{conditions}}}"


def test_queries_of_the_dashboard_are_unique() -> None:
    panels = json.loads((MONITORING / "dashboard.json").read_text())["panels"]
    assert len({panel["id"] for panel in panels}) == len(panels)


def test_dashboard_selects_only_nodes_of_this_server() -> None:
    """With ``allValue``, Grafana would insert that pattern instead of the listed jobs."""
    dashboard = json.loads((MONITORING / "dashboard.json").read_text())
    for variable in dashboard["templating"]["list"][1:]:
        assert "allValue" not in variable
        assert variable["query"]["query"].startswith("label_values(nacos_core_info")
    assert all('job=~"$job"' in query for query in expressions(dashboard))


def test_each_follower_has_one_kind_of_lag(exported: str) -> None:
    near, far = (re.findall(rf"^nacos_core_{name}(\S+)", exported, re.MULTILINE) for name in LAGS)
    assert len(near) == len(far) == 1
    assert near != far


def test_failures_are_exported_before_the_first_one(exported: str) -> None:
    found = re.findall(r'^nacos_core_request_failures_total\{protocol="(\w+)"} 0$', exported, re.MULTILINE)
    assert found == ["http", "grpc"]


def test_failures_count_only_errors_of_the_server() -> None:
    rows = [
        ("GET", "/a", 500, [1, 2], 0.1),
        ("GET", "/a", 404, [7], 0.1),
        ("", "A", 502, [1], 0.1),
        ("", "A", 0, [9], 0.1),
    ]
    assert count_failures(rows) == {"http": 3, "grpc": 1}


@pytest.mark.external
def test_dashboard_shows_nodes_that_are_down_and_one_failure(tmp_path: Path) -> None:
    need("promtool")
    panels = {each["title"]: each for each in json.loads((MONITORING / "dashboard.json").read_text())["panels"]}
    variables = {"$job": "nacos-core", "$instance": "a", "$__rate_interval": "2m"}
    series = {
        'up{job="nacos-core", instance="a"}': "1x10",
        'up{job="nacos-core", instance="b"}': "1x4 0x5",
        'up{job="other", instance="c"}': "0x10",
        'nacos_core_request_failures_total{job="nacos-core", instance="a", protocol="http"}': "0x9 1",
    }

    def expect(title: str, time: str, labels: str, value: float) -> dict[str, object]:
        query = re.sub(r"\$\w+", lambda found: variables[found[0]], panels[title]["targets"][0]["expr"])
        return {"expr": f"ceil({query})", "eval_time": time, "exp_samples": [{"labels": labels, "value": value}]}

    cases = [
        *(expect("Nodes down", time, "{}", value) for time, value in (("3m", 0), ("10m", 1))),
        *(
            expect("Failed requests per second", at, '{protocol="http"}', value)
            for at, value in (("3m", 0), ("10m", 1))
        ),
        expect("Ready nodes", "3m", "{}", 0),
    ]
    inputs = [{"series": name, "values": values} for name, values in series.items()]
    test = {"interval": "1m", "input_series": inputs, "promql_expr_test": cases}
    (tmp_path / "test.yaml").write_text(yaml.safe_dump({"tests": [test]}))
    run_promtool(tmp_path / "test.yaml")


@pytest.mark.external
def test_rules_fire_as_expected() -> None:
    need("promtool")
    run_promtool(MONITORING / "alerts-test.yaml")


def run_promtool(file: Path) -> None:
    done = subprocess.run(
        ["promtool", "test", "rules", file.name],
        cwd=file.parent,
        capture_output=True,
        text=True,
        timeout=PATIENCE_S,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
