"""The OpenAPI document of a node is public, and no request that it allows breaks the node."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING, Any

import httpx
import pytest

from support import api
from support.fuzz_words import with_parameter_values
from support.patience import PATIENCE_S

if TYPE_CHECKING:
    from pathlib import Path

    from support.node_process import StartNode

CHECKS = "status_code_conformance,content_type_conformance,response_schema_conformance"
EXAMPLES_COUNT = 5
"""Random requests for each operation, in addition to those for the limits of its parameters."""
PARTS_COUNT = 3
"""Processes that send requests at the same time, each for its part of the operations: one alone needs minutes."""
FUZZ_TIMEOUT_S = 1000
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


def fuzz(document: dict[str, Any], url: str, folder: Path) -> int:
    """Send requests for the operations of a document, and return their number."""
    folder.mkdir()
    (folder / "document.json").write_text(json.dumps(document))
    command = [
        *(sys.executable, "-m", "schemathesis.cli", "--no-color", "run", "document.json"),
        *("--url", url, "--checks", CHECKS, "--phases", "coverage,fuzzing"),
        *("--max-examples", str(EXAMPLES_COUNT), "--request-timeout", str(REQUEST_TIMEOUT_S)),
        *("--max-failures", "5", "--continue-on-failure", "--warnings", "off", "--suppress-health-check", "all"),
    ]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=FUZZ_TIMEOUT_S, check=False)
    assert done.returncode == 0, done.stdout[-6000:] + done.stderr[-2000:]
    operations = sum(len(item) for item in document["paths"].values())
    passed = [int(count) for count in re.findall(r"(\d+) passed", done.stdout.partition("SUMMARY")[0])]
    assert passed == [operations, operations], "both phases must test every operation"
    return operations


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_documented_requests_never_break_a_node(start_node: StartNode, tmp_path: Path) -> None:
    node = start_node()
    document = httpx.get(f"http://{node.address}/nacos/v3/api-docs", timeout=PATIENCE_S).json()
    listen = document["paths"]["/nacos/v1/cs/configs/listener"]["post"]
    listen["parameters"] = [each for each in listen["parameters"] if each["name"].lower() != LONG_POLL]
    document = with_parameter_values(document)
    paths = sorted(document["paths"])
    with ThreadPoolExecutor(PARTS_COUNT) as parts:
        tested = parts.map(
            lambda number: fuzz(
                document | {"paths": {path: document["paths"][path] for path in paths[number::PARTS_COUNT]}},
                f"http://{node.address}",
                tmp_path / str(number),
            ),
            range(PARTS_COUNT),
        )
        assert sum(tested) == len(api.ROUTES)
    assert "Traceback" not in node.errors
    assert (
        httpx.get(f"http://{node.address}/nacos/v3/admin/core/state/readiness", timeout=PATIENCE_S).status_code == 200
    )
