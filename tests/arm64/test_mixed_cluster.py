"""Members on arm64 and on x86-64 form one cluster, and read each other's files. `make test-arm64` runs these tests."""

from __future__ import annotations

import os
import platform
import subprocess
import sys
from typing import TYPE_CHECKING

import pytest

from arm64.qemu import PYTHON_VARIABLE
from support.cluster_process import ClusterProcess, wait_ready
from support.cluster_writers import Writers

if TYPE_CHECKING:
    from pathlib import Path

WRITES_COUNT = 30
"""Before, during and after the absence of each member."""


@pytest.fixture(scope="module")
def emulated() -> str:
    """The interpreter for arm64."""
    assert PYTHON_VARIABLE in os.environ, "run these tests with `make test-arm64`"
    python = os.environ[PYTHON_VARIABLE]
    machine = subprocess.check_output([python, "-c", "import platform; print(platform.machine())"], text=True)
    assert (platform.machine(), machine.strip()) == ("x86_64", "aarch64")
    return python


@pytest.mark.parametrize("emulated_count", [1, 2])
def test_writes_survive_a_kill_of_each_member(emulated: str, emulated_count: int, tmp_path: Path) -> None:
    """In the end, two members also return on the other processor with their data folders."""
    with ClusterProcess(tmp_path, "--log-level", "info") as cluster:
        for node in cluster.nodes[:emulated_count]:
            node.use(emulated)
        cluster.start()
        first, *_, last = cluster.nodes
        restarts = [(node, None) for node in cluster.nodes] + [(first, sys.executable), (last, emulated)]
        with Writers(cluster.nodes) as writers:
            for node, other_interpreter in restarts:
                writers.wait_acknowledged(WRITES_COUNT)
                node.kill()
                writers.wait_acknowledged(WRITES_COUNT)
                if other_interpreter:
                    node.use(other_interpreter)
                node.launch()
                wait_ready(node)
            writers.wait_acknowledged(WRITES_COUNT)
        assert writers.complaints(cluster.wait_same(writers.data_ids)) == []
        assert [node.errors for node in cluster.nodes if "Traceback" in node.errors] == []
