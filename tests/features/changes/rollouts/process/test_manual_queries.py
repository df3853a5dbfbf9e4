"""The queries of reference/rollouts.md on a real Prometheus. Each situation is another hour of its stored samples."""

import json
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import httpx
import pytest

from nacos_core.domain.rollouts.checks import Checks
from nacos_core.features.changes.rollouts.checks import read_query
from support.cluster_process import wait_until
from support.paths import ROOT
from support.patience import PATIENCE_S
from support.ports import free_ports
from support.tools import need

pytestmark = pytest.mark.external

MANUAL = (ROOT / "docs" / "reference" / "rollouts.md").read_text()
QUERIES = [
    *re.findall(r"--query '(.+?)'", MANUAL),
    *re.findall(r"^[^#\n].*", MANUAL.partition("```promql\n")[2].partition("```")[0], re.MULTILINE),
]
SITUATIONS: dict[str, dict[str, int]] = {
    "no counter yet": {},
    "no failure yet": {"orders_total": 150},
    "no traffic": {"orders_total": 0, "orders_failed_total": 0},
    "few failures": {"orders_total": 150, "orders_failed_total": 1},
    "many failures": {"orders_total": 150, "orders_failed_total": 30},
}
"""The growth of each counter from one sample to the next, in 15 s."""
ENDS = {name: 1_700_000_000 + 3600 * number for number, name in enumerate(SITUATIONS)}


def write_samples(file: Path) -> None:
    lines = [
        f'{metric}{{job="orders"}} {1 + growth * number} {ENDS[name] - 15 * (8 - number)}\n'
        for name, growths in SITUATIONS.items()
        for metric, growth in ({"up": 0} | growths).items()
        for number in range(9)
    ]
    file.write_text("".join(lines) + "# EOF\n")


@pytest.fixture(scope="module")
def prometheus(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Yield the URL of a Prometheus. It asks a second one, which is down, for series with the label `site="far"`."""
    need("prometheus")
    folder, (port, closed_port) = tmp_path_factory.mktemp("prometheus"), free_ports(2)
    write_samples(folder / "samples")
    subprocess.run(["promtool", "tsdb", "create-blocks-from", "openmetrics", "samples", "data"], cwd=folder, check=True)
    far = {"url": f"http://127.0.0.1:{closed_port}/", "read_recent": True, "required_matchers": {"site": "far"}}
    (folder / "prometheus.yml").write_text(json.dumps({"remote_read": [far]}))
    url = f"http://127.0.0.1:{port}"

    def is_ready() -> bool:
        try:
            return httpx.get(f"{url}/-/ready", trust_env=False, verify=False).is_success
        except httpx.TransportError:
            return False

    options = ("--config.file=prometheus.yml", f"--web.listen-address=127.0.0.1:{port}", "--storage.tsdb.path=data")
    with subprocess.Popen(["prometheus", *options], cwd=folder) as process:
        try:
            wait_until(is_ready, PATIENCE_S, lambda: "Prometheus is not ready")
            yield url
        finally:
            process.kill()


def judge(prometheus: str, query: str, time: int) -> str:
    url = Checks(prometheus_url=f"{prometheus}/?time={time}", prometheus_query=query).build_query_url()
    answer = httpx.get(url, trust_env=False, verify=False, timeout=PATIENCE_S)
    return read_query(answer.status_code, answer.content).state


@pytest.mark.parametrize("query", QUERIES, ids=range(len(QUERIES)))
def test_query_of_the_manual_is_bad_only_with_many_failures(prometheus: str, query: str) -> None:
    found = {name: judge(prometheus, query, time) for name, time in ENDS.items()}
    assert found == dict.fromkeys(SITUATIONS, "good") | {"many failures": "bad"}


def test_last_query_is_unknown_without_a_reached_instance(prometheus: str) -> None:
    states = [judge(prometheus, query, ENDS["no traffic"] + 1800) for query in QUERIES]
    assert states == ["good", "good", "good", "unknown"]


def test_answer_without_a_remote_source_is_unknown(prometheus: str) -> None:
    query = QUERIES[0].replace("_total[", '_total{site="far"}[')
    assert judge(prometheus, query, ENDS["few failures"]) == "unknown"
