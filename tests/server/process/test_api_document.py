"""The OpenAPI document of a node is public, and no request that it allows breaks the node."""

import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

import httpx
import pytest

from support import api
from support.fuzz_words import with_parameter_values
from support.node_process import NodeProcess, StartNode
from support.patience import PATIENCE_S

CHECKS = "status_code_conformance,content_type_conformance,response_schema_conformance"
EXAMPLES_COUNT = 5
"""Random requests for each operation, in addition to those for the limits of its parameters."""
PARTS_COUNT = 6
"""Each part of the operations is a test of its own, because all together need minutes."""
FUZZER = "import gc; gc.set_threshold(100_000); from schemathesis.cli import schemathesis; schemathesis()"
"""The usual program, with fewer garbage collections."""
REQUEST_TIMEOUT_S = 10
LONG_POLL = "long-pulling-timeout"


def test_api_document_needs_no_login(start_node: StartNode) -> None:
    node = start_node("--auth", "on")
    url = f"http://{node.address}/nacos/v3"
    answer = httpx.get(f"{url}/api-docs", timeout=PATIENCE_S)
    assert (answer.status_code, answer.headers["content-type"]) == (200, "application/json")
    document = answer.json()
    assert document["openapi"] == "3.1.0"
    described = {(method.upper(), path) for path, item in document["paths"].items() for method in item}
    assert described == {*api.ROUTES}
    assert httpx.get(f"{url}/admin/core/cluster/node/list", timeout=PATIENCE_S).status_code == 403, (
        "the described endpoints still need a login"
    )


def fuzz(document: dict[str, Any], node: NodeProcess) -> int:
    """Send requests for the operations of a document, and return their number."""
    (node.folder / "document.json").write_text(json.dumps(document))
    command = [
        *(sys.executable, "-c", FUZZER, "--no-color", "run", "document.json"),
        *("--url", f"http://{node.address}", "--checks", CHECKS, "--phases", "coverage,fuzzing"),
        *("--max-examples", str(EXAMPLES_COUNT), "--request-timeout", str(REQUEST_TIMEOUT_S)),
        *(
            "--seed",
            "1",
            "--max-failures",
            "5",
            "--continue-on-failure",
            "--warnings",
            "off",
            "--suppress-health-check",
            "all",
        ),
    ]
    # The HTTP client would search the whole environment for proxies at each request.
    environment = {"PYTHONPATH": os.environ["PYTHONPATH"], "no_proxy": node.host}
    done = subprocess.run(command, cwd=node.folder, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout[-6000:] + done.stderr[-2000:]
    operations = sum(len(item) for item in document["paths"].values())
    passed = [int(count) for count in re.findall(r"(\d+) passed", done.stdout.partition("SUMMARY")[0])]
    assert passed == [operations, operations], "both phases must test every operation"
    return operations


@pytest.fixture(scope="module")
def fuzzed(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    """Start one node for all parts, so that requests meet the data of earlier ones."""
    with NodeProcess(tmp_path_factory.mktemp("fuzzed")) as node:
        yield node
    assert "Traceback" not in node.errors


@pytest.mark.slow
@pytest.mark.timeout(1200)
@pytest.mark.parametrize("part", range(PARTS_COUNT))
def test_documented_requests_never_break_a_node(fuzzed: NodeProcess, part: int) -> None:
    url = f"http://{fuzzed.address}/nacos/v3"
    document = httpx.get(f"{url}/api-docs", timeout=PATIENCE_S).json()
    listen = document["paths"]["/nacos/v1/cs/configs/listener"]["post"]
    listen["parameters"] = [each for each in listen["parameters"] if each["name"].lower() != LONG_POLL]
    for api_name in ("admin", "client"):  # a drain may wait for longer than the fuzzer
        drain = document["paths"][f"/nacos/v3/{api_name}/ns/instance/drain"]["post"]
        drain["parameters"] = [each for each in drain["parameters"] if not each["name"].endswith("Seconds")]
        for body in drain.get("requestBody", {}).get("content", {}).values():
            body["schema"].get("properties", {}).pop("cacheSeconds", None)
    paths = sorted({path for _, path in api.ROUTES})[part::PARTS_COUNT]
    document["paths"] = {path: document["paths"][path] for path in paths}
    assert fuzz(with_parameter_values(document), fuzzed) == sum(path in paths for _, path in api.ROUTES)
    assert "Traceback" not in fuzzed.errors
    assert httpx.get(f"{url}/admin/core/state/readiness", timeout=PATIENCE_S).status_code == 200
