"""Members on arm64 and on x86-64 form one cluster, and read each other's files. `make test-arm64` runs these tests."""

import os
import platform
import subprocess
import sys
from pathlib import Path

import pytest

from arm64.qemu import PYTHON_VARIABLE
from support.cluster_process import ClusterProcess, is_running, wait_published, wait_ready

WRITES_COUNT = 5
"""Through each running member, before each kill and after it. An emulated member cannot follow endless writes."""


@pytest.fixture(scope="module")
def emulated() -> str:
    """The interpreter for arm64."""
    assert PYTHON_VARIABLE in os.environ, "run these tests with `make test-arm64`"
    python = os.environ[PYTHON_VARIABLE]
    machine = subprocess.check_output([python, "-c", "import platform; print(platform.machine())"], text=True)
    assert (platform.machine(), machine.strip()) == ("x86_64", "aarch64")
    return python


def write_more(cluster: ClusterProcess, written: dict[str, str]) -> None:
    for node in filter(is_running, cluster.nodes * WRITES_COUNT):
        data_id, content = f"key-{len(written)}", f"值 of {node.port}" * (1 + len(written))
        wait_published(node, data_id, content)
        written[data_id] = content


def test_writes_survive_a_kill_of_each_member(emulated: str, tmp_path: Path) -> None:
    """Each member returns on the other processor with its data folder, so each processor has the majority in turn."""
    written: dict[str, str] = {}
    with ClusterProcess(tmp_path, "--log-level", "info") as cluster:
        first, second, third = cluster.nodes
        first.use(emulated, may_fork=False)
        cluster.start()
        for node, interpreter in ((second, emulated), (first, sys.executable), (third, emulated)):
            write_more(cluster, written)
            node.kill()
            write_more(cluster, written)
            node.use(interpreter, may_fork=False)
            node.launch()
            wait_ready(node)
            assert cluster.wait_same(list(written)) == list(written.values())
        assert [node.errors for node in cluster.nodes if "Traceback" in node.errors] == []
