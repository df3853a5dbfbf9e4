"""Small runs of `nacos-load site` and `make site-bench` against real nodes."""

import importlib.util
import json
import subprocess
import sys
import urllib.request
from pathlib import Path
from types import ModuleType
from typing import Any
from xml.etree import ElementTree

import pytest

from support.paths import ROOT
from support.tools import need

pytestmark = [pytest.mark.slow, pytest.mark.process, pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")]

SMALL = ("--large-instances", "20", "--subscriptions", "3", "--seconds", "0.4", "--storm-seconds", "0.1")
CHURN = ("--churn-seconds", "0.5", "--churn-percent", "400")
"""A fifth of the ordinary clients registers anew."""


@pytest.fixture(scope="module")
def generator() -> Path:
    need("cargo")
    command = ["cargo", "build", "--profile", "quick", "--locked", "--package", "nacos-load", "--message-format=json"]
    lines = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()
    return Path(next(path for line in lines if (path := json.loads(line).get("executable"))))


@pytest.fixture
def bench(monkeypatch: pytest.MonkeyPatch) -> ModuleType:
    """Return benches/site.py. A plain import would find the module `site` of the standard library."""
    monkeypatch.syspath_prepend(ROOT / "benches")
    spec = importlib.util.spec_from_file_location("site_bench", ROOT / "benches" / "site.py")
    assert spec is not None
    assert spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    monkeypatch.setitem(sys.modules, spec.name, module)
    spec.loader.exec_module(module)
    return module


def test_site_on_one_node_is_measured_and_drawn(bench: ModuleType, generator: Path) -> None:
    result = bench.measure(bench.Run(70, options=(*SMALL, *CHURN)), generator)
    assert result.is_clean, result.phases
    assert list(result.phases) == ["storm", "idle", "configuration", "deployment", "churn"]
    assert result.phases["configuration"]["pushes"] >= 70
    assert all(result.value(name, "delay_p99_ms") > 0 for name in ("configuration", "deployment", "churn"))
    assert "| nacos-core | 70 | 1 |" in "".join(bench.site_report.tables([result]))
    texts = list(ElementTree.fromstring(bench.site_report.chart([result, result])).itertext())
    assert texts.count(f"{bench.site_report.number(result.peak_mib)} MiB") == 2
    assert bench.site_report.ratios(result, result).count("= **1.00** |\n") == len(result.phases)


def test_batches_of_several_processes_survive_a_kill(bench: ModuleType, generator: Path) -> None:
    options = (*SMALL, *CHURN, "--instances", "5", "--processes", "2", "--gzip", "off")
    result = bench.measure(bench.Run(30, 3, options, kills_leader=True), generator)
    assert result.is_clean, result.phases
    killed = result.phases["member killed"]
    assert killed["repeated_connections"] >= 10
    assert len(killed["memory_mib"]) == 2


def test_foreign_instance_makes_lists_wrong(bench: ModuleType, generator: Path, tmp_path: Path) -> None:
    server = importlib.import_module("compare_servers").this_server(tmp_path)
    with server.running():
        query = "serviceName=site-0&ip=10.9.9.9&port=1&metadata=preserved.heart.beat.timeout%3D600000"
        url = f"http://{server.address.http}/nacos/v1/ns/instance?{query},preserved.ip.delete.timeout%3D600000"
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, b"") as response:
            assert response.read() == b"ok"
        command = [generator, "site", "--http", server.address.http, "--clients", "60", *SMALL, "--limit-seconds", "2"]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
    storm: dict[str, Any] = json.loads(done.stdout)
    assert done.returncode == 1
    assert storm["wrong_lists"] >= 15, "every fourth client subscribes to this service"


def test_kill_gets_a_smaller_run_if_files_are_too_few(bench: ModuleType) -> None:
    def sizes(files_count_max: int) -> list[tuple[int, bool]]:
        return [(run.clients_count, run.kills_leader) for run in bench.largest_runs(files_count_max)]

    assert sizes(65_536) == [(50_000, True)]
    assert sizes(20_000) == [(50_000, False), (38_000, True)]


def test_largest_load_gets_enough_nodes_for_both_versions(bench: ModuleType, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(bench, "open_files_limit", lambda: 20_000)
    monkeypatch.setattr(sys, "argv", ["site.py", "--largest", "--clients", "100000", "--beside", "/bin/sh"])
    runs = bench.chosen_runs(bench.parse_arguments()[0])
    assert [(run.nodes_count, run.python) for run in runs] == [(6, sys.executable), (6, "/bin/sh")]
    assert all(run.options == bench.LARGEST_OPTIONS for run in runs)
